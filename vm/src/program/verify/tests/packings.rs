//! Packed layouts.

use super::*;
use crate::program::packing::{Form, Length, Number, Packing, PackingId, Part};

const I32: Number = Number {
    bytes: 4,
    signed: true,
    little_endian: false,
};

fn part(offset: u32, form: Form) -> Part {
    let optional = false;
    Part {
        offset,
        optional,
        form,
    }
}

/// A program that packs a vote, with these packings.
fn packing(packings: Vec<Packing>) -> Program {
    let code = [
        new(Reg(0), 2),
        I::Pack {
            dst: Reg(1),
            value: Reg(0),
            packing: PackingId(0),
        },
        constant(Reg(2), 0),
        I::Unpack {
            dst: Reg(3),
            src: Reg(1),
            from: Reg(2),
            packing: PackingId(0),
        },
        load(Reg(4), Reg(3), 3),
        negate(Reg(5), Reg(4)),
    ];
    let mut program = body(&code);
    let types = &mut program.types;
    let bool = types.intern(Type::Bool);
    let vote = id().vote;
    let value = types.intern(Type::Option { value: vote });
    let elements = vec![value.unwrap(), id().int];
    let pair = types.intern(Type::Tuple { elements });
    assert!(bool.is_ok() && pair.is_ok());
    program.packings = packings;
    program
}

/// A vote as a number and a text.
fn vote(parts: [Part; 2]) -> Packing {
    let parts = parts.to_vec();
    let ty = id().vote;
    Packing { ty, parts }
}

#[test]
fn a_packing_fits_its_type() {
    let (number, text) = (Form::Int(I32), Form::Text(Length::Before(I32)));
    let good = packing(vec![vote([part(0, number), part(1, text)])]);
    assert_eq!(verify(&good), Ok(()));
    let none = Number { bytes: 0, ..I32 };
    let nine = Number { bytes: 9, ..I32 };
    let bad = [
        [part(0, text), part(1, text)],
        [part(0, number), part(1, number)],
        [part(0, number), part(2, text)],
        [part(0, number), part(1, Form::Bytes(Length::Rest))],
        [part(0, Form::Int(none)), part(1, text)],
        [part(0, Form::Int(nine)), part(1, text)],
        [part(0, number), part(1, Form::Text(Length::Before(nine)))],
        [part(0, Form::Bool), part(1, text)],
        // It refers to itself.
        [part(0, Form::Record(I32, PackingId(0))), part(1, text)],
        [
            part(0, Form::List(Length::Rest, PackingId(0))),
            part(1, text),
        ],
    ];
    for parts in bad {
        let found = verify(&packing(vec![vote(parts)])).expect_err("it is refused");
        assert_eq!(found.text, "a packed layout does not fit Vote", "{parts:?}");
    }
    let optional = Part {
        optional: true,
        ..part(0, text)
    };
    let found = verify(&packing(vec![vote([optional, part(1, text)])]));
    assert!(found.is_err(), "a number is no option");
}

#[test]
fn a_packing_is_of_the_record_that_is_packed() {
    let names = Packing {
        ty: id().names,
        parts: Vec::new(),
    };
    refused(
        &packing(vec![names]),
        1,
        "the packed layout is not that of a record",
    );
    refused(&packing(Vec::new()), 1, "bad operand `packing`");
    let text = part(0, Form::Text(Length::Rest));
    let mut program = packing(vec![vote([part(0, Form::Int(I32)), part(1, text.form)])]);
    program.packings[0].ty = id().int;
    assert!(verify(&program).is_err(), "an int has no second word");
}
