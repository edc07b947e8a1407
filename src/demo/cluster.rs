//! One of the two clusters: what the viewer does to its servers, and what follows.

use crate::demo::customer::{Answer, CUSTOMERS, Customer, Event};
use crate::demo::network::Network;
use pasc_cluster::Plan;
use pasc_cluster::local::start;
use pasc_cluster::remote;
use pasc_console::exit::Failed;
use pasc_console::report::grouped;
use pasc_host::log_marks::{CORRUPTION, LISTENING, REPAIRED};
use std::collections::VecDeque;
use std::net::{Ipv4Addr, SocketAddr};
use std::path::{Path, PathBuf};
use std::process::Child;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::sync::mpsc::{Receiver, Sender, channel};
use std::thread;
use std::time::{Duration, Instant};

/// The first nodes are servers. The last one speaks with them for the customers.
pub(crate) const SERVERS: usize = 3;

/// How long a server that crashed is down, and how long one is cut off.
pub(crate) const DOWN: Duration = Duration::from_secs(3);
pub(crate) const CUT: Duration = Duration::from_secs(5);
/// How often the servers are asked who leads.
const LOOK: Duration = Duration::from_millis(100);
/// Throughput and latency are those of this time.
const WINDOW: Duration = Duration::from_secs(1);
/// The time of one bar of the chart, and how many there are at most.
const BAR: Duration = Duration::from_millis(250);
const BARS: usize = 200;
/// A flipped bit that nobody met for so long has no effect.
const PATIENCE: Duration = Duration::from_secs(3);

/// What the threads around a cluster tell.
enum News {
    /// A node listens on this port.
    Listening(usize, u16),
    /// A node has detected corruption.
    Noticed(usize),
    /// A node has repaired its memory.
    Repaired,
    /// A node has ended; the last line that it wrote.
    Ended(usize, String),
    /// Which server says that it leads.
    Leader(Option<usize>),
    Customer(Event),
    /// The customers cannot go on.
    Failed(Failed),
}

/// What the viewer can do to a leader.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Fault {
    /// A bit flips in the balance of this customer.
    Flip(usize),
    Kill,
    Cut,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum State {
    Starting,
    Running,
    Down,
    CutOff,
}

pub(crate) struct Node {
    child: Child,
    pub(crate) state: State,
    has_run: bool,
    /// When it is started again or reconnected.
    until: Option<Instant>,
}

/// A flipped bit whose effect is still to be seen.
struct Flip {
    customer: usize,
    server: usize,
    since: Option<Instant>,
    is_noticed: bool,
    is_repaired: bool,
}

/// Whether a line of the log is good or bad news.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Tone {
    Neutral,
    Good,
    Bad,
}

/// What the two clusters differ in.
pub(crate) struct Side {
    pub(crate) title: &'static str,
    pub(crate) mode: &'static str,
    pub(crate) network: Network,
}

pub(crate) struct Cluster<'s> {
    pub(crate) side: &'s Side,
    file: PathBuf,
    data: PathBuf,
    plan: Arc<Plan>,
    pub(crate) nodes: Vec<Node>,
    flips: Vec<Sender<i32>>,
    tell: Sender<News>,
    news: Receiver<News>,
    pub(crate) leader: Option<usize>,
    last_leader: Option<usize>,
    flip: Option<Flip>,
    /// The last answer to each customer who asked for the balance.
    pub(crate) told: [Option<Answer>; CUSTOMERS.len()],
    pub(crate) lines: Vec<(Tone, String)>,
    pub(crate) answers: u64,
    pub(crate) wrong: u64,
    recent: VecDeque<(Instant, Duration)>,
    pub(crate) bars: VecDeque<u64>,
    next_bar: Instant,
}

