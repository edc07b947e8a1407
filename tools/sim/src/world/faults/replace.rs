//! The fault `replacements`: an operator gives every server an empty disk, one after the other.
//!
//! The operator begins when all servers are ready, and goes on to the next as soon as the empty one is ready. So a server that is
//! ready without its data loses writes, and the usual checks of the clients' answers show that.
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

/// The time between two looks at `/ready`.
const LOOK: u64 = 20_000;

/// The time between two comparisons of the servers' data, and how many in a row must find it equal, so that it is on their disks too.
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
    round: Option<Round>,
}

struct Round {
    began: u64,
    /// How long each server stays down.
    down: u64,
    /// How much longer the messages to a replaced server take, until the round ends.
    slow_by: u64,
    /// The servers that still have their disks. The next is the last.
    left: Vec<usize>,
    /// The server that is being replaced. There is none before the first.
    current: Option<usize>,
    was_interrupted: bool,
    equal_comparisons: u32,
}

impl Replacements {
    pub(super) fn draw(cluster: &Cluster, seed: u64) -> Replacements {
        let mut random = Random::new(seed, PURPOSE);
        let count = cluster.additions.faults.replacements.draw(&mut random);
        // The first third of the run is left for the clients to write something.
        let mut ahead = Vec::from_iter((0..count).map(|_| random.between(333, 999)));
        ahead.sort_by(|one, other| other.cmp(one));
        Replacements {
            random,
            ahead,
            round: None,
        }
    }

    pub(super) fn are_over(&self) -> bool {
        self.ahead.is_empty() && self.round.is_none()
    }
}

impl Round {
    fn draw(cluster: &Cluster, mut servers: Vec<usize>, began: u64, random: &mut Random) -> Round {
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
            began,
            down,
            slow_by: random.between(0, MAX_SLOWDOWN) * u64::from(random.chance(SLOW_ROUNDS)),
            left: servers,
            current: None,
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
        let round = Round::draw(self.cluster, servers, self.time, &mut replacements.random);
        replacements.round = Some(round);
        self.note_operator("the operator is about to replace all servers in turn");
        self.drain(true);
        self.queue.push(self.time, Event::Replace);
    }

    pub(in crate::world) fn continue_replacement(&mut self) -> Result<(), String> {
        let Some(mut round) = self.faults.replacements.round.take() else {
            return Ok(());
        };
        let pause = match round.current {
            None => self.await_all(&mut round)?,
            Some(node) => self.await_replaced(&mut round, node)?,
        };
        if let Some(pause) = pause {
            self.queue.push(self.time + pause, Event::Replace);
            self.faults.replacements.round = Some(round);
            return Ok(());
        }
        for node in self.servers() {
            self.slow_down_links_to(node, 0);
        }
        self.drain(false);
        self.start_due_faults()
    }

    /// Replaces the first server if the cluster is sound. Returns the time until the next look, or `None` if the round is over.
    fn await_all(&mut self, round: &mut Round) -> Result<Option<u64>, String> {
        for node in self.servers() {
            if !self.is_ready(node)? {
                round.equal_comparisons = 0;
                return Ok(Some(LOOK));
            }
        }
        if self.cluster.drained.is_some() {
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
        Ok(self.replace_next(round))
    }

    /// Goes on to the next server if this one is ready. Returns the same as [`World::await_all`].
    fn await_replaced(&mut self, round: &mut Round, node: usize) -> Result<Option<u64>, String> {
        if !self.is_ready(node)? {
            if !round.was_interrupted
                && !self.is_down(node)
                && self.faults.replacements.random.chance(INTERRUPTION)
            {
                round.was_interrupted = true;
                self.count("crashes");
                self.kill(node, "its node crashes", round.down);
            }
            return Ok(Some(LOOK));
        }
        if self.has_other_outage(Some(node)) {
            return Ok(Some(LOOK));
        }
        self.note_node(node, "the replacement is ready");
        self.nodes[node].is_impaired = false;
        self.inject(node, Fault::Outage { is_on: false });
        Ok(self.replace_next(round))
    }

    fn replace_next(&mut self, round: &mut Round) -> Option<u64> {
        let node = round.left.pop()?;
        round.current = Some(node);
        round.was_interrupted = false;
        self.count("replacements");
        self.note_node(node, "the operator replaces it");
        self.nodes[node].is_impaired = true;
        self.inject(node, Fault::Outage { is_on: true });
        self.slow_down_links_to(node, round.slow_by);
        self.wipe(node, round.down);
        Some(LOOK)
    }

    fn slow_down_links_to(&mut self, node: usize, by: u64) {
        for peer in self.servers() {
            self.net.slow_down(peer, node, by);
        }
    }

    fn servers(&self) -> Vec<usize> {
        let at_risk = self.cluster.at_risk.iter().copied();
        Vec::from_iter(at_risk.filter(|node| *node < self.cluster.served))
    }

    /// Asks as `/ready` does, and tells the judge if the answer is no.
    fn is_ready(&mut self, node: usize) -> Result<bool, String> {
        let problems = self.problems_of(node)?;
        if let Some(problem) = problems.first() {
            let event = judge::Event::Cluster(ClusterEvent::Unready(node));
            self.report_with(event, &format!(": {problem}"));
        }
        Ok(problems.is_empty())
    }

    /// Whether a lasting fault has hit another node. That fault may have cost a disk too, so the operator waits for its end.
    fn has_other_outage(&self, replaced: Option<usize>) -> bool {
        self.nodes.iter().enumerate().any(|(node, state)| {
            state.is_impaired && Some(node) != replaced
                || state.troubles > 0
                || state.stopping.is_some()
        })
    }

    fn drain(&mut self, is_on: bool) {
        if self.cluster.additions.faults.drain {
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
        let processes = all.filter(|process| cluster.members[*process].kind == *kind);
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
