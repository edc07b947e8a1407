//! Backups and dumps.
//!
//! A file that exists is complete. After a refusal it is unchanged, and after a success it survives a power cut. Unless the command has
//! warned, it holds every write that was acknowledged before the command began.

use super::history::ROOT;
use super::{ServiceJudge, Standing, lie};
use crate::judge::{Exit, FileChange, Nodes, Ruling};
use crate::service::MAX_MEMBERS;

/// The operator's latest backup.
#[derive(Default)]
pub(super) struct Backup {
    point: usize,
    /// Whether a restore has replaced the cluster that it is from.
    pub(super) is_outdated: bool,
}

pub(super) fn check_file(command: &str, exit: Exit, file: FileChange) -> Ruling {
    let what = match exit {
        Exit::Success if file.after.is_none() || file.after != file.written => {
            "succeeds, but its file does not survive a power cut"
        }
        Exit::Refusal if file.after != file.before => "refuses, but has changed its file",
        Exit::Unknown if file.before.is_some() && file.after.is_none() => {
            "has destroyed the earlier file"
        }
        _ => return Ok(()),
    };
    Err(lie(command, what))
}

impl ServiceJudge<'_> {
    pub(super) fn check_backup(
        &mut self,
        began: u64,
        point: Option<usize>,
        sources: Option<Nodes>,
    ) -> Ruling {
        let point = point.unwrap_or(ROOT);
        self.backup = Backup {
            point,
            is_outdated: false,
        };
        let is_vouched_for = sources.is_some_and(|sources| {
            (0..MAX_MEMBERS).all(|node| sources & 1 << node == 0 || self.roster.is_sound(node))
        });
        if !is_vouched_for || self.history.includes(point, self.ledger.tip_before(began)) {
            return Ok(());
        }
        let what = "gives no warning, but lacks a write that was acknowledged before it began";
        Err(lie("backup", what))
    }

    pub(super) fn check_dump(
        &self,
        point: usize,
        directory: Option<usize>,
        has_warned: bool,
    ) -> Ruling {
        let is_member = |node: usize| {
            self.roster.is_sound(node) && self.roster.members[node].standing == Standing::Member
        };
        let (needed, what) = match directory {
            None => (self.backup.point, "lacks a write that the backup has"),
            Some(node) if !is_member(node) => return Ok(()),
            Some(node) if has_warned => (
                self.ledger.tip_of(node),
                "lacks a write that the member has saved and acknowledged",
            ),
            Some(_) => (
                self.ledger.tip(),
                "gives no warning, but lacks an acknowledged write",
            ),
        };
        if self.history.includes(point, needed) {
            return Ok(());
        }
        Err(lie("dump", what))
    }
}
