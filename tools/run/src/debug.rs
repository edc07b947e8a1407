//! Prints the values of `debug` statements.

use crate::literal::literal;
use pasc_console::report::{count, say};
use pasc_vm::extension::observer::{Shown, Values};
use pasc_vm::program::debugging::Site;
use pasc_vm::wire;

/// Prints to stderr. `names_process` is for runs with several processes.
pub fn print(values: &Values, names_process: bool) {
    for shown in &values.shown {
        let text = text(shown).unwrap_or_else(|| "a damaged value".to_owned());
        match names_process {
            true => say(format!(
                "debug: {}: {text}",
                String::from_utf8_lossy(&shown.process)
            )),
            false => say(format!("debug: {text}")),
        }
    }
    if values.left_out > 0 {
        say(format!(
            "debug: left out {}",
            count(values.left_out, "value")
        ));
    }
}

fn text(shown: &Shown) -> Option<String> {
    let Site { label, ty } = Site::decode(&shown.site)?;
    let Some((types, ty)) = ty else {
        return Some(label);
    };
    Some(label + &literal(&types, ty, &wire::decode_value(&types, ty, &shown.value)?))
}
