//! An operator changes a cluster in *rounds*: the faults `replacements`, `param_changes`, `leaves` and `removals`.
//!
//! A round begins when all servers are ready and no copy is missing, as `pasc status --ready` would say. A replacement gives every
//! server an empty disk, and goes on to the next as soon as the empty one is ready. So a cluster that reports copies which it does
//! not have loses writes, and the usual checks of the clients' answers show that.
//!
//! A simulated server has so little data that it would copy it between two looks of the operator. So the links to an empty server are
//! usually slow. Times are in microseconds.

use crate::cluster::Cluster;
use crate::config::Draw;
use crate::judge::{self, ClusterEvent, Fault};
use crate::log::{Entry, Sort};
use crate::random::Random;
use crate::world::World;
use crate::world::queue::Event;

const PURPOSE: u64 = 0x7e;
const TASK_PURPOSE: u64 = 0x7f;

/// No server leaves or is removed if only so many are left.
const MIN_SERVERS: usize = 2;

/// The time between two looks at `/ready`.
const LOOK: u64 = 20_000;

/// The time between two comparisons of the servers' data, and how many in a row must find it equal, so that it is on their disks too.
/// The operator also looks this often before relying on a report that no copy is missing, which a lost message may outdate.
const COMPARISON: u64 = 250_000;
const EQUAL_COMPARISONS: u32 = 3;

/// The chance, at each look, that a server is killed while it is not ready yet. That happens at most once to each.
const INTERRUPTION: f64 = 0.01;

/// How much longer the messages to an empty server may take, and in what share of the rounds they do.
const MAX_SLOWDOWN: u64 = 300_000;
const SLOW_ROUNDS: f64 = 0.75;

pub(in crate::world) struct Replacements {
    random: Random,
    /// When each round begins, in thousandths of the run. The next is the last.
    ahead: Vec<u64>,
    /// What each of these rounds does.
    tasks: Vec<Task>,
    round: Option<Round>,
    /// The servers that have said that they have left.
    departed: Vec<usize>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Task {
    Replace,
    ChangeParams,
    Leave,
    Remove,
}

/// What the operator is waiting for.
#[derive(Clone, Copy)]
enum Stage {
    AllReady,
    /// This server has started again.
    Return(usize),
    Handover(usize),
    Removal(usize),
}

struct Round {
    task: Task,
    stage: Stage,
    began: u64,
    /// How long each server stays down.
    down: u64,
    /// How much longer the messages to a replaced server take, until the round ends.
    slow_by: u64,
    /// The servers whose turn is still to come. The next is the last.
    left: Vec<usize>,
    was_interrupted: bool,
    equal_comparisons: u32,
}

impl Replacements {
    pub(super) fn draw(cluster: &Cluster, seed: u64) -> Replacements {
        let mut random = Random::new(seed, PURPOSE);
        let faults = &cluster.config.faults;
        let mut tasks = vec![Task::Replace; faults.replacements.draw(&mut random) as usize];
        let mut chance = Random::new(seed, TASK_PURPOSE);
        for (task, count) in [
            (Task::Leave, faults.leaves),
            (Task::Remove, faults.removals),
        ] {
            for _ in 0..count.draw(&mut chance) {
                tasks.insert(chance.between(0, tasks.len() as u64) as usize, task);
            }
        }
        // These come first, so that a cluster with one copy can get more before it loses a disk.
        tasks.extend((0..faults.param_changes.draw(&mut chance)).map(|_| Task::ChangeParams));
        // The first third of the run is left for the clients to write something.
        let mut ahead = Vec::from_iter(tasks.iter().map(|_| random.between(333, 999)));
        ahead.sort_by(|one, other| other.cmp(one));
        Replacements {
            random,
            ahead,
            tasks,
            round: None,
            departed: Vec::new(),
        }
    }

    pub(super) fn are_over(&self) -> bool {
        self.ahead.is_empty() && self.round.is_none()
    }
}

impl Round {
    fn draw(
        cluster: &Cluster,
        task: Task,
        mut servers: Vec<usize>,
        began: u64,
        random: &mut Random,
    ) -> Round {
        for end in (1..servers.len()).rev() {
            servers.swap(end, random.between(0, end as u64) as usize);
        }
        let faults = &cluster.config.faults;
        // Most operators are so quick that the peers may not notice the absence.
        let down = if random.chance(0.75) {
            faults.restart.draw(random)
        } else {
            faults.down.draw(random)
        };
        Round {
            task,
            stage: Stage::AllReady,
            began,
            down,
            slow_by: random.between(0, MAX_SLOWDOWN) * u64::from(random.chance(SLOW_ROUNDS)),
            left: servers,
            was_interrupted: false,
            equal_comparisons: 0,
        }
    }
}

impl World<'_> {
    pub(super) fn start_due_replacement(&mut self) {
        let replacements = &self.faults.replacements;
        let (Some(permille), None) = (replacements.ahead.last(), &replacements.round) else {
            return;
        };
        // Like a planned fault, it has the same place in the run by operations and by time.
        let after = u64::from(self.schedule.total()) * 9 / 10 * permille / 1000;
        let latest = self.cluster.config.faults.within.0 / 1000 * permille;
        if self.outcome.operations <= after && self.time < latest {
            return;
        }
        let servers = self.servers();
        let replacements = &mut self.faults.replacements;
        replacements.ahead.pop();
        let Some(task) = replacements.tasks.pop() else {
            return;
        };
        let round = Round::draw(
            self.cluster,
            task,
            servers,
            self.time,
            &mut replacements.random,
        );
        replacements.round = Some(round);
        self.note_operator(match task {
            Task::Replace => "the operator is about to replace all servers in turn",
            Task::ChangeParams => "the operator is about to change the parameters of all servers",
            Task::Leave => "the operator is about to let a server leave",
            Task::Remove => "a server is about to die for good",
        });
        self.drain(task, true);
        self.queue.push(self.time, Event::Replace);
    }

