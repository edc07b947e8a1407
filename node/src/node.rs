//! A node: its processes, its sockets, and how it ends.

use crate::capacity::Capacity;
use crate::chores::Chores;
use crate::client::Client;
use crate::clock::Clock;
use crate::guest::Guest;
use crate::link::Link;
use crate::logbook::Logbook;
use crate::open::OpenDisk;
use crate::peers::Membership;
use crate::recorder::Recorder;
use crate::routes::Routes;
use crate::setup::Failed;
use crate::share::Shares;
use crate::status::Counts;
use crate::web::Web;
use crate::words::Words;
use mio::net::{TcpListener, TcpStream};
use mio::{Poll, Token, Waker};
use pasc_host::batch::Batch;
use pasc_host::commit::GroupCommit;
use pasc_host::config::Durability;
use pasc_host::control::Control;
use pasc_host::guard::{Damaged, Guarded};
use pasc_host::process::Hosted;
use pasc_vm::Program;
use pasc_vm::process;
use slab::Slab;
use std::cmp::Reverse;
use std::collections::{BTreeSet, BinaryHeap, VecDeque};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::Instant;

/// How a node ended.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Ended {
    /// It was asked to stop.
    Stopped,
    /// Corruption was detected, so nothing in its memory can be trusted: what, for people. Its files can.
    Corrupted(String),
}

/// Why the loop ends early.
pub(crate) enum Halt {
    Corrupted(String),
    Failed(Failed),
}

impl From<Failed> for Halt {
    fn from(failed: Failed) -> Halt {
        Halt::Failed(failed)
    }
}

impl From<Damaged> for Halt {
    fn from(damaged: Damaged) -> Halt {
        Halt::Corrupted(damaged.to_string())
    }
}

/// Stops a node from another thread.
#[derive(Clone)]
pub struct Stopper {
    pub(crate) stops: Arc<AtomicBool>,
    pub(crate) waker: Arc<Waker>,
}

impl Stopper {
    /// Asks the node to finish what it has begun, and to end.
    pub fn stop(&self) {
        self.stops.store(true, Ordering::Relaxed);
        // A node that cannot be woken looks by itself sooner or later.
        let _ = self.waker.wake();
    }
}

/// Tells whether a node goes on: the number is odd while it is busy, and changes at least once a second.
pub type Pulse = Arc<AtomicU64>;

/// A process of the node.
pub(crate) struct Process {
    pub(crate) hosted: Hosted,
    pub(crate) address: String,
    pub(crate) durability: Guarded<Durability>,
    pub(crate) program: Program,
    /// How many outputs it has given, those of earlier runs included.
    pub(crate) outputs: u64,
    pub(crate) control: Control,
}

/// What a listener is for.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(crate) enum Purpose {
    /// Frames.
    Guests,
    /// Bytes for a process.
    Clients { process: usize, words: Words },
}

/// A connection that somebody made to the node.
pub(crate) struct Socket {
    pub(crate) stream: TcpStream,
    pub(crate) role: Role,
    /// Whether it waits to be read.
    pub(crate) is_ready: bool,
    /// Whether the other side has sent everything.
    pub(crate) is_ending: bool,
    /// Whether it waits to be written.
    pub(crate) is_dirty: bool,
    /// Whether the other side has to read before more can be written.
    pub(crate) is_blocked: bool,
}

pub(crate) enum Role {
    Client(Client),
    Guest(Guest),
    /// Connected to the node port at this time, and has not shown yet whether it speaks HTTP or frames.
    Undecided(Instant),
    /// Only waits for the other side to close it.
    Leaving,
}

/// An input for a process of this node.
pub(crate) struct Waiting {
    pub(crate) process: usize,
    pub(crate) frame: Vec<u8>,
    /// The connection that this tells to be closed.
    pub(crate) closes: Option<u64>,
}

/// A node that has handled more inputs has not only started.
const USEFUL: u64 = 100;

pub(crate) const WAKER: Token = Token(0);

