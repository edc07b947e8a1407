//! The options of a process on the command line: its address, seed, parameters and limits.

use super::{PROGRAM, assignment};
use crate::load;
use crate::process::Subject;
use clap::Args;
use pasc_console::exit::Failed;
use pasc_console::report::quoted;
pub use pasc_job::options::params::{limits, params};
use pasc_traces::json;
use pasc_vm::limits::Limits;
use pasc_vm::process::Options;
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
