//! Collects the doubts about a parser's files.

use super::{FinishedFile, Parser, PresentFile, Shape, Source};
use crate::read::odd_rows::{self, OddRow};
use pasc_traces::doubt::{Cause, Doubt, Place};
use pasc_traces::phrase;

/// Bounds the memory of a caller that takes no doubts. All other causes arise only a few times in a file.
const MAX_WAITING_NO_HANDLER: usize = 10;

impl Parser<'_> {
    /// The oldest doubt that has not been taken. Opening can raise some, and so can any step, whatever it returns.
    #[inline]
    pub fn take_doubt(&mut self) -> Option<Doubt> {
        self.doubts.pop_front()
    }

    /// Those of the last file, once it has ended.
    pub fn odd_rows(&self) -> &[OddRow] {
        &self.present.odd_rows
    }

    pub(super) fn doubt_unknown_type(&mut self) {
        if self.doubts.len() < MAX_WAITING_NO_HANDLER {
            let finding = format!(
                "the program has no public message for the type {}",
                self.messages.last_unknown
            );
            let doubt = Doubt::at(
                Cause::NoHandler,
                Place::line(&self.name, self.number),
                finding,
            );
            self.doubts
                .push_back(doubt.with_advice("declare one with a handler, which may be empty"));
        }
    }

    pub(super) fn end_file(&mut self) {
        if self.source.is_none() || self.present.has_ended {
            return;
        }
        self.present.has_ended = true;
        let name = &self.name;
        let bytes = self.present.tally.lock().bytes;
        let is_blank = matches!(&self.source, Some(Source::Foreign(records)) if records.is_blank);
        if (bytes == 0 || is_blank) && !self.present.may_be_empty {
            let doubt = Doubt::at(Cause::EmptyFile, Place::file(name), "the file is empty");
            self.doubts
                .push_back(doubt.with_advice("check the program that wrote it, or leave it out"));
        }
        if let Some(Source::Foreign(records)) = &self.source {
            if records.has_checks() {
                self.doubts
                    .extend(self.present.wrong_checksum(name, u64::MAX));
            }
            let ends_inside_line = self.present.tally.lock().ends_inside_line;
            // Bank statements and the results of parts never contain a line of totals.
            if !records.is_statement() && self.files.sha256s.is_empty() {
                self.present.odd_rows = self.present.watched.finish(self.rules[0].leading_terms());
            }
            self.doubts
                .extend(odd_rows::doubts(&self.present.odd_rows, name));
            self.doubts.extend(records.doubts_at_end(ends_inside_line));
            self.doubts.extend(self.wrong_encoding(name, records));
            self.doubts
                .extend(records.escaped_formula(&|column| self.rules[0].is_unused(column)));
            if let Some(cell) = records.decimal_comma() {
                let doubts = self.rules.iter().map(|it| it.unclear_points(name, cell));
                self.doubts.extend(doubts.flatten());
            }
            if self.number == 0 && bytes > 0 && !is_blank {
                self.notes.push(phrase!("note: {name} has no records"));
            }
        }
        let envelope = Vec::from_iter(self.files.options.envelope());
        for (whose, rules) in self.processes.iter().zip(&self.rules) {
            let mut doubts = rules.doubts_at_end(&whose.program.types, name, &envelope);
            // A trace's open messages may leave out any key.
            doubts
                .retain(|doubt| doubt.cause != Cause::AbsentKey || self.files.options.is_foreign());
            self.doubts.extend(doubts);
            self.doubts
                .extend(rules.moved_dates(&self.messages.clock, name));
        }
        let (tally, records) = (
            self.present.tally.lock(),
            self.records - self.present.records_before,
        );
        let table = match &self.source {
            Some(Source::Foreign(found)) if records > 0 => found.table(),
            _ => None,
        };
        let is_workbook =
            matches!(&self.source, Some(Source::Foreign(found)) if found.stream.is_workbook());
        let shows_end = is_workbook || self.files.options.table.footer.is_some();
        if let Some(expected) = self.files.sha256s.get(self.present.index)
            && tally
                .digest()
                .is_none_or(|found| pasc_traces::json::hex(&found) != *expected)
        {
            let finding = "this is not the result that the run of its part has written";
            let doubt = Doubt::at(Cause::WrongChecksum, Place::file(name), finding);
            self.doubts
                .push_back(doubt.with_advice("compute that part again"));
        }
        self.finished.push(FinishedFile {
            digest: tally.digest(),
            records,
            outline: self
                .messages
                .digester
                .as_mut()
                .map(|it| it.end_file())
                .unwrap_or_default(),
            shape: table.map(|(_, columns)| Shape {
                columns: columns.to_vec(),
                ends_with_break: (!shows_end).then_some(!tally.ends_inside_line),
            }),
        });
    }
}

impl PresentFile {
    /// The doubt about a file with checks, when reading first reaches the line that is wrong.
    pub(super) fn wrong_checksum(&mut self, name: &str, line: u64) -> Option<Doubt> {
        if self.has_wrong_checksum {
            return None;
        }
        let tally = self.tally.lock();
        let problem = tally.checks.problem_up_to(line)?;
        self.has_wrong_checksum = true;
        let finding = format!("the file fails its checksums: {problem}");
        let advice = "to edit such a file on purpose, start from the original, and remove its checks with `pasc verify --print`";
        Some(Doubt::at(Cause::WrongChecksum, Place::file(name), finding).with_advice(advice))
    }
}
