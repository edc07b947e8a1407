//! Translates between the keys of a job file and the options that they stand for.

use crate::describe::options::name_in_files;
use crate::describe::options::settings::{Arity, Declaration, Mark, Setting};
use pasc_traces::phrase::{quoted, toml_value};
use toml::de::{DeTable, DeValue};

pub(super) fn find<'d>(options: &'d [Declaration], key: &str) -> Option<&'d Declaration> {
    options
        .iter()
        .find(|option| option.name == name_in_files(key))
}

/// The error says what was expected instead of this value.
pub(super) fn setting_of(option: &Declaration, value: &DeValue) -> Result<Setting, &'static str> {
    let is_switch = option.arity == Arity::Switch;
    let has = |mark| option.marks.contains(&mark);
    let values = match value {
        DeValue::Boolean(true) if is_switch => Some(Vec::new()),
        DeValue::Boolean(false) if is_switch => Some(vec!["false".to_owned()]),
        _ if is_switch => return Err("`true` or `false`"),
        DeValue::Table(table) if has(Mark::Params) => Some(params(table)),
        DeValue::Table(table) if has(Mark::Pairs) => pairs(table),
        DeValue::Array(_) if option.arity != Arity::Many => None,
        value => scalars(value),
    };
    let values = values.ok_or("a text in quotes or a number")?;
    let is_delimiter = |char| char == ',' && has(Mark::Commas);
    let parts = values.iter().flat_map(|value| value.split(is_delimiter));
    Ok(Setting {
        name: option.name.clone(),
        values: parts.map(str::to_owned).collect(),
    })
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

/// The lines of a job file that have these settings.
pub fn lines(settings: &[Setting]) -> String {
    let line = |Setting { name, values }: &Setting| {
        let values = Vec::from_iter(values.iter().map(String::as_str));
        format!("{name} = {}\n", toml_value(&values))
    };
    settings.iter().map(line).collect()
}