    pub(in crate::world) fn continue_replacement(&mut self) -> Result<(), String> {
        let Some(mut round) = self.faults.replacements.round.take() else {
            return Ok(());
        };
        let pause = match round.stage {
            Stage::AllReady => self.await_all(&mut round)?,
            Stage::Return(node) => self.await_return(&mut round, node)?,
            Stage::Handover(node) => self.await_handover(&mut round, node)?,
            Stage::Removal(node) => self.await_removal(&mut round, node)?,
        };
        if let Some(pause) = pause {
            self.queue.push(self.time + pause, Event::Replace);
            self.faults.replacements.round = Some(round);
            return Ok(());
        }
        for node in self.servers() {
            self.slow_down_links_to(node, 0);
        }
        self.drain(round.task, false);
        self.start_due_faults()
    }

    /// Begins the work if the cluster is sound. Returns the time until the next look, or `None` if the round is over.
    fn await_all(&mut self, round: &mut Round) -> Result<Option<u64>, String> {
        if !self.has_all_copies()? {
            round.equal_comparisons = 0;
            return Ok(Some(LOOK));
        }
        if self.is_draining(round.task) {
            let is_equal = self.is_drained();
            round.equal_comparisons = (round.equal_comparisons + 1) * u32::from(is_equal);
            if !is_equal && self.time > round.began + self.cluster.config.checks.progress.0 {
                self.note_operator("the operator replaces nothing, because the servers differ");
                return Ok(None);
            }
            if round.equal_comparisons < EQUAL_COMPARISONS {
                return Ok(Some(COMPARISON));
            }
        }
        if self.has_other_outage(None) {
            return Ok(Some(LOOK));
        }
        if matches!(round.task, Task::Leave | Task::Remove) && round.left.len() <= MIN_SERVERS {
            return Ok(None);
        }
        Ok(self.take_next(round))
    }

    /// Goes on to the next server if this one is ready, or has left. Returns the same as [`World::await_all`].
    fn await_return(&mut self, round: &mut Round, node: usize) -> Result<Option<u64>, String> {
        if !self.is_ready(node)? {
            self.interrupt(round, node);
            return Ok(Some(LOOK));
        }
        if self.has_other_outage(Some(node)) || self.nodes[node].stopping.is_some() {
            return Ok(Some(LOOK));
        }
        if self.has_left(node) {
            self.note_node(node, "it says that it has left");
            self.slow_down_links_to(node, 0);
            self.faults.replacements.departed.push(node);
        } else if round.task != Task::ChangeParams {
            self.note_node(node, "the replacement is ready");
        }
        self.set_outage(node, false);
        Ok(match round.task {
            Task::Replace | Task::ChangeParams => self.take_next(round),
            Task::Leave | Task::Remove => None,
        })
    }

    /// Repeats `Leave`, which a crash may have undone, and takes the server's disk once no copy is missing.
    fn await_handover(&mut self, round: &mut Round, node: usize) -> Result<Option<u64>, String> {
        let is_done = self.send_leave(node)? && self.has_all_copies()?;
        round.equal_comparisons = (round.equal_comparisons + 1) * u32::from(is_done);
        if !is_done {
            self.interrupt(round, node);
        } else if round.equal_comparisons >= EQUAL_COMPARISONS && !self.has_other_outage(None) {
            self.note_node(node, "it has handed over its data");
            self.replace(round, node);
        }
        Ok(Some(COMPARISON))
    }

    /// Sends `Remove` until a server agrees, and then starts a new machine under the dead server's name.
    fn await_removal(&mut self, round: &mut Round, dead: usize) -> Result<Option<u64>, String> {
        let last = round.left.len() as u64 - 1;
        let asked = round.left[self.faults.replacements.random.between(0, last) as usize];
        if !self.send_remove(asked, dead)? {
            return Ok(Some(COMPARISON));
        }
        self.note_node(asked, "it agrees to the removal");
        self.nodes[dead].is_wanted = true;
        let boot = Event::Boot {
            node: dead as u16,
            life: self.nodes[dead].life(),
        };
        self.queue.push(self.time + round.down, boot);
        round.stage = Stage::Return(dead);
        Ok(Some(LOOK))
    }

