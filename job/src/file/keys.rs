//! Translates between the keys of a job file and the options that they stand for.

use crate::options::{JobArgs, words};
use clap::{Arg, ArgAction};
use serde_json::Value as Json;
use toml::de::{DeTable, DeValue};

/// The words for a key's value. The error says what was expected instead.
pub(super) fn words_of(option: &Arg, value: &DeValue) -> Result<Vec<String>, &'static str> {
    let name = option.get_long().unwrap_or_default();
    let is_repeatable = matches!(option.get_action(), ArgAction::Append);
    let form = option.get_value_names().and_then(<[_]>::first);
    let takes_pairs = form.is_some_and(|form| form.contains('='));
    let values = match value {
        DeValue::Boolean(true) if words::is_switch(option) => return Ok(vec![format!("--{name}")]),
        DeValue::Boolean(false) if words::is_switch(option) => Some(vec!["false".to_owned()]),
        _ if words::is_switch(option) => return Err("`true` or `false`"),
        DeValue::Table(table) if name == "param" => Some(params(table)),
        DeValue::Table(table) if takes_pairs => pairs(table),
        DeValue::Array(_) if !is_repeatable => None,
        value => scalars(value),
    };
    let values = values.ok_or("a text in quotes or a number")?;
    Ok(Vec::from_iter(
        values.iter().map(|value| format!("--{name}={value}")),
    ))
}

/// A number keeps its digits, so that `0.19` stays exact.
fn scalar(value: &DeValue) -> Option<String> {
    match value {
        DeValue::String(text) => Some(text.to_string()),
        DeValue::Integer(number) => {
            let number = i128::from_str_radix(number.as_str(), number.radix()).ok()?;
            Some(number.to_string())
        }
        DeValue::Float(number) => Some(number.as_str().trim_start_matches('+').to_owned()),
        DeValue::Datetime(time) => Some(time.to_string()),
        DeValue::Boolean(_) | DeValue::Array(_) | DeValue::Table(_) => None,
    }
}

fn scalars(value: &DeValue) -> Option<Vec<String>> {
    match value {
        DeValue::Array(values) => values.iter().map(|value| scalar(value.get_ref())).collect(),
        value => Some(vec![scalar(value)?]),
    }
}

/// TOML reads a key such as `Payment.amount` as a table inside a table.
fn pairs(table: &DeTable) -> Option<Vec<String>> {
    let mut all = Vec::new();
    for (key, value) in super::parse::in_order(table) {
        let (separator, values) = match value {
            DeValue::Table(inner) => ('.', pairs(inner)?),
            value => ('=', scalars(value)?),
        };
        let name = key.get_ref();
        all.extend(values.iter().map(|rest| format!("{name}{separator}{rest}")));
    }
    Some(all)
}

fn params(table: &DeTable) -> Vec<String> {
    let params = super::parse::in_order(table).map(|(name, value)| {
        let text = scalar(value).unwrap_or_else(|| json(value));
        format!("{}={text}", name.get_ref())
    });
    params.collect()
}

fn json(value: &DeValue) -> String {
    match value {
        DeValue::Boolean(truth) => truth.to_string(),
        DeValue::Array(values) => {
            let elements = values.iter().map(|value| json(value.get_ref()));
            format!("[{}]", Vec::from_iter(elements).join(","))
        }
        DeValue::Table(table) => {
            let members = super::parse::in_order(table)
                .map(|(key, value)| format!("{}:{}", quoted(key.get_ref()), json(value)));
            format!("{{{}}}", Vec::from_iter(members).join(","))
        }
        DeValue::Integer(_) | DeValue::Float(_) => scalar(value).unwrap_or_default(),
        DeValue::String(_) | DeValue::Datetime(_) => quoted(&scalar(value).unwrap_or_default()),
    }
}

/// A string that is valid in both JSON and TOML.
pub fn quoted(text: &str) -> String {
    Json::from(text).to_string().replace('\u{7f}', "\\u007f")
}

/// The lines of a job file that set these options.
pub fn lines(options: &[String]) -> String {
    let groups = options.chunk_by(|left, right| words::name_of(left) == words::name_of(right));
    let line = |group: &[String]| {
        let values = group
            .iter()
            .filter_map(|word| Some(word.split_once('=')?.1));
        let value = value_of(&Vec::from_iter(values));
        format!("{} = {value}\n", words::name_of(&group[0]))
    };
    groups.map(line).collect()
}

fn value_of(values: &[&str]) -> String {
    let one = |text: &str| match text.parse::<u32>() {
        Ok(number) if number.to_string() == text => text.to_owned(),
        _ => quoted(text),
    };
    let is_name = |name: &str| {
        let is_unique = values
            .iter()
            .filter(|other| other.starts_with(&format!("{name}=")));
        let is_bare = |byte: u8| byte.is_ascii_alphanumeric() || byte == b'_';
        !name.is_empty() && name.bytes().all(is_bare) && is_unique.count() == 1
    };
    let pairs = values.iter().map(|text| {
        let (name, value) = text.split_once('=').filter(|(name, _)| is_name(name))?;
        Some(format!("{name} = {}", one(value)))
    });
    match (values, pairs.collect::<Option<Vec<_>>>()) {
        ([], _) => "true".to_owned(),
        (_, Some(pairs)) => format!("{{ {} }}", pairs.join(", ")),
        ([only], None) => one(only),
        (_, None) => {
            let elements = Vec::from_iter(values.iter().map(|text| one(text)));
            format!("[{}]", elements.join(", "))
        }
    }
}

/// Rewrites the advice in a message for the user of a job file: `` `--order time` `` becomes `` `order = "time"` ``.
pub fn respell(message: &str) -> String {
    if !message.contains("`--") {
        return message.to_owned();
    }
    let command = words::command::<JobArgs>();
    let as_key = |code: &str| {
        let code = code.strip_prefix("--")?;
        let (name, value) = code.split_once(' ').unwrap_or((code, ""));
        let option = words::find(&command, name)?;
        Some(match value.trim_matches('\'') {
            "" if words::is_switch(option) => format!("{name} = true"),
            "" => name.to_owned(),
            value if value.contains(" --") => return None,
            value if name == "allow" => format!("allow = [{}]", quoted(value)),
            value => format!("{name} = {}", value_of(&[value])),
        })
    };
    let parts = message.split('`');
    Vec::from_iter(parts.map(|part| as_key(part).unwrap_or_else(|| part.to_owned()))).join("`")
}
