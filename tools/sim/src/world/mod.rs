//! One run: nodes, clients and links in virtual time. Each node runs the same core as a real one.
//!
//! In: a cluster and a scenario. Out: an [`Outcome`], the same for the same scenario. Nothing here knows
//! the time of day, and nothing here decides what is right: `observe/` tells the [judge](crate::judge) what happens.

mod clients;
mod copies;
mod driver;
mod events;
mod faults;
mod handlers;
mod links;
mod net;
mod node;
mod observe;
mod queue;
mod sending;
mod service;
mod shell;
mod start;
mod stream;

use crate::check::history::Outcome;
use crate::client::Client;
use crate::cluster::Cluster;
use crate::computer::{Computer, Site};
use crate::judge::Judge;
use crate::log::{Entry, Log, Sort};
use crate::process::Process;
use crate::process::fault::Pair;
use crate::random::Random;
use crate::scenario::Scenario;
use crate::schedule::Schedule;
use crate::story::Story;
use net::Net;
use pasc_run::compare::Builds;
use pasc_vm::verify::Verified;
use queue::{Event, Frames, Queue};
use std::collections::HashMap;
use std::sync::{Arc, Mutex};

/// Messages of a run, before it is undecided: a part that is always allowed, and so many an operation.
const MAX_MESSAGES: (u64, u64) = (5_000_000, 20_000);
/// Everything else that happens counts too, at this rate: a client may ask a server that is down for ever.
const EVENTS_A_MESSAGE: u64 = 4;

/// How a run is to be made.
#[derive(Clone, Copy, Debug, Default)]
pub struct Settings {
    /// Virtual microseconds; without it the run ends when the clients are done.
    pub until: Option<u64>,
    /// Whether everything is written down.
    pub logs: bool,
    /// A process whose inputs are written down, with all else.
    pub records: Option<usize>,
}

/// What a worker keeps from run to run.
pub struct Worker<'c> {
    /// The cluster.
    pub cluster: &'c Cluster,
    /// Is called now and then during a run, with the number of messages handled since.
    pub progress: &'c (dyn Fn(u64) + Sync),
    programs: Vec<Verified<'c>>,
    /// The builds of each kind, if they are compared.
    builds: Vec<Option<Builds<'c>>>,
    pairs: Vec<Option<Pair>>,
}

/// Events between two calls of [`Worker::progress`].
const PROGRESS_EVERY: u64 = 4096;

impl<'c> Worker<'c> {
    /// A worker for a cluster.
    pub fn new(cluster: &'c Cluster) -> Worker<'c> {
        let versions = cluster
            .service
            .iter()
            .flat_map(|it| &it.versions)
            .flat_map(|it| [&it.ordinary, &it.replicated]);
        cluster
            .kinds
            .iter()
            .map(|kind| &kind.program)
            .chain(versions)
            .for_each(pasc_host::known::add);
        Worker {
            cluster,
            progress: &|_| (),
            programs: cluster.kinds.iter().map(|kind| kind.verified()).collect(),
            builds: cluster.kinds.iter().map(|kind| kind.builds()).collect(),
            pairs: cluster.members.iter().map(|_| None).collect(),
        }
    }

    /// Makes a run. The error is a sentence: the cluster's file asks for what cannot be.
    pub fn run(
        &mut self,
        Scenario { schedule, story }: &Scenario,
        settings: Settings,
    ) -> Result<(Outcome, Option<Log>), String> {
        story.check(self.cluster)?;
        schedule.check_nodes(self.cluster.nodes.len())?;
        let progress = self.progress;
        let mut world = World::new(self, schedule, story, settings);
        let ended = world.run(progress);
        let hosts = std::mem::take(&mut world.hosts);
        let (outcome, log) = (std::mem::take(&mut world.outcome), world.log.take());
        self.pairs = hosts.into_iter().map(Process::into_pair).collect();
        ended.map(|()| (outcome, log))
    }
}

/// How many messages may be handled within so many microseconds: a process that a fault left going round
/// would hold up virtual time for ever.
const MAX_A_WHILE: u64 = 20_000;
const WHILE: u64 = 1_000;

/// A run.
struct World<'c> {
    cluster: &'c Cluster,
    schedule: &'c Schedule,
    story: &'c Story,
    settings: Settings,
    time: u64,
    queue: Queue,
    chance: Random,
    /// Whether the run is over.
    over: bool,

    nodes: Vec<node::Node>,
    hosts: Vec<Process<'c>>,
    clients: Vec<Client>,
    ending: clients::Ending,
    site: Arc<Site>,
    /// The computer on which the operator keeps a backup and a dump.
    operator: Arc<Mutex<Computer>>,
    /// Present in the run of a service.
    service: Option<Box<service::Served<'c>>>,

    net: Net,
    frames: Frames,
    /// Processes and clients by address.
    directory: HashMap<&'c [u8], u16>,
    links: links::Links,
    streams: stream::Streams,
    mail: copies::Mailbox,

    faults: faults::Faults,
    observer: observe::Observer,
    judge: Judge<'c>,
    outcome: Outcome,
    log: Option<Log>,
}

