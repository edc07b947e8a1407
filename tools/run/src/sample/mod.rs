//! `pasc new --sample`: a program that fits every record of a file, the options that read the file, and a short copy of it.
//!
//! A run never guesses, so the choices that need the whole file are made here, and written down as types and options. The result is
//! checked by reading the whole file again as a run would.

mod declare;
mod names;
mod shape;
mod values;

use crate::cli::files::{DELIMITERS, FileArgs};
use declare::Declarations;
use indexmap::IndexMap;
use pasc_console::exit::Failed;
use pasc_console::progress::Progress;
use pasc_host::config::ModeName;
use pasc_host::trace::Outcome;
use pasc_job::feed::{self, skippable};
use pasc_job::job::Job;
use pasc_job::options::{JobArgs, words};
use pasc_job::plan::Plan;
use pasc_job::replay::Replay;
use pasc_job::world::start_machines;
use pasc_traces::Problem;
use pasc_traces::foreign::{self, Found, Member, Members, Options, Raw, Records, Stream};
use pasc_traces::spelling::names::alike;
use pasc_vm::Program;
use shape::{Object, Survey};
use std::path::{Path, PathBuf};

/// How many records the project's trace gets.
const COPIED_RECORDS: usize = 5;
/// The most messages that `--type-field` declares.
const MAX_MESSAGES: usize = 100;

pub struct Sample {
    path: PathBuf,
    skips_malformed: bool,
    /// The options that read the file, and also its copy.
    pub args: FileArgs,
    pub source: String,
    /// The name and text of the copy.
    pub trace: (String, String),
    pub copied: usize,
    pub records: u64,
    pub notes: Vec<String>,
}

impl Sample {
    /// Reads the whole file.
    pub fn of(path: &Path, given: &FileArgs, skips_malformed: bool) -> Result<Sample, Failed> {
        if path.as_os_str() == "-" || path.metadata().is_ok_and(|found| !found.is_file()) {
            return Err(Failed::usage(
                "`--sample` reads its file more than once, so it must be a regular file",
            ));
        }
        let mut sample = Sample {
            path: path.to_owned(),
            skips_malformed,
            args: given.clone(),
            source: String::new(),
            trace: Default::default(),
            copied: 0,
            records: 0,
            notes: Vec::new(),
        };
        sample.find_layout()?;
        let options = sample.args.options()?;
        let messages = sample.survey(&options)?;
        let declarations = Declarations::of(&messages, &options.fields);
        declarations.add_options(&mut sample.args);
        let source = declarations.source(&path.file_name().unwrap_or_default().to_string_lossy());
        sample.source = pasc_lang::format(&pasc_lang::SourceFile::new("sample", source.as_str()))
            .unwrap_or(source);
        sample.notes.extend(declarations.warnings);
        Ok(sample)
    }

    fn open(&self, options: &Options) -> Result<Records, Failed> {
        let name = self.path.display().to_string();
        let stream = pasc_traces::intake::open(&self.path)
            .and_then(|file| Stream::new(file, options.encoding));
        Ok(Records::open(
            &name,
            stream.map_err(|error| Failed::read(&name, &error))?,
            options,
            None,
        )?)
    }

