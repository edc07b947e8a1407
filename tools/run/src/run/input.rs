//! Names the present input of a run: where it comes from, and what it says.

use crate::run::inspect::Selector;
use crate::snapshots::expected::{Cause, Kind};
use crate::{message, state};
use pasc_console::exit::Failed;
use pasc_job::run::machine::{Machines, ended};
use pasc_job::schedule::Schedule;
use pasc_traces::json::{self, Style};
use pasc_traces::literal::{literal, text};
use pasc_traces::spelling::times::write_for_people;
use pasc_traces::{brief, shown};
use pasc_vm::frame::Frame;
use pasc_vm::program::{HandlerKind, TimerId};
use pasc_vm::timer::{Order, start_input};
use pasc_vm::types::TypeId;
use pasc_vm::wire;
use std::fmt::Write;
use std::path::Path;

/// A snapshot names a longer input without its body, which the trace has.
const MAX_BODY_BYTES: usize = 1000;
const USUAL_LINE_BYTES: usize = 256;

enum Content<'f> {
    Start,
    End,
    /// With its encoded key.
    Timer(TimerId, &'f [u8]),
    Message(Frame<'f>, TypeId),
    /// Damaged, or of another program.
    Unknown,
}

fn content<'s>(schedule: &'s Schedule) -> Content<'s> {
    let program = schedule.whose().program;
    let bytes = &schedule.input.record.frame;
    let message = || {
        let frame = Frame::parse(bytes).ok()?;
        Some(Content::Message(
            frame,
            program.message_record(program.find_fingerprint(frame.fingerprint)?)?,
        ))
    };
    match Order::parse(bytes) {
        _ if *bytes == start_input() => Content::Start,
        _ if pasc_vm::end::is_end(program, bytes) => Content::End,
        Ok((order, key)) if (order.timer.0 as usize) < program.timers.len() => {
            Content::Timer(order.timer, key)
        }
        _ => message().unwrap_or(Content::Unknown),
    }
}

pub(super) trait PresentInput {
    /// Whether it is a timer or a message to `self` that an exact replay of the trace would not have.
    fn is_added(&self) -> bool;
    /// The handlers that could take the input.
    fn handler_kind(&self) -> Option<HandlerKind>;
    /// The type of the message, or the timer with its key.
    fn input_name(&self) -> String;
    /// The input as a test would write it.
    fn input_text(&self) -> String;
    /// The line of the input in a snapshot. It has no number, which an earlier input would change.
    fn input_line(&self) -> (Kind, String);
    /// Like [`Schedule::place`], for a text that gives the time itself.
    fn place_without_time(&self) -> String;
    /// Where several records share a line, only the number of an input tells them apart.
    fn cause(&self) -> Cause;
    /// A line selects its record, the timers that fire before it, and whatever follows from them.
    fn is_selected(&self, selector: &Selector) -> bool;
}

