//! Runs one step on both builds, and finds where the results differ.

use crate::compare::comparison::{Builds, Step};
use crate::compare::report;
use crate::compare::values::{self, Mismatch};
use pasc_vm::Program;
use pasc_vm::error::{ErrorCode, Refusal, RuntimeError};
use pasc_vm::natives::Native;
use pasc_vm::process::trial::{self, Answers};
use pasc_vm::process::{Failure, Handled, Options, Plain, Process, StartError};
use pasc_vm::program::HandlerId;

/// Reading a word of the state as a value, in both builds, takes about as long as this many instructions.
const WORK_PER_WORD_READ: u64 = 10;

/// What a step on both builds came to.
pub(crate) enum Trial {
    Same,
    /// A build reached a limit that a correct compiler does not rule out.
    Exhausted,
    Differs(Vec<Mismatch>),
}

/// How a step ended in one build.
#[derive(PartialEq)]
enum End {
    Started,
    Handled(HandlerId),
    Probed(Option<u64>),
    Unhandled,
    Refused(Refusal),
    Failed(Error),
    Stopped(String),
}

/// Runtime errors are the same if their codes are. The optimiser merges instructions, which changes what an error shows.
struct Error(Box<RuntimeError>);

impl PartialEq for Error {
    fn eq(&self, other: &Error) -> bool {
        self.0.code == other.0.code
    }
}

impl From<Failure> for End {
    fn from(failure: Failure) -> End {
        match failure {
            Failure::Error(error) => End::Failed(Error(error)),
            failure => End::Stopped(failure.to_string()),
        }
    }
}

impl End {
    /// The limit on a handler's work that it has reached.
    fn limit(&self) -> Option<ErrorCode> {
        match self {
            End::Refused(Refusal::Fuel) => Some(ErrorCode::OutOfFuel),
            End::Failed(Error(error)) => Some(error.code).filter(|code| limits_work(*code)),
            _ => None,
        }
    }

    /// Whether it is a limit that correct builds reach at different points.
    fn is_exhausted(&self) -> bool {
        self.limit().is_some()
    }

    fn text(&self, program: &Program) -> String {
        match self {
            End::Started => "the process starts".to_owned(),
            End::Handled(handler) => format!("{} succeeds", report::handler(program, *handler)),
            End::Probed(Some(result)) => (*result == 1).to_string(),
            End::Probed(None) => "it succeeds".to_owned(),
            End::Unhandled => "no handler takes it".to_owned(),
            End::Refused(refusal) => format!("refused {}: {refusal}", refusal.code()),
            End::Failed(Error(error)) => {
                let RuntimeError { code, place, .. } = &**error;
                format!("runtime error {} at {place}: {code}", code.code())
            }
            End::Stopped(why) => why.clone(),
        }
    }
}

fn limits_work(code: ErrorCode) -> bool {
    use ErrorCode::{ArenaFull, CallDepth, OutOfFuel, OutOfMemory};
    matches!(code, ArenaFull | CallDepth | OutOfFuel | OutOfMemory)
}

/// A process of the optimised build, and one of the unoptimised build.
pub(crate) struct Pair {
    processes: [Process<Plain>; 2],
    temporary_words: u64,
    /// The limit on its work that each build reached in the last step, even if an attempt caught it.
    pub(crate) reached: [Option<ErrorCode>; 2],
}

impl Pair {
    /// Each build gets its own options. Returns `None` if the parameters exceed the limits.
    pub(crate) fn start(builds: Builds, options: [&Options; 2], answers: Answers) -> Option<Pair> {
        let start = |index: usize| trial::start(builds.0[index], options[index], answers).ok();
        Some(Pair {
            processes: [start(0)?, start(1)?],
            temporary_words: options[1].limits.temporary_words,
            reached: [None; 2],
        })
    }

    /// Starts both builds with their initial values, and compares these.
    pub(crate) fn initial_values(builds: Builds, options: &Options) -> Trial {
        let program = builds.optimised();
        let end = |started| match started {
            Ok(_) => End::Started,
            Err(StartError::Init(failure)) => End::from(failure),
            Err(error) => End::Stopped(error.to_string()),
        };
        match builds.0.map(|it| Process::start_verified(it, options)) {
            [Ok(optimised), Ok(unoptimised)] => {
                conclude(states(program, &mut [optimised, unoptimised], &mut 0))
            }
            started => ends(program, &started.map(end)),
        }
    }

