//! Looks at what the disks hold, and at the changes that must be on them.

use super::World;
use crate::computer::{Disk, lock};
use crate::judge::{ClusterEvent, Event, Nodes, ProcessEvent, Record};
use crate::service::MAX_MEMBERS;
use crate::world::start::DIRECTORY;
use pasc_core::copy::epoch_of;
use pasc_core::header;
use pasc_host::compact::snapshot_name;
use pasc_host::control::Control;
use pasc_host::machine::Machine;
use pasc_host::timers::Timers;
use pasc_vm::process::{Batch, Outputs};
use pasc_vm::record::needs_sync;
use std::path::Path;

/// A call that is being answered lies at most this far before the end of a log, as a rule.
const RECENT_BYTES: usize = 64 << 10;

fn identify(record: &[u8]) -> Option<Record> {
    Some(Record {
        epoch: u64::from_le_bytes(*record.get(8..)?.first_chunk()?) + 1,
        end: *record.last_chunk()?,
    })
}

impl World<'_> {
    /// A `synced` process has committed.
    pub(in crate::world) fn report_commit(&mut self, process: usize, results: &Batch) {
        let records = Outputs::new(&results.records).filter(|record| needs_sync(record));
        let first = Outputs::new(&results.frames).find(|frame| !Timers::is_order(frame));
        let committed = ProcessEvent::Committed(
            records.last().and_then(identify),
            first.and_then(header::number),
        );
        self.report(Event::Process(process, committed));
    }

    /// A process has started with this state.
    pub(in crate::world) fn report_start(&mut self, process: usize, machine: &mut Machine) {
        let Some(states) = &self.site.states else {
            return;
        };
        let epoch = machine.epoch();
        // Healing tells a process before the start, which gives it a state that no running node has had.
        let is_aware = epoch != 0 && !lock(states).has_run(machine);
        let control = Control::of(machine.program());
        let data_lost = control.data_lost(self.cluster.address(process), true);
        let started = ProcessEvent::Started {
            epoch,
            is_aware,
            data_lost: data_lost.and_then(|frame| header::fingerprint(&frame)),
        };
        self.report(Event::Process(process, started));
    }

    /// Call this after a start or a command has read a node's files.
    pub(in crate::world) fn report_loaded_states(&mut self) {
        let states = self.site.states.as_ref();
        if let Some(address) = states.and_then(|states| lock(states).mixed.take()) {
            self.report(Event::Cluster(ClusterEvent::UnknownState(&address)));
        }
    }

    pub(super) fn is_durable(&self, process: usize, record: Record) -> bool {
        let disk = &self.nodes[self.cluster.node_of(process)].computer().disk;
        let directory = DIRECTORY.as_ref();
        disk.holds(directory, &record.end, usize::MAX) || {
            let name = snapshot_name(self.cluster.address(process));
            disk.durable_file(directory, &name).and_then(epoch_of) >= Some(record.epoch)
        }
    }

    /// Whether a test holds for the disk with the directory that a node uses, or for the one with its other directory.
    fn on_any_disk(&self, node: usize, test: impl Fn(&Disk) -> bool) -> bool {
        test(&self.nodes[node].computer().disk) || self.unused_disk(node).is_some_and(test)
    }

    /// Whether a directory beside or inside any node's data directory holds a call.
    pub(super) fn is_set_aside(&self, call: u64) -> bool {
        let live = Path::new(DIRECTORY);
        let holds = |disk: &Disk| {
            let places = live.ancestors().take(2);
            let mut others = places.flat_map(|place| disk.directories_in(place));
            others.any(|path| path != live && disk.holds(&path, &call.to_le_bytes(), usize::MAX))
        };
        (0..MAX_MEMBERS).any(|node| self.on_any_disk(node, holds))
    }

    pub(super) fn holders(&self, call: u64, enough: usize) -> Nodes {
        let within = |reach| -> Nodes {
            let holds = |node: &usize| {
                self.on_any_disk(*node, |disk| {
                    disk.holds(DIRECTORY.as_ref(), &call.to_le_bytes(), reach)
                })
            };
            (0..MAX_MEMBERS).filter(holds).map(|node| 1 << node).sum()
        };
        let recent = within(RECENT_BYTES);
        if recent.count_ones() as usize >= enough {
            return recent;
        }
        within(usize::MAX)
    }
}
