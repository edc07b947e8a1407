//! Traces and outputs as JSON Lines.
//!
//! A line is a message, `{"at": 5, "from": "p1", "to": "p2", "type": "T", "body": {…}}`, a timer that
//! fires, `{"at": 5, "timer": "t", "key": 7}`, the start, `{"start": true}`, or the bytes of a frame
//! that is none of these, `{"at": 5, "frame": "00ff"}`. What a line leaves out is what it would be
//! anyway: the time of the line before, the process itself, the next ordinal, incarnation 0, the
//! sender's next number, the CRC that matches. A field that is left out gets its default. Lines without
//! anything in them are passed over.
//!
//! A [`Codec`] writes a line only if it reads it back as the same record; so nothing is lost.

mod usual;
mod values;

pub use values::fits_if_open;

use crate::bytes::window::MAX_JSON_BYTES;
use crate::convert::{Context, Origin};
use crate::json::{self, Style};
use crate::line::{Object, Time, find_message, record_name};
use crate::near::did_you_mean;
use crate::numbers;
use crate::phrase;
use crate::phrase::{Phrase, setting};
use crate::plan::Rules;
use crate::record::{Record, Whose};
use crate::unusable::brief;
use pasc_vm::Program;
use pasc_vm::frame::{self, Frame, Header};
use pasc_vm::program::marks::Marks;
use pasc_vm::program::{HandlerKind, TimerId};
use pasc_vm::timer::{self, Order, Setting};
use pasc_vm::types::TypeId;
use serde_json::{Map, Value as Json};
use smallvec::SmallVec;
use std::collections::HashMap;
use std::fmt::Write;
use std::io::{self, BufRead, ErrorKind, Read};
use usual::{Envelope, UsualLine};
use values::{encode, encode_open};

/// The longest line in bytes.
const MAX_LINE_BYTES: u64 = MAX_JSON_BYTES as u64;

/// The keys of a line that holds a message.
const KEYS: [&str; 9] = [
    "at",
    "from",
    "to",
    "type",
    "body",
    "ordinal",
    "incarnation",
    "number",
    "record_crc",
];
/// The keys of a line that fires a timer.
const TIMER_KEYS: [&str; 6] = ["at", "to", "timer", "key", "ordinal", "record_crc"];
/// The keys of a line that starts the program.
const START_KEYS: [&str; 5] = ["at", "to", "start", "ordinal", "record_crc"];
/// The keys of a line that holds bytes.
const FRAME_KEYS: [&str; 4] = ["at", "frame", "ordinal", "record_crc"];

/// The ordinal of the start that a run gives to a program that has a handler for it.
pub const START_ORDINAL: u64 = 1;

/// Whether the program has a handler for its start.
pub fn starts(program: &Program) -> bool {
    program
        .handlers
        .iter()
        .any(|handler| handler.kind == HandlerKind::Start)
}

/// The ordinal of the first record, unless its line says otherwise: a start may come before it.
pub fn first_ordinal(program: &Program) -> u64 {
    START_ORDINAL + u64::from(starts(program))
}

/// Reads or writes the lines of one trace, in order.
pub struct Codec<'p> {
    whose: Whose<'p>,
    /// The last record's ordinal.
    ordinal: u64,
    /// The last record's time.
    pub time: Time,
    /// The last number of each sender.
    numbers: HashMap<SmallVec<u8, 16>, u64, foldhash::fast::RandomState>,
    /// The messages that are marked as `open`.
    open: Vec<TypeId>,
    /// Room for the body of a line.
    body: Vec<u8>,
}

/// The sender of a message, and the message's number among those of the sender.
type Sent<'o> = Option<(&'o str, u64)>;

/// What a line says.
struct Line<'o> {
    record: Record,
    time: Time,
    /// Nothing for a line that holds bytes.
    sent: Sent<'o>,
}

