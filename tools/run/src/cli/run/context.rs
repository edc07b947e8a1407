//! Carries out a run whose arguments are complete: once for each mode, with its comparison and its coverage.

use super::describe::Request;
use super::{NodeSupport, plan, recorded, released};
use crate::cli::mode::ModeName;
use crate::compare::{Builds, Effort};
use crate::coverage::Coverage;
use crate::load;
use crate::run::{Snapshots, Tools, When, run_watched};
use pasc_console::duties::{self, Duty};
use pasc_console::exit::{Code, Failed};
use pasc_console::report::{quoted, record, say};
use pasc_console::review::Review;
use pasc_job::books::resume::Start;
use pasc_job::describe::plan::Delivery;
use pasc_job::read::intake::command::is_command;
use pasc_job::run::machine::Subject;
use pasc_traces::doubt::Cause;
use pasc_vm::extension::observer;
use pasc_vm::natives::Native;
use std::cell::RefCell;
use std::path::Path;

/// What a run gets from its caller, besides the arguments.
pub(super) struct Context<'a> {
    pub(super) node: &'a dyn NodeSupport,
    pub(super) review: &'a Review,
    /// Of `--compare`. With a bounded effort, a program without an unoptimised build is not compared.
    pub(super) effort: Effort,
    /// See [`Snapshots`].
    pub(super) command: Option<String>,
    pub(super) transcript: Option<&'a RefCell<String>>,
    /// Gets the lines that ran, instead of a report.
    pub(super) coverage: Option<&'a RefCell<Coverage>>,
}

impl<'a> Context<'a> {
    pub(super) fn new(node: &'a dyn NodeSupport, review: &'a Review) -> Context<'a> {
        Context {
            node,
            review,
            effort: Effort::Unbounded,
            command: None,
            transcript: None,
            coverage: None,
        }
    }
}

pub(super) fn run_reviewed(both: [&Request; 2], context: &Context) -> Result<Code, Failed> {
    let [request, _] = both;
    let protection = &request.job.args.protection;
    if let Some(conflict) = request.conflict() {
        return Err(Failed::usage(conflict));
    }
    load::keep_debug();
    if let [mode] = *protection.modes() {
        return run_in(mode, both, context);
    }
    if request.job.files().any(|trace| {
        trace.as_os_str() == "-"
            || is_command(trace)
            || trace.metadata().is_ok_and(|found| !found.is_file())
    }) {
        return Err(Failed::usage(
            "each `--mode` reads the trace again, so it must be a regular file",
        ));
    }
    let mut result = Code::Done;
    for &mode in protection.modes() {
        say(format!("== {}", mode.label()));
        let code = run_in(mode, both, context)?;
        if result == Code::Done {
            result = code;
        }
    }
    Ok(result)
}

fn run_in(mode: ModeName, both: [&Request; 2], context: &Context) -> Result<Code, Failed> {
    let [request @ Request { args, job, .. }, _] = both;
    let expect = if args.inspect.is_given() {
        None
    } else {
        args.expect.as_deref()
    };
    let snapshots = Snapshots {
        review: context.review,
        options: expect
            .map(|expected| recorded::options(job, expected))
            .unwrap_or_default(),
        command: context.command.clone(),
        transcript: context.transcript,
    };
    let processes = job.processes()?;
    let addresses = Vec::from_iter(processes.iter().map(|(address, _)| address.as_str()));
    let question = args.inspect.question(&addresses);
    let unpaired = Tools {
        flips: &args.flip,
        builds: &[],
        effort: context.effort,
        expect,
        snapshots: &snapshots,
        question: question.as_ref(),
        shows_first_value: true,
        invariants: match &job.args.recorded {
            options if options.check => When::Always,
            options if options.final_invariants => When::Never,
            _ => When::InTests,
        },
        // A command that saves snapshots or coverage has its own handler, which removes the unfinished files.
        defers_interrupt: !context.review.may_accept()
            && context.review.project_command.is_none()
            && !args.coverage.is_wanted(),
    };
    let mut plans = plan::both(both, mode, question.as_ref())?;
    if let (Some(_), None, Some(expected)) = (&context.command, &job.file, expect) {
        let files: [&Path; 3] = [&processes[0].1, &job.inputs[0].files[0], expected];
        let [program, trace, expected] = files.map(|file| quoted(&file.to_string_lossy()));
        let command = format!("pasc run {program} --trace {trace} --expect {expected} --accept");
        plans
            .iter_mut()
            .for_each(|plan| plan.policy.recording = Some(command.clone()));
    }
    let start = plan::resume(both, &mut plans, context.node)?;
    let is_superfluous =
        |side: usize| both[side].has_sequel() && plans[side].delivery != Delivery::Commit;
    if is_superfluous(0) {
        let doubts = plans[0].reading.doubts.iter();
        for doubt in doubts.filter(|doubt| doubt.cause == Cause::OutdatedResult) {
            say(format!("note: {}", doubt.text()));
        }
        for duty in [Duty::Results, Duty::Run] {
            duties::tick_off_if(duty, is_superfluous);
        }
        return Ok(Code::Done);
    }
    let subjects = &plans[0].subjects;
    let unoptimised = unoptimised_builds(request, subjects, context.effort)?;
    let builds = subjects.iter().zip(&unoptimised).map(|(subject, other)| {
        Builds::new(&subject.program, other).map_err(|why| Failed::file(&subject.name, why))
    });
    let builds = match builds.collect::<Result<Vec<_>, _>>() {
        Err(_) if context.effort == Effort::Bounded => Vec::new(),
        builds => builds?,
    };
    if args.compare && builds.is_empty() {
        say("note: the program has no unoptimised build to compare with");
    }
    let covered = subjects
        .first()
        .map(|it| &it.program)
        .filter(|_| args.coverage.is_wanted());
    if covered.is_some_and(|first| {
        !first.calls(Native::Reach) || subjects.iter().any(|it| it.program != *first)
    }) {
        return Err(Failed::usage(
            "coverage needs the source of a program with handlers, and all processes must run that program",
        ));
    }
    let (code, observed) = observer::collect(|| {
        run_watched(
            &plans,
            start,
            &Tools {
                builds: &builds,
                ..unpaired
            },
        )
    });
    if let Some(program) = covered.filter(|_| code.is_ok()) {
        let own = RefCell::default();
        context
            .coverage
            .unwrap_or(&own)
            .borrow_mut()
            .add(program, &observed.reached);
        if context.coverage.is_none() {
            args.coverage.report(&own.borrow())?;
        }
    }
    drop(builds);
    if matches!(code, Ok(Code::Found))
        && !context.review.may_accept()
        && released::may_expect_old_layout(request, subjects, context.effort)
    {
        released::use_old_layout(&mut plans);
        return run_watched(&plans, Start::default(), &unpaired);
    }
    code
}

fn unoptimised_builds(
    request: &Request,
    subjects: &[Subject],
    effort: Effort,
) -> Result<Vec<pasc_vm::Program>, Failed> {
    if !request.args.compare {
        return Ok(Vec::new());
    }
    let files = request.job.processes()?;
    let compared = files.iter().zip(subjects);
    let compile = || {
        compared
            .map(|((_, path), subject)| load::unoptimised(path, &subject.program))
            .collect()
    };
    match effort {
        Effort::Unbounded => compile(),
        Effort::Bounded => record(false, compile).0.or(Ok(Vec::new())),
    }
}
