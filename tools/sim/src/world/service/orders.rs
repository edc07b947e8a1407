//! The operator gives orders to the running service: `pasc members` and `pasc reset-time`.
//!
//! A command that succeeds must have seen the wanted state at some moment while it ran. A removal that was refused must never take
//! effect, and none may take the data away. The true members are those of the Paxos server that has come furthest in the log.

use super::operator::Interruption;
use super::{Fate, Served, Standing, World};
use crate::service::MAX_MEMBERS;
use crate::service::ledger::Nodes;
use crate::story::{Act, Command, Story};
use crate::world::driver::front_of;
use crate::world::queue::Event;
use pasc_cluster::orders::{Asking, Order, PAUSE};
use pasc_cluster::remote::from_json;
use pasc_console::exit::{Code, Failed};
use pasc_core::header;
use pasc_core::system::System;
use pasc_host::Span;
use pasc_service::addresses::server_of;
use pasc_vm::Value;
use pasc_vm::process::Outputs;

/// How long the operator lets a command try that must succeed. All times are in microseconds.
const WAIT: u64 = 30_000_000;
/// How far the service's time may be ahead of every clock after it was reset.
const TOLERANCE: u64 = 3_000_000;

pub(super) struct Orders {
    running: Vec<Running>,
    /// Whether an [`Event::Ask`] is scheduled.
    is_asking: bool,
    /// The true members, and the slot from which on they are. `None` if the story changes none.
    members: Option<(u64, Nodes)>,
    /// The members whose removal was refused, and those whose removal has ended without an outcome.
    staying: Nodes,
    in_doubt: Nodes,
}

struct Running {
    order: Order,
    /// The member that it is about.
    node: usize,
    asking: Asking,
    begins: u64,
    questions: u32,
    interruption: Option<Interruption>,
    /// Whether a success would be right so far.
    may_succeed: bool,
}

impl Orders {
    pub(super) fn new(story: &Story) -> Orders {
        let mut acts = story.steps.iter().map(|step| &step.act);
        let changes_members =
            acts.any(|it| matches!(it, Act::Operator(Command::Add | Command::Remove)));
        Orders {
            running: Vec::new(),
            is_asking: false,
            members: changes_members.then_some((0, (1 << story.members) - 1)),
            staying: 0,
            in_doubt: 0,
        }
    }

    pub(super) fn is_running(&self) -> bool {
        !self.running.is_empty()
    }

    /// A restore makes a cluster of the first members.
    pub(super) fn start_over(&mut self, members: usize) {
        self.members = self.members.map(|_| (0, (1 << members) - 1));
        (self.staying, self.in_doubt) = (0, 0);
        self.running.clear();
    }
}

impl Running {
    /// Commands about different members can begin at the same time.
    fn run(&self) -> u64 {
        (self.begins + 1) * MAX_MEMBERS as u64 + self.node as u64
    }

    fn name(&self) -> &'static str {
        match self.order {
            Order::Add { .. } => "members add",
            Order::Remove { .. } => "members remove",
            Order::ResetTime => "reset-time",
        }
    }
}

impl Served<'_> {
    /// Whether there is one history of members.
    fn has_true_members(&self) -> bool {
        !self.needs_restore && self.restorations.is_empty()
    }

    /// A member with the data that has just left, if half of the others have never had any. One whose disk was destroyed may have had it.
    fn takes_data_away(&self, before: Nodes, after: Nodes, whole_logs: Nodes) -> Option<usize> {
        let holders = whole_logs
            | self.nodes(|it| it.has_had_data || it.is_destroyed || it.fate != Fate::Open);
        let leaving = before & !after & self.nodes(|it| it.has_had_data && !it.is_destroyed);
        let is_lost = leaving != 0 && 2 * (after & holders).count_ones() <= after.count_ones();
        (is_lost && self.has_true_members()).then(|| leaving.trailing_zeros() as usize)
    }
}

