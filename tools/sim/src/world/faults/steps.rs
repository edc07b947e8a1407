//! Begins and ends the steps of the story.
//!
//! In a service, each step happens at its time, whatever else is wrong. With a cluster file, nobody would repair a lost majority,
//! so a step waits until `faults.at_most_down` allows it.

use crate::cluster::Cluster;
use crate::computer::{Disk, Ending};
use crate::judge::Fault;
use crate::log::{Entry, Sort};
use crate::random::Random;
use crate::schedule::{Happening, Schedule};
use crate::story::{Act, Step, Story};
use crate::world::World;
use crate::world::queue::Event;
use crate::world::start::DIRECTORY;
use std::collections::BTreeMap;

/// How far the story has progressed.
#[derive(Default)]
pub(in crate::world) struct Plot {
    next: usize,
    active: usize,
    /// By node: an old copy of its disk, and when that was taken.
    copies: BTreeMap<usize, (Disk, u64)>,
}

/// Whether to remember all states and promises. That takes time, and cannot follow a state through a fault inside its process.
pub(in crate::world) fn checks_states(
    cluster: &Cluster,
    schedule: &Schedule,
    story: &Story,
) -> bool {
    let corrupts = schedule
        .planned
        .iter()
        .any(|it| matches!(it.what, Happening::Asc { .. } | Happening::Corrupt { .. }));
    cluster.service.is_some()
        || !corrupts
            && (pasc_inject::framework::watch::watcher().is_some()
                || story
                    .steps
                    .iter()
                    .any(|step| matches!(step.act, Act::DiskErrors(_) | Act::Interrupt { .. })))
}

