//! Runs many seeds on several threads, and adds up the results.
//!
//! The report depends on the cluster and the seeds alone, not on the number of threads.

use crate::check::history::Outcome;
use crate::cluster::Cluster;
use crate::scenario::Scenario;
use crate::world::{Settings, Worker};
use serde::Serialize;
use std::collections::BTreeMap;
use std::sync::Mutex;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};

/// The stack of a worker: a fault can make the probed machine recurse as deep as it allows.
const STACK_BYTES: usize = 1 << 28;

/// The most violations that a report tells in full.
const MAX_SHOWN: usize = 100;

/// A violation in a report.
#[derive(Clone, PartialEq, Eq, Debug, Serialize)]
pub struct Found {
    /// The seed of the run.
    pub seed: u64,
    /// The check that failed.
    pub kind: &'static str,
    /// The same in a few words.
    pub title: &'static str,
    /// When, in virtual microseconds.
    pub at: u64,
    /// A sentence, and lines that show it.
    pub text: String,
}

/// What many runs came to.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize)]
pub struct Report {
    /// The cluster.
    pub cluster: String,
    /// The first seed.
    pub first_seed: u64,
    /// How many seeds.
    pub seeds: u64,
    /// Operations that were answered.
    pub operations: u64,
    /// Messages and firings that processes handled.
    pub messages: u64,
    /// What happened, by kind.
    pub faults: BTreeMap<&'static str, u64>,
    /// How often another process leads.
    pub leader_changes: u64,
    /// Runs with a violation, at least one for each.
    pub violations: Vec<Found>,
    /// How many runs had one.
    pub violated: u64,
    /// The seeds of runs without an answer, and why.
    pub undecided: Vec<(u64, String)>,
    /// Acknowledged commands that are lost.
    pub lost: u64,
    /// Messages by name, as they were sent.
    pub sent: BTreeMap<String, u64>,
    /// The most words of state of a process of each kind.
    pub state_words: BTreeMap<String, u64>,
    /// Virtual microseconds from question to answer: half of the operations take no longer than the
    /// first, of 100 operations 99 no longer than the second. Within an eighth.
    pub latency: [u64; 2],
    /// Processes that clients named.
    pub suspects: BTreeMap<String, u64>,
    /// In how many runs a state was corrupted, and in how many of these clients named that process.
    pub corrupted: [u64; 2],
    /// In how many runs clients named a process whose state nobody had corrupted.
    pub named_wrongly: u64,
    /// The least of a run.
    pub least: BTreeMap<&'static str, u64>,
    /// Virtual time of all runs in microseconds.
    pub time: u64,
    /// The same for equal runs alone.
    pub digest: u64,
}

/// What `least` counts.
const LEAST: [&str; 3] = ["crashes", "partitions", "asc"];

impl Report {
    /// The report of a single run.
    pub fn of_run(cluster: &Cluster, outcome: &Outcome) -> Report {
        let mut total = Total::default();
        total.add(0, Ok(with_latencies(outcome.clone())), false);
        total.into_report(cluster, outcome.seed)
    }

    fn take(&mut self, outcome: &Outcome) {
        for (what, count) in &outcome.sent {
            *self.sent.entry(what.clone()).or_default() += count;
        }
        for (what, count) in &outcome.words {
            let most = self.state_words.entry(what.clone()).or_default();
            *most = *count.max(most);
        }
        self.seeds += 1;
        self.operations += outcome.operations;
        self.messages += outcome.messages;
        self.leader_changes += outcome.leader_changes;
        self.lost += outcome.lost;
        self.time += outcome.time;
        for (what, count) in &outcome.faults {
            *self.faults.entry(what).or_default() += count;
        }
        for (who, count) in &outcome.suspects {
            *self.suspects.entry(who.clone()).or_default() += count;
        }
        if let Some(who) = &outcome.corrupted {
            self.corrupted[0] += 1;
            self.corrupted[1] += u64::from(outcome.suspects.contains_key(who));
        }
        let wrongly = |who: &String| Some(who) != outcome.corrupted.as_ref();
        self.named_wrongly += u64::from(outcome.suspects.keys().any(wrongly));
        let counted = LEAST.map(|what| (what, outcome.faults.get(what).copied().unwrap_or(0)));
        for (what, count) in counted
            .into_iter()
            .chain([("leader_changes", outcome.leader_changes)])
        {
            let least = self.least.entry(what).or_insert(count);
            *least = count.min(*least);
        }
        self.violated += u64::from(!outcome.violations.is_empty());
        for violation in &outcome.violations {
            if self.violations.len() < MAX_SHOWN {
                self.violations.push(Found {
                    seed: outcome.seed,
                    kind: violation.wrong.name(),
                    title: violation.wrong.title(),
                    at: violation.at,
                    text: violation.text.clone(),
                });
            }
        }
        if let Some(why) = &outcome.undecided
            && outcome.violations.is_empty()
        {
            self.undecided.push((outcome.seed, why.clone()));
        }
        self.digest = crate::random::mix(self.digest ^ outcome.digest);
    }
}

/// How many operations took how long, by eighths of powers of two.
#[derive(Clone, Debug, Default)]
struct Latencies {
    counts: Vec<u64>,
}

impl Latencies {
    /// The place of a time, and back.
    fn place(micros: u64) -> usize {
        let micros = micros.max(8);
        let power = micros.ilog2();
        (power as usize) * 8 + (micros >> (power - 3) & 7) as usize
    }

