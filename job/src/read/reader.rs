//! Reads a trace with two [`Parser`]s, and gives only what both have found.

use crate::read::intake;
use crate::read::parser::{Files, Parser, Step};
use pasc_traces::bounded::too_large;
use pasc_traces::options::Options;
use pasc_traces::record::{Record, Whose};
use pasc_traces::unusable::{Problem, Unusable};
use std::path::Path;

/// The most bytes of a trace that is kept in memory.
const MAX_KEPT_BYTES: usize = 1 << 28;
/// What a record in memory takes besides its frame.
const RECORD_BYTES: usize = 64;

/// Reads a trace of one process or of several.
pub struct Reader<'p> {
    parsers: [Parser<'p>; 2],
    /// The memory that the records so far take, if the caller keeps them all.
    kept_bytes: Option<usize>,
}

impl<'p> Reader<'p> {
    /// Opens the trace of one process; `-` is the standard input.
    pub fn open(path: &Path, whose: Whose<'p>) -> Result<Reader<'p>, Unusable> {
        Reader::open_for(path, vec![whose])
    }

    /// Opens a trace whose records go to these processes, at least one; `-` is the standard input.
    pub(crate) fn open_for(path: &Path, processes: Vec<Whose<'p>>) -> Result<Reader<'p>, Unusable> {
        Reader::open_files(Files::new([path.to_owned()], Options::default()), processes)
    }

    /// Another system's records go to the first process.
    pub fn open_files(files: Files, processes: Vec<Whose<'p>>) -> Result<Reader<'p>, Unusable> {
        let [first, second] = intake::shared(files.open.clone()).map(|open| Files {
            open,
            ..files.clone()
        });
        Ok(Reader {
            parsers: [
                Parser::open(first, processes.clone())?,
                Parser::open(second, processes)?,
            ],
            kept_bytes: None,
        })
    }

    /// The same reader, for a caller that keeps all records in memory. It refuses a trace that is too large for that.
    #[must_use]
    pub fn kept_in_memory(mut self) -> Reader<'p> {
        self.kept_bytes = Some(0);
        self
    }

    /// For its advice and remarks.
    pub(crate) fn parser(&self) -> &Parser<'p> {
        &self.parsers[0]
    }

    /// Where the last record stands.
    pub fn place(&self) -> String {
        self.parser().place()
    }

    /// The next record of a trace of one process; `None` at the end.
    pub fn read(&mut self) -> Result<Option<Record>, Problem> {
        Ok(self.read_for()?.map(|(_, record)| record))
    }

    /// The next record and the number of its process; `None` at the end.
    pub(crate) fn read_for(&mut self) -> Result<Option<(usize, Record)>, Problem> {
        loop {
            let step = match self.parsers.each_mut().map(Parser::step) {
                [first, second] if first == second => first,
                [Err(Problem::Broken(why)), _] | [_, Err(Problem::Broken(why))]
                    if why.is_from_system() =>
                {
                    Err(Problem::Broken(why))
                }
                _ => Err(self.corrupted()),
            };
            match step? {
                Step::Record(process, record) => {
                    return self.keep(&record).map(|()| Some((process, record)));
                }
                Step::Skipped => {}
                Step::End => return Ok(None),
            }
        }
    }

    fn keep(&mut self, record: &Record) -> Result<(), Problem> {
        self.kept_bytes = self
            .kept_bytes
            .map(|kept| kept + RECORD_BYTES + record.frame.len());
        if self.kept_bytes > Some(MAX_KEPT_BYTES) {
            let error = too_large("a trace that is kept in memory", MAX_KEPT_BYTES);
            return Err(Problem::Broken(Unusable::read(self.place(), &error)));
        }
        Ok(())
    }

    fn corrupted(&self) -> Problem {
        Problem::Corrupted(format!(
            "{}: the trace was not read as it is in the file: a bit flipped in memory, or the file changed meanwhile; run it again",
            self.place()
        ))
    }
}
