//! Keeps one kind of work from starving the others, and a program from sending more than its receivers can hold.
//!
//! Each kind of work has a budget of fuel in each slot. The budget is checked only between handlers, so it never makes a handler
//! fail. All members use the same fuel, and so defer the same work.
//!
//! A reliable mailbox, or the program's queue of messages to itself, can be full. While any is, the host first tries each handler
//! without any effect. A handler that would send to a full receiver does not run at all.

use super::pass::Ended;
use super::{DAMAGED, Turn};
use crate::service::error::{Error, is_local};
use crate::service::module;
use crate::service::protocol::PascDeferred;
use pasc_host::compact::RESIDUE;
use pasc_host::machine::Machine;
use pasc_host::timers::Timers;
use pasc_vm::error::ErrorCode;
use pasc_vm::frame::{Frame, HEADER_BYTES};

#[derive(Clone, Copy)]
pub(super) enum Work {
    Timers,
    /// Each gateway's batch in a slot has a budget of its own.
    Calls,
    OwnMessages,
}

/// The destination of a frame that may lack its CRC.
pub(super) fn destination(frame: &[u8]) -> Option<&[u8]> {
    let (&[.., sender, destination, _, _], rest) = frame.split_first_chunk::<HEADER_BYTES>()?;
    rest.get(sender.into()..)?.get(..destination.into())
}

/// A message that a dry run would send.
pub(super) struct Unsent {
    destination: Vec<u8>,
    pub(super) bytes: usize,
}

fn messages_among<'f>(outputs: impl IntoIterator<Item = &'f [u8]>) -> Vec<Unsent> {
    let messages = outputs.into_iter().filter(|it| !Timers::is_order(it));
    Vec::from_iter(messages.map(|frame| Unsent {
        destination: destination(frame).unwrap_or_default().to_vec(),
        bytes: frame.len(),
    }))
}

impl Turn<'_> {
    /// Counts the fuel of the handler that has just ended, and returns it.
    pub(super) fn spend(&mut self, work: Work, ended: &Ended) -> u64 {
        let limit = self.settings().limits.instructions;
        let used = match ended {
            Ended::Failed(it) if it.error.code == ErrorCode::OutOfFuel => limit,
            Ended::Refused => 0,
            _ => limit.saturating_sub(self.pass.fuel_left()),
        };
        self.spent[work as usize] += used;
        used
    }

    pub(super) fn renew_budget(&mut self, work: Work) {
        self.spent[work as usize] = 0;
    }

    pub(super) fn is_spent(&self, work: Work) -> bool {
        self.spent[work as usize] >= self.settings().rules().fuel_budget
    }

    /// Gives calls back to the gateway. `costly` is the fingerprint of the call that has used up the fuel.
    pub(super) fn defer(&mut self, costly: u64, entries: &[u8]) -> Result<(), Error> {
        debug_assert!(!entries.is_empty(), "there is no call to give back");
        self.send_to_gateway(&PascDeferred {
            is_write: self.commits,
            costly,
            entries,
        })
    }

    pub(super) fn read_full_receivers(&mut self) -> Result<(), Error> {
        if self.commits && self.full_receivers.is_none() {
            let read = |machine: &mut Machine, _: &_| module::full_receivers(machine);
            self.full_receivers = Some(self.pass.read(&"full", read)?);
        }
        Ok(())
    }

    /// The first full receiver that the handler for this input would send to.
    pub(super) fn full_receiver(&mut self, input: &[u8]) -> Result<Option<String>, Error> {
        debug_assert!(
            !self.commits || self.full_receivers.is_some(),
            "the full receivers have not been read since the module ran"
        );
        if self.full_receivers.as_ref().is_none_or(Vec::is_empty) {
            return Ok(None);
        }
        // If the state is full, the real run would reclaim memory and try again, so the dry run must do the same.
        let mut ended = self.dry_run(input)?;
        if super::room::is_full(&ended) && self.reclaim(true)? {
            ended = self.dry_run(input)?;
        }
        if matches!(&ended, Ended::Failed(it) if is_local(&it.error)) {
            return Err(Error::OutOfMemory);
        }
        let messages = self.outputs_to_store(input, &ended)?;
        let full = self.full_receivers.as_deref().unwrap_or_default();
        let receiver = |it: &Unsent| full.iter().find(|name| name.as_bytes() == it.destination);
        Ok(messages.iter().find_map(receiver).cloned())
    }

    /// Runs a handler without any effect.
    pub(super) fn dry_run(&mut self, input: &[u8]) -> Result<Ended, Error> {
        self.pass.run(input, self.time, false)
    }

    /// The messages of the last dry run that the module would have to store. The first message to the sender needs no room: it is the
    /// reply to a call, or it takes the place of the message to `self` that is being handled.
    pub(super) fn outputs_to_store(
        &mut self,
        input: &[u8],
        ended: &Ended,
    ) -> Result<Vec<Unsent>, Error> {
        let mut messages = match ended {
            Ended::WouldChange => self.pass.ask(&"unsent", |machine, _| {
                Ok([0, 1].map(|side| messages_among(machine.unsent(side))))
            })?,
            Ended::Completed { outputs, .. } => {
                let frames = Vec::from_iter(self.pass.outputs(outputs.clone()));
                if frames.iter().any(|it| crc32fast::hash(it) != RESIDUE) {
                    return Err(DAMAGED.into());
                }
                messages_among(frames)
            }
            _ => Vec::new(),
        };
        let mut sender = Frame::parse(input).ok().map(|it| it.sender.as_bytes());
        messages.retain(|it| sender.take_if(|sender| it.destination == *sender).is_none());
        Ok(messages)
    }
}
