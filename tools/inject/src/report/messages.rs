//! The report of a campaign that damages frames or recoveries.

use crate::framework::outcome::{Counts, Outcome};
use crate::setup::settings::ModeName;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// What was found at message level, or of recovery.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct MessageReport {
    /// `message` or `recovery`.
    pub level: String,
    /// The mode.
    pub mode: String,
    /// How many frames there are; of recovery, points between two writes.
    pub steps: u64,
    /// How many bits they have; of recovery, snapshots and records.
    pub(crate) locations: u64,
    /// Damages done.
    pub injected: u64,
    /// Runs.
    pub performed: u64,
    /// Outcomes; a refused frame is an omission.
    #[serde(flatten)]
    pub counts: Counts,
    /// Outcomes by kind of damage.
    pub by_damage: BTreeMap<String, Counts>,
    /// What went wrong, the first cases.
    pub sdc_list: Vec<String>,
}

impl MessageReport {
    /// An empty report.
    pub(crate) fn new(level: &str, mode: ModeName) -> MessageReport {
        MessageReport {
            level: level.to_owned(),
            mode: mode.label().to_owned(),
            ..MessageReport::default()
        }
    }

    /// Counts one run. `place` describes it if the corruption was silent.
    pub(crate) fn count(
        &mut self,
        damage: &str,
        outcome: Outcome,
        place: impl FnOnce(&str) -> String,
    ) {
        self.injected += 1;
        self.performed += 1;
        self.counts.add(outcome, 1);
        self.by_damage
            .entry(damage.to_owned())
            .or_default()
            .add(outcome, 1);
        if outcome == Outcome::Sdc && self.sdc_list.len() < 100 {
            self.sdc_list.push(place(damage));
        }
    }
}
