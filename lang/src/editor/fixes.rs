//! Quick fixes. The code that finds a mistake makes its edit; see `diagnostics/edit.rs`. An edit is offered only if the compiler then has
//! nothing new to say.

use crate::diagnostics::{Diagnostic, Edit, codes};
use crate::source::{SourceFile, Span};

/// An edit that makes a diagnostic go away.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Fix {
    /// What to replace.
    pub span: Span,
    /// What to write there.
    pub text: String,
}

/// The edits that mend `diagnostic`. `all` are the [diagnostics](super::diagnostics) of the program.
pub fn fixes(program: &SourceFile, all: &[Diagnostic], diagnostic: &Diagnostic) -> Vec<Fix> {
    let fix = match diagnostic.edit.as_deref() {
        Some(Edit::Replace(span, text)) => Fix {
            span: *span,
            text: text.clone(),
        },
        Some(Edit::Import(module)) => import(program, diagnostic.span, module),
        None => return Vec::new(),
    };
    if !mends(&apply(program, &fix), &fix, all, diagnostic) {
        return Vec::new();
    }
    vec![fix]
}

/// The program after an edit.
pub fn apply(program: &SourceFile, fix: &Fix) -> SourceFile {
    let (changed, span) = program.find(fix.span);
    let edit = |file: &SourceFile| {
        let mut text = file.text.clone();
        if std::ptr::eq(file, changed) {
            text.replace_range(span.start as usize..span.end as usize, &fix.text);
        }
        SourceFile::new(&file.name, text)
    };
    edit(program).with_modules(program.modules.iter().map(edit).collect())
}

/// The new text of an edit, in the edited program.
fn written(fix: &Fix) -> Span {
    Span::new(
        fix.span.start as usize,
        fix.span.start as usize + fix.text.len(),
    )
}

fn touches(a: Span, b: Span) -> bool {
    a.start <= b.end + 1 && b.start <= a.end + 1
}

fn mends(edited: &SourceFile, fix: &Fix, before: &[Diagnostic], mended: &Diagnostic) -> bool {
    let after = super::diagnostics(edited);
    let count =
        |all: &[Diagnostic], message: &str| all.iter().filter(|it| it.message == message).count();
    // A syntax error hides the next one on its line.
    let is_hidden = |it: &Diagnostic| {
        it.message == mended.message && it.span.start > written(fix).end && is_syntax(it)
    };
    let is_left = count(&after, &mended.message) >= count(before, &mended.message)
        && !after.iter().any(is_hidden);
    let is_new =
        |it: &&Diagnostic| touches(it.span, written(fix)) || count(before, &it.message) == 0;
    !is_left && !after.iter().filter(is_new).any(Diagnostic::is_error)
}

fn is_syntax(diagnostic: &Diagnostic) -> bool {
    diagnostic.code == &codes::SYNTAX || diagnostic.code == &codes::BAD_CHARACTER
}

/// A `use` before the first line of the file that is no comment.
fn import(program: &SourceFile, place: Span, module: &str) -> Fix {
    let (file, span) = program.find(place);
    let comments = file
        .text
        .split_inclusive('\n')
        .take_while(|line| line.starts_with("//"));
    let length: usize = comments.map(str::len).sum();
    let is_heading =
        file.text[length..].starts_with(['\n', '\r']) || file.text[length..].starts_with("use ");
    let at = (place.start - span.start) as usize + if is_heading { length } else { 0 };
    Fix {
        span: Span::new(at, at),
        text: format!("use std.{module}\n"),
    }
}
