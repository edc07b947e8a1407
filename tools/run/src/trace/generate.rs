//! `pasc trace generate --random`: random messages of the types that a program handles.
//!
//! The same program, seed and options give the same trace.

use super::writer::Writer;
use pasc_console::exit::{Code, Failed};
use pasc_job::read::Form;
use pasc_traces::near::did_you_mean;
use pasc_traces::random::{Random, Values};
use pasc_traces::{MAX_TIME, Record, Whose, jsonl};
use pasc_vm::frame::MAX_ADDRESS_BYTES;
use pasc_vm::program::{HandlerKind, MessageId, Program};
use pasc_vm::types::TypeId;

use std::path::Path;

/// Describes a trace of random messages.
pub struct Generator<'a> {
    /// The number of messages.
    pub count: u64,
    /// The names of their types; empty for all that have a handler.
    pub messages: &'a [String],
    /// The addresses of their senders; empty for p1, p2 and p3.
    pub senders: &'a [String],
    /// The average time between two messages.
    pub every_us: u64,
    /// The seed.
    pub seed: u64,
}

impl Generator<'_> {
    /// Writes the trace.
    pub fn write(&self, whose: Whose, output: &Path) -> Result<Code, Failed> {
        let Whose { program, own } = whose;
        let messages = messages(program, self.messages)?;
        let senders = senders(self.senders)?;
        let mut writer = Writer::create(output, whose, Form::Jsonl)?;
        let mut random = Random(self.seed);
        let mut numbers = vec![0; senders.len()];
        let first = jsonl::first_ordinal(program);
        let mut time = 0u64;
        for index in 0..self.count {
            let sender = random.below(senders.len() as u64) as usize;
            let message = messages[random.below(messages.len() as u64) as usize];
            let record = program.message_record(message).unwrap_or(TypeId(u32::MAX));
            let values = Values {
                types: &program.types,
                addresses: &senders,
            };
            let value = values.of(record, &mut random);
            numbers[sender] += 1;
            let frame = crate::message::encode(
                program,
                (record, &value),
                [&senders[sender], own],
                numbers[sender],
            )
            .map_err(|problem| {
                Failed::usage(format!("{}: {problem}", program.message_name(message)))
            })?;
            let step = random.below(self.every_us.saturating_mul(2).saturating_add(1));
            time = time.saturating_add(step).min(MAX_TIME);
            writer.write(&Record::new(first + index, time, frame))?;
            if writer.is_closed() {
                return Ok(Code::Done);
            }
        }
        writer.finish_and_report(output)
    }
}

/// The messages that were asked for, or all that have a handler.
pub(crate) fn messages(program: &Program, wanted: &[String]) -> Result<Vec<MessageId>, Failed> {
    let has_handler = |id: MessageId| {
        program
            .handlers
            .iter()
            .any(|handler| handler.kind == HandlerKind::Message(id))
    };
    let all = (0..program.messages.len() as u32).map(MessageId);
    let all = all.filter(|id| program.end_message() != Some(*id));
    let handled: Vec<MessageId> = all.filter(|id| has_handler(*id)).collect();
    if handled.is_empty() {
        let text = format!("the program `{}` handles no messages", program.name);
        return Err(Failed::usage(text));
    }
    if wanted.is_empty() {
        return Ok(handled);
    }
    let names: Vec<String> = handled.iter().map(|id| program.message_name(*id)).collect();
    let find = |name: &String| {
        let found = names.iter().position(|known| known == name);
        found.map(|index| handled[index]).ok_or_else(|| {
            let hint = did_you_mean(name, names.iter().map(String::as_str));
            let known = names.join(", ");
            Failed::usage(format!(
                "the program does not handle `{name}`, only {known}{hint}"
            ))
        })
    };
    wanted.iter().map(find).collect()
}

pub(crate) fn senders(given: &[String]) -> Result<Vec<String>, Failed> {
    if given.is_empty() {
        return Ok(["p1", "p2", "p3"].map(str::to_owned).to_vec());
    }
    match given
        .iter()
        .find(|sender| !(1..=MAX_ADDRESS_BYTES).contains(&sender.len()))
    {
        None => Ok(given.to_vec()),
        Some(wrong) => Err(Failed::usage(format!(
            "`{wrong}` cannot be an address: addresses have 1 to {MAX_ADDRESS_BYTES} bytes"
        ))),
    }
}
