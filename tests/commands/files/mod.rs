//! Other systems' files, into a run and out of it.

mod checksums;
mod doubts;
mod generated;
mod layouts;
mod limits;
mod odd_rows;
mod outputs;
mod pipes;
mod provenance;
mod samples;
mod service;
mod statements;
mod text;
mod values;
mod workbooks;
mod xml;
mod zones;

use crate::common::{Ran, assert_has, command, file, folder};
use flate2::write::GzEncoder;
use std::io::Write;
use std::path::PathBuf;

/// A folder in which commands run.
pub(super) struct Desk(pub(super) PathBuf);

impl Desk {
    /// With the program `main.pasc`.
    pub(super) fn new(name: &str, program: &str) -> Desk {
        let desk = Desk(folder(&format!("files_{name}")));
        desk.write("main.pasc", program);
        desk
    }

    /// With a program that replies with each `Row`. It is built once, as `main.pascb`.
    fn echo(name: &str, fields: &str) -> Desk {
        let types = "use std.decimal\nenum Kind { CardPayment, Refund }\nrecord User { user_id: int, tags: list<text> = [] }";
        let dates = if fields.contains(": Date") {
            "use std.date\n"
        } else {
            ""
        };
        let desk = Desk::new(
            name,
            &format!("{dates}{types}\nmessage Row {{ {fields} }}\non Row(m) {{ reply m }}\n"),
        );
        desk.must("build main.pasc");
        desk
    }

    pub(super) fn write(&self, name: &str, content: impl AsRef<[u8]>) {
        file(&self.0, name, content);
    }

    pub(super) fn text(&self, name: &str) -> String {
        std::fs::read_to_string(self.0.join(name)).unwrap()
    }

    pub(super) fn pasc(&self, line: &str) -> Ran {
        Ran::of(
            command(&Vec::from_iter(line.split_whitespace()))
                .current_dir(&self.0)
                .output()
                .unwrap(),
        )
    }

    #[track_caller]
    pub(super) fn must(&self, line: &str) -> Ran {
        let ran = self.pasc(line);
        assert_eq!(ran.code, 0, "{line}: {}", ran.err);
        ran
    }

    /// Runs the echo on a file.
    fn read(&self, content: impl AsRef<[u8]>, options: &str) -> Ran {
        self.write("input", content);
        self.pasc(&format!(
            "run main.pascb --trace input --as Row --output bodies {options}"
        ))
    }

    #[track_caller]
    fn reads(&self, content: impl AsRef<[u8]>, options: &str, bodies: &str) -> Ran {
        let ran = self.read(&content, options);
        assert_eq!(
            (ran.code, ran.out.trim_end()),
            (0, bodies.trim_end()),
            "{}\n{}",
            String::from_utf8_lossy(content.as_ref()),
            ran.err
        );
        ran
    }

    #[track_caller]
    fn refuses(&self, content: impl AsRef<[u8]>, parts: &[&str]) {
        let ran = self.read(content, "");
        assert_eq!(ran.code, 5, "{}{}", ran.out, ran.err);
        for part in parts {
            assert_has(&ran.err, part);
        }
    }
}

pub(super) fn gzip(bytes: impl AsRef<[u8]>) -> Vec<u8> {
    let mut encoder = GzEncoder::new(Vec::new(), Default::default());
    encoder.write_all(bytes.as_ref()).unwrap();
    encoder.finish().unwrap()
}
