//! A listing never passes for code that can behave differently.

use crate::{changes, compile, content, example, file_of, moved_to_end, replaced};
use pasc_vm::Program;
use pasc_vm::instructions::{Instruction, Kind, OperandValue, ROWS, Word};
use pasc_vm::natives::Native;

/// The first bit and the size of a slot of an instruction word.
fn bits(slot: &str) -> (u32, u32) {
    match slot {
        "A" => (8, 8),
        "B" => (16, 8),
        "C" => (24, 8),
        "D" => (32, 8),
        "E" => (40, 8),
        "N" => (16, 16),
        "T" => (48, 16),
        "W" => (40, 24),
        _ => (32, 32),
    }
}

fn with_slot(word: u64, slot: &str, change: impl Fn(u64) -> u64) -> u64 {
    let (shift, size) = bits(slot);
    let mask = (1 << size) - 1;
    word & !(mask << shift) | (change(word >> shift & mask) & mask) << shift
}

/// The last instruction that computed a register's value, without its result's register.
fn last_write(before: &[(u32, Instruction)], register: u8) -> Option<u64> {
    let writes = |(_, instruction): &(u32, Instruction)| {
        let first = instruction.operands().first().copied();
        first.is_some_and(|operand| operand.name == "dst") && instruction.encode().a().0 == register
    };
    let index = before.iter().rposition(writes)?;
    match before[index].1 {
        Instruction::Move { src, .. } => last_write(&before[..index], src.0),
        instruction => Some(with_slot(instruction.encode().0, "A", |_| 0)),
    }
}

/// Words that differ from an instruction in one operand that matters, or by two swapped registers.
fn mutants(code: &[(u32, Instruction)], index: usize) -> Vec<u64> {
    let instruction = code[index].1;
    let word = instruction.encode().0;
    let row = ROWS
        .iter()
        .find(|row| row.opcode == instruction.opcode())
        .unwrap();
    let reads = match instruction {
        Instruction::Native { which, .. } => {
            Native::from_number(which.0).unwrap().arguments().len()
        }
        _ => usize::MAX,
    };
    // Two registers can hold the same value.
    let differ =
        |left: u8, right: u8| last_write(&code[..index], left) != last_write(&code[..index], right);
    let mut registers = Vec::new();
    let mut mutants = Vec::new();
    for (operand, (_, _, slot)) in instruction.operands().into_iter().zip(row.operands) {
        match operand.value {
            OperandValue::Reg(register) if operand.name != "dst" && registers.len() < reads => {
                registers.push((*slot, register.0));
                if differ(register.0, register.0 ^ 1) {
                    mutants.push(with_slot(word, slot, |register| register ^ 1));
                }
            }
            OperandValue::Reg(_) | OperandValue::Count(_) => {}
            OperandValue::Target(target) => {
                let ends = code
                    .iter()
                    .filter(|line| line.1.opcode().kind() == Kind::End);
                let starts = ends.map(|line| line.0 + 2);
                let other = starts
                    .filter(|start| *start != target.0)
                    .min_by_key(|start| start.abs_diff(target.0));
                mutants.extend(other.map(|start| with_slot(word, slot, |_| start.into())));
            }
            _ => mutants.push(with_slot(word, slot, |value| value + 1)),
        }
    }
    if let [(first, left), (second, right), ..] = registers[..]
        && differ(left, right)
    {
        let half = with_slot(word, first, |_| right.into());
        mutants.push(with_slot(half, second, |_| left.into()));
    }
    mutants
}

/// Changes the operands of every `step`th instruction, one at a time. Returns how many programs it tried.
fn assert_mutants_show(whole: &Program, step: usize) -> usize {
    let code = Vec::from_iter(whole.instructions());
    let mut tried = 0;
    for handler in &whole.handlers {
        // Without the source and the other handlers, a listing is quick to make and has less that could differ.
        let mut program = whole.clone();
        program.handlers = vec![handler.clone()];
        program.debug.source_text.clear();
        let before = file_of(&program);
        for (index, (position, instruction)) in code.iter().enumerate().step_by(step) {
            if program.handler_at(*position).is_none() {
                continue;
            }
            for mutant in mutants(&code, index) {
                program.code[*position as usize] = mutant;
                let changed = Instruction::decode(Word(mutant));
                assert!(
                    before != file_of(&program),
                    "{instruction:?} at {position} became {changed:?}"
                );
                tried += 1;
            }
            program.code[*position as usize] = instruction.encode().0;
        }
    }
    tried
}

#[test]
fn a_changed_operand_shows_in_the_ledger() {
    assert!(assert_mutants_show(&compile(&example("ledger")), 7) > 100);
}

#[test]
fn a_changed_operand_shows_in_loops_and_enums() {
    let program = compile(&content("tests/released/notes.pasc"));
    assert!(assert_mutants_show(&program, 3) > 80);
}

#[track_caller]
fn assert_differ(before: &str, after: &str) {
    let file = file_of(&compile(before));
    assert!(changes(&file, after).is_some(), "{after}");
}

#[test]
fn the_order_of_the_handlers_for_one_message_shows() {
    let source = example("ledger");
    assert_differ(&source, &moved_to_end(&source, "on Capture(m) when"));
}

/// No edit here changes a statement, so the source lines of the listing cannot reveal it.
#[test]
fn a_changed_declaration_shows() {
    let source = "
        record Local { a: int, b: int }
        record Packet big_endian { small: u8 list<u16>, large: u8 list<u32> }
        enum Side { Left, Right }
        const first: list<int> = [1, 2]
        const name: text = \"a ; b\"
        message Go { n: int, packet: Packet }
        message Done { n: int, data: bytes, name: text }
        fn walk(local: Local, side: Side) -> int { if local.a > 0 and side == Side.Left { walk(Local { a: 0, b: 1 }, side) } else { local.b } }
        on Go(m) { reply Done { n: walk(Local { a: m.n, b: first[m.n] }, Side.Right), data: m.packet.pack(), name } }";
    for (old, new) in [
        ("a: int, b: int", "b: int, a: int"),
        ("Left, Right", "Right, Left"),
        (
            "list<u16>, large: u8 list<u32>",
            "list<u32>, large: u8 list<u16>",
        ),
        ("[1, 2]", "[1, 3]"),
        ("a ; b", "a  ; b"),
    ] {
        assert_differ(source, &replaced(source, old, new));
    }
}
