//! Adds the operator's slips with machines to a story: a second process under a member's id, an old copy of a disk, and a new member
//! whose machine is too small.
//!
//! They have random numbers of their own, so the rest of a seed's story does not depend on them.

use super::{Act, Command, Step, Story, Topic};
use crate::cluster::Cluster;
use crate::random::Random;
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
        if is_service {
            slips.shrink_new_members();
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

    /// The operator may go on to remove an old member before the new one has the data.
    fn shrink_new_members(&mut self) {
        let steps = self.story.steps.iter();
        let additions = steps.filter(|it| it.act == Act::Operator(Command::Add));
        let mut times = Vec::from_iter(additions.map(|it| it.at.0 / 1000));
        times.sort_unstable();
        for (node, at) in (self.story.members..crate::service::MAX_MEMBERS).zip(times) {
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
