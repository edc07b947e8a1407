//! Works out what the arguments of `pasc run` ask for: which job, and whether its results may replace their files.

use super::{RunArgs, parts, recorded};
use crate::project::may_be_trace;
use crate::run::{StateForm, StatsForm};
use pasc_console::duties::Duty;
use pasc_console::exit::Failed;
use pasc_host::config::ModeName;
use pasc_host::sides::has_room_for_second_core;
use pasc_job::books::state::Places;
use pasc_job::describe::file::{self, Changes, JobFile, with_settings_of_job};
use pasc_job::describe::job::Job;
use pasc_job::describe::options::printing::Format;
use pasc_job::describe::options::settings::{Mark, Settings};
use pasc_job::describe::options::{JobArgs, name_for_users};
use pasc_job::describe::plan::{Delivery, Plan};
use pasc_vm::Program;
use std::path::{Path, PathBuf};

/// A run with its arguments, and the job that they describe.
pub(super) struct Request {
    pub(super) args: RunArgs,
    pub(super) job: Job,
    /// Where the job comes from, if it has a file.
    pub(super) origin: Option<(JobFile, Changes)>,
    /// Says where settings come from that the user has not given.
    pub(super) note: Option<String>,
}

impl PartialEq for Request {
    fn eq(&self, other: &Request) -> bool {
        self.args == other.args && self.job == other.job
    }
}

impl Request {
    pub(super) fn new(args: &RunArgs) -> Result<Request, Failed> {
        let is_program = |file: &PathBuf| {
            file.extension()
                .is_some_and(|extension| extension == "pasc" || extension == "pascb")
        };
        if args.more.iter().any(is_program) {
            return Err(Failed::usage(
                "name one program, in front of the files to read; `--process ADDRESS=PROGRAM` adds another",
            ));
        }
        let names_program = args.file.as_ref().is_some_and(is_program);
        if let Some(option) = args.option_for_job().filter(|_| names_program) {
            return Err(Failed::usage(format!(
                "with `{option}`, the job file names the program; leave it out here"
            )));
        }
        let Some(path) = args.job_file().filter(|_| !names_program) else {
            return Request::of_program(args);
        };
        let first = args.file.iter().filter(|file| *file != path);
        let changes = Changes {
            test: None,
            options: args.options.clone(),
            files: args.files(first.chain(&args.more))?,
            has_only_given_files: args.list_parts
                || args.recount.is_given() && !args.recount.looks_at_inputs(),
            json_inputs: args
                .json_input
                .iter()
                .map(|(name, _)| name.clone())
                .collect(),
            lacks_parts: false,
        };
        Request::of_file(args.clone(), path, changes)
    }

    /// Saved outputs have recorded their own parameters.
    fn of_program(args: &RunArgs) -> Result<Request, Failed> {
        let mut job = recorded::completed(args.without_job_file()?, args.expect.as_deref())?;
        let mut note = None;
        let is_recorded = args.expect.as_ref().is_some_and(|file| file.exists());
        if let Some(program) = job.program.as_ref().filter(|_| !is_recorded) {
            let settings = &mut job.args.recorded.program;
            note = with_settings_of_job(settings, program, args.choice.job.as_deref())?;
        }
        Ok(Request {
            note,
            ..Request::of_job(args.clone(), job)
        })
    }

    pub(super) fn of_job(args: RunArgs, job: Job) -> Request {
        Request {
            args,
            job,
            origin: None,
            note: None,
        }
    }

    /// Unless it is told otherwise, a run takes two cores if it has batches. Without those, the cores would meet for each input.
    pub(super) fn wants_two_cores(&self) -> bool {
        let (args, options) = (&self.args, &self.job.args);
        let follows_inputs = args.withholds_outputs()
            || args.compare
            || args.coverage.is_wanted()
            || !args.flip.is_empty()
            || args.state == Some(StateForm::Changes)
            || options.recorded.check;
        let is_hardened = options.protection.mode != [ModeName::Plain];
        options
            .protection
            .two_cores
            .unwrap_or_else(|| is_hardened && !follows_inputs && has_room_for_second_core())
    }

    pub(super) fn of_file(args: RunArgs, path: &Path, changes: Changes) -> Result<Request, Failed> {
        let advice = "name a program and its inputs, as in `PROGRAM --trace FILE`, or a job file with `--job FILE`";
        let file = job_file_at(path, advice)?.with_data(args.choice.data.as_deref())?;
        let mut job = file.job(&changes)?;
        let given = &args.options;
        if given.output.is_some() || given.print.checksums || !given.recorded.only.is_empty() {
            job.outputs.clear();
        }
        if args.withholds_outputs() {
            job.args.output = None;
            job.args.print = Default::default();
        }
        if given.protection.mode == [ModeName::Plain] {
            // That mode has no use for the file's `repair` and `two-cores`.
            job.args.protection = given.protection.clone();
        }
        if changes.test.is_some() {
            job.args.protection = Default::default();
        }
        Ok(Request {
            args,
            job,
            origin: Some((file, changes)),
            note: None,
        })
    }

