//! What one node promises, checked at once. Waiting for a lost write would take several further faults at just the right moments.
//!
//! - A message of a `synced` process leaves only once a power cut could no longer undo the changes before it.
//! - A process that has forgotten such a change is told so before it sends anything.

use crate::check::history::Wrong;
use crate::judge::{Context, Excuse, ProcessEvent, Question, Record, Ruling, violation};
use std::collections::VecDeque;

#[derive(Clone, Copy)]
struct Change {
    record: Record,
    /// Whether a file has been damaged since.
    may_be_gone: bool,
}

/// The promises of one process.
#[derive(Clone, Default)]
pub(super) struct Promises {
    /// The latest change, until a message follows it.
    latest: Option<Change>,
    /// Changes, each with the number of the first message that depends on it.
    waiting: VecDeque<(u64, Change)>,
    /// The change that the disk is being asked about.
    due: Option<Change>,
    /// The epoch that other nodes rely on.
    epoch: u64,
    /// The fingerprint of `DataLost`, while the process is owed one.
    owed: Option<u64>,
}

impl Promises {
    pub(super) fn note_damage(&mut self) {
        let waiting = self.waiting.iter_mut().map(|(_, change)| change);
        for change in waiting.chain(&mut self.latest) {
            change.may_be_gone = true;
        }
    }

    pub(super) fn observe(
        &mut self,
        context: &mut Context,
        process: usize,
        event: &ProcessEvent,
    ) -> Ruling {
        match *event {
            ProcessEvent::Started {
                epoch,
                is_aware,
                data_lost,
            } => {
                self.drop_unsent();
                if is_aware {
                    self.epoch = 0;
                }
                self.owed = data_lost.filter(|_| epoch < self.epoch);
            }
            ProcessEvent::Replaced => self.drop_unsent(),
            ProcessEvent::Receives(fingerprint) if self.owed == Some(fingerprint) => {
                self.owed = None;
                self.epoch = 0;
            }
            ProcessEvent::Committed(record, first_message) => self.commit(record, first_message),
            ProcessEvent::Sends(number) => return self.send(context, process, number),
            ProcessEvent::Durable(is_safe) => return self.confirm(context, process, is_safe),
            _ => {}
        }
        Ok(())
    }

    /// The process has another state now, and nobody has heard of these changes.
    fn drop_unsent(&mut self) {
        self.latest = None;
        self.waiting.clear();
    }

    fn commit(&mut self, record: Option<Record>, first_message: Option<u64>) {
        if let Some(record) = record {
            self.latest = Some(Change {
                record,
                may_be_gone: false,
            });
        }
        if let Some(number) = first_message
            && let Some(change) = self.latest.take()
        {
            self.waiting.push_back((number, change));
        }
    }

    fn send(&mut self, context: &mut Context, process: usize, number: Option<u64>) -> Ruling {
        if self.owed.take().is_some() {
            let address = context.cluster.address(process);
            let what = "has forgotten changes that others rely on, and its node has not told it";
            return Err(violation(Wrong::Kept, format!("{address} {what}")));
        }
        let is_due = |(first, _): &mut (u64, Change)| Some(*first) <= number;
        while let Some((_, change)) = self.waiting.pop_front_if(is_due) {
            self.due = Some(change);
        }
        if let Some(change) = self.due {
            context.ask(Question::Durable(process, change.record));
        }
        Ok(())
    }

    fn confirm(&mut self, context: &mut Context, process: usize, is_safe: bool) -> Ruling {
        let Some(change) = self.due.take() else {
            return Ok(());
        };
        if !change.may_be_gone {
            self.epoch = change.record.epoch;
        }
        if is_safe || change.may_be_gone && context.excuses.claim(Excuse::DestroyedDisks) {
            return Ok(());
        }
        let text = format!(
            "a message of {} leaves, although a power cut would undo a change before it",
            context.cluster.address(process)
        );
        Err(violation(Wrong::Kept, text))
    }
}
