//! All that the judge gets to see. Nodes and processes are named by their indices in the cluster.

use super::service::history::{Point, Switch};
use crate::check::history::Done;
use crate::config::When;
use crate::service::Request;
use crate::service::sample::Data;
use pasc_core::service::Step;
use pasc_core::service::calls::Answer;
use pasc_vm::Value;
use pasc_vm::frame::Frame;

/// A set of a service's members, one bit for each.
pub(crate) type Nodes = u8;

pub(crate) enum Event<'e> {
    /// The simulator injects a fault into a node.
    Fault(usize, Fault),
    /// The operator decides something.
    Choice(Choice),
    Node(usize, NodeEvent),
    Process(usize, ProcessEvent<'e>),
    Cluster(ClusterEvent<'e>),
    /// The index is that of the member's node.
    Member(usize, MemberEvent<'e>),
    Service(ServiceEvent),
    Command(CommandEvent<'e>),
}

#[derive(Clone, Copy, Debug)]
pub(crate) enum Fault {
    /// The node is killed or told to stop, and will be started again.
    Crash,
    /// Something begins or ends that makes the node count as down, such as a pause. It includes the time that the node gets to recover.
    Outage {
        is_on: bool,
    },
    /// The link to another node is cut or mended.
    Cut {
        to: usize,
        is_on: bool,
    },
    /// The disk becomes slow, or fast again.
    SlowDisk,
    /// Calls of the system may fail from now on, through errors or a lack of room.
    FailingCalls,
    PowerCut,
    /// A file is damaged or deleted.
    Damage,
    /// The disk is replaced with an empty one.
    Wipe,
    /// The disk is replaced with a copy of it from the time `taken`.
    OldCopy {
        taken: u64,
    },
    WrongClock {
        is_on: bool,
    },
    Flip,
}

#[derive(Clone, Copy, Debug)]
pub(crate) enum Choice {
    /// Deletes the data of a member.
    Erase(usize),
    /// Gives a member a wrong list of members.
    WrongList,
    /// Starts a member in an empty directory, or in the one that it has used before the present one. Both stay intact.
    OtherDirectory { node: usize, is_empty: bool },
    /// Starts a node in order to add it.
    Admit(usize),
    /// Asks for the removal of a member.
    Remove(usize),
    /// Replaces the data of one member, which is to return to its cluster.
    Rejoin { node: usize, is_from_backup: bool },
    /// Gives up the cluster for a new one, beginning with the node `first`. A service continues from the point `source`, or starts empty.
    ReplaceCluster { source: Option<usize>, first: usize },
}

#[derive(Clone, Copy, Debug)]
pub(crate) enum NodeEvent {
    /// It has started. `is_marked` says whether its directory has the mark of an unfinished restore.
    Up {
        is_marked: bool,
    },
    Down,
    /// It has refused to start.
    Refused {
        has_failed_calls: bool,
        /// Since when its starts have waited for the peers, if they do.
        waits_since: Option<u64>,
        /// Whether `--host-faults` has hit its code.
        is_victim: bool,
    },
    Failed(Failure, Flips),
    /// The simulator or the operator has replaced its files.
    NewFiles,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Failure {
    /// The node has found corruption, and stops.
    Corruption,
    /// A process has found that its state differs from that of its peers.
    Divergence,
    Panic,
}

/// Where bits have been flipped.
#[derive(Clone, Copy, Default, Debug)]
pub(crate) struct Flips {
    /// Whether one may still be in the node that has failed.
    pub(crate) is_here: bool,
    /// The node whose own code `--host-faults` has hit.
    pub(crate) victim: Option<usize>,
}

/// A redo record, known by its epoch and by its end, which has the CRC.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Record {
    pub(crate) epoch: u64,
    pub(crate) end: [u8; 12],
}

pub(crate) enum ProcessEvent<'e> {
    /// It has loaded a state. `is_aware` says whether that state already knows of lost data.
    Started {
        epoch: u64,
        is_aware: bool,
        /// The fingerprint of `DataLost`, if the program takes that message.
        data_lost: Option<u64>,
    },
    /// It has got another state, through a copy or a switch.
    Replaced,
    /// It gets an input with this fingerprint.
    Receives(u64),
    /// It is `synced`, and has committed. These are its last record that needs a sync, and the number of its first message.
    Committed(Option<Record>, Option<u64>),
    /// Its message with this number leaves the node.
    Sends(Option<u64>),
    /// The answer to [`Question::Durable`].
    Durable(bool),
    /// It sends a message that must agree with others.
    Says(Frame<'e>),
    /// A handler has failed. `has_flip` says whether a flipped bit may still be in the process.
    HandlerFailed {
        has_flip: bool,
    },
    BrokenInvariant(&'e str),
    Misconfigured,
    /// After a fault in it, a wrong message or record has left with a valid CRC.
    Escaped,
    /// It has done something else than its unoptimised build.
    Miscompiled,
}

pub(crate) enum ClusterEvent<'e> {
    /// The states of the processes that must agree at this moment.
    States(When, &'e [(usize, Value)]),
    /// The process with this address has loaded a state that it never had.
    UnknownState(&'e str),
    /// The clients' operations so far, and the indices of those that they wait for.
    Poll(&'e [Done], Vec<usize>),
    /// The answer to [`Question::Sessions`]: the sessions that clients have, and those that each server keeps.
    Sessions(Vec<Value>, Vec<(usize, Value)>),
    /// A client repeats this operation, and no fault has been left since the given time.
    Repeats(&'e Done, u64),
    /// The operator waits for this node, which is not ready.
    Unready(usize),
    /// All faults are over, and nothing more happens.
    Standstill(&'e [Done]),
    /// The run is over. Its history is to be checked for lost writes.
    FinalReads(&'e [Done]),
    /// The run is over. Its history is to be checked for linearizability.
    FinalHistory(&'e [Done]),
}

pub(crate) enum MemberEvent<'e> {
    /// It has started with a list of this many members.
    Started(usize),
    /// Its replica has loaded the state at this point, from the disk or from a peer. `None` if no member ever had that state.
    Loaded(Option<usize>),
    /// Its replica has got to this point by executing the log.
    Executed(usize),
    /// It has aborted the switch to a version of the user's.
    Aborted(Box<Deploy>),
    /// Its state differs from the one that a member had after the same slot.
    Forked,
    /// Its node tells a process that it has never voted.
    Founds(usize),
    /// Its Paxos server promises or accepts, and knows this many slots as decided.
    Votes(u64),
    /// Its node gives up a working link to this node, for another address.
    Abandons(usize),
    /// What it says when it is asked whether it is ready.
    Ready(bool),
    Answered(Answered<'e>),
    /// It has been restored as a member of the new cluster.
    Restored,
    /// It has been emptied to join the new cluster.
    Emptied,
}

pub(crate) struct Deploy {
    /// The state that the version was to take over.
    pub(crate) point: usize,
    pub(crate) version: usize,
    pub(crate) switch: Switch,
}

pub(crate) struct Answered<'e> {
    pub(crate) answer: Answer<'e>,
    /// The owner of the mailbox, if a worker has asked.
    pub(crate) mailbox: Option<&'e str>,
    /// `None` if the gateway has answered by itself.
    pub(crate) origin: Option<Origin>,
    /// Whether the state of any member has taken half of the room that it may have.
    pub(crate) is_near_limit: bool,
}

/// Where a replica has made an answer.
pub(crate) struct Origin {
    pub(crate) point: usize,
    /// How, if it is a read that has bypassed the log.
    pub(crate) read: Option<Step>,
}

pub(crate) enum ServiceEvent {
    /// A call is sent for the first time.
    Called(Request),
    /// A member or a command has reached a new state, which gets the next index in the history.
    Reached(Point),
    /// The answer to [`Question::Holders`].
    Holders(Nodes),
    /// The answer to [`Question::SetAside`].
    SetAside(bool),
    /// Two nodes have shown each other their identities.
    Contact {
        ends: [usize; 2],
        is_accepted: bool,
    },
    /// The members that the log has decided on. If one has left, `whole_logs` are those whose log still begins with the first slot.
    Members {
        members: Nodes,
        whole_logs: Nodes,
    },
    /// Whether the operator is in the middle of restoring the whole cluster.
    Restoring(bool),
    FaultsEnd,
    /// It is time to check the recovery.
    Review,
    /// The operator has lost patience, and is about to do this.
    Rescue(Rescue),
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Rescue {
    Restore,
    Erase(usize),
}

/// How a command has ended.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Exit {
    Success,
    Refusal,
    /// It was interrupted, or says that it is unfinished.
    Unknown,
}

pub(crate) enum CommandEvent<'e> {
    /// A backup or dump has ended. The text is the name of the command, here and below.
    Wrote(&'static str, Exit, FileChange),
    /// It has left a file that is cut off.
    Incomplete(&'static str),
    RestoredWith(GivenOptions),
    /// It has had a state that does not fit the history.
    Strayed(&'static str, Misfit),
    /// It has built this data from a dump that was taken at the given point.
    Built(&'static str, usize, &'e Data),
    /// There is a new backup.
    Backup {
        began: u64,
        /// `None` if it has no data.
        point: Option<usize>,
        /// The members that it is from, if the command has succeeded without a warning.
        sources: Option<Nodes>,
    },
    /// A dump has succeeded.
    Dump {
        point: usize,
        /// The member whose directory it has read, unless it has read the backup.
        directory: Option<usize>,
        has_warned: bool,
    },
    /// `pasc up --fresh` has ended.
    Fresh {
        exit: Exit,
        has_state: bool,
    },
    /// A restore of this node has ended.
    Restore(usize, Exit, DirectoryChange),
    /// A node of a cluster file could not be restored, even on a sound computer.
    Unrestorable(usize),
    /// An order begins. The number tells it from the others.
    Orders(u64, Order),
    Ordered(u64, OrderEnd),
}

/// The checksums of a file that a command writes, or `None` where it does not exist.
#[derive(Clone, Copy, Debug)]
pub(crate) struct FileChange {
    pub(crate) before: Option<u32>,
    pub(crate) written: Option<u32>,
    /// After the power cut, if one has followed the command.
    pub(crate) after: Option<u32>,
}

/// How a restore has left a data directory.
#[derive(Clone, Copy, Default, Debug)]
pub(crate) struct DirectoryChange {
    /// Whether any file differs, apart from the mark of an unfinished restore.
    pub(crate) has_changed: bool,
    /// Whether the command has added or removed that mark.
    pub(crate) has_moved_mark: bool,
    /// These two hold after the power cut, if one has followed the command.
    pub(crate) is_marked: bool,
    pub(crate) has_new_identity: bool,
    /// Whether a fault could make calls fail on that computer.
    pub(crate) has_trouble: bool,
}

impl DirectoryChange {
    /// Whether the member can start with a new state.
    pub(crate) fn is_restored(self) -> bool {
        self.has_changed && !self.is_marked && self.has_new_identity
    }
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Misfit {
    /// No member ever had the state.
    UnknownState,
    /// A slot has had another result than on the members.
    OtherResult,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Order {
    Add(usize),
    /// The node does not listen at the address that was given.
    MistypedAdd(usize),
    Remove(usize),
    ResetTime,
}

#[derive(Clone, Copy, Debug)]
pub(crate) enum OrderEnd {
    /// The node `witness` has confirmed it. `lead` is how far that member's time is ahead of the latest wall clock.
    Done {
        witness: usize,
        lead: u64,
    },
    Refused,
    /// It may still take effect.
    InDoubt,
    /// The member is the only one, so there was nobody to ask.
    Pointless,
}

/// What the judge needs to know before the run goes on.
#[derive(Debug)]
pub(crate) enum Question {
    /// Would this record of a process survive a power cut?
    Durable(usize, Record),
    /// Which sessions do the clients have, and which do these servers keep?
    Sessions(Vec<usize>),
    /// Which data directories hold this call? If `enough` of them have it among their recent writes, older writes need not be read.
    Holders { call: u64, enough: usize },
    /// Do files that any member has set aside hold this call?
    SetAside(u64),
}

/// The options of a restore that has succeeded, and what the command has said about them.
#[derive(Clone, Copy)]
pub(crate) struct GivenOptions {
    /// Whether its list lacks a member that the source is certain to have.
    pub(crate) omits_members: bool,
    pub(crate) names_members: bool,
    /// The point of the new state, if that was converted for another version.
    pub(crate) conversion: Option<usize>,
    pub(crate) names_params: bool,
}
