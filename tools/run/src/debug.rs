//! Prints the values of `debug` statements.

use pasc_console::report::{count, say};
use pasc_traces::literal::literal;
use pasc_vm::extension::observer::{Shown, Values};
use pasc_vm::program::debugging::Site;
use pasc_vm::wire;

/// Prints to stderr. `names_process` is for runs with several processes.
pub fn print(values: &Values, names_process: bool) {
    lines(values, names_process)
        .iter()
        .for_each(|line| say(format!("debug: {line}")));
}

/// The lines that [`print()`] prints, without their prefix.
pub fn lines(values: &Values, names_process: bool) -> Vec<String> {
    let line = |shown: &Shown| {
        let text = text(shown).unwrap_or_else(|| "a damaged value".to_owned());
        if names_process {
            format!("{}: {text}", String::from_utf8_lossy(&shown.process))
        } else {
            text
        }
    };
    let left_out =
        (values.left_out > 0).then(|| format!("left out {}", count(values.left_out, "value")));
    values.shown.iter().map(line).chain(left_out).collect()
}

fn text(shown: &Shown) -> Option<String> {
    let Site { label, ty } = Site::decode(&shown.site)?;
    let Some((types, ty)) = ty else {
        return Some(label);
    };
    Some(label + &literal(&types, ty, &wire::decode_value(&types, ty, &shown.value)?))
}
