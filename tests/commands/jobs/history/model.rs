//! Random histories of runs, corrections, undos and backups. The books must equal a count of the right rows.

use super::*;
use pasc_traces::random::Random;

const ITEMS: [&str; 2] = ["tea", "jam"];

#[derive(Clone, Copy)]
struct Row {
    id: u64,
    item: usize,
    count: u64,
}

#[derive(Clone, Copy)]
struct Terms {
    prices: [u64; 2],
    fee: u64,
    factor: u64,
}

#[derive(Clone)]
struct Run {
    /// Names its file.
    day: u64,
    rows: Vec<Row>,
    /// The rows of the run before it that its file has too, and those that corrections have removed from its own.
    repeated: Vec<Row>,
    removed: Vec<Row>,
    terms: Terms,
}

#[derive(Clone, Copy, PartialEq, Debug)]
enum Exports {
    Separate,
    Overlapping,
    Growing,
    ReusedName,
}

#[derive(Clone)]
struct Model {
    runs: Vec<Run>,
    forgotten: usize,
    today: Terms,
}

struct Keeper<'p> {
    desk: Desk,
    /// For the factors 1 and 2.
    programs: &'p [Vec<u8>; 2],
    random: Random,
    exports: Exports,
    model: Model,
    backup: Option<(Desk, Model)>,
    next_id: u64,
}

fn table<'r>(rows: impl Iterator<Item = &'r Row>) -> String {
    let lines = rows.map(|row| format!("{},{},{}\n", row.id, ITEMS[row.item], row.count));
    format!("id,item,count\n{}", String::from_iter(lines))
}

fn price_list([tea, jam]: [u64; 2]) -> String {
    format!("item,cents\ntea,{tea}\njam,{jam}\n")
}

impl Model {
    fn cents(&self) -> u64 {
        let of_run = |Run { rows, terms, .. }: &Run| {
            let cost = |row: &Row| row.count * terms.prices[row.item] * terms.factor + terms.fee;
            rows.iter().map(cost).sum::<u64>()
        };
        self.runs.iter().map(of_run).sum()
    }
}