impl PresentInput for Schedule<'_> {
    fn is_added(&self) -> bool {
        !self.input.is_record
            && self.plan.timers.is_none()
            && !self.plan.reading.is_foreign()
            && matches!(content(self), Content::Timer(..) | Content::Message(..))
    }

    fn handler_kind(&self) -> Option<HandlerKind> {
        match content(self) {
            Content::End => self.whose().program.end_message().map(HandlerKind::Message),
            Content::Start => Some(HandlerKind::Start),
            Content::Timer(timer, _) => Some(HandlerKind::Timer(timer)),
            Content::Message(frame, _) => self
                .whose()
                .program
                .find_fingerprint(frame.fingerprint)
                .map(HandlerKind::Message),
            Content::Unknown => None,
        }
    }

    fn input_name(&self) -> String {
        let program = self.whose().program;
        match content(self) {
            Content::End => "end".to_owned(),
            Content::Start => "start".to_owned(),
            Content::Timer(timer, key) => {
                let timer = &program.timers[timer.0 as usize];
                let name = format!("{}{}", state::TIMER, timer.name);
                match wire::decode_value(&program.types, timer.key, key) {
                    Some(key) => state::timer_name(&name, &program.types, timer.key, &key),
                    None => name,
                }
            }
            Content::Message(_, record) => program.types.name(record),
            Content::Unknown => "an unknown or damaged message".to_owned(),
        }
    }

    fn input_text(&self) -> String {
        let program = self.whose().program;
        match (
            content(self),
            message::decode(program, &self.input.record.frame),
        ) {
            (Content::Message(frame, _), Some((ty, value))) => {
                format!(
                    "{} from {}",
                    brief(&literal(&program.types, ty, &value)),
                    text(frame.sender)
                )
            }
            _ => self.input_name(),
        }
    }

    fn input_line(&self) -> (Kind, String) {
        let whose = self.whose();
        let types = &whose.program.types;
        let kind = if self.input.is_record {
            Kind::Input
        } else {
            Kind::Event
        };
        let mut line = String::with_capacity(USUAL_LINE_BYTES);
        line.extend(["{\"", kind.key(), "\": {"]);
        let add_text = |key: &str, value: &str, line: &mut String| {
            line.extend(["\"", key, "\": "]);
            json::quote(value, line);
            line.push_str(", ");
        };
        let add_value = |key: &str, ty: TypeId, bytes: &[u8], line: &mut String| {
            let mut value = String::with_capacity(2 * bytes.len().min(MAX_BODY_BYTES));
            if bytes.len() <= MAX_BODY_BYTES
                && json::write_body(Style::Snapshot, types, ty, bytes, &mut value).is_some()
            {
                line.extend(["\"", key, "\": ", &value, ", "]);
            }
        };
        if self.input.fired_until.is_some() {
            let mut time = String::new();
            write_for_people(self.input.record.time.cast_signed(), &mut time);
            add_text("at", &time, &mut line);
        }
        if self.members.len() > 1 {
            add_text("to", whose.own, &mut line);
        }
        match content(self) {
            Content::End => line += "\"end\": true, ",
            Content::Start => line += "\"start\": true, ",
            Content::Timer(timer, key) => {
                let timer = &whose.program.timers[timer.0 as usize];
                add_text("timer", &timer.name, &mut line);
                if !key.is_empty() {
                    add_value("key", timer.key, key, &mut line);
                }
            }
            Content::Message(frame, record) => {
                add_text("from", frame.sender, &mut line);
                add_text("type", &types.name(record), &mut line);
                // A message from a process of the run is that process's output, or no output at all.
                if self.input.is_record {
                    add_value("body", record, frame.body, &mut line);
                }
            }
            Content::Unknown => {
                let _ = write!(line, "\"bytes\": {}, ", self.input.record.frame.len());
            }
        }
        line.truncate(line.len() - ", ".len());
        (kind, line + "}}")
    }

    fn place_without_time(&self) -> String {
        if self.is_ending() {
            return self.place();
        }
        let mut place = self.feed.place();
        if self.input.fired_until.is_some() {
            place += &format!(": {} it", self.preposition());
        }
        if self.members.len() > 1 {
            place.extend([": ", self.whose().own]);
        }
        place
    }

    fn cause(&self) -> Cause {
        let (file, line) = self.feed.position();
        let number = self.counts.inputs;
        if self.is_ending() {
            return Cause {
                place: self.place(),
                selector: "end".to_owned(),
            };
        }
        if self.shares_line {
            return Cause {
                place: format!("{} (input {number})", self.place()),
                selector: format!("input:{number}"),
            };
        }
        Cause {
            place: self.place(),
            selector: if self.plan.reading.files().nth(1).is_some() {
                format!("{file}:{line}")
            } else {
                line.to_string()
            },
        }
    }

    fn is_selected(&self, selector: &Selector) -> bool {
        let (file, line) = self.feed.position();
        match selector {
            Selector::Input(number) => self.counts.inputs == *number,
            Selector::End => self.is_ending(),
            Selector::Line(..) if self.is_ending() => false,
            Selector::Line(None, wanted) => {
                let first = self.plan.reading.files().next();
                line == *wanted && first.is_some_and(|first| file == shown(first, "stdin"))
            }
            Selector::Line(Some(name), wanted) => {
                line == *wanted && Path::new(&file).ends_with(name.trim_start_matches("./"))
            }
        }
    }
}

/// The lines of the final states in a snapshot.
pub(super) fn state_lines(schedule: &Schedule, machines: &mut Machines) -> Result<String, Failed> {
    let names_process = schedule.members.len() > 1;
    let mut lines = String::new();
    for (member, machine) in schedule.members.iter().zip(machines) {
        if !member.has_stopped {
            let values = machine
                .vm
                .state()
                .map_err(|failure| ended(member.whose.own, &failure))?;
            lines += &state::snapshot_lines(member.whose, &values, names_process);
        }
    }
    Ok(lines)
}
