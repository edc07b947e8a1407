//! What a deploy should make of the data. The model knows the edits behind each version, and nothing of types or lineages.

use super::versions::{BOUND, DEFAULT, FACTOR, Migration, Version, Work};
use std::collections::{BTreeMap, BTreeSet};

/// The values of its fields, by their numbers.
pub(super) type Row = BTreeMap<usize, i64>;
pub(super) type Data = BTreeMap<usize, BTreeMap<i64, Row>>;

#[derive(Clone)]
pub(super) struct Model {
    pub(super) data: Data,
    pub(super) current: usize,
    /// The versions in the order in which they first ran.
    pub(super) known: Vec<usize>,
    /// The migrations that have ever run, even if a rollback has passed them.
    done: Vec<Migration>,
    /// The variables that a version has dropped, unless going back has undone that.
    dropped: BTreeSet<usize>,
}

/// The state after a deploy, and what the deploy has to name as discarded.
pub(super) type Outcome = (Model, BTreeSet<String>);

fn is_small(data: &Data, name: usize) -> bool {
    let mut rows = data.get(&name).into_iter().flat_map(BTreeMap::values);
    rows.all(|row| row[&0] < BOUND)
}

impl Model {
    pub(super) fn new(versions: &[Version], current: usize) -> Model {
        Model {
            data: versions[current]
                .shape
                .keys()
                .map(|it| (*it, BTreeMap::new()))
                .collect(),
            current,
            known: vec![current],
            dropped: versions[current].drops.clone(),
            done: versions[current].migrations.clone(),
        }
    }

    pub(super) fn has_run_earlier(&self, version: usize) -> bool {
        let mut earlier = self.known.iter().take_while(|it| **it != self.current);
        earlier.any(|it| *it == version)
    }

    /// Whether a version drops a variable that has been dropped before, and declared again.
    pub(super) fn repeats_drop(&self, version: &Version) -> bool {
        let mut repeated = version.drops.intersection(&self.dropped);
        repeated.any(|it| self.data.contains_key(it))
    }

    /// Whether a forced rollback has left results of later migrations behind.
    pub(super) fn is_rolled_back(&self, versions: &[Version]) -> bool {
        self.done != versions[self.current].migrations
    }

    /// The error is the reason why the deploy must be refused.
    pub(super) fn deploy(
        &self,
        versions: &[Version],
        index: usize,
        is_forced: bool,
        checks_invariants: bool,
    ) -> Result<Outcome, &'static str> {
        let (old, new) = (&versions[self.current], &versions[index]);
        let (mut next, mut lost) = (self.clone(), BTreeSet::new());
        let latest = old.migrations.len().checked_sub(1);
        let has_latest = new.migrations.starts_with(&old.migrations)
            && latest.is_none_or(|it| new.lines.contains(&it));
        if !has_latest && !is_forced {
            return Err("lacks a migration");
        }
        let goes_back = !has_latest || self.has_run_earlier(index) || self.repeats_drop(new);
        let may_discard = is_forced && goes_back;
        let mut migrated = BTreeSet::new();
        for (number, migration) in new.migrations.iter().enumerate().skip(old.migrations.len()) {
            let (work, has_body) = (&migration.work, new.bodies.contains(&number));
            if number >= self.done.len() {
                next.done.push(migration.clone());
            } else if !has_body || self.data.contains_key(&work.target()) {
                continue;
            }
            next.migrate(work, new, &mut lost)?;
            migrated.insert(work.target());
        }
        for (name, rows) in &next.data {
            if !new.shape.contains_key(name) && !rows.is_empty() {
                if !may_discard && (goes_back || !new.drops.contains(name)) {
                    return Err("would lose a variable");
                }
                lost.insert(format!("`v{name}`"));
            }
        }
        next.data.retain(|name, _| new.shape.contains_key(name));
        for (name, fields) in &new.shape {
            for row in next.data.entry(*name).or_default().values_mut() {
                for (field, _) in row
                    .iter()
                    .filter(|(field, value)| !fields.contains(field) && **value != DEFAULT)
                {
                    if !may_discard {
                        return Err("would lose a field");
                    }
                    lost.insert(format!("`f{field}`"));
                }
                *row = fields
                    .iter()
                    .map(|it| (*it, *row.get(it).unwrap_or(&DEFAULT)))
                    .collect();
            }
        }
        let is_excused = |name| old.has_invariants && !is_small(&self.data, name);
        if checks_invariants
            && new.has_invariants
            && migrated
                .iter()
                .any(|it| !is_small(&next.data, *it) && !is_excused(*it))
        {
            return Err("breaks an invariant");
        }
        next.dropped.extend(&new.drops);
        if self.has_run_earlier(index) {
            next.dropped.retain(|it| !new.shape.contains_key(it));
        }
        next.current = index;
        if !next.known.contains(&index) {
            next.known.push(index);
        }
        Ok((next, lost))
    }

    fn migrate(
        &mut self,
        work: &Work,
        new: &Version,
        lost: &mut BTreeSet<String>,
    ) -> Result<(), &'static str> {
        match work {
            Work::Scale(name) => {
                let rows = self
                    .data
                    .get_mut(name)
                    .into_iter()
                    .flat_map(BTreeMap::values_mut);
                rows.for_each(|row| *row.entry(0).or_default() *= FACTOR);
            }
            Work::Move { from, to, fields } => {
                for (key, mut row) in self.data.remove(from).unwrap_or_default() {
                    for field in row.keys().filter(|it| !fields.contains(it)) {
                        if new.shape.get(to).is_some_and(|it| it.contains(field)) {
                            return Err("forgets a field");
                        }
                        lost.insert(format!("`f{field}`"));
                    }
                    row.retain(|it, _| fields.contains(it));
                    self.data.entry(*to).or_default().insert(key + 1, row);
                }
            }
        }
        Ok(())
    }
}
