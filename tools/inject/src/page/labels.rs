//! Plain descriptions of the machine's steps and places. Names that share a description share a row of the page.

use crate::framework::outcome::Accumulate;
use crate::report::Report;
use std::collections::BTreeMap;

/// A description, and the names that it covers, separated by spaces. A name also covers the names that extend it
/// after a dot or a space, unless they are listed themselves: `log` covers `log.page.word`.
pub(super) type Label = (&'static str, &'static str);

/// In the order in which the machine handles a message.
#[rustfmt::skip]
pub(super) const STEPS: &[Label] = &[
    ("accepting the input",                    "enter enter_a enter_b check_entry"),
    ("checking and decoding the message",      "receive receive_a receive_b check_received frame"),
    ("choosing the handler",                   "choose_handler"),
    ("starting or finishing the handler",      "run_handler"),
    ("fetching an instruction",                "fetched"),
    ("moving to the next instruction",         "instruction advance"),
    ("reading from memory",                    "read"),
    ("writing to memory",                      "write"),
    ("encoding a value",                       "scratch"),
    ("recording that the message was handled", "note note_a note_b check_notes"),
    ("comparing the two executions",           "checkpoint compare_lanes check_choices"),
    ("allocating memory",                      "reserve_room grown"),
    ("writing the journal record",             "write_record write_record_a write_record_b hand_out_record"),
    ("committing changes to the state",        "apply apply_a apply_b"),
    ("sending the outputs",                    "sealed emit hand_out"),
    ("scanning the state for damage",          "scrub"),
    ("repairing the state",                    "repair repaired"),
];

/// The places, under their headings.
#[rustfmt::skip]
pub(super) const PLACES: &[(&str, &[Label])] = &[
    ("Messages", &[
        ("incoming message",            "input input_crc frame"),
        ("message type and location",   "kind message decoded_words"),
        ("sender, time and number",     "sender time ordinal input.time input.ordinal"),
        ("outgoing messages",           "outbox output"),
        ("a run's batch",               "batch"),
        ("output checksums",            "emit"),
    ]),
    ("State", &[
        ("stored state",                "state"),
        ("state checksums",             "checksum"),
        ("commit counter",              "epoch"),
        ("uncommitted changes",         "log"),
        ("change being committed",      "apply"),
        ("journal record",              "record output.record"),
        ("snapshots and repairs",       "snapshot restore replay repair"),
    ]),
    ("Running handler", &[
        ("registers",                   "register registers_used"),
        ("temporary values",            "arena scratch held window"),
        ("value being read or written", "value address"),
        ("cache of map lookups",        "recent"),
        ("call stack",                  "frames"),
        ("error handling",              "error reason attempts"),
        ("instruction budget",          "fuel"),
        ("memory pointers",             "wire apart"),
    ]),
    ("Control flow", &[
        ("current instruction",         "word entered"),
        ("program counter",             "position block region"),
        ("next step of the machine",    "phase turn"),
        ("choice of handler",           "chosen result"),
        ("data for self-checks",        "borders halt noted poison progress signature tally token trail"),
    ]),
    ("Program", &[
        ("bytecode",                    "code"),
        ("constants and parameters",    "fixed"),
        ("handler and timer tables",    "handler message_handlers timer"),
        ("type descriptions",           "type packing message.record params_record state_record"),
        ("limits and settings",         "limit records marks"),
        ("process identity",            "own_address incarnation"),
    ]),
];

/// Whether a report uses the names above. The processor level names registers and functions instead.
pub(super) fn applies_to(report: &Report) -> bool {
    report.level == "machine"
}

/// The report with descriptions in place of names. A name without a description stays as it is.
pub(super) fn described(report: &Report) -> Report {
    let mut report = report.clone();
    if applies_to(&report) {
        report.by_site = merged(&report.by_site, step);
        report.by_place = merged(&report.by_place, place);
        report.by_place_bit = merged(&report.by_place_bit, place);
        for shown in &mut report.sdc_list {
            shown.site = step(&shown.site).unwrap_or(&shown.site).to_owned();
        }
    }
    report
}

fn merged<T: Accumulate>(
    table: &BTreeMap<String, T>,
    describe: fn(&str) -> Option<&'static str>,
) -> BTreeMap<String, T> {
    let mut rows: BTreeMap<String, T> = BTreeMap::new();
    for (name, counts) in table {
        let description = describe(name).unwrap_or(name).to_owned();
        rows.entry(description).or_default().accumulate(counts);
    }
    rows
}

fn step(name: &str) -> Option<&'static str> {
    find(STEPS.iter(), name)
}

fn place(name: &str) -> Option<&'static str> {
    find(PLACES.iter().flat_map(|(_, labels)| *labels), name)
}

fn find(labels: impl Iterator<Item = &'static Label> + Clone, name: &str) -> Option<&'static str> {
    let lists_name = |(_, names): &&Label| names.split(' ').any(|listed| listed == name);
    match labels.clone().find(lists_name) {
        Some((description, _)) => Some(description),
        None => find(labels, name.rsplit_once(['.', ' '])?.0),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::fs;
    use std::path::Path;

    fn read_sources(path: &Path) -> String {
        match fs::read_dir(path) {
            Ok(entries) => entries
                .map(|entry| read_sources(&entry.expect("the folder is readable").path()))
                .collect(),
            Err(_) => fs::read_to_string(path).unwrap_or_default(),
        }
    }

    fn between<'t>(text: &'t str, start: &str, end: char) -> Vec<&'t str> {
        let rests = text.split(start).skip(1);
        rests.filter_map(|rest| rest.split(end).next()).collect()
    }

    /// Reads the machine's source, because no single campaign reaches every step and place.
    #[test]
    fn every_step_and_place_has_a_description() {
        let source = read_sources(&Path::new(env!("CARGO_MANIFEST_DIR")).join("../../vm/src"));
        let mut steps = between(&source, "point!(\"", '"');
        for phases in between(&source, "phases! {", '}') {
            let parts = phases.split(';').filter_map(|part| part.split_once(':'));
            steps.extend(parts.flat_map(|(_, names)| names.split_whitespace()));
        }
        let mut places = vec!["phase", "region"];
        for method in "scalar slice length one_of part_of local local_slice".split(' ') {
            places.extend(between(&source, &format!("v.{method}(\""), '"'));
        }
        assert!(
            steps.len() > 30 && places.len() > 150,
            "the search is stale"
        );
        steps.retain(|name| step(name).is_none());
        places.retain(|name| place(name).is_none());
        assert!(steps.is_empty(), "add to STEPS: {steps:?}");
        assert!(places.is_empty(), "add to PLACES: {places:?}");
    }

    #[test]
    fn the_longest_listed_name_decides() {
        assert_eq!(place("output.length"), Some("outgoing messages"));
        assert_eq!(place("output.record.length"), Some("journal record"));
        assert_eq!(place("outputs"), None);
    }
}
