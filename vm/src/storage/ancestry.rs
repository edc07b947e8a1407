//! The lineage of a state as a dump carries it, so that the loaded state recognises the same versions as the original.

use super::lineage::{Lineage, Version};
use super::schema::Schema;
use crate::program::Program;
use std::collections::BTreeMap;

/// The versions that a state has belonged to, and the migrations that have run on it.
pub struct Ancestry(Lineage);

impl Ancestry {
    pub fn of(schema: &Schema) -> Ancestry {
        Ancestry(schema.lineage())
    }

    pub fn to_bytes(&self) -> Vec<u8> {
        self.0.to_bytes()
    }

    pub fn from_bytes(bytes: &[u8]) -> Option<Ancestry> {
        Lineage::from_bytes(bytes).map(Ancestry)
    }

    fn current(&self) -> Version {
        self.0.version(self.0.current)
    }

    /// The names of the migrations by number, without those that a forced rollback has passed.
    pub fn migrations_in_effect(&self) -> BTreeMap<u32, String> {
        let mut migrations = self.0.migrations.clone();
        migrations.retain(|number, _| *number <= self.current().level);
        migrations
    }

    /// Whether a migration or an `on upgrade` has ever run.
    pub fn has_converted(&self) -> bool {
        !self.0.migrations.is_empty() || self.current().upgrades > 0
    }

    /// Whether the state has ever belonged to this program.
    pub fn knows(&self, program: &Program) -> bool {
        self.0.find(&Version::of(program)).is_some()
    }

    /// Whether this is the program that the state belongs to.
    pub fn is_current(&self, program: &Program) -> bool {
        self.0.find(&Version::of(program)) == Some(self.0.current)
    }

    /// The schema of a program that continues with the data as it is.
    pub(crate) fn continued_by(&self, program: &Program) -> Schema {
        let (mut lineage, mut version) = (self.0.clone(), Version::of(program));
        (version.level, version.upgrades) = (self.current().level, self.current().upgrades);
        lineage.advance(program, version);
        // Loading a dump must not make the choice that a deploy asks for.
        if self.0.case.may_split_keys(program) {
            lineage.case = self.0.case;
        }
        Schema::with(program, lineage)
    }
}
