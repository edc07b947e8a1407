//! One run: starts the nodes, writes, flips a bit, writes more, restarts the node, and checks every acknowledged write.
//!
//! Like a supervisor, it restarts a node that has exited. Like a client, it retries until the nodes have been idle for [`PATIENCE`].

use super::activity::{self, pause, wait_until};
use super::campaign::PATIENCE;
use super::client::{Client, Interrupted};
use super::cluster::{Cluster, NAMES, Scrubbing, Server};
use super::draw;
use super::fault::{Activity, Ending, Fault, Flip, Moment, Place, Schedule};
use super::memory::{Area, Layout};
use super::report::{Outcome, Run, Target};
use super::slots::Slot;
use super::threads::{WATCHPOINTS, first_used, follow};
use nix::sys::ptrace;
use nix::sys::signal::{Signal, kill};
use nix::sys::wait::WaitStatus;
use nix::unistd::Pid;
use pasc_host::log_marks::{DIVERGED, RESTARTING};
use pasc_inject::native::NativeError;
use pasc_inject::native::tracer::tracee::Registers;
use pasc_traces::random::Random;
use std::collections::BTreeSet;
use std::ops::ControlFlow;
use std::time::{Duration, Instant};

/// How many writes follow the fault, and again the ending.
const LATER_WRITES: u32 = 4;
/// How many writes the search for a hot word may take.
const MAX_SEARCH_WRITES: u32 = 40;

/// A thread is followed through at most this many calls, because each stop is slow. A service needs the second number to reach its copy.
const MAX_CALLS: [u32; 2] = [400, 10_000];

/// Which bit to flip.
pub(super) enum Choice {
    Exact(Flip),
    Drawn(Target, Random),
}

/// Why a run ends early.
enum Abort {
    /// The nodes no longer serve; the client has noted why.
    Down,
    Error(NativeError),
}

impl From<NativeError> for Abort {
    fn from(error: NativeError) -> Abort {
        Abort::Error(error)
    }
}

/// Decides when the nodes have hung. It counts only idle time and processor time, so a busy machine does not look like a hang.
struct Patience {
    last_look: Instant,
    idle_time: Duration,
    earlier_work: Duration,
}

impl Patience {
    fn new(cluster: &Cluster) -> Patience {
        Patience {
            last_look: Instant::now(),
            idle_time: Duration::ZERO,
            earlier_work: cluster.processor_time(),
        }
    }

    fn has_run_out(&mut self, cluster: &Cluster, slot: &Slot) -> bool {
        let passed = std::mem::replace(&mut self.last_look, Instant::now()).elapsed();
        if slot.is_idle() {
            self.idle_time += passed;
        }
        let work = cluster.processor_time().saturating_sub(self.earlier_work);
        self.idle_time.max(work) > PATIENCE
    }
}

struct Trial<'r> {
    cluster: Cluster<'r>,
    client: Client<'r>,
    /// Whether the fault has happened, and the nodes that have started since.
    is_hit: bool,
    started_since: BTreeSet<usize>,
    /// Whether the first node was asked to stop.
    is_stopping: bool,
    is_service: bool,
}

/// Founds the service that all runs start from, and writes until its log no longer reaches back to the beginning.
pub(super) fn found_service<'s>(
    mut server: Server<'s>,
    slot: &Slot,
) -> Result<Server<'s>, NativeError> {
    /// The members agree on a checkpoint at most this often.
    const CHECKPOINT: Duration = Duration::from_millis(1100);
    let mut trial = Trial::start(&server, slot, Activity::Write, Ending::Kill)?;
    let ran = (0..4).try_for_each(|_| {
        trial
            .write(LATER_WRITES)
            .map(|()| std::thread::sleep(CHECKPOINT))
    });
    trial.conclude(ran)?;
    for node in &mut trial.cluster.nodes {
        node.signal(Signal::SIGTERM);
        wait_until(&trial.client, PATIENCE, || node.end().is_some());
    }
    let writes = std::mem::take(&mut trial.client.acknowledged);
    drop(trial);
    server.writes = writes;
    server.keep_files().map(|()| server)
}

