//! Explains one input: which handler ran, its source lines, what it changed and what it sent.

use super::MAX_LINES;
use crate::run::input::PresentInput;
use crate::{debug, message, state};
use pasc_console::exit::Failed;
use pasc_host::timers::Timers;
use pasc_job::run::machine::{Process, ended};
use pasc_job::schedule::Schedule;
use pasc_traces::literal::{error_text, literal, text};
use pasc_traces::spelling::times;
use pasc_traces::{Record, brief};
use pasc_vm::error::{Refusal, RuntimeError};
use pasc_vm::extension::observer::{self, Observed};
use pasc_vm::frame::Frame;
use pasc_vm::natives::Native;
use pasc_vm::process::{Failure, Handled};
use pasc_vm::program::{HandlerId, HandlerKind};
use pasc_vm::{Program, Value};
use std::collections::BTreeMap;

enum Outcome {
    Done(HandlerId, Vec<Vec<u8>>),
    Unhandled,
    Refused(Refusal),
    Failed(Box<RuntimeError>),
}

/// What was seen while an input ran.
pub(super) struct Explanation {
    before: Value,
    observed: Observed,
    outcome: Outcome,
}

impl Explanation {
    /// Runs an input. There is no explanation after a trap.
    pub(super) fn record<'m>(
        machine: &'m mut Process,
        record: &Record,
        explanation: &mut Option<Explanation>,
    ) -> Result<Handled<'m>, Failure> {
        let before = machine.vm.state()?;
        let (handled, observed) = observer::collect(move || {
            let machine = machine;
            machine.run(record)
        });
        let outcome = match &handled {
            Ok(Handled::Done { handler, outputs }) => {
                Outcome::Done(*handler, outputs.into_iter().map(<[u8]>::to_vec).collect())
            }
            Ok(Handled::Unhandled(_)) => Outcome::Unhandled,
            Ok(Handled::Refused(refusal)) => Outcome::Refused(*refusal),
            Err(Failure::Error(error)) => Outcome::Failed(error.clone()),
            Err(_) => return handled,
        };
        *explanation = Some(Explanation {
            before,
            observed,
            outcome,
        });
        handled
    }

    pub(super) fn text<'p>(
        &self,
        schedule: &Schedule,
        machine: &mut Process<'p>,
    ) -> Result<String, Failed> {
        let program = schedule.whose().program;
        let mut out = format!(
            "{}: {}\ninput {}, at ",
            schedule.place_without_time(),
            schedule.input_text(),
            schedule.counts.inputs
        );
        times::write_for_people(schedule.input.record.time.cast_signed(), &mut out);
        out.push('\n');
        if let Outcome::Refused(refusal) = self.outcome {
            return Ok(out
                + &format!(
                    "no handler ran, because the input was refused: {} {refusal}\n",
                    refusal.code()
                ));
        }
        let start = self.add_handlers(program, schedule, &mut out);
        section("lines that ran", self.lines(program, start), &mut out);
        section(
            "debug",
            debug::lines(&self.observed.values, false),
            &mut out,
        );
        match &self.outcome {
            Outcome::Done(_, outputs) => {
                let after = machine
                    .vm
                    .state()
                    .map_err(|failure| ended(&schedule.place(), &failure))?;
                let changes = state::changes(program, [&self.before, &after]);
                section_or_nothing(
                    "changed",
                    changes.iter().map(ToString::to_string).collect(),
                    &mut out,
                );
                section_or_nothing(
                    "sent",
                    outputs
                        .iter()
                        .filter_map(|bytes| sent(program, bytes))
                        .collect(),
                    &mut out,
                );
                if let (Ok(Some(name)), _) = observer::collect(|| machine.violated_invariant()) {
                    out += &format!("afterwards, the invariant \"{name}\" does not hold\n");
                }
            }
            Outcome::Failed(error) => out += &format!("{}\n", error_text(error)),
            _ => {}
        }
        Ok(out)
    }

    /// Names the handler that ran, and those before it. Returns where it starts in the source.
    fn add_handlers(&self, program: &Program, schedule: &Schedule, out: &mut String) -> u32 {
        let kind: Option<HandlerKind> = schedule.handler_kind();
        let candidates = (0..)
            .zip(&program.handlers)
            .filter(|(_, handler)| Some(handler.kind) == kind);
        let candidates = Vec::from_iter(candidates.map(|(index, handler)| {
            let start = program
                .debug
                .span_at(handler.body.start.0)
                .map_or(0, |(start, _)| start);
            (HandlerId(index), start)
        }));
        let chosen = candidates
            .iter()
            .position(|(id, start)| match self.outcome {
                Outcome::Done(handler, _) => handler == *id,
                _ => self.observed.reached.contains_key(start),
            });
        // An error in a guard says itself where it happened.
        if chosen.is_none() && matches!(self.outcome, Outcome::Failed(_)) {
            return 0;
        }
        let (skipped, rest) = candidates.split_at(chosen.unwrap_or(candidates.len()));
        section(
            "skipped, because the guard is false",
            skipped
                .iter()
                .map(|(_, start)| source_line(program, *start))
                .collect(),
            out,
        );
        match rest.first() {
            Some((_, start)) => section("handler", vec![source_line(program, *start)], out),
            None if skipped.is_empty() => {
                *out += &format!(
                    "no handler ran, because the program has no `on {}`\n",
                    schedule.input_name()
                )
            }
            None => *out += "no handler ran, because no guard holds\n",
        }
        rest.first().map_or(0, |(_, start)| *start)
    }

    /// In the order of the source, from the handler on.
    fn lines(&self, program: &Program, handler_start: u32) -> Vec<String> {
        if !program.calls(Native::Reach) && !matches!(self.outcome, Outcome::Unhandled) {
            return vec!["unknown; run the source instead of a built program".to_owned()];
        }
        let debug = &program.debug;
        let mut lines = BTreeMap::new();
        for (&offset, &count) in &self.observed.reached {
            let (first, most) = lines
                .entry((debug.file_at(offset), debug.line_and_column(offset).0))
                .or_insert((offset, 0));
            *first = offset.max(*first);
            *most = count.max(*most);
        }
        let mut lines = Vec::from_iter(lines.into_values());
        lines.sort_by_key(|(offset, _)| (*offset < handler_start, *offset));
        let text = |(offset, count)| match count {
            1 => source_line(program, offset),
            _ => format!("{}  ({count} times)", source_line(program, offset)),
        };
        lines.into_iter().map(text).collect()
    }
}

