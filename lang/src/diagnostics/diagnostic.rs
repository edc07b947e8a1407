//! What the compiler has to say about a program, as data.
//!
//! The wording is made where the error is found, the layout in `render.rs`.

use super::cause::Cause;
use super::codes::{Code, Severity};
use super::edit::{Edit, Hint};
use crate::source::Span;

/// A further place that explains the diagnostic.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Label {
    /// The place.
    pub span: Span,
    /// What is to be seen there.
    pub text: String,
}

/// One error or warning.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Diagnostic {
    /// Stable code, a row of the table in `codes.rs`.
    pub code: &'static Code,
    /// One plain sentence without a full stop.
    pub message: String,
    /// The place that is underlined.
    pub span: Span,
    /// Other places that matter.
    pub labels: Vec<Label>,
    /// A likely fix.
    pub hint: Option<String>,
    /// The edit that follows the hint. It is boxed to keep a `Result` with a diagnostic small.
    pub(crate) edit: Option<Box<Edit>>,
    pub(crate) cause: Cause,
}

impl Diagnostic {
    /// A diagnostic without labels and hint.
    pub(crate) fn new(code: &'static Code, span: Span, message: impl Into<String>) -> Self {
        Diagnostic {
            code,
            message: message.into(),
            span,
            labels: Vec::new(),
            hint: None,
            edit: None,
            cause: Cause::Other,
        }
    }

    /// Adds a further place.
    #[must_use]
    pub(crate) fn label(mut self, span: Span, text: impl Into<String>) -> Self {
        self.labels.push(Label {
            span,
            text: text.into(),
        });
        self
    }

    /// Sets the hint.
    #[must_use]
    pub(crate) fn hint(self, text: impl Into<String>) -> Self {
        self.advise(Hint::new(text, None))
    }

    /// Sets the hint if there is one to set.
    #[must_use]
    pub(crate) fn maybe_hint(self, text: Option<String>) -> Self {
        self.advise(text.map(Hint::from))
    }

    /// Sets the hint and its edit, if there is a hint.
    #[must_use]
    pub(crate) fn advise(mut self, hint: impl Into<Option<Hint>>) -> Self {
        if let Some(hint) = hint.into() {
            self.set_hint(hint);
        }
        self
    }

    /// Replaces the hint together with its edit.
    pub(crate) fn set_hint(&mut self, hint: Hint) {
        self.hint = Some(hint.text);
        self.edit = hint.edit.map(Box::new);
        if hint.is_elsewhere {
            self.cause = Cause::DeclaredElsewhere;
        }
    }

    /// Marks a likely mistake whose hint or page shows a form that confirms it, such as `.copy()`.
    #[must_use]
    pub(crate) fn with_own_form(mut self) -> Self {
        self.cause = Cause::HasOwnForm;
        self
    }

    #[must_use]
    pub(crate) fn because(mut self, cause: Cause) -> Self {
        self.cause = cause;
        self
    }

    /// Whether it stops the program from being run.
    pub fn is_error(&self) -> bool {
        self.code.severity == Severity::Error
    }
}

/// The most diagnostics that one run of the compiler reports.
pub const MAX_DIAGNOSTICS: usize = 50;

/// Puts diagnostics into the order of their places and keeps the first
/// [`MAX_DIAGNOSTICS`], one for each place and code; errors before warnings, so that
/// a program that has errors never seems to have none.
pub(crate) fn settle(mut diagnostics: Vec<Diagnostic>) -> Vec<Diagnostic> {
    diagnostics.sort_by_key(|d| (d.span, d.code.number));
    diagnostics.dedup_by_key(|d| (d.span, d.code.number));
    if diagnostics.len() > MAX_DIAGNOSTICS && diagnostics.iter().any(Diagnostic::is_error) {
        diagnostics.retain(Diagnostic::is_error);
    }
    diagnostics.truncate(MAX_DIAGNOSTICS);
    diagnostics
}