/// The moments of an activity, in a run without a fault.
pub(super) fn survey(
    server: &Server,
    slot: &Slot,
    activity: Activity,
) -> Result<BTreeSet<Moment>, NativeError> {
    let mut trial = Trial::start(server, slot, activity, Ending::Kill)?;
    let mut moments = BTreeSet::new();
    let ran = trial.write(LATER_WRITES).and_then(|()| {
        trial.trace(activity, None, |moment, _, _| {
            moments.insert(moment);
            ControlFlow::Continue(())
        })?;
        trial.finish(Ending::Kill)
    });
    trial.conclude(ran).map(|()| moments)
}

/// Runs a fault. Returns `None` if its moment did not come, or its place did not exist.
pub(super) fn inject(
    server: &Server,
    slot: &Slot,
    mut schedule: Schedule,
    mut choice: Choice,
) -> Result<Option<Run>, NativeError> {
    let mut trial = Trial::start(server, slot, schedule.activity, schedule.ending)?;
    let (flip, word) = match trial.hit(&mut schedule, &mut choice) {
        Ok(Some(flipped)) => flipped,
        other => return trial.conclude(other.map(drop)).map(|()| None),
    };
    trial.is_hit = true;
    let ran = trial.finish(schedule.ending);
    trial.conclude(ran)?;
    if trial.is_service {
        trial.note_restarts();
    }
    Ok(Some(Run {
        fault: Fault { schedule, flip },
        word,
        outcome: trial.client.outcome,
        detail: trial.client.detail,
        messages: trial.cluster.messages(),
    }))
}

