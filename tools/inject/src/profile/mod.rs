//! Instructions and time by handler, source line and opcode, as tables and as a flame graph.
//!
//! Instructions are counted on the probed machine, which stops before each one and executes the same instructions
//! as the shipped machine. Time is measured for each message on the shipped machine, and divided within the message
//! by how much each step writes and touches. The parts add up to exactly the whole.

mod count;
mod flame;
mod shares;
mod table;
mod time;

pub use flame::By;

use crate::injector::worker::in_mode;
use pasc_console::exit::Failed;
use pasc_host::config::ModeName;
use pasc_job::run::machine::Subject;
use pasc_vm::Program;
use pasc_vm::{Hardened, Plain};

/// The profile of a program on one trace.
pub struct Profile<'p> {
    program: &'p Program,
    shares: shares::Shares,
    inputs: usize,
}

impl<'p> Profile<'p> {
    /// Runs the inputs several times. The first `skipped` of them only prepare the state.
    pub fn measure(
        subject: &'p Subject,
        inputs: &[pasc_traces::Record],
        mode: ModeName,
        skipped: usize,
    ) -> Result<Self, Failed> {
        let Subject {
            program, options, ..
        } = subject;
        if inputs.len() <= skipped {
            return Err(Failed::io("the trace has no inputs to profile"));
        }
        let times = match mode {
            ModeName::Plain => time::measure::<Plain>(program, options, inputs)?,
            ModeName::Hardened => time::measure::<Hardened>(program, options, inputs)?,
        };
        let mut adding = shares::Adding::new(program);
        let add = &mut |index: usize, steps: &[count::Step]| {
            if index >= skipped {
                adding.add(steps, times[index]);
            }
        };
        in_mode!(mode, M => count::count::<M>(program, options, inputs, add))?;
        Ok(Profile {
            program,
            shares: adding.finish(),
            inputs: inputs.len() - skipped,
        })
    }

    /// Tables for people, with the `top` lines, opcodes and phases.
    pub fn tables(&self, top: usize) -> String {
        table::tables(self.program, &self.shares, self.inputs, top)
    }

    /// All rows as one JSON object.
    pub fn json(&self) -> String {
        table::json(self.program, &self.shares, self.inputs)
    }

    /// A flame graph as SVG.
    pub fn flame_graph(&self, by: By) -> std::io::Result<Vec<u8>> {
        flame::draw(self.program, &self.shares, by)
    }
}
