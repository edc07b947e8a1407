//! Input without an end is refused at a limit, or read in bounded memory.

use super::{Desk, gzip};
use crate::common::{Ran, assert_has, executable};
use std::process::Command;

const FIELDS: &str = "name: text";
/// A gigabyte, which is more than a run may take here.
const BOMB_MIB: usize = 1024;

/// Runs the echo with 800 MB of address space.
fn read_capped(desk: &Desk, content: impl AsRef<[u8]>) -> Ran {
    read_capped_with(desk, content, &[])
}

fn read_capped_with(desk: &Desk, content: impl AsRef<[u8]>, options: &[&str]) -> Ran {
    desk.write("input", content);
    let mut capped = Command::new("sh");
    capped.args(["-c", r#"ulimit -v 800000; exec "$@""#, "sh", executable()]);
    capped.args("run main.pascb --trace input --as Row --output bodies".split(' '));
    Ran::of(capped.args(options).current_dir(&desk.0).output().unwrap())
}

/// An archive in which `start` is followed by `filler`, over and over.
fn bomb(start: &str, filler: &str) -> Vec<u8> {
    let piece = gzip(filler.repeat((1 << 20) / filler.len()));
    [gzip(start), piece.repeat(BOMB_MIB)].concat()
}

#[test]
fn an_endless_field_in_an_archive_is_refused() {
    let desk = Desk::echo("endless_field", FIELDS);
    let ran = read_capped(&desk, bomb("id,name\n1,a\n2,", "a"));
    assert_eq!((ran.code, &*ran.out), (5, "{\"name\": \"a\"}\n"));
    assert_has(&ran.err, "input:3");
    assert_has(&ran.err, "32 MiB");
}

#[test]
fn an_endless_line_of_plain_text_is_refused() {
    let desk = Desk::echo("endless_line", "text: option<text>");
    for layout in ["--layout=lines", "--layout=access-log"] {
        let ran = read_capped_with(&desk, bomb("", "a"), &[layout]);
        assert_eq!(ran.code, 5, "{layout}");
        assert_has(&ran.err, "32 MiB");
    }
}

#[test]
#[ignore = "second tier: slow"]
fn endless_input_is_refused_at_a_limit() {
    let desk = Desk::echo("endless", FIELDS);
    let starts = [
        "",
        "id,name\n1,a\n",
        "id,name\n\"",
        "{\"a\": \"",
        "{\"a\": ",
        "{\"name\": \"a\"}",
    ];
    let cases = starts
        .into_iter()
        .flat_map(|start| ["a", "\n", ",", "["].map(|filler| (start, filler)));
    for (start, filler) in cases.chain([("{\"a\": [", "1,"), ("{", "\"a\":1,")]) {
        let ran = read_capped(&desk, bomb(start, filler));
        assert_eq!(ran.code, 5, "{start} {filler}: {}", ran.err);
        assert_has(&ran.err, "too large");
        assert!(ran.err.len() < 1000, "{start} {filler}");
    }
}

#[test]
fn new_keys_are_read_in_any_number_of_records_but_not_in_one() {
    let desk = Desk::echo("endless_keys", FIELDS);
    let keys = |count| (0..count).map(|number| format!("\"key{number}\":1,"));
    let records = keys(10_000).map(|key| format!("{{{key}\"Name\":\"a\"}}\n"));
    let ran = read_capped(&desk, String::from_iter(records));
    assert_eq!(
        (ran.code, ran.out),
        (0, "{\"name\": \"a\"}\n".repeat(10_000))
    );
    let ran = read_capped(&desk, format!("{{{}", String::from_iter(keys(70_000))));
    assert_eq!(ran.code, 5);
    assert_has(&ran.err, "at most 65536 fields");
}
