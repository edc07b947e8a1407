//! A simulated node: it drives its core turn by turn, runs the core's jobs, and dies.

use super::World;
use super::driver::{Ports, Wires};
use super::faults::end_exposure;
use super::queue::Event;
use crate::cluster::Cluster;
use crate::computer::{Computer, Ending, Jobs, Os, lock};
use crate::config::Draw;
use crate::judge::{self, Failure, Fault, NodeEvent};
use crate::log::Sort;
use crate::random::Random;
use crate::schedule::{Clock, Schedule};
use crate::story::Story;
use pasc_core::error::{Failed, Halt};
use pasc_core::node::{Core, Phase, STOP_PAUSE};
use pasc_core::system::{Level, System};
use pasc_host::guard::Damaged;
use pasc_host::machine::Machine;
use pasc_inject::catch_quietly;
use pasc_inject::framework::watch;
use std::sync::{Arc, Mutex, MutexGuard};

/// The wall clocks of a service begin this late, so that they can be a year behind. All times are in microseconds.
pub(super) const SERVICE_DATE: i64 = 1_700_000_000_000_000;

/// A node without inputs for this long skips its housekeeping, so that idle hours cost nothing.
const DORMANT: u64 = 20_000_000;

/// What a turn takes if a timer is due at once, and if the queue is still not empty. Time would otherwise stand still.
const SHORT_TURN: u64 = 20;
const LONG_TURN: u64 = 20_000;

/// A node that takes longer to stop is killed.
const STOP_DEADLINE: u64 = 8_000_000;

/// A run ends once a node has stopped this often in a row, each time right after its start. The limit on messages would take far too
/// long, because each restart reads more files than the one before.
const MAX_RELAPSES: u32 = 200;
const RELAPSE_WITHIN: u64 = 2_000_000;

/// The jobs come first, because they must end before the core is dropped.
pub(super) struct Running {
    pub(super) jobs: Jobs,
    pub(super) core: Core,
    pub(super) ports: Ports,
}

impl Drop for Running {
    /// The jobs end before the core is dropped, so none may wait for its decision.
    fn drop(&mut self) {
        self.core.abandon_switches();
    }
}

pub(super) struct Node {
    pub(super) computer: Arc<Mutex<Computer>>,
    /// Its processes, by their indices in the core.
    pub(super) members: Vec<usize>,
    /// Present while it is up.
    pub(super) os: Option<Os>,
    /// The same, except during a turn.
    pub(super) running: Option<Box<Running>>,
    /// When each earlier run ended.
    ended: Vec<u64>,
    clock: Clock,
    date: i64,
    /// How far the wall clock is ahead.
    pub(super) wall_error: i64,
    /// When the core needs a turn, and when the next [`Event::Turn`] comes.
    turn_at: u64,
    wake_at: u64,
    pub(super) last_input: u64,
    /// Until when its processor is busy.
    pub(super) busy_until: u64,
    /// While it stops: when it will be killed, and how long it then stays down.
    pub(super) stopping: Option<(u64, u64)>,
    /// If its machine reboots once it has stopped: the error of the wall clock afterwards.
    pub(super) reboot: Option<i64>,
    phase: Phase,
    /// Whether its supervisor starts it again.
    pub(super) is_wanted: bool,
    /// Whether its cluster file lists no other server.
    pub(super) has_stale_file: bool,
    /// Whether it starts with `faults.changed_params`.
    pub(super) has_changed_params: bool,
    pub(super) failed_starts: u32,
    /// Since when its starts have waited for the peers.
    pub(super) unreadable_since: Option<u64>,
    /// The latest warning or error in its log.
    pub(super) complaint: String,
    pub(super) started_at: u64,
    /// How often in a row it has reported corruption within [`RELAPSE_WITHIN`] of a start.
    relapses: u32,
    /// Whether an outage makes it count as down. A slow disk does not.
    pub(super) is_impaired: bool,
    /// How many steps of the story it has yet to recover from.
    pub(super) troubles: u32,
    /// While it is paused, the events that wait for it.
    pub(super) backlog: Option<Vec<Event>>,
}

