//! A [`Job`] that has been checked against its programs: all that one side of a run starts from.

use crate::books::identity::places::Locator;
use crate::books::state::Carried;
use crate::describe::doubts::Policy;
use crate::describe::job::{Job, find_process};
use crate::describe::options::params::{limits, params};
use crate::describe::options::printing::{Format, PrintArgs};
use crate::describe::options::schedule::TimersBy;
use crate::read::feed::{Reading, Source};
use crate::read::find_message;
use crate::run::machine::Subject;
use crate::write::printer::{Printer, Printing};
pub use crate::write::result_file::ResultFile;
use pasc_console::exit::Failed;
use pasc_host::config::ModeName;
use pasc_host::guard::Damaged;
use pasc_traces::Whose;
use pasc_traces::doubt::{Cause, Doubt, Place};
use pasc_traces::phrase;
use pasc_traces::phrase::option;
use pasc_traces::spelling::times;
use pasc_vm::Program;
use pasc_vm::process::Options;
use pasc_vm::types::{Type, TypeTable};
use std::collections::BTreeSet;
use std::path::Path;
use std::sync::atomic::AtomicBool;

pub struct Plan {
    pub subjects: Vec<Subject>,
    pub mode: ModeName,
    pub repairs: bool,
    /// Whether the user has asked for flipped bits. Then a trap is no news, and the other processes go on.
    pub injects_faults: bool,
    /// The limits that the user has set, which therefore do not grow.
    pub fixed_limits: Vec<String>,
    pub reading: Reading,
    /// `None` leaves it to the trace.
    pub timers: Option<TimersBy>,
    /// The time that passes after the last input.
    pub advance_us: u64,
    /// The number of inputs after which the run stops.
    pub until: Option<u64>,
    /// Whether the run must not start from an empty state without having looked for a saved one.
    pub needs_state: bool,
    /// The time of the saved state that the first process continues from.
    pub resumed_at: Option<u64>,
    /// Whether a later run would fire the timers that this one leaves.
    pub keeps_timers: bool,
    /// The state of a job, once it has been [opened](crate::books::resume::open).
    pub state: Option<Carried>,
    pub policy: Policy,
    pub stdout: Printing,
    pub results: Vec<ResultFile>,
    pub delivery: Delivery,
    /// Whether a result may replace a file that holds something else.
    pub replaces: bool,
    pub reports: Reports,
    /// Set if the run is to leave a summary, for `--outcome`.
    pub(crate) job_sha256: Option<String>,
    /// A damaged return address can start a run again, which would print its outputs twice.
    pub(crate) has_run: AtomicBool,
}

/// What becomes of the outputs.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Delivery {
    /// The results replace their files.
    Commit,
    /// The results follow the other outputs on stdout.
    Print,
    /// Only the run's watcher gets the outputs.
    Withhold,
    /// In a replay, the results and the other outputs stay in memory.
    Keep,
}

/// What a run shows besides its outputs.
#[derive(Clone, Copy, Default)]
pub struct Reports {
    pub final_state: bool,
    pub state_changes: bool,
    pub stats_table: bool,
    pub stats_json: bool,
}

impl Plan {
    /// Runs these processes on a trace, without any option.
    pub fn of_trace(subjects: Vec<Subject>, trace: &Path) -> Plan {
        Plan {
            subjects,
            mode: ModeName::Hardened,
            repairs: false,
            injects_faults: false,
            fixed_limits: Vec::new(),
            reading: Reading::of_trace(trace),
            timers: None,
            advance_us: 0,
            until: None,
            needs_state: false,
            resumed_at: None,
            keeps_timers: false,
            state: None,
            policy: Policy::default(),
            stdout: Printing::default(),
            results: Vec::new(),
            delivery: Delivery::Print,
            replaces: false,
            reports: Reports::default(),
            job_sha256: None,
            has_run: AtomicBool::new(false),
        }
    }

