//! Reads the values of `--param` and `--limit`.

use pasc_console::exit::Failed;
use pasc_traces::json;
use pasc_traces::near::did_you_mean;
use pasc_vm::limits::Limits;
use pasc_vm::program::decimal::is_decimal;
use pasc_vm::types::Type;
use pasc_vm::{Program, Value};

/// The values that were given, each read by the type of its parameter.
pub fn params(
    program: &Program,
    given: &[(String, String)],
) -> Result<Vec<(String, Value)>, Failed> {
    let read = |(name, text): &(String, String)| {
        let value = param(program, name, text)?;
        Ok((name.clone(), value))
    };
    given
        .iter()
        .map(read)
        .collect::<Result<_, String>>()
        .map_err(Failed::usage)
}

/// The option that sets what some people look for among the parameters.
fn option_for(name: &str) -> Option<String> {
    if Limits::default().set(name, 1).is_ok() {
        return Some(format!("--limit {name}=…"));
    }
    let option = match name {
        "self" => "--self ADDRESS",
        "mode" => "--mode NAME",
        "seed" => "--seed N",
        _ => return None,
    };
    Some(option.to_owned())
}

fn param(program: &Program, name: &str, text: &str) -> Result<Value, String> {
    let names = || program.params.iter().map(|param| param.name.as_str());
    let param = program
        .params
        .iter()
        .find(|param| param.name == name)
        .ok_or_else(|| {
            if let Some(option) = option_for(name) {
                return format!("`{name}` is not a parameter of the program; use `{option}`");
            }
            let known = match names().collect::<Vec<_>>().join(", ") {
                known if known.is_empty() => "the program has none".to_owned(),
                known => format!("the program has {known}"),
            };
            format!(
                "there is no parameter `{name}`; {known}{}",
                did_you_mean(name, names())
            )
        })?;
    let ty = param.ty;
    let wrong = || {
        let expected = program.types.name(ty);
        format!("the parameter `{name}`: expected {expected}, found `{text}`")
    };
    match program.types.get(ty) {
        Some(Type::Int) => pasc_traces::numbers::int(text)
            .map(Value::Int)
            .ok_or_else(wrong),
        Some(Type::Bool) => text.parse().map(Value::Bool).map_err(|_| wrong()),
        Some(Type::Text) => Ok(Value::Text(text.to_owned())),
        Some(Type::Address) => Ok(Value::Address(text.to_owned())),
        Some(Type::Bytes) => match text.strip_prefix("hex:") {
            Some(digits) => json::unhex(digits).map(Value::Bytes).ok_or_else(wrong),
            None => Ok(Value::Bytes(text.as_bytes().to_vec())),
        },
        known => {
            let place = format!("the parameter `{name}`");
            let inner = match known {
                Some(Type::Option { value }) => program.types.get(*value),
                other => other,
            };
            let has_text_form = inner.is_some_and(|it| {
                *it == Type::Duration
                    || is_decimal(&program.types, it)
                    || json::is_date(&program.types, it)
            });
            if has_text_form && json::parse(text).is_err() {
                return json::read_with_defaults(program, ty, &text.into(), &place);
            }
            json::read_text(program, ty, text, &place)
        }
    }
}

/// The limits with those that were given.
pub fn limits(given: &[(String, String)]) -> Result<Limits, Failed> {
    let mut limits = Limits::default();
    for (name, text) in given {
        let value = text
            .replace('_', "")
            .parse()
            .map_err(|_| format!("the limit `{name}`: `{text}` is not a whole number"));
        value
            .and_then(|value| limits.set(name, value))
            .map_err(|why| Failed::usage(why).about("limit", &format!("{name}=")))?;
    }
    Ok(limits)
}
