//! The operator takes backups and dumps.
//!
//! A file that exists is complete. After a refusal it is unchanged, and after a success it survives a power cut. Unless the command has
//! warned, it holds every write that was acknowledged before the command began.

use super::operator::{Interruption, RESTART};
use super::{Fate, Served, Standing, World};
use crate::computer::lock;
use crate::service::history::ROOT;
use crate::story::{BackupForm, DumpForm};
use crate::world::shell::{BACKUP, DUMP, Offers, SOURCE, Shell, Source};
use crate::world::start::DIRECTORY;
use pasc_backup::commands::{self, DumpRequest};
use pasc_backup::data;
use pasc_backup::environment::Environment;
use pasc_console::exit::Failed;

/// How long each node may take to catch up, and the pause between repeated backups. Both are in microseconds.
const WAIT: u64 = 2_000_000;
const PAUSE: u64 = 2_000_000;

/// A backup that is being taken, or is due.
pub(super) struct Backup {
    form: BackupForm,
    node: usize,
    repeats: bool,
    interruption: Option<Interruption>,
    began: u64,
    offers: Offers,
}

impl Served<'_> {
    /// Whether a member holds the history that callers see, as far as it has come.
    fn is_sound(&self, node: usize) -> bool {
        let member = &self.members[node];
        member.stray.is_none()
            && member.fate != Fate::Left
            && !member.is_destroyed
            && !self.needs_restore
    }

    fn new_backup(&self, form: BackupForm, node: usize, repeats: bool, began: u64) -> Backup {
        let nodes = (0..self.listed).filter(|it| !form.is_quick || *it == node);
        Backup {
            form,
            node,
            repeats,
            interruption: None,
            began,
            offers: Offers::new(nodes, began, WAIT),
        }
    }
}