impl<'r> Trial<'r> {
    fn start(
        server: &'r Server,
        slot: &'r Slot,
        activity: Activity,
        ending: Ending,
    ) -> Result<Trial<'r>, NativeError> {
        let scrubbing = Scrubbing {
            files: activity == Activity::Scrub || ending == Ending::Scrub,
            memory: activity == Activity::Scrub,
        };
        Ok(Trial {
            cluster: Cluster::start(server, slot, scrubbing, activity)?,
            client: Client::new(server, slot),
            is_service: server.settings.is_service,
            is_hit: false,
            started_since: BTreeSet::new(),
            is_stopping: false,
        })
    }

    /// The other members of a service hide a short outage from the client, so only the logs show it.
    fn note_restarts(&mut self) {
        for line in self
            .cluster
            .messages()
            .into_iter()
            .filter(|line| line.contains(RESTARTING) || line.contains(DIVERGED))
        {
            match line.starts_with(NAMES[0]) {
                true => self.client.note(Outcome::Recovered, line),
                false => self.client.note(
                    Outcome::CannotStart,
                    format!("another member was harmed: {line}"),
                ),
            }
        }
    }

    /// Fails if the system did, or if the nodes did without a fault.
    fn conclude(&self, ran: Result<(), Abort>) -> Result<(), NativeError> {
        match ran {
            Err(Abort::Error(error)) => Err(error),
            _ if self.is_hit || !self.client.outcome.is_failure() => Ok(()),
            _ => {
                let lines = [vec![self.client.detail.clone()], self.cluster.messages()];
                Err(NativeError::NotRight(lines.concat().join("\n")))
            }
        }
    }

    /// Runs up to the fault. Returns it, and the word as it was before.
    fn hit(
        &mut self,
        schedule: &mut Schedule,
        choice: &mut Choice,
    ) -> Result<Option<(Flip, u64)>, Abort> {
        self.write(schedule.writes)?;
        if let Choice::Drawn(target, random) = choice
            && let Some(area) = draw::area(*target).filter(|_| target.is_hot())
        {
            match self.find_hot_word(schedule, area, random) {
                Some(flip) => *choice = Choice::Exact(flip),
                None => return Ok(None),
            }
        }
        let (moment, mut flipped) = (&schedule.moment, None);
        self.trace(
            schedule.activity,
            Some(&moment.thread),
            |now, thread, registers| {
                if now != *moment {
                    return ControlFlow::Continue(());
                }
                flipped = flip(moment, thread, registers, choice);
                ControlFlow::Break(())
            },
        )?;
        Ok(flipped)
    }

    /// Watches a few words during each write, until the thread uses one. The schedule counts these writes.
    fn find_hot_word(
        &mut self,
        schedule: &mut Schedule,
        area: Area,
        random: &mut Random,
    ) -> Option<Flip> {
        let (process, mut memory) = (&mut self.cluster.nodes[0], None);
        let id = process.id;
        for _ in 0..MAX_SEARCH_WRITES {
            let mut flips = Vec::new();
            let choose = |registers: &Registers| {
                if memory.is_none() {
                    memory =
                        Layout::read(id, registers).map(|layout| (layout.snapshot(area), layout));
                }
                let candidate = |_| {
                    let (snapshot, layout) = memory.as_ref()?;
                    let flip = draw::word(snapshot, layout, true, &mut Random(random.word()))?;
                    let address = layout.address(flip.place)?;
                    flips.push(flip);
                    Some(address)
                };
                (0..WATCHPOINTS).filter_map(candidate).collect()
            };
            schedule.writes += 1;
            let write = || _ = self.client.write();
            if let Some(used) = first_used(process, &schedule.moment.thread, choose, write).ok()? {
                return flips.get(used).copied();
            }
        }
        None
    }

    /// Performs an activity, and follows the system calls of a thread of the first node, or of all.
    fn trace(
        &mut self,
        activity: Activity,
        thread: Option<&str>,
        visit: impl FnMut(Moment, Pid, Registers) -> ControlFlow<()>,
    ) -> Result<(), Abort> {
        self.retry(|client| activity::prepare(activity, client))?;
        self.retry(|client| client.check(usize::from(activity.late_node() == Some(0))))?;
        // Nodes that were still starting have refused connections.
        if self.client.outcome == Outcome::Recovered {
            self.client.outcome = Outcome::NoEffect;
        }
        let late_node = activity
            .late_node()
            .or((activity == Activity::Start).then_some(0));
        if let Some(node) = late_node {
            self.client.disconnect(node);
            self.cluster.restart(node)?;
        }
        let is_starting = late_node == Some(0);
        self.is_stopping = activity == Activity::Stop;
        let (process, client) = (&mut self.cluster.nodes[0], &mut self.client);
        let id = process.id;
        let clients = || {
            if activity == Activity::Stop {
                // The node is still running, so this cannot fail.
                let _ = kill(id, Signal::SIGTERM);
            }
            if activity::perform(activity, client).is_err() {
                client.note(Outcome::Recovered, "");
            }
        };
        let followed = follow(
            process,
            thread,
            is_starting,
            MAX_CALLS[usize::from(self.is_service)],
            clients,
            visit,
        );
        Ok(followed.map_err(|error| NativeError::Forbidden(error.desc().to_owned()))?)
    }

    /// Everything after the fault. A node that hangs is restarted and checked too.
    fn finish(&mut self, ending: Ending) -> Result<(), Abort> {
        self.client.spares_first = false;
        if let Err(Abort::Error(error)) = self.serve(ending) {
            return Err(error.into());
        }
        self.restart()?;
        (0..self.cluster.nodes.len())
            .try_for_each(|node| self.retry(|client| client.check(node)))?;
        self.write(2)
    }

    fn serve(&mut self, ending: Ending) -> Result<(), Abort> {
        if self.is_stopping {
            self.await_stop()?;
            self.restart()?;
        }
        if ending != Ending::Crash {
            self.write(LATER_WRITES)?;
            self.retry(|client| client.check(0))?;
        }
        match ending {
            Ending::Crash | Ending::Kill => return Ok(()),
            Ending::Compact => self.retry(activity::compact)?,
            Ending::Scrub => self.retry(activity::scrub)?,
        }
        self.write(LATER_WRITES)?;
        if ending == Ending::Scrub {
            self.cluster.nodes[0].signal(Signal::SIGTERM);
            self.await_stop()?;
        }
        Ok(())
    }

    fn await_stop(&mut self) -> Result<(), Abort> {
        let (since, mut patience) = (Instant::now(), Patience::new(&self.cluster));
        while self.cluster.nodes[0].end().is_none() {
            if patience.has_run_out(&self.cluster, self.client.slot) {
                self.client.note(Outcome::Hung, "the node ignores SIGTERM");
                return Err(Abort::Down);
            }
            pause(&self.client, since);
        }
        if let Some(end) = self.cluster.nodes[0]
            .end()
            .filter(|end| !matches!(end, WaitStatus::Exited(_, 0)))
        {
            self.client.note(Outcome::Exited, describe(end));
        }
        Ok(())
    }

    /// Restarts the first node, and waits until it answers.
    fn restart(&mut self) -> Result<(), Abort> {
        self.client.disconnect(0);
        self.cluster.restart(0)?;
        self.started_since.insert(0);
        let was_quiet = self.client.outcome == Outcome::NoEffect;
        self.retry(|client| client.check(0))?;
        if was_quiet && self.client.outcome == Outcome::Recovered {
            self.client.outcome = Outcome::NoEffect;
        }
        Ok(())
    }

    fn write(&mut self, count: u32) -> Result<(), Abort> {
        (0..count).try_for_each(|_| self.retry(Client::write))
    }

    /// Repeats requests until they are answered, and meanwhile starts the nodes that have exited.
    fn retry(
        &mut self,
        requests: impl Fn(&mut Client<'r>) -> Result<(), Interrupted>,
    ) -> Result<(), Abort> {
        let (since, mut patience) = (Instant::now(), Patience::new(&self.cluster));
        while requests(&mut self.client).is_err() {
            self.client.note(Outcome::Recovered, "");
            for node in 0..self.cluster.nodes.len() {
                let Some(end) = self.cluster.nodes[node].end() else {
                    continue;
                };
                if self.is_service && node > 0 {
                    self.client.note(
                        Outcome::CannotStart,
                        format!("another member was harmed: {}", describe(end)),
                    );
                    return Err(Abort::Down);
                }
                if !self.is_hit || !self.started_since.insert(node) {
                    self.client.note(Outcome::CannotStart, describe(end));
                    return Err(Abort::Down);
                }
                self.client.note(Outcome::Exited, describe(end));
                self.cluster.restart(node)?;
            }
            if patience.has_run_out(&self.cluster, self.client.slot) {
                let text = format!("no answer for {} s", PATIENCE.as_secs());
                self.client.note(Outcome::Hung, text);
                return Err(Abort::Down);
            }
            pause(&self.client, since);
        }
        Ok(())
    }
}

fn describe(end: WaitStatus) -> String {
    match end {
        WaitStatus::Exited(_, code) => format!("the node exited {code}"),
        WaitStatus::Signaled(_, signal, _) => format!("the node was ended by {signal}"),
        _ => "the node ended".to_owned(),
    }
}

/// Flips a bit while a thread is stopped. Returns which, and the word as it was before.
fn flip(
    moment: &Moment,
    thread: Pid,
    mut registers: Registers,
    choice: &mut Choice,
) -> Option<(Flip, u64)> {
    let layout = Layout::read(thread, &registers)?;
    let flip = match choice {
        Choice::Exact(flip) => *flip,
        Choice::Drawn(target, random) => match draw::area(*target) {
            Some(area) => draw::word(&layout.snapshot(area), &layout, false, random)?,
            None => draw::register(moment, registers, &layout, random)?,
        },
    };
    let Place::Register(register) = flip.place else {
        return Some((
            flip,
            layout.flip(layout.address(flip.place)?, flip.bit).ok()?,
        ));
    };
    let register = draw::register_at(moment, &mut registers, register);
    let word = std::mem::replace(register, *register ^ 1 << flip.bit);
    ptrace::setregs(thread, registers).ok()?;
    Some((flip, word))
}