impl<'p> Codec<'p> {
    /// A codec before its first line.
    pub fn new(whose: Whose<'p>) -> Codec<'p> {
        Codec {
            whose,
            ordinal: first_ordinal(whose.program) - 1,
            time: Time::default(),
            numbers: HashMap::default(),
            open: Marks::of(whose.program)
                .open
                .iter()
                .filter_map(|name| find_message(whose.program, name))
                .collect(),
            body: Vec::new(),
        }
    }

    /// Whether the program has values that must be read from their text.
    pub fn needs_text(&self) -> bool {
        let types = &self.whose.program.types;
        let mut all = (0..).map_while(|id| types.get(TypeId(id)));
        !self.open.is_empty() || all.any(|ty| json::is_decimal(types, ty))
    }

    /// The record of a line, nothing for an empty one. The error is a sentence; the line then has
    /// no influence on the next.
    pub fn read(&mut self, line: &[u8]) -> Result<Option<Record>, Phrase> {
        if line.trim_ascii().is_empty() {
            return Ok(None);
        }
        let mut record = Record::default();
        if self.read_message(line, None, &mut record).is_some() {
            record.seal();
            return Ok(Some(record));
        }
        let json = crate::notation::parse::bytes(line, encoding_rs::UTF_8)
            .map_err(|error| error.in_line())?;
        self.take(&object_of(json, Some(line))?, None).map(Some)
    }

    /// Like [`Codec::read`], for a line that is already parsed.
    pub fn read_json(&mut self, json: Json) -> Result<Record, Phrase> {
        self.take(&object_of(json, None)?, None)
    }

    /// Like [`Codec::read`], but only for a [`UsualLine`], and into a record that the caller has.
    pub fn read_message(
        &mut self,
        line: &[u8],
        rules: Option<&Rules>,
        record: &mut Record,
    ) -> Option<()> {
        let program = self.whose.program;
        let mut envelope = Envelope::default();
        let usual = UsualLine {
            program,
            open: &self.open,
            rules,
            envelope: &mut envelope,
            body: &mut self.body,
        };
        usual.read(line)?;
        let time = match envelope.time {
            None => self.time,
            Some(json) if json.starts_with('"') => {
                self.time.then(serde_json::from_str(json).ok()?).ok()?
            }
            Some(json) => Time::of_number(numbers::unsigned(json)?),
        };
        let sender = envelope.sender.as_deref()?;
        let ordinal = envelope.ordinal.unwrap_or(self.next_ordinal());
        let last_number = self.numbers.get_mut(sender);
        let header = Header {
            fingerprint: program.types.fingerprint(envelope.message?),
            incarnation: envelope.incarnation.unwrap_or(0),
            number: envelope
                .number
                .unwrap_or(last_number.as_ref().map_or(1, |last| last.wrapping_add(1))),
            sender,
            destination: envelope
                .destination
                .as_deref()
                .unwrap_or(self.whose.own.as_bytes()),
        };
        let filled = record.fill(ordinal, time.micros, &header, &self.body);
        filled.ok().filter(|()| time.micros <= crate::MAX_TIME)?;
        match last_number {
            Some(last) => *last = header.number,
            None => {
                _ = self
                    .numbers
                    .insert(SmallVec::from(header.sender), header.number)
            }
        }
        self.ordinal = ordinal;
        self.time = time;
        Some(())
    }

    /// `rules` has the options for open messages.
    pub fn take(&mut self, object: &Object, rules: Option<&Rules>) -> Result<Record, Phrase> {
        let line = self.parse(object, rules)?;
        self.note(&line);
        Ok(line.record)
    }

    /// The line of a record, with a newline.
    pub fn write(&mut self, record: &Record) -> String {
        let named = self.message_line(record);
        if let Some(text) = named.or_else(|| self.event_line(record))
            && let Ok(object) =
                json::parse(&text).and_then(|json| object_of(json, Some(text.as_bytes())))
            && let Ok(line) = self.parse(&object, None)
            && line.record == *record
        {
            self.note(&line);
            return text.clone();
        }
        let mut text = self.line_start(record);
        let _ = write!(text, "\"frame\": \"{}\"", json::hex(&record.frame));
        self.end_line(record, &mut text);
        self.ordinal = record.ordinal;
        self.go_on_at(record.time);
        text
    }

    /// The next line has this time if it names none.
    pub(crate) fn go_on_at(&mut self, time: u64) {
        self.time.micros = time;
    }

    fn note(&mut self, line: &Line) {
        self.ordinal = line.record.ordinal;
        self.time = line.time;
        if let Some((sender, number)) = line.sent {
            match self.numbers.get_mut(sender.as_bytes()) {
                Some(last) => *last = number,
                None => drop(
                    self.numbers
                        .insert(SmallVec::from(sender.as_bytes()), number),
                ),
            }
        }
    }

    fn next_ordinal(&self) -> u64 {
        self.ordinal.wrapping_add(1)
    }

    fn next_number(&self, sender: &str) -> u64 {
        self.numbers
            .get(sender.as_bytes())
            .copied()
            .unwrap_or(0)
            .wrapping_add(1)
    }

    fn parse<'o>(&self, object: &'o Object, rules: Option<&Rules>) -> Result<Line<'o>, Phrase> {
        let kinds: [(&str, &[&str]); 3] = [
            ("frame", &FRAME_KEYS),
            ("timer", &TIMER_KEYS),
            ("start", &START_KEYS),
        ];
        let kind = kinds.iter().find(|kind| object.has(kind.0));
        let keys = kind.map_or(&KEYS[..], |kind| kind.1);
        if let Some(unknown) = object.keys().find(|key| !keys.contains(key)) {
            let hint = did_you_mean(unknown, keys.iter().copied());
            return Err(format!("unknown key `{}`{hint}", brief(unknown)).into());
        }
        if kind.is_some()
            && let Some(to) = object.text("to")?
            && to != self.whose.own
        {
            let to = brief(to);
            let own = self.whose.own;
            return Err(phrase!(
                "this input is for `{to}`, but the process is `{own}`; {} changes that",
                setting("self", &to)
            ));
        }
        let ordinal = object.number("ordinal")?.unwrap_or(self.next_ordinal());
        let time = object.time(self.time)?;
        let (frame, sent) = match object.text("frame")? {
            Some(digits) => {
                let bytes =
                    json::unhex(digits).ok_or("`frame` needs an even number of digits 0-9, a-f")?;
                (bytes, None)
            }
            None if kind.is_none() => self.parse_message(object, rules)?,
            None if object.has("timer") => (self.parse_timer(object)?, None),
            None => match object.json("start") {
                Some(Json::Bool(true)) => (timer::start_input().to_vec(), None),
                _ => return Err("`start` must be `true`".into()),
            },
        };
        let mut record = Record::new(ordinal, time.micros, frame);
        if let Some(crc) = object.number("record_crc")? {
            record.crc = u32::try_from(crc).map_err(|_| "`record_crc` must fit in 32 bits")?;
        }
        let record = record.in_time()?;
        Ok(Line { record, time, sent })
    }

    /// The firing of a timer, which names the timer and its key alone.
    fn parse_timer(&self, object: &Object) -> Result<Vec<u8>, String> {
        let program = self.whose.program;
        let name = object.text("timer")?.unwrap_or("");
        let names = || program.timers.iter().map(|timer| timer.name.as_str());
        let Some(index) = names().position(|known| known == name) else {
            let hint = did_you_mean(name, names());
            return Err(format!("the program has no timer `{}`{hint}", brief(name)));
        };
        let key_type = program.timers[index].key;
        let key = match (has_key(program, key_type), object.json("key")) {
            (true, None) => return Err("the key `key` is missing".to_owned()),
            (false, Some(_)) => return Err(format!("the timer `{name}` has no key")),
            (true, Some(_)) => encode(program, key_type, object, "key")?,
            (false, None) => Vec::new(),
        };
        let order = Order {
            timer: TimerId(index as u32),
            now: Setting::NONE,
            before: Setting::NONE,
        };
        Ok(order.to_bytes(&key))
    }

    /// The line of a record that fires a timer or starts the program.
    fn event_line(&self, record: &Record) -> Option<String> {
        let program = self.whose.program;
        let mut out = self.line_start(record);
        if record.frame == timer::start_input() {
            out.push_str("\"start\": true");
        } else {
            let (order, key) = Order::parse(&record.frame).ok()?;
            let schema = program.timers.get(order.timer.0 as usize)?;
            out.push_str("\"timer\": ");
            json::quote(&schema.name, &mut out);
            if has_key(program, schema.key) {
                out.push_str(", \"key\": ");
                json::write_body(Style::Plain, &program.types, schema.key, key, &mut out)?;
            }
        }
        self.end_line(record, &mut out);
        Some(out)
    }

    fn parse_message<'o>(
        &self,
        object: &'o Object,
        rules: Option<&Rules>,
    ) -> Result<(Vec<u8>, Sent<'o>), Phrase> {
        let program = self.whose.program;
        let missing = |key: &str| format!("the key `{key}` is missing");
        let sender = object.text("from")?.ok_or_else(|| missing("from"))?;
        let destination = object.text("to")?.unwrap_or(self.whose.own);
        let name = object.text("type")?.ok_or_else(|| missing("type"))?;
        let types = &program.types;
        let message = find_message(program, name).ok_or_else(|| {
            let names: Vec<String> = program
                .declared_messages()
                .map(|record| types.name(record))
                .collect();
            let hint = did_you_mean(name, names.iter().map(String::as_str));
            format!("the program has no message `{}`{hint}", brief(name))
        })?;
        let body = if self.open.contains(&message) {
            encode_open(program, rules, message, object)?
        } else {
            encode(program, message, object, "body")?
        };
        let number = object
            .number("number")?
            .unwrap_or_else(|| self.next_number(sender));
        let header = Header {
            fingerprint: types.fingerprint(message),
            incarnation: object.number("incarnation")?.unwrap_or(0),
            number,
            sender: sender.as_bytes(),
            destination: destination.as_bytes(),
        };
        Ok((frame::build(&header, &body)?, Some((sender, number))))
    }

    /// The line of a record that holds a message of the program.
    fn message_line(&self, record: &Record) -> Option<String> {
        let frame = Frame::parse(&record.frame).ok()?;
        let mut out = self.line_start(record);
        out.push_str("\"from\": ");
        json::quote(frame.sender, &mut out);
        if frame.destination != self.whose.own {
            out.push_str(", \"to\": ");
            json::quote(frame.destination, &mut out);
        }
        if frame.incarnation != 0 {
            let _ = write!(out, ", \"incarnation\": {}", frame.incarnation);
        }
        if frame.number != self.next_number(frame.sender) {
            let _ = write!(out, ", \"number\": {}", frame.number);
        }
        out.push_str(", ");
        // In an open message, a duration needs its unit.
        let is_open = self
            .open
            .iter()
            .any(|open| self.whose.program.types.fingerprint(*open) == frame.fingerprint);
        let style = if is_open {
            Style::Snapshot
        } else {
            Style::Plain
        };
        write_message(self.whose, &frame, style, &mut out)?;
        self.end_line(record, &mut out);
        Some(out)
    }

    fn line_start(&self, record: &Record) -> String {
        let mut out = "{".to_owned();
        if record.time != self.time.micros {
            let _ = write!(out, "\"at\": {}, ", record.time);
        }
        if record.ordinal != self.next_ordinal() {
            let _ = write!(out, "\"ordinal\": {}, ", record.ordinal);
        }
        out
    }

    fn end_line(&self, record: &Record, out: &mut String) {
        if !record.is_intact() {
            let _ = write!(out, ", \"record_crc\": {}", record.crc);
        }
        out.push_str("}\n");
    }
}