impl Keeper<'_> {
    fn below(&mut self, bound: usize) -> usize {
        self.random.below(bound as u64) as usize
    }

    fn new_row(&mut self) -> Row {
        self.next_id += 1;
        Row {
            id: self.next_id,
            item: self.below(2),
            count: 1 + self.random.below(9),
        }
    }

    fn new_prices(&mut self) -> [u64; 2] {
        [0, 1].map(|_| 1 + self.random.below(1000))
    }

    /// Writes the job and its files as the model has them.
    fn write_files(&self) {
        let (desk, Model { runs, today, .. }) = (&self.desk, &self.model);
        let setting = match self.exports {
            Exports::Overlapping => "overlap = 'skip'",
            Exports::ReusedName => "reuses-name = true",
            Exports::Separate | Exports::Growing => "",
        };
        desk.write(
            "pasc.toml",
            format!(
                "program = 'main.pascb'\nparam = {{ fee = {} }}\n{SHOP_JOB}{setting}\n",
                today.fee
            ),
        );
        desk.write("main.pascb", &self.programs[today.factor as usize - 1]);
        desk.write("prices.csv", price_list(today.prices));
        _ = std::fs::remove_dir_all(desk.0.join("in"));
        desk.make_folder("in");
        match self.exports {
            Exports::Growing => {
                desk.write("in/all.csv", table(runs.iter().flat_map(|run| &run.rows)))
            }
            Exports::ReusedName => {}
            Exports::Separate | Exports::Overlapping => {
                for run in runs {
                    desk.write(
                        &format!("in/{}.csv", run.day),
                        table(run.repeated.iter().chain(&run.rows)),
                    );
                }
            }
        }
    }

    fn must(&self, line: &str) -> Ran {
        eprintln!("  {line}");
        self.desk.must(line)
    }

    /// Counts these rows and some new ones, maybe on new terms.
    fn run(&mut self, mut rows: Vec<Row>, options: &str) {
        match self.below(6) {
            0 | 1 => self.model.today.prices = self.new_prices(),
            2 => self.model.today.fee = self.random.below(5),
            3 => self.model.today.factor = 3 - self.model.today.factor,
            _ => {}
        }
        for _ in 0..2 + self.below(3) {
            rows.push(self.new_row());
        }
        let repeated = match self.model.runs.last() {
            Some(last) if self.exports == Exports::Overlapping => {
                [&last.removed[..], &last.rows].concat()
            }
            _ => Vec::new(),
        };
        let export = table(rows.iter());
        self.model.runs.push(Run {
            day: self.next_id,
            rows,
            repeated,
            removed: Vec::new(),
            terms: self.model.today,
        });
        self.write_files();
        if self.exports == Exports::ReusedName {
            self.desk.write("in/export.csv", export);
        }
        self.must(&format!("run {options}"));
    }

    /// Removes or replaces a row.
    fn correct_row(&mut self) {
        let before = self.model.clone();
        let index = self.below(before.runs.len());
        let place = self.below(before.runs[index].rows.len());
        let new =
            (before.runs[index].rows.len() == 1 || self.below(2) == 0).then(|| self.new_row());
        let run = &mut self.model.runs[index];
        let old = run.rows.splice(place..=place, new).next().unwrap();
        run.removed.push(old);
        self.desk.write("fixed.csv", table(run.rows.iter()));
        if let Some(next) = self.model.runs.get_mut(index + 1) {
            next.repeated.retain(|row| row.id != old.id);
        }
        self.write_files();
        let line = match self.exports {
            Exports::ReusedName => format!(
                "run --recount --in-run {} --input orders=fixed.csv",
                index + 1
            ),
            _ => "run --recount".to_owned(),
        };
        if index < before.forgotten {
            self.desk.fails(
                &line,
                if self.exports == Exports::ReusedName {
                    2
                } else {
                    1
                },
                &["keeps"],
            );
            self.model = before;
            self.write_files();
        } else {
            self.recount(&line, before);
        }
    }

    fn correct_terms(&mut self) {
        let before = self.model.clone();
        let first = before.forgotten + self.below(before.runs.len() - before.forgotten);
        let last = first + self.below(before.runs.len() - first);
        let (prices, fee) = (self.new_prices(), self.random.below(5));
        self.desk.write("fixed.csv", price_list(prices));
        let has_new_prices = self.below(2) == 0;
        for run in &mut self.model.runs[first..=last] {
            if has_new_prices {
                run.terms.prices = prices
            } else {
                run.terms.fee = fee
            }
        }
        let option = if has_new_prices {
            "--input prices=fixed.csv".to_owned()
        } else {
            format!("--param fee={fee}")
        };
        self.recount(
            &format!("run --recount --in-run {}-{} {option}", first + 1, last + 1),
            before,
        );
    }

    fn correct_program(&mut self) {
        let before = self.model.clone();
        let factor = 1 + self.random.below(2);
        self.model.today.factor = factor;
        self.model.runs[before.forgotten..]
            .iter_mut()
            .for_each(|run| run.terms.factor = factor);
        self.write_files();
        self.recount(
            if before.forgotten == 0 {
                "run --recount=all"
            } else {
                "run --recount=kept"
            },
            before,
        );
    }

    /// Sometimes takes the recount back.
    fn recount(&mut self, line: &str, before: Model) {
        let said = self.must(line).err;
        if let Some(way_back) = said
            .split('`')
            .find(|part| part.starts_with("pasc history rebuild"))
            && self.below(4) == 0
        {
            self.check();
            self.must(way_back.strip_prefix("pasc ").unwrap());
            self.model = before;
            self.write_files();
        }
    }

    fn undo(&mut self) {
        let mut rows = Vec::new();
        for _ in 0..=self.below((self.model.runs.len() - self.model.forgotten).min(3)) {
            self.must("history undo");
            rows = self.model.runs.pop().unwrap().rows;
            assert_eq!(self.desk.saved_cents().unwrap_or(0), self.model.cents());
            self.must("history verify");
        }
        rows.truncate(self.below(4));
        self.run(rows, "--allow missing-file");
    }

    /// Puts back the whole folder, or only the state.
    fn restore(&mut self) {
        let Some((backup, model)) = self.backup.take() else {
            self.backup = Some((self.desk.backup(), self.model.clone()));
            return;
        };
        if self.below(2) == 0 {
            self.desk.restore(&backup);
            self.model = model;
        } else if self.desk.bytes("books.state") != backup.bytes("books.state") {
            self.desk.write("books.state", backup.bytes("books.state"));
            self.desk.fails("run", 5, &["an old copy of the state"]);
            self.must("history rebuild");
        }
    }

    fn step(&mut self) {
        let kept = self.model.runs.len() - self.model.forgotten;
        match self.below(14) {
            0..3 => self.correct_row(),
            3 if kept > 0 => self.correct_terms(),
            4 if kept > 0 => self.correct_program(),
            5 if kept > 0 => self.undo(),
            6 if kept > 0 => {
                self.model.forgotten += 1 + self.below(kept);
                self.must(&format!("history forget {}", self.model.forgotten + 1));
            }
            7 | 8 => self.restore(),
            9 => {
                self.desk.remove("books.state");
                self.must("history rebuild");
            }
            _ => self.run(Vec::new(), ""),
        }
        self.check();
    }

    fn check(&self) {
        let cents = self.model.cents();
        let rows: usize = self.model.runs.iter().map(|run| run.rows.len()).sum();
        assert_eq!(
            self.desk.text("totals.csv"),
            format!("rows,cents\n{rows},{cents}\n")
        );
        assert_eq!(self.desk.saved_cents(), Some(cents));
        self.desk.must("history verify");
    }
}

fn keep_books(name: &str, seeds: std::ops::Range<u64>) {
    let programs = [1, 2].map(|factor| {
        let desk = Desk::new(
            name,
            &SHOP.replace("factor: int = 1", &format!("factor: int = {factor}")),
        );
        desk.must("build main.pasc");
        desk.bytes("main.pascb")
    });
    for seed in seeds {
        let kinds = [
            Exports::Separate,
            Exports::Overlapping,
            Exports::Growing,
            Exports::ReusedName,
        ];
        let exports = kinds[seed as usize % kinds.len()];
        eprintln!("seed {seed}, {exports:?}");
        let today = Terms {
            prices: [100, 7],
            fee: 0,
            factor: 1,
        };
        let mut keeper = Keeper {
            desk: Desk::new(name, ""),
            programs: &programs,
            random: Random(seed),
            exports,
            model: Model {
                runs: Vec::new(),
                forgotten: 0,
                today,
            },
            backup: None,
            next_id: 0,
        };
        keeper.run(Vec::new(), "--new-state");
        (0..14).for_each(|_| keeper.step());
    }
}

#[test]
fn the_books_equal_a_count_of_the_right_rows() {
    keep_books("history_model", 0..8);
}

#[test]
#[ignore = "second tier: takes minutes"]
fn the_books_equal_a_count_of_the_right_rows_in_many_histories() {
    keep_books("history_model_long", 8..1008);
}
