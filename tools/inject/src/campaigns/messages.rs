//! Message level: what happens to frames on their way between processes.
//!
//! Each frame of the workload is flipped bit by bit, cut at each length, and sent to another process:
//! the machine must refuse it, keep its state and go on as if it had not come. A frame that comes
//! twice, or is sent again later, must have the effect of a second delivery, which is what the
//! machine without hardening makes of it.

use crate::framework::outcome::Outcome;
use crate::injector::worker::{in_mode, on_worker};
use crate::report::MessageReport;
use crate::setup::error::CampaignError;
use crate::setup::settings::ModeName;
use crate::setup::workload::{Workload, WorkloadInput};
use pasc_vm_probed::frame::{self, Frame, Header};
use pasc_vm_probed::probe::{Check, Judged, Machine};
use pasc_vm_probed::process::{Input, Mode, Plain};

/// Damages every frame of a workload, in a machine without some checks.
pub fn run_messages(
    workload: &Workload,
    mode: ModeName,
    without: &[Check],
) -> Result<MessageReport, CampaignError> {
    on_worker(without, || in_mode!(mode, M => run_in::<M>(workload, mode)))
}

fn run_in<M: Mode>(workload: &Workload, mode: ModeName) -> Result<MessageReport, CampaignError> {
    let mut report = MessageReport::new("message", mode);
    let mut machine = workload.start::<M>()?;
    let mut reference = workload.start::<Plain>()?;
    let mut subject = workload.start::<M>()?;
    let mut doubled = workload.start::<Plain>()?;
    for (index, input) in workload.inputs.iter().enumerate() {
        if Frame::parse(&input.frame).is_ok() {
            report.steps += 1;
            report.locations += 8 * input.frame.len() as u64;
            for (damage, frame) in damaged(&input.frame) {
                subject.take_back(&machine, false);
                let outcome = refused(&mut subject, &machine, input, &frame);
                report.count(damage, outcome, |damage| at_input(index, damage));
            }
            let outcome = twice(
                workload,
                index,
                &machine,
                &reference,
                (&mut subject, &mut doubled),
            );
            report.count("duplicated", outcome, |damage| at_input(index, damage));
        }
        machine.handle(&input.input());
        reference.handle(&input.input());
        let outcome = late(workload, index, &machine, &reference)?;
        if let Some(outcome) = outcome {
            report.count("replayed", outcome, |damage| at_input(index, damage));
        }
    }
    Ok(report)
}

fn at_input(index: usize, damage: &str) -> String {
    format!("input {}: {damage}", index + 1)
}

/// The frame as it can arrive: flipped, cut, at the wrong process.
fn damaged(bytes: &[u8]) -> Vec<(&'static str, Vec<u8>)> {
    let mut all = Vec::new();
    for bit in 0..8 * bytes.len() {
        let mut frame = bytes.to_vec();
        frame[bit / 8] ^= 1 << (bit % 8);
        all.push(("flipped", frame));
    }
    for length in 0..bytes.len() {
        all.push(("truncated", bytes[..length].to_vec()));
    }
    if let Ok(frame) = Frame::parse(bytes) {
        let header = Header {
            fingerprint: frame.fingerprint,
            incarnation: frame.incarnation,
            number: frame.number,
            sender: frame.sender.as_bytes(),
            destination: b"elsewhere",
        };
        if let Ok(frame) = frame::build(&header, frame.body) {
            all.push(("misrouted", frame));
        }
    }
    all
}

/// The frame must be refused, and leave the machine as it was.
fn refused<M: Mode>(
    subject: &mut Machine<M>,
    before: &Machine<M>,
    input: &WorkloadInput,
    frame: &[u8],
) -> Outcome {
    let given = Input::new(input.ordinal, input.time, frame);
    match subject.handle(&given) {
        Judged::Refused(_) if subject.copies() == before.copies() => Outcome::Omitted,
        Judged::Trap(_) => Outcome::Trapped,
        _ => Outcome::Sdc,
    }
}

/// The frame comes twice in a row: as the machine without hardening takes it.
fn twice<M: Mode>(
    workload: &Workload,
    index: usize,
    before: &Machine<M>,
    reference: &Machine<Plain>,
    (subject, plain): (&mut Machine<M>, &mut Machine<Plain>),
) -> Outcome {
    subject.take_back(before, false);
    plain.take_back(reference, false);
    let input = &workload.inputs[index];
    let again = |ordinal| Input::new(ordinal, input.time, &input.frame);
    for ordinal in [input.ordinal, input.ordinal + 1] {
        let (own, right) = (
            subject.handle(&again(ordinal)),
            plain.handle(&again(ordinal)),
        );
        if own != right {
            return Outcome::Sdc;
        }
    }
    same_copies(subject, plain)
}

/// The first frame of the workload comes again after this input.
fn late<M: Mode>(
    workload: &Workload,
    index: usize,
    machine: &Machine<M>,
    reference: &Machine<Plain>,
) -> Result<Option<Outcome>, CampaignError> {
    let first = workload
        .inputs
        .iter()
        .find(|input| Frame::parse(&input.frame).is_ok());
    let Some(first) = first else {
        return Ok(None);
    };
    let last = &workload.inputs[index];
    let mut subject = workload.copy(machine)?;
    let mut plain = workload.copy(reference)?;
    let input = Input::new(last.ordinal + 1, last.time, &first.frame);
    let (own, right) = (subject.handle(&input), plain.handle(&input));
    Ok(Some(if own == right {
        same_copies(&subject, &plain)
    } else {
        Outcome::Sdc
    }))
}

fn same_copies<M: Mode>(subject: &Machine<M>, plain: &Machine<Plain>) -> Outcome {
    let right = plain.copies()[0];
    if subject.copies().iter().all(|copy| *copy == right) {
        Outcome::Masked
    } else {
        Outcome::Sdc
    }
}
