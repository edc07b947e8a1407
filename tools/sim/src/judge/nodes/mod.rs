//! The rules of every run, and the checks that a cluster file asks for.

mod agreement;
mod clients;
mod durability;
mod failures;
mod health;
mod liveness;

use super::{Choice, CommandEvent, Fault, violation};
use super::{ClusterEvent, Context, Event, NodeEvent, ProcessEvent, Ruling};
use crate::check::history::Wrong;
use crate::cluster::Cluster;

pub(super) struct NodeJudge {
    health: health::Health,
    liveness: liveness::Liveness,
    /// By process.
    promises: Vec<durability::Promises>,
    messages: agreement::Messages,
}

impl NodeJudge {
    pub(super) fn new(cluster: &Cluster) -> NodeJudge {
        NodeJudge {
            health: health::Health::new(cluster),
            liveness: liveness::Liveness::default(),
            promises: vec![Default::default(); cluster.members.len()],
            messages: agreement::Messages::default(),
        }
    }

    pub(super) fn observe(&mut self, context: &mut Context, event: &Event) -> Ruling {
        match *event {
            Event::Fault(node, fault) => {
                self.health.note_fault(node, fault, context.now);
                match fault {
                    Fault::PowerCut => self.liveness.note_power_cut(node),
                    Fault::Damage => self
                        .promises_of(context.cluster, node)
                        .for_each(durability::Promises::note_damage),
                    _ => {}
                }
                Ok(())
            }
            Event::Choice(Choice::ReplaceCluster { .. }) => {
                self.messages.note_restore();
                Ok(())
            }
            Event::Node(node, event) => self.observe_node(context, node, event),
            Event::Process(process, ref event) => self.observe_process(context, process, event),
            Event::Cluster(ref event) => self.observe_cluster(context, event),
            Event::Command(CommandEvent::Unrestorable(node)) => {
                let text = format!("{} cannot be restored", context.name(node));
                Err(violation(Wrong::Recovery, text))
            }
            _ => Ok(()),
        }
    }

    fn promises_of(
        &mut self,
        cluster: &Cluster,
        node: usize,
    ) -> impl Iterator<Item = &mut durability::Promises> {
        let all = self.promises.iter_mut().zip(&cluster.members);
        all.filter_map(move |(promises, process)| (process.node == node).then_some(promises))
    }

    fn observe_node(&mut self, context: &mut Context, node: usize, event: NodeEvent) -> Ruling {
        match event {
            NodeEvent::Up { .. } => self.health.note_start(node, context.now),
            NodeEvent::Down => self.health.note_stop(node, context.now),
            NodeEvent::NewFiles => self
                .promises_of(context.cluster, node)
                .for_each(|promises| *promises = Default::default()),
            NodeEvent::Refused { .. } | NodeEvent::Failed(..) => {}
        }
        failures::judge_node(context, &self.health, node, event)
    }

    fn observe_process(
        &mut self,
        context: &mut Context,
        process: usize,
        event: &ProcessEvent,
    ) -> Ruling {
        if let ProcessEvent::Says(frame) = event {
            return self.messages.compare(context, process, frame);
        }
        self.promises[process].observe(context, process, event)?;
        failures::judge_process(context, process, event)
    }

    fn observe_cluster(&mut self, context: &mut Context, event: &ClusterEvent) -> Ruling {
        match *event {
            ClusterEvent::States(when, states) => {
                agreement::compare_states(context.cluster, when, states)
            }
            ClusterEvent::UnknownState(address) => {
                let text = format!(
                    "{address} has loaded a state that it never had, so its files mix two histories"
                );
                Err(violation(Wrong::Agreement, text))
            }
            ClusterEvent::Poll(history, ref waiting) => {
                self.liveness.poll(context, &self.health, history, waiting)
            }
            ClusterEvent::Sessions(ref held, ref kept) => {
                self.liveness
                    .check_sessions(context, &self.health, held, kept)
            }
            ClusterEvent::Repeats(operation, calm_since) => {
                clients::check_progress(context, operation, calm_since)
            }
            ClusterEvent::Unready(node) => liveness::check_unready(context, &self.health, node),
            ClusterEvent::Standstill(history) => clients::check_all_answered(history),
            ClusterEvent::FinalReads(history) => clients::check_kept(context, history),
            ClusterEvent::FinalHistory(history) => clients::check_linearizable(context, history),
        }
    }
}
