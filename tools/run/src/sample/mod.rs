//! `pasc new --sample`: a program that fits every record of a file, the options that read the file, and a short copy of it.
//!
//! A run never guesses, so the choices that need the whole file are made here, and written down as types and options. The result is
//! checked by reading the whole file again as a run would.

mod contents;
mod declare;
mod encoding;
mod footer;
mod layout;
mod names;
mod numbers;
mod order;
mod repeats;
mod settings;
mod shape;
mod times;
mod values;

pub use contents::COPIED_RECORDS;

use crate::cli::files::FileArgs;
use contents::Contents;
use declare::Declarations;
use layout::Detected;
use pasc_console::exit::Failed;
use pasc_console::progress::Progress;
use pasc_host::config::ModeName;
use pasc_job::describe::job::Job;
use pasc_job::describe::options::JobArgs;
use pasc_job::describe::options::files::Order;
use pasc_job::describe::options::printing::DurationForm;
use pasc_job::describe::plan::Plan;
use pasc_job::read::feed::{Feed, skippable};
use pasc_job::read::{Files, OddRow, Parser, Step};
use pasc_job::read::{Records, Stream};
use pasc_job::run::machine::Outcome;
use pasc_job::run::replay::Replay;
use pasc_job::run::start_machines;
use pasc_lang::SourceFile;
use pasc_traces::Problem;
use pasc_traces::doubt::Cause;
use pasc_traces::options::Options;
use pasc_traces::phrase::{Phrase, Wording};
use pasc_traces::spelling::cited;
use pasc_vm::Program;
use std::collections::BTreeMap;
use std::path::Path;

/// What the user has asked for.
pub struct Request<'a> {
    pub path: &'a Path,
    pub(crate) skips_malformed: bool,
    /// The name of the program's file.
    pub program: &'a str,
    /// Takes that name and the source.
    pub compile: fn(&str, &str) -> Result<Program, Failed>,
}

pub struct Sample {
    /// The options that read the file, and also its copy.
    pub(crate) options: JobArgs,
    pub source: String,
    pub program: Program,
    /// The name and text of the copy.
    pub trace: (String, String),
    pub records: u64,
    /// The lines above a header that a run finds by itself.
    pub(crate) title_lines: u64,
    pub notes: Vec<String>,
    /// If so, nothing tells a header from a record.
    has_only_words: bool,
    odd_rows: Vec<OddRow>,
    /// The first of each cause.
    doubts: BTreeMap<Cause, Phrase>,
}