    /// `programs` are those of [`Job::processes`]. Without a `hash_key`, every run is the same.
    pub fn new(
        job: &Job,
        programs: &[Program],
        mode: ModeName,
        hash_key: Option<[u64; 2]>,
    ) -> Result<Plan, Failed> {
        let args = &job.args.recorded;
        crate::describe::options::refuse_rivals(&args.schedule, &[["timers", "advance"]])?;
        let subjects = subjects(job, programs, hash_key)?;
        let processes = Vec::from_iter(subjects.iter().map(Subject::whose));
        let programs = Vec::from_iter(subjects.iter().map(|subject| &subject.program));
        let printing = |format: Format, only: Vec<String>, print: &PrintArgs| {
            let printing = Printing {
                format,
                only,
                looks: print.looks(&programs)?,
                keeps_formulas: print.no_escape,
                has_checksums: print.checksums,
                ..Printing::default()
            };
            Printer::new(&printing, &processes, &mut Vec::new()).map(|_| printing)
        };
        let results = job.outputs.iter().map(|output| {
            printing(output.format, vec![output.message.clone()], &output.args)
                .and_then(|printing| ResultFile::new(output, printing, &programs))
                .map_err(|failed| failed.in_table(Some(output.line)))
        });
        let format = job.args.output.unwrap_or_default();
        for name in &args.only {
            let found = programs.iter().map(|program| find_message(program, name));
            if let Some(Err(why)) = found.reduce(Result::or) {
                return Err(Failed::usage(phrase!("{}: {why}", option("only"))).about("only", name));
            }
        }
        Ok(Plan {
            mode,
            repairs: job.args.protection.repair && mode != ModeName::Plain,
            injects_faults: false,
            fixed_limits: Vec::from_iter(args.program.limit.iter().map(|(name, _)| name.clone())),
            timers: (args.schedule.advance.as_ref().map(|_| TimersBy::Auto))
                .or(args.schedule.timers),
            advance_us: args.schedule.advance.as_deref().map_or(Ok(0), advance_us)?,
            until: args.schedule.until,
            needs_state: false,
            resumed_at: None,
            keeps_timers: job.state.is_some(),
            state: None,
            policy: Policy::of(job),
            stdout: printing(format, args.only.clone(), &job.args.print).map_err(|failed| {
                match failed.blame {
                    Some(_) => failed,
                    None => failed.about("only", ""),
                }
            })?,
            results: results.collect::<Result<_, Failed>>()?,
            reading: reading(job, &programs)?,
            delivery: Delivery::Print,
            replaces: false,
            reports: Reports::default(),
            job_sha256: None,
            has_run: AtomicBool::new(false),
            subjects,
        })
    }

    pub fn keep_summary(&mut self, job_sha256: String) {
        self.job_sha256 = Some(job_sha256);
        self.reading.takes_digests = true;
    }

    /// Lets a test run once more.
    pub fn rewind(&mut self) {
        *self.has_run.get_mut() &= self.delivery != Delivery::Withhold;
    }

    /// For a dry run whose results people will read.
    pub fn align_results(&mut self) {
        for result in self.results.iter_mut().filter(|result| result.is_table()) {
            result.printing.is_aligned = true;
            result.printing.has_checksums = false;
        }
    }

    /// Whether it has a result or a state to deliver.
    pub(crate) fn has_files(&self) -> bool {
        !self.results.is_empty() || self.saves_state()
    }

    pub(crate) fn saves_state(&self) -> bool {
        self.state.is_some() && self.delivery == Delivery::Commit
    }

    pub fn processes(&self) -> Vec<Whose<'_>> {
        self.subjects.iter().map(Subject::whose).collect()
    }
}

