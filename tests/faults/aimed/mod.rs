//! The programs in `tests/faults/aimed`, which execute all of the machine and send all that they compute.

use crate::common::{folder, pasc, root, text};
use pasc_vm::instructions::ROWS;
use pasc_vm::natives::Native;
use std::collections::BTreeSet;

/// The native functions that optimised code never calls.
const NEVER_EMITTED: [Native; 16] = [
    // Only builds for testing have these.
    Native::Reach,
    Native::Show,
    // The optimiser replaces it with the instruction of the same name.
    Native::ByteAt,
    // The optimiser replaces them with instructions.
    Native::FloatAdd,
    Native::FloatSub,
    Native::FloatMul,
    Native::FloatDiv,
    Native::IntToFloat,
    // It replaces these with functions that share long results, or search from the end.
    Native::SliceBytes,
    Native::SliceText,
    Native::Trim,
    Native::ToBytes,
    Native::FindLast,
    // Only program files of format 2 have these.
    Native::IsWholeInt,
    Native::ParseWholeInt,
    Native::HasPrefix,
];

/// The paths of each program and its trace.
pub(crate) fn programs() -> Vec<(String, String)> {
    let entries = std::fs::read_dir(root().join("tests/faults/aimed")).expect("a folder");
    let paths: BTreeSet<_> = entries.map(|it| it.expect("an entry").path()).collect();
    paths
        .iter()
        .filter(|path| path.extension().is_some_and(|it| it == "pasc"))
        .map(|path| (text(path), text(&path.with_extension("jsonl"))))
        .collect()
}

#[test]
fn the_programs_execute_every_instruction_and_native_function() {
    let json = text(&folder("aimed_profile").join("profile.json"));
    let mut opcodes: BTreeSet<&str> = ROWS.iter().map(|row| row.mnemonic).collect();
    let mut natives: BTreeSet<&str> = Native::ALL.iter().map(|it| it.name()).collect();
    for (program, trace) in programs() {
        let ran = pasc(&["profile", &program, "--trace", &trace, "--report", &json]);
        assert_eq!(ran.code, 0, "{program}: {}", ran.err);
        let profile = std::fs::read(&json).expect("a profile");
        let profile: serde_json::Value = serde_json::from_slice(&profile).expect("JSON");
        for (table, left) in [("opcodes", &mut opcodes), ("natives", &mut natives)] {
            for row in profile[table].as_array().expect("a table") {
                left.remove(row["name"].as_str().expect("a name"));
            }
        }
    }
    // Only program files up to format 7 have this instruction.
    assert_eq!(opcodes, BTreeSet::from(["drop_front"]), "never executed");
    let expected = BTreeSet::from(NEVER_EMITTED.map(Native::name));
    assert_eq!(natives, expected, "never executed");
}

/// A handler that fails shows only the values in its error, so only the program that is about errors may have any.
#[test]
fn every_handler_sends_its_fuel_or_is_meant_to_fail() {
    for (program, trace) in programs() {
        let ran = pasc(&["run", &program, "--trace", &trace, "--allow=failed"]);
        let handled = format!("handled {},", ran.out.matches("\"fuel\": ").count());
        let failed = if program.ends_with("errors.pasc") {
            4
        } else {
            0
        };
        let summary = ran.summary();
        assert!(
            summary.starts_with(&handled)
                && summary.ends_with(&format!("refused 0, failed {failed}")),
            "{program}: {}",
            ran.err
        );
    }
}
