//! Runs the calls of a `PascRunCalls`, and answers them.
//!
//! To save time, the module does not hear of each call. The host answers the callers itself, and sends one `PascRanCalls` at the end.
//! A call gets a `PascRan` of its own only if it sends more than a reply, finds a receiver full, or is a read that needs the log.
//! If any call has an idempotency key, is built in, or is for another version, the batch first goes back to the module to be checked.
//!
//! Only one member answers a batch, but all must run the same handlers, because the state counts them.

use super::budget::Work;
use super::handlers::Ran;
use super::turn::decode;
use super::{DAMAGED, Turn};
use crate::service::Error;
use crate::service::calls::{ACKNOWLEDGE, DESCRIBE, MAILBOX, Outcome};
use crate::service::protocol::{
    Decode, Encode, List, NEEDS_LOG, PascAnswer, PascEntry, PascKept, PascKeyed, PascRanCalls,
    PascResult, PascRunCalls, PascTicket,
};
use crate::service::rules::MAX_KEPT_BYTES;
use pasc_vm::frame::Frame;
use pasc_vm::timer::Setting;
use std::collections::BTreeSet;
use std::mem::take;

/// What the next `PascRanCalls` has to tell the module.
#[derive(Default)]
struct Summary {
    keyed: List,
    unchanged: BTreeSet<u64>,
}

fn needs_check(batch: &PascRunCalls) -> bool {
    let (version, mut entries) = (batch.version, batch.entries);
    let is_plain = |entry: PascEntry| {
        entry.key.is_empty()
            && ![DESCRIBE, MAILBOX, ACKNOWLEDGE].contains(&entry.fingerprint)
            && version != 0
            && [0, version].contains(&entry.version)
    };
    while !batch.is_checked && !entries.is_empty() {
        if !PascEntry::decode(&mut entries).is_some_and(is_plain) {
            return true;
        }
    }
    false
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

impl Turn<'_> {
    /// Acts on `PascRunCalls`.
    pub(super) fn run_calls(&mut self, request: &Frame) -> Result<(), Error> {
        debug_assert!(
            self.settings().rules().runs_batches,
            "this revision runs calls one by one"
        );
        let batch: PascRunCalls = decode(request)?;
        self.renew_budget(Work::Calls);
        if needs_check(&batch) {
            return self.send_back(request);
        }
        let (mut entries, mut summary) = (batch.entries, Summary::default());
        while !entries.is_empty() {
            let entry = PascEntry::decode(&mut entries).ok_or(DAMAGED)?;
            self.run_call(&batch, &entry, &mut summary)?;
            if summary.keyed.bytes() > MAX_KEPT_BYTES {
                self.send_summary(&batch, take(&mut summary))?;
            }
            if self.is_spent(Work::Calls) {
                if !entries.is_empty() && !batch.gateway.is_empty() {
                    self.defer(entry.fingerprint, entries)?;
                }
                break;
            }
        }
        if self.commits {
            self.send_summary(&batch, summary)?;
        }
        Ok(())
    }

    fn run_call(
        &mut self,
        batch: &PascRunCalls,
        entry: &PascEntry,
        summary: &mut Summary,
    ) -> Result<(), Error> {
        debug_assert!(
            !self.is_spent(Work::Calls),
            "a call runs although its batch has used up the fuel"
        );
        let input = self
            .settings()
            .frame(entry.fingerprint, entry.caller, entry.body);
        let ran = self.execute(Work::Calls, &input.ok_or(DAMAGED)?, Some(entry.id))?;
        let Some(result) = plain_result(&ran, entry.caller) else {
            let (entry, gateway) = (entry.clone(), batch.gateway);
            return self.report(
                &ran,
                Setting::NONE,
                &PascTicket { entry, gateway }.to_body(),
            );
        };
        if !batch.gateway.is_empty() {
            let answer = PascAnswer {
                id: entry.id,
                version: batch.version,
                outcome: result.outcome,
                fingerprint: result.fingerprint,
                body: result.body,
            };
            self.send_to(entry.front, &answer)?;
        }
        if !entry.key.is_empty() {
            let (caller, key, checksum) = (entry.caller, entry.key, entry.checksum);
            let kept = PascKept { checksum, result };
            summary.keyed.push(&PascKeyed { caller, key, kept });
        } else if !ran.has_changed {
            summary.unchanged.insert(entry.fingerprint);
        }
        Ok(())
    }

    fn send_summary(&mut self, batch: &PascRunCalls, summary: Summary) -> Result<(), Error> {
        let input = self.settings().to_module(&PascRanCalls {
            gateway: batch.gateway,
            unchanged: summary.unchanged.into_iter().collect(),
            keyed: summary.keyed,
        })?;
        self.run_module(&input).map(drop)
    }
}