    /// Names the message, and notices a table without a header, or an object that only wraps the records.
    fn find_layout(&mut self) -> Result<(), Failed> {
        let mut records = self.open(&self.args.options()?)?;
        let args = &mut self.args;
        if args.type_field.is_none() {
            let usual = if records.table().is_some() {
                "Row"
            } else {
                "Event"
            };
            let name = args.message.get_or_insert_with(|| usual.to_owned());
            if !name.starts_with(|first: char| first.is_ascii_alphabetic()) {
                return Err(Failed::usage(format!(
                    "`--as`: expected a name such as `Payment`, found `{name}`"
                )));
            }
            if !name.starts_with(char::is_uppercase)
                || !name.bytes().all(|byte| byte.is_ascii_alphanumeric())
            {
                *name = names::capitalised(name);
            }
        }
        if let Some((layout, _)) = records.table() {
            if layout.starts_with_data && !args.no_header && args.skip_lines.is_none() {
                args.no_header = true;
                args.skip_lines = Some(layout.skipped_lines).filter(|count| *count > 0);
                self.notes.push(
                    "note: the table seems to have no header, so its fields are numbered; if it has one, delete the project and create it again with `--skip-lines COUNT`, the number of lines above that header".to_owned()
                );
            }
            let delimiter = DELIMITERS
                .iter()
                .find(|(_, byte)| Some(*byte) == layout.delimiter);
            if let Some((name, _)) = delimiter.filter(|_| args.no_header) {
                args.delimiter = Some((*name).to_owned());
            }
        } else if args.records.is_none()
            && let Ok(Some(array)) = records.read(|found| main_array(found.members, 0))
            && matches!(records.read(|_| ()), Ok(None))
        {
            args.records = array;
        }
        Ok(())
    }

    /// The shape of each message. It also makes the short copy.
    fn survey(&mut self, options: &Options) -> Result<IndexMap<String, Object>, Failed> {
        let mut records = self.open(options)?;
        let mut survey = Survey::new(&options.fields);
        let mut messages = IndexMap::new();
        let mut first = Vec::new();
        let mut progress = Progress::of("record");
        loop {
            let read = records.read(|found| {
                add(&mut survey, &mut messages, options, &found)?;
                if first.len() < COPIED_RECORDS {
                    first.push(String::from_utf8_lossy(found.text).into_owned());
                }
                Ok(())
            });
            let located = |text: String| {
                Problem::Malformed(format!(
                    "{}:{}: {text}",
                    self.path.display(),
                    records.line()
                ))
            };
            match read.and_then(|added| added.transpose().map_err(located)) {
                Ok(Some(())) => self.records += 1,
                Ok(None) => break,
                // The check of the whole file reports these.
                Err(Problem::Malformed(_)) if self.skips_malformed => {}
                Err(problem) => return Err(skippable(problem, None)),
            }
            progress.step();
        }
        if messages.is_empty() {
            return Err(Failed::file(
                self.path.display(),
                "it has no records from which to work out a message",
            ));
        }
        self.copied = first.len();
        self.trace = copy(&records, options, &first);
        Ok(messages)
    }

    fn options(&self) -> JobArgs {
        let mut args = JobArgs::default();
        args.recorded.schedule.skip_malformed = self.skips_malformed;
        args.recorded.files = self.args.clone();
        args
    }

    /// The options that a run needs, each as one argument.
    pub fn words(&self) -> Vec<String> {
        words::of(&self.options())
    }

    /// Checks that the program reads the whole file, and can handle the records of the copy.
    pub fn check(&mut self, name: &str, program: &Program) -> Result<(), Failed> {
        let job = Job::of_options(Some(name.into()), vec![self.path.clone()], self.options());
        let plan = Plan::new(
            &job,
            std::slice::from_ref(program),
            ModeName::Lockstep,
            None,
        )?;
        let mut whole = feed::Records::open(&plan.reading, plan.subjects[0].whose())?;
        let mut progress = Progress::of("record");
        let mut records = 0;
        while whole.read_or_skip(self.skips_malformed)?.is_some() {
            records += 1;
            progress.step();
        }
        let remarks = whole.feed().remarks();
        if records + remarks.unhandled != self.records && !self.skips_malformed {
            return Err(Failed::file(
                self.path.display(),
                "it is unclear where the table starts; give `--skip-lines COUNT` and `--delimiter`",
            ));
        }
        self.records = records;
        self.notes.splice(..0, remarks.lines);

        let text = self.trace.1.clone();
        let open: pasc_traces::intake::Opener =
            std::rc::Rc::new(move |_| Ok(Box::new(std::io::Cursor::new(text.clone()))));
        let mut copy = Replay::new(
            &plan,
            feed::Feed::open(&plan.reading, plan.processes(), open)?,
        );
        let mut machines = start_machines(&plan, None)?;
        while let Some(process) = copy.advance()? {
            let handled = copy.run(machines[process].as_mut())?;
            if !matches!(handled, Outcome::Done(_)) {
                return Err(Failed::file(
                    self.path.display(),
                    "a record is too large for a message; if the records are in an array inside it, name that with `--records`",
                ));
            }
        }
        Ok(())
    }
}

