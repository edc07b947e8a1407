//! The operator takes backups and dumps.

use super::World;
use super::operator::{Interruption, RESTART, exit_of};
use crate::computer::lock;
use crate::judge::service::history::ROOT;
use crate::judge::{CommandEvent, Event, FileChange};
use crate::story::{BackupForm, DumpForm};
use crate::world::shell::{BACKUP, BackupOptions, DUMP, Offers, SOURCE, Shell, Source};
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

/// One of the operator's two files, and its checksum before a command writes it.
struct Target {
    command: &'static str,
    name: &'static str,
    before: Option<u32>,
}

impl World<'_> {
    fn new_backup(&self, form: BackupForm, node: usize, repeats: bool, began: u64) -> Backup {
        let nodes = (0..self.roster().listed).filter(|asked| !form.is_quick || *asked == node);
        Backup {
            form,
            node,
            repeats,
            interruption: None,
            began,
            offers: Offers::new(nodes, began, WAIT),
        }
    }

    pub(super) fn begin_backup(
        &mut self,
        form: BackupForm,
        node: usize,
        repeats: bool,
        interruption: Option<Interruption>,
    ) {
        let node = node.min(self.roster().listed - 1);
        let backup = Backup {
            interruption,
            ..self.new_backup(form, node, repeats, self.time)
        };
        let backups = &mut self.served_mut().backups;
        backups.retain(|earlier| !(earlier.repeats && repeats));
        backups.push(backup);
    }

    pub(super) fn continue_backups(&mut self) -> Result<(), String> {
        for mut backup in std::mem::take(&mut self.served_mut().backups) {
            if self.time < backup.began || !self.collect_offers(&mut backup.offers) {
                self.served_mut().backups.push(backup);
                continue;
            }
            if backup.repeats {
                let next = self.new_backup(backup.form, backup.node, true, self.time + PAUSE);
                self.served_mut().backups.push(next);
            }
            self.take_backup(backup)?;
        }
        Ok(())
    }

    fn take_backup(&mut self, backup: Backup) -> Result<(), String> {
        let form = backup.form;
        let plan = self.plan(self.served().members[backup.node].version)?;
        let target = self.target("backup", BACKUP);
        let mut shell = self.interrupted_shell(None, backup.interruption);
        let nodes = &self.cluster.nodes;
        let options = BackupOptions {
            only: form.is_quick.then(|| nodes[backup.node].as_str()),
            replaces: form.replaces,
            forces: form.forces,
            loads: !form.is_quick,
        };
        let taken = shell.back_up(&plan, backup.offers, options);
        if !self.end_writing(&shell, &target, taken.as_ref().err(), backup.interruption) {
            return Ok(());
        }
        let shell = self.shell(None);
        let Ok(source) = data::Source::open_at(&shell.locate(BACKUP.as_ref()), None) else {
            self.report(Event::Command(CommandEvent::Incomplete("backup")));
            return Ok(());
        };
        // The member may have had no data yet, which a restore then says.
        let has_data = source.read().is_ok();
        let point = has_data
            .then(|| self.locate_command("backup", ROOT))
            .flatten();
        self.served_mut().has_backup = point.is_some();
        let archive = taken.ok().map(|(archive, _)| archive);
        let sources = archive
            .filter(|archive| archive.gaps.is_empty())
            .map(|archive| {
                let has_part = |node: &usize| {
                    archive
                        .parts
                        .iter()
                        .any(|saved| saved.part.node == nodes[*node])
                };
                (0..self.cluster.served)
                    .filter(has_part)
                    .map(|node| 1 << node)
                    .sum()
            });
        self.report(Event::Command(CommandEvent::Backup {
            began: backup.began,
            point,
            sources,
        }));
        Ok(())
    }

    pub(super) fn dump(&mut self, form: DumpForm, node: usize, interruption: Option<Interruption>) {
        let source = if form.of_directory {
            self.kill(node, "its node is killed", RESTART);
            Source(self.nodes[node].computer.clone(), DIRECTORY)
        } else {
            self.operators_file(BACKUP)
        };
        let request = DumpRequest {
            source: SOURCE.as_ref(),
            address: None,
            output: DUMP.as_ref(),
            replaces: form.replaces,
        };
        let shell = self.interrupted_shell(Some(&source), interruption);
        let target = self.target("dump", DUMP);
        let dumped = commands::dump(&shell, &request);
        let point = self.locate_command("dump", ROOT).unwrap_or(ROOT);
        if self.end_writing(&shell, &target, dumped.as_ref().err(), interruption) {
            self.served_mut().dump_point = point;
            let has_end = |file: &[u8]| memchr::memmem::find(file, b"\n{\"end\": true").is_some();
            if self.examine_file(DUMP, has_end) != Some(true) {
                self.report(Event::Command(CommandEvent::Incomplete("dump")));
            }
        }
        if let Ok(summary) = dumped {
            self.report(Event::Command(CommandEvent::Dump {
                point,
                directory: form.of_directory.then_some(node),
                has_warned: !summary.gaps.is_empty(),
            }));
        }
    }

    fn examine_file<T>(&self, name: &str, examine: impl FnOnce(&[u8]) -> T) -> Option<T> {
        lock(&self.operator).disk.file(name.as_ref()).map(examine)
    }

    fn target(&self, command: &'static str, name: &'static str) -> Target {
        Target {
            command,
            name,
            before: self.examine_file(name, crc32fast::hash),
        }
    }

    /// Ends a command that writes one file, and returns whether that file has changed.
    fn end_writing(
        &mut self,
        shell: &Shell,
        target: &Target,
        failed: Option<&Failed>,
        interruption: Option<Interruption>,
    ) -> bool {
        let written = self.examine_file(target.name, crc32fast::hash);
        if self.end_process(&shell.os, target.command, failed, interruption) {
            lock(&self.operator).lose_power();
        }
        // A later power cut must not bring another file back, whose point is forgotten by then.
        lock(&self.operator).reboot();
        let file = FileChange {
            before: target.before,
            written,
            after: self.examine_file(target.name, crc32fast::hash),
        };
        let exit = exit_of(&shell.os, failed);
        self.report(Event::Command(CommandEvent::Wrote(
            target.command,
            exit,
            file,
        )));
        if failed.is_none() {
            self.count(if target.name == DUMP {
                "dumps"
            } else {
                "backups"
            });
        }
        file.after != file.before
    }
}
