//! The operator gives orders to the running service: `pasc members` and `pasc reset-time`.

use super::World;
use super::operator::Interruption;
use crate::judge::service::Standing;
use crate::judge::{self, Choice, CommandEvent, Nodes, OrderEnd, ServiceEvent};
use crate::service::MAX_MEMBERS;
use crate::story::{Act, Command, Story};
use crate::world::queue::Event;
use pasc_cluster::orders::{Asking, Order, PAUSE};
use pasc_cluster::remote::from_json;
use pasc_console::exit::{Code, Failed};
use pasc_core::header;
use pasc_core::service::addresses::{front_of, server_of};
use pasc_host::Span;
use pasc_vm::Value;
use pasc_vm::process::Outputs;

/// How long the operator lets a command try that must succeed, in microseconds.
const WAIT: u64 = 30_000_000;
/// The same for the command that corrects a mistyped one, while faults may still prevent it.
const CORRECTION_WAIT: u64 = 10_000_000;

pub(super) struct Orders {
    running: Vec<Running>,
    /// How many have been given.
    count: u64,
    /// Whether an [`Event::Ask`] is scheduled.
    is_asking: bool,
    /// The members of the Paxos server that has come furthest in the log, and that slot. `None` if the story changes no members.
    members: Option<(u64, Nodes)>,
}

struct Running {
    order: Order,
    /// By which the judge knows it.
    number: u64,
    /// The member that it is about.
    node: usize,
    is_mistyped: bool,
    asking: Asking,
    begins: u64,
    questions: u32,
    interruption: Option<Interruption>,
}

impl Orders {
    pub(super) fn new(story: &Story) -> Orders {
        let mut acts = story.steps.iter().map(|step| &step.act);
        let changes_members = acts.any(|act| {
            matches!(
                act,
                Act::Operator(Command::Add | Command::MistypedAdd { .. } | Command::Remove)
            )
        });
        Orders {
            running: Vec::new(),
            count: 0,
            is_asking: false,
            members: changes_members.then_some((0, (1 << story.members) - 1)),
        }
    }

    pub(super) fn is_running(&self) -> bool {
        !self.running.is_empty()
    }

    /// Whether a command is adding or removing this node.
    pub(super) fn is_about(&self, node: usize) -> bool {
        let mut all = self.running.iter();
        all.any(|running| running.node == node && running.order != Order::ResetTime)
    }

