//! Reports the declared fields that a file lacks.
//!
//! A table has all its columns in its header, so a missing one is a doubt. JSON often leaves out optional keys, so there it also takes
//! an unused key that looks like a misspelling.

use super::{Column, Rules, Table, is_row};
use crate::doubt::{Cause, Doubt};
use crate::records::members::Member;
use crate::spelling::{as_argument, cited, names};
use pasc_vm::types::TypeTable;
use std::collections::HashSet;

const MAX_UNUSED_NAMES: usize = 1000;
const MAX_NAME_BYTES: usize = 100;

/// What the present file has offered to one record type.
#[derive(Default)]
pub(super) struct Offered {
    is_table: bool,
    /// The names that fill no field.
    unused: HashSet<String, foldhash::fast::RandomState>,
}

impl Table {
    /// `indexes` has the member of each field.
    pub(super) fn note_unused(&self, members: &[Member], indexes: &[Option<usize>]) {
        let Some(offered) = &self.offered else {
            return;
        };
        let mut columns = self.columns.iter().zip(indexes);
        if !columns.any(|(column, index)| index.is_none() && column.is_lacking()) {
            return;
        }
        let offered = &mut *offered.borrow_mut();
        offered.is_table |= is_row(members);
        for (index, Member { name, .. }) in members.iter().enumerate() {
            if offered.unused.len() < MAX_UNUSED_NAMES
                && name.len() <= MAX_NAME_BYTES
                && !indexes.contains(&Some(index))
                && !offered.unused.contains(&**name)
            {
                offered.unused.insert(name.to_string());
            }
        }
    }
}

impl Column {
    fn is_lacking(&self) -> bool {
        !self.is_in_file.get() && self.fact.is_none()
    }
}

impl Rules {
    /// The doubts at the end of a file. `envelope` has the names that options such as `--time-field` use.
    pub(crate) fn missing_fields(
        &self,
        types: &TypeTable,
        file: &str,
        envelope: &[&str],
    ) -> Vec<Doubt> {
        let mut doubts = Vec::new();
        for (record, table, column) in self.used().filter(|(.., column)| column.is_lacking()) {
            let Some(offered) = &table.offered else {
                continue;
            };
            let offered = offered.borrow();
            let unused = offered.unused.iter().map(String::as_str);
            let similar = unused
                .filter(|name| !envelope.iter().any(|used| names::alike(used, name)))
                .filter(|name| names::is_misspelling(name, column.wanted()))
                .min();
            let is_in_cell = column
                .wanted()
                .split_once('.')
                .is_some_and(|(outer, _)| offered.unused.contains(outer));
            let field = format!("{}.{}", types.name(record), column.name);
            let problem = match similar {
                _ if offered.is_table && !is_in_cell => {
                    format!("{file} has no column for `{field}`")
                }
                Some(key) => format!(
                    "{file}: no record has `{field}`, but the key {} is unused",
                    cited(key)
                ),
                None => continue,
            };
            let setting = as_argument(&format!("{field}={}", similar.unwrap_or("COLUMN")));
            let text = format!(
                "{problem}; check the spelling, or name the column with `--column {setting}`"
            );
            doubts.push(Doubt::new(Cause::MissingField, text));
            column.is_accounted_for.set(true);
        }
        doubts
    }

    /// The fields that no record of any file had, and that raised no doubt, each as `Payment.amount`.
    pub(crate) fn never_present(&self, types: &TypeTable) -> Vec<String> {
        self.used()
            .filter(|(.., column)| column.is_lacking() && !column.is_accounted_for.get())
            .map(|(record, _, column)| format!("{}.{}", types.name(record), column.name))
            .collect()
    }
}
