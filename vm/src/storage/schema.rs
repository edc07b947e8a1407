//! What follows the words in a snapshot: the types of the state and its lineage, both in the postcard encoding.

use super::RecoveryError;
use super::lineage::{FORMAT, Lineage, Version};
use super::stream::{Reader, in_memory};
use crate::lane::Lane;
use crate::program::Program;
use crate::program::types::{Field, Type, TypeId, TypeTable};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// The types of a state.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Schema {
    pub(super) types: TypeTable,
    /// The record that holds all variables, timers among them.
    pub(super) state: TypeId,
    #[serde(skip)]
    pub(super) lineage: Option<Lineage>,
}

impl PartialEq for Schema {
    fn eq(&self, other: &Schema) -> bool {
        (&self.types, self.state) == (&other.types, other.state)
    }
}

impl Eq for Schema {}

/// The encoded schema of a lane's state.
pub(crate) fn types_of(lane: &Lane) -> Vec<u8> {
    match lane.constants.saved_types.as_slice() {
        [] => Schema::of(&lane.constants.program).to_bytes(),
        saved => saved.to_vec(),
    }
}

impl Schema {
    /// The types of the state of a program.
    pub fn of(program: &Program) -> Schema {
        Schema::with(program, Lineage::of(program))
    }

    pub(super) fn with(program: &Program, lineage: Lineage) -> Schema {
        Schema {
            types: program.types.clone(),
            state: program.state_record,
            lineage: Some(lineage),
        }
    }

    /// The types of the state in a snapshot.
    pub fn of_snapshot(snapshot: &[u8]) -> Result<Schema, RecoveryError> {
        let tail = in_memory(snapshot, |input| Reader::new(input)?.finish())?;
        Schema::from_bytes(&tail.types).ok_or(RecoveryError::Damaged)
    }

    /// Its bytes in a snapshot. Fails only without memory.
    pub(crate) fn to_bytes(&self) -> Vec<u8> {
        let types = postcard::to_vec(&(self, FORMAT)).unwrap_or_default();
        [types, self.lineage().to_bytes()].concat()
    }

    /// [`Program::schema`] of programs with this state.
    pub(crate) fn identity(&self) -> u64 {
        self.types.fingerprint(self.state)
    }

    /// The words of all variables.
    pub(crate) fn width(&self) -> u32 {
        self.types.width(self.state)
    }

    pub(crate) fn spare_words(&self) -> u32 {
        self.lineage.as_ref().map_or(0, |it| it.spare_words)
    }

    pub(super) fn lineage(&self) -> Lineage {
        self.lineage
            .clone()
            .unwrap_or_else(|| Lineage::unknown(&self.types, self.state))
    }

    pub(crate) fn with_spare_words(mut self, words: u32) -> Schema {
        self.lineage
            .iter_mut()
            .for_each(|it| it.spare_words = words);
        self
    }

    /// Replaces the lineage with that of these programs, the oldest first.
    pub(crate) fn descending_from(mut self, programs: &[&Program]) -> Schema {
        let mut lineage = Lineage::default();
        lineage.spare_words = self.spare_words();
        for program in programs {
            let (last, mut version) = (lineage.version(lineage.current), Version::of(program));
            version.upgrades = last.upgrades
                + u32::from(version.has_handler && version.variables != last.variables);
            lineage.advance(program, version);
        }
        self.lineage = Some(lineage);
        self
    }
}

impl Schema {
    /// The types in the bytes, if they are those of a state.
    pub fn from_bytes(bytes: &[u8]) -> Option<Schema> {
        let (mut schema, rest): (Schema, _) = postcard::take_from_bytes(bytes).ok()?;
        schema.lineage = match rest {
            [] => None,
            [FORMAT, lineage @ ..] => Some(Lineage::from_bytes(lineage)?),
            _ => return None,
        };
        matches!(schema.types.get(schema.state), Some(Type::Record { .. })).then_some(schema)
    }

    pub fn types(&self) -> &TypeTable {
        &self.types
    }

    pub fn variables(&self) -> &[Field] {
        self.types.fields(self.state)
    }

    /// The names of the migrations that count as done, by number.
    pub fn migrations(&self) -> BTreeMap<u32, String> {
        self.lineage().migrations
    }

    /// Whether the program that the state belongs to is known to have an `on upgrade`.
    pub fn has_upgrade_handler(&self) -> bool {
        self.lineage
            .as_ref()
            .is_some_and(|it| it.version(it.current).has_handler)
    }
}