    fn time(place: usize) -> u64 {
        (8 + place as u64 % 8) << (place / 8).saturating_sub(3)
    }

    fn add(&mut self, micros: u64) {
        let place = Latencies::place(micros);
        self.counts.resize(self.counts.len().max(place + 1), 0);
        self.counts[place] += 1;
    }

    /// The time that so many of a hundred do not exceed.
    fn part(&self, percent: u64) -> u64 {
        let all: u64 = self.counts.iter().sum();
        let mut seen = 0;
        for (place, count) in self.counts.iter().enumerate() {
            seen += count;
            if seen * 100 >= all * percent && all > 0 {
                return Latencies::time(place);
            }
        }
        0
    }
}

/// How seeds are run.
pub struct Seeds<'s> {
    /// The first one.
    pub first: u64,
    /// How many.
    pub count: u64,
    /// Threads.
    pub threads: usize,
    /// How each run is made.
    pub settings: Settings,
    /// Whether to stop at the first violation.
    pub stops: bool,
    /// Is called now and then with the numbers of finished runs and of messages so far.
    pub progress: &'s (dyn Fn(u64, u64) + Sync),
}

/// How a run ended, with the latencies of its operations in place of their history.
type Ended = Result<(Outcome, Vec<u64>), String>;

fn with_latencies(mut outcome: Outcome) -> (Outcome, Vec<u64>) {
    let history = std::mem::take(&mut outcome.history).into_iter();
    let latencies = history.filter_map(|done| Some(done.answered? - done.asked));
    (outcome, latencies.collect())
}

/// Results so far. Runs are added in the order of their seeds, whichever ended first.
#[derive(Default)]
struct Total {
    report: Report,
    latencies: Latencies,
    /// Runs that ended before one with a smaller seed.
    early: BTreeMap<u64, Ended>,
    /// The next one to be added.
    next: u64,
    /// Why a run could not be made.
    failed: Option<String>,
}

impl Total {
    fn into_report(self, cluster: &Cluster, first_seed: u64) -> Report {
        Report {
            cluster: cluster.config.name.clone(),
            first_seed,
            latency: [self.latencies.part(50), self.latencies.part(99)],
            ..self.report
        }
    }

    /// Adds a run, and those that waited for it. Nothing is added after the last run.
    fn add(&mut self, index: u64, ended: Ended, stops: bool) {
        self.early.insert(index, ended);
        while let Some(ended) = self.early.remove(&self.next) {
            self.next += 1;
            match ended {
                Ok((outcome, latencies)) => {
                    latencies.into_iter().for_each(|it| self.latencies.add(it));
                    self.report.take(&outcome);
                    if stops && !outcome.violations.is_empty() {
                        self.next = u64::MAX;
                    }
                }
                Err(why) => {
                    self.failed = Some(why);
                    self.next = u64::MAX;
                }
            }
        }
    }
}

/// Runs seeds. The error is a sentence.
pub fn run(cluster: &Cluster, seeds: &Seeds) -> Result<Report, String> {
    let next = AtomicU64::new(0);
    let (done, messages) = (AtomicU64::new(0), AtomicU64::new(0));
    let stop = AtomicBool::new(false);
    let total: Mutex<Total> = Mutex::default();
    let progress = |more: u64| {
        let messages = messages.fetch_add(more, Ordering::Relaxed) + more;
        (seeds.progress)(done.load(Ordering::Relaxed), messages);
    };
    let work = || {
        let mut worker = Worker::new(cluster);
        worker.progress = &progress;
        loop {
            let index = next.fetch_add(1, Ordering::Relaxed);
            if index >= seeds.count || stop.load(Ordering::Relaxed) {
                return;
            }
            let scenario = Scenario::draw(cluster, seeds.first.wrapping_add(index));
            let ended = worker.run(&scenario, seeds.settings);
            let ended = ended.map(|(outcome, _)| with_latencies(outcome));
            let fails = ended.as_ref().map_or(true, |(outcome, _)| {
                seeds.stops && !outcome.violations.is_empty()
            });
            if fails {
                stop.store(true, Ordering::Relaxed);
            }
            done.fetch_add(1, Ordering::Relaxed);
            let mut total = total.lock().unwrap_or_else(|held| held.into_inner());
            total.add(index, ended, seeds.stops);
        }
    };
    std::thread::scope(|scope| {
        let workers: Vec<_> = (0..seeds.threads.max(1))
            .map(|_| {
                std::thread::Builder::new()
                    .stack_size(STACK_BYTES)
                    .spawn_scoped(scope, work)
            })
            .collect();
        for worker in workers {
            let joined = worker.map_err(|error| error.to_string())?.join();
            joined.map_err(|_| "a worker of the simulator died".to_owned())?;
        }
        Ok::<(), String>(())
    })?;
    let total = total.into_inner().unwrap_or_else(|held| held.into_inner());
    match total.failed {
        Some(why) => Err(why),
        None => Ok(total.into_report(cluster, seeds.first)),
    }
}

/// Does something on a thread with the stack of a worker. The error is a sentence.
pub fn on_a_deep_stack<T: Send>(work: impl FnOnce() -> T + Send) -> Result<T, String> {
    std::thread::scope(|scope| {
        let builder = std::thread::Builder::new().stack_size(STACK_BYTES);
        let worker = builder
            .spawn_scoped(scope, work)
            .map_err(|error| error.to_string())?;
        worker
            .join()
            .map_err(|_| "a worker of the simulator died".to_owned())
    })
}
