//! Runs the phases of a message under fault injection, where a fault can change which phase comes next.

use super::{Emission, Gate, ON, Phase, stepped};
use crate::base::error::Stop;
use crate::base::trap::Trap;
use crate::codec::input::Input;
use crate::seam::{Visit, Visitor, point, session};

pub(crate) type Method<B> = fn(&mut B, &Input, &mut Emission) -> Phase;

/// Runs the phases that `part` names. A fault can jump to any phase of the gate, inside the part or not.
pub(crate) fn drive<B: Gate>(
    gate: &mut B,
    methods: &[Method<B>],
    part: &[&str],
    input: &Input,
    out: &mut Emission,
) -> Phase {
    let mut frame = input.frame.to_vec();
    let mut input = *input;
    let mut phase = B::PHASES
        .iter()
        .take_while(|name| **name != part[0])
        .count();
    let end = phase + part.len();
    while phase != end {
        let Some((name, run)) = B::PHASES.get(phase).zip(methods.get(phase)) else {
            return Err(Trap::ControlFlow.into());
        };
        let shown = at_phase(name, gate, (&mut input, &mut frame), out);
        let given = Input {
            frame: &frame,
            ..input
        };
        let ended = shown.and_then(|()| run(gate, &given, out));
        if let Some(to) = session::take_jump() {
            phase = to as usize;
            continue;
        }
        if let Some(outcome) = ended? {
            return Ok(Some(outcome));
        }
        phase += 1;
    }
    ON
}

fn at_phase<B: Gate>(
    name: &'static str,
    gate: &mut B,
    (input, frame): (&mut Input, &mut [u8]),
    out: &mut Emission,
) -> Result<(), Stop> {
    point!(name, |v: &mut Visitor| {
        let (lanes, copies) = gate.parts_mut();
        stepped::visit_all(v, lanes, copies);
        out.visit(v);
        input.visit(v);
        v.local_slice("input.frame", frame);
    });
    Ok(())
}
