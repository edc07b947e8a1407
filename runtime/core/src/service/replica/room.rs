//! Finds room for a service's data.
//!
//! All members reclaim free memory at the same points of the log, so their states stay equal.
//!
//! Once the log has decided a call, every member must run it. So a member that is short of memory or disk *screens* calls before its
//! gateway proposes them: it runs each one without any effect, and refuses those that would make the state grow too much.

use super::budget::Work;
use super::pass::Ended;
use super::{DAMAGED, Turn};
use crate::service::error::{Error, is_local};
use crate::service::protocol::{Decode, PascEntry, PascLoad, PascScreen, PascScreened};
use crate::service::rules::MIN_RECLAIMED_WORDS;
use pasc_vm::error::ErrorCode;
use pasc_vm::limits::Limits;
use pasc_vm::memory::reclaim::{Reclaim, Usage};

/// About what an idempotency key takes, with a short answer.
const KEY_WORDS: u64 = 32;
/// A call may need this much new memory in order to delete something.
const SLACK_WORDS: u64 = 128 << 10;

/// How far this member can let the state grow, in words.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub struct Allowance {
    /// The size of the state, with its free memory.
    pub top: u64,
    /// What one batch of calls may add.
    pub(crate) growth: u64,
}

impl Allowance {
    /// What both estimates allow. `None` stands for plenty of room.
    pub(super) fn of_both(estimates: &[Option<Allowance>; 2]) -> Option<Allowance> {
        estimates
            .iter()
            .flatten()
            .copied()
            .reduce(|a, b| Allowance {
                top: a.top.min(b.top),
                growth: a.growth.min(b.growth),
            })
    }
}

pub(super) fn is_full(ended: &Ended) -> bool {
    matches!(ended, Ended::Failed(it) if it.error.code == ErrorCode::StateFull)
}

impl Turn<'_> {
    /// Merges and releases free memory, if this turn commits. Returns whether that has changed the state.
    pub(super) fn reclaim(&mut self, is_urgent: bool) -> Result<bool, Error> {
        let reclaim = Reclaim {
            least_words: if is_urgent { 0 } else { MIN_RECLAIMED_WORDS },
            is_urgent,
            merges: true,
        };
        let mut has_changed = false;
        while self.commits
            && self.settings().rules().reclaims_memory
            && self
                .pass
                .read(&reclaim, |it, how| Ok(it.is_reclaim_due(how)?))?
        {
            self.pass
                .change(&reclaim, |it, how| Ok(it.reclaim(how)?.ok_or(DAMAGED)?))?;
            has_changed = true;
        }
        Ok(has_changed)
    }

    /// Runs a handler of the program. If the state is full, it reclaims memory and runs the handler again. Reclaiming changes the
    /// state, so a read that finds it full has to go through the log.
    pub(super) fn step_with_room(&mut self, input: &[u8]) -> Result<Ended, Error> {
        match self.step(input)? {
            ended if is_full(&ended) && !self.commits => Ok(Ended::WouldChange),
            ended if is_full(&ended) && self.reclaim(true)? => self.step(input),
            ended => Ok(ended),
        }
    }

    fn usage(&mut self) -> Result<Usage, Error> {
        self.pass.read(&"usage", |it, _| Ok(it.usage()))
    }

    /// Acts on `PascScreen`.
    pub(super) fn screen(&mut self, request: &PascScreen) -> Result<(), Error> {
        debug_assert!(
            !self.commits,
            "screening differs between members, so it must not change the state"
        );
        let allowance = self.host.allowance;
        let (mut entries, mut fits, mut added) = (request.entries, Vec::new(), 0);
        if request.number == 0 {
            self.report_load()?;
        }
        while !self.is_spent(Work::Calls)
            && let Some(entry) = PascEntry::decode(&mut entries)
        {
            let growth = match allowance {
                Some(allowance) => self.growth_of(&entry, allowance, added)?,
                None => Some(0),
            };
            fits.push(u8::from(growth.is_some()));
            added += growth.unwrap_or(0);
        }
        let answer = PascScreened {
            number: request.number,
            is_limited: allowance.is_some(),
            state_bytes: 8 * self.usage()?.used,
            fits: &fits,
        };
        self.send_to_gateway(&answer)
    }

    /// Sends the gateway the figures that it cannot know, for the status in `servers/paxos/service/status.pasc`.
    fn report_load(&mut self) -> Result<(), Error> {
        let backlog = self.backlog();
        let problems = backlog.problems.join("; ");
        let allowed = self.host.allowance.map_or(u64::MAX, |it| it.top);
        let load = PascLoad {
            limit_bytes: 8 * self.settings().limits.state_words.min(allowed),
            due_timers: backlog.due as u64,
            failed_timers: backlog.failed as u64,
            timer_problems: problems.as_bytes(),
        };
        self.send_to_gateway(&load)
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
        let (before, limits) = (self.usage()?, self.settings().limits);
        let max_top = allowance.top.max(before.top);
        let state_words = limits
            .state_words
            .min(max_top.min(before.top + allowance.growth) + SLACK_WORDS);
        self.pass.set_limits(&Limits {
            state_words,
            ..limits
        })?;
        let ended = self.dry_run(&input)?;
        self.spend(Work::Calls, &ended);
        self.pass.lift_limits(&self.host.settings.unlimited);
        let after = match &ended {
            Ended::WouldChange => self
                .pass
                .read(&"growth", |it, _| Ok(it.usage_after_query()))?,
            Ended::Failed(it)
                if is_local(&it.error) || is_full(&ended) && state_words < limits.state_words =>
            {
                return Ok(None);
            }
            _ => before,
        };
        let keeps_key = !entry.key.is_empty() && after.used >= before.used;
        let sent: u64 = self
            .outputs_to_store(&input, &ended)?
            .iter()
            .map(|it| it.bytes as u64 / 8)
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