    /// `programs` are those of the job's processes.
    pub(super) fn plan(
        &self,
        programs: &[Program],
        mode: ModeName,
        hash_key: Option<[u64; 2]>,
    ) -> Result<Plan, Failed> {
        let job = match &self.origin {
            Some((_, changes)) if !changes.lacks_parts => &parts::verified(&self.job)?,
            _ => &self.job,
        };
        Plan::new(job, programs, mode, hash_key).map_err(|failed| match &self.origin {
            Some((file, changes)) => file.locate(changes, failed),
            None => failed,
        })
    }

    pub(super) fn delivery(&self) -> Delivery {
        if self.args.withholds_outputs() {
            Delivery::Withhold
        } else if !self.args.dry_run && self.experiment().is_none() {
            Delivery::Commit
        } else {
            Delivery::Print
        }
    }

    /// Whether it changes the books of its job.
    pub(super) fn is_real(&self) -> bool {
        self.delivery() == Delivery::Commit && self.args.scratch.is_none()
    }

    /// Whether a run follows other work on the history, so that it may find nothing new.
    pub(super) fn has_sequel(&self) -> bool {
        self.is_real() && (self.args.recount.looks_at_inputs() || self.args.new_history)
    }

    /// What the command must have done before it can exit 0.
    pub(super) fn duties(&self) -> Vec<Duty> {
        let args = &self.args;
        let mut duties = Vec::from_iter(args.outcome.as_ref().map(|_| Duty::Outcome));
        if args.list_parts {
            return duties;
        }
        if args.recount.is_given() || self.has_sequel() {
            duties.push(Duty::History);
        }
        if !args.recount.is_given() || self.has_sequel() {
            duties.extend([Duty::Results, Duty::Run]);
            if self.is_real() && self.job.keeps_history.is_some() && self.state_places().is_some() {
                duties.extend([Duty::Forgetting, Duty::Pruning]);
            }
        }
        duties
    }

    pub(super) fn writes_files(&self) -> bool {
        self.origin
            .as_ref()
            .is_some_and(|(file, _)| file.writes_files())
    }

    /// The option that keeps this from being a real run of its job, if any.
    fn experiment(&self) -> Option<String> {
        let args = &self.args;
        let mut real = JobArgs::declarations();
        real.retain(|option| option.marks.contains(&Mark::ForRealRuns));
        let mut given = args.options.settings().into_iter();
        let of_job = given.find(|setting| real.iter().all(|option| option.name != setting.name));
        let others = [
            ("a second `--mode`", self.job.args.protection.mode.len() > 1),
            ("`--from`", args.from.is_some()),
            ("`--flip`", !args.flip.is_empty()),
            ("`--compare`", args.compare),
            ("`--state`", args.state.is_some()),
            ("`--no-optimise`", args.optimise != Default::default()),
            ("coverage", args.coverage.is_wanted()),
        ];
        let other = others.into_iter().find(|(_, is_given)| *is_given);
        let of_job = of_job.map(|setting| format!("`--{}`", name_for_users(&setting.name)));
        of_job.or(other.map(|(name, _)| name.to_owned()))
    }

    /// An experiment must neither replace the results, nor look like a run that has.
    pub(super) fn refuse_experiment(&self) -> Result<(), Failed> {
        let is_meant = self.args.dry_run || self.args.withholds_outputs();
        match self.experiment() {
            Some(option) if self.writes_files() && !is_meant && !self.args.recount.is_given() => {
                Err(Failed::usage(format!(
                    "a run with {option} would not write the results of this job; add `--dry-run` to print them, or put settings for real runs into the job file"
                )))
            }
            _ => Ok(()),
        }
    }

    /// `None` unless the run continues the state of its job. A test never does.
    pub(super) fn state_places(&self) -> Option<Places> {
        let args = &self.args;
        if args.expect.is_some() {
            return None;
        }
        let state = self.job.state.as_ref()?;
        let mut places = Places::new(self.job.file.as_ref()?, self.job.data.as_deref(), state);
        places.starts_empty = args.new_state;
        if let Some(other) = &args.from {
            places.old.clone_from(other);
        }
        if let Some(folder) = &args.scratch {
            places.new = folder.join("job.state");
        }
        Some(places)
    }

