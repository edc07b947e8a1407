//! Which instructions each input executes, and what the machine does around them.

use pasc_console::exit::{Code, Failed};
use pasc_traces::Record;
use pasc_vm::Program;
use pasc_vm::process::Options;
use pasc_vm_probed as probed;
use probed::probe::session;
use probed::probe::{Group, Judged, Machine, Observer};
use probed::process::{Input, Mode};
use std::collections::HashMap;
use std::rc::Rc;

/// Sites within an instruction, or within a phase.
const INNER: [&str; 8] = [
    "fetched",
    "checkpoint",
    "advance",
    "read",
    "write",
    "grown",
    "scratch",
    "frame checked",
];

/// What the machine was at.
#[derive(Clone, Copy, PartialEq, Eq, Hash, PartialOrd, Ord, Debug)]
pub(crate) enum At {
    /// Around the instructions: the phase.
    Phase(&'static str),
    /// The instruction at this position, in either lane.
    Instruction(u32),
}

/// All the work that one input does at one place.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Step {
    /// The index of the handler that the work is for; 0 for a phase.
    pub(crate) handler: usize,
    pub(crate) at: At,
    /// How often the input came here.
    pub(crate) visits: u64,
    /// How much work it was: what it wrote and touched.
    pub(crate) weight: u64,
}

/// Adds up the work of one input while it runs, so that memory does not grow with the instructions.
struct Counter {
    /// For each position in the code, the handler whose body or guard holds it.
    owners: Rc<[Option<usize>]>,
    /// The handler whose code each lane was last in: functions run for it.
    handlers: [usize; 2],
    steps: Vec<Step>,
    indices: HashMap<(usize, At), usize>,
    /// The index of the step that is under way.
    current: Option<usize>,
}

impl Counter {
    fn new(owners: Rc<[Option<usize>]>) -> Counter {
        Counter {
            owners,
            handlers: [0; 2],
            steps: Vec::new(),
            indices: HashMap::new(),
            current: None,
        }
    }

    fn enter(&mut self, handler: usize, at: At) {
        let index = *self.indices.entry((handler, at)).or_insert_with(|| {
            self.steps.push(Step {
                handler,
                at,
                visits: 0,
                weight: 0,
            });
            self.steps.len() - 1
        });
        self.steps[index].visits += 1;
        self.current = Some(index);
    }
}

impl Observer for Counter {
    fn point(
        &mut self,
        site: &'static str,
        position: Option<(u8, u32)>,
        _: &mut dyn FnMut() -> Vec<Group>,
    ) {
        match position {
            Some((lane, position)) => {
                let owner = self.owners.get(position as usize).copied().flatten();
                let last = &mut self.handlers[usize::from(lane) % 2];
                *last = owner.unwrap_or(*last);
                let handler = *last;
                self.enter(handler, At::Instruction(position));
            }
            None if INNER.contains(&site) && self.current.is_some() => {}
            None => self.enter(0, At::Phase(site)),
        }
        self.touch(1);
    }

    fn touch(&mut self, words: u64) {
        if let Some(index) = self.current {
            self.steps[index].weight += words;
        }
    }
}

/// See [`Counter::owners`].
fn owners(program: &Program) -> Rc<[Option<usize>]> {
    let mut owners = vec![None; program.code.len()];
    for (index, handler) in program.handlers.iter().enumerate() {
        for region in handler.guard.into_iter().chain([handler.body]) {
            owners[region.start.0 as usize..region.end.0 as usize].fill(Some(index));
        }
    }
    owners.into()
}

/// Hands over the steps of each input, with its index. The program must be verified.
pub(crate) fn count<M: Mode>(
    program: &Program,
    options: &Options,
    inputs: &[Record],
    take: &mut dyn FnMut(usize, &[Step]),
) -> Result<(), Failed> {
    let owners = owners(program);
    let (program, options) = probed_of(program, options).map_err(broken)?;
    let started = Machine::<M>::start(&program, &options);
    let mut machine = started.map_err(|error| broken(error.to_string()))?;
    for (index, given) in inputs.iter().enumerate() {
        let input = Input {
            ordinal: given.ordinal,
            time: given.time,
            frame: &given.frame,
            crc: given.crc,
        };
        let counter = Counter::new(owners.clone());
        let (counter, end) = session::observe(counter, || machine.handle(&input));
        if let Judged::Trap(trap) = end {
            return Err(broken(trap.to_string()));
        }
        take(index, &counter.steps);
    }
    Ok(())
}

fn broken(why: String) -> Failed {
    let text = format!("the machine of fault injection does not run the program: {why}");
    Failed::new(Code::Undecided, text)
}

/// Program and options for the machine of fault injection, which has types of its own.
fn probed_of(
    program: &Program,
    options: &Options,
) -> Result<(probed::Program, probed::process::Options), String> {
    let bytes = pasc_vm::file::write(program).map_err(|error| error.to_string())?;
    let program = probed::file::read(&bytes).map_err(|error| error.to_string())?;
    let mut own = probed::process::Options::reproducible(&options.own_address);
    for (name, value) in &options.params {
        let value = serde_json::to_value(value).and_then(serde_json::from_value);
        own.params
            .push((name.clone(), value.map_err(|error| error.to_string())?));
    }
    own.hash_key = options.hash_key;
    own.random_seed = options.random_seed;
    for (name, _, _, _) in probed::limits::Limits::TABLE {
        let value = options.limits.get(name).unwrap_or(1);
        own.limits.set(name, value)?;
    }
    Ok((program, own))
}
