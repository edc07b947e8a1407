//! Prints a region with one line for each inlined call of the library, such as `sum = inlined decimal.add(a, b) ; digest …`.
//!
//! The line names the values and labels that the call shares with the code around it. The digest covers its instructions, with numbers
//! in place of all names, so an edit nearby leaves it alone.

use super::code::{Code, Printer, layout};
use super::library::{self, Inlined};
use super::{INSTRUCTION_INDENT, SOURCE_MARK};
use std::collections::BTreeSet;

impl Printer<'_> {
    /// The labels, statements and instructions of a region, with these calls folded.
    pub(super) fn lines(&mut self, code: &mut Code, calls: &[Inlined]) -> Vec<String> {
        let labels = labels_by_target(code, calls);
        let mut calls = calls.iter().peekable();
        let mut lines = Vec::new();
        let mut shown = None;
        let mut index = 0;
        while index < labels.len() {
            let (end, statement, text) = match calls.next_if(|call| call.lines.start == index) {
                Some(call) => (
                    call.lines.end,
                    self.source.index_at(call.call),
                    self.folded(code, call, &labels),
                ),
                None => (
                    index + 1,
                    code.statements[index],
                    self.instruction(code, index),
                ),
            };
            lines.extend(
                labels[index..end]
                    .iter()
                    .flatten()
                    .map(|label| format!("    {label}:")),
            );
            let source = statement.map_or("", |statement| &self.source.get(statement).text);
            if !source.is_empty() && statement != shown {
                lines.push(format!("{SOURCE_MARK}{source}"));
                shown = statement;
            }
            if self.shows_registers {
                let machine = self.machine_instruction(code, index);
                lines.push(format!("{machine:<44} ; {text}"));
            } else {
                lines.push(format!("{INSTRUCTION_INDENT}{text}"));
            }
            index = end;
        }
        lines
    }

    fn folded(&mut self, code: &mut Code, call: &Inlined, labels: &[BTreeSet<String>]) -> String {
        let Uses {
            values,
            arguments,
            results,
        } = Uses::of(code, call);
        let names = |code: &Code, values: &[usize]| {
            Vec::from_iter(values.iter().map(|value| code.values[*value].clone()))
        };
        let own_names = names(code, &values);
        for (number, value) in values.iter().enumerate() {
            code.values[*value] = format!("%{number}");
        }
        let mut hidden = names(code, &results);
        let mut exits = Vec::new();
        for index in call.lines.clone() {
            let label = code.labels[index].take();
            code.labels[index] = match code.flow.lines[index].target {
                Some(target) if stays_in(call, target) => {
                    Some((target - call.lines.start).to_string())
                }
                _ => {
                    exits.extend(label.clone());
                    label.as_ref().map(|_| "exit".to_owned())
                }
            };
            if index > call.lines.start {
                hidden.extend(labels[index].iter().cloned());
            }
            hidden.push(self.instruction(code, index));
            code.labels[index] = label;
        }
        for (value, name) in values.iter().zip(own_names) {
            code.values[*value] = name;
        }
        let results = (!results.is_empty()).then(|| names(code, &results).join(", "));
        let mut operands = vec![format!(
            "{}({})",
            call.name,
            names(code, &arguments).join(", ")
        )];
        operands.extend(exits);
        library::digested(&layout("inlined", results.as_deref(), &operands), &hidden)
    }
}

/// The values of an inlined call, in the order of their first use.
#[derive(Default)]
struct Uses {
    values: Vec<usize>,
    /// Those that it reads before it writes them.
    arguments: Vec<usize>,
    /// Those that it writes, and other code reads.
    results: Vec<usize>,
}

impl Uses {
    fn of(code: &Code, call: &Inlined) -> Uses {
        let mut uses = Uses::default();
        let mut seen = BTreeSet::new();
        for line in &code.flow.lines[call.lines.clone()] {
            for value in line.reads.iter().filter(|value| seen.insert(**value)) {
                uses.values.push(*value);
                uses.arguments.push(*value);
            }
            uses.values
                .extend(line.writes.filter(|value| seen.insert(*value)));
        }
        let is_inside = |line: &usize| call.lines.contains(line);
        let is_result = |value: &usize| {
            let value = &code.flow.values[*value];
            value.writers.iter().any(is_inside) && !value.readers.iter().all(is_inside)
        };
        uses.results = uses.values.iter().copied().filter(is_result).collect();
        uses
    }
}

/// Whether a jump of a call goes to one of its own instructions, or to the next one after it.
fn stays_in(call: &Inlined, target: usize) -> bool {
    (call.lines.start..=call.lines.end).contains(&target)
}

/// The labels above each line, sorted by name, so that their order does not depend on the jumps.
fn labels_by_target(code: &Code, calls: &[Inlined]) -> Vec<BTreeSet<String>> {
    let mut labels = vec![BTreeSet::new(); code.flow.lines.len()];
    for (index, (line, label)) in code.flow.lines.iter().zip(&code.labels).enumerate() {
        let call = calls.get(calls.partition_point(|call| call.lines.end <= index));
        if let (Some(target), Some(label)) = (line.target, label)
            && !call.is_some_and(|call| call.lines.contains(&index) && stays_in(call, target))
        {
            labels[target].insert(label.clone());
        }
    }
    labels
}
