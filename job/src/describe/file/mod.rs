//! `pasc.toml`, which describes a job. `docs/reference/jobs.md` has its keys.
//!
//! A key is the name of a long option, so this module has no list of them: each key sets the field that declares its option.

mod beside;
mod blame;
pub mod keys;
pub(crate) mod output;
mod parse;
pub mod patterns;

pub use beside::with_settings_of_job;

use crate::describe::doubts::some_of;
use crate::describe::job::{Input, Job, history_of};
use crate::describe::options::files::FileArgs;
use crate::describe::options::printing::OutputArgs;
use crate::describe::options::settings::{Setting, Settings};
use crate::describe::options::{HistoryArgs, JobArgs, ProgramArgs};
use crate::read::intake::command::{self, Command};
use pasc_console::exit::Failed;
use pasc_console::links::resolved;
use pasc_traces::near::did_you_mean;
use patterns::Matches;
use std::fmt::Display;
use std::io;
use std::path::{Path, PathBuf};
use std::time::Duration;

pub const NAME: &str = "pasc.toml";
pub(crate) const FORMAT: u64 = 1;
const MAX_BYTES: usize = 1 << 20;

#[derive(Clone, Default)]
pub struct JobFile {
    pub path: PathBuf,
    pub program: PathBuf,
    program_line: usize,
    /// The folder for its inputs, state and results, if that is not its own.
    pub data: Option<PathBuf>,
    /// Its name, and the line of that.
    state: Option<(String, usize)>,
    keeps_history: Option<Duration>,
    entries: Vec<Entry>,
    inputs: Vec<Table>,
    outputs: Vec<Table>,
    pub tests: Vec<Test>,
    /// Files that only look like snapshots.
    pub ignored: Vec<PathBuf>,
}

/// A key that stands for an option.
#[derive(Clone)]
struct Entry {
    line: usize,
    setting: Setting,
}

/// An input or an output.
#[derive(Clone)]
struct Table {
    name: String,
    line: usize,
    /// A command has the name of stdin.
    files: Files,
    command: Option<Command>,
    parts_of: Option<PathBuf>,
    entries: Vec<Entry>,
}

/// Names or patterns, relative to the job file.
#[derive(Clone)]
struct Files {
    line: usize,
    names: Vec<String>,
}

#[derive(Clone)]
pub struct Test {
    pub expected: PathBuf,
    /// Other files for the named input, or for the only one.
    inputs: Vec<(Option<String>, Files)>,
    entries: Vec<Entry>,
}

/// How a run differs from its job file.
#[derive(Clone, Default)]
pub struct Changes {
    /// The index of a test.
    pub test: Option<usize>,
    pub options: JobArgs,
    /// Other files for the named input, or for the only one, relative to the working directory.
    pub files: Vec<(Option<String>, PathBuf)>,
    /// Whether the other inputs get no files, as in a recount.
    pub has_only_given_files: bool,
    /// The inputs whose other files are JSON, whatever their settings say about the layout.
    pub json_inputs: Vec<String>,
    /// Whether an input with `parts-of` gets no parts.
    pub lacks_parts: bool,
}

/// Whether a file is called `pasc.toml` or `NAME.pasc.toml`.
pub fn is_job_name(path: &Path) -> bool {
    let name = path.file_name().unwrap_or_default().to_string_lossy();
    name.strip_suffix(NAME)
        .is_some_and(|start| start.is_empty() || start.ends_with('.'))
}

impl JobFile {
    /// Returns `None` for a cluster file.
    pub fn read(path: &Path) -> Result<Option<JobFile>, Failed> {
        let text = pasc_traces::bounded::read_text(path, MAX_BYTES, "a job file");
        let text = text.map_err(|error| Failed::read(path.display(), &error))?;
        // Patterns expand without a leading `./`.
        parse::parse(path.strip_prefix(".").unwrap_or(path), &text)
    }

    /// The same job, with another folder for its inputs, state and results.
    pub fn with_data(mut self, folder: Option<&Path>) -> Result<JobFile, Failed> {
        if let Some(folder) = folder.filter(|it| !it.as_os_str().is_empty() && !it.is_dir()) {
            return Err(Failed::usage(format!(
                "`--data`: {} is not a folder",
                folder.display()
            )));
        }
        self.data = folder.map(|it| it.strip_prefix(".").unwrap_or(it).to_owned());
        Ok(self)
    }

    pub fn job(&self, changes: &Changes) -> Result<Job, Failed> {
        self.describe(changes)
            .map_err(|failed| self.locate(changes, failed))
    }

