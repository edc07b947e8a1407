//! The log of a node on stderr: one line per event, with its level and time.

use clap::ValueEnum;
use serde_json::json;
use std::io::Write;
use std::time::{SystemTime, UNIX_EPOCH};

/// How a node tells what happens.
#[derive(Clone, Copy, PartialEq, Eq, Debug, ValueEnum)]
pub(crate) enum LogForm {
    /// One line of text per event
    Text,
    /// One JSON object per event, with `time` in seconds since 1970
    Json,
}

pub(super) fn start(form: LogForm, node: String) {
    let mut builder = env_logger::Builder::new();
    builder.filter_module("pasc", log::LevelFilter::Info);
    builder.format(move |out, record| {
        let level = match record.level() {
            log::Level::Error => "error",
            log::Level::Warn => "warning",
            _ => "info",
        };
        let time = SystemTime::now()
            .duration_since(UNIX_EPOCH)
            .unwrap_or_default();
        let text = record.args().to_string();
        match form {
            LogForm::Text => {
                let time = humantime::format_rfc3339_millis(UNIX_EPOCH + time);
                writeln!(out, "{level}: {time} {}", escaped(&text))
            }
            LogForm::Json => {
                let time = time.as_micros() as f64 / 1e6;
                let line = json!({ "time": time, "level": level, "node": node, "text": text });
                writeln!(out, "{line}")
            }
        }
    });
    // `pasc serve` has started the log already.
    let _ = builder.try_init();
}

/// Keeps text from clients and peers from starting a new line or controlling the terminal.
pub(super) fn escaped(text: &str) -> String {
    let mut line = String::new();
    for character in text.chars() {
        match character.is_control() {
            true => line.extend(character.escape_default()),
            false => line.push(character),
        }
    }
    line
}