fn reading(job: &Job, programs: &[&Program]) -> Result<Reading, Failed> {
    if job.files().filter(|file| file.as_os_str() == "-").count() > 1 {
        return Err(Failed::usage("stdin can be read only once"));
    }
    let folder = job.folder();
    let sources = job.inputs.iter().map(|input| {
        let source = Source::new(input.files.clone(), &input.args, programs, folder);
        let mut source = source.map_err(|failed| failed.in_table(input.line))?;
        source.sha256s.clone_from(&input.sha256s);
        source.identity.input.clone_from(&input.name);
        source.identity.patterns.clone_from(&input.declared);
        source.identity.reuses_name = input.history.reuses_name;
        source.identity.is_table = input.history.repeats && job.state.is_some();
        Ok(source)
    });
    let used = BTreeSet::from_iter(job.files().chain(job.outputs.iter().map(|it| &it.file)));
    let near_misses = job.inputs.iter().flat_map(|input| &input.near_misses);
    let doubts = near_misses.filter(|file| !used.contains(file)).map(|file| {
        let name = file.display().to_string();
        let finding =
            format!("{name} differs from a pattern of the job only in the case of its letters");
        Doubt::new(Cause::OtherCase, Place::file(&name), finding)
            .with_advice("rename it, or let the pattern match both, as `*.[cC][sS][vV]` does")
    });
    Ok(Reading {
        doubts: doubts.collect(),
        sources: sources.collect::<Result<_, Failed>>()?,
        folder: folder.to_owned(),
        locator: Locator::new(folder),
        skips_copies: Policy::of(job).allows_somewhere(Cause::CopiedFile),
        ..Reading::default()
    })
}

fn advance_us(text: &str) -> Result<u64, Failed> {
    let micros = times::span(text).and_then(|micros| micros.try_into().ok());
    micros.ok_or_else(|| {
        Failed::usage(phrase!(
            "{}: expected a duration such as `90s` or `1d`, found `{text}`",
            option("advance")
        ))
        .about("advance", text)
    })
}

/// Copies a program. Its digest does not cover what is derived from its types, such as their fingerprints, so that is derived again.
fn copy(program: &Program) -> Result<Program, Damaged> {
    let mut copy = program.clone();
    copy.types =
        TypeTable::try_from(Vec::<Type>::from(copy.types)).map_err(|_| Damaged("the program"))?;
    Some(copy)
        .filter(Program::is_intact)
        .ok_or(Damaged("the program"))
}

fn subjects(
    job: &Job,
    programs: &[Program],
    hash_key: Option<[u64; 2]>,
) -> Result<Vec<Subject>, Failed> {
    let args = &job.args.recorded;
    let limits = limits(&args.program.limit)?;
    let mut processes = Vec::new();
    for (index, (address, file)) in job.processes()?.iter().enumerate() {
        let keyed = match hash_key {
            Some(key) => Options::new(address, key),
            None => Options::reproducible(address),
        };
        let options = Options {
            limits,
            // Each process draws numbers of its own.
            random_seed: args.seed.unwrap_or(0).wrapping_add(index as u64),
            incarnation: args.incarnation.unwrap_or(0),
            ..keyed
        };
        processes.push(Subject {
            name: file.display().to_string(),
            program: copy(&programs[index])?,
            options,
        });
    }
    give_params(&args.program.param, &mut processes)?;
    for process in &mut processes {
        process.options = process.options.clone().sealed();
    }
    Ok(processes)
}

/// Hands each parameter to the process that `ADDRESS/` names, or to all that have one of its name.
fn give_params(given: &[(String, String)], processes: &mut [Subject]) -> Result<(), Failed> {
    for (name, value) in given {
        let start = format!("{name}=");
        let blame = |failed: Failed| failed.about("param", &start);
        let (takers, name) = match name.rsplit_once('/') {
            Some((address, name)) => {
                let addresses: Vec<&str> = processes.iter().map(|it| it.whose().own).collect();
                (
                    vec![find_process(&addresses, address).map_err(blame)?],
                    name,
                )
            }
            None => {
                let has =
                    |process: &Subject| process.program.params.iter().any(|p| p.name == *name);
                let all = 0..processes.len();
                (
                    all.filter(|index| has(&processes[*index])).collect(),
                    name.as_str(),
                )
            }
        };
        // A name that nobody has is refused by the first, with what it has.
        let takers = if takers.is_empty() { vec![0] } else { takers };
        for index in takers {
            let process = &mut processes[index];
            let given = [(name.to_owned(), value.clone())];
            let values = params(&process.program, &given).map_err(blame)?;
            process.options.params.extend(values);
        }
    }
    Ok(())
}
