//! What the runs of a service have shown about the program itself. None of it is a violation, but its author should know.

use super::Service;
use crate::locks::lock;
use std::collections::BTreeSet;
use std::sync::Mutex;

#[derive(Default)]
pub struct Remarks {
    texts: Mutex<BTreeSet<String>>,
    /// The versions that have taken over, or would have broken an invariant.
    tested: Mutex<BTreeSet<usize>>,
}

impl Remarks {
    /// The text must not include data, which keeps the number of distinct texts small.
    pub(crate) fn add(&self, text: String) {
        lock(&self.texts).insert(text);
    }

    pub(crate) fn note_tested(&self, version: usize) {
        lock(&self.tested).insert(version);
    }
}

impl Service {
    /// A sentence for each remark of the runs so far.
    pub fn warnings(&self) -> Vec<String> {
        lock(&self.remarks.texts).iter().cloned().collect()
    }

    /// A sentence for each of the user's versions that no run has tested so far.
    pub fn untested(&self) -> Vec<String> {
        let unused = (1..=self.upgrades).filter(|it| !lock(&self.remarks.tested).contains(it));
        let unused = unused.map(|it| {
            format!(
                "{} did not take over in any run, so it is untested; with an odd seed, its deploy begins within 20 simulated seconds",
                self.versions[it].name
            )
        });
        unused.collect()
    }
}
