//! Turns one file or several into the inputs of a run. It checks nothing against flipped bits: its users run two parsers side by side.
//!
//! A file is a trace, as JSON ([`jsonl`], in any layout of [`Objects`]) or binary ([`frames`]); the first bytes tell which. If the
//! options say so, it instead holds [another system's records](pasc_traces::foreign). The [`Record`]s come in the order of the files.

mod doubts;
mod finished;
mod foreign;

pub use finished::FinishedFile;
pub(crate) use finished::Shape;

use crate::books::digest::Digester;
use crate::read::Records;
use crate::read::intake::{self, Opener};
use crate::read::messages::Messages;
use crate::read::odd_rows::{OddRow, OddRows};
use crate::read::stream::Stream;
use crate::read::tally::{SharedTally, Tally};
use pasc_traces::bytes::window::Window;
use pasc_traces::doubt::{Doubt, Place};
use pasc_traces::frames::{self, Frames};
use pasc_traces::jsonl;
use pasc_traces::options::Options;
use pasc_traces::phrase;
use pasc_traces::phrase::{Phrase, setting};
use pasc_traces::plan::Rules;
use pasc_traces::record::{Record, Whose};
use pasc_traces::records::objects::Objects;
use pasc_traces::unusable::{Problem, Unusable, shown};
use pasc_vm::frame::Frame;
use std::collections::VecDeque;
use std::path::{Path, PathBuf};
use std::sync::Arc;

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

/// The files to read, at least one, and how to read them.
#[derive(Clone)]
pub struct Files {
    pub paths: VecDeque<PathBuf>,
    pub options: Options,
    /// Each file is opened when its turn comes.
    pub open: Opener,
    /// `@file` is the path without this prefix, so that results do not depend on the working directory.
    pub folder: PathBuf,
    /// Whether each file is hashed, for [`Parser::finished_files`].
    pub takes_digests: bool,
    /// The digest that each file must have, if that is known.
    pub sha256s: Vec<String>,
    /// Whether each record gets a digest.
    pub identifies: bool,
    /// False if the paths only name the copies in a job's history.
    pub are_on_disk: bool,
}

/// The path that a program gets as `@file`.
pub(crate) fn as_seen<'p>(folder: &Path, path: &'p Path) -> &'p Path {
    let relative = path.strip_prefix(folder).unwrap_or(path);
    relative.strip_prefix(".").unwrap_or(relative)
}

impl Files {
    pub fn new(paths: impl IntoIterator<Item = PathBuf>, options: Options) -> Files {
        Files {
            paths: paths.into_iter().collect(),
            options,
            open: Arc::new(intake::open),
            folder: PathBuf::new(),
            takes_digests: false,
            sha256s: Vec::new(),
            identifies: false,
            are_on_disk: true,
        }
    }
}

/// What a reader has detected, skipped or filled in.
#[derive(Default)]
pub struct Remarks {
    /// Notes for people.
    pub lines: Vec<Phrase>,
    /// The records whose type has no message.
    pub unhandled: u64,
    /// The empty values that got their field's default.
    pub defaults: u64,
}

/// What a parser has found next.
#[derive(PartialEq, Eq)]
pub enum Step<R = Record> {
    /// An input, after the number of its process.
    Record(usize, R),
    /// Something that is no input. Returning here lets the other parser catch up, so that few bytes wait for it.
    Skipped,
    End,
}

impl Step<()> {
    /// Adds the record that the step has filled.
    pub fn with(self, mut record: Record) -> Step {
        record.seal();
        match self {
            Step::Record(process, ()) => Step::Record(process, record),
            Step::Skipped => Step::Skipped,
            Step::End => Step::End,
        }
    }
}

