//! Group commit, as in `pasc node`: the processes of a node share a log, and one batch is synced at a time.
//!
//! Handlers go on during a sync, and messages within the node do not wait. Other messages of `synced` processes are held
//! until the changes before them are on disk. The disks count time in batches here, so a crash takes the same batches from
//! all processes of a node.

use super::World;
use super::queue::Event;
use super::sending::destination;
use crate::config::Durability;
use crate::process::fault::frames;
use crate::random::Random;
use pasc_host::batch::Entry;
use pasc_host::commit::GroupCommit;
use pasc_host::deferred::Deferred;
use pasc_host::timers::Timers;
use pasc_vm::record::needs_sync;
use std::collections::BTreeMap;
use std::mem::take;

struct Output {
    from: usize,
    frame: Vec<u8>,
    /// When its handler ends.
    ready: u64,
}

/// The batches of a node.
#[derive(Default)]
pub(super) struct Group {
    /// The number of the last batch that is on disk.
    synced: u64,
    /// The size of the batch that is being gathered.
    bytes: usize,
    commit: GroupCommit<Output>,
    deferred: Deferred,
}

impl Group {
    /// Drops all outputs. The batch that is being synced may survive.
    pub(super) fn crash(&mut self, random: &mut Random) {
        self.synced += u64::from(take(&mut self.commit).is_syncing() && random.chance(0.5));
        self.bytes = 0;
        self.deferred = Deferred::default();
    }
}

impl World<'_> {
    /// The number of the last batch on a process's disk.
    pub(super) fn synced_batch(&self, member: usize) -> u64 {
        self.nodes[usize::from(self.homes[member])].group.synced
    }

    /// Takes the record and the outputs of the last handler. The error says why the process must stop.
    pub(super) fn commit_in_group(&mut self, member: usize) -> Result<(), String> {
        let home = self.homes[member];
        let durability = self.cluster.kind_of(member).durability;
        if self.cluster.kind_of(member).is_replicated {
            self.add_records(member, durability)?;
        } else if durability != Durability::None {
            self.add_record(member, durability)?;
        }
        let ready = self.handled_at(member);
        let outputs = take(&mut self.given.frames);
        for bytes in frames(&outputs) {
            if Timers::is_order(bytes) {
                self.order(member, bytes);
                continue;
            }
            let to = destination(bytes).and_then(|address| self.directory.get(address));
            let waits = to.is_some_and(|to| usize::from(*to) == member)
                && self.cluster.kind_of(member).control.waits_for_disk(bytes);
            let to = to.and_then(|to| self.cluster.members.get(usize::from(*to)));
            let is_local = to.is_some_and(|to| to.node == usize::from(home));
            if !waits && (durability != Durability::Synced || is_local) {
                self.send(member, bytes, ready);
            } else {
                let output = Output {
                    from: member,
                    frame: bytes.to_vec(),
                    ready,
                };
                self.nodes[usize::from(home)]
                    .group
                    .commit
                    .outputs
                    .push(output);
            }
        }
        self.given.frames = outputs;
        self.flush(home);
        Ok(())
    }

    /// Takes the records of all handlers that one input of a replicated service has run. They reach the disk together.
    fn add_records(&mut self, member: usize, durability: Durability) -> Result<(), String> {
        let records: Vec<&[u8]> = frames(&self.given.records).collect();
        let Some(record) = records.iter().find(|it| needs_sync(it)).or(records.first()) else {
            return Ok(());
        };
        let node = self.homes[member];
        let group = &mut self.nodes[usize::from(node)].group;
        group.bytes += self.given.records.len();
        let takes = 1 + u64::from(group.commit.is_syncing());
        let written = self.hosts[member]
            .disk
            .write_batch(&records, group.synced, takes);
        written.map_err(|error| error.to_string())?;
        self.hosts[member].snapshot(group.synced)?;
        let record = record.to_vec();
        self.note_record(node, &record, durability);
        Ok(())
    }

    fn add_record(&mut self, member: usize, durability: Durability) -> Result<(), String> {
        let node = self.homes[member];
        let may_defer = self.cluster.kind_of(member).defer_volatile;
        let Group {
            synced,
            bytes,
            commit,
            deferred,
        } = &mut self.nodes[usize::from(node)].group;
        let record = &self.given.records;
        let mut drained = Vec::new();
        let mut batches = BTreeMap::<usize, Vec<&[u8]>>::new();
        if may_defer && deferred.takes(record, durability) {
            deferred.push(member, Entry::Record(record));
            if deferred.is_due() {
                let keep = |of, entry: Entry| {
                    if let Entry::Record(record) = entry {
                        drained.push((of, record.to_vec()));
                    }
                };
                deferred.drain(keep).map_err(|error| error.to_string())?;
            }
        } else {
            batches.insert(member, vec![record]);
        }
        // Trimmed records are right only together.
        for (of, record) in &drained {
            batches.entry(*of).or_default().push(record);
        }
        let takes = 1 + u64::from(commit.is_syncing());
        for (of, records) in batches {
            *bytes += records.iter().map(|record| record.len()).sum::<usize>();
            let written = self.hosts[of].disk.write_batch(&records, *synced, takes);
            written.map_err(|error| error.to_string())?;
            self.hosts[of].snapshot(*synced)?;
        }
        let record = take(&mut self.given.records);
        self.note_record(node, &record, durability);
        self.given.records = record;
        Ok(())
    }

    /// Tells the group commit of a record, and releases the outputs that need not wait for it.
    fn note_record(&mut self, node: u16, record: &[u8], durability: Durability) {
        let commit = &mut self.nodes[usize::from(node)].group.commit;
        let before = commit.deadline();
        let earlier = commit.add_record(record, durability, self.time);
        if let (None, Some(deadline)) = (before, commit.deadline()) {
            self.queue.push(deadline, Event::Flush { node });
        }
        self.release(earlier);
    }

    /// Syncs what the node of a process has written so far, and returns the number of that batch.
    pub(super) fn force_sync(&mut self, member: usize) -> u64 {
        if !self.has_whole_nodes {
            return 0;
        }
        let node = self.homes[member];
        let Group { synced, commit, .. } = &mut self.nodes[usize::from(node)].group;
        let batch = *synced + 1 + u64::from(commit.is_syncing());
        commit.force();
        self.flush(node);
        batch
    }

    /// Starts a sync if the disk is idle and one is due.
    pub(super) fn flush(&mut self, node: u16) {
        let state = &mut self.nodes[usize::from(node)];
        let Group { bytes, commit, .. } = &mut state.group;
        if commit.is_syncing() {
            return;
        }
        if commit.is_due(*bytes, self.time) {
            commit.start_sync();
            *bytes = 0;
            let life = state.life;
            let done = self.time.max(state.hung_until) + state.slow_by + self.sync_takes();
            self.queue.push(done, Event::Synced { node, life });
        } else {
            let outputs = take(&mut commit.outputs);
            self.release(outputs);
        }
    }

    /// A sync has finished.
    pub(super) fn synced(&mut self, node: u16, life: u32) {
        let state = &mut self.nodes[usize::from(node)];
        if state.life == life && state.group.commit.is_syncing() {
            let outputs = state.group.commit.finish_sync();
            state.group.synced += 1;
            self.release(outputs);
            self.flush(node);
        }
    }

    fn release(&mut self, outputs: Vec<Output>) {
        for Output { from, frame, ready } in outputs {
            self.send(from, &frame, ready.max(self.time));
        }
    }
}
