//! The operator starts members with another `--data`, as a relative path does in another working directory.
//!
//! The members are restarted in turn, each in a directory that is empty at first. The operator goes on once the member is ready, so the
//! service moves to the other directories without a pause. Later, some members or all start in their usual directories again. Once the
//! faults have ended, each member returns to the directory that it last served from. Nothing is ever deleted.
//!
//! A member's computer holds only the directory in use. The other one is kept here. Times are in microseconds.

use super::World;
use super::operator::RESTART;
use crate::computer::Disk;
use crate::judge::service::Standing;
use crate::judge::{Choice, Event};
use crate::service::MAX_MEMBERS;

/// How long the operator waits for a healthy service before it begins, and then for each member to be ready.
const PATIENCE: u64 = 20_000_000;
/// How long members are down when several restart together.
const JOINT_RESTART: u64 = 500_000;

#[derive(Default)]
pub(super) struct Directories {
    tour: Option<Tour>,
    /// For each member, the directory that it does not use.
    unused: [Option<Disk>; MAX_MEMBERS],
    /// Whether its next start uses that directory.
    switches: [bool; MAX_MEMBERS],
}

/// The restarts of one command.
#[derive(Clone, Copy)]
struct Tour {
    first: usize,
    returning: usize,
    /// How long the service runs in the other directories, and then in the usual ones.
    stay: u64,
    stage: Stage,
    /// When the stage ends at the latest.
    until: u64,
}

#[derive(Clone, Copy)]
enum Stage {
    Waiting,
    /// The member with this turn has been restarted.
    Leaving(usize),
    Away,
    Back,
}

impl Directories {
    pub(super) fn is_touring(&self) -> bool {
        self.tour.is_some()
    }
}

impl World<'_> {
    /// The operator makes this slip only once in a run.
    pub(super) fn begin_tour(&mut self, first: usize, returning: usize, stay: u64) {
        let until = self.time + PATIENCE;
        let directories = &mut self.served_mut().directories;
        if directories.unused.iter().all(Option::is_none) {
            directories.tour.get_or_insert(Tour {
                first,
                returning,
                stay,
                stage: Stage::Waiting,
                until,
            });
        }
    }

    pub(super) fn continue_tour(&mut self) {
        let Some(tour) = self.served().directories.tour else {
            return;
        };
        let members = self.members_from(tour.first);
        let is_ready = |turn: usize| {
            members.get(turn).is_some_and(|node| {
                !self.served().directories.switches[*node]
                    && self.roster().members[*node].ready_since.is_some()
            })
        };
        let is_late = self.time >= tour.until;
        let (stage, lasts) = match tour.stage {
            // A single member in an empty directory cannot know that it has ever had data.
            Stage::Waiting if members.len() > 1 && self.is_in_good_order() => {
                (Some(Stage::Leaving(0)), PATIENCE)
            }
            Stage::Leaving(turn) if is_ready(turn) && turn + 1 < members.len() => {
                (Some(Stage::Leaving(turn + 1)), PATIENCE)
            }
            Stage::Leaving(turn) if is_ready(turn) => (Some(Stage::Away), tour.stay),
            Stage::Away if is_late => (Some(Stage::Back), tour.stay),
            _ if is_late => (None, 0),
            _ => return,
        };
        match stage {
            Some(Stage::Leaving(turn)) => self.restart_elsewhere(members[turn], RESTART),
            Some(Stage::Back) => {
                for node in members.into_iter().take(tour.returning) {
                    self.restart_elsewhere(node, JOINT_RESTART);
                }
            }
            _ => {}
        }
        let until = self.time + lasts;
        self.served_mut().directories.tour = stage.map(|stage| Tour {
            stage,
            until,
            ..tour
        });
    }

    /// The members in turn, beginning with this node.
    fn members_from(&self, first: usize) -> Vec<usize> {
        let nodes = (0..MAX_MEMBERS).map(|turn| (first + turn) % MAX_MEMBERS);
        let is_member = |node: &usize| self.roster().members[*node].standing == Standing::Member;
        nodes.filter(is_member).collect()
    }

    /// Whether all members serve with their data, and no other command is under way.
    fn is_in_good_order(&self) -> bool {
        let served = self.served();
        self.roster().is_whole() && !served.orders.is_running() && served.restorations.is_empty()
    }

    fn restart_elsewhere(&mut self, node: usize, down: u64) {
        self.served_mut().directories.switches[node] = true;
        self.stop(node, down);
    }

    /// Restarts the members that have not served from the directory that they use now.
    pub(super) fn correct_directories(&mut self) {
        for node in 0..MAX_MEMBERS {
            let directories = &mut self.served_mut().directories;
            let has_other = directories.unused[node].is_some();
            directories.switches[node] = false;
            if has_other && self.roster().members[node].is_misplaced {
                self.restart_elsewhere(node, RESTART);
            }
        }
    }

    /// Call this before a node starts.
    pub(in crate::world) fn choose_directory(&mut self, node: usize) {
        let Some(served) = &mut self.service else {
            return;
        };
        if !std::mem::take(&mut served.directories.switches[node]) {
            return;
        }
        let next = served.directories.unused[node].take();
        let is_empty = next.is_none();
        let before = self.nodes[node].computer().disk.image();
        self.nodes[node].computer().disk = next.unwrap_or_default();
        self.served_mut().directories.unused[node] = Some(before);
        self.forget_epochs(node);
        let (key, text) = if is_empty {
            ("other_directories", "starts in an empty directory")
        } else {
            ("former_directories", "starts in its former directory")
        };
        self.count(key);
        self.note_node(node, text);
        self.report(Event::Choice(Choice::OtherDirectory { node, is_empty }));
    }

    /// The disk with the directory that a member does not use.
    pub(in crate::world) fn unused_disk(&self, node: usize) -> Option<&Disk> {
        self.service.as_ref()?.directories.unused[node].as_ref()
    }

    /// Both directories of a member are on one disk. Once that is replaced, the operator does not go on.
    pub(in crate::world) fn forget_unused_directory(&mut self, node: usize) {
        if let Some(served) = &mut self.service {
            let directories = &mut served.directories;
            directories.switches[node] = false;
            if directories.unused[node].take().is_some() {
                directories.tour = None;
            }
        }
    }
}
