//! Formats a file that may have syntax errors.

use super::repair::{declarations, syntax_errors};
use crate::format::format;
use crate::source::{MAX_SOURCE_BYTES, SourceFile};

/// Formats a text like [`crate::format()`], but leaves the declarations that have syntax errors as they are.
pub fn format_what_parses(text: &str) -> String {
    let formatted = |text: &str| format(&SourceFile::new("", text)).ok();
    if text.len() > MAX_SOURCE_BYTES {
        return text.to_owned();
    }
    if let Some(whole) = formatted(text) {
        return whole;
    }
    let parts = declarations(text).into_iter();
    let parts: Vec<(&str, bool)> = parts
        .map(|part| (part, syntax_errors(part).is_empty()))
        .collect();
    let mut result = String::new();
    // Neighbours are formatted together, because they may be aligned with each other.
    for run in parts.chunk_by(|a, b| a.1 == b.1) {
        let run: String = run.iter().map(|part| part.0).collect();
        let (code, space) = run.split_at(run.trim_end().len());
        result += formatted(code).as_deref().map_or(code, str::trim_end);
        result += space;
    }
    result
}
