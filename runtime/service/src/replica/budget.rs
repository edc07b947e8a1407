//! Keeps one kind of work from starving the others, and a program from sending more than its receivers can hold.
//!
//! Each kind of work has a budget of fuel in each slot. The budget is checked only between handlers, so it never makes a handler
//! fail. All members use the same fuel, and so defer the same work.
//!
//! A reliable mailbox, or the program's queue of messages to itself, can be full. While any is, the host first tries each handler
//! without any effect. A handler that would send to a full receiver does not run at all.

use super::turn::for_gateway;
use super::{DAMAGED, Turn, derive};
use crate::error::{Error, is_local};
use crate::module;
use crate::protocol::{Decode, Encode, PascDeferred, PascRun, PascTicket};
use pasc_host::guard::{Damaged, Guarded};
use pasc_host::machine::End;
use pasc_host::timers::Timers;
use pasc_vm::Value;
use pasc_vm::error::ErrorCode;
use pasc_vm::frame::{Frame, HEADER_BYTES};
use pasc_vm::process::{Input, Outputs};
use std::hint::black_box;

#[derive(Clone, Copy)]
pub(super) enum Work {
    Timers,
    /// Each gateway's batch in a slot has a budget of its own.
    Calls,
    OwnMessages,
}

/// The destination of a frame that may lack its CRC.
fn destination(frame: &[u8]) -> Option<&[u8]> {
    let (&[.., sender, destination, _, _], rest) = frame.split_first_chunk::<HEADER_BYTES>()?;
    rest.get(sender.into()..)?.get(..destination.into())
}

impl Turn<'_> {
    /// Counts the fuel of the handler that has just ended, and returns it.
    pub(super) fn spend(&mut self, work: Work, end: &Option<End>) -> Result<u64, Error> {
        let used = [0, 1].map(|side| {
            let limit = self.replica.limits[side].instructions;
            let used = match end {
                Some(End::Failed(error)) if error.code == ErrorCode::OutOfFuel => limit,
                Some(End::Refused(_)) => 0,
                _ => limit.saturating_sub(self.machine.fuel_left(side)),
            };
            self.spent[side][work as usize] += used;
            used
        });
        Ok((used[0] == used[1])
            .then_some(used[0])
            .ok_or(Damaged("the fuel of a handler"))?)
    }

    pub(super) fn renew_budget(&mut self, work: Work) {
        self.spent.iter_mut().for_each(|it| it[work as usize] = 0);
    }

    pub(super) fn is_spent(&self, work: Work) -> Result<bool, Error> {
        match black_box(&self.spent).map(|it| it[work as usize]) {
            [first, second] if first == second => Ok(first >= self.settings().rules().fuel_budget),
            _ => Err(Damaged("the fuel of a handler").into()),
        }
    }

    /// Gives calls back to the gateway. `costly` is the fingerprint of the call that has used up the fuel.
    pub(super) fn deferral(&self, costly: u64, entries: &[u8]) -> Option<Vec<u8>> {
        for_gateway(&PascDeferred {
            is_write: self.commits,
            costly,
            entries,
        })
    }

    /// Defers the call of a `PascRun`.
    pub(super) fn defer_ticket(&mut self, request: &[u8]) -> Result<(), Error> {
        let (answers, deferral) = derive(request, |request| {
            let PascTicket { entry, gateway } =
                PascTicket::from_body(PascRun::from_body(request.body)?.ticket)?;
            Some((
                !gateway.is_empty(),
                self.deferral(entry.fingerprint, &entry.to_body())?,
            ))
        })?;
        if answers {
            self.emit(&deferral)
        } else {
            Ok(())
        }
    }

    pub(super) fn read_full_receivers(&mut self) -> Result<(), Error> {
        if self.commits && self.full_receivers.is_none() {
            let first = Guarded::new("the name of a mailbox", self.stored_full_receivers()?);
            if !first.unchecked().is_empty()
                && *first.unchecked() != self.stored_full_receivers()?
            {
                return Err(DAMAGED.into());
            }
            self.full_receivers = Some(first);
        }
        Ok(())
    }

    fn stored_full_receivers(&mut self) -> Result<Vec<String>, Error> {
        let text = |name| match name {
            Value::Text(name) => Some(name),
            _ => None,
        };
        Ok(module::list(self.machine, module::FULL_RECEIVERS)?
            .into_iter()
            .filter_map(text)
            .collect())
    }

    /// The first full receiver that the handler for this input would send to.
    pub(super) fn full_receiver(&mut self, input: &[u8]) -> Result<Option<String>, Error> {
        if self
            .full_receivers
            .as_ref()
            .map_or(Ok(true), |it| it.get().map(Vec::is_empty))?
        {
            return Ok(None);
        }
        // If the state is full, the real run would reclaim memory and try again, so the dry run must do the same.
        let mut end = self.dry_run(input)?;
        if super::room::is_full(&end) && self.reclaim(true)? {
            end = self.dry_run(input)?;
        }
        if let Some(End::Failed(error)) = &end
            && is_local(error)
        {
            return Err(Error::OutOfMemory);
        }
        let full = self.full_receivers.as_ref().ok_or(DAMAGED)?.get()?;
        let [first, second] = [0, 1].map(|side| {
            self.outputs_to_store(input, &end, side)
                .into_iter()
                .find_map(|it| {
                    full.iter()
                        .find(|name| destination(it) == Some(name.as_bytes()))
                })
        });
        Ok((first == second).then(|| first.cloned()).ok_or(DAMAGED)?)
    }

    /// Runs a handler without any effect. Returns `None` if it would have changed the state.
    pub(super) fn dry_run(&mut self, input: &[u8]) -> Result<Option<End>, Error> {
        let input = Input::new(self.machine.last_input().0 + 1, *self.time.get()?, input);
        match self.machine.query(input, &mut self.replica.last_results) {
            Some(End::Stopped(why)) => Err(Error::Trapped(why)),
            end => Ok(end),
        }
    }

    /// The messages of the last dry run that the module would have to store, as one lane has them. The first message to the sender needs
    /// no room: it is the reply to a call, or it takes the place of the message to `self` that is being handled.
    pub(super) fn outputs_to_store(
        &self,
        input: &[u8],
        end: &Option<End>,
        side: usize,
    ) -> Vec<&[u8]> {
        let mut outputs = match end {
            None => self.machine.unsent(side),
            Some(_) => Outputs::new(&self.replica.last_results.frames).collect(),
        };
        let mut sender = Frame::parse(input).ok().map(|it| it.sender.as_bytes());
        outputs.retain(|it| {
            !Timers::is_order(it)
                && sender
                    .take_if(|sender| destination(it) == Some(*sender))
                    .is_none()
        });
        outputs
    }
}
