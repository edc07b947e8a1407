//! Every loss and delay that a run may have, and what grants it.
//!
//! A rule may overlook something only if it can [claim](Excuses::claim) an excuse. That takes three things:
//!
//! 1. An injected fault or an operator's choice has granted the excuse. No other event does, whatever a node says or does.
//! 2. The story permits it.
//! 3. The case is within the scope that the excuse describes. The rule checks that, in the file that the excuse names.
//!
//! A scope can depend on what the fault has led to, such as which members have recovered, or have accepted each other.

use super::{Choice, Event, Fault};
use serde::{Deserialize, Serialize};

macro_rules! excuses {
    ($($(#[doc = $doc:literal])+ $variant:ident = $name:literal;)+) => {
        /// A loss or delay that is no violation.
        #[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
        pub enum Excuse {
            $($(#[doc = $doc])+ #[serde(rename = $name)] $variant,)+
        }

        impl Excuse {
            /// In the order in which reports show them.
            pub const ALL: &[Excuse] = &[$(Excuse::$variant),+];

            /// Its name in a story.
            pub fn name(self) -> &'static str {
                match self { $(Excuse::$variant => $name,)+ }
            }

            /// The key under which a report counts the runs that have needed it.
            pub fn key(self) -> &'static str {
                match self { $(Excuse::$variant => concat!("excused_", $name),)+ }
            }
        }
    };
}

excuses! {
    /// **A loss.** Half of the members have lacked their data at once, and every disk that is known to hold a write is wiped, damaged,
    /// rolled back or removed from the service. That write and all later ones may be lost (`service/ledger.rs`). Also, a change that was
    /// waiting for the disk when a file was damaged need not be on that one disk (`nodes/durability.rs`).
    DestroyedDisks = "destroyed_disks";
    /// **A loss.** The operator replaces the cluster with one from a backup, dump or directory, or with an empty one. All writes that
    /// this source lacks are lost (`service/restores.rs`), and each message that must agree may change once (`nodes/agreement.rs`).
    Restore = "restore";
    /// **A loss.** A member that such a restore has not reached yet still belongs to the old cluster, and so does one that rejoins from a
    /// backup of the old cluster. Whatever they acknowledge is lost (`service/answers.rs`).
    ReplacedCluster = "replaced_cluster";
    /// **A loss.** An old copy of a member's disk is put back, and begins a second history. The writes of either history may leave the
    /// service, but a member that gives them up must set files aside that hold them (`service/old_copies.rs`).
    OldCopy = "old_copy";
    /// **A loss.** A member starts with an empty disk, and with a short list that names only empty members. It cannot know that the
    /// service exists, and may found a second one, which other empty members may join. Whatever they acknowledge is lost. Such a member
    /// must stop answering 15 s after a majority of the real members has refused it (`service/strays.rs`).
    SecondCluster = "second_cluster";
    /// **A delay.** Half of the members have lost their data, or have not got it yet. The service may stay down until the operator
    /// restores it (`service/recovery.rs`).
    LostMajority = "lost_majority";
    /// **A delay.** After an old copy, members have different histories, and no majority serves either. The service may stay down until the
    /// operator restores it (`service/old_copies.rs`).
    SplitHistories = "split_histories";
    /// **A delay.** A member whose data is destroyed, or which belongs to a second cluster, may stay out until the operator empties it
    /// (`service/recovery.rs`).
    LostMember = "lost_member";
    /// **A delay.** So many clocks are wrong that the service cannot know the time. Its time may be ahead, and timers may fire
    /// early or late (`service/clocks.rs`).
    WrongClocks = "wrong_clocks";
    /// **A delay.** Faults have left no healthy majority that a client can reach, or one has begun or ended too recently. The deadlines of
    /// a cluster file count from then (`nodes/liveness.rs`).
    Disturbance = "disturbance";
    /// **A delay.** A fault has hit a new cluster before its first answer. The cluster may wait for all of its members
    /// (`nodes/liveness.rs`).
    Founding = "founding";
    /// **A delay.** A node that has lost power is unsure of its last votes, so an election may wait longer for the others
    /// (`nodes/liveness.rs`).
    ElectionAfterPowerCut = "election_after_power_cut";
    /// **A delay.** A node may fail to start while a fault makes its calls fail, and may then wait for its peers (`nodes/failures.rs`).
    /// A restore that refuses on such a node may have cleaned up its directory (`service/restores.rs`).
    FailingNode = "failing_node";
    /// **A delay.** A node with a flipped bit may stop, and its handlers may fail (`nodes/failures.rs`).
    FlippedBit = "flipped_bit";
}

use Excuse::*;

/// The excuses that an event grants.
fn granted_by(event: &Event) -> &'static [Excuse] {
    match event {
        Event::Fault(_, fault) => match fault {
            Fault::Crash | Fault::Cut { .. } | Fault::SlowDisk => &[Disturbance, Founding],
            Fault::Outage { .. } | Fault::FailingCalls => &[Disturbance, Founding, FailingNode],
            Fault::PowerCut => &[Disturbance, Founding, ElectionAfterPowerCut],
            Fault::Damage | Fault::Wipe => &[DestroyedDisks, LostMajority, LostMember],
            Fault::OldCopy { .. } => &[
                DestroyedDisks,
                LostMajority,
                LostMember,
                OldCopy,
                SplitHistories,
            ],
            Fault::WrongClock { .. } => &[WrongClocks],
            Fault::Flip => &[Disturbance, Founding, FailingNode, FlippedBit],
        },
        Event::Choice(choice) => match choice {
            Choice::Erase(_) | Choice::Rejoin { .. } => &[DestroyedDisks, LostMajority, LostMember],
            Choice::WrongList => &[SecondCluster, LostMember],
            Choice::ReplaceCluster { .. } => &[Restore, ReplacedCluster],
            Choice::OtherDirectory { .. } | Choice::Admit(_) | Choice::Remove(_) => &[],
        },
        _ => &[],
    }
}

/// A set of excuses, one bit for each.
type Set = u32;

fn set_of(excuses: &[Excuse]) -> Set {
    let bits = excuses.iter().map(|excuse| 1 << *excuse as u32);
    bits.fold(0, |set, bit| set | bit)
}

pub(super) struct Excuses {
    granted: Set,
    permitted: Set,
    used: Set,
    /// The latest that was claimed and granted, but is not permitted.
    forbidden: Option<Excuse>,
}

impl Excuses {
    pub(super) fn new(permitted: Option<&[Excuse]>) -> Excuses {
        Excuses {
            granted: 0,
            permitted: set_of(permitted.unwrap_or(Excuse::ALL)),
            used: 0,
            forbidden: None,
        }
    }

    pub(super) fn grant(&mut self, event: &Event) {
        self.granted |= set_of(granted_by(event));
    }

    /// Returns whether the excuse holds. Call this only for something that would otherwise be a violation.
    #[must_use]
    pub(super) fn claim(&mut self, excuse: Excuse) -> bool {
        let granted = self.granted & set_of(&[excuse]);
        if granted & !self.permitted != 0 {
            self.forbidden = Some(excuse);
        }
        self.used |= granted & self.permitted;
        granted & self.permitted != 0
    }

    pub(super) fn take_forbidden(&mut self) -> Option<Excuse> {
        self.forbidden.take()
    }

    pub(super) fn used(&self) -> impl Iterator<Item = Excuse> {
        let all = Excuse::ALL.iter().copied();
        all.filter(|excuse| self.used & set_of(&[*excuse]) != 0)
    }
}
