//! Draws a story from a seed.
//!
//! Trouble comes in bursts, because most bugs need two things to go wrong at once. So an incident often hits the same node as
//! the one before, or hits two nodes alike, or comes with a restart.

use super::{
    Act, BackupForm, Call, Command, DumpForm, Errors, Origin, Reach, RestoreForm, Step, Story,
    Topic,
};
use crate::cluster::Cluster;
use crate::config::Draw;
use crate::random::Random;
use crate::service::Service;
use pasc_host::Span;

/// A typical record, by which `snapshot_every` becomes a size.
const RECORD_BYTES: u64 = 512;

/// When incidents begin in a service, in milliseconds.
const SERVICE_WINDOW: [u64; 2] = [0, 20_000];
const MAX_INCIDENTS: u64 = 10;

struct Author<'c> {
    cluster: &'c Cluster,
    random: Random,
    nodes: Vec<usize>,
    topics: Vec<Topic>,
    steps: Vec<Step>,
}

impl Story {
    pub fn draw(cluster: &Cluster, seed: u64) -> Story {
        if let Some(service) = cluster.service.as_ref().filter(|it| it.tries_pairs) {
            return Story::of_pair(service, seed);
        }
        let nodes = cluster
            .at_risk
            .iter()
            .copied()
            .filter(|node| *node < cluster.served)
            .collect();
        let mut author = Author {
            cluster,
            random: Random::new(seed, 0x7b),
            nodes,
            topics: Vec::new(),
            steps: Vec::new(),
        };
        let mut story = match &cluster.service {
            Some(service) => author.of_service(service, seed),
            None => author.of_cluster_file(),
        };
        story.steps = author.steps;
        story.add_slips(cluster, &author.topics, seed);
        story.steps.sort_by_key(|step| step.at.0);
        story
    }
}

