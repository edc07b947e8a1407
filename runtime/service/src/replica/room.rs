//! Finds room for a service's data.
//!
//! All members reclaim free memory at the same points of the log, so their states stay equal.
//!
//! Once the log has decided a call, every member must run it. So a member that is short of memory or disk *screens* calls before its
//! gateway proposes them: it runs each one without any effect, and refuses those that would make the state grow too much.

use super::budget::Work;
use super::turn::for_gateway;
use super::{DAMAGED, Turn};
use crate::error::{Error, is_local};
use crate::protocol::{Decode, PascEntry, PascLoad, PascScreen, PascScreened};
use crate::rules::MIN_RECLAIMED_WORDS;
use pasc_host::machine::End;
use pasc_vm::error::ErrorCode;
use pasc_vm::limits::Limits;
use pasc_vm::memory::reclaim::Reclaim;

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
    /// Merges and releases free memory, if this turn commits. Returns whether that has changed the state.
    pub(super) fn reclaim(&mut self, is_urgent: bool) -> Result<bool, Error> {
        let least_words = if is_urgent { 0 } else { MIN_RECLAIMED_WORDS };
        let before = self.results.records.len();
        while self.commits
            && self.settings().rules().reclaims_memory
            && let Some(record) = self.machine.reclaim(Reclaim {
                least_words,
                is_urgent,
                merges: true,
            })?
        {
            self.results.records.extend(record);
        }
        Ok(self.results.records.len() > before)
    }

    /// Runs a handler of the program. If the state is full, it reclaims memory and runs the handler again. Reclaiming changes the
    /// state, so a read that finds it full has to go through the log.
    pub(super) fn step_with_room(&mut self, input: &[u8]) -> Result<Option<End>, Error> {
        match self.step(input)? {
            end if is_full(&end) && !self.commits => Ok(None),
            end if is_full(&end) && self.reclaim(true)? => self.step(input),
            end => Ok(end),
        }
    }

    /// Acts on `PascScreen`. This runs only once, because a fault here can do no more than refuse or admit the wrong call.
    pub(super) fn screen(&mut self, request: &PascScreen) -> Result<(), Error> {
        let (mut entries, mut fits, mut added) = (request.entries, Vec::new(), 0);
        if request.number == 0 {
            self.report_load()?;
        }
        while !self.is_spent(Work::Calls)?
            && let Some(entry) = PascEntry::decode(&mut entries)
        {
            let growth = match self.replica.allowance {
                Some(allowance) => self.growth_of(&entry, allowance, added)?,
                None => Some(0),
            };
            fits.push(u8::from(growth.is_some()));
            added += growth.unwrap_or(0);
        }
        let answer = PascScreened {
            number: request.number,
            is_limited: self.replica.allowance.is_some(),
            state_bytes: 8 * self.machine.usage().used,
            fits: &fits,
        };
        self.emit(&for_gateway(&answer).ok_or(DAMAGED)?)
    }

    /// Sends the gateway the figures that it cannot know, for the status in `servers/paxos/service/status.pasc`.
    fn report_load(&mut self) -> Result<(), Error> {
        let backlog = self.backlog();
        let problems = backlog.problems.join("; ");
        let load = PascLoad {
            limit_bytes: 8 * self.replica.limits[0].state_words,
            due_timers: backlog.due as u64,
            failed_timers: backlog.failed as u64,
            timer_problems: problems.as_bytes(),
        };
        self.emit(&for_gateway(&load).ok_or(DAMAGED)?)
    }

    /// The words that a call would add to the state. `None` if they do not fit beside those that earlier calls have `added`.
    fn growth_of(
        &mut self,
        entry: &PascEntry,
        allowance: Allowance,
        added: u64,
    ) -> Result<Option<u64>, Error> {
        let input = self
            .settings()
            .frame(entry.fingerprint, entry.caller, entry.body)
            .ok_or(DAMAGED)?;
        let (before, limits) = (self.machine.usage(), self.replica.limits[0]);
        let max_top = allowance.top.max(before.top);
        let state_words = limits
            .state_words
            .min(max_top.min(before.top + allowance.growth) + SLACK_WORDS);
        self.machine.set_limits(&Limits {
            state_words,
            ..limits
        });
        let end = self.dry_run(&input)?;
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
            .outputs_to_store(&input, &end, 0)
            .iter()
            .map(|it| it.len() as u64 / 8)
            .sum();
        let growth =
            (after.used + sent).saturating_sub(before.used) + if keeps_key { KEY_WORDS } else { 0 };
        let fits = added + growth
            <= allowance
                .growth
                .min(allowance.top.saturating_sub(before.used))
            && after.top <= max_top;
        Ok((growth == 0 || fits).then_some(growth))
    }
}
