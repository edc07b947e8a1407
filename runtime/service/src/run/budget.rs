//! Keeps one kind of work from starving the others, and a program from sending more than its receivers can hold.
//!
//! Fuel is checked only between handlers, so it never makes one fail. All members use the same fuel, and so defer the same work.

use super::{DAMAGED, Stop, Turn, derive, is_local};
use crate::body::{Fingerprint, Reader, Writer, fingerprint};
use crate::entry::Entry;
use pasc_host::guard::{Damaged, Guarded};
use pasc_host::machine::End;
use pasc_host::revision::Revision;
use pasc_host::timers::Timers;
use pasc_vm::Value;
use pasc_vm::error::ErrorCode;
use pasc_vm::frame::{Frame, HEADER_BYTES};
use pasc_vm::process::{Input, Outputs};
use pasc_vm::types::Type::{Bool, Bytes, Int};
use std::hint::black_box;

/// The fuel for each kind of work in one entry of the log. Another value needs a new revision.
const BUDGET: u64 = 10_000_000;

// `servers/paxos/service/batches.pasc` declares it.
static DEFERRED: Fingerprint = Fingerprint::new(|| {
    fingerprint(
        "PascDeferred",
        &[("is_write", Bool), ("costly", Int), ("entries", Bytes)],
    )
});

#[derive(Clone, Copy)]
pub(super) enum Work {
    Timers,
    /// Those of one member's batch.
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
    pub(super) fn spend(&mut self, work: Work, end: &Option<End>) -> Result<u64, Stop> {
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

    pub(super) fn renew(&mut self, work: Work) {
        self.spent.iter_mut().for_each(|it| it[work as usize] = 0);
    }

    pub(super) fn is_spent(&self, work: Work) -> Result<bool, Stop> {
        match black_box(&self.spent).map(|it| it[work as usize]) {
            [first, second] if first == second => {
                Ok(first >= BUDGET && self.names().revision >= Revision::Batches)
            }
            _ => Err(Damaged("the fuel of a handler").into()),
        }
    }

    /// Gives calls back to the gateway. `costly` is the fingerprint of the one that has used the fuel up.
    pub(super) fn deferral(&self, costly: u64, entries: &[u8]) -> Option<Vec<u8>> {
        Turn::for_gateway(
            DEFERRED.get(),
            &Writer::default()
                .flag(self.commits)
                .int(costly)
                .bytes(entries),
        )
    }

    /// Defers the call of a `PascRun`.
    pub(super) fn defer_ticket(&mut self, request: &[u8]) -> Result<(), Stop> {
        let (answers, deferral) = derive(request, |request| {
            let mut ticket = Reader(Reader(request.body).bytes()?);
            let entry = Entry::read(&mut ticket)?;
            Some((
                !ticket.short_bytes()?.is_empty(),
                self.deferral(entry.fingerprint, &entry.write(Writer::default()).0)?,
            ))
        })?;
        if answers {
            self.emit(&deferral)
        } else {
            Ok(())
        }
    }

    pub(super) fn read_full_receivers(&mut self) -> Result<(), Stop> {
        if self.commits && self.full.is_none() {
            let first = Guarded::new("the name of a mailbox", self.full_receivers()?);
            if !first.unchecked().is_empty() && *first.unchecked() != self.full_receivers()? {
                return Err(DAMAGED.into());
            }
            self.full = Some(first);
        }
        Ok(())
    }

    fn full_receivers(&mut self) -> Result<Vec<String>, Stop> {
        let Some(Value::List(names)) = self.machine.variable("pasc_full")? else {
            return Ok(Vec::new());
        };
        Ok(names
            .into_iter()
            .filter_map(|it| {
                if let Value::Text(name) = it {
                    Some(name)
                } else {
                    None
                }
            })
            .collect())
    }

    /// While any receiver is full, tries a handler out, and returns the first such receiver that it would send to.
    pub(super) fn full_receiver(&mut self, input: &[u8]) -> Result<Option<String>, Stop> {
        if self
            .full
            .as_ref()
            .map_or(Ok(true), |it| it.get().map(Vec::is_empty))?
        {
            return Ok(None);
        }
        // Without room, the real run would reclaim memory and try again, so the trial must get that far too.
        let mut end = self.try_out(input)?;
        if super::room::is_full(&end) && self.reclaim(true)? {
            end = self.try_out(input)?;
        }
        if let Some(End::Failed(error)) = &end
            && is_local(error)
        {
            return Err(error.code.into());
        }
        let full = self.full.as_ref().ok_or(DAMAGED)?.get()?;
        let [first, second] = [0, 1].map(|side| {
            self.kept_outputs(input, &end, side)
                .into_iter()
                .find_map(|it| {
                    full.iter()
                        .find(|name| destination(it) == Some(name.as_bytes()))
                })
        });
        Ok((first == second).then(|| first.cloned()).ok_or(DAMAGED)?)
    }

    /// Runs a handler without any effect. Returns `None` if it would have changed the state.
    pub(super) fn try_out(&mut self, input: &[u8]) -> Result<Option<End>, Stop> {
        let input = Input::new(self.machine.last_input().0 + 1, *self.time.get()?, input);
        match self.machine.query(input, &mut self.replica.step) {
            Some(End::Stopped(why)) => Err(Stop(why)),
            end => Ok(end),
        }
    }

    /// The messages of such a trial that would take room. The first to the sender is a reply, or replaces a message to `self`.
    pub(super) fn kept_outputs(&self, input: &[u8], end: &Option<End>, side: usize) -> Vec<&[u8]> {
        let mut outputs = match end {
            None => self.machine.unsent(side),
            Some(_) => Outputs::new(&self.replica.step.frames).collect(),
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
