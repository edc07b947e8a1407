//! Finds out what identifies the records of a sample: a column of ids, or nothing at all.

use crate::cli::files::FileArgs;
use pasc_job::describe::options::files::Overlap;
use pasc_job::read::Found;
use pasc_traces::spelling::names::folded;
use std::collections::HashSet;
use std::hash::{BuildHasher, RandomState};

/// An id of one of these belongs to the record itself. That of a customer may be unique only by chance.
const SUBJECTS: [&str; 9] = [
    "",
    "transaction",
    "trans",
    "txn",
    "tx",
    "payment",
    "booking",
    "event",
    "record",
];
const IDS: [&str; 3] = ["id", "uuid", "guid"];
/// Equal rows are common if there are this many, and they are a tenth of all.
const MIN_EQUAL_ROWS: usize = 3;

#[derive(Default)]
pub(super) struct Repeats {
    hasher: RandomState,
    count: usize,
    rows: HashSet<u64>,
    /// The columns that have had another value in each record so far.
    ids: Vec<(String, HashSet<u64>)>,
}

fn names_id(column: &str) -> bool {
    let name = folded(column);
    let mut subjects = IDS.iter().filter_map(|id| name.strip_suffix(id));
    subjects.any(|subject| SUBJECTS.contains(&subject))
}

impl Repeats {
    pub(super) fn add(&mut self, found: &Found) {
        if self.count == 0 {
            let names = found
                .members
                .iter()
                .map(|it| &*it.name)
                .filter(|it| names_id(it));
            self.ids = names.map(|it| (it.to_owned(), HashSet::new())).collect();
        }
        self.count += 1;
        self.rows.insert(self.hasher.hash_one(found.text));
        self.ids.retain_mut(|(name, seen)| {
            let mut members = found.members.iter();
            let value = members.find(|it| it.name == *name && !it.value.is_null());
            let text = value.and_then(|it| it.value.text().ok());
            text.is_some_and(|text| !text.is_empty() && seen.insert(self.hasher.hash_one(text)))
        });
    }

    /// If the records have different times, equal ones in two files are more likely an overlap.
    pub(super) fn add_options(&self, args: &mut FileArgs, spans_time: bool) {
        if args.overlap.is_some() || !args.key.is_empty() {
            return;
        }
        let equal = self.count - self.rows.len();
        if let Some((name, _)) = self.ids.first().filter(|_| self.count > 1) {
            args.key.push(name.clone());
        } else if equal >= MIN_EQUAL_ROWS.max(self.count / 10) && !spans_time {
            args.overlap = Some(Overlap::Count);
        }
    }
}
