//! The lines for runtime errors and refusals.

use pasc_traces::literal::readable;
use pasc_vm::error::{ErrorCode, Refusal, RuntimeError};
use serde_json::Value as Json;

const ERROR: &str = "error";
const REFUSED: &str = "refused";

/// An input that has ended without outputs.
pub struct Failure {
    key: &'static str,
    code: String,
    cause: String,
    /// Whether the cause has a value as source code, and no text that the program has built.
    shows_value: bool,
}

impl Failure {
    pub(crate) fn of_error(error: &RuntimeError) -> Failure {
        let cause = match &error.values[..] {
            [] => error.code.to_string(),
            values => format!("{}: {}", error.code, values.join(", ")),
        };
        Failure {
            key: ERROR,
            code: error.code.code().to_string(),
            cause,
            shows_value: error.code == ErrorCode::MissingKey,
        }
    }

    pub(crate) fn of_refusal(refusal: Refusal) -> Failure {
        Failure {
            key: REFUSED,
            code: refusal.code().to_string(),
            cause: refusal.to_string(),
            shows_value: false,
        }
    }

    pub(crate) fn is_refusal(&self) -> bool {
        self.key == REFUSED
    }

    /// The line that expects it. It has no place in the source, which any edit could move.
    pub(crate) fn line(&self) -> String {
        let text = Json::from(if self.shows_value {
            readable(&self.cause)
        } else {
            self.cause.clone()
        });
        format!("{{\"{}\": \"{}\", \"text\": {text}}}", self.key, self.code)
    }

    /// Whether a line of a file expects some failure.
    pub(super) fn is_in(line: &Json) -> bool {
        line.get(ERROR).or(line.get(REFUSED)).is_some()
    }

    /// Whether a line of a loose file expects this failure. Its `text` is optional, and can be any part of the cause.
    pub(super) fn fits(&self, line: &Json) -> bool {
        let text = line.get("text");
        let keys = 1 + usize::from(text.is_some());
        let causes = [self.cause.clone(), readable(&self.cause)];
        let is_part = |part: &str| causes.iter().any(|cause| cause.contains(part));
        line[self.key] == self.code
            && line.as_object().is_some_and(|object| object.len() == keys)
            && text.is_none_or(|text| text.as_str().is_some_and(is_part))
    }
}
