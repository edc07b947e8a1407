//! Texts and bytes that change in place, and lists of them.

use super::*;

fn append(value: Reg, ty: TypeId) -> I {
    I::Append {
        place: R[0],
        value,
        ty,
    }
}

const PLACE: I = I::Place {
    dst: R[0],
    of: LABEL,
};

#[test]
fn only_text_and_bytes_grow_in_place() {
    let zero = constant(R[1], 0);
    accepted(&[PLACE, zero, append(R[1], id().text)]);
    refused_at_last(
        &[PLACE, zero, append(R[1], id().names)],
        "the type is neither text nor bytes",
    );
    let number = constant(R[1], 5);
    refused_at_last(
        &[PLACE, number, append(R[1], id().text)],
        "r1 is not of type text",
    );
    let place = I::Place { dst: R[0], of: N };
    refused_at_last(
        &[place, zero, append(R[1], id().text)],
        "r0 is not a place of a text",
    );
}

#[test]
fn a_string_that_grows_may_move() {
    let view = I::LoadState {
        dst: R[2],
        from: LABEL,
    };
    let zero = constant(R[1], 0);
    let length = I::BytesLen {
        dst: R[3],
        src: R[2],
    };
    refused_at_last(
        &[PLACE, view, zero, append(R[1], id().text), length],
        "r2 refers to memory that a write may have freed",
    );
    refused_at_last(
        &[PLACE, view, append(R[2], id().text)],
        "the value may be part of what the write frees",
    );
}

#[test]
fn text_loses_nothing_from_the_front() {
    let (place, count, ty) = (R[0], R[1], id().text);
    refused_at_last(
        &[PLACE, constant(R[1], 1), I::DropFront { place, count, ty }],
        "the type is not bytes",
    );
}

#[test]
fn only_lists_of_strings_are_joined() {
    let join = |separator, ty| I::ListJoin {
        dst: R[3],
        list: R[0],
        separator,
        ty,
    };
    let names = I::LoadState {
        dst: R[0],
        from: NAMES,
    };
    accepted(&[names, constant(R[1], 0), join(R[1], id().names)]);
    refused_at_last(
        &[names, constant(R[1], 5), join(R[1], id().names)],
        "r1 is not of type text",
    );
    refused_at_last(
        &[names, constant(R[1], 0), join(R[1], id().votes)],
        "the type is not a list",
    );
}
