//! Jobs: their files, their doubts and their results.

mod batches;
mod commands;
mod commit;
mod doubts;
mod driver;
mod ending;
mod file;
mod history;
mod layouts;
mod order;
mod outcome;
mod overlaps;
mod parts;
mod patterns;
mod results;
mod safety;
mod state;
mod tests;
mod workbooks;

use super::files::Desk;
use crate::common::{Ran, assert_has};

/// Adds up payments by payer, and reports at the end.
const SUMS: &str = r#"use std.decimal
param fee: Decimal = 0
message Pay { who: text, amount: Decimal }
message Total { who: text, amount: Decimal }
message Count { rows: int }
state { totals: ordered_map<text, Decimal>, rows: int = 0 }
on Pay(m) {
    assert(m.who != "nobody", "a payer needs a name")
    totals[m.who] = totals.get_or(m.who, 0) + m.amount - fee
    rows += 1
}
on end {
    for who, amount in totals { send "report", Total { who, amount } }
    send "report", Count { rows }
}
"#;
const PAYMENTS: &str = "who,amount\nann,1.5\nbob,2\nann,0.3\n";
const TOTALS: &str = "who,amount\nann,1.80\nbob,2.00\n";
const INPUT: &str = "[input.pay]\nfile = 'pay.csv'\nas = 'Pay'\n";
const OUTPUTS: &str =
    "[output.Total]\nfile = 'totals.csv'\nplaces = 2\n[output.Count]\nfile = 'out/count.jsonl'\n";

impl Desk {
    /// The job file gets `settings` from its second line on.
    fn job(name: &str, program: &str, settings: &str) -> Desk {
        let desk = Desk::new(&format!("job_{name}"), program);
        desk.set(settings);
        desk
    }

    /// A job with two results.
    fn sums(name: &str) -> Desk {
        let desk = Desk::job(name, SUMS, &format!("{INPUT}{OUTPUTS}"));
        desk.write("pay.csv", PAYMENTS);
        desk
    }

    fn set(&self, settings: &str) {
        self.write("pasc.toml", format!("program = 'main.pasc'\n{settings}"));
    }

    fn has(&self, name: &str) -> bool {
        self.0.join(name).exists()
    }

    fn remove(&self, name: &str) {
        std::fs::remove_file(self.0.join(name)).unwrap();
    }

    fn make_folder(&self, name: &str) {
        std::fs::create_dir_all(self.0.join(name)).unwrap();
    }

    #[track_caller]
    fn fails(&self, line: &str, code: i32, parts: &[&str]) -> Ran {
        let ran = self.pasc(line);
        assert_eq!(ran.code, code, "{line}: {}", ran.err);
        for part in parts {
            assert_has(&ran.err, part);
        }
        ran
    }

    #[track_caller]
    fn assert_no_draft(&self) {
        let entries = [".", "out"]
            .into_iter()
            .flat_map(|name| self.0.join(name).read_dir());
        for entry in entries.flatten() {
            let name = entry.unwrap().file_name();
            assert!(!name.to_string_lossy().starts_with('.'), "{name:?}");
        }
    }
}