impl Node {
    pub(super) fn new(cluster: &Cluster, schedule: &Schedule, story: &Story, node: usize) -> Node {
        let computer = Computer::new(
            cluster.config.disk.sync.ends().map(|it| it.0),
            Random::new(schedule.seed, 0x1000 + node as u64),
        );
        Node {
            computer: Arc::new(Mutex::new(computer)),
            members: (0..cluster.members.len())
                .filter(|it| cluster.node_of(*it) == node)
                .collect(),
            os: None,
            running: None,
            ended: Vec::new(),
            clock: schedule.clocks[node],
            date: cluster.service.as_ref().map_or(0, |_| SERVICE_DATE),
            wall_error: 0,
            turn_at: 0,
            wake_at: u64::MAX,
            last_input: 0,
            busy_until: 0,
            stopping: None,
            reboot: None,
            phase: Phase::Serving,
            is_wanted: node < story.members,
            has_stale_file: false,
            has_changed_params: false,
            failed_starts: 0,
            unreadable_since: None,
            complaint: String::new(),
            started_at: 0,
            relapses: 0,
            is_impaired: false,
            troubles: 0,
            backlog: None,
        }
    }

    pub(super) fn computer(&self) -> MutexGuard<'_, Computer> {
        lock(&self.computer)
    }

    /// How often it has gone down.
    pub(super) fn life(&self) -> u32 {
        self.ended.len() as u32
    }

    /// Whether a run lasted until this time.
    pub(super) fn was_running(&self, life: u32, time: u64) -> bool {
        self.ended
            .get(life as usize)
            .is_none_or(|ended| time <= *ended)
    }

    pub(super) fn process_of(&self, member: usize) -> Option<usize> {
        self.members.iter().position(|own| *own == member)
    }

    pub(super) fn machine(&mut self, member: usize) -> Option<&mut Machine> {
        let process = self.process_of(member)?;
        Some(self.running.as_mut()?.core.processes.machine(process))
    }

    /// Whether it reads its sockets.
    pub(super) fn listens(&self) -> bool {
        self.os.is_some()
            && self.backlog.is_none()
            && matches!(self.phase, Phase::Serving | Phase::HandingOver(_))
    }

    pub(super) fn wall_time(&self, time: u64) -> u64 {
        let shown = self
            .clock
            .shows(time)
            .saturating_add_signed(self.date + self.wall_error);
        shown.min(pasc_traces::MAX_TIME)
    }

    pub(super) fn set_clocks(&self, os: &Os, time: u64) {
        os.set_clocks(time, self.clock.shows(time), self.wall_time(time));
    }
}

pub(super) fn explain(failed: &Failed) -> String {
    match failed {
        Failed::Setup(text) => text.clone(),
        Failed::Disk(error) | Failed::Network(_, error) => error.to_string(),
        Failed::Lost(_, lost) => lost.to_string(),
    }
}

impl<'c> World<'c> {
    /// The processes of a node.
    pub(super) fn members_of(&self, node: usize) -> impl Iterator<Item = usize> + use<> {
        self.nodes[node].members.clone().into_iter()
    }

    pub(super) fn machine(&mut self, member: usize) -> Option<&mut Machine> {
        self.nodes[self.cluster.members.get(member)?.node].machine(member)
    }

    /// Uses the core of a running node. If that fails, the node goes down.
    pub(super) fn drive<T>(
        &mut self,
        node: usize,
        work: impl FnOnce(&mut Core, &mut Wires<'_, 'c>) -> Result<T, Halt>,
    ) -> Option<T> {
        let state = &mut self.nodes[node];
        state.set_clocks(state.os.as_ref()?, self.time);
        let mut running = state.running.take()?;
        let exposed = self.expose(node);
        let mut wires = Wires {
            world: self,
            node,
            ports: &mut running.ports,
        };
        let mut result = catch_quietly(|| work(&mut running.core, &mut wires));
        let node = end_exposure(exposed, node);
        if running.ports.answers.is_broken {
            result = Some(Err(Damaged("an answer").into()));
        }
        self.nodes[node].running = Some(running);
        match result {
            Some(Ok(value)) => return Some(value),
            Some(Err(_)) if self.over => {}
            Some(Err(Halt::Corrupted(why))) => {
                self.report_failure(node, Failure::Corruption, &why);
                self.blame_processes(node, false);
                self.count_relapse(node, &why);
                self.fail(node, &why);
            }
            Some(Err(Halt::Failed(failed))) => self.fail(node, &explain(&failed)),
            None => {
                self.blame_processes(node, true);
                self.die(node, Ending::Panic);
            }
        }
        None
    }

