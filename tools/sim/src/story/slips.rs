//! Adds the operator's slips with machines to a story: a second process under a member's id, an old copy of a disk, a new member
//! whose machine is too small, a mistyped address, a move, and another data directory.
//!
//! They have random numbers of their own, so the rest of a seed's story does not depend on them.

use super::{Act, Command, Step, Story, Topic};
use crate::cluster::Cluster;
use crate::random::Random;
use crate::service::MAX_MEMBERS;
use pasc_host::Span;

/// When slips begin in a service, in milliseconds.
const SERVICE_WINDOW: u64 = 20_000;

struct Slips<'s> {
    story: &'s mut Story,
    random: Random,
    nodes: Vec<usize>,
    /// In milliseconds.
    window: [u64; 2],
}

impl Story {
    /// `topics` are those that the story has drawn.
    pub(super) fn add_slips(&mut self, cluster: &Cluster, topics: &[Topic], seed: u64) {
        let (is_service, members) = (cluster.service.is_some(), self.members);
        let within = cluster.config.faults.within.0 / 1000;
        let at_risk = cluster.at_risk.iter().copied();
        let mut slips = Slips {
            story: self,
            random: Random::new(seed, 0x7c),
            nodes: at_risk.filter(|it| *it < members).collect(),
            window: match is_service {
                true => [0, SERVICE_WINDOW],
                false => [within / 10, within],
            },
        };
        if topics.contains(&Topic::WrongLists) {
            slips.add_twin(is_service);
        }
        if is_service && topics.contains(&Topic::LostDisks) && slips.random.chance(0.3) {
            slips.add_old_copy();
        }
        let Some(service) = &cluster.service else {
            return;
        };
        slips.shrink_new_members();
        let count = slips.random.between(2, 6);
        let own = (0..count).filter_map(|_| slips.random.pick(&service.topics).copied());
        let own = Vec::from_iter(own);
        if own.contains(&Topic::Addresses) {
            slips.add_addresses();
        }
        if own.contains(&Topic::Directories) {
            slips.add_other_directory();
        }
    }
}

impl Slips<'_> {
    fn add(&mut self, at: u64, node: usize, lasts: u64, act: Act) {
        self.story.steps.push(Step {
            at: Span(1000 * at),
            node,
            lasts: Span(1000 * lasts),
            act,
        });
    }

    /// A time, and the members in a random rotation.
    fn draw_scene(&mut self) -> (u64, Vec<usize>) {
        let mut nodes = self.nodes.clone();
        let first = self.random.below(nodes.len().max(1) as u64);
        nodes.rotate_left(first as usize);
        (self.random.between(self.window[0], self.window[1]), nodes)
    }

    /// A wrong id is likeliest while a lost member is being replaced.
    fn add_twin(&mut self, is_service: bool) {
        let (at, nodes) = self.draw_scene();
        let [node, other, ..] = nodes[..] else { return };
        let (lasts, is_clone) = (self.random.between(1_000, 10_000), self.random.chance(0.4));
        if is_service && self.random.chance(0.5) {
            self.add(at, other, lasts, Act::Wipe);
        }
        self.add(at, node, lasts, Act::Twin { is_clone });
    }

    /// An old copy does harm if one member misses the next writes, and another is down when the copy starts.
    fn add_old_copy(&mut self) {
        let (at, nodes) = self.draw_scene();
        let [node, second, third, ..] = nodes[..] else {
            return;
        };
        let age = self.random.between(500, 6_000);
        self.add(at, node, age, Act::OldCopy);
        if self.random.chance(0.6) {
            let down = self.random.between(1_000, 12_000);
            self.add(at, second, age + 1, Act::Kill);
            self.add(at + age - 1, third, down, Act::Kill);
        }
    }

    /// Most mistakes with addresses happen while a service grows, when the first members do not list the later ones.
    fn add_addresses(&mut self) {
        let mut at = self.random.between(3_000, self.window[1] / 2);
        let mut count = self.story.members;
        if count < MAX_MEMBERS && self.random.chance(0.6) {
            let command = if self.random.chance(0.3) {
                self.draw_mistake(count)
            } else {
                Command::Add
            };
            self.add(at, count, 4_000, Act::Operator(command));
            count += 1;
            at += self.random.between(4_000, 9_000);
        }
        for _ in 0..self.random.between(1, 2) {
            let any = self.random.below(count as u64) as usize;
            let node = *self.random.pick(&[any, count - 1]).unwrap_or(&any);
            let command = if self.random.chance(0.6) {
                self.draw_mistake(node)
            } else {
                let updates_lists = self.random.chance(0.5);
                Command::Move { updates_lists }
            };
            let lasts = self.random.between(1_000, 8_000);
            // The member may be down for the command, or any member may restart after it.
            if self.random.chance(0.5) {
                let (when, whom) = if self.random.chance(0.5) {
                    (at - 100, node)
                } else {
                    (at + lasts, self.random.below(count as u64) as usize)
                };
                let down = self.random.between(100, 6_000);
                self.add(when, whom, down, Act::Stop);
            }
            self.add(at, node, lasts, Act::Operator(command));
            at += lasts + self.random.between(500, 4_000);
        }
    }

    fn draw_mistake(&mut self, node: usize) -> Command {
        let other = self.random.below(MAX_MEMBERS as u64) as usize;
        let other = Some(other).filter(|other| *other != node);
        Command::MistypedAdd { other }
    }

    /// This comes after the steps that destroy data or change the members. With those, no product could tell which directories count.
    fn add_other_directory(&mut self) {
        let (at, nodes) = self.draw_scene();
        let interferes = |step: &&Step| match step.act {
            Act::Operator(command) => !matches!(
                command,
                Command::Deploy { .. } | Command::Backup | Command::ResetTime
            ),
            Act::Wipe | Act::Damage { .. } | Act::OldCopy | Act::Twin { .. } => true,
            _ => false,
        };
        let earlier = self.story.steps.iter().filter(interferes);
        let ends = earlier.map(|step| (step.at.0 + step.lasts.0) / 1000 + 1);
        let at = ends.fold(at, u64::max);
        let some = self.random.between(1, MAX_MEMBERS as u64) as usize;
        let returning = *self.random.pick(&[some, MAX_MEMBERS]).unwrap_or(&some);
        let lasts = self.random.between(500, 8_000);
        if let Some(&node) = nodes.first() {
            let command = Command::OtherDirectory { returning };
            self.add(at, node, lasts, Act::Operator(command));
        }
    }

    /// The operator may go on to remove an old member before the new one has the data.
    fn shrink_new_members(&mut self) {
        let steps = self.story.steps.iter();
        let additions = steps.filter(|it| it.act == Act::Operator(Command::Add));
        let mut times = Vec::from_iter(additions.map(|it| it.at.0 / 1000));
        times.sort_unstable();
        for (node, at) in (self.story.members..MAX_MEMBERS).zip(times) {
            if !self.random.chance(0.4) {
                continue;
            }
            let lasts = self.random.between(4_000, 15_000);
            let act = match self.random.chance(0.5) {
                true => Act::FullDisk {
                    free_bytes: self.random.between(300_000, 1_200_000) as i64,
                },
                false => Act::LowMemory {
                    bytes: self.random.between(100_000, 600_000) as usize,
                },
            };
            self.add(at, node, lasts, act);
            let (_, nodes) = self.draw_scene();
            let later = at + self.random.between(500, lasts);
            if let Some(&old) = nodes.first() {
                self.add(later, old, 5_000, Act::Operator(Command::Remove));
            }
        }
    }
}
