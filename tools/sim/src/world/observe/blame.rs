//! Marks the entries of the log that a failed check is about, so that a chart can trace their causes.
//!
//! A mark directly follows its entry.

use super::World;
use crate::log::{Entry, Log, Sort};
use pasc_vm::frame::Frame;

impl World<'_> {
    /// Marks two messages that should have been equal, and differ only in their bodies. Each comes with its sender.
    pub(super) fn blame_messages(&mut self, sender: usize, body: &[u8], second: (usize, Frame)) {
        let first = (sender, Frame { body, ..second.1 });
        let Some(log) = &mut self.log else { return };
        let [is_first, is_second] = [first, second].map(|(sender, frame)| {
            let wanted = self.cluster.label_of(&frame);
            move |(_, entry): &(u64, Entry)| matches!(entry, Entry::Sent { from, label, .. } if usize::from(*from) == sender && *label == wanted)
        });
        if let Some(index) = log.entries.iter().rposition(is_second) {
            mark(log, index, "this message contradicts an earlier one");
        }
        if let Some(index) = log.entries.iter().position(is_first) {
            mark(log, index, "a later message contradicts this one");
        }
    }

    /// Marks the answer with which the [picture](crate::check::explain::picture) of a history ends.
    pub(super) fn blame_answer(&mut self, picture: &str) {
        let Some(log) = &mut self.log else { return };
        let found = log.entries.iter().position(|(time, entry)| match entry {
            Entry::At {
                sort: Sort::Answered,
                text,
                ..
            } => {
                picture.contains(&format!(" to {:.6} s\n", *time as f64 / 1e6))
                    && picture.contains(text)
            }
            _ => false,
        });
        if let Some(index) = found {
            mark(
                log,
                index,
                "no order of the operations explains this answer",
            );
        }
    }
}

fn mark(log: &mut Log, index: usize, text: &str) {
    if let (time, Entry::Sent { from: who, .. } | Entry::At { who, .. }) = log.entries[index] {
        let (sort, text) = (Sort::Wrong, text.to_owned());
        log.entries
            .insert(index + 1, (time, Entry::At { who, sort, text }));
    }
}