    /// Applies `anew` to a process whose damaged state has stopped its node outside a handler, such as while memory was reclaimed.
    fn blame_processes(&mut self, node: usize, has_panicked: bool) {
        for member in self.members_of(node) {
            let has_trapped = self.machine(member).is_some_and(|it| it.trap().is_some());
            let host = &mut self.hosts[member];
            if has_trapped || has_panicked && host.spoilt {
                host.anew = self.cluster.kind_of(member).anew;
            }
        }
    }

    /// Gives up on a run that waits for a node whose saved state stops it after every start.
    fn count_relapse(&mut self, node: usize, why: &str) {
        let state = &mut self.nodes[node];
        let has_just_started = self.time < state.started_at + RELAPSE_WITHIN;
        state.relapses = if has_just_started {
            state.relapses + 1
        } else {
            0
        };
        if state.relapses > MAX_RELAPSES && self.settings.until.is_none() {
            let name = &self.cluster.nodes[node];
            self.outcome.undecided = Some(format!("{name} stops after every start: {why}"));
            self.over = true;
        }
    }

    /// Takes a turn with these inputs, and then runs whatever is due on the node.
    pub(super) fn turn(
        &mut self,
        node: usize,
        inputs: impl FnOnce(&mut Core, &mut Wires<'_, 'c>) -> Result<(), Halt>,
    ) -> Result<(), String> {
        if self.nodes[node].listens() {
            self.take_turn(node, inputs);
            self.run_jobs(node)?;
        }
        Ok(())
    }

    fn take_turn(
        &mut self,
        node: usize,
        inputs: impl FnOnce(&mut Core, &mut Wires<'_, 'c>) -> Result<(), Halt>,
    ) {
        let (listens, stops) = (
            self.nodes[node].listens(),
            self.nodes[node].stopping.is_some(),
        );
        let taken = self.drive(node, |core, wires| {
            if listens {
                wires.ports.greets |= core.begin_turn(wires)?;
                if core.takes_inputs() {
                    inputs(core, wires)?;
                }
                core.run_due(wires)?;
                core.end_turn(wires)?;
            }
            let phase = if stops {
                core.stop(wires)?
            } else {
                Phase::Serving
            };
            let idle = match core.processes.next_timer() {
                _ if stops => STOP_PAUSE.as_micros() as u64,
                _ if core.processes.has_queued() => LONG_TURN,
                timer if wires.world.time > wires.world.nodes[node].last_input + DORMANT => {
                    timer.map_or(u64::MAX, |due| due.saturating_sub(core.clock.now()))
                }
                _ => match core.idle_time().as_micros() as u64 {
                    0 => SHORT_TURN,
                    idle => idle,
                },
            };
            Ok((phase, idle, std::mem::take(&mut wires.ports.greets)))
        });
        let Some((phase, idle, greets)) = taken else {
            return;
        };
        let state = &mut self.nodes[node];
        let due = state.os.as_ref().map_or(0, Os::uptime).saturating_add(idle);
        state.phase = phase;
        state.turn_at = if due < pasc_traces::MAX_TIME {
            state.clock.time_of(due).max(self.time)
        } else {
            u64::MAX
        };
        match state.stopping {
            Some((deadline, down)) if phase == Phase::Stopped || self.time > deadline => {
                self.halt(node, "its node is stopped", down)
            }
            _ if greets => self.greet_peers(node),
            _ => {}
        }
    }

    pub(super) fn wake_node(&mut self, node: usize) -> Result<(), String> {
        let state = &mut self.nodes[node];
        let Some(os) = state.os.as_ref().filter(|_| self.time >= state.wake_at) else {
            return Ok(());
        };
        state.set_clocks(os, self.time);
        state.wake_at = u64::MAX;
        if self.time >= state.turn_at {
            os.wake();
        }
        self.run_jobs(node)
    }

    /// Runs the jobs that are due, and the turns that they ask for.
    fn run_jobs(&mut self, node: usize) -> Result<(), String> {
        while let Node {
            os: Some(os),
            running: Some(running),
            turn_at,
            ..
        } = &mut self.nodes[node]
            && !self.over
        {
            let exposed = self
                .cluster
                .at_risk
                .contains(&node)
                .then(|| watch::enter_node(node));
            let due = running.jobs.run(self.time);
            drop(exposed);
            let due = due
                .map_err(|error| format!("no memory for a job: {error}"))?
                .min(*turn_at);
            if !os.is_alive() {
                let ending = os.computer().ending;
                self.die(node, ending);
            } else if os.take_wake() {
                self.take_turn(node, |_, _| Ok(()));
            } else {
                self.wake_at(node, due);
                break;
            }
        }
        self.take_lines(node);
        self.carry_mail();
        Ok(())
    }

