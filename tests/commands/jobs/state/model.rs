//! One true list of records arrives as overlapping windows, copies, rotated logs, other spellings and cut-off files.

use super::*;
use pasc_traces::random::Random;

const PROGRAM: &str = "use std.date
use std.decimal
message Row { day: Date, who: text, amount: Decimal }
message Books { rows: int, total: Decimal }
state { rows: int = 0, total: Decimal = 0 }
on Row(m) { rows += 1; total += m.amount }
on end { send \"report\", Books { rows, total } }
";
const DAYS: u64 = 9;

struct Row {
    id: usize,
    day: u64,
    who: &'static str,
    cents: u64,
}

#[derive(Clone, Copy, PartialEq, Debug)]
enum Setting {
    None,
    Skip,
    Key,
    Count,
}

struct History {
    random: Random,
    desk: Desk,
    truth: Vec<Row>,
    setting: Setting,
    has_footer: bool,
    /// Whether each export is `in/0.csv`, and older ones get other names.
    rotates: bool,
    /// The days before this one have counted.
    covered: u64,
    /// The days of the last export that has counted.
    last: (u64, u64),
}

impl History {
    fn new(seed: u64, name: &str, program: &[u8]) -> History {
        let mut random = Random(seed);
        let mut truth = Vec::new();
        for day in 0..DAYS {
            for _ in 0..=random.below(5) {
                let (who, cents) = (
                    random.pick(&["ann", "Zoë"]),
                    random.pick(&[310, 310, 500, 1299]),
                );
                let id = truth.len() + 1;
                truth.push(Row {
                    id,
                    day,
                    who,
                    cents,
                });
            }
        }
        let setting = random.pick(&[Setting::None, Setting::Skip, Setting::Key, Setting::Count]);
        let (has_footer, rotates) = (random.below(2) == 0, random.below(2) == 0);
        let desk = Desk::new(name, "");
        desk.write("main.pascb", program);
        desk.make_folder("in");
        let keys = [
            (setting == Setting::Skip, "overlap = 'skip'"),
            (setting == Setting::Key, "key = 'ref'"),
            (setting == Setting::Count, "overlap = 'count'"),
            (has_footer, "footer = 'End of export'"),
            (rotates, "reuses-name = true"),
        ];
        let keys = Vec::from_iter(keys.iter().filter(|it| it.0).map(|it| it.1)).join("\n");
        desk.write("pasc.toml", format!(
            "program = 'main.pascb'\nstate = 'books.state'\nallow = ['nothing-new']\n[output.Books]\nfile = 'books.csv'\nplaces = 2\n\
             [input.rows]\nfile = 'in/*'\nas = 'Row'\ntime-field = 'day'\norder = 'time'\n{keys}\n"
        ));
        History {
            random,
            desk,
            truth,
            setting,
            has_footer,
            rotates,
            covered: 0,
            last: (0, 0),
        }
    }

    /// Returns the file, and the length of what comes before its rows.
    fn export(&mut self, (first, end): (u64, u64)) -> (Vec<u8>, usize) {
        let random = &mut self.random;
        let (delimiter, mark) = random.pick(&[(",", "."), (";", ","), ("\t", ".")]);
        let (line_end, quote) = (random.pick(&["\n", "\r\n"]), random.pick(&["", "\""]));
        let (is_german, drops_zeros) = (random.below(2) == 0, random.below(2) == 0);
        let mut text = random
            .pick(&["", "\u{feff}", "Saved by hand\n\n"])
            .to_owned();
        text += &(["ref", "day", "who", "amount"].join(delimiter) + line_end);
        let head = text.len();
        for row in self
            .truth
            .iter()
            .filter(|row| (first..end).contains(&row.day))
        {
            let day = row.day + 13;
            let day = if is_german {
                format!("{day}.01.2030")
            } else {
                format!("2030-01-{day}")
            };
            let amount = match drops_zeros {
                true => (row.cents as f64 / 100.0).to_string(),
                false => format!("{:.2}", row.cents as f64 / 100.0),
            };
            let id = if self.setting == Setting::Key {
                row.id
            } else {
                0
            };
            let cells = [
                format!("r{id}"),
                day,
                format!("{quote}{}{quote}", row.who),
                amount.replace('.', mark),
            ];
            text += &(cells.join(delimiter) + line_end);
        }
        if self.has_footer {
            text += &format!("End of export{line_end}");
        }
        (text.into_bytes(), head)
    }

    fn step(&mut self, number: u64) {
        let random = &mut self.random;
        let end = (self.covered + 1 + random.below(2)).min(DAYS);
        let days = match random.below(5) {
            _ if self.covered == 0 => (0, end),
            0 => self.last,
            1 => (self.last.0, end),
            2 | 3 if self.setting != Setting::Count => (random.below(self.covered), end),
            _ => (self.covered, end),
        };
        let (mut bytes, head) = self.export(days);
        let is_cut = self.covered > 0 && days.0 < days.1 && self.random.below(5) == 0;
        if is_cut {
            bytes.truncate(head + 1 + self.random.below((bytes.len() - head - 1) as u64) as usize);
            // Without a footer, nothing shows that whole lines are missing.
            while !self.has_footer && bytes.last().is_some_and(u8::is_ascii_whitespace) {
                bytes.pop();
            }
        }
        let name = format!("in/{}.csv", if self.rotates { 0 } else { number });
        if self.rotates && self.desk.has(&name) && self.setting != Setting::None {
            self.desk.copy(&name, &format!("in/{}.csv", 100 + number));
        }
        self.desk.write(&name, &bytes);
        let options = match self.setting {
            _ if number == 0 => "--new-state",
            Setting::Count => "--allow copied-file",
            _ => "",
        };
        let ran = self.desk.pasc(&format!("run {options}"));
        let context = format!(
            "{:?}, step {number}, days {days:?}: {}\n{}",
            self.setting,
            ran.err,
            String::from_utf8_lossy(&bytes)
        );
        if ran.code == 0 {
            (self.covered, self.last) = (self.covered.max(days.1), days);
        } else {
            let is_unclear = self.setting == Setting::None && days.0 < self.covered;
            assert!(
                matches!(ran.code, 1 | 5) && (is_cut || is_unclear),
                "{context}"
            );
            self.desk.remove(&name);
        }
        let counted = Vec::from_iter(self.truth.iter().filter(|row| row.day < self.covered));
        let cents: u64 = counted.iter().map(|row| row.cents).sum();
        let books = format!(
            "rows,total\n{},{}.{:02}\n",
            counted.len(),
            cents / 100,
            cents % 100
        );
        assert_eq!(self.desk.text("books.csv"), books, "{context}");
    }
}

fn keep_books(name: &str, seeds: std::ops::Range<u64>) {
    let desk = Desk::new(name, PROGRAM);
    desk.must("build main.pasc");
    let program = desk.bytes("main.pascb");
    for seed in seeds {
        eprintln!("seed {seed}");
        let mut history = History::new(seed, name, &program);
        (0..7).for_each(|number| history.step(number));
        history.desk.must("history verify");
    }
}

#[test]
fn the_books_equal_the_true_list() {
    keep_books("state_model", 0..12);
}

#[test]
#[ignore = "second tier: takes minutes"]
fn the_books_equal_the_true_list_in_many_histories() {
    keep_books("state_model_long", 12..2012);
}
