//! What a state remembers of the programs that it has belonged to. It follows the types in a snapshot, where earlier releases
//! ignore it.

use super::letter_case::LetterCase;
use crate::program::host_value::Value;
use crate::program::types::{Field, TypeId, TypeTable, continue_hash, hash_bytes};
use crate::program::{FieldDefault, Flag, Program};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};

/// The first byte of an encoded lineage.
pub(super) const FORMAT: u8 = 1;
/// The first byte of the fields that follow the rest of a lineage. Releases that do not know them ignore them.
const CHANGES_FORMAT: u8 = 1;
/// The same for the field that follows those.
const CASE_FORMAT: u8 = 1;
const MAX_VERSIONS: usize = 1_000;
/// The names of a service's own variables and files begin with this.
const OWN: &str = "pasc_";

pub(super) fn follows_released_rules(program: &Program) -> bool {
    let mut flags = program.lifetime.flags();
    flags.any(|flag| matches!(flag, Flag::ReleasedRules { .. }))
}

#[derive(Clone, Copy, Default, Debug, Serialize, Deserialize)]
pub(super) struct Version {
    /// Two hashes, of which one must match. Both are 0 for a version that only an earlier release has run.
    source: u64,
    code: u64,
    /// A hash of the names and types of the program's own variables.
    pub(super) variables: u64,
    /// The number of the last migration that its code expects.
    pub(super) level: u32,
    pub(super) has_handler: bool,
    /// How often `on upgrade` had run when it took over.
    pub(super) upgrades: u32,
}

#[derive(Clone, Default, Debug, Serialize, Deserialize)]
pub(super) struct Lineage {
    /// In the order in which they first ran.
    versions: Vec<Version>,
    pub(super) current: usize,
    /// The names of the migrations that count as done, by number.
    pub(super) migrations: BTreeMap<u32, String>,
    /// Going back loses nothing with a field that has its default, or with a variable that has its initial value.
    pub(super) defaults: Vec<FieldDefault>,
    pub(super) initial: BTreeMap<String, Value>,
    /// The words between the variables and the heap, which further variables can take.
    pub(super) spare_words: u32,
    /// The variables that each migration writes, if a version with its body has run.
    #[serde(skip)]
    pub(super) changed: BTreeMap<u32, Vec<String>>,
    /// The variables that a version has dropped. If a later one has declared one again, that `drop` was not meant for its data.
    #[serde(skip)]
    pub(super) dropped: BTreeSet<String>,
    /// That of the current version.
    #[serde(skip)]
    pub(super) case: LetterCase,
}

/// Whether pasc has added this one to the variables of a program.
pub fn is_own_variable(variables: &[Field], name: &str) -> bool {
    name.starts_with(OWN) && variables.iter().any(|it| it.name == "pasc_version")
}

fn hash_variables(types: &TypeTable, state: TypeId) -> u64 {
    let all = types.fields(state);
    let variables = all.iter().filter(|it| !is_own_variable(all, &it.name));
    variables.fold(hash_bytes(&[]), |hash, it| {
        continue_hash(
            continue_hash(hash, it.name.as_bytes()),
            &types.fingerprint(it.ty).to_le_bytes(),
        )
    })
}

/// A hash of the user's files that depends neither on the release of pasc, nor on spaces and comments.
fn hash_source(program: &Program) -> u64 {
    let (mut hash, mut start) = (0, 0);
    for line in program.debug.source_text.split_inclusive('\n') {
        let file = program.debug.file_at(start).trim_start_matches("./");
        start += line.len() as u32;
        if ["std.", OWN].iter().any(|it| file.starts_with(it)) && file != program.debug.source_name
            || line.starts_with("use \"./pasc_")
        {
            continue;
        }
        let comment = line
            .match_indices("//")
            .find(|(at, _)| line[..*at].matches('"').count() % 2 == 0);
        let code = line[..comment.map_or(line.len(), |it| it.0)].trim_start_matches('\u{feff}');
        hash = code
            .split_whitespace()
            .fold(hash, |hash, word| continue_hash(hash, word.as_bytes()));
    }
    hash
}

impl Version {
    pub(super) fn of(program: &Program) -> Version {
        let steps = program.upgrade_steps();
        let digest = program.lifetime.flags().find_map(|flag| match flag {
            Flag::ForcesRollback { digest } | Flag::ReleasedRules { digest } => Some(digest),
            Flag::ReleasedLayout | Flag::NoData => None,
        });
        Version {
            source: hash_source(program),
            code: digest.or(program.digest).unwrap_or(0),
            variables: hash_variables(&program.types, program.state_record),
            level: steps.last().map_or(0, |it| it.number),
            has_handler: steps.iter().any(|it| it.number == 0),
            upgrades: 0,
        }
    }
}

impl Lineage {
    /// Fails only without memory.
    pub(super) fn to_bytes(&self) -> Vec<u8> {
        let changes = (CHANGES_FORMAT, &self.changed, &self.dropped);
        postcard::to_vec(&(self, changes, CASE_FORMAT, self.case)).unwrap_or_default()
    }

