//! Edits that mend a mistake. The code that finds the mistake makes the edit, and only if it cannot change what the author meant.
//!
//! [`Diagnostic`] is a released type and cannot gain a field, so an edit travels beside it, in a [`Finding`].

use super::diagnostic::Diagnostic;
use crate::source::Span;

#[derive(Clone, Debug)]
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
}

impl Hint {
    pub(crate) fn new(text: impl Into<String>, edit: Option<Edit>) -> Hint {
        let text = text.into();
        Hint { text, edit }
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

/// A diagnostic with the edit of its hint.
#[derive(Clone, Debug)]
pub(crate) struct Finding {
    pub(crate) diagnostic: Diagnostic,
    pub(crate) edit: Option<Edit>,
}

impl From<Diagnostic> for Finding {
    fn from(diagnostic: Diagnostic) -> Finding {
        let edit = None;
        Finding { diagnostic, edit }
    }
}

impl Diagnostic {
    /// Sets the hint if there is one, and keeps its edit.
    pub(crate) fn advise(self, hint: impl Into<Option<Hint>>) -> Finding {
        match hint.into() {
            Some(Hint { text, edit }) => Finding {
                diagnostic: self.hint(text),
                edit,
            },
            None => self.into(),
        }
    }
}