    fn describe(&self, changes: &Changes) -> Result<Job, Failed> {
        if let Err(error) = self.program.metadata() {
            return Err(unreadable(
                &self.path,
                self.program_line,
                &self.program,
                &error,
            ));
        }
        let test = changes.test.map(|index| &self.tests[index]);
        let top = &self.entries[..];
        let of_test = test.map_or(&[][..], |test| &test.entries);
        let given = &changes.options;
        let passed = given
            .recorded
            .program
            .clone()
            .without(&self.program_args())
            .param;
        let passed = passed.iter();
        let mut job = Job {
            file: Some(self.path.clone()),
            data: self.data.clone(),
            program: Some(self.program.clone()),
            args: layered::<JobArgs>([top, of_test]).under(given),
            inputs: Vec::new(),
            outputs: Vec::new(),
            state: None,
            keeps_history: self.keeps_history,
            passed_params: Vec::from_iter(passed.map(|(name, _)| name.clone())),
        };
        for (table, matches) in self.inputs.iter().zip(self.files(test, changes)?) {
            let mut args: FileArgs = layered([top, &table.entries, of_test]);
            if changes.json_inputs.contains(&table.name) {
                args.drop_layout();
            }
            let command = table.command.clone().map(|command| Command {
                folder: self.folder().to_owned(),
                ..command
            });
            job.inputs.push(Input {
                line: Some(table.line),
                name: table.name.clone(),
                files: matches.files,
                sha256s: Vec::new(),
                command,
                // A test reads results, and no outcomes.
                parts_of: table.parts_of.clone().filter(|_| test.is_none()),
                declared: Vec::from_iter(
                    table.files.names.iter().filter(|_| test.is_none()).cloned(),
                ),
                patterns: matches.patterns,
                near_misses: matches.near_misses,
                args: args.under(&given.recorded.files),
                history: layered::<HistoryArgs>([&table.entries[..]]),
            });
        }
        job.state = self.state(&job, test.is_some())?;
        for table in &self.outputs {
            let mut args: OutputArgs = layered([top, &table.entries]);
            args.table = layered([&table.entries[..]]);
            args.print = args.print.under(&given.print);
            let output = self.output(table, args, &job)?;
            job.outputs.push(output);
        }
        Ok(job)
    }

    /// The parameters and limits, which also apply if a command names the program.
    pub fn program_args(&self) -> ProgramArgs {
        ProgramArgs {
            own: None,
            ..layered([&self.entries[..]])
        }
    }

    /// The changes for a job that is only checked, and so needs none of its files.
    pub fn without_files(&self) -> Changes {
        let files = self
            .inputs
            .iter()
            .map(|input| (Some(input.name.clone()), self.path.clone()));
        Changes {
            files: files.collect(),
            lacks_parts: true,
            ..Changes::default()
        }
    }

    /// The files of each input.
    fn files(&self, test: Option<&Test>, changes: &Changes) -> Result<Vec<Matches>, Failed> {
        let mut all = vec![Matches::default(); self.inputs.len()];
        for (name, file) in &changes.files {
            let found = match file.to_str() {
                Some(pattern) => {
                    patterns::expand(Path::new(""), pattern).and_then(Matches::at_least_one)
                }
                None => Ok(Matches::of(file.clone())),
            };
            let index = self.input_index(name.as_deref()).map_err(Failed::usage)?;
            all[index].extend(found.map_err(|error| Failed::read(file.display(), &error))?);
        }
        // A shell may have turned one pattern into many names.
        for matches in &mut all {
            let names = Vec::from_iter(matches.patterns.drain(..).map(|(name, _)| name));
            let joined = some_of(&names).map(|names| (names, matches.files.len()));
            matches.patterns.extend(joined);
        }
        for (name, files) in test.into_iter().flat_map(|test| &test.inputs) {
            let index = self.input_index(name.as_deref());
            all[index.map_err(|why| at(&self.path, files.line, why))?] =
                self.expand(files, false)?;
        }
        for (input, matches) in self.inputs.iter().zip(&mut all) {
            if matches.files.is_empty() && !changes.has_only_given_files {
                let repeats = layered::<HistoryArgs>([&input.entries[..]]).repeats;
                let may_be_quiet = self.state.is_some() && test.is_none() && !repeats;
                *matches = match (&input.command, &input.parts_of) {
                    (Some(_), _) if test.is_none() => Matches::of(command::name_for(&input.name)),
                    (_, Some(_)) if test.is_some() => Matches::of("-".into()),
                    _ => self.expand(&input.files, may_be_quiet)?,
                };
            }
            if test.is_some() && matches.files.contains(&"-".into()) {
                let problem =
                    "a test cannot read stdin, a command or parts; give it a file for this input";
                return Err(at(&self.path, input.line, problem));
            }
        }
        Ok(all)
    }