    fn wake_at(&mut self, node: usize, time: u64) {
        if time < self.nodes[node].wake_at {
            self.nodes[node].wake_at = time;
            self.queue.push(time, Event::Turn { node: node as u16 });
        }
    }

    /// Gives a node a turn after the current event.
    pub(super) fn nudge(&mut self, node: usize) {
        if let Some(os) = &self.nodes[node].os {
            os.wake();
            self.wake_at(node, self.time);
        }
    }

    pub(super) fn take_lines(&mut self, node: usize) {
        let lines = std::mem::take(&mut self.nodes[node].computer().lines);
        for (level, line) in lines {
            if self.log.is_some() && !self.is_from_process(&line) {
                self.note_node(node, &line);
            }
            if level > Level::Info {
                self.nodes[node].complaint = line;
            }
        }
    }

    /// The log has such a line already, in the column of its process.
    fn is_from_process(&self, line: &str) -> bool {
        let from = line
            .split_once(": ")
            .filter(|(_, rest)| !rest.starts_with("cannot copy"));
        from.is_some_and(|(address, _)| self.directory.contains_key(address.as_bytes()))
    }

    /// Stops a node as SIGTERM does, and starts it again after `down`.
    pub(super) fn stop(&mut self, node: usize, down: u64) {
        self.inject(node, Fault::Crash);
        if !self.nodes[node].listens() {
            return self.halt(node, "its node is stopped", down);
        }
        self.nodes[node]
            .stopping
            .get_or_insert((self.time + STOP_DEADLINE, down));
        self.nudge(node);
    }

    pub(super) fn die(&mut self, node: usize, ending: Ending) {
        if ending == Ending::Panic {
            self.report_failure(node, Failure::Panic, "");
        }
        self.fail(
            node,
            match ending {
                Ending::Kill => "its node is killed",
                Ending::PowerCut => "its node loses power",
                Ending::OutOfMemory => "its node is out of memory",
                Ending::Panic => "its node crashes",
            },
        );
        if ending == Ending::PowerCut {
            self.cut_power(node);
        }
    }

    /// A node has ended by itself. Its supervisor waits longer after each start that fails.
    pub(super) fn fail(&mut self, node: usize, why: &str) {
        watch::watcher().inspect(|it| it.note_stop(node));
        self.count("stopped");
        let down = self.cluster.config.faults.restart.draw(&mut self.chance);
        self.halt(node, why, down << self.nodes[node].failed_starts.min(4));
        self.nodes[node].complaint = why.to_owned();
    }

    /// Ends the run of a node, for whatever reason, and starts it again after `down`.
    pub(super) fn halt(&mut self, node: usize, why: &str, down: u64) {
        self.take_lines(node);
        let state = &mut self.nodes[node];
        // A real node would not free its memory either, which a fault may have made impossible.
        if let Some(os) = state.os.as_ref().filter(|_| watch::victim() == Some(node)) {
            os.kill();
            std::mem::forget(state.running.take());
        }
        state.os = None;
        (state.running, state.stopping, state.backlog) = (None, None, None);
        let has_stopped = state.phase == Phase::Stopped;
        state.phase = Phase::Serving;
        state.wake_at = u64::MAX;
        state.ended.push(self.time);
        let reboot = state.reboot.take();
        if let Some(error) = reboot {
            state.wall_error = error;
            state.computer().reboot();
        }
        self.queue.push(
            self.time + down,
            Event::Boot {
                node: node as u16,
                life: state.life(),
            },
        );
        self.faults.calm_since = None;
        // To a node that could not finish, a reboot looks like a power cut.
        if reboot.is_some() && !has_stopped {
            self.inject(node, Fault::PowerCut);
        }
        self.report(judge::Event::Node(node, NodeEvent::Down));
        for member in self.members_of(node) {
            self.at(member, Sort::Down, why.to_owned());
        }
        let is_elsewhere = |process: u16| self.cluster.node_of(process.into()) != node;
        self.streams
            .unread
            .retain(|(process, _), _| is_elsewhere(*process));
    }

    pub(super) fn count_node_work(&mut self) {
        for computer in self.nodes.iter().map(Node::computer) {
            for (key, count) in [
                ("failed_calls", computer.failed_calls),
                ("compactions", computer.compactions),
            ] {
                if count > 0 {
                    *self.outcome.faults.entry(key).or_default() += count;
                }
            }
        }
    }
}
