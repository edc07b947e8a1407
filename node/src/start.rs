//! Starting a node: its ports, its processes, and their first inputs.

use crate::capacity::Capacity;
use crate::chores::Chores;
use crate::link::Link;
use crate::logbook::Logbook;
use crate::node::{Node, Process, Pulse, Purpose, Stopper, WAKER, Waiting, connection_address};
use crate::open::Opener;
use crate::peers::Membership;
use crate::recorder::Recorder;
use crate::routes::{Route, Routes};
use crate::setup::{Extras, Failed, Level, Peer, Resident, Setup};
use crate::share::Shares;
use crate::signal;
use crate::sockets::BUFFER;
use crate::status::{Counts, Status};
use crate::web::Web;
use crate::words::{Words, message};
use mio::net::TcpListener;
use mio::{Interest, Poll, Waker};
use pasc_host::batch::Batch;
use pasc_host::commit::GroupCommit;
use pasc_host::control::{Control, HOST};
use pasc_host::guard::Guarded;
use pasc_host::process::Hosted;
use pasc_vm::peers::introduction;
use pasc_vm::process;
use pasc_vm::timer::start_input;
use slab::Slab;
use std::collections::{BinaryHeap, VecDeque};
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Instant;

/// A start is logged with a warning if wall time and elapsed time differ by more microseconds.
const NOTABLE_OFFSET: u64 = 60_000_000;

impl Node {
    /// Opens the ports and brings the processes back from the disk.
    pub fn start(setup: Setup) -> Result<Node, Failed> {
        Node::start_with(setup, Extras::default())
    }

    /// Like [`Node::start`], with further settings.
    pub fn start_with(mut setup: Setup, mut extras: Extras) -> Result<Node, Failed> {
        let capacity = Capacity::new(&setup)?;
        let network = |error| Failed::Network("the network cannot be watched".to_owned(), error);
        let poll = Poll::new().map_err(network)?;
        let waker = Arc::new(Waker::new(poll.registry(), WAKER).map_err(network)?);
        let listeners = open_ports(&setup)?;
        let report = Arc::new(setup.report);
        let counts = Counts {
            restarts: extras.restarts,
            ..Counts::default()
        };
        let web = Web::new(
            Status {
                node: setup.name.clone(),
                counts,
                ..Status::default()
            },
            capacity.http,
            waker.clone(),
        );
        if let Some(address) = extras.metrics {
            let address = web
                .listen(address)
                .map_err(|error| cannot_listen(address, error))?;
            report(
                Level::Info,
                &format!("metrics are at http://{address}/metrics"),
            );
        }
        let opener = Opener {
            cluster: &extras.cluster,
            node: &setup.name,
            directory: &setup.directory,
            residents: &mut setup.residents,
            waker: &waker,
            report: &report,
        };
        let opened = opener.open()?;
        let recorder = setup
            .record
            .map(|directory| Recorder::new(&directory, &setup.residents));
        let recorder = recorder.transpose()?;
        let is_new = |process: &Hosted| process.last_input() == (0, 0);
        if recorder.is_some() && !opened.processes.iter().all(is_new) {
            let text = "a recording begins with empty state, but this node has kept some; choose another `nodes.directory`";
            return Err(Failed::Setup(text.to_owned()));
        }
        let limits = setup
            .residents
            .iter()
            .map(|one| one.origin.options.limits.message_bytes);
        let longest = signal::LONGEST.max(limits.max().unwrap_or(0) as usize);
        let voters = setup
            .peers
            .iter()
            .map(|peer| &peer.name)
            .filter(|name| !extras.diskless.contains(name));
        let voters = voters
            .chain(opened.disk.as_ref().map(|_| &setup.name))
            .cloned()
            .collect();
        // Connections count up from the time of the start, so that no number returns.
        let numbers = opened.connections.iter().map(|(_, number)| *number);
        let last_connection = numbers.fold(opened.clock.now().wrapping_mul(17), u64::max);
        let links = setup.peers.into_iter();
        let links = links.map(|peer| {
            let introductions = introductions(&setup.residents, &peer);
            let host = extras.hosts.remove(&peer.name);
            Link::new(peer, host, introductions)
        });
        let mut node = Node {
            name: setup.name,
            log: Logbook::new(report),
            poll,
            stopper: Stopper {
                stops: Arc::default(),
                waker,
            },
            pulse: Pulse::default(),
            clock: opened.clock,
            processes: Vec::new(),
            listeners,
            links: links.collect(),
            sockets: Slab::new(),
            routes: Routes::default(),
            disk: opened.disk,
            recorder,
            group: GroupCommit::default(),
            batch: Batch::default(),
            sets_aside: false,
            spare: Batch::default(),
            waiting: VecDeque::new(),
            known: opened.connections.iter().copied().collect(),
            ready: VecDeque::new(),
            dirty: Vec::new(),
            resting: BinaryHeap::new(),
            shares: Shares::default(),
            worked: 0,
            stalled: VecDeque::new(),
            leaving: VecDeque::new(),
            next_connection: Guarded::new("the number of the latest connection", last_connection),
            given: process::Batch::default(),
            buffer: vec![0; BUFFER],
            buffered: 0,
            started: Instant::now(),
            committed: Instant::now(),
            counts,
            accepts_again: None,
            longest,
            capacity,
            membership: Membership::new(opened.identity, voters),
            chores: Chores::default(),
            web,
        };
        node.routes.insert(HOST.into(), Route::Host);
        for (hosted, resident) in opened.processes.into_iter().zip(&setup.residents) {
            node.add_process(hosted, resident)?;
        }
        node.chores.settings = node.settings_checksum();
        if let Ok(offset) = node.clock.offset()
            && offset.unsigned_abs() > NOTABLE_OFFSET
        {
            let text = format!(
                "the wall clock has moved by {:+} s since this node's first start",
                offset / 1_000_000
            );
            node.log.write(Level::Warning, &text);
        }
        node.find_routes()?;
        node.forget(&opened.connections);
        Ok(node)
    }

