//! Takes what a machine has made of an input. Each output has a CRC, and the state counts inputs and outputs.

use super::Side;
use crate::process::Machines;
use pasc_console::exit::Failed;
use pasc_host::guard::Damaged;
use pasc_host::timers::Timers;
use pasc_vm::error::Refusal;
use pasc_vm::frame::Frame;
use pasc_vm::process::Handled;
use pasc_vm::timer::Order;

const OUTPUT: Damaged = Damaged("an output");

impl Side<'_> {
    /// Takes the result of the proposed input; `None` stands for a runtime error.
    pub(in crate::run) fn take(&mut self, handled: Option<&Handled>) -> Result<(), Failed> {
        if !std::mem::take(&mut self.is_waiting) {
            return Err(Damaged("the order of the inputs").into());
        }
        let member = &mut self.members[self.input.process];
        let record = &self.input.record;
        match self.input.fired_until {
            // A service tries again. Waiting for the next input keeps a long gap from repeating the error endlessly.
            Some(until) if handled.is_none() && self.plan.job.is_service => {
                _ = member.timers.failed(&record.frame, until)
            }
            Some(_) => member.timers.succeeded(&record.frame),
            None => {}
        }
        match handled {
            None => member.did.failed += 1,
            Some(Handled::Unhandled(_)) => member.did.unhandled += 1,
            Some(Handled::Refused(refusal)) => {
                member.did.refused += 1;
                self.timeline.left_out.late_inputs +=
                    u64::from(*refusal == Refusal::Stale && record.time < self.timeline.now);
            }
            Some(Handled::Done { handler, outputs }) => {
                member.did.handled += 1;
                member.committed = record.ordinal;
                member.timers.fired(&record.frame);
                *member.ran.get_mut(handler.0 as usize).ok_or(OUTPUT)? += 1;
                for bytes in *outputs {
                    self.route(bytes)?;
                }
            }
        }
        Ok(())
    }

    /// Keeps a timer order, prints a message, and queues one that a process of this run will handle.
    fn route(&mut self, bytes: &[u8]) -> Result<(), Failed> {
        let sender = &mut self.members[self.input.process];
        sender.outputs += 1;
        if Timers::is_order(bytes) {
            // The check comes last, so that it covers the copy.
            sender.timers.take(bytes);
            Order::parse(bytes).map_err(|_| OUTPUT)?;
            return Ok(());
        }
        sender.did.sent += 1;
        let frame = Frame::parse(bytes).map_err(|_| OUTPUT)?;
        let is_service = self.plan.job.is_service;
        let receiver = self
            .members
            .iter()
            .position(|member| member.whose.own == frame.destination);
        if !is_service || receiver != Some(self.input.process) {
            self.print_message(&frame, bytes)?;
        }
        match receiver {
            Some(receiver) if is_service || self.members.len() > 1 => {
                self.queue.push_back((receiver, bytes.to_vec()))
            }
            Some(_) => self.timeline.left_out.own_messages += 1,
            None => {}
        }
        Ok(())
    }

    /// Checks that the machine has committed exactly the inputs that this side thinks, and that the side has got all their outputs.
    pub(in crate::run) fn check_counts(&self, machines: &mut Machines) -> Result<(), Failed> {
        let member = &self.members[self.input.process];
        if machines[self.input.process].last_input_and_outputs()
            != (member.committed, member.outputs)
        {
            return Err(Damaged("a count of inputs or outputs").into());
        }
        Ok(())
    }

    /// After a trap, the process of the last input loses all further ones.
    pub(in crate::run) fn stop_process(&mut self) {
        self.is_waiting = false;
        self.has_failed = true;
        self.members[self.input.process].has_stopped = true;
    }
}
