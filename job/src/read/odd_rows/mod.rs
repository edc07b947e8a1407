//! Notices the rows that were read as records, but look like totals, balances or remarks. `docs/reference/files.md` has the rules.

pub(crate) mod labels;
mod totals;
mod undated;

use crate::read::records::Scanned;
use labels::{Label, head};
use pasc_traces::doubt::{Cause, Doubt, Place};
use pasc_traces::phrase;
use pasc_traces::phrase::{Phrase, setting};
use pasc_traces::plan::Rules;
use pasc_traces::records::SummedTerms;
use pasc_traces::records::fields::Fields;
use pasc_traces::spelling::{Spelling, Unreadable, brief_start, cited, times};
use std::borrow::Cow;
use std::collections::BTreeMap;
use totals::Totals;
use undated::Undated;

/// The most suspects of each kind that a file keeps.
const MAX_SUSPECTS: usize = 64;

/// Follows the records of one file.
#[derive(Default)]
pub(crate) struct OddRows {
    rows: u64,
    totals: Totals,
    undated: Undated,
}

#[derive(Clone)]
pub struct OddRow {
    /// Its number among the records, from 1.
    number: u64,
    pub line: u64,
    cause: Cause,
    /// The value of `--skip-row` that leaves it out; `None` in JSON.
    pub setting: Option<String>,
    /// Whether only odd rows follow it, so that this value also serves as the footer.
    pub is_footer: bool,
    /// Whether it cannot be a payment that merely lacks a date.
    pub is_certain: bool,
}

/// A record that gets a closer look.
struct Row<'r> {
    scanned: &'r Scanned<'r, 'r>,
    number: u64,
    cells: Vec<Cow<'r, str>>,
}

impl OddRows {
    #[inline]
    pub(crate) fn push(&mut self, scanned: &Scanned, rules: &Rules) {
        self.rows += 1;
        let mut empty = 0;
        if let Fields::Row(row) = &scanned.fields {
            empty = row.empty_columns();
            self.undated.push(scanned, row, self.rows, empty);
            empty &= u64::MAX >> 64_usize.saturating_sub(row.names.len().max(1));
        }
        if !matches!(scanned.fields, Fields::Line { .. }) {
            self.totals.push(scanned, self.rows, empty, rules);
        }
    }

    /// In the order of the file. `leading` compares the first record with those below it.
    pub(crate) fn finish(&mut self, leading: SummedTerms) -> Vec<OddRow> {
        let undated = self.undated.finish(self.rows).into_iter();
        let mut all = BTreeMap::from_iter(undated.map(|row| (row.number, row)));
        for total in self.totals.finish(self.rows, leading) {
            let is_certain = total.is_certain;
            let row = all.entry(total.number).or_insert(total);
            if is_certain {
                (row.cause, row.is_certain) = (Cause::TotalsRow, true);
            }
        }
        let mut rows = Vec::from_iter(all.into_values());
        for (row, number) in rows.iter_mut().rev().zip((1..=self.rows).rev()) {
            row.is_footer = row.number == number && row.setting.is_some();
        }
        rows
    }
}

/// One for each cause.
pub(crate) fn doubts(rows: &[OddRow], file: &str) -> Vec<Doubt> {
    let causes = [
        (Cause::TotalsRow, "looks like a line of totals or a balance"),
        (
            Cause::UndatedRow,
            "lacks the date or id that the others have",
        ),
    ];
    let doubt = |(cause, finding)| {
        let row = rows.iter().find(|row| row.cause == cause)?;
        let finding = format!("this row {finding}, but was read as a record");
        let mut doubt =
            Doubt::at(cause, Place::line(file, row.line), finding).with_advice(row.advice());
        // Without this row, its partner at the other end might go unnoticed.
        let is_other = |it: &&OddRow| it.cause == cause && it.setting != row.setting;
        if let Some(last) = rows.iter().rfind(is_other).filter(|_| !row.is_footer) {
            let line = last.line;
            doubt
                .hints
                .push(phrase!("line {line} is such a row too; {}", last.advice()));
        }
        Some(doubt)
    };
    causes.into_iter().filter_map(doubt).collect()
}

impl OddRow {
    fn advice(&self) -> Phrase {
        match &self.setting {
            Some(text) if !self.is_certain => phrase!(
                "if it is not one, add {}",
                setting(if self.is_footer { "footer" } else { "skip-row" }, text)
            ),
            Some(text) if self.is_footer => phrase!(
                "to end the table before it, add {}",
                setting("footer", text)
            ),
            Some(text) => phrase!("to leave it out, add {}", setting("skip-row", text)),
            None => phrase!(
                "skip such records in the handler, and add {}",
                setting("allow", self.cause.name())
            ),
        }
    }
}

