//! A run under a campaign that flips bits in the nodes' own code. The node that it hits may fail in any way, but must harm no other.

use crate::judge::{Event, Failure, Fault, Flips, NodeEvent};
use crate::world::World;
use pasc_core::header;
use pasc_core::instance::Instance;
use pasc_host::compact::EPOCH_GAP;
use pasc_inject::framework::watch::{self, Scope, Wish};
use pasc_vm::frame::Frame;
use std::collections::{HashMap, VecDeque};

/// How long a node stays down when the campaign restarts it, in microseconds.
const DOWN: u64 = 100_000;

/// A real node checks the answers on each client's connection, and stops if one is missing, repeated or damaged. That code comes with
/// the sockets, which the simulator lacks, so this imitates it.
#[derive(Default)]
pub(in crate::world) struct Answers {
    /// By process and client, the numbers of the outputs that have not left yet.
    expected: HashMap<(Vec<u8>, Vec<u8>), VecDeque<u64>>,
    pub(in crate::world) is_broken: bool,
}

impl Answers {
    fn queue(&mut self, frame: &[u8]) -> &mut VecDeque<u64> {
        let [from, to] = [header::sender(frame), header::destination(frame)];
        let key = (
            from.unwrap_or_default().into(),
            to.unwrap_or_default().into(),
        );
        self.expected.entry(key).or_default()
    }

    pub(in crate::world) fn expect(&mut self, frame: &[u8], number: u64) {
        self.queue(frame).push_back(number);
    }

    /// Whether this answer may leave.
    pub(in crate::world) fn admit(&mut self, frame: &[u8]) -> bool {
        let expected = self.queue(frame).pop_front();
        self.is_broken |= expected != Frame::parse(frame).ok().map(|it| it.number);
        !self.is_broken
    }
}

/// Ends [`World::expose`], and returns the node that has run. The caller's `node` has shared the stack with that node's code, where a
/// stray write can change it. The simulator would then blame a healthy node.
pub(in crate::world) fn end_exposure(exposed: Scope, node: usize) -> usize {
    let running = watch::running_node();
    drop(exposed);
    running
        .filter(|_| running == watch::victim())
        .unwrap_or(node)
}

impl World<'_> {
    /// Whether a frame goes from a server to a client, or to a process that stands for one, in a run that checks [`Answers`].
    pub(in crate::world) fn is_watched_answer(&self, node: usize, frame: &[u8]) -> bool {
        let is_server = |node: usize| self.cluster.at_risk.contains(&node);
        let receiver = || self.directory.get(header::destination(frame)?);
        watch::watcher().is_some()
            && is_server(node)
            && receiver().is_some_and(|it| !is_server(self.cluster.node_of((*it).into())))
    }

    /// Does what the campaign wants before an event at this time. Returns whether the run goes on.
    pub(in crate::world) fn obey_watcher(&mut self, time: u64) -> bool {
        match watch::watcher().map_or(Wish::GoOn, |it| it.before_event(time)) {
            Wish::GoOn => {}
            Wish::Restart(node) if self.is_down(node) => {}
            Wish::Restart(node) => {
                // The downtime starts now. If it started at the previous event, the node could boot in the past.
                self.time = time;
                self.kill(node, "its node is killed", DOWN);
            }
            Wish::End => {
                self.settings.until = Some(self.time);
                return false;
            }
        }
        true
    }

    /// Faults may hit this node's code until the result is dropped.
    pub(in crate::world) fn expose(&self, node: usize) -> Scope {
        match self.cluster.at_risk.contains(&node) {
            true => watch::enter_node(node),
            false => watch::enter_simulator(),
        }
    }

    /// A fault can garble the note by which a node tells the simulator of a copy or a switch. The jump of the epoch shows both too.
    pub(in crate::world) fn notice_unreported_copy(
        &mut self,
        member: usize,
        replica: &mut Instance,
    ) {
        let node = self.cluster.node_of(member);
        if watch::victim() == Some(node)
            && replica.machine().epoch() >= self.hosts[member].epoch + EPOCH_GAP
            && let Some(service) = &mut self.service
        {
            service.members[node].point = None;
        }
    }

    /// Tells the judge that a node has failed, and where bits have flipped. `why` is what the node says, if anything.
    pub(in crate::world) fn report_failure(&mut self, node: usize, failure: Failure, why: &str) {
        // The campaign injects its fault without telling the world.
        let victim = watch::victim().inspect(|victim| self.inject(*victim, Fault::Flip));
        let is_touched = self
            .members_of(node)
            .any(|process| self.hosts[process].is_touched());
        let flips = Flips {
            is_here: is_touched || victim == Some(node),
            victim,
        };
        let separator = if why.is_empty() { "" } else { ": " };
        let event = Event::Node(node, NodeEvent::Failed(failure, flips));
        self.report_with(event, &format!("{separator}{why}"));
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Cluster, Scenario, Settings, Worker, parse};
    use std::cell::RefCell;

    const CLUSTER: &str = r#"
        name = "quiet"
        process = [{ name = "counter", program = "counter.pasc" }]

        [clients]
        count = 1
        operations = 20
        think = ["300ms", "900ms"]
        to = ["@counter"]
        operation = [{ kind = "add", send = "Increment", body = { by = 1 } }]
        reply = { receive = "Count" }
    "#;

    /// Restarts the node whenever nothing has happened for longer than a restart takes.
    #[derive(Default)]
    struct Restarter {
        times: RefCell<Vec<u64>>,
        victim: Option<usize>,
    }

    impl watch::Watcher for Restarter {
        fn before_event(&self, time: u64) -> Wish {
            let mut times = self.times.borrow_mut();
            let was_quiet = times.last().is_some_and(|last| time > last + DOWN);
            times.push(time);
            match was_quiet {
                true => Wish::Restart(0),
                false => Wish::GoOn,
            }
        }

        fn before_node(&self) {}
        fn note_effect(&self, _: u64) {}
        fn note_stop(&self, _: usize) {}

        fn victim(&self) -> Option<usize> {
            self.victim
        }
    }

    #[test]
    fn a_damaged_index_does_not_shift_the_blame_to_another_node() {
        watch::install(Box::leak(Box::new(Restarter {
            victim: Some(3),
            ..Restarter::default()
        })));
        assert_eq!(end_exposure(watch::enter_node(3), 0), 3);
        assert_eq!(end_exposure(watch::enter_node(1), 1), 1);
        assert_eq!(end_exposure(watch::enter_simulator(), 2), 2);
    }

    #[test]
    fn a_restart_after_a_quiet_period_does_not_turn_time_back() {
        let source = include_str!("../../../../../examples/counter/counter.pasc");
        let compiled = pasc_lang::compile(&pasc_lang::SourceFile::new("counter.pasc", source));
        let programs = vec![compiled.expect("it compiles").program];
        let config = parse(CLUSTER.parse().expect("it is TOML")).expect("it parses");
        let cluster = Cluster::new(config, programs).expect("it is valid");
        let restarter = Box::leak(Box::new(Restarter::default()));
        watch::install(restarter);
        let settings = Settings {
            until: Some(10_000_000),
            ..Settings::default()
        };
        let ran = Worker::new(&cluster).run(&Scenario::draw(&cluster, 1), settings);
        ran.expect("it runs");
        let times = restarter.times.borrow();
        assert!(times.windows(2).any(|pair| pair[1] > pair[0] + DOWN));
        assert!(times.is_sorted());
    }
}
