//! A test in the language that says what the evaluator found.

use super::data::schema;
use super::data::values::{Event, Output, V};
use super::generator::Case;

/// Names and fields of all records and messages.
fn names() -> Vec<(String, Vec<String>)> {
    let all = schema::records().into_iter().chain(schema::messages());
    all.map(|(name, fields)| {
        let name = name.split('<').next().unwrap_or("").to_string();
        (
            name,
            fields
                .into_iter()
                .map(|field| field.0.to_string())
                .collect(),
        )
    })
    .collect()
}

/// A test of the language that says what the evaluator found.
pub(crate) fn derived(case: &Case, sent: &[Vec<Output>], state: &[(String, V)]) -> String {
    let names = names();
    let mut text = format!(
        "{}\ntest \"as evaluated\" with limit = 17, self = \"own\" {{\n",
        case.text
    );
    let literal = |name: &str, value: &V| match value.source(&names) {
        Some(_) if matches!(value, V::Record(fields) if fields.is_empty()) => name.to_string(),
        Some(text) => format!("{name} {}", &text[text.find('{').unwrap()..]),
        None => panic!("no literal"),
    };
    text += "    let wanted = 3\n    assert wanted == 3\n";
    for (event_number, (event, outputs)) in case.events.iter().zip(sent).enumerate() {
        text += &match event {
            Event::Start => "    start\n".to_string(),
            Event::Advance(by) => format!("    advance {by}us\n"),
            Event::Message { name, body, from } => {
                format!("    send {} from \"{from}\"\n", literal(name, body))
            }
        };
        let mut outputs = &outputs[..];
        if outputs.len() == 2 || event_number % 3 == 1 && !outputs.is_empty() {
            text += "    expect unordered {\n";
            for (to, name, value) in outputs.iter().rev() {
                text += &format!("        {} to \"{to}\"\n", literal(name, value));
            }
            text += "    }\n";
            outputs = &[];
        }
        for (to, name, value) in outputs {
            text += &match (event_number + name.len()) % 2 {
                0 => format!("    expect {} to \"{to}\"\n", literal(name, value)),
                _ => format!("    expect {}\n", literal(name, value)),
            };
        }
        text += "    expect nothing\n";
    }
    for (name, value) in state {
        text += &format!("    assert {name} == {}\n", value.source(&names).unwrap());
    }
    text + "}\n"
}
