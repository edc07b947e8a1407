//! Gives an error the line of the setting or table that it blames.

use super::{Changes, JobFile, at};
use crate::describe::options::settings::{Setting, Settings};
use pasc_console::exit::{Blame, Code, Failed};
use pasc_traces::phrase::Wording;

impl JobFile {
    /// An error about an option of the command line stays as it is.
    pub fn locate(&self, changes: &Changes, failed: Failed) -> Failed {
        let blame = failed.blame.as_ref().filter(|_| failed.code == Code::Usage);
        match blame.and_then(|blame| self.line_of(changes, blame)) {
            Some(line) => at(&self.path, line, failed.text.worded(Wording::Keys)),
            None => failed,
        }
    }

    /// Searches the sources of settings from the one that wins to the one that loses.
    fn line_of(&self, changes: &Changes, blame: &Blame) -> Option<usize> {
        let Some((option, value)) = &blame.setting else {
            return blame.table;
        };
        let has_it = |Setting { name, values }: &Setting| {
            name == option && (value.is_empty() || values.iter().any(|own| own.starts_with(value)))
        };
        if changes.options.settings().iter().any(has_it) {
            return None;
        }
        let of_test = changes.test.map(|index| &self.tests[index].entries);
        let of_tables = (self.inputs.iter().chain(&self.outputs))
            .filter(|table| Some(table.line) == blame.table)
            .map(|table| &table.entries);
        let layers = of_test.into_iter().chain(of_tables).chain([&self.entries]);
        let entry = layers.flatten().find(|entry| has_it(&entry.setting));
        entry.map(|entry| entry.line).or(blame.table)
    }
}
