//! Writes inputs that fit a program, as a starting point for somebody who has pasted one.

use pasc_traces::json;
use pasc_vm::program::HandlerKind;
use pasc_vm::types::{Type, TypeId, TypeTable};
use pasc_vm::{Program, Value};

/// The messages that have a handler.
pub(crate) fn handled_messages(program: &Program) -> Vec<TypeId> {
    let mut messages = Vec::new();
    for handler in &program.handlers {
        if let HandlerKind::Message(id) = handler.kind
            && let Some(message) = program.message_record(id)
            && program.end_message() != Some(id)
            && !messages.contains(&message)
        {
            messages.push(message);
        }
    }
    messages
}

/// A trace with every message that has a handler. Each occurs twice, so that a bit can flip in between.
pub(crate) fn trace(program: &Program) -> String {
    let messages = handled_messages(program);
    let types = &program.types;
    let mut trace = String::new();
    for number in [2, 3] {
        for &message in &messages {
            trace.push_str("{\"from\": \"ann\", \"type\": ");
            json::quote(&types.name(message), &mut trace);
            trace.push_str(", \"body\": ");
            json::write(types, message, &value(types, message, number), &mut trace);
            trace.push_str("}\n");
        }
    }
    trace
}

fn value(types: &TypeTable, ty: TypeId, number: i64) -> Value {
    let part = |ty: &TypeId| value(types, *ty, number);
    match types.get(ty) {
        Some(Type::Int) => Value::Int(number),
        Some(Type::Text) => Value::Text("hello".to_owned()),
        Some(Type::Bytes) => Value::Bytes(b"hello".to_vec()),
        Some(Type::Address) => Value::Address("bob".to_owned()),
        Some(Type::Record { fields, .. }) => {
            Value::Record(fields.iter().map(|field| part(&field.ty)).collect())
        }
        Some(Type::Tuple { elements }) => Value::Tuple(elements.iter().map(part).collect()),
        Some(Type::Enum { variants, .. }) => {
            Value::Variant(0, variants[0].fields.iter().map(part).collect())
        }
        _ => Value::empty(types, ty),
    }
}
