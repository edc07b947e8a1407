//! Recovery: once the faults have stopped and the operator has undone its mistakes, every member serves again in bounded
//! time, timers fire, and no member is ready without serving. Times are in microseconds.

use super::operator::RESTART;
use super::{Member, ROUND, Served, Standing, World};
use crate::check::history::Wrong;
use crate::service::MAX_MEMBERS;

/// The time between two looks at `/ready`.
const LOOK: u64 = 5 * ROUND;

/// How long the operator waits before it goes back to the last version that served, and then before it replaces what is lost.
const PATIENCE: [u64; 2] = [10_000_000, 40_000_000];
const DEADLINE: u64 = 90_000_000;

/// How long a member may be ready without answering a call, also during faults.
const FALSE_READINESS: u64 = 15_000_000;

/// How long all members must have served, and how late a timer may be then.
const PROBATION: u64 = 6_000_000;
const LATE_TIMER: u64 = 3_000_000;

#[derive(Clone, Copy)]
pub(super) enum Stage {
    Faults,
    /// When the faults ended, and since when all members serve.
    Recovering {
        since: u64,
        well: Option<u64>,
    },
}

impl Member {
    fn serves(&self, since: u64) -> bool {
        self.standing == Standing::Member
            && self.ready_since.is_some()
            && self.served >= Some(since)
    }
}

impl World<'_> {
    pub(super) fn judge_recovery(&mut self) -> Result<(), String> {
        if !self.time.is_multiple_of(LOOK) {
            return Ok(());
        }
        (0..MAX_MEMBERS).try_for_each(|node| self.look_at(node))?;
        match self.service.as_ref().map(|it| it.stage) {
            _ if self.over => {}
            Some(Stage::Faults) if self.is_story_over() && !self.is_operator_busy() => {
                self.end_faults()
            }
            Some(Stage::Recovering { since, well }) => {
                if let Some(Err((wrong, text))) = self
                    .with_service(|world, served| world.check_progress_since(served, since, well))
                {
                    self.violate(wrong, text);
                }
                if well.is_none() && self.time == since + PATIENCE[0] {
                    self.go_back();
                }
                if well.is_none() && self.time == since + PATIENCE[1] {
                    self.replace_losses()?;
                }
            }
            _ => {}
        }
        Ok(())
    }

    /// Asks a member whether it is ready.
    fn look_at(&mut self, node: usize) -> Result<(), String> {
        let problems = self.problems_of(node)?;
        if let Some(served) = &mut self.service {
            let member = &mut served.members[node];
            member.ready_since = problems
                .is_empty()
                .then(|| member.ready_since.unwrap_or(self.time));
            member.has_been_ready |= problems.is_empty();
            member.is_destroyed &= member.has_hidden_damage
                || !member.ready_since.is_some_and(|since| member.serves(since));
            member.problems = problems;
            if member.stray.is_none()
                && member
                    .ready_since
                    .is_some_and(|since| self.time > since.max(member.answered) + FALSE_READINESS)
            {
                let (name, seconds) = (&self.cluster.nodes[node], FALSE_READINESS / 1_000_000);
                self.violate(
                    Wrong::Available,
                    format!(
                        "{name} says that it is ready, but has answered no call for {seconds} s"
                    ),
                );
            }
        }
        Ok(())
    }

    /// Whether an order is still running. Each ends by itself.
    fn is_operator_busy(&self) -> bool {
        self.service
            .as_ref()
            .is_some_and(|it| it.orders.is_running())
    }

    /// The operator takes back every member that it has removed, or has tried to.
    fn end_faults(&mut self) {
        self.net.calm();
        self.tell_operator("the faults have ended");
        let Some(served) = &mut self.service else {
            return;
        };
        served.backups.clear();
        served.stage = Stage::Recovering {
            since: self.time,
            well: None,
        };
        let outsiders = Vec::from_iter(
            (0..served.listed).filter(|it| served.members[*it].standing != Standing::Member),
        );
        outsiders
            .iter()
            .for_each(|node| served.members[*node].must_join = true);
        for node in outsiders {
            self.start_new_member(node);
        }
    }

    /// Also restarts the members that are not ready and have a list from before the service grew.
    fn go_back(&mut self) {
        self.tell_operator("the operator goes back to the last version that served");
        let Some(served) = &mut self.service else {
            return;
        };
        let version = served.active_version();
        served
            .members
            .iter_mut()
            .filter(|it| {
                it.version != version
                    || (1..served.listed).contains(&it.list) && it.ready_since.is_none()
            })
            .for_each(|it| it.deploy = Some((0, version)));
        // A removal may have taken effect after the operator gave up on it.
        served.members[..served.listed]
            .iter_mut()
            .filter(|it| it.ready_since.is_none())
            .for_each(|it| it.must_join = true);
    }

    /// With the data of a majority intact, it only empties the members whose data is destroyed and that do not start or are refused.
    fn replace_losses(&mut self) -> Result<(), String> {
        self.tell_operator("the operator replaces what is lost");
        let Some(served) = &self.service else {
            return Ok(());
        };
        if served.needs_restore || served.has_split() {
            return self.restore_service();
        }
        let is_lost = |node: &usize| {
            let it = &served.members[*node];
            it.stray.is_some() || it.is_destroyed && (it.is_refused || self.is_down(*node))
        };
        for node in Vec::from_iter((0..served.listed).filter(is_lost)) {
            self.wipe(node, RESTART);
        }
        Ok(())
    }

    fn check_progress_since(
        &mut self,
        served: &mut Served,
        since: u64,
        well: Option<u64>,
    ) -> Result<(), (Wrong, String)> {
        let recent = since.max(self.time.saturating_sub(PROBATION));
        let well = served.members[..served.listed]
            .iter()
            .all(|it| it.serves(recent))
            .then(|| well.unwrap_or(self.time));
        served.stage = Stage::Recovering { since, well };
        match well {
            None if self.time > since + DEADLINE => {
                Err((Wrong::Recovery, self.explain_outage(served, recent)))
            }
            Some(well) if self.time >= well + PROBATION => {
                self.over = self.settings.until.is_none() && served.unsent_calls() == 0;
                self.check_timers(served)
            }
            _ => Ok(()),
        }
    }

    fn explain_outage(&self, served: &Served, recent: u64) -> String {
        let mut text = format!(
            "{} s after the last fault, not all members serve\n",
            DEADLINE / 1_000_000
        );
        for (node, member) in served.members[..served.listed]
            .iter()
            .enumerate()
            .filter(|(_, it)| !it.serves(recent))
        {
            let (name, complaint) = (&self.cluster.nodes[node], &self.nodes[node].complaint);
            let problem = member
                .problems
                .first()
                .map_or("it answers no write, or is not admitted", String::as_str);
            text += &format!("   | {name}: {problem}\n");
            if !complaint.is_empty() {
                text += &format!("   | {name} last logged: {complaint}\n");
            }
        }
        text
    }

    fn check_timers(&self, served: &mut Served) -> Result<(), (Wrong, String)> {
        let latest = served.members[0]
            .point
            .unwrap_or(0)
            .max(served.ledger.tip());
        served
            .model
            .follow(&served.history, latest, served.service)
            .map_err(|flaw| served.explain_flaw(flaw))?;
        match served
            .model
            .timers
            .values()
            .find(|(due, _)| due.saturating_add(LATE_TIMER) < self.time)
        {
            Some((due, order)) => Err((
                Wrong::Progress,
                format!(
                    "the timer {} was due at {:.3} s, and has not fired",
                    served.timer_name(order),
                    *due as f64 / 1e6
                ),
            )),
            None => Ok(()),
        }
    }
}
