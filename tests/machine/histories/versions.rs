//! Generates a tree of versions of one program. Every variable is a map of records, and each version is one edit away from its parent.

use pasc_vm::seeded::SplitMix64;
use std::collections::{BTreeMap, BTreeSet};

pub(super) const DEFAULT: i64 = 7;
/// The value of the parameter that `Scale` multiplies by. Its default is another.
pub(super) const FACTOR: i64 = 3;
/// The invariants want the first field of each row to be below this.
pub(super) const BOUND: i64 = 50;

/// The numbers in the names of each variable's fields, by the number in its own name.
pub(super) type Shape = BTreeMap<usize, Vec<usize>>;

#[derive(Clone, PartialEq, Debug)]
pub(super) enum Work {
    Scale(usize),
    /// Moves the rows to the next key, and perhaps to another variable. It takes and copies only these fields.
    Move {
        from: usize,
        to: usize,
        fields: Vec<usize>,
    },
}

#[derive(Clone, PartialEq, Debug)]
pub(super) struct Migration {
    pub(super) name: String,
    pub(super) work: Work,
}

impl Work {
    pub(super) fn target(&self) -> usize {
        match self {
            Work::Scale(name) | Work::Move { to: name, .. } => *name,
        }
    }

    fn compiles_in(&self, shape: &Shape) -> bool {
        match (self, shape.get(&self.target())) {
            (Work::Move { from, to, fields }, Some(now)) => {
                fields.iter().all(|it| now.contains(it))
                    && (from == to || !shape.contains_key(from))
            }
            (_, now) => now.is_some(),
        }
    }

    /// What follows the migration's name.
    fn body(&self, number: usize) -> String {
        match self {
            Work::Scale(name) => {
                format!(" {{ for key in v{name}.keys() {{ v{name}[key].f0 *= factor }} }}")
            }
            Work::Move { from, to, fields } => {
                let values =
                    String::from_iter(fields.iter().map(|it| format!("f{it}: row.f{it}, ")));
                format!(
                    "(old: Old{number}) {{ for key, row in old.v{from} {{ v{to}[key + 1] = Row{to} {{ {values} }} }} }}\n\
                     {}record Old{number} {{ v{from}: map<int, Was{number}> = {{}} }}",
                    record(&format!("Was{number}"), fields)
                )
            }
        }
    }
}

fn record(name: &str, fields: &[usize]) -> String {
    let fields = fields.iter().map(|it| format!("f{it}: int = {DEFAULT}, "));
    format!("record {name} {{ {} }}\n", String::from_iter(fields))
}

#[derive(Clone, Default, Debug)]
pub(super) struct Version {
    pub(super) parent: Option<usize>,
    pub(super) shape: Shape,
    pub(super) drops: BTreeSet<usize>,
    /// All that its code expects, in order.
    pub(super) migrations: Vec<Migration>,
    /// The indices of those that its source has, and of those that also have their bodies.
    pub(super) lines: BTreeSet<usize>,
    pub(super) bodies: BTreeSet<usize>,
    pub(super) has_invariants: bool,
    pub(super) source: String,
}

pub(super) fn pick<T: Clone>(
    random: &mut SplitMix64,
    items: impl IntoIterator<Item = T>,
) -> Option<T> {
    let items = Vec::from_iter(items);
    items
        .get(random.below(items.len().max(1) as u64) as usize)
        .cloned()
}

/// Mostly a chain, with some branches.
pub(super) fn generate(random: &mut SplitMix64, count: usize) -> Vec<Version> {
    let mut versions: Vec<Version> = Vec::new();
    for index in 0..count {
        let parent = match random.below(3) {
            0 => pick(random, 0..index),
            _ => index.checked_sub(1),
        };
        let mut version = match parent {
            Some(parent) => versions[parent].edited(random, index),
            None => Version {
                shape: Shape::from([(0, vec![0]), (1, vec![0, 100])]),
                has_invariants: random.below(3) == 0,
                ..Version::default()
            },
        };
        version.parent = parent;
        version.source = version.write(random, index);
        versions.push(version);
    }
    versions
}