impl Author<'_> {
    fn of_cluster_file(&mut self) -> Story {
        let (cluster, faults) = (self.cluster, &self.cluster.config.faults);
        let counts = [
            (Topic::PowerCuts, faults.power_cuts),
            (Topic::DamagedDisks, faults.damaged_disks),
            (Topic::DiskErrors, faults.disk_errors),
            (Topic::Interruptions, faults.interruptions),
            (Topic::FullDisks, faults.full_disks),
            (Topic::MemoryShortages, faults.memory_shortages),
            (Topic::Restarts, faults.restarts),
        ];
        for (topic, count) in counts {
            self.topics
                .extend((0..count.draw(&mut self.random)).map(|_| topic));
        }
        // Drawing a number would change the runs of files without this fault.
        if faults.stale_files.ends()[1] > 0 {
            self.topics
                .extend((0..faults.stale_files.draw(&mut self.random)).map(|_| Topic::WrongLists));
        }
        // The first tenth of the run is left for the cluster to form.
        let within = cluster.config.faults.within.0 / 1000;
        if !self.nodes.is_empty() {
            for topic in self.topics.clone() {
                self.add_incident(topic, [within / 10, within]);
            }
        }
        let records = cluster.kinds.iter().map(|kind| kind.snapshot_every).min();
        Story {
            members: cluster.served,
            log_bytes: RECORD_BYTES * u64::from(records.unwrap_or(1)),
            scrub_files: cluster.config.nodes.scrub_files,
            short_log: false,
            bootstrap: false,
            reach: Default::default(),
            permit: None,
            steps: Vec::new(),
        }
    }

    fn of_service(&mut self, service: &Service, seed: u64) -> Story {
        let members = service
            .members
            .unwrap_or(self.one_of([1, 1, 2, 3, 3, 3, 3, 4]));
        self.nodes.truncate(members);
        let topics = service.topics.iter().copied();
        let topics = Vec::from_iter(topics.filter(|topic| !topic.is_slip()));
        for _ in 0..self.random.between(2, 6) {
            self.topics.extend(self.random.pick(&topics));
        }
        if service.upgrades > 0 && seed % 2 == 1 {
            let act = Act::Operator(Command::Deploy {
                version: self.random.between(1, service.upgrades as u64) as usize,
            });
            let (at, lasts) = (
                Span(1000 * self.random.between(SERVICE_WINDOW[0], SERVICE_WINDOW[1])),
                self.lasts(&act),
            );
            self.steps.push(Step {
                at,
                node: 0,
                lasts,
                act,
            });
        }
        for _ in 0..self.random.between(2, MAX_INCIDENTS) {
            if let Some(&topic) = self.random.pick(&self.topics) {
                self.add_incident(topic, SERVICE_WINDOW);
            }
        }
        Story {
            members,
            log_bytes: self.one_of([1, 200 << 10, 1 << 20, 64 << 20]),
            scrub_files: Span(self.one_of([2, 7, 3600, 3600]) * 1_000_000),
            bootstrap: self.random.chance(0.25),
            short_log: self.random.chance(0.5),
            reach: Default::default(),
            permit: None,
            steps: Vec::new(),
        }
    }

    fn one_of<T: Copy, const N: usize>(&mut self, all: [T; N]) -> T {
        all[self.random.below(N as u64) as usize]
    }

    /// A number below `bound`. Small ones are likely, but large ones are not rare.
    fn skewed(&mut self, bound: u64) -> u64 {
        let bound = bound >> self.one_of([0, 0, 2, 5]);
        self.random.below(bound)
    }

    fn add_incident(&mut self, topic: Topic, [first, last]: [u64; 2]) {
        let mut at = Span(1000 * self.random.between(first, last));
        // Founding a cluster takes only a moment.
        if first == 0 && self.random.chance(0.1) {
            at = Span(at.0 / 50_000 * 1000);
        }
        let mut node = *self.random.pick(&self.nodes).unwrap_or(&0);
        if let Some(before) = self.steps.last().cloned()
            && self.random.chance(0.5)
        {
            let soon = 1000 * self.skewed(1000);
            at = Span(before.at.0 + self.one_of([0, 0, soon, before.lasts.0 + soon]));
            node = self.one_of([before.node, before.node, node]);
        }
        let is_service = self.cluster.service.is_some();
        let twin = self
            .random
            .pick(&self.nodes)
            .copied()
            .filter(|twin| *twin != node && is_service && self.random.chance(0.25));
        for act in self.acts(topic, node) {
            if let Act::Operator(command) = act {
                self.prepare_command(command, at, node);
            }
            let lasts = self.lasts(&act);
            let is_local = !matches!(act, Act::Operator(_) | Act::PowerCut { everywhere: true });
            let nodes = [node].into_iter().chain(twin.filter(|_| is_local));
            self.steps.extend(nodes.map(|node| Step {
                at,
                node,
                lasts,
                act: act.clone(),
            }));
        }
    }

    fn lasts(&mut self, act: &Act) -> Span {
        let faults = &self.cluster.config.faults;
        let is_down = matches!(
            act,
            Act::Stop | Act::Kill | Act::PowerCut { .. } | Act::Wipe
        );
        Span(match (self.cluster.service.is_some(), is_down) {
            (false, true) => faults.down.draw(&mut self.random),
            (false, false) => faults.lasts.draw(&mut self.random),
            (true, true) => 1000 * (1 + self.skewed(5_000)),
            (true, false) => 1000 * (300 + self.skewed(12_000)),
        })
    }

    fn acts(&mut self, topic: Topic, node: usize) -> Vec<Act> {
        let (draw, is_service) = (self.random.word() as u32, self.cluster.service.is_some());
        let act = match topic {
            Topic::Restarts => {
                if self.random.chance(0.5) {
                    Act::Stop
                } else {
                    Act::Kill
                }
            }
            Topic::PowerCuts => Act::PowerCut {
                everywhere: self.random.chance(0.66),
            },
            Topic::Interruptions => Act::Interrupt {
                after: self.skewed(80) as u32,
                loses_power: self.random.chance(0.5),
            },
            Topic::DamagedDisks => Act::Damage { draw },
            Topic::DiskErrors => Act::DiskErrors(self.errors()),
            Topic::FullDisks => Act::FullDisk {
                free_bytes: self.one_of([-8 << 20, -4 << 20, 0, 20_000, 300_000]),
            },
            Topic::SlowDisks => Act::SlowDisk {
                by: Span(1000 * self.one_of([10, 50, 300, 6_000, 20_000])),
            },
            Topic::MemoryShortages => Act::LowMemory {
                bytes: self.one_of([0, 20_000, 200_000]),
            },
            Topic::Partitions => Act::Isolate,
            Topic::Pauses => Act::Pause,
            Topic::Clocks if is_service && self.random.chance(0.25) => {
                Act::Operator(Command::ResetTime)
            }
            Topic::Clocks => Act::WrongClock {
                seconds: self.one_of([-1, 1]) * self.one_of([2, 600, 86_400, 365 * 86_400]),
            },
            Topic::Flips => Act::Flip { draw },
            Topic::LostDisks if is_service && self.random.chance(0.2) => {
                Act::Operator(Command::Fresh)
            }
            Topic::LostDisks => Act::Wipe,
            Topic::Deploys => Act::Operator(Command::Deploy {
                version: self.version(),
            }),
            Topic::WrongLists if self.cluster.service.is_none() => Act::StaleFile {
                is_empty: self.random.chance(0.4),
            },
            Topic::WrongLists => {
                let any = self
                    .random
                    .between(node as u64 + 1, self.cluster.served as u64)
                    as usize;
                Act::Operator(Command::WrongList {
                    members: self.one_of([node + 1, any]),
                })
            }
            Topic::Members if self.random.chance(0.5) => Act::Operator(Command::Remove),
            Topic::Members => {
                self.nodes = (0..self.cluster.served.min(self.nodes.len() + 1)).collect();
                Act::Operator(Command::Add)
            }
            Topic::Restores => Act::Operator(self.restore_command()),
            Topic::Directories | Topic::Addresses => return Vec::new(),
        };
        // A machine that is rebuilt is the likeliest to get a wrong list.
        if topic == Topic::WrongLists
            && self
                .cluster
                .service
                .iter()
                .any(|it| it.topics.contains(&Topic::LostDisks))
            && self.random.chance(0.3)
        {
            return vec![Act::Wipe, act];
        }
        // A start makes the most calls, and reads all files.
        let suits_start = matches!(
            topic,
            Topic::Interruptions
                | Topic::DamagedDisks
                | Topic::DiskErrors
                | Topic::FullDisks
                | Topic::MemoryShortages
                | Topic::Clocks
        );
        let is_certain = topic == Topic::DamagedDisks && self.cluster.service.is_none();
        let restarts = is_certain || suits_start && self.random.chance(0.6);
        let restart = match self.topics.contains(&Topic::PowerCuts) && self.random.chance(0.66) {
            true => Act::PowerCut {
                everywhere: self.random.chance(0.66),
            },
            false => Act::Kill,
        };
        restarts
            .then_some(restart)
            .into_iter()
            .chain([act])
            .collect()
    }

    fn errors(&mut self) -> Errors {
        use Call::{Lookup, Name, Read, Sync, Write};
        let calls = self.one_of([
            None,
            Some(Read),
            Some(Read),
            Some(Write),
            Some(Sync),
            Some(Name),
            Some(Lookup),
        ]);
        let once = self.random.chance(0.4);
        Errors {
            calls,
            files: self
                .one_of(["", "", "log-", "log-", "snapshot-"])
                .to_owned(),
            readable_percent: if calls == Some(Read) {
                self.random.below(100) as u8
            } else {
                0
            },
            after: if once || self.random.chance(0.3) {
                self.skewed(40) as u32
            } else {
                0
            },
            once,
            one_in: self.one_of([1, 1, 5, 30]),
        }
    }
}

