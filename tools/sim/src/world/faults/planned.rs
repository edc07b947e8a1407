//! Starts the faults of the schedule when they are due: crashes, partitions, failing disks and flipped bits.

use crate::computer::{Call, Errors};
use crate::judge::Fault;
use crate::log::{Entry, Sort};
use crate::random::Random;
use crate::schedule::{Aim, Happening, Shape};
use crate::world::World;
use crate::world::queue::Event;

/// How many partitions may be at a time.
const MAX_CUTS: u32 = 2;

/// How far the schedule has come.
#[derive(Default)]
pub(super) struct Planned {
    /// The index of the next planned fault.
    next: usize,
    /// Faults that had to wait.
    postponed: Vec<usize>,
    /// The links that each partition cuts.
    cuts: Vec<Vec<(usize, usize)>>,
    active_cuts: u32,
    /// When the latest partition ended.
    mended: u64,
}

impl Planned {
    /// Whether a partition lasts, or has ended after this time.
    pub(in crate::world) fn has_cut_since(&self, time: u64) -> bool {
        self.active_cuts > 0 || self.mended > time
    }
}

impl World<'_> {
    /// Starts the faults that are due or had to wait, and notices when all have ended.
    pub(in crate::world) fn start_due_faults(&mut self) -> Result<(), String> {
        for index in std::mem::take(&mut self.faults.planned.postponed) {
            self.try_fault(index);
        }
        while let Some(planned) = self.schedule.planned.get(self.faults.planned.next)
            && (self.outcome.operations >= u64::from(planned.after) || self.time >= planned.latest)
        {
            self.faults.planned.next += 1;
            self.try_fault(self.faults.planned.next - 1);
        }
        self.start_due_steps()?;
        if self.service.is_some() {
            return Ok(());
        }
        self.start_due_replacement();
        // A fault that finds no process without one ahead is none that anybody has to recover from.
        let planned = &self.schedule.planned;
        let is_asc = |index: &usize| matches!(planned[*index].what, Happening::Asc { .. });
        let settled = self.faults.planned.next == planned.len()
            && self.faults.planned.postponed.iter().all(is_asc)
            && self.is_story_over()
            && self.faults.replacements.are_over()
            && self.nodes.iter().all(|node| node.stopping.is_none())
            && self.is_network_done();
        if settled
            && !(0..self.cluster.served).any(|node| self.is_down(node))
            && self.faults.planned.active_cuts == 0
            && self.faults.outages.is_empty()
        {
            if self.faults.calm_since.is_none() {
                self.faults.calm_since = Some(self.time);
                self.net.calm();
            }
            self.end_if_done();
        } else {
            self.faults.calm_since = None;
        }
        Ok(())
    }

    /// Whether the network has misbehaved as long as other faults may begin: until nine tenths of the
    /// operations are answered, or `faults.within` has passed.
    fn is_network_done(&self) -> bool {
        let total = u64::from(self.schedule.total());
        let is_answered = total > 0 && 10 * self.outcome.operations >= 9 * total;
        self.net.is_calm() || is_answered || self.time >= self.cluster.config.faults.within.0
    }

    pub(in crate::world) fn has_postponed_faults(&self) -> bool {
        !self.faults.planned.postponed.is_empty()
    }

    /// Whether the schedule still has such a fault.
    pub(in crate::world) fn has_fault_ahead(&self, is_wanted: impl Fn(&Happening) -> bool) -> bool {
        let ahead = &self.schedule.planned[self.faults.planned.next..];
        ahead.iter().any(|planned| is_wanted(&planned.what))
    }

    fn try_fault(&mut self, index: usize) {
        let done = match &self.schedule.planned[index].what {
            Happening::Crash { aim, down } => self.crash(*aim, *down),
            Happening::Cut { shape, lasts } => self.cut(shape, *lasts),
            Happening::Asc { process, draw } => self.aim_fault(*process, *draw),
            Happening::Corrupt { process, draw } => self.corrupt(*process, *draw),
            Happening::Disk { process, syncs } => self.fail_disk(*process, *syncs),
            Happening::Outage { aim, kind, lasts } => {
                self.begin_outage(index, self.node_of(*aim), *kind, *lasts)
            }
            Happening::ClockStep {
                aim,
                error,
                restart,
            } => self.step_clock(self.node_of(*aim), *error, *restart),
        };
        if done {
            self.outcome.happened.insert(index, self.time);
        } else {
            self.faults.planned.postponed.push(index);
        }
    }

    fn node_of(&self, aim: Aim) -> usize {
        match (aim, self.observer.leader) {
            (Aim::Leader(_), Some((leader, _)))
                if self.cluster.at_risk.contains(&self.cluster.node_of(leader)) =>
            {
                self.cluster.node_of(leader)
            }
            (Aim::Node(node) | Aim::Leader(node), _) => node,
        }
    }

    pub(in crate::world) fn is_down(&self, node: usize) -> bool {
        node < self.cluster.served && self.nodes[node].os.is_none()
    }

    /// Whether a node is down, or has an outage that counts as being down.
    pub(in crate::world) fn is_out(&self, node: usize) -> bool {
        let state = &self.nodes[node];
        state.is_impaired || state.troubles > 0 || state.stopping.is_some() || self.is_down(node)
    }

    /// Whether `faults.at_most_down` allows this node to fail now.
    pub(in crate::world) fn can_spare(&self, node: usize) -> bool {
        let most = self.cluster.config.faults.at_most_down;
        let servers = self.cluster.at_risk.len();
        let most = most
            .map_or(servers.saturating_sub(1) / 2, |most| most as usize)
            .max(1);
        let out = (0..self.cluster.served).filter(|node| self.is_out(*node));
        out.count() < most && !self.is_out(node)
    }

    pub(in crate::world) fn crash(&mut self, aim: Aim, down: u64) -> bool {
        let node = self.node_of(aim);
        if !self.can_spare(node) {
            return false;
        }
        self.count("crashes");
        self.kill(node, "its node crashes", down);
        true
    }

    fn cut(&mut self, shape: &Shape, lasts: u64) -> bool {
        if self.faults.planned.active_cuts >= MAX_CUTS {
            return false;
        }
        let nodes = self.cluster.nodes.len();
        let all = (0..nodes).flat_map(|from| (0..nodes).map(move |to| (from, to)));
        let name = |node: usize| self.cluster.nodes.get(node).cloned().unwrap_or_default();
        let node = match shape {
            Shape::Isolate(aim) | Shape::Mute(aim) | Shape::Deafen(aim) => self.node_of(*aim),
            Shape::Split(_) | Shape::Link(..) => 0,
        };
        let links = all.filter(|&(from, to)| match shape {
            Shape::Isolate(_) => from == node || to == node,
            Shape::Mute(_) => from == node,
            Shape::Deafen(_) => to == node,
            Shape::Split(side) => side.contains(&from) != side.contains(&to),
            Shape::Link(one, other) => [(*one, *other), (*other, *one)].contains(&(from, to)),
        });
        let links: Vec<_> = links.collect();
        let text = match shape {
            Shape::Isolate(_) => format!("cuts off {}", name(node)),
            Shape::Mute(_) => format!("drops what {} sends", name(node)),
            Shape::Deafen(_) => format!("drops what is sent to {}", name(node)),
            Shape::Split(side) => {
                let names: Vec<String> = side.iter().map(|node| name(*node)).collect();
                format!("separates {} from the others", names.join(", "))
            }
            Shape::Link(one, other) => {
                format!("cuts the link between {} and {}", name(*one), name(*other))
            }
        };
        for (from, to) in &links {
            self.cut_link(*from, *to, true);
        }
        self.count("partitions");
        self.faults.planned.active_cuts += 1;
        self.faults.calm_since = None;
        let cut = self.faults.planned.cuts.len() as u32;
        self.faults.planned.cuts.push(links);
        self.queue.push(self.time + lasts, Event::Mend { cut });
        let text = format!("{} {text}", cut + 1);
        self.note(Entry::All {
            sort: Sort::Cut,
            text,
        });
        true
    }

    /// A partition ends.
    pub(in crate::world) fn mend(&mut self, cut: usize) -> Result<(), String> {
        for (from, to) in std::mem::take(&mut self.faults.planned.cuts[cut]) {
            self.cut_link(from, to, false);
        }
        self.faults.planned.active_cuts -= 1;
        self.faults.planned.mended = self.time;
        let text = format!("{} ends", cut + 1);
        self.note(Entry::All {
            sort: Sort::Cut,
            text,
        });
        self.start_due_faults()
    }

    /// A fault is to happen at the next message of a process, or of one after it that has none ahead.
    fn aim_fault(&mut self, process: usize, draw: u64) -> bool {
        let all = self.hosts.len();
        for offset in 0..all {
            let member = (process + offset) % all;
            let able = self.cluster.kind_of(member).asc && self.machine(member).is_some();
            let host = &mut self.hosts[member];
            if able && host.hit.is_none() {
                host.hit = Some(draw);
                return true;
            }
        }
        // All of them have one ahead, or are down.
        false
    }

    /// Faults that are ahead of a process that nothing comes for go on to the next one.
    pub(in crate::world) fn aim_again(&mut self) {
        let waiting = self.hosts.iter_mut().enumerate();
        let waiting: Vec<_> = waiting
            .filter_map(|(member, host)| Some((member, host.hit.take()?)))
            .collect();
        for (member, draw) in waiting {
            if !self.aim_fault(member + 1, draw) {
                self.hosts[member].hit = Some(draw);
            }
        }
    }

    fn fail_disk(&mut self, member: usize, syncs: bool) -> bool {
        if self.machine(member).is_none() {
            return false;
        }
        self.nodes[self.cluster.node_of(member)].computer().errors = Some(Errors {
            calls: Some(if syncs { Call::Sync } else { Call::Write }),
            files: "log-".to_owned(),
            once: true,
            ..Errors::default()
        });
        self.inject(self.cluster.node_of(member), Fault::FailingCalls);
        self.count("disk");
        let what = if syncs { "sync" } else { "write" };
        self.at(member, Sort::Fault, format!("the next {what} fails"));
        true
    }

    fn corrupt(&mut self, member: usize, draw: u64) -> bool {
        if !self.flip(member, draw, true) {
            return false;
        }
        self.count("corrupt");
        self.outcome.corrupted = Some(self.cluster.address(member).to_owned());
        true
    }

    /// Flips a bit in one copy of a state, or in all. Returns whether the process is running.
    pub(in crate::world) fn flip(&mut self, member: usize, draw: u64, everywhere: bool) -> bool {
        let node = self.cluster.members.get(member).map(|it| it.node);
        let Some(machine) = node.and_then(|node| self.nodes[node].machine(member)) else {
            return false;
        };
        if let Some(text) =
            self.hosts[member].flip(machine, &mut Random::new(draw, 0xc0), everywhere)
        {
            self.at(member, Sort::Fault, text);
            self.inject(self.cluster.node_of(member), Fault::Flip);
        }
        true
    }
}
