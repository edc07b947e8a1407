//! Traces: what a process is given, in two forms that say the same.
//!
//! In: a file or the standard input, as JSON ([`jsonl`], in any layout of [`Objects`]) or binary ([`frames`]); the first
//! bytes tell which. Out: [`Record`]s in the order of the file.

use crate::bounded::too_large;
use crate::frames::{self, Frames};
use crate::jsonl;
use crate::objects::Objects;
use crate::record::{Record, Whose};
use crate::summed::{Input as Checked, Summed};
use crate::unusable::{Problem, Unusable, shown};
use pasc_vm::frame::Frame;
use std::fs::File;
use std::io::{ErrorKind, Read};
use std::path::Path;

/// The most bytes of a trace that is kept in memory.
const MAX_KEPT_BYTES: usize = 1 << 28;
/// What a record in memory takes besides its frame.
const RECORD_BYTES: usize = 64;

/// The two forms of a trace.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Form {
    /// A JSON object a line.
    Jsonl,
    /// Binary records.
    Frames,
}

impl Form {
    /// The form that the name of a file tells.
    pub fn of_name(path: &Path) -> Option<Form> {
        match path.extension()?.to_str()? {
            "jsonl" => Some(Form::Jsonl),
            "frames" => Some(Form::Frames),
            _ => None,
        }
    }
}

/// Reads a trace of one process or of several.
pub struct Reader<'p> {
    input: Checked<Box<dyn Read>>,
    name: String,
    /// The line, or the record of a binary trace, that was read last; from 1.
    number: u64,
    /// The records read so far.
    records: u64,
    /// The memory that those records take, if the caller keeps them all.
    kept_bytes: Option<usize>,
    /// Whose trace it is; the first is meant where a record names none.
    processes: Vec<Whose<'p>>,
    codec: Codec<'p>,
}

enum Codec<'p> {
    /// With a codec for each process.
    Jsonl(Objects, Vec<jsonl::Codec<'p>>),
    Frames(Frames),
}

/// As many of the first bytes as it takes to tell the form; a pipe may give them one by one.
fn first_bytes(input: &mut impl Read) -> std::io::Result<Vec<u8>> {
    let mut first = Vec::new();
    while first.len() < frames::FAMILY.len() && frames::FAMILY.starts_with(&first) {
        let mut byte = [0];
        match input.read(&mut byte) {
            Ok(0) => break,
            Ok(_) => first.push(byte[0]),
            Err(error) if error.kind() == ErrorKind::Interrupted => {}
            Err(error) => return Err(error),
        }
    }
    Ok(first)
}