fn source_line(program: &Program, offset: u32) -> String {
    let debug = &program.debug;
    let line = debug.line_and_column(offset).0;
    format!(
        "{}:{line}: {}",
        debug.file_at(offset),
        brief(debug.line_at(offset).trim())
    )
}

/// A timer order is no message: it shows among the changes.
fn sent(program: &Program, bytes: &[u8]) -> Option<String> {
    let frame = Frame::parse(bytes)
        .ok()
        .filter(|_| !Timers::is_order(bytes))?;
    let (ty, value) = message::decode(program, bytes)?;
    Some(format!(
        "{} to {}",
        brief(&literal(&program.types, ty, &value)),
        text(frame.destination)
    ))
}

fn section_or_nothing(title: &str, lines: Vec<String>, out: &mut String) {
    if lines.is_empty() {
        out.extend([title, " nothing\n"]);
    }
    section(title, lines, out);
}

fn section(title: &str, lines: Vec<String>, out: &mut String) {
    if !lines.is_empty() {
        out.extend([title, ":\n"]);
    }
    out.extend(
        lines
            .iter()
            .take(MAX_LINES)
            .flat_map(|line| ["  ", line, "\n"]),
    );
    if lines.len() > MAX_LINES {
        *out += &format!("  … and {} more\n", lines.len() - MAX_LINES);
    }
}