impl World<'_> {
    pub(super) fn order_addition(
        &mut self,
        node: usize,
        wait: u64,
        interruption: Option<Interruption>,
    ) -> Result<(), String> {
        let address = self
            .cluster
            .config
            .nodes
            .place(node, &self.cluster.nodes[node])?;
        let number = node as u8 + 1;
        self.give(Order::Add { number, address }, node, wait, interruption)
    }

    /// Repeats the command, unless it is still running.
    pub(super) fn insist_on_addition(&mut self, node: usize) -> Result<(), String> {
        let mut running = self.service.iter().flat_map(|it| &it.orders.running);
        match running.any(|it| it.node == node && it.order != Order::ResetTime) {
            true => Ok(()),
            false => self.order_addition(node, WAIT, None),
        }
    }

    pub(super) fn order_removal(
        &mut self,
        node: usize,
        wait: u64,
        interruption: Option<Interruption>,
    ) -> Result<(), String> {
        let Some(served) = self
            .service
            .as_mut()
            .filter(|it| it.members[node].standing == Standing::Member)
        else {
            return Ok(());
        };
        served.members[node].standing = Standing::Leaving;
        served.orders.staying &= !(1 << node);
        served.count_losses();
        self.give(
            Order::Remove {
                number: node as u8 + 1,
            },
            node,
            wait,
            interruption,
        )
    }

    pub(super) fn order_time_reset(
        &mut self,
        wait: u64,
        interruption: Option<Interruption>,
    ) -> Result<(), String> {
        self.give(Order::ResetTime, 0, wait, interruption)
    }

    fn give(
        &mut self,
        order: Order,
        node: usize,
        wait: u64,
        interruption: Option<Interruption>,
    ) -> Result<(), String> {
        let (plan, begins) = (self.plan(0)?, self.time + order.delay());
        let Some(served) = &mut self.service else {
            return Ok(());
        };
        let Ok(asking) = order.begin(&plan, begins, Span(wait)) else {
            // The only member stays one.
            served.members[node].must_join = false;
            served.members[node].standing = Standing::Member;
            return Ok(());
        };
        served.orders.running.push(Running {
            order,
            node,
            asking,
            begins,
            questions: 0,
            interruption,
            may_succeed: false,
        });
        if !std::mem::replace(&mut served.orders.is_asking, true) {
            self.queue.push(self.time, Event::Ask);
        }
        Ok(())
    }

    pub(in crate::world) fn continue_orders(&mut self) -> Result<(), String> {
        let all = self
            .service
            .as_mut()
            .map(|it| std::mem::take(&mut it.orders.running));
        let mut left = Vec::new();
        for mut running in all.unwrap_or_default() {
            self.observe_order(&mut running);
            if self.time < running.begins || !self.ask(&mut running)? {
                left.push(running);
            }
        }
        if let Some(served) = &mut self.service {
            (served.orders.is_asking, served.orders.running) = (!left.is_empty(), left);
            if served.orders.is_asking {
                self.queue.push(self.time + PAUSE, Event::Ask);
            }
        }
        Ok(())
    }

    /// Asks one gateway, and returns whether the command has ended.
    fn ask(&mut self, running: &mut Running) -> Result<bool, String> {
        if running
            .interruption
            .is_some_and(|it| it.after == running.questions)
        {
            self.note_interruption(running.name(), running.questions, running.interruption);
            self.note_doubt(running);
            return Ok(true);
        }
        running.questions += 1;
        let asked = running
            .asking
            .next(self.time)
            .map(|it| self.directory.get(it.address.as_bytes()));
        let outcome = match asked {
            Ok(gateway) => {
                let gateway = usize::from(*gateway.ok_or("a gateway is missing")?);
                let answer =
                    self.send_order(&running.order.message(Some(running.run())), gateway)?;
                let is_done = running.asking.take_answer(answer.as_deref(), self.time);
                is_done.map(|it| it.then(|| self.cluster.node_of(gateway)))
            }
            Err(failed) => Err(failed),
        };
        match outcome {
            Ok(None) => return Ok(false),
            Ok(Some(asked)) => self.judge_success(running, asked),
            Err(failed) => self.judge_failure(running, &failed),
        }
        Ok(true)
    }

    /// A member of a second cluster cannot know better, so the operator does not reach it.
    fn send_order(&mut self, message: &str, gateway: usize) -> Result<Option<Vec<u8>>, String> {
        let (node, mut answer) = (self.cluster.node_of(gateway), None);
        let member = self.service.as_ref().map(|it| &it.members[node]);
        let is_reached = member.is_some_and(|it| it.stray.is_none() && it.fate != Fate::Left);
        let Some((replica, _)) = self.replica_on(node).filter(|_| is_reached) else {
            return Ok(None);
        };
        let sender = front_of(self.cluster.address(replica));
        let ends = [sender.as_str(), self.cluster.address(gateway)];
        let request = from_json(&self.cluster.kind_of(gateway).program, ends, message)
            .map_err(|it| it.text)?;
        self.turn(node, |core, wires| {
            core.receive(wires, &request)?;
            let is_reply = |it: &&[u8]| header::destination(it) == Some(sender.as_bytes());
            answer = Outputs::new(&core.results.frames)
                .filter(is_reply)
                .last()
                .map(<[u8]>::to_vec);
            Ok(())
        })?;
        Ok(answer)
    }

    /// Notes whether the command could succeed now without a lie.
    fn observe_order(&mut self, running: &mut Running) {
        self.watch_members();
        let Some(served) = &self.service else { return };
        let is_member = served
            .orders
            .members
            .map(|(_, members)| members & 1 << running.node != 0);
        running.may_succeed |= !served.has_true_members()
            || match running.order {
                Order::Add { .. } => is_member != Some(false),
                Order::Remove { .. } => is_member != Some(true),
                // The command promises only the time of the members' clocks, whatever those say.
                Order::ResetTime => self.nodes.iter().any(|it| it.wall_error != 0),
            };
    }

    fn judge_success(&mut self, running: &mut Running, asked: usize) {
        self.observe_order(running);
        let (name, node) = (running.name(), running.node);
        self.tell_operator(&format!(
            "`pasc {name}` succeeds after {} steps",
            running.questions
        ));
        if running.order == Order::ResetTime {
            self.count("time_resets");
            if !running.may_succeed && self.is_ahead_of_clocks(asked) {
                self.catch_lie(
                    name,
                    "succeeds, but the service's time is still ahead of all clocks",
                );
            }
            return;
        }
        let (joins, whom) = (
            matches!(running.order, Order::Add { .. }),
            &self.cluster.nodes[node],
        );
        let outcome = if joins { "is a member" } else { "is no member" };
        if !running.may_succeed {
            let witness = &self.cluster.nodes[asked];
            return self.catch_lie(
                name,
                &format!("believes {witness} that {whom} {outcome}, which is wrong"),
            );
        }
        self.count("member_changes");
        self.note_node(node, outcome);
        let Some(served) = &mut self.service else {
            return;
        };
        let member = &mut served.members[node];
        if joins {
            (member.standing, member.must_join) = (Standing::Member, false);
        } else if member.standing == Standing::Leaving {
            member.standing = Standing::Outside;
            self.nodes[node].is_wanted = false;
            self.stop(node, 0);
        }
    }

    fn judge_failure(&mut self, running: &Running, failed: &Failed) {
        self.note_failure(running.name(), failed);
        match &mut self.service {
            _ if failed.code == Code::Undecided => self.note_doubt(running),
            Some(served)
                if matches!(running.order, Order::Remove { .. }) && served.has_true_members() =>
            {
                served.orders.staying |= 1 << running.node & !served.orders.in_doubt;
            }
            _ => {}
        }
    }

    fn note_doubt(&mut self, running: &Running) {
        if let (Some(served), Order::Remove { .. }) = (&mut self.service, &running.order) {
            served.orders.in_doubt |= 1 << running.node;
        }
    }

    fn is_ahead_of_clocks(&mut self, node: usize) -> bool {
        let clocks = (0..MAX_MEMBERS).map(|node| self.new_os(node).wall_time());
        let latest = clocks.max().unwrap_or(0);
        let replica = self
            .replica_on(node)
            .and_then(|(replica, _)| self.machine(replica));
        replica.is_some_and(|it| it.last_input().1 > latest + TOLERANCE)
    }

    /// Follows the true members, and checks that those stay whose removal was refused.
    pub(super) fn watch_members(&mut self) {
        let Some((mut slot, mut members)) = self.service.as_ref().and_then(|it| it.orders.members)
        else {
            return;
        };
        for node in 0..MAX_MEMBERS {
            (slot, members) = self.later_members(node, slot).unwrap_or((slot, members));
        }
        let Some(served) = &mut self.service else {
            return;
        };
        let before = served.orders.members.replace((slot, members));
        if let Some(node) = before.and_then(|(_, before)| self.find_loss_of_data(before, members)) {
            let name = &self.cluster.nodes[node];
            let lie =
                format!("has removed {name}, although no majority of the others has the data");
            return self.catch_lie("members remove", &lie);
        }
        let Some(served) = &self.service else { return };
        let gone = served.orders.staying & !members;
        if gone != 0 && served.has_true_members() {
            let name = &self.cluster.nodes[gone.trailing_zeros() as usize];
            self.catch_lie(
                "members remove",
                &format!("has refused to remove {name}, which is no member now"),
            );
        }
    }

    /// A member whose log begins with the first slot has the data, even before its replica has executed it.
    fn find_loss_of_data(&mut self, before: Nodes, after: Nodes) -> Option<usize> {
        self.service.as_ref()?.takes_data_away(before, after, 0)?;
        let whole = (0..MAX_MEMBERS).filter(|node| self.has_first_slot(*node) == Some(true));
        let whole_logs = whole.map(|node| 1 << node).sum();
        self.service
            .as_ref()?
            .takes_data_away(before, after, whole_logs)
    }

    fn has_first_slot(&mut self, node: usize) -> Option<bool> {
        let (cluster, (replica, _)) = (self.cluster, self.replica_on(node)?);
        let index = *cluster
            .directory
            .get(&server_of(cluster.address(replica)))?;
        // Reading a state with a flipped bit would make its machine trap.
        if self.hosts[index].is_touched() {
            return Some(true);
        }
        match self.machine(index)?.variable("log").ok()?? {
            Value::Map(votes) => Some(votes.iter().any(|(slot, _)| *slot == Value::Int(0))),
            _ => None,
        }
    }

    /// What the server of a node knows, if it has come further than this slot.
    fn later_members(&mut self, node: usize, slot: u64) -> Option<(u64, Nodes)> {
        let member = &self.service.as_ref()?.members[node];
        let (replica, _) = self
            .replica_on(node)
            .filter(|_| member.stray.is_none() && member.fate != Fate::Left)?;
        let cluster = self.cluster;
        let index = *cluster
            .directory
            .get(&server_of(cluster.address(replica)))?;
        // Reading a state with a flipped bit would make its machine trap.
        let server = Some(index)
            .filter(|it| !self.hosts[*it].is_touched())
            .and_then(|it| self.machine(it))?;
        let Some(Value::Int(decided)) = server.variable("decided").ok()? else {
            return None;
        };
        let Some(Value::Map(servers)) = (decided as u64 > slot)
            .then(|| server.variable("servers"))?
            .ok()?
        else {
            return None;
        };
        let node_of = |(address, _): &(Value, Value)| match address {
            Value::Address(address) => Some(1 << cluster.node_of(*cluster.directory.get(address)?)),
            _ => None,
        };
        Some((
            decided as u64,
            servers.iter().map(node_of).sum::<Option<Nodes>>()?,
        ))
    }
}
