//! The phrases that one stage writes into a diagnostic, and that `mistakes` later looks for to choose a hint.
//!
//! [`Diagnostic`] is a released type and cannot gain a field for these facts. So each phrase is written and recognised here, from one
//! constant, and rewording it changes no hint.

use super::diagnostic::Diagnostic;
use std::fmt::Display;

/// What the parser has expected.
pub(crate) const A_DECLARATION: &str = "a declaration such as `on`, `message` or `state`";
pub(crate) const A_TEXT: &str = "a text in quotes";

const BEFORE_EXPECTATION: &str = ", expected ";
const BEFORE_CODE: &str = "write `";

/// The message of a syntax error.
pub(crate) fn syntax_error(found: &str, expectation: &str) -> String {
    format!("{found}{BEFORE_EXPECTATION}{expectation}")
}

/// The expectation that was given to [`syntax_error`]; empty if there was none.
pub(crate) fn expectation(diagnostic: &Diagnostic) -> &str {
    let parts = diagnostic.message.split_once(BEFORE_EXPECTATION);
    parts.map_or("", |(_, expectation)| expectation)
}

/// The message for a value of the wrong type. It ends with `found`.
pub(crate) fn wrong_type(expected: impl Display, found: impl Display) -> String {
    format!("expected `{expected}`, found {found}")
}

pub(crate) fn expects_type(diagnostic: &Diagnostic, ty: &str) -> bool {
    diagnostic.message.starts_with(&wrong_type(ty, ""))
}

/// The message for a field or method that a type lacks.
pub(crate) fn unknown_member(ty: &str, kind: &str, name: &str) -> String {
    format!("`{ty}` has no {kind} `{name}`")
}

/// The type that was given to [`unknown_member`], without its arguments.
pub(crate) fn receiver(diagnostic: &Diagnostic) -> &str {
    diagnostic.message.split(['`', '<']).nth(1).unwrap_or("")
}

/// The hint for a name that lacks the prefix of its module or enum.
pub(crate) fn add_prefix(prefix: &str, name: &str) -> String {
    format!("{BEFORE_CODE}{prefix}.{name}`")
}

/// The hint for a name that the main file declares.
pub(crate) fn use_main_file(name: &str) -> String {
    format!("the main file declares `{name}`; `use` that file, and write its name as a prefix")
}

/// Whether the hint comes from [`add_prefix`] or [`use_main_file`].
pub(crate) fn is_declared_elsewhere(diagnostic: &Diagnostic, name: &str) -> bool {
    let hint = diagnostic.hint.as_deref().unwrap_or("");
    hint.starts_with(BEFORE_CODE) && hint.contains(&format!(".{name}`"))
        || hint.contains(&use_main_file(name))
}
