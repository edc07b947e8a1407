//! Formats 6 to 9 of program files. A program gets the earliest format that has its features, so a stored program keeps its bytes.

use crate::program::Program;
use crate::program::features::Feature;
use crate::program::instructions::Opcode;
use crate::program::marks::Marks;
use crate::program::natives::Native;
use crate::program::packing::Form;

/// The latest version for a program that uses only what 0.1.4 has.
const FORMAT_9: u32 = 9;
/// The latest version for a program that uses only what 0.1.3 has.
const FORMAT_8: u32 = 8;
/// The latest version for a program that uses only what 0.1.2 has. That release must refuse all others; for example, it would mistake the
/// mark of an open message for a mailbox.
const FORMAT_7: u32 = 7;
/// A program without prebuilt constants, migrations or messages in `assert` keeps this version. The members of a service write
/// their program into their state, so members of different releases must write the same bytes.
const FORMAT_6: u32 = 6;

/// `None` if the program needs the latest format.
pub(crate) fn earliest_format(program: &Program) -> Option<u32> {
    if is_after_format_9(program) {
        None
    } else if is_after_format_8(program) {
        Some(FORMAT_9)
    } else if is_after_format_7(program) {
        Some(FORMAT_8)
    } else if is_after_format_6(program) {
        Some(FORMAT_7)
    } else {
        Some(FORMAT_6)
    }
}

fn is_after_format_9(program: &Program) -> bool {
    let marks = Marks::of(program);
    let mut natives = program
        .native_calls()
        .filter_map(|(_, id)| Native::from_number(id.0));
    marks.quotes_dates
        || marks.quotes_by_default
        || program.has(Feature::ComparesPrefixes)
        || program.has(Feature::GrowsInBulk)
        || natives.any(Native::is_after_format_9)
}

fn is_after_format_8(program: &Program) -> bool {
    let on_decimals = Opcode::MulDecimal..=Opcode::RoundDecimal;
    let mut instructions = program.instructions();
    program.has(Feature::AppendsInAttempts)
        || program.calls(Native::DecimalIsSmall)
        || program.calls(Native::DecimalCarry)
        || instructions.any(|(_, instruction)| on_decimals.contains(&instruction.opcode()))
}

fn is_after_format_7(program: &Program) -> bool {
    let marks = Marks::of(program);
    let is_newer = |opcode| {
        (Opcode::AddFloat..=Opcode::RoundDecimal).contains(&opcode)
            || matches!(opcode, Opcode::ListBorrow | Opcode::ListArrange)
    };
    let mut opcodes = program
        .instructions()
        .map(|(_, instruction)| instruction.opcode());
    let mut natives = program
        .native_calls()
        .filter_map(|(_, id)| Native::from_number(id.0));
    let mut parts = program.packings.iter().flat_map(|packing| &packing.parts);
    !marks.open.is_empty()
        || marks.quotes_decimals
        || opcodes.any(is_newer)
        || natives.any(Native::is_after_format_7)
        || parts.any(|part| matches!(part.form, Form::Int(number) if number.is_float()))
}

fn is_after_format_6(program: &Program) -> bool {
    program.calls(Native::FailWith)
        || program.prebuilt().next().is_some()
        || program.migrations_record().is_some()
}
