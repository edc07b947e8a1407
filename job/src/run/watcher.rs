//! The one way for a tool to follow a run, or to interfere with it.

use super::side::Side;
use super::{World, agreed};
use crate::describe::plan::Delivery;
use crate::run::machine::{Machines, Process};
use crate::schedule::Schedule;
use pasc_console::exit::{Code, Failed};
use pasc_host::guard::Damaged;
use pasc_host::sides::on_second_core;
use pasc_traces::Record;
use pasc_traces::phrase::Phrase;
use pasc_vm::error::{Refusal, RuntimeError};
use pasc_vm::process::{Failure, Handled};

/// Why an input that has a handler has committed nothing.
pub enum Rejection {
    Refused(Refusal),
    Failed(Box<RuntimeError>),
}

/// What a run has to expect from its watcher.
#[derive(Clone, Copy, Default)]
pub struct Role {
    /// It needs to see each input, so the run has no batches.
    pub follows_inputs: bool,

    /// It can fail the run without the sides.
    pub can_fail: bool,
    /// It compares the whole run, whatever becomes of stdout, and checks the invariants itself.
    pub is_test: bool,
    /// It prints an answer instead of the outputs.
    pub is_question: bool,
    /// Whether the run ends with its notes and counts even if it succeeds.
    pub shows_counts: bool,
    /// Whether Ctrl-C lets the run print what it has.
    pub defers_interrupt: bool,
}

/// The methods come in the order in which a run calls them.
pub trait Watcher<'a> {
    fn role(&self) -> Role;

    fn begin(&mut self, _world: &mut World<'a>) -> Result<(), Failed> {
        Ok(())
    }

    fn before_input(&mut self, _world: &mut World<'a>) -> Result<(), Failed> {
        Ok(())
    }

    /// Gives the present input to its machine.
    fn run<'m>(
        &mut self,
        schedule: &Schedule,
        machine: &'m mut Process<'a>,
    ) -> Result<Handled<'m>, Failure>;

    /// The handler has ended, in whatever way, and its outputs have not left yet.
    fn after_handler(&mut self, _world: &mut World<'a>) -> Result<(), Failed> {
        Ok(())
    }

    /// Whether a rejection is expected, and so no doubt.
    fn expects(&mut self, _schedule: &Schedule, _rejection: &Rejection) -> Result<bool, Failed> {
        Ok(false)
    }

    /// Takes each side's copy of a frame, if the plan withholds the outputs.
    fn output(&mut self, _schedule: &Schedule, _frames: [&[u8]; 2]) -> Result<(), Failed> {
        Ok(())
    }

    /// Can end the run with [`World::stop_early`].
    fn after_input(&mut self, _world: &mut World<'a>) -> Result<(), Failed> {
        Ok(())
    }

    /// The last input has run.
    fn end(&mut self, _world: &mut World<'a>) -> Result<(), Failed> {
        Ok(())
    }

    /// Gives the verdict, even on a run that has failed. `is_whole` says whether the sides have reached their end without a failure.
    fn finish(&mut self, _world: &mut World<'a>, _is_whole: bool, _failures: &mut Vec<Failed>) {}

    /// Can say notes. Returns what to add to the line of counts.
    fn summary(&self) -> String {
        String::new()
    }
}

/// What a watcher can see and do.
impl<'a> World<'a> {
    pub fn schedule(&self) -> &Schedule<'a> {
        &self.sides[0].schedule
    }

    /// The schedule of each side. In `plain` mode, both are the same.
    pub(crate) fn schedules(&self) -> [&Schedule<'a>; 2] {
        self.first_and_last().map(|side| &side.schedule)
    }

    pub fn parts(&mut self) -> (&Schedule<'a>, &mut Machines<'a>) {
        (&self.sides[0].schedule, &mut self.machines)
    }

    /// Computes something on each side, and returns the result on which they agree.
    pub fn agree_on<T: PartialEq + Send>(
        &mut self,
        name: &'static str,
        mut compute: impl FnMut(&Schedule<'a>, &mut Machines<'a>) -> Result<T, Failed> + Send,
    ) -> Result<T, Failed> {
        agreed(&mut self.sides, name, |side| {
            compute(&side.schedule, &mut self.machines)
        })
    }

    /// Computes something on the second side, or on the only one.
    pub fn on_last_side<T: Send>(&mut self, compute: impl FnOnce(&Schedule<'a>) -> T + Send) -> T {
        let last = self.sides.len() - 1;
        let side = &mut self.sides[last];
        on_second_core(move || {
            // Only a unique borrow of a side can go to another thread.
            let side: &mut Side = side;
            compute(&side.schedule)
        })
    }

    /// Changes the present input, as if its file had it so.
    pub fn change_input(&mut self, change: impl Fn(&mut Record)) {
        for side in &mut self.sides {
            change(&mut side.schedule.input.record);
        }
    }

    /// Prints the answer to a question, which only one side has made.
    pub fn print(&self, text: &str) -> Result<(), Failed> {
        if self
            .sides
            .iter()
            .any(|side| side.schedule.plan.delivery != Delivery::Withhold)
        {
            return Err(Damaged("an output").into());
        }
        self.out.lock().write(text.as_bytes())
    }

    /// No later input can matter.
    pub fn stop_early(&mut self) {
        self.is_answered = true;
    }

    /// The errors that the run has reported were all expected.
    pub fn forgive_errors(&mut self) {
        self.code = Code::Done;
    }

    /// A failure that the watcher has found in the state.
    pub fn violated(&mut self, text: impl Into<Phrase>) -> Failed {
        for side in &mut self.sides {
            side.schedule.has_failed = true;
        }
        Failed::new(self.code.max(Code::Found), text)
    }
}
