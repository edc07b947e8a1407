//! Takes a backup from running nodes. The file gets its name only when it is complete, synced and checked.

use crate::archive::Archive;
use crate::earlier::{Kept, keep_if_needed};
use crate::environment::{Environment, NewFile, ThisMachine};
use crate::load::{Figures, check, is_subset, kinds_on};
use crate::placements::Placements;
use pasc_cluster::Plan;
use pasc_console::exit::{Code, Failed};
use pasc_console::report::say;
use pasc_host::compact::snapshot_name;
use pasc_node::backup::format::{self, End, Item, Part};
use std::collections::{BTreeMap, BTreeSet};
use std::io::{self, Read, Seek, SeekFrom, Write};
use std::path::Path;
use std::time::Duration;

/// How to take a backup.
pub struct Take<'t> {
    /// The cluster.
    pub plan: &'t Plan,
    /// The only node to ask.
    pub node: Option<usize>,
    /// How long each node may take to catch up.
    pub wait: Duration,
    /// Whether to go on although acknowledged writes may be missing.
    pub forces: bool,
    /// Whether to load the state before the file gets its name.
    pub loads: bool,
}

/// The file that is being written.
struct Output<'e> {
    environment: &'e dyn Environment,
    new: NewFile,
    parts: Vec<Part>,
    placements: Placements,
    /// Unlike the errors of a node, this one ends the backup.
    error: Option<io::Error>,
    unsynced_bytes: usize,
    /// Whether a node of this cluster has offered its files.
    has_offer: bool,
    /// Whether bytes from a node have arrived with a wrong checksum.
    has_damage: bool,
}

impl Take<'_> {
    /// Writes the backup, and returns it with the figures of each part.
    pub fn run(&self, path: &Path) -> Result<(Archive, Vec<Vec<Figures>>), Failed> {
        self.run_in(&ThisMachine::default(), path)
    }

    /// Damage in a buffer of the node or of this command looks like damage on the node's disk, but does not happen twice.
    pub(crate) fn run_in(
        &self,
        environment: &dyn Environment,
        path: &Path,
    ) -> Result<(Archive, Vec<Vec<Figures>>), Failed> {
        let mut is_damaged = false;
        match self.attempt(environment, path, &mut is_damaged) {
            Err(_) if is_damaged => self.attempt(environment, path, &mut is_damaged).inspect(|_| {
                say("warning: a first attempt was damaged on its way, and the backup was taken again. \
                     The node's files are intact; check the memory of its machine and of this one");
            }),
            taken => taken,
        }
    }

    /// Sets `is_damaged` if a failure is about wrong bytes.
    fn attempt(
        &self,
        environment: &dyn Environment,
        path: &Path,
        is_damaged: &mut bool,
    ) -> Result<(Archive, Vec<Vec<Figures>>), Failed> {
        let failed = |error| Failed::write(path.display(), &error);
        let mut output = Output {
            environment,
            new: environment.create(path).map_err(failed)?,
            parts: Vec::new(),
            placements: Placements::default(),
            error: None,
            unsynced_bytes: 0,
            has_offer: false,
            has_damage: false,
        };
        format::write_start(&mut output.new.file).map_err(failed)?;
        let gaps = self.collect(&mut output);
        output.error.take().map_or(Ok(()), Err).map_err(failed)?;
        *is_damaged = output.has_damage;
        let (parts, gaps) = (output.parts.len(), gaps?);
        Item::End(End { parts, gaps })
            .write(&mut output.new.file)
            .map_err(failed)?;

        *is_damaged = true;
        let archive = Archive::open_at(self.plan, &output.new.temporary, false)?;
        for saved in &archive.parts {
            saved.verify().map_err(|problem| {
                let node = &saved.part.node;
                let text = format!(
                    "no backup was written, because the files of {node} are damaged: {problem}. \
                     Check its disk; the node replaces them at its next check, or ask another with `--name`"
                );
                Failed::new(Code::Io, text)
            })?;
        }
        let loaded = archive.parts.iter().filter(|_| self.loads);
        let figures = loaded.map(|saved| check(self.plan, &archive, saved));
        let figures = figures.collect::<Result<_, _>>()?;
        *is_damaged = false;
        let kept =
            keep_if_needed(self.plan, self.loads, &output.new.place(), &archive).map_err(failed)?;
        output.new.finish().map_err(failed)?;
        if let Some(Kept { path, reason }) = kept {
            environment.warn(&format!(
                "the earlier backup {reason}; it is kept as {}",
                path.display()
            ));
        }
        Ok((archive, figures))
    }

    /// Asks one node after the other, until the output has all data. Returns why writes may be missing.
    fn collect(&self, output: &mut Output) -> Result<Vec<String>, Failed> {
        let (plan, mut problems) = (self.plan, BTreeMap::new());
        let names = &plan.members.nodes;
        let asked = || (0..names.len()).filter(|node| self.node.is_none_or(|only| only == *node));
        for node in asked() {
            if output.lacks(plan, node) {
                output.ask_for_placement(plan, node);
            }
            if self.node.is_some() && output.placements.excludes(plan, node) {
                let name = &names[node];
                return Err(plan.error(format!("{name} has left the cluster; ask another node")));
            }
            if output.lacks(plan, node)
                && let Err(error) = self.fetch(node, false, output)
            {
                output.has_damage |= format::is_damaged(&error);
                problems.insert(node, format!("{}: {error}", names[node]));
            }
        }
        problems.retain(|node, _| output.lacks(plan, *node));
        let mut gaps: Vec<String> = problems.values().cloned().collect();
        if output.has_damage && !gaps.is_empty() {
            let text = format!(
                "no backup was written, because it was damaged on its way from the node. Check the memory of both machines, \
                 and the network:\n  {}",
                gaps.join("\n  ")
            );
            return Err(Failed::new(Code::Trap, text));
        }
        for node in problems.keys().filter(|_| self.forces) {
            if output.lacks(plan, *node) {
                // `gaps` already says what is wrong with this node.
                let _ = self.fetch(*node, true, output);
            }
        }
        let uncovered = output.placements.gaps(plan, &output.parts);
        if self.node.is_none() {
            gaps.extend(uncovered.iter().cloned());
        }
        if !gaps.is_empty() && (!self.forces || output.parts.is_empty()) {
            return Err(self.refusal(&gaps, output.has_offer));
        }
        if output.parts.is_empty() {
            return Err(plan.error("there is nothing to back up: no such process keeps its state"));
        }
        let unasked = (0..names.len()).filter(|node| !problems.contains_key(node));
        let unasked = unasked.filter(|node| gaps.is_empty() && output.lacks(plan, *node));
        let unasked: Vec<_> = unasked.map(|node| names[node].as_str()).collect();
        if !unasked.is_empty() {
            gaps.push(format!("it lacks the data of {}", unasked.join(", ")));
        }
        // Whoever names one node asks for only a share.
        if self.node.is_some() {
            gaps.extend(uncovered);
        }
        Ok(gaps)
    }

    fn refusal(&self, gaps: &[String], has_offer: bool) -> Failed {
        let reasons = gaps.join("\n  ");
        let text = match self.forces || !has_offer {
            true => format!("no backup was written, because no node sent its files:\n  {reasons}"),
            false => format!(
                "no backup was written, because acknowledged writes could be missing:\n  {reasons}\n\
                 Add `--force` to save what the running nodes have"
            ),
        };
        Failed::new(Code::Undecided, text)
    }

    fn fetch(&self, node: usize, forces: bool, output: &mut Output) -> io::Result<()> {
        let wait = if forces { Duration::ZERO } else { self.wait };
        let mut input = output.environment.request_backup(self.plan, node, wait)?;
        format::read_start(&mut input)?;
        let Item::Part(mut part) = Item::read(&mut input)? else {
            return Err(format::damaged());
        };
        part.kinds = kinds_on(self.plan, node);
        let snapshots = part.files.iter().map(|(name, _)| name);
        let snapshots = snapshots.filter(|name| name.starts_with("snapshot-"));
        let snapshots: BTreeSet<String> = snapshots.cloned().collect();
        let expected = part.kinds.keys().map(|address| snapshot_name(address));
        if part.node != self.plan.members.nodes[node] || snapshots != expected.collect() {
            let text = format!(
                "{} answered, and does not match the cluster file",
                part.node
            );
            return Err(io::Error::other(text));
        }
        output.has_offer = true;
        if !forces && let Some(problem) = part.verdict.problem {
            return Err(io::Error::other(problem));
        }
        let is_replica = part.verdict.is_replica;
        output.add(part, &mut input)?;
        if !is_replica {
            output.ask_for_placement(self.plan, node);
        }
        Ok(())
    }
}

