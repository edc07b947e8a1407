//! Decides whether a difference between the builds is the compiler's fault.
//!
//! Correct builds differ in the resources that they use, and in where they put values. So both get generous limits, and
//! a step that differs runs again with [`Answers::Fixed`], which hides the layout of memory from the program. Only a
//! difference that remains is reported.

use crate::pair::{Pair, Trial};
use crate::report;
use crate::verdict::{Skip, Verdict};
use pasc_vm::Program;
use pasc_vm::extension::observer;
use pasc_vm::limits::Limits;
use pasc_vm::process::trial::{self, Answers};
use pasc_vm::process::{Input, Options};
use pasc_vm::program::HandlerId;
use pasc_vm::verify::Verified;

/// How many times a process's own limit the builds may use, or the default limit if that is higher.
const GENEROUS: [(&str, u64); 3] = [
    ("instructions", 10),
    ("call_depth", 16),
    ("temporary_words", 4),
];

/// The optimised and the unoptimised build of one program.
#[derive(Clone, Copy)]
pub struct Builds<'p>(pub(crate) [Verified<'p>; 2]);

impl<'p> Builds<'p> {
    /// Verifies both builds. The error is a sentence.
    pub fn new(optimised: &'p Program, unoptimised: &'p Program) -> Result<Builds<'p>, String> {
        let kinds = |program: &'p Program| program.handlers.iter().map(|handler| handler.kind);
        if optimised.schema() != unoptimised.schema() || !kinds(optimised).eq(kinds(unoptimised)) {
            return Err("the two builds do not have the same state and handlers".to_owned());
        }
        let verified = |program, name| {
            pasc_host::known::verify(program)
                .map_err(|fault| format!("the {name} build is damaged: {fault}"))
        };
        Ok(Builds([
            verified(optimised, "optimised")?,
            verified(unoptimised, "unoptimised")?,
        ]))
    }

    /// The build that the process runs.
    pub fn optimised(self) -> &'p Program {
        self.0[0].program()
    }
}

/// What both builds are asked to do.
#[derive(Clone, Copy)]
pub enum Step<'a> {
    /// Handle a message, a timer or the start.
    Input(Input<'a>),
    /// Compute an invariant, or a part of a test.
    Probe(HandlerId),
}

/// Compares the builds for one process.
pub struct Comparison<'p> {
    builds: Builds<'p>,
    options: Options,
    /// The pairs with real and with fixed answers. Each is started when it is needed.
    pairs: [Option<Pair>; 2],
    work: u64,
}

impl<'p> Comparison<'p> {
    /// A comparison for a process with these options.
    pub fn new(builds: Builds<'p>, options: &Options) -> Comparison<'p> {
        let mut options = Options {
            records: false,
            heartbeat: None,
            digest: None,
            ..options.clone()
        };
        for (name, factor) in GENEROUS {
            raise(&mut options.limits, name, factor);
        }
        Comparison {
            builds,
            options,
            pairs: [None, None],
            work: 0,
        }
    }

    /// Compares the initial values of the state.
    pub fn initial_values(&mut self) -> Verdict {
        match observer::collect(|| Pair::initial_values(self.builds, &self.options)).0 {
            Trial::Same => Verdict::Same,
            Trial::Exhausted => Verdict::Skipped(Skip::Limit),
            Trial::Differs(found) => Verdict::Differs(report::text("the initial values", &found)),
        }
    }

    /// Compares a step that begins in this state, which must be undamaged.
    pub fn step(&mut self, state: &[u64], step: Step) -> Verdict {
        if self.options.hash_key != trial::hash_key(state) {
            // A restored state brings its own key.
            self.options.hash_key = trial::hash_key(state);
            self.pairs = [None, None];
        }
        let found = match self.run(Answers::Real, state, step) {
            Trial::Same => return Verdict::Same,
            Trial::Exhausted => return Verdict::Skipped(Skip::Limit),
            Trial::Differs(found) => found,
        };
        match self.run(Answers::Fixed, state, step) {
            Trial::Same => Verdict::Skipped(Skip::Layout),
            Trial::Exhausted => Verdict::Skipped(Skip::Limit),
            Trial::Differs(_) => {
                let step = report::step(self.builds.optimised(), step);
                Verdict::Differs(report::text(&step, &found))
            }
        }
    }

    /// What the steps so far have cost, in a unit that takes about as long as an instruction.
    pub(crate) fn work(&self) -> u64 {
        self.work
    }

    fn run(&mut self, answers: Answers, state: &[u64], step: Step) -> Trial {
        let slot = &mut self.pairs[usize::from(answers == Answers::Fixed)];
        let pair = slot.take().or_else(|| {
            let mut options = self.options.clone();
            if answers == Answers::Fixed {
                // A state that is nearly full may have room for the layout of only one build.
                raise(&mut options.limits, "state_words", 2);
            }
            Pair::start(self.builds, &options, answers)
        });
        let Some(mut pair) = pair else {
            return Trial::Exhausted;
        };
        // Only the process itself prints its `debug` values.
        let (trial, _) =
            observer::collect(|| pair.run(self.builds.optimised(), state, step, &mut self.work));
        if !pair.is_short_of_memory() {
            *slot = Some(pair);
            return trial;
        }
        // An `attempt` may have hidden that the limit was reached. The pair is dropped to free its memory.
        match trial {
            Trial::Same => Trial::Same,
            _ => Trial::Exhausted,
        }
    }
}

fn raise(limits: &mut Limits, name: &str, factor: u64) {
    for (name, default, most, _) in Limits::TABLE.iter().filter(|row| row.0 == name) {
        let own = limits.get(name).unwrap_or(0).max(*default);
        // The value is within the range of the limit.
        let _ = limits.set(name, own.saturating_mul(factor).min(*most));
    }
}