impl<'s> Cluster<'s> {
    /// Starts all nodes with empty state.
    pub(crate) fn start(side: &'s Side, plan: &Arc<Plan>, file: &Path) -> Result<Self, Failed> {
        let (tell, news) = channel();
        let mut cluster = Cluster {
            side,
            file: file.to_owned(),
            data: file.with_file_name(side.mode),
            plan: plan.clone(),
            nodes: Vec::new(),
            flips: Vec::new(),
            tell,
            news,
            leader: None,
            last_leader: None,
            flip: None,
            told: Default::default(),
            lines: Vec::new(),
            answers: 0,
            wrong: 0,
            recent: VecDeque::new(),
            bars: VecDeque::new(),
            next_bar: Instant::now() + BAR,
        };
        for node in 0..plan.members.nodes.len() {
            let child = cluster.spawn(node)?;
            cluster.nodes.push(Node {
                child,
                state: State::Starting,
                has_run: false,
                until: None,
            });
        }
        let plugs = side.network.plugs[..SERVERS].to_vec();
        let tell = cluster.tell.clone();
        thread::spawn(move || {
            let ports = || plugs.iter().map(|plug| plug.port.load(Ordering::Relaxed));
            while tell.send(News::Leader(leader(ports()))).is_ok() {
                thread::sleep(LOOK);
            }
        });
        Ok(cluster)
    }

    fn spawn(&self, node: usize) -> Result<Child, Failed> {
        let Side { mode, network, .. } = self.side;
        // The last run may have left it cut off.
        self.set_cut(node, false);
        let names = &self.plan.members.nodes;
        let mut settings = network.settings(names, node);
        settings.push(format!("nodes.directory={}", self.data.display()));
        settings.extend(["replica", "store"].map(|name| format!("process.{name}.mode={mode}")));
        let (tell, mut last) = (self.tell.clone(), String::new());
        let tell = move |line: Option<String>| {
            let news = match line {
                None => News::Ended(node, std::mem::take(&mut last)),
                Some(line) if line.contains(CORRUPTION) => News::Noticed(node),
                Some(line) if line.contains(REPAIRED) => News::Repaired,
                Some(line) => {
                    let port = line.split(&format!("{LISTENING}127.0.0.1:")).nth(1);
                    let port = port.and_then(|port| port.parse().ok());
                    last = line;
                    match port {
                        Some(port) => News::Listening(node, port),
                        None => return,
                    }
                }
            };
            // Nobody listens once the cluster is given up.
            let _ = tell.send(news);
        };
        let started = start(1, &self.file, &names[node], &settings, false, tell);
        started.map_err(|error| Failed::io(format!("a server cannot be started: {error}")))
    }

    /// Lets something happen to the leader.
    pub(crate) fn inject(&mut self, fault: Fault) {
        let Some(leader) = self.leader else { return };
        let server = &mut self.nodes[leader];
        match fault {
            Fault::Flip(customer) => {
                // The customer tells whether that worked.
                let _ = self.flips[customer].send(server.child.id().cast_signed());
                self.flip = Some(Flip {
                    customer,
                    server: leader,
                    since: None,
                    is_noticed: false,
                    is_repaired: false,
                });
                return;
            }
            Fault::Kill => {
                // It may have ended already.
                let _ = server.child.kill();
                (server.state, server.until) = (State::Down, Some(Instant::now() + DOWN));
                self.log(Tone::Bad, format!("Server {} crashes.", leader + 1));
            }
            Fault::Cut => {
                (server.state, server.until) = (State::CutOff, Some(Instant::now() + CUT));
                self.set_cut(leader, true);
                self.log(
                    Tone::Bad,
                    format!("Server {} loses its network.", leader + 1),
                );
            }
        }
        self.leader = None;
    }

    fn set_cut(&self, node: usize, is_cut: bool) {
        let plug = &self.side.network.plugs[node];
        plug.is_cut.store(is_cut, Ordering::Relaxed);
    }