    fn add_process(&mut self, mut hosted: Hosted, resident: &Resident) -> Result<(), Failed> {
        let (process, address) = (self.processes.len(), resident.address());
        self.routes
            .insert(address.clone().into_bytes(), Route::Process(process));
        let program = resident.origin.program.clone();
        let control = Control::of(&program);
        let starts = pasc_traces::jsonl::starts(&program) && !hosted.machine().has_started();
        let start = starts.then(|| start_input().to_vec());
        let offset = self
            .clock
            .offset()
            .map_err(|damaged| Failed::Disk(damaged.into()))?;
        let inputs = start.into_iter().chain(control.boot(&address, offset));
        self.waiting.extend(inputs.map(|frame| Waiting {
            process,
            frame,
            closes: None,
        }));
        self.processes.push(Process {
            outputs: hosted.machine().sent(),
            hosted,
            address,
            durability: Guarded::new("the durability of a process", resident.durability),
            control,
            program,
        });
        Ok(())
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
            let text = match purpose.unchecked() {
                Purpose::Guests => format!("listening on {address}"),
                Purpose::Clients { process, .. } => {
                    format!(
                        "`{}` listens on {address}",
                        self.processes[*process].address
                    )
                }
            };
            self.log.write(Level::Info, &text);
        }
        Ok(())
    }

    /// Tells processes that connections of an earlier run are closed.
    fn forget(&mut self, connections: &[(usize, u64)]) {
        for (process, number) in connections {
            let words = self
                .listeners
                .iter()
                .find_map(|(_, purpose)| match purpose.unchecked() {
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

fn open_ports(setup: &Setup) -> Result<Vec<(TcpListener, Guarded<Purpose>)>, Failed> {
    let mut listeners = vec![listen(setup.listen, Purpose::Guests)?];
    for port in &setup.ports {
        let program = &setup.residents[port.process].origin.program;
        let words = Words::of(program);
        let words = words.map_err(|error| Failed::Setup(format!("{}: {error}", program.name)))?;
        let process = port.process;
        listeners.push(listen(port.listen, Purpose::Clients { process, words })?);
    }
    Ok(listeners)
}

fn listen(
    address: SocketAddr,
    purpose: Purpose,
) -> Result<(TcpListener, Guarded<Purpose>), Failed> {
    let listener = TcpListener::bind(address).map_err(|error| cannot_listen(address, error))?;
    Ok((listener, Guarded::new("the setting of a port", purpose)))
}

fn cannot_listen(address: SocketAddr, error: std::io::Error) -> Failed {
    Failed::Network(format!("cannot listen on {address}"), error)
}
