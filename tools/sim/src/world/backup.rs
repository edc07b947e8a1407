//! Backs a node up as `pasc backup` does, and writes a node's directory from that as `pasc restore --replace` does.

use super::World;
use super::start::DIRECTORY;
use crate::check::history::Wrong;
use crate::computer::Ending;
use crate::computer::snapshot_holds;
use pasc_core::node::{BackupAnswer, BackupRequest};
use pasc_core::recovery::{Lineage, Offline};
use pasc_core::storage::cut::Cut;
use pasc_core::storage::files::Files;
use pasc_host::memory::Memory;
use std::io::{self, Read};
use std::sync::mpsc::{Receiver, TryRecvError, channel};

/// A backup that has been asked for.
pub(super) struct Attempt {
    node: usize,
    began: u64,
    since: Option<u64>,
    answer: Option<Receiver<BackupAnswer>>,
}

#[derive(Clone)]
pub(super) struct Backup {
    pub(super) node: usize,
    /// It holds every write that was acknowledged before this time.
    pub(super) began: u64,
    files: Memory,
}

impl Backup {
    pub(super) fn holds(&self, bytes: &[u8]) -> bool {
        self.files
            .files()
            .values()
            .any(|it| memchr::memmem::find(it, bytes).is_some() || snapshot_holds(it, bytes))
    }
}

impl Attempt {
    pub(super) fn new(node: usize, began: u64) -> Attempt {
        Attempt {
            node,
            began,
            since: None,
            answer: None,
        }
    }
}

fn read(Cut(files): Cut) -> io::Result<Memory> {
    let files = files.into_iter().map(|(name, length, mut file)| {
        let mut bytes = vec![0; length as usize];
        file.read_exact(&mut bytes).map(|()| (name, bytes))
    });
    files.collect::<io::Result<_>>().map(Memory::of)
}

impl World<'_> {
    /// Returns the backup once the node's processes say that it is a replica with every acknowledged write. Otherwise asks again.
    pub(super) fn continue_backup(&mut self, attempt: &mut Attempt) -> Option<Backup> {
        let (node, began) = (attempt.node, attempt.began);
        if self.time < began {
            return None;
        }
        match attempt.answer.as_ref().map(Receiver::try_recv) {
            Some(Err(TryRecvError::Empty)) => return None,
            Some(Ok(BackupAnswer::NotYet { since })) => attempt.since = Some(since),
            Some(Ok(BackupAnswer::Files(verdict, cut))) if verdict.is_replica => {
                if let Ok(files) = cut.and_then(read) {
                    return Some(Backup { node, began, files });
                }
            }
            _ => attempt.since = None,
        }
        let (sender, answer) = channel();
        attempt.answer = Some(answer);
        let request = BackupRequest {
            since: attempt.since,
            is_last: false,
            answer: Box::new(move |it| _ = sender.send(it)),
        };
        self.nodes[node]
            .running
            .as_mut()?
            .ports
            .backup_requests
            .push(request);
        self.nudge(node);
        None
    }

    /// Loads a backup for a node, and returns the name of its cluster too.
    pub(super) fn load_backup(
        &mut self,
        backup: &Backup,
        node: usize,
        files: &Files,
    ) -> io::Result<(Offline, String)> {
        let (cluster, (settings, residents)) = (
            self.cluster,
            self.settings_of(node).map_err(io::Error::other)?,
        );
        let kept = self
            .members_of(node)
            .zip(residents)
            .filter(|(_, it)| it.origin.options.records);
        let heirs = Vec::from_iter(kept.filter_map(|(member, resident)| {
            let saver = self
                .members_of(backup.node)
                .find(|it| cluster.members[*it].kind == cluster.members[member].kind)?;
            Some((cluster.address(saver), resident.origin))
        }));
        let offline = Offline::load(
            files.system(),
            &backup.files,
            &cluster.nodes[backup.node],
            &heirs,
        )?;
        self.check_loaded_states();
        Ok((offline, settings.cluster))
    }

    /// As `pasc backup --check` would say.
    pub(super) fn is_usable(&mut self, backup: &Backup) -> bool {
        let files = Files::new(&self.new_os(backup.node).system(), DIRECTORY.as_ref());
        self.load_backup(backup, backup.node, &files)
            .is_ok_and(|(offline, cluster)| offline.check_rejoin(&cluster, "").is_ok())
    }

    /// Stops a node and restores it. If a fault gets in the way, the operator mends the computer and tries again.
    pub(super) fn restore_node(&mut self, backup: &Backup, node: usize, rejoins: bool, down: u64) {
        self.halt(node, "its node is restored from the backup", down);
        self.settings
            .records
            .take_if(|member| self.cluster.node_of(*member) == node);
        self.forget_epochs(node);
        let restored = self.try_restore(backup, node, rejoins).or_else(|_| {
            self.nodes[node].computer().mend();
            self.try_restore(backup, node, rejoins)
        });
        if let Err(error) = restored {
            self.violate(
                Wrong::Recovery,
                format!("{} cannot be restored: {error}", self.cluster.nodes[node]),
            );
        }
    }

    fn try_restore(&mut self, backup: &Backup, node: usize, rejoins: bool) -> io::Result<()> {
        let os = self.new_os(node);
        let files = Files::new(&os.system(), DIRECTORY.as_ref());
        let restored = self
            .load_backup(backup, node, &files)
            .and_then(|(mut offline, cluster)| {
                offline.restore(!rejoins)?;

                let id = offline.id().unwrap_or_default();
                offline.save(
                    files.path(),
                    &cluster,
                    &self.cluster.nodes[node],
                    if rejoins {
                        Lineage::Same
                    } else {
                        Lineage::Restored(&id)
                    },
                    true,
                )?;
                Ok(())
            });
        let mut computer = os.computer();
        if !os.is_alive() && computer.ending == Ending::PowerCut {
            computer.lose_power();
        }
        restored
    }
}