/// Adds a record to the shape of its message.
fn add(
    survey: &mut Survey,
    messages: &mut IndexMap<String, Object>,
    options: &Options,
    found: &Found,
) -> Result<(), String> {
    let written = match &options.type_field {
        Some(field) => foreign::named(found.members, "--type-field", field)?.1,
        None => options.message.as_deref().unwrap_or_default().into(),
    };
    let index = match messages.keys().position(|name| alike(name, &written)) {
        Some(index) => index,
        None => {
            let name = options
                .message
                .clone()
                .unwrap_or_else(|| names::capitalised(&written));
            // A run reports the types that get no message.
            if messages.len() == MAX_MESSAGES
                || !name.starts_with(char::is_alphabetic)
                || !alike(&name, &written)
            {
                return Ok(());
            }
            let name = if declare::IMPORTED.contains(&&*name) {
                name + "_"
            } else {
                name
            };
            messages.insert_full(name, Object::default()).0
        }
    };
    let Some(field) = &options.body_field else {
        return survey.add_record(&mut messages[index], found.members, 0);
    };
    let (_, body) = foreign::named(found.members, "--body-field", field)?;
    survey.add_record(&mut messages[index], &Members::parse(&body)?.0, 0)
}

/// The path to an array of objects that makes up nearly all of an object, or half of it under a usual name.
fn main_array(members: &[Member], depth: usize) -> Option<String> {
    const MAX_DEPTH: usize = 3;
    const USUAL_NAMES: [&str; 6] = ["data", "results", "records", "rows", "events", "features"];
    let texts = members.iter().map(|member| match member.value {
        Raw::Json(text) | Raw::Cell { text, .. } => (&*member.name, text),
    });
    let tenths = |name: &str, text: &str| {
        if USUAL_NAMES.contains(&name) && text.starts_with('[') {
            5
        } else {
            9
        }
    };
    let total: usize = texts.clone().map(|(_, text)| text.len()).sum();
    let (name, text) = texts.into_iter().find(|(name, text)| {
        10 * text.len() >= tenths(name, text) * total && !name.contains('.')
    })?;
    match text.strip_prefix('[') {
        Some(elements) => elements
            .trim_start()
            .starts_with('{')
            .then(|| name.to_owned()),
        None if depth < MAX_DEPTH => Some(format!(
            "{name}.{}",
            main_array(&Members::parse(text).ok()?.0, depth + 1)?
        )),
        None => None,
    }
}

/// The name and text of a file with these records, which the same options read. It leaves out the title, which often names a person.
fn copy(records: &Records, options: &Options, first: &[String]) -> (String, String) {
    // A byte order mark overrides `--encoding`.
    let mut text = String::from(if options.encoding.is_some() {
        "\u{feff}"
    } else {
        ""
    });
    text += &"\n".repeat(options.table.skipped_lines.unwrap_or(0) as usize);
    if let Some((layout, _)) = records.table() {
        let lines = records
            .header()
            .into_iter()
            .chain(first.iter().map(String::as_str));
        text.extend(lines.flat_map(|line| [line, "\n"]));
        let name = if layout.delimiter == Some(b'\t') {
            "trace.tsv"
        } else {
            "trace.csv"
        };
        return (name.to_owned(), text);
    }
    let mut json = format!(
        "[\n{}\n]",
        Vec::from_iter(first.iter().map(|record| foreign::minified(record))).join(",\n")
    );
    for key in options.records.iter().flat_map(|path| path.rsplit('.')) {
        json = format!("{{{}: {json}}}", serde_json::Value::from(key));
    }
    ("trace.json".to_owned(), text + &json + "\n")
}