    /// A restore makes a cluster of the first members.
    pub(super) fn start_over(&mut self, members: usize) {
        self.members = self.members.map(|_| (0, (1 << members) - 1));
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

impl World<'_> {
    pub(super) fn order_addition(
        &mut self,
        node: usize,
        wait: u64,
        interruption: Option<Interruption>,
    ) -> Result<(), String> {
        let address = self.links.address(node).to_owned();
        self.order_addition_at(node, address, wait, interruption)
    }

    pub(super) fn order_addition_at(
        &mut self,
        node: usize,
        address: String,
        wait: u64,
        interruption: Option<Interruption>,
    ) -> Result<(), String> {
        let number = node as u8 + 1;
        self.give(Order::Add { number, address }, node, wait, interruption)
    }

    /// Repeats the command, unless it is still running.
    pub(super) fn insist_on_addition(&mut self, node: usize) -> Result<(), String> {
        if self.served().orders.is_about(node) {
            return Ok(());
        }
        self.order_addition(node, WAIT, None)
    }

    pub(super) fn order_removal(
        &mut self,
        node: usize,
        wait: u64,
        interruption: Option<Interruption>,
    ) -> Result<(), String> {
        let mut running = self.served().orders.running.iter();
        let is_added = running.any(|it| it.node == node && matches!(it.order, Order::Add { .. }));
        if is_added || self.roster().members[node].standing != Standing::Member {
            return Ok(());
        }
        self.report(judge::Event::Choice(Choice::Remove(node)));
        let number = node as u8 + 1;
        self.give(Order::Remove { number }, node, wait, interruption)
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
        let plan = self.plan(0)?;
        let begins = self.time + order.delay();
        self.served_mut().orders.count += 1;
        let number = self.served().orders.count;
        let is_mistyped =
            matches!(&order, Order::Add { address, .. } if address != self.links.address(node));
        let subject = match order {
            Order::Add { .. } if is_mistyped => judge::Order::MistypedAdd(node),
            Order::Add { .. } => judge::Order::Add(node),
            Order::Remove { .. } => judge::Order::Remove(node),
            Order::ResetTime => judge::Order::ResetTime,
        };
        self.report(judge::Event::Command(CommandEvent::Orders(number, subject)));
        let Ok(asking) = order.begin(&plan, begins, Span(wait)) else {
            self.served_mut().members[node].must_join = false;
            self.report_end(number, OrderEnd::Pointless);
            return Ok(());
        };
        let orders = &mut self.served_mut().orders;
        orders.running.push(Running {
            order,
            number,
            node,
            is_mistyped,
            asking,
            begins,
            questions: 0,
            interruption,
        });
        if !std::mem::replace(&mut orders.is_asking, true) {
            self.queue.push(self.time, Event::Ask);
        }
        Ok(())
    }

    fn report_end(&mut self, number: u64, end: OrderEnd) {
        self.report(judge::Event::Command(CommandEvent::Ordered(number, end)));
    }

    pub(in crate::world) fn continue_orders(&mut self) -> Result<(), String> {
        let mut left = Vec::new();
        let mut to_correct = Vec::new();
        for mut running in std::mem::take(&mut self.served_mut().orders.running) {
            self.watch_members();
            if self.time < running.begins || !self.ask(&mut running)? {
                left.push(running);
            } else if running.is_mistyped {
                to_correct.push(running.node);
            }
        }
        if !left.is_empty() {
            self.queue.push(self.time + PAUSE, Event::Ask);
        }
        let orders = &mut self.served_mut().orders;
        orders.is_asking = !left.is_empty();
        orders.running = left;
        let mut to_correct = to_correct.into_iter();
        to_correct.try_for_each(|node| self.order_addition(node, CORRECTION_WAIT, None))
    }

    /// Asks one gateway, and returns whether the command has ended.
    fn ask(&mut self, running: &mut Running) -> Result<bool, String> {
        let interruption = running.interruption;
        if interruption.is_some_and(|interruption| interruption.after == running.questions) {
            self.note_interruption(running.name(), running.questions, interruption);
            self.report_end(running.number, OrderEnd::InDoubt);
            return Ok(true);
        }
        running.questions += 1;
        let asked = running.asking.next(self.time);
        let outcome = match asked.map(|gateway| self.cluster.directory.get(&gateway.address)) {
            Ok(gateway) => {
                let gateway = *gateway.ok_or("a gateway is missing")?;
                let message = running.order.message(running.run());
                let answer = self.send_order(&message, gateway)?;
                let is_done = running.asking.take_answer(answer.as_deref(), self.time);
                is_done.map(|is_done| is_done.then(|| self.cluster.node_of(gateway)))
            }
            Err(failed) => Err(failed),
        };
        match outcome {
            Ok(None) => return Ok(false),
            Ok(Some(witness)) => self.end_with_success(running, witness),
            Err(failed) => self.end_with_failure(running, &failed),
        }
        Ok(true)
    }

    /// A member of a second cluster cannot know better, so the operator does not reach it.
    fn send_order(&mut self, message: &str, gateway: usize) -> Result<Option<Vec<u8>>, String> {
        let node = self.cluster.node_of(gateway);
        let is_reached = self.roster().members[node].is_in_cluster();
        let Some((replica, _)) = self.replica_on(node).filter(|_| is_reached) else {
            return Ok(None);
        };
        let sender = front_of(self.cluster.address(replica));
        let ends = [sender.as_str(), self.cluster.address(gateway)];
        let request = from_json(&self.cluster.kind_of(gateway).program, ends, message)
            .map_err(|failed| failed.text.to_string())?;
        let mut answer = None;
        self.turn(node, |core, wires| {
            core.receive(wires, &request)?;
            let is_reply = |frame: &&[u8]| header::destination(frame) == Some(sender.as_bytes());
            let replies = Outputs::new(&core.results.frames).filter(is_reply);
            answer = replies.last().map(<[u8]>::to_vec);
            Ok(())
        })?;
        Ok(answer)
    }

    fn end_with_success(&mut self, running: &Running, witness: usize) {
        self.watch_members();
        self.note_success(running.name(), running.questions);
        let node = running.node;
        let was_leaving = self.roster().members[node].standing == Standing::Leaving;
        let mut lead = 0;
        match running.order {
            Order::ResetTime => {
                self.count("time_resets");
                lead = self.lead_over_clocks(witness);
            }
            Order::Add { .. } => {
                self.count("member_changes");
                self.count("additions");
                self.note_node(node, "is a member");
                self.served_mut().members[node].must_join = false;
            }
            Order::Remove { .. } => {
                self.count("member_changes");
                self.count("removals");
                self.note_node(node, "is no member");
                if was_leaving {
                    self.nodes[node].is_wanted = false;
                    self.stop(node, 0);
                }
            }
        }
        self.report_end(running.number, OrderEnd::Done { witness, lead });
    }

    fn end_with_failure(&mut self, running: &Running, failed: &Failed) {
        self.note_failure(running.name(), failed);
        let end = match failed.code {
            Code::Undecided => OrderEnd::InDoubt,
            _ => OrderEnd::Refused,
        };
        match (&running.order, end) {
            (Order::Remove { .. }, OrderEnd::Refused) => self.count("refused_removals"),
            (Order::Add { .. }, OrderEnd::Refused) => self.count("refused_additions"),
            _ => {}
        }
        self.report_end(running.number, end);
    }

    /// How far the time of a member's replica is ahead of the latest wall clock.
    fn lead_over_clocks(&mut self, node: usize) -> u64 {
        let clocks = self.nodes.iter().map(|node| node.wall_time(self.time));
        let latest = clocks.max().unwrap_or(0);
        let replica = self.replica_on(node);
        let machine = replica.and_then(|(replica, _)| self.machine(replica));
        machine.map_or(0, |machine| machine.last_input().1.saturating_sub(latest))
    }
}

/// Reads the members from the states of the Paxos servers.
impl World<'_> {
    pub(super) fn watch_members(&mut self) {
        let listed = (1 << self.roster().listed) - 1;
        let mut members = listed;
        let mut whole_logs = 0;
        if let Some((mut slot, before)) = self.served().orders.members {
            members = before;
            for node in 0..MAX_MEMBERS {
                (slot, members) = self.later_members(node, slot).unwrap_or((slot, members));
            }
            self.served_mut().orders.members = Some((slot, members));
            if before & !members != 0 {
                let whole =
                    (0..MAX_MEMBERS).filter(|node| self.has_first_slot(*node) == Some(true));
                whole_logs = whole.map(|node| 1 << node).sum();
            }
        }
        self.report(judge::Event::Service(ServiceEvent::Members {
            members,
            whole_logs,
        }));
    }