/// Parses a trace of one process or of several.
pub struct Parser<'p> {
    /// The files after the present one.
    files: Files,
    /// `None` only while the first file is opened.
    source: Option<Source>,
    name: String,
    /// The line, or the record of a binary trace, that was read last; from 1.
    number: u64,
    /// The records read so far.
    records: u64,
    /// Whose trace it is; the first is meant where a record names none.
    processes: Vec<Whose<'p>>,
    /// One for each process.
    codecs: Vec<jsonl::Codec<'p>>,
    rules: Vec<Rules>,
    messages: Messages<'p>,
    /// About the files that are finished.
    notes: Vec<Phrase>,
    /// Whether this file has had a line that resembles one of a trace.
    resembles_trace: bool,
    /// Whether the last record may have got its CRC from the file.
    may_be_damaged: bool,
    /// The message whose last malformed line could be read if it were open.
    fits_if_open: Option<String>,
    /// Whether the last record stands for a malformed one.
    is_malformed: bool,
    /// The result of a step that [`Parser::read_usual`] has taken, but not returned.
    unusual: Option<Result<Step<()>, Problem>>,
    doubts: VecDeque<Doubt>,
    present: PresentFile,
    finished: Vec<FinishedFile>,
}

#[derive(Default)]
struct PresentFile {
    index: usize,
    tally: SharedTally,
    /// The records of the earlier files.
    records_before: u64,
    /// `/dev/null` is the way to run without inputs. An empty pipe may come from a command that has failed.
    may_be_empty: bool,
    has_wrong_checksum: bool,
    has_ended: bool,
    watched: OddRows,
    /// Known once it has ended.
    odd_rows: Vec<OddRow>,
}

enum Source {
    Jsonl(Stream, Objects),
    Frames(Stream, Frames),
    Foreign(Records),
}