impl World<'_> {
    pub(in crate::world) fn is_story_over(&self) -> bool {
        self.faults.plot.next == self.story.steps.len() && self.faults.plot.active == 0
    }

    pub(in crate::world) fn start_due_steps(&mut self) -> Result<(), String> {
        while let Some(step) = self.story.steps.get(self.faults.plot.next)
            && self.is_due(step)
        {
            self.queue.push(
                self.time + step.lasts.0,
                Event::StepEnds {
                    index: self.faults.plot.next,
                },
            );
            self.faults.plot.next += 1;
            self.begin_trouble(step.node);
            self.count(step.act.key());
            self.note(Entry::All {
                sort: Sort::Host,
                text: step.tell(self.cluster),
            });
            self.begin_step(step)?;
        }
        Ok(())
    }

    /// The node counts as down until its [`Event::Healed`].
    fn begin_trouble(&mut self, node: usize) {
        self.nodes[node].troubles += 1;
        self.faults.plot.active += 1;
        self.inject(node, Fault::Outage { is_on: true });
    }

    fn is_due(&self, step: &Step) -> bool {
        if self.service.is_some() {
            return self.time >= step.at.0;
        }
        // Like a planned fault, it has the same place in the run by operations and by time.
        let share = step.at.0 as f64 / self.cluster.config.faults.within.0 as f64;
        let has_come = self.time >= step.at.0
            || self.outcome.operations as f64 > 0.9 * share * f64::from(self.schedule.total());
        // A node that cannot read its files may still be waiting for its peers after its fault has ended.
        let is_other_unreadable =
            |node: usize| node != step.node && self.nodes[node].unreadable_since.is_some();
        has_come
            && match step.act {
                Act::PowerCut { everywhere: true } => {
                    self.nodes.iter().all(|node| node.backlog.is_none())
                }
                _ => {
                    self.nodes[step.node].troubles > 0
                        && self.faults.plot.active as u32 == self.nodes[step.node].troubles
                        && !self.nodes.iter().any(|node| node.is_impaired)
                        && !(0..self.nodes.len()).any(is_other_unreadable)
                        || self.can_spare(step.node)
                }
            }
    }

    fn begin_step(
        &mut self,
        &Step {
            node,
            lasts,
            ref act,
            ..
        }: &Step,
    ) -> Result<(), String> {
        match *act {
            Act::Stop => self.stop(node, lasts.0),
            Act::Kill => self.kill(node, "its node is killed", lasts.0),
            Act::PowerCut { everywhere } => {
                for node in if everywhere {
                    self.cluster.at_risk.clone()
                } else {
                    vec![node]
                } {
                    self.kill(node, "its node loses power", lasts.0);
                    self.cut_power(node);
                }
            }
            Act::Damage { draw } => {
                // The step may have been postponed past its restart. The damage would then stay hidden until another node has some too.
                if self.service.is_none() && !self.is_down(node) {
                    let down = self.cluster.config.faults.restart.ends()[0].0;
                    self.kill(node, "its node is killed", down);
                }
                let text = self.nodes[node]
                    .computer()
                    .disk
                    .damage(DIRECTORY.as_ref(), &mut Random::new(draw.into(), 0));
                self.note_node(node, &text);
                self.inject(node, Fault::Damage);
            }
            Act::Wipe => self.wipe(node, lasts.0),
            Act::Twin { is_clone } => self.start_twin(node, is_clone)?,
            Act::OldCopy => {
                let disk = self.nodes[node].computer().copy().disk;
                self.faults.plot.copies.insert(node, (disk, self.time));
            }
            Act::StaleFile { is_empty } => {
                self.nodes[node].has_stale_file = true;
                let down = self.cluster.config.faults.restart.ends()[0].0;
                if is_empty {
                    self.wipe(node, down)
                } else {
                    self.stop(node, down)
                }
            }
            Act::Flip { draw } => {
                let members = &self.nodes[node].members;
                self.flip(members[draw as usize % members.len()], draw.into(), false);
            }
            Act::Pause if self.nodes[node].listens() => self.nodes[node].backlog = Some(Vec::new()),
            Act::Operator(command) => self.command(command, node, lasts.0)?,
            _ => self.switch_fault(node, act, true),
        }
        Ok(())
    }

    /// Switches a lasting fault on or off.
    fn switch_fault(&mut self, node: usize, act: &Act, is_on: bool) {
        match *act {
            Act::Interrupt { after, loses_power } => {
                let ending = if loses_power {
                    Ending::PowerCut
                } else {
                    Ending::Kill
                };
                self.nodes[node].computer().interruption = is_on.then_some((after, ending));
            }
            Act::DiskErrors(ref errors) => {
                self.nodes[node].computer().errors = is_on.then(|| errors.clone())
            }
            Act::FullDisk { free_bytes } => self.nodes[node]
                .computer()
                .disk
                .set_free_bytes(is_on.then_some(free_bytes)),
            Act::SlowDisk { by } => self.nodes[node].computer().slow_by = by.0 * u64::from(is_on),
            Act::LowMemory { bytes } => self.nodes[node].computer().memory = is_on.then_some(bytes),
            Act::Isolate => {
                for other in 0..self.nodes.len() {
                    self.cut_link(node, other, is_on);
                    self.cut_link(other, node, is_on);
                }
            }
            Act::WrongClock { seconds } => {
                self.nodes[node].wall_error = seconds * 1_000_000 * i64::from(is_on);
                self.inject(node, Fault::WrongClock { is_on });
                self.nudge(node);
            }
            _ => {}
        }
    }

    pub(in crate::world) fn end_step(&mut self, index: usize) -> Result<(), String> {
        let &Step { node, ref act, .. } = &self.story.steps[index];
        match act {
            Act::Pause => self.resume(node)?,
            Act::Twin { .. } => _ = self.faults.twins.remove(&node),
            Act::OldCopy => {
                if let Some((disk, taken)) = self.faults.plot.copies.remove(&node) {
                    self.put_copy_back(node, disk, taken);
                }
            }
            Act::StaleFile { .. } => {
                self.nodes[node].has_stale_file = false;
                self.stop(node, self.cluster.config.faults.down.ends()[1].0);
            }
            Act::Operator(command) => self.end_command(*command, node),
            _ => self.switch_fault(node, act, false),
        }
        // A node needs time to get its data back before the cluster can spare another.
        let heals = self.service.is_none()
            && matches!(
                act,
                Act::Damage { .. } | Act::DiskErrors(_) | Act::StaleFile { .. }
            );
        let time = self.cluster.config.faults.lasts.ends()[1].0 * u64::from(heals);
        self.queue
            .push(self.time + time, Event::Healed { node: node as u16 });
        Ok(())
    }

    /// A node that has had to wait for its peers gets its time to recover from now on.
    pub(in crate::world) fn begin_late_healing(&mut self, node: usize) {
        if self.service.is_none() {
            self.begin_trouble(node);
            self.queue.push(
                self.time + self.cluster.config.faults.lasts.ends()[1].0,
                Event::Healed { node: node as u16 },
            );
        }
    }

    pub(in crate::world) fn end_healing(&mut self, node: usize) -> Result<(), String> {
        self.nodes[node].troubles -= 1;
        self.faults.plot.active -= 1;
        self.inject(node, Fault::Outage { is_on: false });
        self.start_due_faults()
    }
}