    fn server_on(&self, node: usize) -> Option<usize> {
        let (replica, _) = self.replica_on(node)?;
        let server = server_of(self.cluster.address(replica));
        self.cluster.directory.get(&server).copied()
    }

    fn has_first_slot(&mut self, node: usize) -> Option<bool> {
        let server = self.server_on(node)?;
        // Reading a state with a flipped bit would make its machine trap.
        if self.hosts[server].is_touched() {
            return Some(true);
        }
        match self.machine(server)?.variable("log").ok()?? {
            Value::Map(votes) => Some(votes.iter().any(|(slot, _)| *slot == Value::Int(0))),
            _ => None,
        }
    }

    /// What the server of a node knows, if it has come further than this slot.
    fn later_members(&mut self, node: usize, slot: u64) -> Option<(u64, Nodes)> {
        let cluster = self.cluster;
        let server = self.server_on(node)?;
        if !self.roster().members[node].is_in_cluster() || self.hosts[server].is_touched() {
            return None;
        }
        let machine = self.machine(server)?;
        let decided = match machine.variable("decided").ok()?? {
            Value::Int(decided) if decided as u64 > slot => decided as u64,
            _ => return None,
        };
        let Value::Map(servers) = machine.variable("servers").ok()?? else {
            return None;
        };
        let node_of = |(address, _): &(Value, Value)| match address {
            Value::Address(address) => Some(1 << cluster.node_of(*cluster.directory.get(address)?)),
            _ => None,
        };
        Some((decided, servers.iter().map(node_of).sum::<Option<Nodes>>()?))
    }
}