    /// How many bytes at the end of [`Lineage::to_bytes`] a release before 0.2.0 does not write.
    pub(super) fn bytes_for_case(&self) -> usize {
        let earlier = if self.changed.is_empty() && self.dropped.is_empty() {
            postcard::to_vec(self)
        } else {
            postcard::to_vec(&(self, CHANGES_FORMAT, &self.changed, &self.dropped))
        };
        self.to_bytes().len() - earlier.map_or(0, |bytes| bytes.len())
    }

    pub(super) fn from_bytes(bytes: &[u8]) -> Option<Lineage> {
        let (mut lineage, rest): (Lineage, _) = postcard::take_from_bytes(bytes).ok()?;
        if let [CHANGES_FORMAT, changed @ ..] = rest {
            let (changes, rest) = postcard::take_from_bytes(changed).ok()?;
            (lineage.changed, lineage.dropped) = changes;
            if let [CASE_FORMAT, case @ ..] = rest {
                lineage.case = postcard::from_bytes(case).ok()?;
            }
        }
        Some(lineage)
    }

    /// That of a new state.
    pub(super) fn of(program: &Program) -> Lineage {
        let mut lineage = Lineage::default();
        lineage.advance(program, Version::of(program));
        lineage
    }

    /// That of a state which an earlier release has saved.
    pub(super) fn unknown(types: &TypeTable, state: TypeId) -> Lineage {
        Lineage {
            versions: vec![Version {
                variables: hash_variables(types, state),
                ..Version::default()
            }],
            ..Lineage::default()
        }
    }

    pub(super) fn version(&self, index: usize) -> Version {
        self.versions.get(index).copied().unwrap_or_default()
    }

    /// The number of the last migration that is done.
    pub(super) fn done(&self) -> u32 {
        self.migrations.last_key_value().map_or(0, |last| *last.0)
    }

    pub(super) fn find(&self, wanted: &Version) -> Option<usize> {
        let same = |a: u64, b: u64| a == b && a != 0;
        let known = || {
            self.versions
                .iter()
                .enumerate()
                .filter(|(_, it)| it.variables == wanted.variables && it.level >= wanted.level)
        };
        let exact =
            known().filter(|(_, it)| same(it.source, wanted.source) || same(it.code, wanted.code));
        let found = exact.max_by_key(|(index, _)| *index == self.current);
        found
            .or_else(|| known().find(|(_, it)| it.source | it.code == 0))
            .map(|it| it.0)
    }

    /// Makes a program the current version.
    pub(super) fn advance(&mut self, program: &Program, version: Version) {
        let variables = program.types.fields(program.state_record);
        if !follows_released_rules(program) {
            let dropped = program.lifetime.dropped_variables();
            self.dropped
                .extend(dropped.filter(|name| !name.starts_with(OWN)).cloned());
        }
        if let Some(index) = self.find(&version) {
            // Going back undoes the drops of the versions after it.
            if index < self.current {
                self.dropped
                    .retain(|name| variables.iter().all(|it| it.name != *name));
            }
            (self.current, self.versions[index]) = (index, version);
        } else {
            self.versions
                .drain(..self.versions.len().saturating_sub(MAX_VERSIONS - 1));
            self.current = self.versions.len();
            self.versions.push(version);
        }
        for step in program
            .upgrade_steps()
            .into_iter()
            .filter(|it| it.number > 0)
        {
            if step.body.is_some() && !follows_released_rules(program) {
                let writes = || {
                    step.writes(program)
                        .into_iter()
                        .map(str::to_owned)
                        .collect()
                };
                self.changed.entry(step.number).or_insert_with(writes);
            }
            self.migrations.insert(step.number, step.name);
        }
        self.case = LetterCase::of(program);
        self.defaults = program
            .lifetime
            .defaults
            .iter()
            .filter(|it| it.record != program.params_record)
            .cloned()
            .collect();
        self.initial
            .retain(|name, _| variables.iter().any(|it| it.name == *name));
    }

    /// Counts further migrations as done, and as part of the current version.
    pub(super) fn add_migrations(&mut self, migrations: &BTreeMap<u32, String>) {
        self.migrations.extend(migrations.clone());
        let last = migrations.last_key_value().map_or(0, |it| *it.0);
        if let Some(current) = self.versions.get_mut(self.current) {
            current.level = current.level.max(last);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_lineage_of_an_earlier_release_does_not_know_its_case() {
        let lineage = Lineage {
            case: LetterCase::Unicode,
            ..Lineage::default()
        };
        let case = |bytes: &[u8]| Lineage::from_bytes(bytes).map(|it| it.case);
        assert_eq!(case(&lineage.to_bytes()), Some(LetterCase::Unicode));
        let short = postcard::to_vec(&lineage).unwrap_or_default();
        assert_eq!(case(&short), Some(LetterCase::Unknown));
        let with_changes = [&short[..], &[CHANGES_FORMAT, 0, 0]].concat();
        assert_eq!(case(&with_changes), Some(LetterCase::Unknown));
        let whole = lineage.to_bytes();
        assert_eq!(whole[..whole.len() - lineage.bytes_for_case()], short);
    }
}