impl Version {
    fn edited(&self, random: &mut SplitMix64, index: usize) -> Version {
        let mut next = self.clone();
        next.has_invariants ^= random.below(8) == 0;
        let any = pick(random, self.shape.keys().copied()).unwrap();
        // Few names, so that they are used again.
        let unused = pick(random, (0..4).filter(|it| !self.shape.contains_key(it)));
        let mut fields = self.shape[&any].clone();
        match (random.below(10), unused) {
            (0, Some(name)) => _ = next.shape.insert(name, vec![0]),
            (1, _) if self.shape.len() > 1 => _ = next.shape.remove(&any),
            (2 | 3, _) => next.shape.entry(any).or_default().push(index),
            (4 | 5, _) => next.add_migration(Work::Scale(any), index),
            (edit @ 6..=8, _) => {
                let to = unused.filter(|_| edit == 6).unwrap_or(any);
                let forgets = fields.len() > 1 && random.below(2) == 0;
                let mut stored = next.shape.remove(&any).unwrap();
                fields.truncate(fields.len() - usize::from(forgets));
                // The new version may have given the field up on purpose.
                if random.below(3) == 0 {
                    stored.clone_from(&fields);
                }
                next.shape.insert(to, stored);
                next.add_migration(
                    Work::Move {
                        from: any,
                        to,
                        fields,
                    },
                    index,
                );
            }
            _ => {}
        }
        next.drops.extend(self.shape.keys());
        next.drops.retain(|it| !next.shape.contains_key(it));
        // Older migrations stay, lose their bodies or go.
        for (number, migration) in self.migrations.iter().enumerate() {
            let choice = random.below(6);
            if choice < 2 || !migration.work.compiles_in(&next.shape) {
                next.bodies.remove(&number);
            }
            if choice == 0 && number + 1 < next.migrations.len() {
                next.lines.remove(&number);
            }
        }
        next
    }

    /// Another branch can use the same name, but never with the same number.
    fn add_migration(&mut self, work: Work, index: usize) {
        let number = self.migrations.len();
        let name = format!("migration {} step{}", number + 1, index - number);
        self.migrations.push(Migration { name, work });
        self.lines.insert(number);
        self.bodies.insert(number);
    }

    fn write(&self, random: &mut SplitMix64, index: usize) -> String {
        let mut variables = Vec::from_iter(self.shape.keys().map(|it| {
            let kind = if random.below(5) == 0 {
                "ordered_map"
            } else {
                "map"
            };
            format!("v{it}: {kind}<int, Row{it}>")
        }));
        variables.rotate_left(random.below(self.shape.len() as u64) as usize);
        let mut text = format!(
            "param factor: int = 2\nstate {{ {} }}\nmessage Version{index}\nmessage Put {{ name: int, from: int, to: int, last: int }}\n",
            variables.join(", ")
        );
        for (name, fields) in &self.shape {
            text += &record(&format!("Row{name}"), fields);
            text += &format!(
                "on Put(m) when m.name == {name} {{ for key in m.from..m.to {{ v{name}[key] = Row{name} {{ f{}: m.last }} }} }}\n",
                fields[fields.len() - 1]
            );
            if self.has_invariants {
                text += &format!(
                    "invariant \"v{name} is small\" {{ all(row.f0 < {BOUND} for _, row in v{name}) }}\n"
                );
            }
        }
        text.extend(self.drops.iter().map(|it| format!("drop v{it}\n")));
        for number in &self.lines {
            let Migration { name, work } = &self.migrations[*number];
            let body = self.bodies.contains(number).then(|| work.body(*number));
            text += &format!("{name}{}\n", body.unwrap_or_default());
        }
        text
    }
}
