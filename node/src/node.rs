//! A node: its processes, its sockets, and how it starts and ends.

use crate::client::Client;
use crate::clock::Clock;
use crate::guest::Guest;
use crate::link::Link;
use crate::open::{OpenDisk, open};
use crate::recorder::Recorder;
use crate::setup::{Failed, Level, Peer, Report, Resident, Setup};
use crate::share::Shares;
use crate::sockets::BUFFER;
use crate::web::Web;
use crate::words::{Words, empty_message, message};
use mio::net::{TcpListener, TcpStream};
use mio::{Interest, Poll, Token, Waker};
use pasc_host::batch::Batch;
use pasc_host::config::Durability;
use pasc_host::process::Hosted;
use pasc_vm::Program;
use pasc_vm::peers::introduction;
use pasc_vm::process;
use pasc_vm::timer::start_input;
use slab::Slab;
use std::cmp::Reverse;
use std::collections::{BTreeSet, BinaryHeap, HashMap, VecDeque};
use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::{Instant, SystemTime, UNIX_EPOCH};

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

/// Stops a node from another thread.
#[derive(Clone)]
pub struct Stopper {
    pub(crate) stops: Arc<AtomicBool>,
    waker: Arc<Waker>,
}

impl Stopper {
    /// Asks the node to finish what it has begun, and to end.
    pub fn stop(&self) {
        self.stops.store(true, Ordering::Relaxed);
        // A node that cannot be woken looks by itself sooner or later.
        let _ = self.waker.wake();
    }
}

/// Tells whether a node goes on: the number is odd while it is busy, and then it must not stay the same for long.
pub type Pulse = Arc<AtomicU64>;

/// A process of the node.
pub(crate) struct Process {
    pub(crate) hosted: Hosted,
    pub(crate) address: String,
    pub(crate) durability: Durability,
    pub(crate) program: Program,
    /// How many outputs it has given, those of earlier runs included.
    pub(crate) outputs: u64,
    /// What stands in frames for `Observe {}`, if the program has it.
    pub(crate) observe: Option<u64>,
}

/// Where a frame goes.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Route {
    Process(usize),
    Link(usize),
    Socket(usize),
}

/// What a listener is for.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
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
    Web(Web),
    /// Only waits for the other side to close it.
    Leaving,
}

/// What happened since the last batch was handed to the disk.
#[derive(Default)]
pub(crate) struct Group {
    pub(crate) batch: Batch,
    /// Whether outputs have to wait until the batch is on the disk.
    pub(crate) must_sync: bool,
    /// When to write the batch even if no output waits for it.
    pub(crate) deadline: Option<Instant>,
    /// Frames for others.
    pub(crate) outputs: Vec<u8>,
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
    pub(crate) report: Arc<Report>,
    pub(crate) poll: Poll,
    pub(crate) stopper: Stopper,
    pub(crate) pulse: Pulse,
    pub(crate) clock: Clock,
    pub(crate) processes: Vec<Process>,
    pub(crate) listeners: Vec<(TcpListener, Purpose)>,
    pub(crate) links: Vec<Link>,
    pub(crate) sockets: Slab<Socket>,
    pub(crate) routes: HashMap<Vec<u8>, Route>,
    pub(crate) disk: Option<OpenDisk>,
    pub(crate) recorder: Option<Recorder>,
    pub(crate) group: Group,
    /// An empty batch whose memory the next group reuses.
    pub(crate) spare: Batch,
    /// What leaves once the batch that is being written is on the disk.
    pub(crate) held: Option<Vec<u8>>,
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
    pub(crate) next_connection: u64,
    pub(crate) given: process::Batch,
    pub(crate) buffer: Vec<u8>,
    /// How many bytes wait for all clients.
    pub(crate) buffered: usize,
    pub(crate) started: Instant,
    /// Batches that reached the disk.
    pub(crate) syncs: u64,
    /// When to accept connections again, after that failed.
    pub(crate) accepts_again: Option<Instant>,
    /// The longest frame that any process takes.
    pub(crate) longest: usize,
    /// Warnings in the current second.
    pub(crate) warnings: (Instant, u32),
}

