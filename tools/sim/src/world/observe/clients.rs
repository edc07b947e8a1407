//! Shows the judge what the clients of a cluster file have asked, and what they are waiting for.

use super::World;
use crate::check::history::Done;
use crate::client::Client;
use crate::judge::{ClusterEvent, Event};

/// How often the judge looks at the clients within the shortest deadline.
const POLLS: u64 = 8;

impl World<'_> {
    fn report_history(&mut self, event: impl for<'h> FnOnce(&'h [Done]) -> ClusterEvent<'h>) {
        let history = std::mem::take(&mut self.outcome.history);
        self.report(Event::Cluster(event(&history)));
        self.outcome.history = history;
    }

    pub(in crate::world) fn poll_clients(&mut self) {
        if self.time < self.observer.next_poll || self.over {
            return;
        }
        let Some(deadline) = self.cluster.config.checks.shortest_deadline() else {
            return;
        };
        self.observer.next_poll = self.time + deadline / POLLS;
        let waiting = Vec::from_iter(self.clients.iter().filter_map(Client::waits_for));
        self.report_history(|history| ClusterEvent::Poll(history, waiting));
    }

    /// A client is about to repeat the operation with this index.
    pub(in crate::world) fn report_repetition(&mut self, index: usize) {
        if let Some(calm_since) = self.faults.calm_since {
            self.report_history(|history| ClusterEvent::Repeats(&history[index], calm_since));
        }
    }

    pub(super) fn report_final_history(&mut self) {
        let has_ended_by_itself = !self.over && !self.is_cut() && self.outcome.undecided.is_none();
        if has_ended_by_itself && self.faults.calm_since.is_some() {
            self.report_history(|history| ClusterEvent::Standstill(history));
        }
        let checks = &self.cluster.config.checks;
        let history = std::mem::take(&mut self.outcome.history);
        let events = [
            checks.kept.then_some(ClusterEvent::FinalReads(&history)),
            checks
                .linearizable
                .then_some(ClusterEvent::FinalHistory(&history)),
        ];
        // These show what harm an earlier violation has done, so they count even after one.
        for event in events.into_iter().flatten() {
            if let Err(finding) = self.judge.observe(self.time, Event::Cluster(event)) {
                self.end_with(finding);
            }
        }
        self.outcome.history = history;
    }
}
