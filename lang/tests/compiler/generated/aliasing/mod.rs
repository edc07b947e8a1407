//! Programs that keep, move and change the same few values in every order. With copies elided they do the same as with
//! every value copied, and as the evaluator finds; they also leave no block of the state without an owner.

mod expressions;
mod statements;

use pasc_lang::SourceFile;
use pasc_vm::Program;
use pasc_vm::error::ErrorCode;
use pasc_vm::isa::{Instruction, Opcode, Word};
use pasc_vm::process::{Lockstep, Plain};

use super::data::values::{Event, V};
use super::{Seen, evaluated, machine, machine_with};
use crate::support::{Random, cases, program};
use expressions::Generator;

/// What elision must come to in at least one program of ten.
const INSTRUCTIONS: [Opcode; 9] = [
    Opcode::Seal,
    Opcode::Detach,
    Opcode::Adopt,
    Opcode::Hold,
    Opcode::AssignKept,
    Opcode::MapAdopt,
    Opcode::MapEntry,
    Opcode::ListExtend,
    Opcode::Append,
];

fn message(name: String, fields: &[(&str, usize)]) -> Event {
    let field = |(name, value): &(&str, usize)| (name.to_string(), V::Int(*value as i64));
    let (body, from) = (
        V::Record(fields.iter().map(field).collect()),
        "test".to_string(),
    );
    Event::Message { name, body, from }
}

/// Each handler runs a few times on a full state, with keys that are equal or not.
fn events(random: &mut Random) -> Vec<Event> {
    let handlers = (0..2 * statements::HANDLERS).flat_map(|turn| {
        let keys = [("a", random.below(3)), ("b", random.below(3))];
        let go = message(format!("Go{}", turn % statements::HANDLERS), &keys);
        [
            message("Clear".into(), &[]),
            message("Fill".into(), &[]),
            go,
            message("Dump".into(), &[]),
        ]
    });
    handlers.collect()
}

/// Whether the state grows when the same events come again, with all variables emptied in between.
fn leaks(program: &Program, events: &[Event]) -> bool {
    let mut machine = machine_with::<Plain>(program, &[]);
    let [first, second] = [(); 2].map(|()| {
        events.iter().for_each(|event| machine.event(event));
        machine.event(&message("Clear".into(), &[]));
        machine.process.memory().state_words
    });
    first != second
}

fn assert_same(found: &Seen, wanted: &Seen, context: &str) {
    for (number, (found, wanted)) in found.inputs.iter().zip(&wanted.inputs).enumerate() {
        assert_eq!(found, wanted, "input {number}, {context}");
    }
    assert_eq!(found, wanted, "{context}");
}

#[test]
fn elided_copies_make_no_difference() {
    let programs = cases(60, 3000);
    let (mut counts, mut skipped, mut failed, mut inputs) = ([0; INSTRUCTIONS.len()], 0, 0, 0);
    for seed in 1..=programs {
        // The evaluator knows no ordered maps.
        let is_ordered = seed % 2 == 0;
        let mut generator = Generator::new(seed, is_ordered);
        let source = SourceFile::new("aliasing.pasc", generator.program());
        let events = events(&mut generator.random);
        let context = format!("seed {seed}\n{}", source.text);
        let (elided, copied) = (
            program(&source),
            pasc_lang::compile_unoptimised(&source).unwrap().program,
        );
        for program in [&elided, &copied] {
            assert_eq!(pasc_vm::verify::verify(program), Ok(()), "{context}");
        }
        let wanted = machine::<Plain>(&copied, &events);
        let errors: Vec<_> = wanted
            .inputs
            .iter()
            .filter_map(|did| did.0.as_ref().err())
            .collect();
        if errors
            .iter()
            .any(|it| matches!(it, ErrorCode::OutOfFuel | ErrorCode::ArenaFull))
        {
            skipped += 1;
            continue;
        }
        (failed, inputs) = (failed + errors.len(), inputs + events.len() / 4);
        assert_same(&machine::<Lockstep>(&elided, &events), &wanted, &context);
        if !is_ordered
            && let Some((seen, ..)) = evaluated(&pasc_lang::parse(&source).program, &[], &events)
        {
            assert_same(&wanted, &seen, &context);
        }
        assert!(!leaks(&elided, &events), "{context}");
        for (count, opcode) in counts.iter_mut().zip(INSTRUCTIONS) {
            let mut code = elided
                .code
                .iter()
                .filter_map(|word| Instruction::decode(Word(*word)));
            *count += u32::from(code.any(|it| it.opcode() == opcode));
        }
    }
    assert!(skipped < programs / 10, "{skipped} programs reach a limit");
    assert!(failed < inputs / 2, "{failed} of {inputs} handlers fail");
    assert!(
        counts.iter().all(|count| *count > programs / 10),
        "{counts:?}"
    );
}