/// For a row that cannot be read: how to leave it out, if it has a label, or starts with the word that is at fault.
pub(crate) fn advice_on_malformed(scanned: &Scanned, reason: &Phrase) -> Option<Phrase> {
    let row = Row::of(scanned, 0);
    let is_word = !row.first().contains(char::is_numeric)
        && row.cells.len() > 2
        && reason.plain().contains(&cited(row.first()));
    let is_labelled = row.label().is_plain()
        || (is_word || row.leading_label() > Label::None) && row.dates() == 0;
    let text = row.setting().filter(|_| is_labelled)?;
    Some(phrase!(
        "if this row is not a record, leave it out with {}",
        setting("skip-row", &text)
    ))
}

impl<'r> Row<'r> {
    #[cold]
    fn of(scanned: &'r Scanned<'r, 'r>, number: u64) -> Row<'r> {
        let fields = &scanned.fields;
        let values = fields.indexes().map(|index| fields.value(index).raw);
        let cells = values.map(|raw| {
            raw.text()
                .ok()
                .filter(|_| !raw.is_null())
                .unwrap_or_default()
        });
        Row {
            scanned,
            number,
            cells: cells.collect(),
        }
    }

    fn first(&self) -> &str {
        self.cells
            .iter()
            .find(|cell| !cell.is_empty())
            .map_or("", |cell| cell)
    }

    fn leading_label(&self) -> Label {
        Label::of(self.first())
    }

    fn label(&self) -> Label {
        let labels = self.cells.iter().map(|cell| Label::of(cell));
        labels.max().unwrap_or(Label::None)
    }

    /// A bit for each of the first 64 columns that has a date.
    fn dates(&self) -> u64 {
        let cells = self.cells.iter().take(64).rev();
        cells.fold(0, |bits, cell| bits << 1 | u64::from(is_date(cell)))
    }

    /// Whether its first column is named like an id, and has one.
    fn has_id(&self) -> bool {
        let fields = &self.scanned.fields;
        let is_named = fields
            .indexes()
            .next()
            .is_some_and(|first| names_id(&fields.name(first)));
        is_named && is_id(&self.cells[0])
    }

    fn setting(&self) -> Option<String> {
        let Fields::Row(row) = &self.scanned.fields else {
            return None;
        };
        let line = String::from_utf8_lossy(self.scanned.text);
        let first = self.first();
        let with = |least: Label| self.cells.iter().position(|cell| Label::of(cell) >= least);
        let labelled = with(Label::AtEdge).or(with(Label::Inside).filter(|_| self.dates() != 0));
        Some(brief_start(&match labelled {
            Some(column) if self.dates() != 0 || self.cells[column] != first => {
                format!("{}={}", row.names[column], head(&self.cells[column]))
            }
            _ if first.starts_with(char::is_alphabetic) => head(first).to_owned(),
            _ if self.cells[0].is_empty() && !first.is_empty() => {
                line.split(first).next()?.trim_end_matches('"').to_owned()
            }
            _ => line.split('=').next()?.to_owned(),
        }))
    }

    fn odd(&self, cause: Cause, is_certain: bool) -> OddRow {
        OddRow {
            number: self.number,
            line: self.scanned.line,
            cause,
            setting: self.setting(),
            is_footer: false,
            is_certain,
        }
    }
}

/// A remark may follow the date, as in `04/17/2030 as of 04/15/2030`.
pub(crate) fn is_date(cell: &str) -> bool {
    is_only_date(cell)
        || cell
            .split_once(' ')
            .is_some_and(|(first, _)| is_only_date(first))
}

fn is_only_date(cell: &str) -> bool {
    let is_compact = matches!(cell.parse(), Ok(number @ 19_000_101..21_000_101_u32) if matches!(number % 10_000, 101..=1231));
    is_compact || times::time(cell, &Spelling::default()) != Err(Unreadable::NotTime)
}

fn names_id(column: &str) -> bool {
    let last = labels::words(column).last().unwrap_or_default();
    ["id", "no", "nr", "number"].contains(&&*last)
        || column.ends_with("Id")
        || column.ends_with('#')
}

fn is_id(cell: &str) -> bool {
    cell.bytes().any(|byte| byte.is_ascii_digit()) && !cell.contains(' ')
}