pub fn object_of(json: Json, text: Option<&[u8]>) -> Result<Object<'_>, String> {
    let Json::Object(keys) = json else {
        return Err("expected a JSON object, {…}".to_owned());
    };
    Ok(Object {
        fields: keys,
        written: text.and_then(|text| str::from_utf8(text).ok()),
    })
}

/// Whether a file starts with a line of a trace, and not with another system's record.
pub fn is_trace(path: &std::path::Path) -> bool {
    let first = std::fs::File::open(path).ok().and_then(|file| {
        crate::Objects::new("")
            .read(&mut io::BufReader::new(file))
            .ok()?
    });
    first
        .and_then(|json| object_of(json, None).ok())
        .is_some_and(|object| resembles_line(&object))
}

/// Whether an object has all the keys that a line of a trace needs, and no unknown one.
pub fn is_input(line: &Map<String, Json>) -> bool {
    let fits = |needed: &[&str], known: &[&str]| {
        needed.iter().all(|key| line.contains_key(*key))
            && line.keys().all(|key| known.contains(&key.as_str()))
    };
    fits(&["from", "type"], &KEYS)
        || fits(&["timer"], &TIMER_KEYS)
        || fits(&["start"], &START_KEYS)
        || fits(&["frame"], &FRAME_KEYS)
}

