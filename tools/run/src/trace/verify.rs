//! `pasc trace verify`: whether the records of a trace are ones that the program can take.
//!
//! Nothing is run. Looked at are the CRCs, the order of ordinals and times, and that every frame is a
//! message of the program for this process whose body decodes, or a timer or start.

use pasc_console::exit::{Code, Failed};
use pasc_console::output::Standard;
use pasc_console::progress::Progress;
use pasc_console::report::{count, say};
use pasc_job::describe::doubts::Policy;
use pasc_job::read::feed::{Reading, Records};
use pasc_traces::{Problem, Record, Whose, shown};
use pasc_vm::frame::Frame;
use pasc_vm::timer::{self, Order};
use pasc_vm::wire;

/// The most findings that are reported one by one.
const MAX_FINDINGS: u64 = 100;

/// What was found so far.
struct Findings {
    out: Standard,
    json: bool,
    number: u64,
}

impl Findings {
    /// For a text that starts with its place.
    fn report_text(&mut self, text: &str) -> Result<(), Failed> {
        let (place, problem) = text.split_once(": ").unwrap_or(("", text));
        self.report(place, problem)
    }

    fn report(&mut self, place: &str, problem: &str) -> Result<(), Failed> {
        self.number += 1;
        if self.number > MAX_FINDINGS {
            return Ok(());
        }
        if self.json {
            let line = serde_json::json!({"place": place, "problem": problem});
            return self.out.write(format!("{line}\n").as_bytes());
        }
        say(format!("error: {place}: {problem}"));
        Ok(())
    }
}

/// Reads files to their end. A doubt that is not allowed is a problem too.
pub fn verify(
    whose: Whose,
    reading: &Reading,
    policy: &Policy,
    json: bool,
) -> Result<Code, Failed> {
    let mut reader = Records::open(reading, whose)?;
    let mut findings = Findings {
        out: Standard::new(),
        json,
        number: 0,
    };
    let mut progress = Progress::of("record");
    let mut records = 0;
    let mut last: Option<(u64, u64)> = None;
    loop {
        let read = reader.read();
        for doubt in reader.doubts.drain(..) {
            if policy.allows(&doubt) {
                say(format!("warning: {}", doubt.text()));
            } else {
                findings.report_text(doubt.text().plain())?;
            }
        }
        match read {
            Ok(None) => break,
            Ok(Some(record)) => {
                records += 1;
                progress.step();
                if let Some(problem) = problem(whose, &record, last) {
                    findings.report(&reader.feed().place(), &problem)?;
                }
                last = Some((record.ordinal, record.time));
            }
            Err(Problem::Malformed(doubt)) => findings.report_text(doubt.text().plain())?,
            Err(problem) => return Err(problem.into()),
        }
    }
    drop(progress);
    findings.out.flush()?;
    let name = Vec::from_iter(reading.files().map(|file| shown(file, "stdin"))).join(", ");
    let records = count(records, "record");
    if findings.number == 0 {
        say(format!("{name}: {records}, no problems"));
        return Ok(Code::Done);
    }
    let found = count(findings.number as usize, "problem");
    Err(Failed::new(
        Code::Found,
        format!("{name}: {found} in {records}"),
    ))
}

/// What is wrong with a record that follows one with this ordinal and time.
fn problem(whose: Whose, record: &Record, last: Option<(u64, u64)>) -> Option<String> {
    if !record.is_intact() {
        return Some("the CRC of the record does not match".to_owned());
    }
    if let Some((ordinal, time)) = last {
        if record.ordinal <= ordinal {
            let now = record.ordinal;
            return Some(format!(
                "the ordinal {now} must be greater than the one before, {ordinal}"
            ));
        }
        if record.time < time {
            let now = record.time;
            return Some(format!("the time goes backwards, from {time} to {now}"));
        }
    }
    let program = whose.program;
    if record.frame == timer::start_input() {
        return None;
    }
    if record.frame.starts_with(&timer::MAGIC) {
        let Ok((order, key)) = Order::parse(&record.frame) else {
            return Some("the timer record is damaged".to_owned());
        };
        let timer = program.timers.get(order.timer.0 as usize);
        let key = timer.and_then(|timer| wire::decode_value(&program.types, timer.key, key));
        return key
            .is_none()
            .then(|| "the program has no such timer, or its key has another type".to_owned());
    }
    let frame = match Frame::parse(&record.frame) {
        Ok(frame) => frame,
        Err(refusal) => return Some(format!("{}: {refusal}", refusal.code())),
    };
    if frame.destination != whose.own {
        let (to, own) = (frame.destination, whose.own);
        return Some(format!(
            "the message is for `{to}`, but the process is `{own}`; `--self {to}` changes that"
        ));
    }
    let message = program.find_fingerprint(frame.fingerprint);
    let Some(record) = message.and_then(|message| program.message_record(message)) else {
        return Some("the program has no such message".to_owned());
    };
    wire::decode_value(&program.types, record, frame.body)
        .is_none()
        .then(|| format!("the body is not a valid {}", program.types.name(record)))
}
