//! Jobs that carry their state from one run to the next.

mod circumstances;
mod commit;
mod continuity;
mod files;
mod model;
mod refusals;
mod versions;

use super::*;

pub(super) const BOOKS: &str = "state = 'books.state'\n[input.pay]\nfile = 'in/*'\nas = 'Pay'\n";

impl Desk {
    /// A job that has counted `in/1.csv`.
    pub(super) fn books(name: &str) -> Desk {
        let desk = Desk::job(&format!("state_{name}"), SUMS, &format!("{BOOKS}{OUTPUTS}"));
        desk.make_folder("in");
        desk.write("in/1.csv", PAYMENTS);
        desk.must("run --new-state");
        desk
    }

    pub(super) fn pay(&self, file: &str, row: &str) {
        self.write(file, format!("who,amount\n{row}\n"));
    }

    pub(super) fn bytes(&self, name: &str) -> Vec<u8> {
        std::fs::read(self.0.join(name)).unwrap()
    }

    pub(super) fn copy(&self, from: &str, to: &str) {
        self.write(to, self.bytes(from));
    }

    pub(super) fn history_files(&self) -> Vec<String> {
        let mut names = Vec::new();
        for folder in ["books.history", "books.history/copies"] {
            let entries = self
                .0
                .join(folder)
                .read_dir()
                .into_iter()
                .flatten()
                .flatten();
            let files = entries.filter(|entry| entry.path().is_file());
            names.extend(files.map(|file| format!("{folder}/{}", file.file_name().display())));
        }
        names.sort();
        names
    }

    pub(super) fn remove_history(&self) {
        std::fs::remove_dir_all(self.0.join("books.history")).unwrap();
    }

    /// How many rows the state has counted.
    pub(super) fn rows(&self) -> u64 {
        let dump = self.must("dump books.state").out;
        let line = dump.lines().find(|line| line.contains("\"rows\"")).unwrap();
        line.parse::<serde_json::Value>().unwrap()["value"]
            .as_u64()
            .unwrap()
    }

    /// Runs a command that must leave the state, its history and the results as they are.
    #[track_caller]
    pub(super) fn changes_nothing(&self, line: &str, code: i32, parts: &[&str]) -> Ran {
        let read = || {
            let files =
                ["books.state", "totals.csv"].map(|name| std::fs::read(self.0.join(name)).ok());
            (files, self.history_files())
        };
        let before = read();
        let ran = self.fails(line, code, parts);
        assert!(read() == before, "{line}: {}", ran.err);
        self.assert_no_draft();
        ran
    }
}
