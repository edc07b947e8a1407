//! Finds room for a service's data. All members reclaim free memory at the same points of the log. A member that is short of
//! memory or disk tries calls out before its gateway proposes them, because a decided call must run.

use super::budget::Work;
use super::{DAMAGED, Stop, Turn, is_local};
use crate::body::{Fingerprint, Reader, Writer, fingerprint};
use crate::entry::Entry;
use pasc_host::machine::End;
use pasc_host::revision::Revision;
use pasc_vm::error::ErrorCode;
use pasc_vm::frame::Frame;
use pasc_vm::limits::Limits;
use pasc_vm::memory::reclaim::Reclaim;
use pasc_vm::types::Type::{Bool, Bytes, Int, Text};

// `servers/paxos/service/batches.pasc` declares these.
pub(super) static SCREEN: Fingerprint =
    Fingerprint::new(|| fingerprint("PascScreen", &[("number", Int), ("entries", Bytes)]));
static SCREENED: Fingerprint = Fingerprint::new(|| {
    fingerprint(
        "PascScreened",
        &[
            ("number", Int),
            ("is_limited", Bool),
            ("state_bytes", Int),
            ("fits", Bytes),
        ],
    )
});

static LOAD: Fingerprint = Fingerprint::new(|| {
    fingerprint(
        "PascLoad",
        &[
            ("limit_bytes", Int),
            ("due_timers", Int),
            ("failed_timers", Int),
            ("timer_problems", Text),
        ],
    )
});

/// Less free memory is reclaimed only if the state is full. Another value needs a new revision.
const LEAST_RECLAIMED_WORDS: u64 = 8 << 10;
/// About what an idempotency key takes, with a short answer.
const KEY_WORDS: u64 = 32;
/// A call may need this much new memory in order to delete something.
const SLACK_WORDS: u64 = 128 << 10;

/// How far this member can let the state grow, in words.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Allowance {
    /// The size of the state, with its free memory.
    pub top: u64,
    /// What one batch of calls may add.
    pub growth: u64,
}

pub(super) fn is_full(end: &Option<End>) -> bool {
    matches!(end, Some(End::Failed(error)) if error.code == ErrorCode::StateFull)
}

impl Turn<'_> {
    /// Returns whether it has changed anything.
    pub(super) fn reclaim(&mut self, is_urgent: bool) -> Result<bool, Stop> {
        let least_words = if is_urgent { 0 } else { LEAST_RECLAIMED_WORDS };
        let before = self.given.records.len();
        while self.commits
            && self.names().revision >= Revision::Batches
            && let Some(record) = self.machine.reclaim(Reclaim {
                least_words,
                is_urgent,
                merges: true,
            })?
        {
            self.given.records.extend(record);
        }
        Ok(self.given.records.len() > before)
    }

    /// Runs a handler of the program, and once more if it lacked room and free memory could be merged. Only the log can do that.
    pub(super) fn step_with_room(&mut self, input: &[u8]) -> Result<Option<End>, Stop> {
        match self.step(input)? {
            end if is_full(&end) && !self.commits => Ok(None),
            end if is_full(&end) && self.reclaim(true)? => self.step(input),
            end => Ok(end),
        }
    }

    /// Answers `PascScreen`, with a byte for each call. A fault here can only refuse or admit the wrong call.
    pub(super) fn screen(&mut self, request: &Frame) -> Result<(), Stop> {
        let mut body = Reader(request.body);
        let (number, entries) = body.int().zip(body.bytes()).ok_or(DAMAGED)?;
        let (mut entries, mut fits, mut added) = (Reader(entries), Vec::new(), 0);
        if number == 0 {
            self.report_load()?;
        }
        while !self.is_spent(Work::Calls)?
            && let Some(entry) = Entry::read(&mut entries)
        {
            let growth = self.replica.allowance.map_or(Ok(Some(0)), |allowance| {
                self.try_call(&entry, allowance, added)
            })?;
            fits.push(u8::from(growth.is_some()));
            added += growth.unwrap_or(0);
        }
        let answer = Writer::default()
            .int(number)
            .flag(self.replica.allowance.is_some());
        let answer = answer.int(8 * self.machine.usage().used).bytes(fits);
        self.emit(&Turn::for_gateway(SCREENED.get(), &answer).ok_or(DAMAGED)?)
    }

    fn report_load(&mut self) -> Result<(), Stop> {
        let (backlog, body) = (
            self.backlog(),
            Writer::default().int(8 * self.replica.limits[0].state_words),
        );
        let body = body
            .int(backlog.due as u64)
            .int(backlog.failed as u64)
            .bytes(backlog.problems.join("; "));
        self.emit(&Turn::for_gateway(LOAD.get(), &body).ok_or(DAMAGED)?)
    }

    /// The words that a call would add, if they fit after those that earlier calls have `added`.
    fn try_call(
        &mut self,
        entry: &Entry,
        allowance: Allowance,
        added: u64,
    ) -> Result<Option<u64>, Stop> {
        let input = self
            .names()
            .frame(entry.fingerprint, entry.caller, entry.body)
            .ok_or(DAMAGED)?;

        let (before, limits) = (self.machine.usage(), self.replica.limits[0]);
        let most_top = allowance.top.max(before.top);
        let state_words = limits
            .state_words
            .min(most_top.min(before.top + allowance.growth) + SLACK_WORDS);
        self.machine.set_limits(&Limits {
            state_words,
            ..limits
        });
        let end = self.try_out(&input)?;
        self.spend(Work::Calls, &end)?;
        self.machine.set_limits(&self.replica.unlimited);
        let after = match &end {
            None => self.machine.usage_after_query(),

            Some(End::Failed(error))
                if is_local(error) || is_full(&end) && state_words < limits.state_words =>
            {
                return Ok(None);
            }
            Some(_) => before,
        };
        let keeps_key = !entry.key.is_empty() && after.used >= before.used;
        let sent: u64 = self
            .kept_outputs(&input, &end, 0)
            .iter()
            .map(|it| it.len() as u64 / 8)
            .sum();
        let growth =
            (after.used + sent).saturating_sub(before.used) + if keeps_key { KEY_WORDS } else { 0 };
        let fits = added + growth
            <= allowance
                .growth
                .min(allowance.top.saturating_sub(before.used))
            && after.top <= most_top;
        Ok((growth == 0 || fits).then_some(growth))
    }
}