impl World<'_> {
    pub(super) fn begin_backup(
        &mut self,
        form: BackupForm,
        node: usize,
        repeats: bool,
        interruption: Option<Interruption>,
    ) {
        if let Some(served) = &mut self.service {
            let backup = served.new_backup(form, node.min(served.listed - 1), repeats, self.time);
            served.backups.retain(|it| !(it.repeats && repeats));
            served.backups.push(Backup {
                interruption,
                ..backup
            });
        }
    }

    pub(super) fn continue_backups(&mut self) -> Result<(), String> {
        let backups = self
            .service
            .as_mut()
            .map(|it| std::mem::take(&mut it.backups));
        for mut backup in backups.unwrap_or_default() {
            let (form, node, repeats) = (backup.form, backup.node, backup.repeats);
            if self.time < backup.began || !self.collect_offers(&mut backup.offers) {
                if let Some(served) = &mut self.service {
                    served.backups.push(backup);
                }
                continue;
            }
            self.take_backup(backup)?;
            if let Some(served) = self.service.as_mut().filter(|_| repeats) {
                served
                    .backups
                    .push(served.new_backup(form, node, true, self.time + PAUSE));
            }
        }
        Ok(())
    }

    fn take_backup(
        &mut self,
        Backup {
            form,
            node,
            interruption,
            began,
            offers,
            ..
        }: Backup,
    ) -> Result<(), String> {
        let version = self
            .service
            .as_ref()
            .map_or(0, |it| it.members[node].version);
        let (plan, before) = (self.plan(version)?, self.read_file(BACKUP));
        let mut shell = self.interrupted_shell(None, interruption);
        let only = form.is_quick.then(|| self.cluster.nodes[node].as_str());
        let taken = shell.back_up(
            &plan,
            offers,
            only,
            [form.replaces, form.forces, !form.is_quick],
        );
        let is_new = self.judge_file(
            &shell,
            ("backup", BACKUP),
            before,
            taken.as_ref().err(),
            interruption,
        );
        if !is_new {
            return Ok(());
        }
        let shell = self.shell(None);
        let Ok(source) = data::Source::open_at(&shell.locate(BACKUP.as_ref()), None) else {
            self.catch_lie("backup", "has left a file that is not complete");
            return Ok(());
        };
        // The member may have had no data yet, which a restore then says.
        let point = source
            .read()
            .ok()
            .and_then(|_| self.locate_command("backup", ROOT));
        let Some(served) = &mut self.service else {
            return Ok(());
        };
        (served.backup_point, served.is_backup_outdated) = (point, false);
        let is_sound = |name: &String| {
            self.cluster
                .nodes
                .iter()
                .position(|it| it == name)
                .is_some_and(|it| served.is_sound(it))
        };
        let is_vouched_for = taken.is_ok_and(|(it, _)| {
            it.gaps.is_empty() && it.parts.iter().all(|it| is_sound(&it.part.node))
        });
        if is_vouched_for
            && !served
                .history
                .includes(point.unwrap_or(ROOT), served.ledger.tip_before(began))
        {
            self.catch_lie(
                "backup",
                "gives no warning, but lacks a write that was acknowledged before it began",
            );
        }
        Ok(())
    }

    pub(super) fn dump(&mut self, form: DumpForm, node: usize, interruption: Option<Interruption>) {
        let source = match form.of_directory {
            true => {
                self.halt(node, "its node is killed", RESTART);
                Source(self.nodes[node].computer.clone(), DIRECTORY)
            }
            false => self.operators_file(BACKUP),
        };
        let request = DumpRequest {
            source: SOURCE.as_ref(),
            address: None,
            output: DUMP.as_ref(),
            replaces: form.replaces,
        };
        let (shell, before) = (
            self.interrupted_shell(Some(&source), interruption),
            self.read_file(DUMP),
        );
        let dumped = commands::dump(&shell, &request);
        let point = self.locate_command("dump", ROOT).unwrap_or(ROOT);
        let is_new = self.judge_file(
            &shell,
            ("dump", DUMP),
            before,
            dumped.as_ref().err(),
            interruption,
        );
        let has_end = |file: Vec<u8>| memchr::memmem::find(&file, b"\n{\"end\": true").is_some();
        if is_new && !self.read_file(DUMP).is_some_and(has_end) {
            return self.catch_lie("dump", "has left a file that is not complete");
        }
        let Some(served) = &mut self.service else {
            return;
        };
        if is_new {
            served.dump_point = point;
        }
        let is_member = served.is_sound(node) && served.members[node].standing == Standing::Member;
        let (needed, lie) = match dumped {
            Ok(_) if !form.of_directory => (
                served.backup_point.unwrap_or(ROOT),
                "lacks a write that the backup has",
            ),
            Ok(summary) if is_member && summary.gaps.is_empty() => (
                served.ledger.tip(),
                "gives no warning, but lacks an acknowledged write",
            ),
            Ok(_) if is_member => (
                served.ledger.tip_of(node),
                "lacks a write that the member has saved and acknowledged",
            ),
            _ => return,
        };
        if !served.history.includes(point, needed) {
            self.catch_lie("dump", lie);
        }
    }

    fn read_file(&self, name: &str) -> Option<Vec<u8>> {
        lock(&self.operator)
            .disk
            .file(name.as_ref())
            .map(<[u8]>::to_vec)
    }

    /// Ends a command that writes one file, and returns whether that file has changed.
    fn judge_file(
        &mut self,
        shell: &Shell,
        (command, name): (&str, &str),
        before: Option<Vec<u8>>,
        failed: Option<&Failed>,
        interruption: Option<Interruption>,
    ) -> bool {
        let written = self.read_file(name);
        if self.end_process(&shell.os, command, failed, interruption) {
            lock(&self.operator).lose_power();
        }
        // A later power cut must not bring another file back, whose point is forgotten by then.
        lock(&self.operator).reboot();
        let after = self.read_file(name);
        match failed {
            None if after.is_none() || after != written => self.catch_lie(
                command,
                "succeeds, but its file does not survive a power cut",
            ),
            None => self.count(if name == DUMP { "dumps" } else { "backups" }),
            Some(_) if shell.os.is_alive() && after != before => {
                self.catch_lie(command, "refuses, but has changed its file")
            }
            Some(_) if before.is_some() && after.is_none() => {
                self.catch_lie(command, "has destroyed the earlier file")
            }
            Some(_) => {}
        }
        after != before
    }
}
