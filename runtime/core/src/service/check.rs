//! What keeps a program from being replicated, and which of its messages callers may send.

use pasc_host::control::Control;
use pasc_vm::Program;
use pasc_vm::instructions::{Instruction, Kind, Word};
use pasc_vm::natives::FIRST_EXTENSION;
use pasc_vm::program::marks::Marks;
use pasc_vm::program::{HandlerKind, MessageId};

/// The messages about copies of the state. The service declares them itself.
const COPYING: [&str; 5] = [
    "CopyState",
    "CopyWanted",
    "CopyVerdict",
    "CopyFailed",
    "Copied",
];

/// The messages that callers may send: those with a handler, unless they are internal or belong to the node or the service itself.
pub fn routes(program: &Program) -> Vec<MessageId> {
    let harmless = Control::of(program).harmless_inputs();
    let internal = Marks::of(program).internal;
    let is_route = |message: &MessageId| {
        let (name, kind) = (
            program.message_name(*message),
            HandlerKind::Message(*message),
        );
        program.handlers.iter().any(|handler| handler.kind == kind)
            && program.end_message() != Some(*message)
            && !is_reserved(&name)
            && !internal.contains(&name)
            && !harmless.contains(&fingerprint_of(program, *message))
    };
    let all = (0..program.messages.len() as u32).map(MessageId);
    all.filter(is_route).collect()
}

/// Whether the program sends this message to `self`, and to nobody else. Callers can send it only if it is exposed by name.
pub fn is_for_self(program: &Program, message: MessageId) -> bool {
    let sent = sent_messages(program);
    sent.contains(&(message, true)) && !sent.contains(&(message, false))
}

/// A reason why a program cannot be replicated.
#[derive(Debug, thiserror::Error)]
#[error("{file}:{line}: {reason}\n   | {source_line}")]
pub struct Refusal {
    file: String,
    line: u32,
    source_line: String,
    reason: Reason,
}

#[derive(Debug, thiserror::Error)]
enum Reason {
    #[error(
        "a replicated program cannot handle `{0}`: each node sends it for itself, so it would make the members differ"
    )]
    LocalInput(String),
    #[error("a replicated program cannot handle `{0}`: the service itself uses this name")]
    Reserved(String),
    #[error("a replicated program cannot handle `{0}`: a connection exists on one member only")]
    Connection(String),
    #[error(
        "a replicated program cannot call an extension, whose result may differ between members"
    )]
    Extension,
}

impl Refusal {
    fn new(program: &Program, position: u32, reason: Reason) -> Refusal {
        let debug = &program.debug;
        let offset = debug.span_at(position).map_or(0, |span| span.0);
        Refusal {
            file: debug.file_at(offset).to_owned(),
            line: debug.line_and_column(offset).0,
            source_line: debug.line_at(offset).trim().to_owned(),
            reason,
        }
    }
}

/// Why the members would not stay equal if they ran this program. It must have been compiled without the service's module.
pub fn refusals(program: &Program) -> Vec<Refusal> {
    let local: Vec<u64> = Control::of(program).local_inputs().collect();
    let has_port = ["Received", "Write"].map(|name| program.find_message(name).is_some());
    let mut refusals = Vec::new();
    for handler in &program.handlers {
        let HandlerKind::Message(message) = handler.kind else {
            continue;
        };
        let name = program.message_name(message);
        let reason = if fingerprint_of(program, message).is_some_and(|it| local.contains(&it)) {
            Reason::LocalInput(name)
        } else if is_reserved(&name) {
            Reason::Reserved(name)
        } else if name == "Received" && has_port == [true, true] {
            Reason::Connection(name)
        } else {
            continue;
        };
        refusals.push(Refusal::new(program, handler.body.start.0, reason));
    }
    for (position, instruction) in instructions(program) {
        if matches!(instruction, Instruction::Native { which, .. } if which.0 >= FIRST_EXTENSION) {
            refusals.push(Refusal::new(program, position, Reason::Extension));
        }
    }
    refusals
}

fn instructions(program: &Program) -> impl Iterator<Item = (u32, Instruction)> {
    let mut code = (0..).zip(&program.code);
    std::iter::from_fn(move || {
        let found =
            code.find_map(|(position, word)| Some((position, Instruction::decode(Word(*word))?)))?;
        // A signature follows, which may look like an instruction.
        if found.1.opcode().kind() == Kind::End {
            code.next();
        }
        Some(found)
    })
}

/// The message of each `send`, and whether the code shows that it goes to `self`.
pub fn sent_messages(program: &Program) -> Vec<(MessageId, bool)> {
    let (mut sent, mut holding_self) = (Vec::new(), Vec::new());
    for (_, instruction) in instructions(program) {
        let operands = instruction.operands();
        let written = operands
            .iter()
            .find(|it| it.name == "dst")
            .map(|it| it.value);
        let holds_self = |index: usize| holding_self.contains(&Some(operands[index].value));
        match instruction {
            Instruction::Send { message, .. } => sent.push((message, holds_self(0))),
            Instruction::SelfAddress { .. } => holding_self.push(written),
            Instruction::Move { .. } if holds_self(1) => holding_self.push(written),
            _ => holding_self.retain(|it| *it != written),
        }
    }
    sent
}

/// Whether a message belongs to the service itself.
pub fn is_reserved(name: &str) -> bool {
    let rest = name.strip_prefix("Pasc");
    COPYING.contains(&name) || rest.is_some_and(|rest| rest.starts_with(char::is_uppercase))
}

pub(crate) fn fingerprint_of(program: &Program, message: MessageId) -> Option<u64> {
    Some(program.types.fingerprint(program.message_record(message)?))
}
