//! Edits that mend a mistake. The code that finds the mistake makes the edit, and only if it cannot change what the author meant.

use crate::source::Span;

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Edit {
    Replace(Span, String),
    /// Adds `use std.name` to the file that has the mistake.
    Import(String),
}

/// A hint, and the edit that follows it if there is exactly one.
#[derive(Clone, Debug)]
pub(crate) struct Hint {
    pub(crate) text: String,
    pub(crate) edit: Option<Edit>,
    /// Whether it points to a declaration in another file.
    pub(crate) is_elsewhere: bool,
}

impl Hint {
    pub(crate) fn new(text: impl Into<String>, edit: Option<Edit>) -> Hint {
        Hint {
            text: text.into(),
            edit,
            is_elsewhere: false,
        }
    }

    /// A hint whose edit writes `code` in place of `span`.
    pub(crate) fn replacing(text: impl Into<String>, span: Span, code: impl Into<String>) -> Hint {
        Hint::new(text, Some(Edit::Replace(span, code.into())))
    }

    /// The hint for a standard module that the file lacks.
    pub(crate) fn import(module: &str) -> Hint {
        let text = format!("add `use std.{module}` at the top of the file");
        Hint::new(text, Some(Edit::Import(module.to_owned())))
    }
}

impl From<String> for Hint {
    fn from(text: String) -> Hint {
        Hint::new(text, None)
    }
}

impl From<&str> for Hint {
    fn from(text: &str) -> Hint {
        Hint::new(text, None)
    }
}