impl Node {
    /// Opens the ports and brings the processes back from the disk.
    pub fn start(mut setup: Setup) -> Result<Node, Failed> {
        allow_many_files();
        let network = |error| Failed::Network("the network cannot be watched".to_owned(), error);
        let poll = Poll::new().map_err(network)?;
        let waker = Arc::new(Waker::new(poll.registry(), WAKER).map_err(network)?);
        let mut listeners = vec![(listen(setup.listen)?, Purpose::Guests)];
        for port in &setup.ports {
            let program = &setup.residents[port.process].origin.program;
            let words = Words::of(program);
            let words =
                words.map_err(|error| Failed::Setup(format!("{}: {error}", program.name)))?;
            let purpose = Purpose::Clients {
                process: port.process,
                words,
            };
            listeners.push((listen(port.listen)?, purpose));
        }
        let report = Arc::new(setup.report);
        let opened = open(&mut setup.residents, &setup.directory, &waker, &report)?;
        let recorder = setup
            .record
            .map(|directory| Recorder::new(&directory, &setup.residents));
        let recorder = recorder.transpose()?;
        let is_new = |process: &Hosted| process.last_input() == (0, 0);
        if recorder.is_some() && !opened.processes.iter().all(is_new) {
            let text = "a recording begins with empty state, but this node has kept some; delete its directory first";
            return Err(Failed::Setup(text.to_owned()));
        }
        let limits = setup
            .residents
            .iter()
            .map(|one| one.origin.options.limits.message_bytes);
        let longest = limits.max().unwrap_or(0) as usize;
        let links = setup.peers.into_iter();
        let links = links.map(|peer| {
            let introductions = introductions(&setup.residents, &peer);
            Link::new(peer, introductions)
        });
        let mut node = Node {
            name: setup.name,
            report,
            poll,
            stopper: Stopper {
                stops: Arc::default(),
                waker,
            },
            pulse: Pulse::default(),
            clock: Clock::new(),
            processes: Vec::new(),
            listeners,
            links: links.collect(),
            sockets: Slab::new(),
            routes: HashMap::new(),
            disk: opened.disk,
            recorder,
            group: Group::default(),
            spare: Batch::default(),
            held: None,
            waiting: VecDeque::new(),
            known: opened.connections.iter().copied().collect(),
            ready: VecDeque::new(),
            dirty: Vec::new(),
            resting: BinaryHeap::new(),
            shares: Shares::default(),
            worked: 0,
            stalled: VecDeque::new(),
            leaving: VecDeque::new(),
            next_connection: first_connection(),
            given: process::Batch::default(),
            buffer: vec![0; BUFFER],
            buffered: 0,
            started: Instant::now(),
            syncs: 0,
            accepts_again: None,
            longest,
            warnings: (Instant::now(), 0),
        };
        for (index, (mut hosted, resident)) in opened
            .processes
            .into_iter()
            .zip(&setup.residents)
            .enumerate()
        {
            let address = resident.address();
            node.routes
                .insert(address.clone().into_bytes(), Route::Process(index));
            let starts = pasc_traces::jsonl::starts(&resident.origin.program);
            if starts && !hosted.machine().has_started() {
                let frame = start_input().to_vec();
                node.waiting.push_back(Waiting {
                    process: index,
                    frame,
                    closes: None,
                });
            }
            let program = resident.origin.program.clone();
            node.processes.push(Process {
                outputs: hosted.machine().sent(),
                hosted,
                address,
                durability: resident.durability,
                observe: empty_message(&program, "Observe"),
                program,
            });
        }
        node.find_routes()?;
        node.forget(&opened.connections);
        Ok(node)
    }

    fn find_routes(&mut self) -> Result<(), Failed> {
        for (index, link) in self.links.iter().enumerate() {
            for address in &link.peer.processes {
                self.routes
                    .insert(address.clone().into_bytes(), Route::Link(index));
            }
        }
        for index in 0..self.listeners.len() {
            let token = self.listener_token(index);
            let (listener, purpose) = &mut self.listeners[index];
            let registered = self
                .poll
                .registry()
                .register(listener, token, Interest::READABLE);
            registered
                .map_err(|error| Failed::Network("a port cannot be watched".to_owned(), error))?;
            let address = listener.local_addr();
            let address = address.map_or_else(|_| "?".to_owned(), |address| address.to_string());
            let text = match purpose {
                Purpose::Guests => format!("listening on {address}"),
                Purpose::Clients { process, .. } => {
                    format!(
                        "`{}` listens on {address}",
                        self.processes[*process].address
                    )
                }
            };
            (self.report)(Level::Info, &text);
        }
        Ok(())
    }

    /// Tells processes that connections of an earlier run are closed.
    fn forget(&mut self, connections: &[(usize, u64)]) {
        for (process, number) in connections {
            let words = self
                .listeners
                .iter()
                .find_map(|(_, purpose)| match purpose {
                    Purpose::Clients { process: of, words } if of == process => words.closed,
                    _ => None,
                });
            if let Some(closed) = words {
                let to = &self.processes[*process].address;
                let from = connection_address(&self.name, *number);
                let frame = message(closed, &from, to);
                let closes = Some(*number);
                self.waiting.push_back(Waiting {
                    process: *process,
                    frame,
                    closes,
                });
            }
        }
    }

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
    pub(crate) fn number_connection(&mut self) -> u64 {
        self.next_connection += 17;
        self.next_connection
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

/// Frames by which the processes of this node introduce themselves to those of another one.
fn introductions(residents: &[Resident], peer: &Peer) -> Vec<u8> {
    let mut frames = Vec::new();
    for (resident, to) in residents
        .iter()
        .flat_map(|resident| peer.processes.iter().map(move |to| (resident, to)))
    {
        // Without it, only messages that are the same in both versions get through.
        let frame = introduction(&resident.origin.program, &resident.address(), to);
        frames.extend(frame.unwrap_or_default());
    }
    frames
}

/// Each connection is an open file, and the system allows few unless it is asked.
fn allow_many_files() {
    #[cfg(unix)]
    {
        use nix::sys::resource::{Resource, getrlimit, setrlimit};
        // Where that is not possible, connections beyond the limit are not accepted.
        if let Ok((_, most)) = getrlimit(Resource::RLIMIT_NOFILE) {
            let _ = setrlimit(Resource::RLIMIT_NOFILE, most, most);
        }
    }
}

fn listen(address: SocketAddr) -> Result<TcpListener, Failed> {
    let bound = TcpListener::bind(address);
    bound.map_err(|error| Failed::Network(format!("cannot listen on {address}"), error))
}

/// What a process calls a connection of this node.
pub(crate) fn connection_address(node: &str, number: u64) -> String {
    format!("{node}#{number:x}")
}

/// Connections count up from the time at which the node started, in microseconds, so that no number returns.
fn first_connection() -> u64 {
    let time = SystemTime::now().duration_since(UNIX_EPOCH);
    time.map_or(0, |time| time.as_micros() as u64 * 17)
}