impl<'p> Reader<'p> {
    /// Opens the trace of one process; `-` is the standard input.
    pub fn open(path: &Path, whose: Whose<'p>) -> Result<Reader<'p>, Unusable> {
        Reader::open_for(path, vec![whose])
    }

    /// Opens a trace whose records go to these processes, at least one; `-` is the standard input.
    pub fn open_for(path: &Path, processes: Vec<Whose<'p>>) -> Result<Reader<'p>, Unusable> {
        let name = shown(path, "stdin");
        let (input, size): (Box<dyn Read>, u64) = if path.as_os_str() == "-" {
            (Box::new(std::io::stdin()), 0)
        } else {
            let file = File::open(path).map_err(|error| Unusable::read(&name, &error))?;
            crate::inputs::note(path);
            let size = file.metadata().map_or(0, |found| found.len());
            (Box::new(file), size)
        };
        let mut input = Summed::new(input);
        let first = first_bytes(&mut input).map_err(|error| Unusable::read(&name, &error))?;
        let binary = match Form::of_name(path) {
            Some(Form::Frames) => first.first() != Some(&b'{'),
            _ => first == frames::FAMILY,
        };
        let mut input = Checked::new(first, input, size);
        let codec = if binary {
            let first = processes.first();
            let ordinal = first.map_or(1, |whose| jsonl::first_ordinal(whose.program));
            Codec::Frames(Frames::open(&mut input, &name, ordinal)?)
        } else {
            let codecs = processes.iter().copied().map(jsonl::Codec::new);
            Codec::Jsonl(Objects::new(&name), codecs.collect())
        };
        Ok(Reader {
            input,
            name,
            number: 0,
            records: 0,
            kept_bytes: None,
            processes,
            codec,
        })
    }

    /// The same reader, for a caller that keeps all records in memory. It refuses a trace that is too large for that.
    #[must_use]
    pub fn kept_in_memory(mut self) -> Reader<'p> {
        self.kept_bytes = Some(0);
        self
    }

    /// The form of the trace.
    pub fn form(&self) -> Form {
        match self.codec {
            Codec::Jsonl(..) => Form::Jsonl,
            Codec::Frames(_) => Form::Frames,
        }
    }

    /// Where the last record stands.
    pub fn place(&self) -> String {
        match self.codec {
            Codec::Jsonl(..) => format!("{}:{}", self.name, self.number),
            Codec::Frames(_) => format!("{}: record {}", self.name, self.number),
        }
    }

    /// Whether the next record may have to be waited for.
    pub fn may_wait(&self) -> bool {
        let drained = match &self.codec {
            Codec::Jsonl(objects, _) => objects.is_drained(),
            Codec::Frames(frames) => frames.is_drained(),
        };
        drained && self.input.is_empty()
    }

    /// The records read so far.
    pub fn records(&self) -> u64 {
        self.records
    }

    /// Checks at the end that all bytes of the trace were taken, as they are in the file.
    pub fn check_complete(&self) -> Result<(), Problem> {
        let nothing_waits = self.may_wait();
        if nothing_waits && self.input.is_complete() {
            return Ok(());
        }
        Err(Problem::Corrupted(format!(
            "{}: the trace was not read as it is in the file: a bit flipped in memory, or the file changed \
             meanwhile; run it again",
            self.name
        )))
    }

    /// The next record of a trace of one process; `None` at the end.
    pub fn read(&mut self) -> Result<Option<Record>, Problem> {
        Ok(self.read_for()?.map(|(_, record)| record))
    }

    /// The next record and the number of its process; `None` at the end.
    pub fn read_for(&mut self) -> Result<Option<(usize, Record)>, Problem> {
        let next = self.next()?;
        match next {
            Some(_) => self.records += 1,
            None => self.check_complete()?,
        }
        if let (Some(kept), Some((_, record))) = (&mut self.kept_bytes, &next) {
            *kept += RECORD_BYTES + record.frame.len();
            if *kept > MAX_KEPT_BYTES {
                let error = too_large("a trace that is kept in memory", MAX_KEPT_BYTES);
                return Err(Problem::Broken(Unusable::read(self.place(), &error)));
            }
        }
        Ok(next.map(|(index, record)| (index, record.converted(self.processes[index].program))))
    }

    fn next(&mut self) -> Result<Option<(usize, Record)>, Problem> {
        let (objects, codecs) = match &mut self.codec {
            Codec::Jsonl(objects, codecs) => (objects, codecs),
            Codec::Frames(frames) => {
                self.number += 1;
                let next = frames.read(&mut self.input);
                let next = next.map(|record| record.map(|record| (self.receiver(&record), record)));
                return next.map_err(|problem| match problem {
                    frames::Problem::Malformed(text) => {
                        Problem::Malformed(format!("{}: {text}", self.place()))
                    }
                    frames::Problem::Read(error) => {
                        Problem::Broken(Unusable::read(self.place(), &error))
                    }
                });
            }
        };
        if let [codec] = &mut codecs[..]
            && let Some(record) =
                objects.read_line(&mut self.input, |line| codec.read_message(line))?
        {
            self.number = objects.line();
            return Ok(Some((0, record)));
        }
        let json = objects.read(&mut self.input);
        self.number = objects.line();
        let Some(json) = json? else {
            return Ok(None);
        };
        let malformed = |text| Problem::Malformed(format!("{}:{}: {text}", self.name, self.number));
        let index = jsonl::receiver_of(&json, &self.processes).map_err(malformed)?;
        let record = codecs[index].read_json(json).map_err(malformed)?;
        for codec in codecs {
            codec.go_on_at(record.time);
        }
        Ok(Some((index, record)))
    }

    /// The number of the process that a binary record is for.
    fn receiver(&self, record: &Record) -> usize {
        let frame = Frame::parse(&record.frame).ok();
        let is_for = |whose: &Whose| frame.is_some_and(|frame| frame.destination == whose.own);
        self.processes.iter().position(is_for).unwrap_or(0)
    }
}