impl<'c> World<'c> {
    fn new<'w: 'c>(
        worker: &mut Worker<'w>,
        schedule: &'c Schedule,
        story: &'c Story,
        settings: Settings,
    ) -> World<'c> {
        let cluster = worker.cluster;
        let seed = schedule.seed;
        let mut hosts = Vec::new();
        for (index, member) in cluster.members.iter().enumerate() {
            let pair = worker.pairs[index].take();
            hosts.push(Process::new(
                &cluster.kinds[member.kind],
                &member.options,
                worker.programs[member.kind],
                worker.builds[member.kind],
                pair,
            ));
        }
        let operations = schedule.operations.iter().enumerate();
        World {
            clients: operations
                .map(|(index, left)| Client::new(index, *left, seed))
                .collect(),
            net: Net::new(cluster.nodes.len(), &cluster.config.network, schedule),
            directory: cluster
                .directory
                .iter()
                .map(|(name, index)| (name.as_bytes(), *index as u16))
                .collect(),
            nodes: (0..cluster.nodes.len())
                .map(|node| node::Node::new(cluster, schedule, story, node))
                .collect(),
            site: Arc::new(Site {
                addresses: (0..cluster.endpoints())
                    .map(|end| cluster.address(end).to_owned())
                    .collect(),
                states: faults::checks_states(cluster, schedule, story).then(Mutex::default),
                trail: Mutex::default(),
            }),
            operator: Arc::new(Mutex::new(Computer::new([0; 2], Random::new(seed, 0xfff)))),
            links: links::Links::new(cluster),
            service: cluster
                .service
                .as_ref()
                .map(|service| service::Served::new(service, schedule, story).into()),
            mail: copies::Mailbox::new(),
            streams: stream::Streams::new(seed),
            queue: Queue::default(),
            frames: Frames::default(),
            time: 0,
            chance: Random::new(seed, 0x77),
            outcome: Outcome {
                seed,
                ..Outcome::default()
            },
            log: settings.logs.then(Log::default),
            faults: faults::Faults::new(cluster, seed),
            observer: observe::Observer::new(cluster),
            judge: Judge::new(cluster, story.members, story.permit.as_deref()),
            ending: clients::Ending::default(),
            over: false,
            cluster,
            schedule,
            story,
            settings,
            hosts,
        }
    }

    /// Runs to the end. The error is a sentence: the cluster's file asks for what cannot be.
    fn run(&mut self, progress: &dyn Fn(u64)) -> Result<(), String> {
        for node in 0..self.story.members {
            self.start_node(node)?;
        }
        self.start_clients();
        if self.service.is_some() {
            self.queue.push(0, Event::Round);
        }
        for planned in &self.schedule.planned {
            self.queue.push(planned.latest, Event::Planned);
        }
        for step in &self.story.steps {
            self.queue.push(step.at.0, Event::Planned);
        }
        let within = self.cluster.config.faults.within.0;
        self.queue.push(within, Event::Planned);
        let most = MAX_MESSAGES.0 + MAX_MESSAGES.1 * u64::from(self.schedule.total());
        self.start_due_faults()?;
        let mut events: u64 = 0;
        let mut since = (self.time, self.work(events));
        let mut told = 0;
        while !self.over {
            let Some((time, event)) = self.queue.pop() else {
                break;
            };
            if self.settings.until.is_some_and(|until| time > until) || !self.obey_watcher(time) {
                break;
            }
            debug_assert!(time >= self.time, "an event was planned for the past");
            self.time = time;
            if time.saturating_sub(since.0) >= WHILE {
                since = (time, self.work(events));
            }
            events += 1;
            if events.is_multiple_of(PROGRESS_EVERY) {
                progress(
                    self.outcome.messages - std::mem::replace(&mut told, self.outcome.messages),
                );
            }
            self.step(event)?;
            self.poll_clients();
            if self.work(events) - since.1 > MAX_A_WHILE {
                self.outcome.undecided = Some(format!(
                    "more than {MAX_A_WHILE} messages within {} ms of virtual time: \
                     some process or client sends without end",
                    WHILE / 1000
                ));
                break;
            }
            if self.work(events) > most {
                self.outcome.undecided =
                    Some(format!("the run did not end within {most} messages"));
                break;
            }
        }
        self.finish();
        Ok(())
    }

    /// How much was done within this many events, in messages.
    fn work(&self, events: u64) -> u64 {
        self.outcome.messages.max(events / EVENTS_A_MESSAGE)
    }

    /// Counts something that happened.
    fn count(&mut self, what: &'static str) {
        *self.outcome.faults.entry(what).or_default() += 1;
    }

    /// Writes an entry, if somebody wants it.
    fn note(&mut self, entry: Entry) {
        if let Some(log) = &mut self.log {
            log.add(self.time, entry);
        }
    }

    /// Writes that something happened at an endpoint.
    fn at(&mut self, who: usize, sort: Sort, text: String) {
        self.note(Entry::At {
            who: who as u16,
            sort,
            text,
        });
    }

    fn lose(&mut self, id: u32, why: &'static str) {
        self.note(Entry::Lost { id, why });
    }

    /// The number of a message that leaves.
    fn sent(&mut self, from: usize, to: u16, bytes: &[u8]) -> u32 {
        let id = self.frames.next_id();
        let label = self.cluster.label(bytes);
        self.note(Entry::Sent {
            id,
            from: from as u16,
            to,
            label,
        });
        id
    }
}