impl Output<'_> {
    /// Whether a node keeps state that no part has.
    fn lacks(&self, plan: &Plan, node: usize) -> bool {
        let (name, kinds) = (&plan.members.nodes[node], kinds_on(plan, node));
        let covers = |part: &Part| {
            part.node == *name || part.verdict.is_replica && is_subset(&kinds, &part.kinds)
        };
        !kinds.is_empty()
            && self.error.is_none()
            && !self.parts.iter().any(covers)
            && !self.placements.excludes(plan, node)
    }

    fn ask_for_placement(&mut self, plan: &Plan, node: usize) {
        let answer = self.environment.placement(plan, node);
        self.placements.add(&plan.members.nodes[node], answer);
    }

    /// Appends a part, or nothing if the node breaks off.
    fn add(&mut self, part: Part, input: &mut dyn Read) -> io::Result<()> {
        let start = self.new.file.stream_position()?;
        let copied = self.copy(&part, input);
        if copied.is_ok() {
            self.parts.push(part);
        } else {
            self.new.file.set_len(start)?;
            self.new.file.seek(SeekFrom::Start(start))?;
        }
        copied
    }

    fn copy(&mut self, part: &Part, input: &mut dyn Read) -> io::Result<()> {
        Item::Part(part.clone()).write(self)?;
        for (_, length) in &part.files {
            let crc = format::read_file(input, *length, self)?;
            self.write_all(&crc.to_le_bytes())?;
        }
        Ok(())
    }
}

impl Write for Output<'_> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        // If a node shares this disk, its clients would wait for one large sync at the end.
        const MAX_UNSYNCED_BYTES: usize = 4 << 20;
        let mut written = self.new.file.write_all(bytes);
        self.unsynced_bytes += bytes.len();
        if self.unsynced_bytes > MAX_UNSYNCED_BYTES {
            (written, self.unsynced_bytes) = (written.and_then(|()| self.new.file.sync_data()), 0);
        }
        match written {
            Ok(()) => Ok(bytes.len()),
            Err(error) => Err(self.error.insert(error).kind().into()),
        }
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}