    /// Takes in what has happened since the last call.
    pub(crate) fn update(&mut self) -> Result<(), Failed> {
        while let Ok(news) = self.news.try_recv() {
            self.take(news)?;
        }
        let now = Instant::now();
        for node in 0..self.nodes.len() {
            if self.nodes[node]
                .until
                .take_if(|until| *until <= now)
                .is_none()
            {
                continue;
            }
            if self.nodes[node].state == State::Down {
                self.nodes[node].child = self.spawn(node)?;
                self.nodes[node].state = State::Starting;
            } else {
                self.set_cut(node, false);
                self.nodes[node].state = State::Running;
                self.log(
                    Tone::Good,
                    format!("Server {} is connected again.", node + 1),
                );
            }
        }
        let old = |(at, _): &(Instant, Duration)| now - *at > WINDOW;
        while self.recent.pop_front_if(|answer| old(answer)).is_some() {}
        if now >= self.next_bar {
            let is_new = |(at, _): &&(Instant, Duration)| now - *at <= BAR;
            self.bars
                .push_back(self.recent.iter().filter(is_new).count() as u64);
            self.bars.drain(..self.bars.len().saturating_sub(BARS));
            self.next_bar = now + BAR;
        }
        Ok(())
    }

    fn take(&mut self, news: News) -> Result<(), Failed> {
        match news {
            News::Listening(node, port) => {
                self.side.network.plugs[node]
                    .port
                    .store(port, Ordering::Relaxed);
                self.nodes[node].state = State::Running;
                if std::mem::replace(&mut self.nodes[node].has_run, true) {
                    let text = format!("Server {} is back, with all its data.", node + 1);
                    self.log(Tone::Good, text);
                } else if node == SERVERS {
                    self.begin(port);
                }
            }
            News::Noticed(node) => {
                self.nodes[node].state = State::Starting;
                if let Some(flip) = &mut self.flip {
                    flip.is_noticed = true;
                }
                let text = format!(
                    "Server {} notices, and stops\n  before it answers anybody.",
                    node + 1
                );
                self.log(Tone::Good, text);
            }
            News::Repaired => {
                if let Some(flip) = &mut self.flip {
                    (flip.is_noticed, flip.is_repaired) = (true, true);
                }
            }
            News::Ended(node, last) => {
                // It has ended, so that there is nothing to wait for.
                let _ = self.nodes[node].child.wait();
                if !self.nodes[node].has_run {
                    let text = format!("a server of the demo does not start: {last}");
                    return Err(Failed::io(text));
                }
                if self.nodes[node].state != State::Down {
                    self.nodes[node].state = State::Down;
                    self.nodes[node].until = Some(Instant::now() + DOWN);
                    self.log(Tone::Bad, format!("Server {} crashes.", node + 1));
                }
            }
            News::Leader(leader) => {
                let is_running = |leader: &usize| self.nodes[*leader].state == State::Running;
                self.leader = leader.filter(is_running);
                if let Some(leader) = self.leader
                    && let Some(last) = self.last_leader.replace(leader)
                    && last != leader
                {
                    self.log(
                        Tone::Good,
                        format!("Server {} is the new leader.", leader + 1),
                    );
                }
            }
            News::Customer(Event::Flipped(Ok(()))) => {
                if let Some(flip) = &mut self.flip {
                    flip.since = Some(Instant::now());
                    let text = format!("A bit flips in server {}'s memory.", flip.server + 1);
                    self.log(Tone::Bad, text);
                }
            }
            News::Customer(Event::Flipped(Err(why))) => {
                self.flip = None;
                self.log(Tone::Neutral, format!("No bit flipped:\n{why}"));
            }
            News::Customer(Event::Answer(answer)) => self.note(answer),
            News::Failed(failed) => return Err(failed),
        }
        Ok(())
    }

    /// Lets the customers in.
    fn begin(&mut self, port: u16) {
        for index in 0..CUSTOMERS.len() {
            let (sender, flips) = channel();
            self.flips.push(sender);
            let (tell, plan) = (self.tell.clone(), self.plan.clone());
            thread::spawn(move || {
                let customer = Customer::connect(plan, port, index);
                let report = |event| tell.send(News::Customer(event)).is_ok();
                if let Err(failed) = customer.and_then(|customer| customer.run(&flips, report)) {
                    let _ = tell.send(News::Failed(failed));
                }
            });
        }
    }

