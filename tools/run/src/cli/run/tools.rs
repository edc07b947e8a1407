//! Lets `profile`, `inject`, `trace` and `check` describe a run exactly as `pasc run` does.

use super::describe::Request;
use super::{JobChoice, RunArgs, recorded};
use crate::load;
use clap::Args;
use pasc_console::exit::Failed;
use pasc_console::report::{record, say};
use pasc_host::config::ModeName;
use pasc_job::describe::file::JobFile;
use pasc_job::describe::job::Job;
use pasc_job::describe::options::files::FileArgs;
use pasc_job::describe::options::schedule::ScheduleArgs;
use pasc_job::describe::options::{DoubtArgs, ProgramArgs, words};
use pasc_job::describe::plan::Plan;
use pasc_job::run::machine::Subject;
use pasc_job::run::replay::Replay;
use pasc_job::run::start_machines;
use pasc_traces::Record;
use pasc_vm::Program;
use std::ffi::OsString;
use std::path::Path;

// The options of `pasc run` that decide what the machine gets.
#[derive(Args, Clone, Default)]
pub struct ReplayArgs {
    #[command(flatten)]
    choice: JobChoice,
    #[command(flatten)]
    program: ProgramArgs,
    #[command(flatten)]
    schedule: ScheduleArgs,
    #[command(flatten)]
    doubts: DoubtArgs,
    #[command(flatten)]
    files: FileArgs,
}

/// The run that a tool is to study. Without a program, it is a job.
pub struct Studied<'a> {
    pub program: Option<&'a Path>,
    pub trace: Option<&'a Path>,
    pub options: &'a ReplayArgs,
    pub seed: Option<u64>,
}

/// Reads a program.
type Loader = fn(&Path) -> Result<Program, Failed>;

impl ReplayArgs {
    /// The given options, each as one argument.
    pub fn words(&self) -> Vec<String> {
        let job = self
            .choice
            .job
            .iter()
            .map(|job| format!("--job={}", job.display()));
        let inputs = self
            .choice
            .input
            .iter()
            .map(|(name, file)| format!("--input={name}={file}"));
        let others = [
            words::of(&self.program),
            words::of(&self.schedule),
            words::of(&self.doubts),
            words::of(&self.files),
        ];
        let data = self
            .choice
            .data
            .iter()
            .map(|it| format!("--data={}", it.display()));
        job.chain(data)
            .chain(inputs)
            .chain(others.concat())
            .collect()
    }
}

impl Studied<'_> {
    fn request(&self) -> Result<Request, Failed> {
        let mut args = RunArgs {
            file: self.program.map(Path::to_owned),
            trace: Vec::from_iter(self.trace.map(Path::to_owned)),
            choice: self.options.choice.clone(),
            ..RunArgs::default()
        };
        let options = &mut args.options.recorded;
        options.program = self.options.program.clone();
        options.schedule = self.options.schedule.clone();
        options.doubts = self.options.doubts.clone();
        options.files = self.options.files.clone();
        options.seed = self.seed;
        Request::new(&args)
    }

    pub fn job(&self) -> Result<Job, Failed> {
        Ok(self.request()?.job)
    }

    /// The arguments of `pasc run` for the same run.
    pub fn arguments(&self) -> Vec<OsString> {
        let mut words = Vec::from_iter(self.program.map(OsString::from));
        words.extend(
            self.trace
                .into_iter()
                .flat_map(|trace| ["--trace".into(), trace.into()]),
        );
        words.extend(self.options.words().into_iter().map(OsString::from));
        words
    }

    /// A trace that is a test gets the options of its snapshot, if they fit the program.
    pub fn plan(&self, mode: ModeName, load: Loader) -> Result<(Job, Plan), Failed> {
        let request = self.request()?;
        let programs = programs(&request.job, load)?;
        if let Some((job, note)) = recorded::as_tested(&request.job)
            && let Ok(plan) = Plan::new(&job, &programs, mode, None)
        {
            say(note);
            return Ok((job, plan));
        }
        let plan = request.plan(&programs, mode, None)?;
        request.note.iter().for_each(say);
        if let Some(state) = &request.job.state {
            say(format!(
                "note: this command reads all files, and starts without {}",
                state.display()
            ));
        }
        Ok((request.job, plan))
    }

    /// Runs once, and returns the first process with exactly the inputs that it got.
    pub fn workload(&self) -> Result<(Subject, Vec<Record>), Failed> {
        let (_, plan) = self.plan(ModeName::Hardened, load::program)?;
        let mut replay = Replay::open(&plan)?;
        let inputs = replay.inputs(&mut start_machines(&plan, None)?);
        for doubt in &replay.doubts {
            plan.policy.judge(doubt)?;
            say(format!("warning: {}", doubt.text()));
        }
        let first = &plan.subjects[0];
        let mut options = first.options.clone();
        options.limits = replay.limits;
        let subject = Subject {
            name: first.name.clone(),
            program: first.program.clone(),
            options: options.sealed(),
        };
        Ok((subject, inputs.map_err(|halt| replay.explain(halt))?))
    }
}

pub(super) fn programs(job: &Job, load: Loader) -> Result<Vec<Program>, Failed> {
    job.processes()?
        .iter()
        .map(|(_, file)| load(file))
        .collect()
}

/// Checks the settings of a job against its program, without reading its inputs.
pub(crate) fn check_job(file: &JobFile) -> Result<(), Failed> {
    let request = Request::of_file(RunArgs::default(), &file.path, file.without_files())?;
    // The caller shows the diagnostics of programs.
    let (programs, _) = record(false, || programs(&request.job, load::program));
    request.plan(&programs?, ModeName::Hardened, None).map(drop)
}