/// A node.
pub struct Node {
    pub(crate) name: String,
    pub(crate) log: Logbook,
    pub(crate) poll: Poll,
    pub(crate) stopper: Stopper,
    pub(crate) pulse: Pulse,
    pub(crate) clock: Clock,
    pub(crate) processes: Vec<Process>,
    pub(crate) listeners: Vec<(TcpListener, Guarded<Purpose>)>,
    pub(crate) links: Vec<Link>,
    pub(crate) sockets: Slab<Socket>,
    pub(crate) routes: Routes,
    pub(crate) disk: Option<OpenDisk>,
    pub(crate) recorder: Option<Recorder>,
    pub(crate) group: GroupCommit<u8>,
    /// What happened since the last batch was handed to the disk.
    pub(crate) batch: Batch,
    /// Whether the files must be set aside before that batch is written.
    pub(crate) sets_aside: bool,
    /// An empty batch whose memory the next group reuses.
    pub(crate) spare: Batch,
    /// Inputs for processes of this node.
    pub(crate) waiting: VecDeque<Waiting>,
    /// Connections that processes know: process and number.
    pub(crate) known: BTreeSet<(usize, u64)>,
    /// Sockets with something to read, and to write.
    pub(crate) ready: VecDeque<usize>,
    pub(crate) dirty: Vec<usize>,
    /// Clients that have taken more than their share, and until when they rest.
    pub(crate) resting: BinaryHeap<Reverse<(u64, usize)>>,
    pub(crate) shares: Shares,
    /// How much processor time this thread had used when this turn began, in microseconds.
    pub(crate) worked: u64,
    /// Clients that do not read, with their numbers, and when to look at them again.
    pub(crate) stalled: VecDeque<(Instant, usize, u64)>,
    /// Sockets that only wait for the other side to close them, and until when.
    pub(crate) leaving: VecDeque<(Instant, usize)>,
    /// The number of the latest connection.
    pub(crate) next_connection: Guarded<u64>,
    pub(crate) given: process::Batch,
    pub(crate) buffer: Vec<u8>,
    /// How many bytes wait for all clients.
    pub(crate) buffered: usize,
    pub(crate) started: Instant,
    /// When the latest batch was handed to the disk.
    pub(crate) committed: Instant,
    pub(crate) counts: Counts,
    /// When to accept connections again, after that failed.
    pub(crate) accepts_again: Option<Instant>,
    /// The longest frame that any process takes.
    pub(crate) longest: usize,
    pub(crate) capacity: Capacity,
    pub(crate) membership: Membership,
    pub(crate) chores: Chores,
    pub(crate) web: Arc<Web>,
}

impl Node {
    /// What stops this node.
    pub fn stopper(&self) -> Stopper {
        self.stopper.clone()
    }

    /// Whether it has served anybody since it started.
    pub fn was_useful(&self) -> bool {
        let processes = self.processes.iter();
        processes
            .map(|process| process.hosted.handled())
            .sum::<u64>()
            > USEFUL
    }

    /// What a watchdog looks at.
    pub fn pulse(&self) -> Pulse {
        self.pulse.clone()
    }

    /// Numbers a connection. In hexadecimal, two multiples of 17 always differ in more than one digit, so no single flipped
    /// bit makes the address of one connection that of another.
    pub(crate) fn number_connection(&mut self) -> Result<u64, Damaged> {
        self.next_connection.update(|number| *number += 17)?;
        self.next_connection.get().copied()
    }

    pub(crate) fn listener_token(&self, index: usize) -> Token {
        Token(1 + index)
    }

    pub(crate) fn link_token(&self, index: usize) -> Token {
        Token(1 + self.listeners.len() + index)
    }

    pub(crate) fn socket_token(&self, index: usize) -> Token {
        Token(1 + self.listeners.len() + self.links.len() + index)
    }
}

/// What a process calls a connection of this node.
pub(crate) fn connection_address(node: &str, number: u64) -> String {
    format!("{node}#{number:x}")
}
