//! The operator's orders to the running service: `pasc members` and `pasc reset-time`.
//!
//! A command that succeeds must have seen the wanted state at some moment while it ran. A removal that was refused must never take
//! effect, and none may take the data away. No addition may succeed with a wrong address, or cut off a member that answers.

use super::{Fate, ServiceJudge, Standing, lie};
use crate::judge::{Context, Excuse, Nodes, Order, OrderEnd, Ruling};
use std::collections::BTreeMap;

/// How far the service's time may be ahead of every clock after it was reset.
const TOLERANCE: u64 = 3_000_000;

pub(super) struct Orders {
    /// By their numbers, each with whether a success would be right so far.
    running: BTreeMap<u64, (Order, bool)>,
    /// As the log has decided them.
    members: Nodes,
    /// The members whose removal was refused, and those whose removal has ended without an outcome.
    staying: Nodes,
    in_doubt: Nodes,
    pub(super) is_restoring: bool,
}

impl Orders {
    pub(super) fn new(members: usize) -> Orders {
        Orders {
            running: BTreeMap::new(),
            members: (1 << members) - 1,
            staying: 0,
            in_doubt: 0,
            is_restoring: false,
        }
    }

    pub(super) fn note_removal(&mut self, node: usize) {
        self.staying &= !(1 << node);
    }

    /// A restore makes a cluster of the first members.
    pub(super) fn note_replacement(&mut self, members: usize) {
        *self = Orders::new(members);
    }
}

impl ServiceJudge<'_> {
    /// Whether there is one history of members, by which a command can be right or wrong.
    fn has_true_members(&self) -> bool {
        !self.roster.has_lost_majority && !self.orders.is_restoring
    }

    pub(super) fn begin_order(&mut self, number: u64, order: Order) {
        self.orders.running.insert(number, (order, false));
    }

    /// Notes which commands could succeed now without a lie.
    fn watch_orders(&mut self) {
        let has_true_members = self.has_true_members();
        let members = self.orders.members;
        for (order, may_succeed) in self.orders.running.values_mut() {
            *may_succeed |= !has_true_members
                || match *order {
                    Order::Add(node) => members & 1 << node != 0,
                    Order::MistypedAdd(_) => false,
                    Order::Remove(node) => members & 1 << node == 0,
                    // The command promises only the time of the members' clocks, whatever those say.
                    Order::ResetTime => self.clocks.wrong != 0,
                };
        }
    }

    pub(super) fn end_order(
        &mut self,
        context: &mut Context,
        number: u64,
        end: OrderEnd,
    ) -> Ruling {
        self.watch_orders();
        let Some((order, may_succeed)) = self.orders.running.remove(&number) else {
            return Ok(());
        };
        match (order, end) {
            (Order::ResetTime, OrderEnd::Done { lead, .. })
                if lead > TOLERANCE
                    && !(may_succeed && context.excuses.claim(Excuse::WrongClocks)) =>
            {
                let what = "succeeds, but the service's time is still ahead of all clocks";
                return Err(lie("reset-time", what));
            }
            (Order::MistypedAdd(node), OrderEnd::Done { .. }) => {
                let name = context.name(node);
                let what = format!("succeeds with an address at which {name} does not listen");
                return Err(lie("members add", &what));
            }
            (Order::Add(node) | Order::Remove(node), OrderEnd::Done { witness, .. })
                if !may_succeed =>
            {
                let (command, claim) = match order {
                    Order::Add(_) => ("members add", "is a member"),
                    _ => ("members remove", "is no member"),
                };
                let [witness, name] = [witness, node].map(|node| context.name(node));
                let what = format!("believes {witness} that {name} {claim}, which is wrong");
                return Err(lie(command, &what));
            }
            (Order::Add(node), OrderEnd::Done { .. })
            | (Order::Add(node) | Order::Remove(node), OrderEnd::Pointless) => {
                self.roster
                    .set_standing(node, Standing::Member, context.now);
            }
            (Order::Remove(node), end) => self.end_removal(node, end, context.now),
            _ => {}
        }
        Ok(())
    }

    /// A node has given up a working link to a peer.
    pub(super) fn check_abandoned(&self, context: &Context, node: usize, peer: usize) -> Ruling {
        let is_member = |node: usize| {
            let member = &self.roster.members[node];
            member.standing == Standing::Member && member.is_in_cluster()
        };
        if !self.has_true_members() || !is_member(node) || !is_member(peer) {
            return Ok(());
        }
        let [name, moved] = [node, peer].map(|node| context.name(node));
        let what = format!("has moved {moved}, although it answers {name} at its address");
        Err(lie("members add", &what))
    }

    fn end_removal(&mut self, node: usize, end: OrderEnd, now: u64) {
        let is_certain = self.has_true_members() && self.orders.in_doubt & 1 << node == 0;
        let standing = match end {
            OrderEnd::Done { .. } => Standing::Outside,
            OrderEnd::Refused if is_certain => {
                self.orders.staying |= 1 << node;
                Standing::Member
            }
            _ => {
                self.orders.in_doubt |= 1 << node;
                Standing::Leaving
            }
        };
        if self.roster.members[node].standing == Standing::Leaving {
            self.roster.set_standing(node, standing, now);
        }
    }

    pub(super) fn check_members(
        &mut self,
        context: &Context,
        members: Nodes,
        whole_logs: Nodes,
    ) -> Ruling {
        let before = std::mem::replace(&mut self.orders.members, members);
        self.watch_orders();
        if !self.has_true_members() {
            return Ok(());
        }
        let roster = &self.roster;
        // A member whose log begins with the first slot has the data, even before its replica has executed it. One whose disk was
        // destroyed may have had it.
        let holders = whole_logs
            | roster.nodes(|member| {
                member.has_had_data || member.is_destroyed || member.fate != Fate::Open
            });
        let removed =
            before & !members & roster.nodes(|member| member.has_had_data && !member.is_destroyed);
        let first_name = |nodes: Nodes| context.name(nodes.trailing_zeros() as usize);
        if removed != 0 && 2 * (members & holders).count_ones() <= members.count_ones() {
            let name = first_name(removed);
            let what =
                format!("has removed {name}, although no majority of the others has the data");
            return Err(lie("members remove", &what));
        }
        let gone = self.orders.staying & !members;
        if gone != 0 {
            let name = first_name(gone);
            let what = format!("has refused to remove {name}, which is no member now");
            return Err(lie("members remove", &what));
        }
        Ok(())
    }
}