/// The operator's commands.
impl Author<'_> {
    fn version(&mut self) -> usize {
        let versions = self
            .cluster
            .service
            .as_ref()
            .map_or(0, |it| it.versions.len());
        self.random.below(versions as u64) as usize
    }

    fn restore_command(&mut self) -> Command {
        use Reach::{All, AllButOne, OneByOne, OnlyOne, Rejoin, Together};
        let (replaces, [first, second]) = (
            self.random.chance(0.9),
            [(); 2].map(|()| self.random.chance(0.5)),
        );
        match self.random.below(10) {
            0 => Command::BackupAs(BackupForm {
                replaces,
                forces: first,
                is_quick: second,
            }),
            1 | 2 => Command::Dump(DumpForm {
                replaces,
                of_directory: first,
            }),
            _ => {
                let origin = self.one_of([
                    Origin::Backup,
                    Origin::Backup,
                    Origin::Dump,
                    Origin::Directory,
                ]);
                // Both are mistakes with a dump.
                let rare = if origin == Origin::Dump { 0.02 } else { 0.2 };
                Command::RestoreAs(RestoreForm {
                    origin,
                    reach: self.one_of([All, Together, OneByOne, AllButOne, OnlyOne, Rejoin]),
                    version: first.then(|| self.version()),
                    has_new_disks: self.random.chance(0.2),
                    replaces,
                    salvages: self.random.chance(rare),
                    keeps_program: self.random.chance(rare),
                    has_old_list: self.random.chance(0.3),
                })
            }
        }
    }

    fn add_step(&mut self, at: Span, node: usize, act: Act) {
        let lasts = self.lasts(&act);
        self.steps.push(Step {
            at,
            node,
            lasts,
            act,
        });
    }

    /// Adds what makes a command worth trying, and sometimes an interruption.
    fn prepare_command(&mut self, command: Command, at: Span, node: usize) {
        let has_backups = self
            .steps
            .iter()
            .any(|it| it.act == Act::Operator(Command::Backup));
        match command {
            Command::Deploy { .. } | Command::WrongList { .. } => return,
            Command::ResetTime if self.random.chance(0.5) => {
                let ahead = |node| Step {
                    at: Span(0),
                    node,
                    lasts: at,
                    act: Act::WrongClock { seconds: 600 },
                };
                self.steps.extend(self.nodes.iter().copied().map(ahead));
            }
            Command::Dump(_) | Command::RestoreAs(_) if !has_backups => {
                let at = Span(self.random.between(0, at.0 / 1000) * 1000);
                self.add_step(at, node, Act::Operator(Command::Backup));
            }
            _ => {}
        }
        if matches!(
            command,
            Command::RestoreAs(RestoreForm {
                origin: Origin::Dump,
                ..
            })
        ) {
            let of_directory = self.random.chance(0.3);
            self.add_step(
                at,
                node,
                Act::Operator(Command::Dump(DumpForm {
                    replaces: true,
                    of_directory,
                })),
            );
        }
        if self.random.chance(0.3) {
            let (after, loses_power) = (self.skewed(120) as u32, self.random.chance(0.5));
            self.add_step(
                at,
                node,
                Act::Operator(Command::Interrupt { after, loses_power }),
            );
        }
    }
}