    fn input_index(&self, name: Option<&str>) -> Result<usize, String> {
        let names = Vec::from_iter(self.inputs.iter().map(|input| input.name.as_str()));
        let known = names.join(", ");
        match name {
            None if names.len() == 1 => Ok(0),
            None => Err(format!(
                "the job has the inputs {known}; name one, as in `--input {0}=FILE`, or `input = {{ {0} = \"FILE\" }}` in a test",
                names[0]
            )),
            Some(name) => names.iter().position(|own| *own == name).ok_or_else(|| {
                let hint = did_you_mean(name, names.iter().copied());
                format!("the job has no input `{name}`; it has {known}{hint}")
            }),
        }
    }

    fn expand(&self, files: &Files, may_be_quiet: bool) -> Result<Matches, Failed> {
        let mut all = Matches::default();
        for name in &files.names {
            let failed =
                |error| unreadable(&self.path, files.line, &self.folder().join(name), &error);
            let mut found = patterns::expand(self.folder(), name);
            if let (Ok(found), Some(state)) = (&mut found, self.state_file()) {
                found.leave_out(&history_of(&state));
            }
            if !may_be_quiet {
                found = found.and_then(Matches::at_least_one);
            }
            all.extend(found.map_err(failed)?);
        }
        Ok(all)
    }

    fn state(&self, job: &Job, is_test: bool) -> Result<Option<PathBuf>, Failed> {
        let (Some(file), Some((_, line))) = (&self.state_file(), &self.state) else {
            return Ok(None);
        };
        let wrong = |problem: &str| Err(at(&self.path, *line, problem));
        let args = &job.args.recorded;
        if args.schedule.advance.is_some() && !is_test {
            return wrong(
                "with a state, time and timers go on in the next run, so only a `[test]` can have `advance`",
            );
        }
        if !args.process.is_empty() {
            return wrong("a state holds one process, so this job cannot have `process`");
        }
        if self.inputs.iter().any(|input| input.parts_of.is_some()) {
            return wrong(
                "a state cannot tell which parts it has counted, so this job cannot have `parts-of`",
            );
        }
        if self.is_used(job, file) {
            return wrong(
                "the state is also an input of this job, or matches an input's pattern; choose another name or folder",
            );
        }
        if file.exists() && !file.is_file() {
            return wrong("the state must be a regular file");
        }
        Ok(Some(file.clone()))
    }

    /// Whether writing a file would change what the job or one of its tests reads.
    fn is_used(&self, job: &Job, file: &Path) -> bool {
        let place = resolved(file);
        let snapshots = self.tests.iter().map(|test| &test.expected);
        let mut used = job
            .files()
            .chain([&self.path, &self.program])
            .chain(snapshots);
        self.reads(file) || used.any(|other| resolved(other) == place)
    }

    /// Whether the job or one of its tests would read a file.
    pub fn reads(&self, file: &Path) -> bool {
        let of_tests = self.tests.iter().flat_map(|test| &test.inputs);
        let all = self.inputs.iter().map(|input| &input.files);
        all.chain(of_tests.map(|(_, files)| files))
            .flat_map(|files| &files.names)
            .any(|name| patterns::covers(self.folder(), name, file))
    }

    pub fn state_file(&self) -> Option<PathBuf> {
        self.state
            .as_ref()
            .map(|(name, _)| self.folder().join(name))
    }

    pub fn writes_files(&self) -> bool {
        !self.outputs.is_empty() || self.state.is_some()
    }

    pub(crate) fn folder(&self) -> &Path {
        (self.data.as_deref().or(self.path.parent())).unwrap_or(Path::new(""))
    }
}

/// The options of `T` that these parts of the file set. A later part replaces only its own settings.
fn layered<'e, T: Settings>(parts: impl IntoIterator<Item = &'e [Entry]>) -> T {
    let mut options = T::default();
    for entry in parts.into_iter().flatten() {
        // Its value was checked when the file was read.
        options.set(&entry.setting);
    }
    options
}

fn at(job: &Path, line: usize, problem: impl Display) -> Failed {
    Failed::usage(format!("{}:{line}: {problem}", job.display()))
}

fn unreadable(job: &Path, line: usize, file: &Path, error: &io::Error) -> Failed {
    Failed::read(
        format_args!("{}:{line}: {}", job.display(), file.display()),
        error,
    )
}