    fn take_next(&mut self, round: &mut Round) -> Option<u64> {
        let node = round.left.pop()?;
        round.was_interrupted = false;
        round.equal_comparisons = 0;
        match round.task {
            Task::Replace => {
                self.count("replacements");
                self.note_node(node, "the operator replaces it");
                self.replace(round, node);
            }
            Task::ChangeParams => {
                self.count("param_changes");
                self.note_node(node, "the operator restarts it with other parameters");
                self.nodes[node].has_changed_params ^= true;
                self.set_outage(node, true);
                self.stop(node, round.down);
                round.stage = Stage::Return(node);
            }
            Task::Leave => {
                self.count("leaves");
                self.note_node(node, "the operator sends it `Leave`");
                round.stage = Stage::Handover(node);
            }
            Task::Remove => {
                self.count("removed_servers");
                self.note_node(node, "it dies, and the operator removes it");
                self.replace(round, node);
                self.nodes[node].is_wanted = false;
                round.stage = Stage::Removal(node);
            }
        }
        Some(LOOK)
    }

    fn replace(&mut self, round: &mut Round, node: usize) {
        self.set_outage(node, true);
        self.slow_down_links_to(node, round.slow_by);
        self.wipe(node, round.down);
        round.stage = Stage::Return(node);
    }

    fn interrupt(&mut self, round: &mut Round, node: usize) {
        if !round.was_interrupted
            && !self.is_down(node)
            && self.faults.replacements.random.chance(INTERRUPTION)
        {
            round.was_interrupted = true;
            self.count("crashes");
            self.kill(node, "its node crashes", round.down);
        }
    }

    fn set_outage(&mut self, node: usize, is_on: bool) {
        self.nodes[node].is_impaired = is_on;
        self.inject(node, Fault::Outage { is_on });
    }

    fn slow_down_links_to(&mut self, node: usize, by: u64) {
        for peer in self.servers() {
            self.net.slow_down(peer, node, by);
        }
    }

    fn servers(&self) -> Vec<usize> {
        let at_risk = self.cluster.at_risk.iter().copied();
        let departed = &self.faults.replacements.departed;
        Vec::from_iter(at_risk.filter(|it| *it < self.cluster.served && !departed.contains(it)))
    }

    /// Asks as `/ready` does, and tells the judge if the answer is no. A server that has left need not be ready.
    fn is_ready(&mut self, node: usize) -> Result<bool, String> {
        let problems = self.problems_of(node)?;
        match problems.first() {
            Some(problem) if !self.has_left(node) => {
                self.report_unready(node, problem);
                Ok(false)
            }
            _ => Ok(true),
        }
    }

    /// Asks as `pasc status --ready` does, and tells the judge if the answer is no.
    fn has_all_copies(&mut self) -> Result<bool, String> {
        for node in self.servers() {
            if !self.is_ready(node)? {
                return Ok(false);
            }
            if let Some(shortfall) = self.shortfall(node) {
                self.report_unready(node, &shortfall);
                return Ok(false);
            }
        }
        Ok(true)
    }

    fn report_unready(&mut self, node: usize, problem: &str) {
        let event = judge::Event::Cluster(ClusterEvent::Unready(node));
        self.report_with(event, &format!(": {problem}"));
    }

    /// Whether a lasting fault has hit another node. That fault may have cost a disk too, so the operator waits for its end.
    fn has_other_outage(&self, replaced: Option<usize>) -> bool {
        self.nodes.iter().enumerate().any(|(node, state)| {
            state.is_impaired && Some(node) != replaced
                || state.troubles > 0
                || state.stopping.is_some()
        })
    }

    /// Only a round that destroys a member's disk needs to stop the clients.
    fn is_draining(&self, task: Task) -> bool {
        self.cluster.config.faults.drain && matches!(task, Task::Replace | Task::Remove)
    }

    fn drain(&mut self, task: Task, is_on: bool) {
        if self.is_draining(task) {
            self.cut_off_clients(is_on);
        }
    }

    /// Whether the variable `faults.drain_until_equal` is the same in all processes that have it.
    fn is_drained(&mut self) -> bool {
        let cluster = self.cluster;
        let Some((kind, path)) = &cluster.drained else {
            return true;
        };
        let all = 0..cluster.members.len();
        let departed = self.faults.replacements.departed.clone();
        let processes = all.filter(|process| {
            cluster.members[*process].kind == *kind
                && !departed.contains(&cluster.node_of(*process))
        });
        let values = Vec::from_iter(processes.map(|process| self.value_at(process, path)));
        values
            .iter()
            .all(|value| value.is_some() && *value == values[0])
    }

    fn note_operator(&mut self, text: &str) {
        self.note(Entry::All {
            sort: Sort::Host,
            text: text.to_owned(),
        });
    }
}