    pub(super) fn conflict(&self) -> Option<&'static str> {
        let args = &self.args;
        let options = &self.job.args;
        let protection = &options.protection;
        let given = &args.options.print;
        let is_csv = options.output == Some(Format::Csv);
        let has_results = !self.job.outputs.is_empty();
        let is_for_people =
            is_csv || matches!(options.output, Some(Format::Bodies | Format::Lines)) || has_results;
        let prints_more = args.options.output.unwrap_or_default() != Format::Jsonl
            || given.checksums
            || args.state.is_some()
            || args.stats.is_some()
            || args.coverage.is_wanted();
        let is_plain = protection
            .modes()
            .iter()
            .all(|mode| *mode == ModeName::Plain);
        Some(
            if is_plain && (protection.repair || protection.two_cores == Some(true)) {
                "`--repair` and `--two-cores` need two copies, and `--mode plain` has one"
            } else if args.new_state && self.state_places().is_none() {
                "`--new-state` needs a job file with a line such as `state = \"books.state\"`, and has no effect on a test"
            } else if (args.recount.is_given() || args.new_history) && self.state_places().is_none()
            {
                "only a job with a `state` has a history"
            } else if args.recount.is_given() && self.experiment().is_some() {
                "`--recount` takes its settings from the kept runs; to give them others, change the job file, and add `--todays-settings`"
            } else if args.compare && self.state_places().is_some() && !args.new_state {
                "`--compare` cannot start from a state; compare one of the job's tests instead"
            } else if args.accept && protection.mode.len() > 1 {
                "`--accept` takes one `--mode`"
            } else if is_csv && (args.state.is_some() || args.stats == Some(StatsForm::Json)) {
                "`--state` and `--stats=json` print JSON, which does not fit into CSV; use `--output bodies`"
            } else if options.output == Some(Format::Lines)
                && (args.state.is_some() || args.stats == Some(StatsForm::Json))
            {
                "`--state` and `--stats=json` print JSON, which does not go with plain lines; use `--output bodies`"
            } else if args.inspect.is_given() && (args.accept || args.compare || prints_more) {
                "`--explain` and `--changes` print only their answer; leave out `--accept`, `--compare`, and the options that choose or add output"
            } else if options.print.checksums && protection.mode.len() > 1 {
                "`--checksums` takes one `--mode`"
            } else if options.print.checksums && args.coverage.uses_stdout() {
                "`--checksums` cannot cover `--lcov -`; write the coverage to a file"
            } else if given.no_escape && !is_csv && !has_results {
                "`--no-escape` needs `--output csv`"
            } else if given.durations.is_some() && !is_for_people {
                "`--durations` needs `--output bodies` or `--output csv`"
            } else if !given.places.is_empty() && !is_for_people {
                "`--places` needs `--output bodies` or `--output csv`"
            } else {
                return None;
            },
        )
    }
}

/// Reads the job file at a path, or in a folder. `advice` says what to do if there is none.
pub(crate) fn job_file_at(path: &Path, advice: &str) -> Result<JobFile, Failed> {
    let no_job = |why: &str| Failed::usage(format!("{why}; {advice}"));
    if path == Path::new(file::NAME) && path.symlink_metadata().is_err() {
        return Err(no_job("there is no pasc.toml in this folder"));
    }
    let path = if path.is_dir() {
        &path.join(file::NAME)
    } else {
        path
    };
    JobFile::read(path)?.ok_or_else(|| no_job(&format!("{} is a cluster file", path.display())))
}

impl RunArgs {
    /// A given option that makes sense only for a job file.
    fn option_for_job(&self) -> Option<&'static str> {
        let options = [
            ("--input", !self.choice.input.is_empty()),
            ("--json-input", !self.json_input.is_empty()),
            ("--data", self.choice.data.is_some()),
        ];
        options
            .into_iter()
            .find_map(|(name, is_given)| is_given.then_some(name))
    }

    /// The job file, if the command runs a job. After `--trace *.csv`, the second file stands where a program would.
    fn job_file(&self) -> Option<&Path> {
        let usual = Path::new(file::NAME);
        let has_job = || matches!(JobFile::read(usual), Ok(Some(_)));
        match &self.file {
            _ if self.choice.job.is_some() => self.choice.job.as_deref(),
            Some(file) if file::is_job_name(file) => Some(file),
            _ if self.option_for_job().is_some() => Some(usual),
            Some(file) if may_be_trace(file) && has_job() => Some(usual),
            None if self.options.recorded.process.is_empty() => Some(usual),
            _ => None,
        }
    }

    /// The files to read, each after the name of its input, if it has one. `further` are the files without an option.
    fn files<'a>(
        &self,
        further: impl Iterator<Item = &'a PathBuf>,
    ) -> Result<Vec<(Option<String>, PathBuf)>, Failed> {
        let mut files = Vec::from_iter(self.trace.iter().map(|file| (None, file.clone())));
        let named = self.choice.input.iter().chain(&self.json_input);
        files.extend(named.map(|(name, file)| (Some(name.clone()), file.into())));
        let options = files.len();
        let name = files.last().and_then(|(name, _)| name.clone());
        files.extend(further.map(|file| (name.clone(), file.clone())));
        if options > 1 && files.len() > options {
            return Err(Failed::usage(
                "the order of the files is unclear; put them all after one `--trace`, or give each its own",
            ));
        }
        Ok(files)
    }

    fn without_job_file(&self) -> Result<Job, Failed> {
        if self.trace.is_empty() {
            return Err(Failed::usage(
                "name the inputs with `--trace FILE`, or leave out the program to run the job in pasc.toml",
            ));
        }
        let files = self
            .files(self.more.iter())?
            .into_iter()
            .map(|(_, file)| file);
        Ok(Job::of_options(
            self.file.clone(),
            files.collect(),
            self.options.clone(),
        ))
    }

    fn withholds_outputs(&self) -> bool {
        self.expect.is_some() || self.inspect.is_given()
    }
}
