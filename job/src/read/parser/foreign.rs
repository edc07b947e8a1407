//! The steps of a parser in another system's file.

use super::{Parser, Source, Step};
use crate::read::Records;
use crate::read::odd_rows::advice_on_malformed;
use crate::read::records::Malformed;
use crate::read::records::table::Table;
use crate::read::stream::Stream;
use pasc_traces::doubt::{Cause, Doubt, Place};
use pasc_traces::phrase;
use pasc_traces::phrase::{Phrase, option, setting};
use pasc_traces::record::Record;
use pasc_traces::unusable::{Problem, Unusable, shown};
use std::path::Path;

impl Parser<'_> {
    pub(super) fn open_foreign(
        &mut self,
        path: &Path,
        name: &str,
        stream: Stream,
    ) -> Result<Records, Unusable> {
        let rules = &mut self.rules[0];
        let wanted = self.messages.wanted(rules);
        let records = Records::open(name, stream, &self.files.options, Some(&wanted))?;
        let header = records.table().map_or(&[][..], |(_, names)| names);
        let started = self.messages.start_file(rules, header);
        let is_ascii = header.iter().all(|name| name.is_ascii());
        started.map_err(|why| {
            let garbled = self.wrong_encoding(name, &records).filter(|_| !is_ascii);
            let why = garbled.map_or(why.clone(), |doubt| {
                phrase!("{}\n   = {}", why, doubt.text())
            });
            Unusable::file(format_args!("{name}:{}", records.line()), why)
        })?;
        let rules = &mut self.rules[0];
        rules.provenance.get_mut().file = shown(super::as_seen(&self.files.folder, path), "stdin");
        self.doubts.extend(records.doubt_at_start());
        Ok(records)
    }

    pub(super) fn wrong_encoding(&self, name: &str, records: &Records) -> Option<Doubt> {
        let tally = self.present.tally.lock();
        if !tally.is_unexpected_utf8() || Some(records.encoding()) != tally.encoding {
            return None;
        }
        let doubt = |finding: Phrase| Doubt::new(Cause::WrongEncoding, Place::file(name), finding);
        if self.files.options.encoding.is_none() {
            let declared = records.encoding().name();
            let finding = phrase!(
                "{name} declares {declared}, but seems to be UTF-8, which would garble its letters"
            );
            return Some(
                doubt(finding).with_advice(phrase!("add {}", setting("encoding", "utf-8"))),
            );
        }
        let finding = phrase!(
            "{name} seems to be UTF-8, so {} would garble its letters",
            option("encoding")
        );
        let advice =
            "remove that setting, or save the file in that encoding or with a byte order mark";
        Some(doubt(finding).with_advice(advice))
    }

    /// The present file, if it is a table.
    #[inline]
    pub(crate) fn table(&self) -> Option<&Table> {
        match &self.source {
            Some(Source::Foreign(records)) => records.rows(),
            _ => None,
        }
    }

    /// Takes a step, and returns true if that has found a record and nothing else. [`Parser::step_into`] gives any other result.
    #[inline(never)]
    pub(crate) fn read_usual(&mut self, input: &mut Record) -> bool {
        let (Some(Source::Foreign(records)), None) = (&mut self.source, &self.unusual) else {
            return false;
        };
        let rules = &self.rules[0];
        rules.summed_terms.take();
        self.is_malformed = false;
        let mut advice = None;
        let read = records.scan(|found| {
            self.number = found.line;
            match self.messages.input(rules, found, input) {
                Ok(is_input) => {
                    self.present.watched.push(found, rules);
                    Ok(is_input)
                }
                Err(reason) => {
                    advice = advice_on_malformed(found, &reason);
                    Err(Box::new(Malformed {
                        line: found.line,
                        text: found.text.to_vec(),
                        reason,
                    }))
                }
            }
        });
        if records.has_checks() {
            // A damaged line can break the file before it counts as a record.
            let line = if matches!(read, Err(Problem::Broken(_))) {
                u64::MAX
            } else {
                records.line()
            };
            self.doubts
                .extend(self.present.wrong_checksum(&self.name, line));
        }
        if matches!(read, Ok(Some(Ok(true)))) && self.doubts.is_empty() {
            self.records += 1;
            return true;
        }
        self.unusual = Some(self.step_after(read, advice, input));
        false
    }

    #[cold]
    fn step_after(
        &mut self,
        read: Result<Option<Result<bool, Box<Malformed>>>, Problem>,
        advice: Option<Phrase>,
        input: &mut Record,
    ) -> Result<Step<()>, Problem> {
        let Some(Source::Foreign(records)) = &mut self.source else {
            return Ok(Step::End);
        };
        match read {
            Ok(Some(Ok(true))) => Ok(Step::Record(0, ())),
            Ok(Some(Ok(false))) => {
                self.doubt_unknown_type();
                Ok(Step::Skipped)
            }
            Ok(Some(Err(record))) => {
                let place = Place::line(&self.name, self.number);
                let reason = record.reason.clone();
                let doubt = match advice {
                    Some(advice) => Doubt::at(Cause::Malformed, place, advice).with_hints([reason]),
                    None => Doubt::at(Cause::Malformed, place, reason),
                };
                self.pass_on(*record, input).ok_or(doubt.into())
            }
            Ok(None) if records.is_in_footer() => Ok(Step::Skipped),
            Ok(None) => Ok(Step::End),
            Err(problem) => records
                .take_malformed()
                .and_then(|record| self.pass_on(record, input))
                .ok_or(problem),
        }
    }

    /// `None` unless an option names a message for malformed records.
    #[cold]
    fn pass_on(&mut self, record: Malformed, input: &mut Record) -> Option<Step<()>> {
        let line = record.line;
        *input = self.messages.malformed_input(&self.rules[0], record)?;
        self.number = line;
        self.is_malformed = true;
        Some(Step::Record(0, ()))
    }
}
