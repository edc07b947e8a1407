//! Runs the calls of a `PascRunCalls`, and answers them.
//!
//! To save time, the module does not hear of each call. The host answers the callers itself, and sends one `PascRanCalls` at the end.
//! A call gets a `PascRan` of its own only if it sends more than a reply, finds a receiver full, or is a read that needs the log.
//! If any call has an idempotency key, is built in, or is for another version, the batch first goes back to the module to be checked.
//!
//! Two copies of [`Cursor`] go through the batch, and must build the same frames. Nothing leaves before the batch's CRC has been
//! checked again. Only one member answers a batch, but all must run the same handlers, because the state counts them.

use super::budget::Work;
use super::handlers::Ran;
use super::{DAMAGED, Turn};
use crate::Error;
use crate::calls::{ACKNOWLEDGE, DESCRIBE, MAILBOX, Outcome};
use crate::protocol::{
    Decode, Encode, List, Message, NEEDS_LOG, PascAnswer, PascEntry, PascKept, PascKeyed,
    PascRanCalls, PascResult, PascRunCalls, PascTicket,
};
use crate::rules::MAX_KEPT_BYTES;
use pasc_vm::frame::{self, Frame, Header};
use pasc_vm::timer::Setting;
use std::collections::BTreeSet;
use std::hint::black_box;
use std::mem::take;

struct Cursor<'b> {
    /// Its `entries` are the calls that have not run yet.
    batch: PascRunCalls<'b>,
    current: Option<PascEntry<'b>>,
    /// These two are for the next `PascRanCalls`.
    keyed: List,
    unchanged: BTreeSet<u64>,
}

/// What is left to do after a call has run.
#[derive(PartialEq)]
enum FollowUp {
    Nothing,
    Answer(Vec<u8>),
    Report,
}

impl<'b> Cursor<'b> {
    fn new(request: &'b [u8]) -> Option<Cursor<'b>> {
        Some(Cursor {
            batch: PascRunCalls::from_body(Frame::parse(black_box(request)).ok()?.body)?,
            current: None,
            keyed: List::default(),
            unchanged: BTreeSet::new(),
        })
    }

    fn needs_check(&self) -> bool {
        let (version, mut entries) = (self.batch.version, self.batch.entries);
        let is_plain = |entry: PascEntry| {
            entry.key.is_empty()
                && ![DESCRIBE, MAILBOX, ACKNOWLEDGE].contains(&entry.fingerprint)
                && version != 0
                && [0, version].contains(&entry.version)
        };
        while !self.batch.is_checked && !entries.is_empty() {
            if !PascEntry::decode(&mut entries).is_some_and(is_plain) {
                return true;
            }
        }
        false
    }

    /// Notes the result of the current call. An answer becomes the output of `replica` with this number.
    fn finish_call(&mut self, ran: &Ran, replica: &str, number: u64) -> Option<FollowUp> {
        let entry = self.current.as_ref()?;
        let Some(result) = plain_result(ran, entry.caller) else {
            return Some(FollowUp::Report);
        };
        let answer = PascAnswer {
            id: entry.id,
            version: self.batch.version,
            outcome: result.outcome,
            fingerprint: result.fingerprint,
            body: result.body,
        };
        if !entry.key.is_empty() {
            let (caller, key, checksum) = (entry.caller, entry.key, entry.checksum);
            let kept = PascKept { checksum, result };
            self.keyed.push(&PascKeyed { caller, key, kept });
        } else if !ran.has_changed {
            self.unchanged.insert(entry.fingerprint);
        }
        if self.batch.gateway.is_empty() {
            return Some(FollowUp::Nothing);
        }
        let header = Header {
            fingerprint: PascAnswer::NAME.fingerprint(),
            incarnation: 0,
            number,
            sender: replica.as_bytes(),
            destination: entry.front,
        };
        frame::build(&header, &answer.to_body())
            .ok()
            .map(FollowUp::Answer)
    }

    fn ticket(&self) -> Option<Vec<u8>> {
        let (entry, gateway) = (self.current.clone()?, self.batch.gateway);
        Some(PascTicket { entry, gateway }.to_body())
    }

    /// Sums up the calls since the last summary.
    fn take_summary(&mut self) -> PascRanCalls<'b> {
        PascRanCalls {
            gateway: self.batch.gateway,
            unchanged: take(&mut self.unchanged).into_iter().collect(),
            keyed: take(&mut self.keyed),
        }
    }
}

