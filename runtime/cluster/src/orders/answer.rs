//! Decodes a server's answers to an operator's command. `servers/paxos/orders.pasc` declares their messages.

use pasc_vm::frame::Frame;
use pasc_vm::wire::decode_value;
use pasc_vm::{Program, Value};

/// What has become of an order. The texts are only for people.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) enum Status {
    Done,
    Pending(String),
    Refused(String),
}

/// `None` if the frame is no answer to an order.
pub(super) fn status(program: &Program, frame: &[u8]) -> Option<Status> {
    let (name, fields) = decode(program, frame)?;
    match (name.as_str(), &fields[..]) {
        ("OrderStatus", [Value::Variant(state, _), Value::Text(explanation)]) => match state {
            0 => Some(Status::Done),
            1 => Some(Status::Pending(explanation.clone())),
            2 => Some(Status::Refused(explanation.clone())),
            _ => None,
        },
        _ => None,
    }
}

/// Whether the frame is the expected answer to a probe.
pub(super) fn takes_orders(program: &Program, frame: &[u8]) -> bool {
    decode(program, frame).is_some_and(|(name, _)| name == "OrderProtocol")
}

/// The name and the fields of a message that the program declares.
fn decode(program: &Program, frame: &[u8]) -> Option<(String, Vec<Value>)> {
    let frame = Frame::parse(frame).ok()?;
    let record = program.message_record(program.find_fingerprint(frame.fingerprint)?)?;
    match decode_value(&program.types, record, frame.body)? {
        Value::Record(fields) => Some((program.types.name(record), fields)),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::remote::from_json;
    use serde_json::json;

    fn program() -> Program {
        let folder = env!("CARGO_MANIFEST_DIR");
        let orders = std::fs::read_to_string(format!("{folder}/../../servers/paxos/orders.pasc"));
        let text = orders.expect("the module") + "message Outcome { result: text }";
        let source = pasc_lang::SourceFile::new("main.pasc", text);
        pasc_lang::compile_once(&source, false).expect("a program")
    }

    fn frame(program: &Program, name: &str, body: &serde_json::Value) -> Vec<u8> {
        let message = super::super::to_json(name, body);
        from_json(program, ["server", "command"], &message).expect("a frame")
    }

    #[test]
    fn the_explanation_does_not_decide_a_status() {
        let program = program();
        for text in ["ok", "waiting for the leader", "cannot remove member 2", ""] {
            for (progress, expected) in [
                ("Done", Status::Done),
                ("Pending", Status::Pending(text.to_owned())),
                ("Refused", Status::Refused(text.to_owned())),
            ] {
                let body = json!({"progress": progress, "explanation": text});
                let answer = frame(&program, "OrderStatus", &body);
                assert_eq!(status(&program, &answer), Some(expected));
            }
        }
    }

    #[test]
    fn a_server_that_answers_the_probe_with_a_text_gets_no_order() {
        let program = program();
        let current = frame(&program, "OrderProtocol", &json!({"version": 2}));
        assert!(takes_orders(&program, &current));
        let old = frame(&program, "Outcome", &json!({"result": "ok"}));
        assert!(!takes_orders(&program, &old));
        assert_eq!(status(&program, &old), None);
    }
}
