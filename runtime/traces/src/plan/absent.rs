//! Reports the declared fields that a file lacks.
//!
//! A table has all its columns in its header, so a missing one is a doubt. JSON often leaves out optional keys, so there it also takes
//! an unused key that looks like a misspelling.

use super::{Column, Rules};
use crate::doubt::{Cause, Doubt};
use crate::phrase;
use crate::phrase::setting;
use crate::spelling::{brief_start, cited, names};
use pasc_vm::types::TypeTable;

impl Column {
    fn is_lacking(&self) -> bool {
        !self.is_in_file.get() && self.fact.is_none()
    }
}

impl Rules {
    pub(super) fn missing_fields(
        &self,
        types: &TypeTable,
        file: &str,
        envelope: &[&str],
    ) -> Vec<Doubt> {
        let mut doubts = Vec::new();
        for (record, table, column) in self.used().filter(|(.., column)| column.is_lacking()) {
            let offered = table.binding.borrow();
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
                _ if table.has_rows.get() && !is_in_cell => {
                    format!("{file} has no column for `{field}`")
                }
                Some(key) => format!(
                    "{file}: no record has `{field}`, but the key {} is unused",
                    cited(key)
                ),
                None => continue,
            };
            let column_of = format!("{field}={}", brief_start(similar.unwrap_or("COLUMN")));
            let text = phrase!(
                "{problem}; check the spelling, or name the column with {}",
                setting("column", &column_of)
            );
            doubts.push(Doubt::new(Cause::MissingField, text));
            column.is_accounted_for.set(true);
        }
        doubts
    }

    /// Whether the present file has a column that fills no field.
    pub fn is_unused(&self, column: &str) -> bool {
        let mut tables = self
            .used()
            .map(|(_, table, _)| table)
            .filter(|table| table.has_rows.get());
        tables.all(|table| table.binding.borrow().unused.contains(column))
    }

    /// The fields that no record of any file had, and that raised no doubt, each as `Payment.amount`.
    pub fn take_never_present(&self, types: &TypeTable) -> Vec<String> {
        self.used()
            .filter(|(.., column)| column.is_lacking() && !column.is_accounted_for.replace(true))
            .map(|(record, _, column)| format!("{}.{}", types.name(record), column.name))
            .collect()
    }
}
