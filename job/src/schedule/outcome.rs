//! Takes what a machine has made of an input. Each output has a CRC, and the state counts inputs and outputs.

use super::Schedule;
use crate::run::machine::{Machines, Process, ended};
use pasc_console::exit::Failed;
use pasc_host::guard::Damaged;
use pasc_host::timers::Timers;
use pasc_traces::Record;
use pasc_traces::Whose;
use pasc_traces::doubt::Cause;
use pasc_traces::phrase;
use pasc_traces::phrase::setting;
use pasc_vm::error::ErrorCode;
use pasc_vm::frame::Frame;
use pasc_vm::process::{Batch, End, Handled};
use pasc_vm::program::HandlerKind;
use pasc_vm::timer::Order;

const OUTPUT: Damaged = Damaged("an output");

impl<'a> Schedule<'a> {
    /// Takes the result of the proposed input, or the code of its runtime error. `emit` gets each message that is an output of the run.
    /// Both sides get the same CRC for an output, and often the same bytes, so each verifies it.
    #[inline(always)]
    pub(crate) fn take(
        &mut self,
        handled: Result<&Handled, ErrorCode>,
        mut emit: impl FnMut(Whose<'a>, &Frame, &[u8]) -> Result<(), Failed>,
    ) -> Result<(), Failed> {
        if !std::mem::take(&mut self.is_waiting) {
            return Err(Damaged("the order of the inputs").into());
        }
        let member = &mut self.members[self.input.process];
        let record = &self.input.record;
        match self.input.fired_until {
            // A report would reach its limit again after every later record.
            Some(_)
                if handled.is_err_and(ErrorCode::is_limit) && self.plan.reading.is_foreign() => {}
            // The timer is tried again, as in a service. Waiting for the next input keeps a long gap from repeating the error endlessly.
            Some(until) if handled.is_err() => _ = member.timers.failed(&record.frame, until),
            Some(_) => member.timers.succeeded(&record.frame),
            None => {}
        }
        match handled {
            Err(_) => member.did.failed += 1,
            Ok(Handled::Unhandled(kind)) => {
                member.did.unhandled += 1;
                self.check_clock(*kind);
                self.check_handlers(*kind);
            }
            Ok(Handled::Refused(_)) => member.did.refused += 1,
            Ok(Handled::Done { handler, outputs }) => {
                member.did.handled += 1;
                member.committed = record.ordinal;
                if self.input.is_record && Timers::is_order(&record.frame) {
                    member.timers.fired(&record.frame);
                }
                *member.ran.get_mut(handler.0 as usize).ok_or(OUTPUT)? += 1;
                let kind = member.whose.program.handlers[handler.0 as usize].kind;
                self.check_clock(kind);
                for bytes in *outputs {
                    self.route(bytes, &mut emit)?;
                }
                if self.counts.consequences == 1 && self.is_report() {
                    self.reported = self.queue.len() as u64;
                }
            }
        }
        Ok(())
    }

    #[inline]
    fn check_clock(&mut self, kind: HandlerKind) {
        let readers = &mut self.members[self.input.process].clock_readers;
        if readers.contains(&kind) {
            readers.clear();
            self.doubt_clock();
        }
    }

    #[cold]
    fn doubt_clock(&mut self) {
        let doubt = self.doubt(
            Cause::NoTime,
            "the program reads `now`, but no input has a time",
        );
        let advice = phrase!("name its column with {}", setting("time-field", "COLUMN"));
        self.raise(doubt.with_advice(advice));
    }

    /// A false guard is a filter, but a message without any handler is lost.
    #[inline(never)]
    fn check_handlers(&mut self, kind: HandlerKind) {
        let program = self.whose().program;
        if let HandlerKind::Message(message) = kind
            && program.handlers.iter().all(|handler| handler.kind != kind)
        {
            let cause = if self.input.is_record {
                Cause::NoHandler
            } else {
                Cause::Undelivered
            };
            let name = program.message_name(message);
            let doubt = self.doubt(cause, format!("the program has no handler for `{name}`"));
            self.raise(doubt.with_advice(format!("add `on {name}`")));
        }
    }

    /// Keeps a timer order, emits a message, and queues one that a process of this run will handle.
    #[inline(never)]
    fn route(
        &mut self,
        bytes: &[u8],
        emit: &mut impl FnMut(Whose<'a>, &Frame, &[u8]) -> Result<(), Failed>,
    ) -> Result<(), Failed> {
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
        let receiver = self
            .members
            .iter()
            .position(|member| member.whose.own == frame.destination);
        let is_own = receiver == Some(self.input.process);
        let is_left_to_trace = is_own && !self.is_ending() && self.recorded().own_messages;
        if !is_own || is_left_to_trace {
            emit(self.whose(), &frame, bytes)?;
        }
        self.undelivered += i64::from(is_left_to_trace);
        if let Some(receiver) = receiver.filter(|_| !is_left_to_trace) {
            self.queue.push_back((receiver, bytes.to_vec()));
        }
        Ok(())
    }

    /// Raises a doubt about a known record, unless its handler would neither change nor send anything.
    #[cold]
    pub(crate) fn try_known(
        &mut self,
        process: usize,
        machine: &mut Process,
    ) -> Result<(), Failed> {
        self.must_try = false;
        let ordinal = self.members[process].committed + 1;
        self.next.seal();
        let record = Record::new(ordinal, self.timeline.now, self.next.frame.clone());
        let mut batch = Batch::default();
        let end = machine.vm.query(&record.input(), &mut batch);
        let end = end.map_err(|failure| ended(&self.feed.place(), &failure))?;
        if !matches!(end, Some(End::Handled(_) | End::Unhandled(_))) || !batch.frames.is_empty() {
            let doubt = self.feed.overlap(process, &record);
            self.feed
                .doubts
                .push_back(doubt.ok_or(Damaged("an input"))?);
        }
        Ok(())
    }

    /// Checks that the machine has committed exactly the inputs that this schedule thinks, and that the schedule has got all their outputs.
    pub(crate) fn check_counts(
        &self,
        process: usize,
        machines: &mut Machines,
    ) -> Result<(), Failed> {
        let member = &self.members[process];
        let vm = &mut machines[process].vm;
        if (vm.last_input().0, vm.sent()) != (member.committed, member.outputs) {
            return Err(Damaged("a count of inputs or outputs").into());
        }
        Ok(())
    }

    /// After a trap, the process of the last input loses all further ones.
    pub(crate) fn stop_process(&mut self) {
        self.is_waiting = false;
        self.has_failed = true;
        self.members[self.input.process].has_stopped = true;
    }
}
