//! What a write or a move leaves usable.

use super::*;
use crate::program::instructions::Count;

/// The last instruction is refused because of this register.
fn freed(code: &[I], register: u8) {
    let phrase = format!("r{register} refers to memory that a write may have freed");
    refused_at_last(code, &phrase);
}

fn place(dst: Reg, of: StateOffset) -> I {
    I::Place { dst, of }
}

fn length(src: Reg) -> I {
    I::BytesLen { dst: R[7], src }
}

/// Takes the label out of the state, into `dst`.
fn detach_label(dst: Reg, slot: u8) -> [I; 2] {
    let (slot, ty) = (Count(slot), id().text);
    let detach = I::Detach {
        dst,
        place: R[6],
        slot,
        ty,
    };
    [place(R[6], LABEL), detach]
}

#[test]
fn a_write_to_an_element_frees_neither_the_container_nor_its_keys() {
    let (map, key, ty) = (R[0], R[1], id().votes);
    let from = VOTES;
    let write = [
        I::LoadState { dst: map, from },
        constant(key, 0),
        I::MapAt {
            dst: R[2],
            map,
            key,
            ty,
        },
        load(R[3], R[2], 0),
        assign(R[2], key, id().text),
    ];
    accepted(&[&write[..], &[I::MapLen { dst: R[7], map }]].concat());
    freed(&[&write[..], &[length(R[3])]].concat(), 3);
}

#[test]
fn a_write_frees_what_lies_in_the_words_that_it_covers() {
    let value = StateOffset(VOTE.0 + 1);
    let view = I::LoadState {
        dst: R[0],
        from: value,
    };
    let write = [
        place(R[1], VOTE),
        new(R[2], 2),
        assign(R[1], R[2], id().vote),
    ];
    freed(&[&[view], &write[..], &[length(R[0])]].concat(), 0);
}

#[test]
fn a_detached_value_lasts_until_the_place_that_adopted_it_changes() {
    let (value, ty) = (StateOffset(VOTE.0 + 1), id().text);
    let adopt = I::Adopt {
        place: R[2],
        value: R[0],
        ty,
    };
    let detached = [detach_label(R[0], 0), detach_label(R[1], 1)].concat();
    let adopted = [&detached[..], &[place(R[2], value), adopt]].concat();
    let clear = [constant(R[3], 0), assign(R[2], R[3], ty)];
    accepted(&[&adopted[..], &[length(R[0])]].concat());
    accepted(&[&adopted[..], &clear, &[length(R[1])]].concat());
    freed(&[&adopted[..], &clear, &[length(R[0])]].concat(), 0);
}

#[test]
fn a_view_ends_when_its_value_is_detached() {
    let view = I::LoadState {
        dst: R[1],
        from: LABEL,
    };
    let code = [&[view], &detach_label(R[0], 0)[..], &[length(R[1])]];
    freed(&code.concat(), 1);
}

#[test]
fn the_message_is_not_detached() {
    let detach = I::Detach {
        dst: R[2],
        place: R[1],
        slot: Count(0),
        ty: id().text,
    };
    refused_at_last(
        &[I::Message { dst: R[0] }, field(R[1], R[0], 2), detach],
        "r1 is part of something that cannot be changed",
    );
}

#[test]
fn a_held_place_can_change_and_frees_what_it_adopted() {
    let ty = id().text;
    let hold = I::Hold {
        dst: R[1],
        value: R[0],
        ty,
    };
    let write = [hold, constant(R[2], 0), assign(R[1], R[2], ty)];
    let written = [&detach_label(R[0], 0)[..], &write].concat();
    accepted(&[&written[..], &[load(R[3], R[1], 0), length(R[3])]].concat());
    freed(&[&written[..], &[length(R[0])]].concat(), 0);
}

#[test]
fn a_sealed_record_with_a_view_is_read_only_and_ends_with_the_view() {
    let view = I::LoadState {
        dst: R[0],
        from: LABEL,
    };
    let seal = I::Seal {
        dst: R[2],
        src: R[1],
        ty: id().vote,
    };
    let sealed = [
        new(R[1], 2),
        view,
        store(R[1], 1, R[0]),
        seal,
        constant(R[3], 0),
    ];
    let then = |more: &[I]| [&sealed[..], more].concat();
    accepted(&then(&[load(R[4], R[2], 1), length(R[4])]));
    freed(&then(&[store(R[1], 0, R[3])]), 1);
    refused_at_last(
        &then(&[store(R[2], 0, R[3])]),
        "r2 is part of something that cannot be changed",
    );
    let write = assign(R[4], R[3], id().text);
    freed(&then(&[place(R[4], LABEL), write, load(R[4], R[2], 1)]), 2);
}

#[test]
fn only_new_words_are_sealed_or_kept() {
    let ty = id().vote;
    let seal = I::Seal {
        dst: R[1],
        src: R[0],
        ty,
    };
    let keep = I::AssignKept {
        place: R[0],
        value: R[0],
        ty,
    };
    for last in [seal, keep] {
        accepted(&[new(R[0], 2), last]);
        refused_at_last(
            &[place(R[0], VOTE), last],
            "r0 is not the address of new words",
        );
    }
}

/// Puts the label into a new list, whose place is in `r0`.
fn borrow_label() -> Vec<I> {
    vec![
        new(R[0], 1),
        I::LoadState {
            dst: R[1],
            from: LABEL,
        },
        borrow(R[0]),
    ]
}

fn borrow(place: Reg) -> I {
    I::ListBorrow {
        place,
        value: R[1],
        ty: id().names,
    }
}

fn seal_list() -> I {
    I::Seal {
        dst: R[2],
        src: R[0],
        ty: id().names,
    }
}

#[test]
fn a_borrowing_list_lasts_until_the_source_of_an_element_changes() {
    let sealed = [borrow_label(), vec![seal_list(), load(R[3], R[2], 0)]].concat();
    let write = [
        place(R[4], LABEL),
        constant(R[5], 0),
        assign(R[4], R[5], id().text),
    ];
    let read = [I::ListLen {
        dst: R[7],
        list: R[3],
    }];
    accepted(&[&sealed[..], &read].concat());
    freed(&[&sealed[..], &write, &read].concat(), 3);
    freed(&[&borrow_label()[..], &write, &[seal_list()]].concat(), 0);
}

#[test]
fn a_borrowing_list_is_neither_read_before_its_seal_nor_changed_after_it() {
    let after = |code: &[I]| [&borrow_label(), code].concat();
    let ty = id().names;
    refused_at_last(
        &after(&[
            load(R[3], R[0], 0),
            I::ListLen {
                dst: R[7],
                list: R[3],
            },
        ]),
        "r3 is not a list",
    );
    freed(&after(&[seal_list(), borrow(R[0])]), 0);
    refused_at_last(
        &after(&[seal_list(), I::ListArrange { place: R[2], ty }]),
        "r2 is not the place of a new list",
    );
    refused_at_last(
        &after(&[
            seal_list(),
            I::ListPush {
                place: R[2],
                value: R[1],
                ty,
            },
        ]),
        "r2 is part of something that cannot be changed",
    );
}

#[test]
fn no_other_list_borrows() {
    let label = I::LoadState {
        dst: R[1],
        from: LABEL,
    };
    let names = I::LoadState {
        dst: R[2],
        from: NAMES,
    };
    let phrase = "r0 is not the place of a new list";
    refused_at_last(&[label, place(R[0], NAMES), borrow(R[0])], phrase);
    refused_at_last(
        &[
            label,
            names,
            new(R[0], 1),
            store(R[0], 0, R[2]),
            borrow(R[0]),
        ],
        phrase,
    );
}