impl<'p> Parser<'p> {
    /// Another system's records go to the first process.
    pub fn open(files: Files, processes: Vec<Whose<'p>>) -> Result<Parser<'p>, Unusable> {
        // A mistyped name should not come to light only after the files before it have run.
        for path in files
            .paths
            .iter()
            .skip(1)
            .filter(|path| files.are_on_disk && path.as_os_str() != "-")
        {
            path.metadata()
                .map_err(|error| Unusable::read(path.display(), &error))?;
            pasc_traces::inputs::note(path);
        }
        let rules = Vec::from_iter(
            processes
                .iter()
                .map(|whose| Rules::of_file(whose.program, &files.options.fields)),
        );
        let first = processes
            .first()
            .ok_or_else(|| Unusable::file("a trace", "it needs a process"))?;
        let mut parser = Parser {
            messages: Messages::new(*first, &files.options, &rules[0])?,
            files,
            source: None,
            name: String::new(),
            number: 0,
            records: 0,
            codecs: processes.iter().copied().map(jsonl::Codec::new).collect(),
            processes,
            rules,
            notes: Vec::new(),
            resembles_trace: false,
            may_be_damaged: false,
            fits_if_open: None,
            is_malformed: false,
            unusual: None,
            doubts: VecDeque::new(),
            present: PresentFile::default(),
            finished: Vec::new(),
        };
        let files = &parser.files;
        parser.messages.digester = files
            .identifies
            .then(|| Digester::new(&files.options).into());
        parser.open_next()?;
        Ok(parser)
    }

    /// Returns false if no file is left.
    fn open_next(&mut self) -> Result<bool, Unusable> {
        self.end_file();
        let Some(path) = self.files.paths.pop_front() else {
            return Ok(false);
        };
        let name = shown(&path, "stdin");
        let tally = Tally::shared(self.files.takes_digests, self.files.options.encoding);
        self.present.tally = tally.clone();
        let source = self.open_source(&path, &name, tally.clone())?;
        self.present = PresentFile {
            index: self.present.index + usize::from(self.source.is_some()),
            tally,
            records_before: self.records,
            may_be_empty: !self.files.sha256s.is_empty()
                || !self.files.options.is_foreign() && is_null_device(&path),
            ..PresentFile::default()
        };
        if let Some(Source::Foreign(finished)) = self.source.replace(source) {
            self.notes.extend(finished.notes());
        }
        self.rules.iter().for_each(Rules::start_file);
        self.name = name;
        self.number = 0;
        self.resembles_trace = false;
        Ok(true)
    }

    fn open_source(
        &mut self,
        path: &Path,
        name: &str,
        tally: SharedTally,
    ) -> Result<Source, Unusable> {
        let options = &self.files.options;
        let opened = (self.files.open)(path).and_then(|source| Stream::tallied(source, tally));
        let mut stream = opened.map_err(|error| Unusable::read(name, &error))?;
        if options.is_foreign() {
            return self.open_foreign(path, name, stream).map(Source::Foreign);
        }
        if stream.is_workbook() {
            let advice = setting("as", "MESSAGE");
            let problem = phrase!(
                "it is a workbook or ZIP archive, and no trace; to read the rows of a sheet, add {}",
                advice
            );
            return Err(Unusable::file(name, problem));
        }
        let is_binary = match Form::of_name(path) {
            Some(Form::Frames) => stream.first.first() != Some(&b'{'),
            _ => stream.first == frames::FAMILY,
        };
        if is_binary {
            let frames = Frames::open(
                &mut stream.input,
                name,
                jsonl::first_ordinal(self.processes[0].program),
            )?;
            return Ok(Source::Frames(stream, frames));
        }
        let mut objects = Objects::with_window(name, Window::greedy(options.encoding));
        objects.text = self
            .codecs
            .iter()
            .any(jsonl::Codec::needs_text)
            .then(Vec::new);
        Ok(Source::Jsonl(stream, objects))
    }

    /// The form of the trace.
    pub(crate) fn form(&self) -> Form {
        match self.source {
            Some(Source::Frames(..)) => Form::Frames,
            _ => Form::Jsonl,
        }
    }

    /// Where the last record stands.
    pub fn place(&self) -> String {
        match self.form() {
            Form::Jsonl => format!("{}:{}", self.name, self.number),
            Form::Frames => format!("{}: record {}", self.name, self.number),
        }
    }

    /// The file and the line of the last record, or its number in a binary trace.
    pub fn position(&self) -> (&str, u64) {
        (&self.name, self.number)
    }

    /// Whether the last record's time is a date, rather than the time since some start. `None` if the trace does not say.
    #[inline]
    pub(crate) fn has_date(&self, process: usize) -> Option<bool> {
        match self.source.as_ref()? {
            Source::Jsonl(..) => self.codecs[process].time.is_date,
            Source::Frames(..) => None,
            Source::Foreign(_) => Some(!self.files.options.time_fields.is_empty()),
        }
    }

    /// After a malformed line that seems to come from another system: how to read such lines.
    pub(crate) fn advice(&self) -> Option<Phrase> {
        if matches!(self.source, Some(Source::Jsonl(..))) && !self.resembles_trace {
            return Some(phrase!(
                "if this is another system's file, such as CSV or JSON events, add {} to read each record as that message",
                setting("as", "MESSAGE")
            ));
        }
        let name = self.fits_if_open.as_ref()?;
        Some(phrase!(
            "if the body comes from another system, declare `message {name} open`, which skips unknown fields and accepts more spellings"
        ))
    }

    pub fn remarks(&self) -> Remarks {
        let mut lines = self.notes.clone();
        if let Some(Source::Foreign(records)) = &self.source {
            lines.extend(records.notes());
        }
        lines.extend(self.messages.note().map(Phrase::from));
        Remarks {
            lines,
            unhandled: self.messages.unknown,
            defaults: self.rules.iter().map(Rules::defaults).sum(),
        }
    }

    /// The records read so far.
    pub fn records(&self) -> u64 {
        self.records
    }

    /// The number of the present file, from 0.
    pub fn file_index(&self) -> usize {
        self.present.index
    }

    /// Whether the last record is the message of [`Options::malformed_as`], in place of a malformed one.
    pub fn is_malformed(&self) -> bool {
        self.is_malformed
    }

    /// The files that were read to their end.
    pub fn finished_files(&self) -> &[FinishedFile] {
        &self.finished
    }

    /// It has the digest of the last record, with [`Files::identifies`].
    #[inline]
    pub(crate) fn digester(&self) -> Option<&Digester> {
        self.messages.digester.as_deref()
    }

    /// Whether the present file is a gzip archive, whose checksum comes only at its end.
    pub(crate) fn is_unpacking(&self) -> bool {
        matches!(&self.source, Some(Source::Jsonl(stream, _) | Source::Frames(stream, _) | Source::Foreign(Records { stream, .. })) if stream.is_unpacked)
    }

    /// Like [`Record::is_intact`] for the last record, without computing a CRC that this parser has just computed.
    #[inline]
    pub(crate) fn is_intact(&self, last: &Record) -> bool {
        !self.may_be_damaged || last.is_intact()
    }

    pub fn step(&mut self) -> Result<Step, Problem> {
        let mut record = Record::default();
        Ok(self.step_into(&mut record)?.with(record))
    }

    /// Like [`Parser::step`], but it reuses a record, and may leave it unsealed. Without a new one, that is left with any content.
    #[inline]
    pub(crate) fn step_into(&mut self, record: &mut Record) -> Result<Step<()>, Problem> {
        if matches!(self.source, Some(Source::Foreign(_))) && self.read_usual(record) {
            return Ok(Step::Record(0, ()));
        }
        let step = match self.unusual.take() {
            Some(step) => step?,
            None => {
                let step = self.step_in_trace(record)?;
                if let (Step::Record(..), Some(digester)) = (&step, &mut self.messages.digester) {
                    record.seal();
                    digester.take_frame(record.time, &record.frame);
                }
                step
            }
        };
        Ok(match step {
            Step::Record(index, ()) => {
                self.records += 1;
                Step::Record(index, ())
            }
            Step::End if !self.open_next().map_err(Problem::Broken)? => Step::End,
            Step::End | Step::Skipped => Step::Skipped,
        })
    }

    fn step_in_trace(&mut self, record: &mut Record) -> Result<Step<()>, Problem> {
        if let Some(Source::Jsonl(stream, objects)) = &mut self.source
            && let [codec] = &mut self.codecs[..]
            && let Some(()) = objects.read_line(&mut stream.input, |line| {
                codec.read_message(line, self.rules.first(), record)
            })?
        {
            self.may_be_damaged = false;
            self.resembles_trace = true;
            self.number = objects.line();
            return Ok(Step::Record(0, ()));
        }
        let Some((index, next)) = self.any_input()? else {
            return Ok(Step::End);
        };
        *record = next.converted(self.processes[index].program);
        Ok(Step::Record(index, ()))
    }

    /// The next record of a trace, after the number of its process.
    #[inline(never)]
    fn any_input(&mut self) -> Result<Option<(usize, Record)>, Problem> {
        self.may_be_damaged = true;
        let (input, objects) = match &mut self.source {
            None | Some(Source::Foreign(_)) => return Ok(None),
            Some(Source::Jsonl(stream, objects)) => (&mut stream.input, objects),
            Some(Source::Frames(stream, frames)) => {
                self.number += 1;
                let next = frames.read(&mut stream.input);
                let next = next.map(|record| record.map(|record| (self.receiver(&record), record)));
                return next.map_err(|problem| match problem {
                    frames::Problem::Malformed(text) => {
                        let finding = format!("record {}: {text}", self.number);
                        Problem::malformed(Place::file(&self.name), finding)
                    }
                    frames::Problem::Read(error) => {
                        Problem::Broken(Unusable::read(self.place(), &error))
                    }
                });
            }
        };
        self.fits_if_open = None;
        let json = objects.read(input);
        if !matches!(json, Err(Problem::Broken(_))) {
            self.number = objects.line();
        }
        let Some(json) = json? else {
            return Ok(None);
        };
        let (name, line) = (&self.name, self.number);
        let malformed = |text: Phrase| Problem::malformed(Place::line(name, line), text);
        let index =
            jsonl::receiver_of(&json, &self.processes).map_err(|text| malformed(text.into()))?;
        let object = jsonl::object_of(json, objects.text.as_deref())
            .map_err(|text| malformed(text.into()))?;
        self.resembles_trace |= jsonl::resembles_line(&object);
        let record = self.codecs[index]
            .take(&object, self.rules.get(index))
            .map_err(|text| {
                self.fits_if_open =
                    jsonl::fits_if_open(self.processes[index].program, &object).map(str::to_owned);
                malformed(text)
            })?;
        let time = self.codecs[index].time;
        for codec in &mut self.codecs {
            codec.time = time;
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

fn is_null_device(path: &Path) -> bool {
    let is_stdin = path.as_os_str() == "-";
    let path = if is_stdin {
        Path::new("/dev/stdin")
    } else {
        path
    };
    path.canonicalize()
        .is_ok_and(|found| found == Path::new("/dev/null"))
}