/// The result for the caller, unless the module has to deal with the call.
fn plain_result<'r>(ran: &'r Ran, caller: &[u8]) -> Option<PascResult<'r>> {
    let result = |outcome, fingerprint, body| PascResult {
        outcome,
        fingerprint,
        body,
    };
    if ran.outcome != Outcome::Replied as u64 {
        let is_final = ![NEEDS_LOG, Outcome::Full as u64].contains(&ran.outcome);
        return is_final.then(|| result(ran.outcome, 0, &ran.results));
    }
    if ran.results.is_empty() {
        return Some(result(Outcome::Silent as u64, 0, &[]));
    }
    let reply = Frame::parse(&ran.results).ok()?;
    (reply.destination.as_bytes() == caller)
        .then(|| result(ran.outcome, reply.fingerprint, reply.body))
}

/// Takes a step with each cursor, and compares the results.
fn agree<'b, T: PartialEq>(
    cursors: &mut [Cursor<'b>; 2],
    step: impl Fn(&mut Cursor<'b>) -> Option<T>,
) -> Result<T, Error> {
    match cursors.each_mut().map(|cursor| step(black_box(cursor))) {
        [Some(first), Some(second)] if first == second => Ok(first),
        _ => Err(DAMAGED.into()),
    }
}

impl Turn<'_> {
    /// Acts on `PascRunCalls`.
    pub(super) fn run_calls(&mut self, request: &[u8]) -> Result<(), Error> {
        let begin = || Cursor::new(request).ok_or(DAMAGED);
        let cursors = &mut [begin()?, begin()?];
        self.renew_budget(Work::Calls);
        if agree(cursors, |it| Some(it.needs_check()))? {
            return self.send_back(request);
        }
        while agree(cursors, |it| Some(!it.batch.entries.is_empty()))? {
            if self.is_spent(Work::Calls)? {
                if agree(cursors, |it| Some(!it.batch.gateway.is_empty()))? {
                    let deferral = |it: &mut Cursor| {
                        self.deferral(it.current.as_ref()?.fingerprint, it.batch.entries)
                    };
                    self.emit(&agree(cursors, deferral)?)?;
                }
                break;
            }
            self.run_next_call(cursors)?;
            if agree(cursors, |it| Some(it.keyed.bytes() > MAX_KEPT_BYTES))? {
                self.send_summary(cursors)?;
            }
        }
        if self.commits {
            self.send_summary(cursors)?;
        }
        Ok(begin().map(drop)?)
    }

    fn run_next_call(&mut self, cursors: &mut [Cursor; 2]) -> Result<(), Error> {
        let input = agree(cursors, |it| {
            let entry = it.current.insert(PascEntry::decode(&mut it.batch.entries)?);
            self.settings()
                .frame(entry.fingerprint, entry.caller, entry.body)
        })?;
        let ran = self.execute(Work::Calls, &input, || {
            Some(cursors[0].current.as_ref()?.id)
        })?;
        let (replica, number) = (&self.settings().address, self.replica.sent + 1);
        match agree(cursors, |it| {
            it.finish_call(black_box(&ran), replica, number)
        })? {
            FollowUp::Nothing => {}
            FollowUp::Answer(frame) => {
                self.replica.sent = number;
                self.results.frames.extend(frame);
            }
            FollowUp::Report => self.report(&ran, Setting::NONE, |copy| cursors[copy].ticket())?,
        }
        Ok(())
    }

    fn send_summary(&mut self, cursors: &mut [Cursor; 2]) -> Result<(), Error> {
        let summary = agree(cursors, |it| self.settings().to_module(&it.take_summary()))?;
        self.run_module(&summary).map(drop)
    }
}
