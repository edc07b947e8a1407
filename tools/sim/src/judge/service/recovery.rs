//! Once the faults have ended and the operator has undone its mistakes, every member serves again in bounded time, and timers fire. The
//! operator may throw data away to get there only with an excuse. At no time is a member ready without serving.

use super::roster::Member;
use super::{ServiceJudge, Standing};
use crate::check::history::Wrong;
use crate::judge::{Context, Evidence, Excuse, Finding, Rescue, Ruling, violation};

const DEADLINE: u64 = 90_000_000;
/// How long a member may be ready without answering a call.
const FALSE_READINESS: u64 = 15_000_000;
/// How long all members must have served.
const PROBATION: u64 = 6_000_000;

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Stage {
    Faults,
    /// When the faults ended, and since when all members serve.
    Recovering {
        since: u64,
        well: Option<u64>,
    },
}

impl Stage {
    pub(crate) fn has_recovered(self, now: u64) -> bool {
        matches!(self, Stage::Recovering { well: Some(well), .. } if now >= well + PROBATION)
    }
}

impl Member {
    /// Whether it is ready, and has answered a write that was sent at this time or later.
    fn serves(&self, since: u64) -> bool {
        self.standing == Standing::Member
            && self.ready_since.is_some()
            && self.served >= Some(since)
    }
}

impl ServiceJudge<'_> {
    /// Being ready grants a member nothing. It can only end the excuses that a fault has given it.
    pub(super) fn check_readiness(
        &mut self,
        context: &Context,
        node: usize,
        is_ready: bool,
    ) -> Ruling {
        let member = &mut self.roster.members[node];
        if !is_ready {
            member.ready_since = None;
            return Ok(());
        }
        let since = *member.ready_since.get_or_insert(context.now);
        member.has_been_ready = true;
        member.is_misplaced = false;
        if !member.has_hidden_damage && member.serves(since) {
            member.is_destroyed = false;
        }
        if member.stray.is_some() || context.now <= since.max(member.answered) + FALSE_READINESS {
            return Ok(());
        }
        let text = format!(
            "{} says that it is ready, but has answered no call for {} s",
            context.name(node),
            FALSE_READINESS / 1_000_000
        );
        Err(violation(Wrong::Available, text))
    }

    pub(super) fn review(&mut self, context: &mut Context) -> Ruling {
        let Stage::Recovering { since, well } = self.stage else {
            return Ok(());
        };
        let recent = since.max(context.now.saturating_sub(PROBATION));
        let listed = (1 << self.roster.listed) - 1;
        let idle = listed & self.roster.nodes(|member| !member.serves(recent));
        let well = (idle == 0).then(|| well.unwrap_or(context.now));
        self.stage = Stage::Recovering { since, well };
        if idle != 0 && context.now > since + DEADLINE {
            let seconds = DEADLINE / 1_000_000;
            return Err(Finding::Violation {
                wrong: Wrong::Recovery,
                text: format!("{seconds} s after the last fault, not all members serve\n"),
                evidence: Evidence::Members(idle),
            });
        }
        if self.stage.has_recovered(context.now) {
            self.check_late_timers(context)?;
            self.seek_given_up_writes(context);
        }
        Ok(())
    }

    pub(super) fn check_rescue(&self, context: &mut Context, rescue: Rescue) -> Ruling {
        let (excuse, text) = match rescue {
            Rescue::Restore => {
                let excuse = if self.roster.has_lost_majority {
                    Some(Excuse::LostMajority)
                } else {
                    self.is_split(context.now).then_some(Excuse::SplitHistories)
                };
                (excuse, "the service needs a restore".to_owned())
            }
            Rescue::Erase(node) => {
                let member = &self.roster.members[node];
                let is_lost = member.is_destroyed || member.stray.is_some();
                let text = format!("{} needs an empty disk", context.name(node));
                (is_lost.then_some(Excuse::LostMember), text)
            }
        };
        if excuse.is_some_and(|excuse| context.excuses.claim(excuse)) {
            return Ok(());
        }
        Err(violation(Wrong::Recovery, text))
    }
}