impl Request<'_> {
    /// Reads the whole file, several times.
    pub(crate) fn sample(&self, given: &FileArgs) -> Result<Sample, Failed> {
        let path = self.path;
        if path.as_os_str() == "-" || path.metadata().is_ok_and(|found| !found.is_file()) {
            return Err(Failed::usage(
                "`--sample` reads its file more than once, so it must be a regular file",
            ));
        }
        let mut args = given.clone();
        let guess = encoding::find(path, &mut args)
            .map_err(|error| Failed::read(path.display(), &error))?;
        let detected = layout::find(path, &mut args)?;
        let mut contents = self.read(&args)?;
        args.skip_row.extend(std::mem::take(&mut contents.headings));
        if let Some(remarks) = contents.remarks.take() {
            args.footer = Some(remarks.footer);
            let without = self.read(&args)?;
            if without.records != contents.records {
                return Err(skippable(remarks.problem, None));
            }
            contents.trace = without.trace;
        }
        let mut sample = self.fit(&contents, &args)?;
        if !sample.odd_rows.is_empty() {
            sample = self
                .without_odd_rows(&sample, &args, given)
                .unwrap_or(sample);
        }
        sample.notes.extend(guess);
        sample.explain(&detected, given);
        Ok(sample)
    }

    fn read(&self, args: &FileArgs) -> Result<Contents, Failed> {
        let mut options = args.options()?;
        if let Some(records) = &args.records
            && let Some(outline) = open(self.path, &options)?.outline()?
        {
            options.lists = outline.lists(records);
        }
        Contents::read(self.path, &options, self.skips_malformed)
    }

    /// `None` unless these rows are certainly not records, and settings can leave out exactly them. Their values then decide no type.
    fn without_odd_rows(
        &self,
        whole: &Sample,
        args: &FileArgs,
        given: &FileArgs,
    ) -> Option<Sample> {
        let odd = &whole.odd_rows;
        let attempt = |takes_footer: bool| {
            let mut args = args.clone();
            for row in odd {
                let text = row.setting.clone().filter(|_| row.is_certain)?;
                if row.is_footer && takes_footer && !args.skip_row.contains(&text) {
                    args.footer = Some(text);
                    break;
                } else if !args.skip_row.contains(&text) {
                    args.skip_row.push(text);
                }
            }
            let sample = self.fit(&self.read(&args).ok()?, &args).ok()?;
            let is_solved = sample.records + odd.len() as u64 == whole.records
                && sample.odd_rows.is_empty()
                && sample
                    .doubts
                    .keys()
                    .all(|cause| whole.doubts.contains_key(cause));
            (is_solved && odd.iter().all(|row| row.is_certain)).then_some(sample)
        };
        attempt(given.footer.is_none()).or_else(|| attempt(false))
    }

    /// Writes a program for the contents, and checks it.
    fn fit(&self, contents: &Contents, args: &FileArgs) -> Result<Sample, Failed> {
        let given = args.options()?;
        let declarations = Declarations::of(&contents.messages, &given.fields);
        let mut options = JobArgs::default();
        options.recorded.doubts.skip_malformed = self.skips_malformed;
        options.recorded.files = args.clone();
        declarations.add_options(&mut options.recorded.files);
        declarations.add_time(&mut options.recorded.files);
        if args.no_header && !given.table.has_short_rows {
            options.recorded.files.width.get_or_insert(contents.columns);
        }
        contents
            .repeats
            .add_options(&mut options.recorded.files, declarations.spans_time());
        let source =
            declarations.source(&self.path.file_name().unwrap_or_default().to_string_lossy());
        let source =
            pasc_lang::format(&SourceFile::new("sample", source.as_str())).unwrap_or(source);
        let program = (self.compile)(self.program, &source)?;
        let job = Job::of_options(
            Some(self.program.into()),
            vec![self.path.to_owned()],
            options.clone(),
        );
        let programs = [program.clone()];
        let plan = Plan::new(&job, &programs, ModeName::Hardened, None)?;
        let mut sample = Sample {
            options,
            source,
            program,
            trace: contents.trace.clone(),
            records: 0,
            title_lines: 0,
            notes: Vec::new(),
            has_only_words: declarations.has_only_words(),
            odd_rows: Vec::new(),
            doubts: BTreeMap::new(),
        };
        let unhandled = self.check_file(&plan, &mut sample)?;
        if sample.records + unhandled != contents.records && !self.skips_malformed {
            return Err(Failed::file(
                self.path.display(),
                "it is unclear where the table starts; give `--skip-lines COUNT` and `--delimiter`",
            ));
        }
        // A sheet is copied as JSON, which has no column numbers.
        if !contents.is_sheet {
            self.check_copy(&plan, sample.trace.1.clone())?;
        }
        sample.notes.extend(declarations.notes());
        if declarations.has_times_near_1970() {
            sample.options.print.durations = Some(DurationForm::Time);
        }
        Ok(sample)
    }

    /// Reads the whole file as the job will. Returns the number of records whose type has no message.
    fn check_file(&self, plan: &Plan, sample: &mut Sample) -> Result<u64, Failed> {
        let files = Files::new(
            [self.path.to_owned()],
            plan.reading.sources[0].options.clone(),
        );
        let mut parser = Parser::open(files, plan.processes())?;
        let mut progress = Progress::of("record");
        loop {
            let step = parser.step();
            while let Some(doubt) = parser.take_doubt() {
                sample
                    .doubts
                    .entry(doubt.cause)
                    .or_insert_with(|| doubt.text());
            }
            match step {
                Ok(Step::Record(..)) => sample.records += 1,
                Ok(Step::Skipped) => {}
                Ok(Step::End) => break,
                Err(Problem::Malformed(doubt)) if self.skips_malformed => {
                    sample
                        .doubts
                        .entry(doubt.cause)
                        .or_insert_with(|| doubt.text());
                }
                Err(problem) => return Err(skippable(problem, Some(&parser))),
            }
            progress.step();
        }
        sample.odd_rows = parser.odd_rows().to_vec();
        let remarks = parser.remarks();
        sample.notes = remarks.lines.iter().map(Phrase::to_string).collect();
        Ok(remarks.unhandled)
    }

    /// Checks that the program can handle the records of the copy.
    fn check_copy(&self, plan: &Plan, text: String) -> Result<(), Failed> {
        let open: pasc_job::read::intake::Opener =
            std::sync::Arc::new(move |_| Ok(Box::new(std::io::Cursor::new(text.clone()))));
        let mut copy = Replay::new(plan, Feed::open(&plan.reading, plan.processes(), open)?);
        let mut machines = start_machines(plan, None)?;
        while let Some(process) = copy.advance()? {
            let handled = copy.run(&mut machines[process])?;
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

impl Sample {
    /// Adds notes about the choices that change which records run, or in which order.
    fn explain(&mut self, detected: &Detected, given: &FileArgs) {
        self.title_lines = detected.title_lines;
        let args = &self.options.recorded.files;
        if detected.lacks_header {
            self.notes.push("note: the table seems to have no header, so its fields are numbered; if it has one, delete the project and create it again with `--skip-lines COUNT`, the number of lines above that header".to_owned());
        }
        if detected.has_found_header && self.has_only_words {
            let line = detected.title_lines + 1;
            self.notes.push(format!("warning: all columns are text, so line {line} may be a record instead of the header; if it is, delete the project and create it again with `--no-header` or `--layout lines`"));
        }
        if let (None, Some(footer)) = (&given.footer, &args.footer) {
            self.notes.push(format!("note: the lines from {} on seem to be totals or remarks, so the job leaves them out; see `footer` in pasc.toml", cited(footer)));
        }
        if args.skip_row != given.skip_row {
            let labels = Vec::from_iter(args.skip_row.iter().map(|text| cited(text))).join(", ");
            self.notes.push(format!("note: the rows with {labels} seem to be balances, totals or headings, so the job leaves them out; see `skip-row` in pasc.toml"));
        }
        if let Some(text) = self.odd_rows.iter().find_map(|row| row.setting.as_ref()) {
            let option = pasc_traces::phrase::setting("skip-row", text);
            self.notes.push(format!("note: some rows may not be records, but the types were chosen to fit them too; to leave them out, delete the project and create it again with {option}"));
        }
        if let ([], [key]) = (&given.key[..], &args.key[..]) {
            self.notes.push(format!("note: {} seems to identify each record, so the job leaves out those that it knows; see `key` in pasc.toml", cited(key)));
        }
        if args.overlap != given.overlap {
            self.notes.push("note: many rows are equal, so the job counts all rows of each file, and its files must not overlap; see `overlap` in pasc.toml".to_owned());
        }
        if let (None, Some(order)) = (given.order, args.order) {
            let finding = match order {
                Order::NewestFirst => "the newest record comes first, so the job reverses the file",
                Order::Time => "a few records are out of order, so the job sorts them by time",
            };
            self.notes
                .push(format!("note: {finding}; see `order` in pasc.toml"));
        }
        for (cause, text) in &self.doubts {
            let text = text.worded(Wording::Keys);
            self.notes.push(match cause {
                Cause::Malformed => {
                    format!("warning: the job skips malformed records; the first is {text}")
                }
                _ => format!(
                    "warning: `pasc run` will fail with the doubt `{}`: {text}",
                    cause.name()
                ),
            });
        }
    }
}

fn open(path: &Path, options: &Options) -> Result<Records, Failed> {
    let name = path.display().to_string();
    let stream = pasc_job::read::intake::open(path).and_then(|file| Stream::new(file));
    let stream = stream.map_err(|error| Failed::read(&name, &error))?;
    Ok(Records::open(&name, stream, options, None)?)
}