    /// Runs a step from this state, and adds its cost to `work`.
    pub(crate) fn run(
        &mut self,
        program: &Program,
        state: &[u64],
        step: Step,
        work: &mut u64,
    ) -> Trial {
        let [optimised, unoptimised] = self.processes.each_mut().map(|process| {
            process.load_words(state);
            let result = run(process, step);
            *work += state.len() as u64 / 4 + process.instructions_used();
            result
        });
        for (index, end) in [&optimised.0, &unoptimised.0].into_iter().enumerate() {
            let caught = self.processes[index].caught_limit();
            self.reached[index] = end.limit().or(caught.filter(|code| limits_work(*code)));
        }
        if optimised.0 != unoptimised.0 {
            return ends(program, &[optimised.0, unoptimised.0]);
        }
        let mut found = Vec::from_iter(report::outputs(program, [&optimised.1, &unoptimised.1]));
        if matches!(optimised.0, End::Handled(_)) {
            found.extend(states(program, &mut self.processes, work));
        }
        conclude(found)
    }

    /// Whether the unoptimised build has used more than half of its temporary memory in some step.
    pub(crate) fn is_short_of_memory(&mut self) -> bool {
        let process = &mut self.processes[1];
        let state_words = process.copies()[0].len() as u64;
        (process.memory().bytes / 8).saturating_sub(state_words) > self.temporary_words / 2
    }
}

/// How a step ends, and its outputs.
fn run(process: &mut Process<Plain>, step: Step) -> (End, Vec<u8>) {
    let result = match step {
        Step::Input(input) => process.handle(&input).map(|handled| match handled {
            Handled::Done { handler, outputs } => (End::Handled(handler), outputs.bytes()),
            Handled::Unhandled(_) => (End::Unhandled, &[][..]),
            Handled::Refused(refusal) => (End::Refused(refusal), &[][..]),
        }),
        Step::Probe(handler) => {
            let probed = process.probe(handler);
            probed.map(|(result, outputs)| (End::Probed(result), outputs.bytes()))
        }
    };
    match result {
        Ok((end, outputs)) => (end, outputs.to_vec()),
        Err(failure) => (failure.into(), Vec::new()),
    }
}

/// Whether the optimised build has `debug` statements or marks for coverage, which are work that the unoptimised build does not do.
pub(crate) fn does_more(optimised: &Program) -> bool {
    optimised.calls(Native::Show) || optimised.calls(Native::Reach)
}

fn ends(program: &Program, [optimised, unoptimised]: &[End; 2]) -> Trial {
    if optimised == unoptimised {
        return Trial::Same;
    }
    if unoptimised.is_exhausted() || does_more(program) && optimised.is_exhausted() {
        return Trial::Exhausted;
    }
    let texts = [optimised, unoptimised].map(|end| end.text(program));
    Trial::Differs(vec![Mismatch::whole("the result", texts)])
}

/// Where the states differ as values. States with the same words, which most steps leave, need not be read.
fn states(program: &Program, processes: &mut [Process<Plain>; 2], work: &mut u64) -> Vec<Mismatch> {
    let words = processes.each_mut().map(|process| process.copies()[0]);
    if words[0] == words[1] {
        return Vec::new();
    }
    *work += WORK_PER_WORD_READ * words[0].len() as u64;
    let generators = words.map(trial::generator);
    let mut found = match processes.each_mut().map(Process::state) {
        [Ok(optimised), Ok(unoptimised)] => values::variables(program, [&optimised, &unoptimised]),
        read => {
            let text = |read: Result<_, Failure>| match read {
                Ok(_) => "can be read".to_owned(),
                Err(failure) => failure.to_string(),
            };
            vec![Mismatch::whole("the state", read.map(text))]
        }
    };
    if generators[0] != generators[1] {
        let texts = generators.map(|words| format!("{words:x?}"));
        found.push(Mismatch::whole("the generator of random numbers", texts));
    }
    found
}

fn conclude(found: Vec<Mismatch>) -> Trial {
    match found.is_empty() {
        true => Trial::Same,
        false => Trial::Differs(found),
    }
}
