//! Exact files of expected outputs, traces and listings as named tests, and the way from a difference to its cause.

mod causes;
mod changes;
mod edits;
mod exact;
mod files;
mod named;
mod values;

use crate::common::{Ran, command, file, folder};
use std::path::PathBuf;

const BANK: &str = r#"param fee: int = 0
message Deposit { cents: int }
message Show {}
message Ignored {}
message Balance { cents: int }
timer reminder(address)
state {
    accounts: map<address, int>
    log: list<int>
}
on Deposit when sender == "eve" {}
on Deposit(m) {
    assert m.cents > 0, "owes {-m.cents}"
    accounts[sender] = accounts.get_or(sender, 0) + m.cents - fee
    log.push(m.cents)
}
on Show when sender in accounts { reply Balance { cents: accounts[sender] } }
on timer reminder(who) { send who, Balance { cents: 0 } }
invariant "nobody is in debt" { all(cents >= 0 for _, cents in accounts) }
"#;
const RUN: &str = "run bank.pasc --trace trace.jsonl --expect expected.jsonl";

fn deposit(sender: &str, cents: i64) -> String {
    format!("{{\"from\": \"{sender}\", \"type\": \"Deposit\", \"body\": {{\"cents\": {cents}}}}}\n")
}

fn show(sender: &str) -> String {
    format!("{{\"from\": \"{sender}\", \"type\": \"Show\"}}\n")
}

struct Project(PathBuf);

impl Project {
    fn bank(name: &str, trace: &[String]) -> Project {
        let project = Project(folder(name));
        project.write("bank.pasc", BANK);
        project.write("trace.jsonl", &trace.concat());
        project
    }

    fn write(&self, name: &str, text: &str) {
        file(&self.0, name, text);
    }

    fn read(&self, name: &str) -> String {
        std::fs::read_to_string(self.0.join(name)).unwrap()
    }

    /// Writes the bank with one change.
    #[track_caller]
    fn edit(&self, old: &str, new: &str) {
        assert!(BANK.contains(old), "{old}");
        self.write("bank.pasc", &BANK.replacen(old, new, 1));
    }

    fn run(&self, args: &str) -> Ran {
        let args = Vec::from_iter(args.split(' '));
        Ran::of(command(&args).current_dir(&self.0).output().unwrap())
    }

    /// Returns stdout and stderr.
    #[track_caller]
    fn expect(&self, args: &str, code: i32) -> String {
        let ran = self.run(args);
        assert_eq!(ran.code, code, "{args}: {}{}", ran.out, ran.err);
        assert!(!ran.err.contains("error["), "{}", ran.err);
        ran.out + &ran.err
    }

    #[track_caller]
    fn accept(&self, options: &str) {
        self.expect(&format!("{RUN} --accept{options}"), 0);
    }
}

/// The lines of a difference that have a sign, without their numbers.
pub(super) fn marked(said: &str) -> Vec<&str> {
    let lines = said
        .lines()
        .filter_map(|line| line.trim_start().split_once(' '));
    let lines = lines
        .filter(|(number, text)| number.parse::<u32>().is_ok() && text.starts_with(['-', '+']));
    lines.map(|(_, text)| text).collect()
}