    fn note(&mut self, answer: Answer) {
        self.answers += 1;
        self.wrong += u64::from(answer.is_wrong());
        self.recent.push_back((Instant::now(), answer.took));
        if !answer.is_balance {
            return;
        }
        let flip = self.flip.take_if(|flip| {
            let waits = flip.since.is_some_and(|since| since.elapsed() < PATIENCE);
            let shows = answer.is_wrong() || flip.is_noticed || !waits && self.leader.is_some();
            flip.since.is_some() && flip.customer == answer.customer && shows
        });
        if let Some(flip) = flip {
            if !answer.is_wrong() && !flip.is_noticed && self.leader != Some(flip.server) {
                self.log(
                    Tone::Neutral,
                    "That server no longer leads,\n  so nobody reads the bit.",
                );
                self.inject(Fault::Flip(flip.customer));
                return;
            }
            if flip.is_repaired {
                let text = format!(
                    "Server {} notices, repairs the bit\n  and keeps serving.",
                    flip.server + 1
                );
                self.log(Tone::Good, text);
            }
            let name = CUSTOMERS[answer.customer].0;
            self.log(Tone::Neutral, format!("{name} asks: what is my balance?"));
            if answer.is_wrong() {
                self.log(
                    Tone::Bad,
                    format!("  answer {:>11}  WRONG", money(&answer.got)),
                );
                self.log(
                    Tone::Neutral,
                    format!("  correct{:>11}", money(&answer.right)),
                );
                self.log(Tone::Bad, "No server notices.");
            } else {
                self.log(
                    Tone::Good,
                    format!("  answer {:>11}  correct", money(&answer.got)),
                );
            }
        }
        let customer = answer.customer;
        self.told[customer] = Some(answer);
    }

    fn log(&mut self, tone: Tone, text: impl AsRef<str>) {
        let lines = text.as_ref().lines();
        self.lines.extend(lines.map(|line| (tone, line.to_owned())));
    }

    /// Whether everything is as it was before the viewer did something, or as good as it gets.
    pub(crate) fn is_calm(&self) -> bool {
        let is_running = |node: &Node| node.state == State::Running;
        let is_served = self.told.iter().all(Option::is_some);
        self.leader.is_some()
            && self.nodes.iter().all(is_running)
            && self.flip.is_none()
            && is_served
    }

    /// Answers in the last second, and their median latency.
    pub(crate) fn speed(&self) -> (usize, Duration) {
        let mut latencies: Vec<Duration> = self.recent.iter().map(|(_, took)| *took).collect();
        latencies.sort_unstable();
        let median = latencies.get(latencies.len() / 2).copied();
        (latencies.len(), median.unwrap_or_default())
    }
}

impl Drop for Cluster<'_> {
    fn drop(&mut self) {
        for node in &mut self.nodes {
            // It may have ended already.
            let _ = node.child.kill();
            let _ = node.child.wait();
        }
        let _ = std::fs::remove_dir_all(&self.data);
    }
}

/// The server that leads, of those that listen on these ports. One that was cut off may not know yet that it does not.
fn leader(ports: impl Iterator<Item = u16>) -> Option<usize> {
    let ballot = |port| {
        let address = SocketAddr::from((Ipv4Addr::LOCALHOST, port));
        let status = remote::status(&address.into()).ok()?;
        let mut observed = status["processes"]
            .as_array()?
            .iter()
            .map(|process| &process["Observed"]);
        observed.find(|observed| observed["leads"] == true)?["ballot"].as_i64()
    };
    let leads = ports
        .enumerate()
        .filter_map(|(server, port)| Some((ballot(port)?, server)));
    leads.max().map(|(_, server)| server)
}

/// An amount of cents in dollars, or whatever the text says instead.
pub(crate) fn money(cents: &str) -> String {
    match cents.parse::<u64>() {
        Ok(cents) => format!("${}.{:02}", grouped(cents / 100), cents % 100),
        Err(_) => cents.to_owned(),
    }
}
