//! Once the faults have ended, the operator undoes its mistakes, and waits for the service to recover. Times are in microseconds.

use super::{ROUND, World};
use crate::judge::service::{Stage, Standing};
use crate::judge::{Event, MemberEvent, Rescue, ServiceEvent};
use crate::service::MAX_MEMBERS;

/// The time between two looks at `/ready`.
const LOOK: u64 = 5 * ROUND;

/// How long the operator waits before it goes back to the last version that served, and before it replaces what is lost.
const PATIENCE_WITH_VERSIONS: u64 = 10_000_000;
const PATIENCE_WITH_LOSSES: u64 = 40_000_000;

impl World<'_> {
    pub(super) fn watch_recovery(&mut self) -> Result<(), String> {
        if !self.time.is_multiple_of(LOOK) {
            return Ok(());
        }
        for node in 0..MAX_MEMBERS {
            let problems = self.problems_of(node)?;
            self.report(Event::Member(node, MemberEvent::Ready(problems.is_empty())));
            self.served_mut().members[node].problems = problems;
        }
        match self.service_judge().stage() {
            _ if self.over => {}
            Stage::Faults if !self.is_story_over() || self.is_operator_busy() => {}
            Stage::Faults => self.end_faults(),
            Stage::Recovering { since, well } => {
                self.report(Event::Service(ServiceEvent::Review));
                self.over |= self.service_judge().stage().has_recovered(self.time)
                    && self.settings.until.is_none()
                    && self.served().unsent_calls() == 0;
                match (well, self.time - since) {
                    (None, PATIENCE_WITH_VERSIONS) => self.go_back(),
                    (None, PATIENCE_WITH_LOSSES) => self.replace_losses()?,
                    _ => {}
                }
            }
        }
        Ok(())
    }

    /// Orders and restarts end by themselves.
    fn is_operator_busy(&self) -> bool {
        let served = self.served();
        served.orders.is_running() || served.directories.is_touring()
    }

    /// The operator corrects `--data`, and takes back every member that it has removed, or has tried to.
    fn end_faults(&mut self) {
        self.net.calm();
        self.tell_operator("the faults have ended");
        self.served_mut().backups.clear();
        self.report(Event::Service(ServiceEvent::FaultsEnd));
        self.correct_directories();
        for node in 0..self.roster().listed {
            if self.roster().members[node].standing != Standing::Member {
                self.served_mut().members[node].must_join = true;
                self.start_new_member(node);
            }
        }
    }

    /// Also restarts the members that are not ready and have a list from before the service grew, or from before a move.
    fn go_back(&mut self) {
        self.tell_operator("the operator goes back to the last version that served");
        let version = self.service_judge().active_version();
        let listed = self.roster().listed;
        for node in 0..MAX_MEMBERS {
            let known = &self.roster().members[node];
            let is_ready = known.ready_since.is_some();
            let has_short_list = (1..listed).contains(&known.list);
            let has_missed_move = self.links.has_wrong_address(node);
            let member = &mut self.served_mut().members[node];
            if !is_ready {
                member.stale_addresses = Default::default();
            }
            if member.version != version || (has_short_list || has_missed_move) && !is_ready {
                member.deploy = Some((0, version));
            }
            // A removal may have taken effect after the operator gave up on it.
            member.must_join |= node < listed && !is_ready;
        }
    }

    /// With the data of a majority intact, it only empties the members whose data is destroyed and that do not start or are refused.
    fn replace_losses(&mut self) -> Result<(), String> {
        self.tell_operator("the operator replaces what is lost");
        if self.roster().has_lost_majority || self.service_judge().is_split(self.time) {
            self.report(Event::Service(ServiceEvent::Rescue(Rescue::Restore)));
            return self.restore_service();
        }
        let is_lost = |node: &usize| {
            let member = &self.roster().members[*node];
            let is_out = self.served().members[*node].is_refused || self.is_down(*node);
            member.stray.is_some() || member.is_destroyed && is_out
        };
        for node in Vec::from_iter((0..self.roster().listed).filter(is_lost)) {
            self.report(Event::Service(ServiceEvent::Rescue(Rescue::Erase(node))));
            self.erase(node);
        }
        Ok(())
    }
}
