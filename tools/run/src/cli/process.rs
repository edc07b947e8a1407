//! The options of a process on the command line: its address, seed, parameters and limits.

use super::{PROGRAM, assignment};
use crate::load;
use crate::process::Subject;
use clap::Args;
use pasc_console::exit::Failed;
use pasc_console::report::quoted;
use pasc_traces::json;
use pasc_traces::near::did_you_mean;
use pasc_vm::limits::Limits;
use pasc_vm::process::Options;
use pasc_vm::program::decimal::is_decimal;
use pasc_vm::types::Type;
use pasc_vm::{Program, Value};
use std::path::Path;

#[derive(Args)]
pub struct ProcessArgs {
    /// Set a parameter of the program
    #[arg(long, value_name = "NAME=VALUE", value_parser = assignment, help_heading = PROGRAM)]
    param: Vec<(String, String)>,
    /// Address of the process [default: the program's file name without its extension]
    #[arg(long = "self", value_name = "ADDRESS", help_heading = PROGRAM)]
    own: Option<String>,
    /// Seed for the program's random numbers
    #[arg(long, default_value_t = 0, value_name = "NUMBER", help_heading = PROGRAM)]
    seed: u64,
    /// Set a limit of the virtual machine, such as `outputs=100`
    ///
    /// The limits are instructions, call_depth, message_bytes, outputs, temporary_words and state_words.
    #[arg(long, value_name = "NAME=VALUE", value_parser = assignment, help_heading = PROGRAM)]
    limit: Vec<(String, String)>,
}

impl ProcessArgs {
    /// The program of a file with these options. Every run of it is the same.
    pub fn subject(&self, file: &Path, program: Program) -> Result<Subject, Failed> {
        let own = load::own_address(self.own.as_deref(), file)?;
        let options = Options {
            params: params(&program, &self.param)?,
            limits: limits(&self.limit)?,
            random_seed: self.seed,
            ..Options::reproducible(&own)
        };
        Ok(Subject {
            name: file.display().to_string(),
            program,
            options: options.sealed(),
        })
    }
}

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

/// The value of a parameter as the command line takes it.
fn param_text(program: &Program, name: &str, value: &Value) -> String {
    match value {
        Value::Int(int) => int.to_string(),
        Value::Bool(bool) => bool.to_string(),
        Value::Text(text) | Value::Address(text) => text.clone(),
        Value::Bytes(bytes) => format!("hex:{}", json::hex(bytes)),
        _ => {
            let mut text = String::new();
            if let Some(param) = program.params.iter().find(|param| param.name == name) {
                json::write(&program.types, param.ty, value, &mut text);
            }
            text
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
            .map_err(Failed::usage)?;
    }
    Ok(limits)
}

/// The `pasc run` command that starts a process with these options.
pub fn run_command(file: &str, program: &Program, options: &Options) -> String {
    let mut command = format!(
        "pasc run {} --self {} --seed {}",
        quoted(file),
        quoted(&options.own_address),
        options.random_seed
    );
    if options.incarnation > 0 {
        command += &format!(" --incarnation {}", options.incarnation);
    }
    for (name, value) in &options.params {
        let text = param_text(program, name, value);
        command += &format!(" --param {}", quoted(&format!("{name}={text}")));
    }
    for (name, default, ..) in Limits::TABLE {
        let limit = options.limits.get(name).filter(|limit| limit != default);
        command += &limit.map_or_else(String::new, |limit| format!(" --limit {name}={limit}"));
    }
    command
}
