//! Jobs that carry their state from one run to the next.

mod circumstances;
mod commit;
mod continuity;
mod files;
mod model;
mod refusals;
mod versions;

use super::*;

const BOOKS: &str = "state = 'books.state'\n[input.pay]\nfile = 'in/*'\nas = 'Pay'\n";

impl Desk {
    /// A job that has counted `in/1.csv`.
    fn books(name: &str) -> Desk {
        let desk = Desk::job(&format!("state_{name}"), SUMS, &format!("{BOOKS}{OUTPUTS}"));
        desk.make_folder("in");
        desk.write("in/1.csv", PAYMENTS);
        desk.must("run --new-state");
        desk
    }

    fn pay(&self, file: &str, row: &str) {
        self.write(file, format!("who,amount\n{row}\n"));
    }

    fn bytes(&self, name: &str) -> Vec<u8> {
        std::fs::read(self.0.join(name)).unwrap()
    }

    fn copy(&self, from: &str, to: &str) {
        self.write(to, self.bytes(from));
    }

    /// How many rows the state has counted.
    fn rows(&self) -> u64 {
        let dump = self.must("dump books.state").out;
        let line = dump.lines().find(|line| line.contains("\"rows\"")).unwrap();
        line.parse::<serde_json::Value>().unwrap()["value"]
            .as_u64()
            .unwrap()
    }

    /// Runs a command that must leave the state and the results as they are.
    #[track_caller]
    fn changes_nothing(&self, line: &str, code: i32, parts: &[&str]) -> Ran {
        let files = ["books.state", "books.state.previous", "totals.csv"];
        let read = || files.map(|name| std::fs::read(self.0.join(name)).ok());
        let before = read();
        let ran = self.fails(line, code, parts);
        assert!(read() == before, "{line}: {}", ran.err);
        self.assert_no_draft();
        ran
    }
}
