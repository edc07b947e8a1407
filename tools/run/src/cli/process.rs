//! The options of a process, as a command line gives them.

use pasc_console::report::quoted;
pub use pasc_job::describe::options::params::{limits, params};
use pasc_traces::json;
use pasc_vm::limits::Limits;
use pasc_vm::process::Options;
use pasc_vm::{Program, Value};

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

/// The `pasc run` command that replays the recording of a process with these options.
pub fn run_command(file: &str, program: &Program, options: &Options) -> String {
    let mut command = format!(
        "pasc run {} --timers trace --self {} --seed {}",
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