/// Whether an object has the keys of a line of a trace, even if one of them is missing or misspelt.
pub fn resembles_line(object: &Object) -> bool {
    let kinds = [&KEYS[..], &TIMER_KEYS, &START_KEYS, &FRAME_KEYS];
    let is_known = |key: &&str| kinds.iter().any(|keys| keys.contains(key));
    let known = object.keys().filter(is_known).count();
    let unknown = object.keys().count() - known;
    unknown == 0 || unknown == 1 && (object.has("body") || object.has("timer"))
}

/// The `body` of an expected output as [`output_line`] writes it, with its defaults. `None` if the object is not a
/// message of the program.
pub fn complete_body(program: &Program, output: &Json) -> Option<String> {
    let message = find_message(program, output.get("type")?.as_str()?)?;
    let empty = Json::Object(Map::new());
    let written = output.get("body").unwrap_or(&empty);
    let bytes = json::read::encode(
        &Context::of(program, Origin::Expected),
        message,
        written,
        "body",
    )
    .ok()?;
    let mut body = String::new();
    json::write_body(Style::Plain, &program.types, message, &bytes, &mut body)?;
    Some(body)
}

/// Whether timers with keys of this type are one for each key.
fn has_key(program: &Program, key: TypeId) -> bool {
    !program.types.is_in_place(key) || program.types.width(key) > 0
}

