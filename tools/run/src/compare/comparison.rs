//! Decides whether a difference between the builds is the compiler's fault.
//!
//! Correct builds differ in the resources that they use, and in where they put values. So both get generous limits, and
//! a step that differs runs again with [`Answers::Fixed`], which hides the layout of memory from the program. Only a
//! difference that remains is reported.
//!
//! Generous limits would hide an optimisation that makes a step too expensive. So the optimised build first runs within the process's
//! own limits. If it reaches one that the unoptimised build stays within, that is a difference too.

use crate::compare::pair::{Pair, Trial, does_more};
use crate::compare::report;
use crate::compare::values::Mismatch;
use crate::compare::verdict::{Skip, Verdict};
use pasc_vm::Program;
use pasc_vm::error::ErrorCode;
use pasc_vm::extension::observer;
use pasc_vm::limits::Limits;
use pasc_vm::process::trial::{self, Answers};
use pasc_vm::process::{Input, Options};
use pasc_vm::program::HandlerId;
use pasc_vm::verify::Verified;
use std::collections::BTreeMap;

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
    pub(crate) fn optimised(self) -> &'p Program {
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

/// Which limits the builds of a pair have.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Room {
    /// Both have those of the process.
    Own,
    /// Only the unoptimised build has generous ones.
    Mixed,
    Generous,
}

/// Compares the builds for one process.
pub struct Comparison<'p> {
    builds: Builds<'p>,
    own_limits: Limits,
    /// The options of the process, with generous limits.
    options: Options,
    /// The pairs by their limits, and by whether their answers are fixed. Each is started when it is needed.
    pairs: BTreeMap<(Room, bool), Pair>,
    work: u64,
}

/// A trial, and the limit that each build reached in it.
type Outcome = (Trial, [Option<ErrorCode>; 2]);

impl<'p> Comparison<'p> {
    /// A comparison for a process with these options.
    pub fn new(builds: Builds<'p>, options: &Options) -> Comparison<'p> {
        let own_limits = options.limits;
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
            own_limits,
            options,
            pairs: BTreeMap::new(),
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
            self.pairs.clear();
        }
        let (mut trial, [reached, _]) = self.run(Room::Mixed, Answers::Real, state, step);
        if let Some(limit) = reached
            && self.is_reached_only_when_optimised(state, step)
        {
            let texts = [
                format!("runtime error {}: {limit}", limit.code()),
                "none".to_owned(),
            ];
            return self.differs(step, &[Mismatch::whole("the limit that is reached", texts)]);
        }
        if reached.is_some() || matches!(trial, Trial::Differs(_)) {
            trial = self.run(Room::Generous, Answers::Real, state, step).0;
        }
        let found = match trial {
            Trial::Same => return Verdict::Same,
            Trial::Exhausted => return Verdict::Skipped(Skip::Limit),
            Trial::Differs(found) => found,
        };
        match self.run(Room::Generous, Answers::Fixed, state, step).0 {
            Trial::Same => Verdict::Skipped(Skip::Layout),
            Trial::Exhausted => Verdict::Skipped(Skip::Limit),
            Trial::Differs(_) => self.differs(step, &found),
        }
    }

    fn is_reached_only_when_optimised(&mut self, state: &[u64], step: Step) -> bool {
        !does_more(self.builds.optimised())
            && [Answers::Real, Answers::Fixed].into_iter().all(|answers| {
                matches!(self.run(Room::Own, answers, state, step).1, [Some(_), None])
            })
    }

    fn differs(&self, step: Step, found: &[Mismatch]) -> Verdict {
        let step = report::step(self.builds.optimised(), step);
        Verdict::Differs(report::text(&step, found))
    }

    /// What the steps so far have cost, in a unit that takes about as long as an instruction.
    pub(crate) fn work(&self) -> u64 {
        self.work
    }

    pub(crate) fn forget_work(&mut self) {
        self.work = 0;
    }

    fn start(&self, room: Room, answers: Answers) -> Option<Pair> {
        let mut generous = self.options.clone();
        let mut own = self.options.clone();
        own.limits = self.own_limits;
        if answers == Answers::Fixed {
            // A state that is nearly full may have room for the layout of only one build.
            raise(&mut generous.limits, "state_words", 2);
        }
        let options = match room {
            Room::Own => [&own, &own],
            Room::Mixed => [&own, &generous],
            Room::Generous => [&generous, &generous],
        };
        Pair::start(self.builds, options, answers)
    }

    fn run(&mut self, room: Room, answers: Answers, state: &[u64], step: Step) -> Outcome {
        let key = (room, answers == Answers::Fixed);
        let Some(mut pair) = self
            .pairs
            .remove(&key)
            .or_else(|| self.start(room, answers))
        else {
            return (Trial::Exhausted, [None; 2]);
        };
        // Only the process itself prints its `debug` values.
        let (trial, _) =
            observer::collect(|| pair.run(self.builds.optimised(), state, step, &mut self.work));
        let reached = pair.reached;
        // A pair that is dropped frees its memory.
        if !pair.is_short_of_memory() {
            self.pairs.insert(key, pair);
        }
        match trial {
            // An `attempt` has caught a limit.
            Trial::Differs(_) if reached[1].is_some() => (Trial::Exhausted, reached),
            trial => (trial, reached),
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
