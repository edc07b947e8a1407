//! Runs the phases of a message under fault injection, where a fault can change which phase comes next.

use super::{Emission, Gate, Outcome, stepped};
use crate::base::error::Stop;
use crate::base::trap::Trap;
use crate::codec::input::Input;
use crate::seam::{Visit, Visitor, point, session};

/// How a phase is called, and its name.
type PhaseOf<B> = (
    &'static str,
    fn(&mut B, &Input, &mut Emission) -> Result<Option<Outcome>, Stop>,
);

/// Takes a message through its phases. A fault can change which one comes next.
pub(crate) fn drive<B: Gate>(
    gate: &mut B,
    phases: &[PhaseOf<B>],
    input: &Input,
    out: &mut Emission,
) -> Result<Outcome, Stop> {
    let mut frame = input.frame.to_vec();
    let mut input = *input;
    let mut phase: u32 = 0;
    loop {
        let Some((name, run)) = phases.get(phase as usize) else {
            return Err(Trap::ControlFlow.into());
        };
        let shown = at_phase(name, gate, (&mut input, &mut frame), out);
        let given = Input {
            frame: &frame,
            ..input
        };
        let end = shown.and_then(|()| run(gate, &given, out));
        if let Some(to) = session::take_jump() {
            phase = to;
            continue;
        }
        match end? {
            Some(outcome) => return Ok(outcome),
            None => phase += 1,
        }
    }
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
