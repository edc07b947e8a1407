//! The options of a run.

pub mod files;
pub mod mode;
pub mod params;

/// A heading in the help.
pub const PROGRAM: &str = "Program options";

/// Splits `name=value`.
pub fn assignment(text: &str) -> Result<(String, String), String> {
    match text.split_once('=') {
        Some((name, value)) if !name.is_empty() => Ok((name.to_owned(), value.to_owned())),
        _ => Err("expected NAME=VALUE".to_owned()),
    }
}

/// Splits `address=program`.
pub fn placement(text: &str) -> Result<(String, String), String> {
    match assignment(text) {
        Ok((address, file)) if !file.is_empty() => Ok((address, file)),
        _ => Err("expected ADDRESS=PROGRAM".to_owned()),
    }
}
