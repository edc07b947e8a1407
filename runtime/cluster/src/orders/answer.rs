//! Decodes a server's answers to an operator's command. `servers/paxos/orders.pasc` declares their messages.

use super::released;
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

/// The messages in which a server takes orders.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum Protocol {
    /// Up to `7fa589d`: the answers are texts, and a gateway cannot tell two runs of a command apart.
    Texts,
    /// `836a23e`: the answers are texts.
    TextsWithRuns,
    /// The answers are `OrderStatus`.
    Typed,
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
        _ => released::text_of(&name, &fields).map(released::status),
    }
}

/// `None` if the frame is no answer to a probe.
pub(super) fn protocol(program: &Program, frame: &[u8]) -> Option<Protocol> {
    let (name, fields) = decode(program, frame)?;
    match (name.as_str(), &fields[..]) {
        ("OrderProtocol", [Value::Int(1..)]) => Some(Protocol::Typed),
        _ => released::text_of(&name, &fields).map(released::protocol),
    }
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

    const RELEASED: &str = "message Outcome { result: text }
        message Confirmation { result: text }
        message Other { result: text }";

    fn program() -> Program {
        let folder = env!("CARGO_MANIFEST_DIR");
        let orders = std::fs::read_to_string(format!("{folder}/../../servers/paxos/orders.pasc"));
        let text = orders.expect("the module") + RELEASED;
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
    fn the_sentences_of_released_servers_keep_their_meaning() {
        let program = program();
        let read =
            |name, text: &str| status(&program, &frame(&program, name, &json!({"result": text})));
        for name in ["Outcome", "Confirmation"] {
            assert_eq!(read(name, "ok"), Some(Status::Done));
            for text in [
                "waiting for the leader",
                "waiting, because s4-paxos is not running",
            ] {
                assert_eq!(read(name, text), Some(Status::Pending(text.to_owned())));
            }
            for text in [
                "cannot remove member 2: at least two members must remain",
                "all members must run this release of pasc first",
                "at least one present participant must stay",
            ] {
                assert_eq!(read(name, text), Some(Status::Refused(text.to_owned())));
            }
        }
        assert_eq!(read("Other", "ok"), None);
    }

    #[test]
    fn the_answer_to_the_probe_shows_the_protocol() {
        let program = program();
        let numbers =
            |most: u32| json!({"result": format!("members have the numbers 1 to {most}")});
        for (name, body, expected) in [
            ("Outcome", numbers(9), Some(Protocol::Texts)),
            ("Outcome", numbers(64), Some(Protocol::TextsWithRuns)),
            (
                "OrderProtocol",
                json!({"version": 1}),
                Some(Protocol::Typed),
            ),
            (
                "OrderProtocol",
                json!({"version": 2}),
                Some(Protocol::Typed),
            ),
            ("Other", numbers(9), None),
        ] {
            assert_eq!(
                protocol(&program, &frame(&program, name, &body)),
                expected,
                "{name} {body}"
            );
        }
    }
}
