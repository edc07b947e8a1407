//! Passes a feed's records through its ledgers, and keeps what those say about them.

use super::{Feed, Reading};
use crate::books::digest::Digest;
use crate::books::identity::entries::Earlier;
use crate::books::identity::versions::{Rows, Version};
use crate::books::ledger::explain::shown_record;
use crate::books::ledger::{Ledger, Verdict};
use crate::read::{Files, FinishedFile, Parser, Step, intake};
use pasc_traces::doubt::Doubt;
use pasc_traces::{Problem, Record, Whose, shown};
use std::num::NonZeroU32;
use std::path::Path;
use std::sync::Arc;

impl Reading {
    /// Whether the records of an input can meet an equal one from another file, or one with their key.
    pub(super) fn compares(&self, index: usize) -> bool {
        let source = &self.sources[index];
        let messages = |other: usize| [index, other].map(|it| &self.sources[it].options.message);
        let may_share = |other: usize| match messages(other) {
            [Some(own), Some(others)] => own == others,
            _ => true,
        };
        source.files.len() > 1
            || source.identity.has_key
            || self.known.is_some() && !source.identity.is_table
            || (0..self.sources.len()).any(|other| other != index && may_share(other))
    }

    /// Reads a file apart from the run, which is left to report its doubts. With a `copy`, it reads that instead.
    pub(crate) fn digests(
        &self,
        source: usize,
        path: &Path,
        copy: Option<&Version>,
        whose: &[Whose],
    ) -> Result<(Vec<Digest>, FinishedFile), Problem> {
        let open = match copy {
            Some(copy) => self.opener_of_copy(&copy.sha256),
            None => self.opener(source, Arc::new(intake::open)),
        };
        let files = Files {
            open,
            identifies: true,
            ..Files::new([path.to_owned()], self.sources[source].options.clone())
        };
        let mut parser = Parser::open(files, whose.to_vec()).map_err(Problem::Broken)?;
        let (mut digests, mut record) = (Vec::new(), Record::default());
        loop {
            match parser.step_into(&mut record) {
                Ok(Step::Record(..)) => digests.extend(parser.digester().map(|it| it.digest)),
                Ok(Step::Skipped) | Err(Problem::Malformed(_)) => _ = parser.take_doubt(),
                Ok(Step::End) => {
                    let digests = Rows::select(copy.and_then(|it| it.rows.as_ref()), digests);
                    return Ok((digests, parser.finished_files()[0].clone()));
                }
                Err(problem) => return Err(problem),
            }
        }
    }
}

impl<'a> Feed<'a> {
    /// The records that a state is to remember.
    pub(crate) fn ledger(&self) -> &Ledger<'a> {
        &self.ledgers[0]
    }

    /// Returns false if the last record that was read is to be left out.
    #[inline(never)]
    pub(super) fn admit(&mut self, process: usize, record: &Record) -> Result<bool, Problem> {
        let (source, line) = (self.last.source as usize, self.last.line);
        let parser = self.parsers[source].as_ref();
        let Some((parser, digester)) = parser.and_then(|it| Some((it, it.digester()?))) else {
            return Ok(true);
        };
        let identity = &self.reading.sources[source].identity;
        let ledger = &mut self.ledgers[usize::from(identity.is_table)];
        if !ledger.turn_to(source) {
            let file = [source, self.last.file as usize];
            self.doubts
                .extend(ledger.begin(file, &digester.outline, &self.processes)?);
        }
        let own = Earlier {
            file: ledger.own as u32,
            line: line.try_into().unwrap_or(0),
        };
        match ledger.admit(digester.digest, line, parser.is_malformed())? {
            Verdict::Count => return Ok(true),
            Verdict::Skip => {}
            Verdict::Known(earlier) => {
                self.repeated.push([earlier, own]);
                self.last.repeated = NonZeroU32::new(self.repeated.len() as u32);
                return Ok(true);
            }
            Verdict::Changed(earlier) => {
                let shown = shown_record(self.processes[process].program, &record.frame);
                let doubt = ledger.changed(identity, [earlier, own], &shown.unwrap_or_default());
                self.doubts.push_back(doubt);
            }
        }
        Ok(false)
    }

    /// The doubt about the last record, if an equal one has counted.
    #[cold]
    pub(crate) fn overlap(&self, process: usize, record: &Record) -> Option<Doubt> {
        let places = *self.repeated.get(self.last.repeated?.get() as usize - 1)?;
        let identity = &self.source().identity;
        let shown = shown_record(self.processes[process].program, &record.frame);
        let ledger = &self.ledgers[usize::from(identity.is_table)];
        Some(ledger.overlap(identity, places, &shown.unwrap_or_default()))
    }

    #[cold]
    pub(super) fn compare_file(&mut self, index: usize, file: usize) -> Result<(), Problem> {
        let source = &self.reading.sources[index];
        let parser = self.parsers[index].as_ref();
        let Some(finished) = parser.and_then(|it| it.finished_files().get(file)) else {
            return Ok(());
        };
        if let Some((shapes, shape)) = self.shapes.as_mut().zip(finished.shape.as_ref()) {
            let name = shown(&source.files[file], "stdin");
            self.doubts
                .extend(shapes.add(&source.identity.input, &name, shape));
        }
        let ledger = &mut self.ledgers[usize::from(source.identity.is_table)];
        ledger.turn_to(index);
        self.doubts
            .extend(ledger.end(&finished.outline, &self.processes)?);
        self.doubts
            .extend(ledger.retract([index, file], &self.processes)?);
        Ok(())
    }
}