/// Appends type and body of a message of the program.
fn write_message(whose: Whose, frame: &Frame, style: Style, out: &mut String) -> Option<()> {
    let program = whose.program;
    let record = program.message_record(program.find_fingerprint(frame.fingerprint)?)?;
    out.push_str("\"type\": ");
    json::quote(record_name(program, record)?, out);
    out.push_str(", \"body\": ");
    json::write_body(style, &program.types, record, frame.body, out)
}

/// Like [`receiver`], for a line that is already parsed.
pub fn receiver_of(json: &Json, processes: &[Whose]) -> Result<usize, String> {
    if processes.len() == 1 {
        return Ok(0);
    }
    let Some(to) = json.get("to").and_then(Json::as_str) else {
        return Ok(0);
    };
    let names = || processes.iter().map(|process| process.own);
    names().position(|own| own == to).ok_or_else(|| {
        let known = names().collect::<Vec<_>>().join(", ");
        let hint = did_you_mean(to, names());
        format!(
            "there is no process `{}`; there are {known}{hint}",
            brief(to)
        )
    })
}

/// The line of a frame that the process sent, with a newline; `sender` says whether it tells from
/// whom.
pub fn output_line(whose: Whose, bytes: &[u8], sender: bool) -> String {
    output_line_as(Style::Plain, whose, bytes, sender)
}

/// The same in any style. Only a plain line has the frame's checksum, which one new output would change for all later ones.
pub fn output_line_as(style: Style, whose: Whose, bytes: &[u8], sender: bool) -> String {
    let mut line = String::with_capacity(2 * bytes.len());
    match Frame::parse(bytes) {
        Ok(frame) => push_output_line(style, whose, &frame, bytes, sender, &mut line),
        Err(_) => push_raw_line(bytes, &mut line),
    }
    line
}

fn push_output_line(
    style: Style,
    whose: Whose,
    frame: &Frame,
    bytes: &[u8],
    sender: bool,
    out: &mut String,
) {
    let start = out.len();
    out.push('{');
    if sender {
        out.push_str("\"from\": ");
        json::quote(frame.sender, out);
        out.push_str(", ");
    }
    out.push_str("\"to\": ");
    json::quote(frame.destination, out);
    out.push_str(", ");
    if write_message(whose, frame, style, out).is_none() {
        out.truncate(start);
        return push_raw_line(bytes, out);
    }
    if matches!(style, Style::Plain) {
        out.push_str(", \"crc\": ");
        numbers::append_int(frame.crc.into(), out);
    }
    out.push_str("}\n");
}

fn push_raw_line(bytes: &[u8], out: &mut String) {
    out.extend(["{\"frame\": \"", &json::hex(bytes), "\"}\n"]);
}

/// The next line without its newline; `None` at the end of the input.
pub fn read_line(input: &mut impl BufRead) -> io::Result<Option<Vec<u8>>> {
    let mut line = Vec::new();
    if input
        .by_ref()
        .take(MAX_LINE_BYTES)
        .read_until(b'\n', &mut line)?
        == 0
    {
        return Ok(None);
    }
    if line.last() == Some(&b'\n') {
        line.pop();
    } else if line.len() as u64 == MAX_LINE_BYTES {
        let text = format!("the line is longer than {MAX_LINE_BYTES} bytes");
        return Err(io::Error::new(ErrorKind::InvalidData, text));
    }
    Ok(Some(line))
}
