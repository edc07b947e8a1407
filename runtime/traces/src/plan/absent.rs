//! Reports the declared fields that a file lacks. A renamed key would otherwise read as its default.
//!
//! A key that a setting calls rare may be absent, unless an unused one looks like a misspelling of it.

use super::{Column, Rules};
use crate::doubt::{Cause, Doubt, Place};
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
        let (mut doubts, mut absent) = (Vec::new(), Vec::new());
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
                None => {
                    absent.extend((!column.spelling.is_rare).then_some(field));
                    continue;
                }
            };
            let column_of = format!("{field}={}", brief_start(similar.unwrap_or("COLUMN")));
            let advice = phrase!(
                "check the spelling, or name the column with {}",
                setting("column", &column_of)
            );
            doubts.push(
                Doubt::new(Cause::MissingField, Place::file(file), problem).with_advice(advice),
            );
        }
        if let Some(first) = absent.first() {
            let fields = crate::brief(&absent.join("`, `"));
            let finding = format!("no record had `{fields}`");
            let advice = phrase!(
                "if the key has another name now, give that with {}; if only some files have it, add {}",
                setting("column", format!("{first}=KEY")),
                setting("rare", first)
            );
            doubts
                .push(Doubt::at(Cause::AbsentKey, Place::file(file), finding).with_advice(advice));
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
}
