//! What the compiler made of the threaded dispatcher.

use crate::disassembly::{Function, Line, functions};
use crate::origins::{A, B, written_lanes};
use pasc_vm::instructions::ROWS;

#[test]
fn no_instruction_calls_the_next() {
    for function in functions("gate::threaded::") {
        let is_common = function.name.contains("::common::");
        if !is_common && !function.name.contains("::general::") {
            continue;
        }
        for (_, operands) in function.lines.iter().filter(|line| line.0 == "call") {
            let callee = &operands[0];
            let is_next = ["*%", ",8)", "::common::", "::general::"]
                .iter()
                .any(|part| callee.contains(part));
            // A common case calls nothing of the machine at all.
            let is_slow = is_common
                && ["pasc_vm::", "call_once"]
                    .iter()
                    .any(|part| callee.contains(part));
            assert!(!is_next && !is_slow, "{} calls {callee}", function.name);
        }
    }
}

fn has(function: &Function, mnemonic: &str, operand: &str) -> bool {
    function
        .lines
        .iter()
        .any(|(name, operands)| name.starts_with(mnemonic) && operands[0] == operand)
}

#[test]
fn every_instruction_compares_its_opcode_and_adds_itself_to_the_signature() {
    for row in ROWS {
        let opcode = format!("${:#x}", row.opcode as u8);
        let path = format!("::{}::start", row.mnemonic);
        let mut starts = functions(&path);
        starts.retain(|function| function.name.contains("::lockstep::"));
        assert!(!starts.is_empty(), "{path}");
        for start in starts {
            assert!(
                has(start, "cmp", &opcode) && has(start, "rol", "$0x7"),
                "{}",
                start.name
            );
        }
    }
    for (role, checks) in [("single", false), ("paired", true)] {
        let add = functions(&format!("{role}::common::add::start"))[0];
        assert_eq!(
            [has(add, "cmp", "$0x10"), has(add, "rol", "$0x7")],
            [checks; 2]
        );
    }
}

#[test]
fn no_value_passes_from_one_lane_to_the_other() {
    let mut wrong = Vec::new();
    for function in functions("lockstep::general::") {
        wrong.extend(written_lanes(function).err());
    }
    // A function that works for only one lane cannot share a constant with the other.
    for function in functions("lockstep::common::") {
        let own = if function.name.ends_with("::start") {
            A
        } else {
            B
        };
        match written_lanes(function) {
            Ok(lanes) if lanes == own => {}
            Ok(lanes) => wrong.push(format!("{} writes to the lanes {lanes:02b}", function.name)),
            Err(what) => wrong.push(what),
        }
    }
    assert!(wrong.is_empty(), "{wrong:#?}");
}

/// The base and the index of an operand that is an element of an array of words.
fn element(operand: &str) -> Option<(&str, &str)> {
    operand
        .strip_prefix("0x0")
        .unwrap_or(operand)
        .strip_prefix('(')?
        .strip_suffix(",8)")?
        .split_once(',')
}

/// Whether a word is loaded, and then compared with the word at the same index of another array.
fn compares_copies(function: &&Function) -> bool {
    let by = |mnemonic, (name, operands): &'_ Line| {
        element(&operands[0])
            .filter(|_| name == mnemonic)
            .map(|(base, index)| (base.to_owned(), index.to_owned()))
    };
    function.lines.windows(6).any(|lines| {
        by("cmp", &lines[5]).is_some_and(|other| {
            lines
                .iter()
                .filter_map(|line| by("mov", line))
                .any(|own| own.0 != other.0 && own.1 == other.1)
        })
    })
}

#[test]
fn a_hardened_lane_loads_both_copies_and_compares_them() {
    for (dispatcher, compares) in [("single", false), ("paired", true), ("lockstep", true)] {
        for function in functions(&format!("{dispatcher}::common::load_state::")) {
            assert_eq!(compares_copies(&function), compares, "{}", function.name);
        }
    }
}

#[test]
fn map_reads_of_a_hardened_lane_load_both_copies_and_compare_them() {
    for path in [
        "map::hashed::find",
        "map::quick::find_number",
        "map::quick::find_string",
    ] {
        for (role, compares) in [("Single", false), ("Paired", true)] {
            let name = format!("{path}::<pasc_vm::memory::role::{role}>");
            // Each crate that uses it may have a version of its own.
            let mut versions = functions(&name);
            versions.retain(|function| function.name.ends_with(&name));
            assert!(!versions.is_empty(), "{name}");
            for version in versions {
                assert_eq!(compares_copies(&version), compares, "{name}");
            }
        }
    }
}
