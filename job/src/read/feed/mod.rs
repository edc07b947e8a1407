//! The records of all inputs of a run, in the order in which they run.
//!
//! Inputs run in *stages*. A stage is one input, or consecutive inputs with an order, which are merged by time. Each step reads at most one
//! record and opens at most one file, so that two feeds can take turns on the same bytes.

mod checked;
mod known;
mod reading;
mod rows;

pub(crate) use checked::unconfirmed;
pub use checked::{Records, skippable};
pub use reading::{OpenCopy, Reading, Source};

use crate::books::identity::entries::Earlier;
use crate::books::identity::shapes::Shapes;
use crate::books::ledger::Ledger;
use crate::read::intake::Opener;
use crate::read::{Files, FinishedFile, Form, Parser, Remarks, Step};
use pasc_traces::doubt::{Doubt, Place};
use pasc_traces::{Problem, Record, Unusable, Whose, shown};
use rows::Rows;
use std::collections::VecDeque;
use std::num::NonZeroU32;
use std::ops::Range;
use std::sync::Arc;

/// Where a record comes from.
#[derive(Clone, Copy, Default)]
pub(crate) struct Position {
    /// Its line, or its number in a binary trace.
    pub(crate) line: u64,
    pub(crate) source: u32,
    pub(crate) file: u32,
    is_binary: bool,
    pub(crate) is_intact: bool,
    pub(crate) has_time: bool,
    /// Whether its time is a date, rather than the time since some start. `None` if the trace does not say.
    pub(crate) is_date: Option<bool>,
    /// If an equal record has counted: its number among such records, from 1.
    pub(crate) repeated: Option<NonZeroU32>,
}

struct Stage {
    /// The sources that have not been read to their end.
    unread: Range<usize>,
    is_sorted: bool,
    rows: Rows,
}

pub struct Feed<'a> {
    reading: &'a Reading,
    processes: Vec<Whose<'a>>,
    open: Opener,
    /// One for each source, once its turn has come.
    parsers: Vec<Option<Parser<'a>>>,
    stages: VecDeque<Stage>,
    /// The records that stand for the files.
    given: Option<&'a [Record]>,
    /// The stage whose first time is still to be found. Earlier records run at that time, so that their timers do not start in 1970.
    look_ahead: Option<usize>,
    /// Whether the last record has come straight from another system's file, has no time, and was not compared with others.
    is_steady: bool,
    /// The time for a record that has none.
    clock: u64,
    /// For the records that a state remembers, and for those of repeated tables.
    ledgers: [Ledger<'a>; 2],
    /// The places of each record that is equal to an earlier one, after those of that one.
    repeated: Vec<[Earlier; 2]>,
    /// `None` without a state.
    pub(crate) shapes: Option<Shapes>,
    pub(crate) last: Position,
    pub(crate) doubts: VecDeque<Doubt>,
}

