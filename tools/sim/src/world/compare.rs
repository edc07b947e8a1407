//! Takes the results of comparing the processes' steps with their unoptimised builds.

use super::World;
use crate::check::history::Wrong;
use pasc_compare::{Skip, Verdict};

impl World<'_> {
    /// Counts the steps that a process has compared since the last call. A difference ends the run.
    pub(super) fn take_verdicts(&mut self, member: usize) {
        while let Some(verdict) = self.hosts[member].verdicts.pop() {
            match verdict {
                Verdict::Same => self.count("compared"),
                Verdict::Skipped(Skip::Limit | Skip::Cost) => self.count("not_compared_limit"),
                Verdict::Skipped(Skip::Layout) => self.count("not_compared_layout"),
                Verdict::Skipped(Skip::Fault) => self.count("not_compared_fault"),
                Verdict::Differs(report) => {
                    let text = format!("{}: {report}", self.cluster.address(member));
                    self.violate(Wrong::Agreement, text);
                }
            }
        }
    }
}
