//! What one node promises, checked at once. Waiting for a lost write would take several further faults at just the right moments.
//!
//! - A message of a `synced` process leaves only once a power cut could no longer undo the changes before it.
//! - A process that has forgotten such a change is told so before it sends anything.

use super::World;
use super::start::DIRECTORY;
use crate::check::history::Wrong;
use crate::computer::lock;
use pasc_core::copy::epoch_of;
use pasc_core::header;
use pasc_host::compact::snapshot_name;
use pasc_host::control::Control;
use pasc_host::machine::Machine;
use pasc_host::timers::Timers;
use pasc_vm::process::{Batch, Outputs};
use pasc_vm::record::needs_sync;
use std::collections::VecDeque;

/// A record, known by its header and by its end, which has the CRC.
#[derive(Clone, Copy)]
struct Change {
    epoch: u64,
    end: [u8; 12],
}

/// The promises of one process.
#[derive(Clone, Default)]
pub(super) struct Promises {
    /// The latest change, until a message follows it.
    latest: Option<Change>,
    /// Changes, each with the number of the first message that depends on it.
    waiting: VecDeque<(u64, Change)>,
    /// The epoch that other nodes rely on.
    epoch: u64,
    /// The fingerprint of `DataLost`, while the process is owed one.
    owed: Option<u64>,
}

impl Promises {
    pub(super) fn note_commit(&mut self, results: &Batch) {
        let record = Outputs::new(&results.records)
            .filter(|it| needs_sync(it))
            .last();
        let change = record.and_then(|it| {
            Some(Change {
                epoch: u64::from_le_bytes(*it.get(8..)?.first_chunk()?) + 1,
                end: *it.last_chunk()?,
            })
        });
        self.latest = change.or(self.latest);
        let first = Outputs::new(&results.frames)
            .find(|it| !Timers::is_order(it))
            .and_then(header::number);
        self.waiting
            .extend(first.and_then(|number| Some((number, self.latest.take()?))));
    }

    pub(super) fn note_input(&mut self, input: &[u8]) {
        if self
            .owed
            .take_if(|it| header::fingerprint(input) == Some(*it))
            .is_some()
        {
            self.epoch = 0;
        }
    }

    /// The changes so far may be gone for a good reason, such as a damaged file.
    pub(super) fn excuse_waiting(&mut self) {
        self.latest = None;
        self.waiting.clear();
    }
}

impl World<'_> {
    /// A process has started with this state.
    pub(super) fn recall_promises(&mut self, member: usize, machine: &mut Machine) {
        let (Some(states), promises) = (&self.site.states, &mut self.promises[member]) else {
            return;
        };
        promises.excuse_waiting();
        // Healing tells a process before the start, which gives it a state that no running node has had.
        let is_unaware = machine.epoch() == 0 || lock(states).has_run(machine);
        if !is_unaware {
            promises.epoch = 0;
        }
        let data_lost =
            Control::of(machine.program()).data_lost(self.cluster.address(member), true);
        promises.owed = data_lost
            .filter(|_| machine.epoch() < promises.epoch)
            .and_then(|it| header::fingerprint(&it));
    }

    /// A message leaves the node of a process.
    pub(super) fn check_promises(&mut self, member: usize, frame: &[u8]) {
        let (promises, address) = (&mut self.promises[member], self.cluster.address(member));
        if promises.owed.take().is_some() {
            let what = "has forgotten changes that others rely on, and its node has not told it";
            return self.violate(Wrong::Kept, format!("{address} {what}"));
        }
        let due = std::iter::from_fn(|| {
            promises
                .waiting
                .pop_front_if(|(first, _)| Some(*first) <= header::number(frame))
        });
        let Some((_, change)) = due.last() else {
            return;
        };
        promises.epoch = change.epoch;
        let (computer, directory) = (
            self.nodes[self.cluster.node_of(member)].computer(),
            DIRECTORY.as_ref(),
        );
        let is_safe = computer.disk.holds(directory, &change.end, usize::MAX)
            || computer
                .disk
                .durable_file(directory, &snapshot_name(address))
                .and_then(epoch_of)
                >= Some(change.epoch);
        drop(computer);
        if !is_safe && !self.over {
            self.violate(Wrong::Kept, format!("a message of {address} leaves, although a power cut would undo a change before it"));
        }
    }
}