impl<'a> Feed<'a> {
    /// Another system's records go to the first process.
    pub fn open(
        reading: &'a Reading,
        processes: Vec<Whose<'a>>,
        open: Opener,
    ) -> Result<Feed<'a>, Unusable> {
        let mut feed = Feed::empty(reading, processes, open);
        let sources = &reading.sources;
        let mut start = 0;
        for group in sources.chunk_by(|left, right| left.is_merged() && right.is_merged()) {
            feed.stages.push_back(Stage {
                unread: start..start + group.len(),
                is_sorted: group[0].order.is_some(),
                rows: Rows::default(),
            });
            start += group.len();
        }
        if !sources[0].has_times()
            || sources
                .iter()
                .any(|source| source.options.malformed_as.is_some() || source.identity.is_table)
        {
            feed.look_ahead = feed.stage_with_times(0);
        }
        feed.open_source(0)?;
        Ok(feed)
    }

    /// Gives these records to the first process, as if they were the lines of the first file.
    pub fn of_records(reading: &'a Reading, records: &'a [Record]) -> Result<Feed<'a>, Unusable> {
        let mut feed = Feed::empty(reading, Vec::new(), Arc::new(crate::read::intake::open));
        feed.given = Some(records);
        let mut rows = Rows::default();
        for (line, record) in (1..).zip(records) {
            let position = Position {
                line,
                is_intact: record.is_intact(),
                has_time: true,
                ..Position::default()
            };
            rows.push(0, record, position)
                .map_err(|error| Unusable::read(feed.place(), &error))?;
        }
        feed.stages.push_back(Stage {
            unread: 0..0,
            is_sorted: false,
            rows,
        });
        Ok(feed)
    }

    /// A second feed of the same records. `None` if one of the files can be read only once.
    pub(crate) fn again(&self) -> Option<Feed<'a>> {
        let reading = self.reading;
        if let Some(records) = self.given {
            return Feed::of_records(reading, records).ok();
        }
        if !reading.files().all(|file| reading.can_reread(file)) {
            return None;
        }
        Feed::open(
            reading,
            self.processes.clone(),
            Arc::new(crate::read::intake::open),
        )
        .ok()
    }

    fn empty(reading: &'a Reading, processes: Vec<Whose<'a>>, open: Opener) -> Feed<'a> {
        Feed {
            reading,
            processes,
            open,
            parsers: reading.sources.iter().map(|_| None).collect(),
            stages: VecDeque::new(),
            given: None,
            look_ahead: None,
            is_steady: false,
            clock: 0,
            ledgers: [reading.known.as_ref(), None].map(|known| Ledger::new(reading, known)),
            repeated: Vec::new(),
            shapes: reading.known.as_ref().map(|known| known.shapes.clone()),
            last: Position::default(),
            doubts: reading.doubts.clone().into(),
        }
    }

    fn stage_with_times(&self, first: usize) -> Option<usize> {
        let has_times =
            |stage: &usize| self.reading.sources[self.stages[*stage].unread.start].has_times();
        (first..self.stages.len()).find(has_times)
    }

    #[cold]
    fn open_source(&mut self, index: usize) -> Result<(), Unusable> {
        let source = &self.reading.sources[index];
        if source.files.is_empty() {
            return Ok(());
        }
        let files = Files {
            takes_digests: self.reading.takes_digests
                || self.reading.known.is_some()
                || !source.sha256s.is_empty(),
            sha256s: source.sha256s.clone(),
            identifies: self.reading.compares(index),
            open: self.reading.opener(index, self.open.clone()),
            folder: self.reading.folder.clone(),
            are_on_disk: source.kept.is_empty(),
            ..Files::new(source.files.clone(), source.options.clone())
        };
        let parser = self.parsers[index].insert(Parser::open(files, self.processes.clone())?);
        self.doubts
            .extend(std::iter::from_fn(|| parser.take_doubt()));
        self.last.is_binary = parser.form() == Form::Frames;
        Ok(())
    }

    pub fn step(&mut self) -> Result<Step, Problem> {
        let mut record = Record::default();
        Ok(self.step_into(&mut record)?.with(record))
    }

    /// Like [`Feed::step`], but it reuses a record.
    #[inline(always)]
    pub(crate) fn step_into(&mut self, record: &mut Record) -> Result<Step<()>, Problem> {
        self.is_steady = false;
        if let Some(stage) = self.look_ahead {
            return self.find_first_time(stage, record).map(|()| Step::Skipped);
        }
        let Some(stage) = self.stages.front_mut() else {
            return Ok(Step::End);
        };
        let step = if stage.is_sorted && !stage.unread.is_empty() {
            return self.load(0, record).map(|_| Step::Skipped);
        } else if let Some((process, position)) = stage.rows.pop(record) {
            self.last = position;
            Step::Record(process, ())
        } else if stage.unread.is_empty() {
            self.stages.pop_front();
            Step::Skipped
        } else {
            let step = self.read(0, record)?;
            self.is_steady = step != Step::Skipped && self.is_uniform();
            step
        };
        if let Step::Record(..) = step
            && self.last.is_intact
        {
            if self.last.has_time && self.last.repeated.is_none() {
                self.clock = self.clock.max(record.time);
            } else {
                record.set_time(self.clock);
            }
        }
        Ok(step)
    }

    /// Whether the records of the present input differ only in their content and their line.
    #[inline(always)]
    fn is_uniform(&self) -> bool {
        !self.source().has_times() && self.parser().is_some_and(|it| it.digester().is_none())
    }

    /// Reads a record for the first process, if it is just like the last one. If not, call [`Feed::step_into`] with the same record.
    #[inline(always)]
    pub(crate) fn read_steadily(&mut self, record: &mut Record) -> bool {
        if self.is_steady
            && let Some(Some(parser)) = self.parsers.get_mut(self.last.source as usize)
            && parser.read_usual(record)
        {
            self.last.line = parser.position().1;
            return true;
        }
        false
    }

    #[cold]
    fn find_first_time(&mut self, index: usize, record: &mut Record) -> Result<(), Problem> {
        let has_time =
            self.load(index, record)? && self.last.has_time && self.last.repeated.is_none();
        let stage = &self.stages[index];
        if stage.unread.is_empty() || has_time && !stage.is_sorted {
            self.look_ahead = None;
            match stage.rows.first_time() {
                Some(time) => self.clock = time,
                None => self.look_ahead = self.stage_with_times(index + 1),
            }
        }
        Ok(())
    }

    /// Takes a step in the files of a stage, and keeps the record for later. Returns whether there was one.
    #[inline(never)]
    fn load(&mut self, stage: usize, record: &mut Record) -> Result<bool, Problem> {
        let Step::Record(process, ()) = self.read(stage, record)? else {
            return Ok(false);
        };
        let kept = self.stages[stage].rows.push(process, record, self.last);
        kept.map_err(|error| Problem::Broken(Unusable::read(self.place(), &error)))?;
        Ok(true)
    }

    #[inline(always)]
    fn read(&mut self, stage: usize, record: &mut Record) -> Result<Step<()>, Problem> {
        let index = self.stages[stage].unread.start;
        let Some(parser) = &mut self.parsers[index] else {
            self.open_source(index).map_err(Problem::Broken)?;
            if self.parsers[index].is_none() {
                self.end_source(stage);
            }
            return Ok(Step::Skipped);
        };
        let file = parser.file_index();
        let step = parser.step_into(record);
        while let Some(doubt) = parser.take_doubt() {
            self.doubts.push_back(doubt);
        }
        self.last.line = parser.position().1;
        self.last.source = index as u32;
        self.last.file = parser.file_index() as u32;
        self.last.is_binary = parser.form() == Form::Frames;
        match &step {
            Ok(Step::Record(process, ())) => {
                self.last.is_intact = parser.is_intact(record);
                let source = &self.reading.sources[index];
                self.last.has_time =
                    source.has_times() && !source.identity.is_table && !parser.is_malformed();
                self.last.is_date = parser.has_date(*process);
                self.last.repeated = None;
                if parser.digester().is_some() && !self.admit(*process, record)? {
                    return Ok(Step::Skipped);
                }
            }
            Ok(Step::End) => {
                self.end_file(stage, file)?;
                self.end_source(stage);
                return Ok(Step::Skipped);
            }
            _ if parser.file_index() != file => self.end_file(stage, file)?,
            _ => {}
        }
        step
    }

    #[cold]
    fn end_source(&mut self, stage: usize) {
        let stage = &mut self.stages[stage];
        stage.unread.start += 1;
        if stage.is_sorted && stage.unread.is_empty() {
            stage.rows.sort();
        }
    }

    #[cold]
    fn end_file(&mut self, stage: usize, file: usize) -> Result<(), Problem> {
        self.compare_file(self.stages[stage].unread.start, file)?;
        let stage = &mut self.stages[stage];
        let source = &self.reading.sources[stage.unread.start];
        if let Some(order) = source.order {
            let name = shown(&source.files[file], "stdin");
            self.doubts.extend(stage.rows.end_file(&name, order));
        }
        Ok(())
    }

    /// The input of the last record.
    pub(crate) fn source(&self) -> &'a Source {
        &self.reading.sources[self.last.source as usize]
    }

    /// The parser of the last record.
    pub(crate) fn parser(&self) -> Option<&Parser<'a>> {
        self.parsers[self.last.source as usize].as_ref()
    }

    /// The file and the line of the last record, or its number in a binary trace.
    pub fn position(&self) -> (String, u64) {
        let file = self.source().files.get(self.last.file as usize);
        let name = file.map_or("the start".to_owned(), |file| shown(file, "stdin"));
        (name, self.last.line)
    }

    pub fn place(&self) -> String {
        let (name, number) = self.position();
        if self.last.is_binary {
            format!("{name}: record {number}")
        } else {
            format!("{name}:{number}")
        }
    }

    /// The place of a doubt about the last record.
    pub fn record_place(&self) -> Place {
        let (file, number) = self.position();
        let line = (!self.last.is_binary).then_some(number);
        Place { file, line }
    }

    /// The files of an input that have been read to their end.
    pub(crate) fn finished_files(&self, source: usize) -> &[FinishedFile] {
        self.parsers[source]
            .as_ref()
            .map_or(&[], Parser::finished_files)
    }

    pub fn remarks(&self) -> Remarks {
        let mut all = Remarks::default();
        for remarks in self.parsers.iter().flatten().map(Parser::remarks) {
            all.lines.extend(remarks.lines);
            all.unhandled += remarks.unhandled;
            all.defaults += remarks.defaults;
        }
        all.lines
            .extend(self.ledgers.iter().filter_map(Ledger::note));
        all
    }
}
