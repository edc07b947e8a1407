//! Describes a difference in the words of the source.

use crate::compare::comparison::Step;
use crate::compare::values::{Mismatch, shorten};
use crate::compare::verdict::HEADLINE;
use pasc_vm::frame::Frame;
use pasc_vm::process::Outputs;
use pasc_vm::program::{HandlerId, HandlerKind};
use pasc_vm::timer::{self, Order};
use pasc_vm::{Program, wire};
use std::fmt::Write;

/// The most differences that a report shows.
const MAX_MISMATCHES: usize = 4;

const ADVICE: &str = "this is a bug in pasc, not in your program; please report it. Until it is fixed, \
                      build and run the program with `--no-optimise`";

/// The report for a step.
pub(crate) fn text(step: &str, found: &[Mismatch]) -> String {
    let mut text = format!("{HEADLINE}\n   = in {step}");
    // Writing to a String cannot fail.
    for Mismatch { subject, texts } in found.iter().take(MAX_MISMATCHES) {
        let [optimised, unoptimised] = texts;
        let _ = write!(
            text,
            "\n   = {subject}\n         optimised: {optimised}\n       unoptimised: {unoptimised}"
        );
    }
    if found.len() > MAX_MISMATCHES {
        let _ = write!(text, "\n   = and {} more", found.len() - MAX_MISMATCHES);
    }
    format!("{text}\n   = {ADVICE}")
}

/// What the builds were asked to do.
pub(crate) fn step(program: &Program, step: Step) -> String {
    let frame = match step {
        Step::Input(input) => input.frame,
        Step::Probe(id) => {
            return match program.handlers.get(id.0 as usize) {
                Some(it) if it.kind == HandlerKind::Invariant => {
                    format!("the invariant \"{}\"", it.name)
                }
                _ => "an expression of the test".to_owned(),
            };
        }
    };
    if frame == timer::start_input() {
        return "`on start`".to_owned();
    }
    if pasc_vm::end::is_end(program, frame) {
        return "`on end`".to_owned();
    }
    if let Some((timer, _)) = order(program, frame) {
        return format!("the handler of {}", shorten(&timer));
    }
    match message(program, frame) {
        Some((text, frame)) => format!("handling {} from {:?}", shorten(&text), frame.sender),
        None => "handling a message of another version".to_owned(),
    }
}

/// A handler by its name and its position among those for the same event.
pub(crate) fn handler(program: &Program, id: HandlerId) -> String {
    let handlers = program.handlers.get(..=id.0 as usize).unwrap_or_default();
    let Some(last) = handlers.last() else {
        return "a handler".to_owned();
    };
    let number = handlers.iter().filter(|it| it.kind == last.kind).count();
    format!("handler {number} for `{}`", last.name)
}

/// The first output that differs.
pub(crate) fn outputs(program: &Program, outputs: [&[u8]; 2]) -> Option<Mismatch> {
    if outputs[0] == outputs[1] {
        return None;
    }
    let pairs = Outputs::new(outputs[0]).zip(Outputs::new(outputs[1]));
    let index = pairs.take_while(|(left, right)| left == right).count();
    let texts = outputs.map(|bytes| match Outputs::new(bytes).nth(index) {
        Some(bytes) => output(program, bytes),
        None => "nothing".to_owned(),
    });
    Some(Mismatch::cut(format!("output {}", index + 1), texts))
}

fn output(program: &Program, bytes: &[u8]) -> String {
    match (order(program, bytes), message(program, bytes)) {
        (Some((timer, order)), _) if order.cancels() => format!("cancel {timer}"),
        (Some((timer, order)), _) => format!("set {timer} for {}us", order.now.deadline),
        (_, Some((text, frame))) => format!("{text} to {:?}", frame.destination),
        _ => format!("b\"{}\"", bytes.escape_ascii()),
    }
}

fn message<'b>(program: &Program, bytes: &'b [u8]) -> Option<(String, Frame<'b>)> {
    let frame = Frame::parse(bytes).ok()?;
    let record = program.message_record(program.find_fingerprint(frame.fingerprint)?)?;
    let value = wire::decode_value(&program.types, record, frame.body)?;
    Some((value.display(&program.types, record), frame))
}

/// The timer of an order, with its key.
fn order(program: &Program, bytes: &[u8]) -> Option<(String, Order)> {
    let (order, key) = Order::parse(bytes).ok()?;
    let timer = program.timers.get(order.timer.0 as usize)?;
    let mut text = format!("timer {}", timer.name);
    if !key.is_empty() {
        let key = wire::decode_value(&program.types, timer.key, key)?;
        text += &format!("({})", key.display(&program.types, timer.key));
    }
    Some((text, order))
}
