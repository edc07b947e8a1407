//! Checks a program together with its modules, so that a folder needs one check for each program and not for each file.

use crate::diagnostics::{Diagnostic, codes, settle};
use crate::resolve::{self, Files};
use crate::source::{SourceFile, Span};
use crate::syntax::ast::{Event, ItemKind};
use crate::typed::Body;
use crate::{check, checked_files, codegen};

/// How much of a file is checked.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Scope {
    /// What [`crate::check`] checks of it.
    Usual,
    /// Also the functions and tests that the program does not use.
    Whole,
    /// Only what other files call. An earlier check has accepted the rest.
    Called,
}

/// Like [`crate::check`], with a scope for each file.
pub fn check_scoped(
    source: &SourceFile,
    scope: impl Fn(&SourceFile) -> Scope,
) -> Result<Vec<Diagnostic>, Vec<Diagnostic>> {
    let scopes: Vec<_> = source.files().map(|(file, _)| scope(file)).collect();
    let scope_at = |span: Span| {
        let mut files = source.files().zip(&scopes);
        let found = files.find(|((file, start), _)| span.start as usize <= start + file.text.len());
        found.map_or(Scope::Usual, |(_, scope)| *scope)
    };
    let load = || {
        let mut files = resolve::load(source);
        leave_out_accepted(&mut files, scope_at);
        files
    };
    let (Ok(mut found) | Err(mut found)) = match scopes.contains(&Scope::Called) {
        true => compile_new_code(source, load(), scope_at),
        false => crate::check(source),
    };
    if scopes[1..].contains(&Scope::Whole) {
        let files = load();
        if files.diagnostics.is_empty() {
            let more = files.shown(check::check_every_module(&files)).into_iter();
            // Only the program itself tells what is unused.
            let more = more.filter(|it| it.code != &codes::UNUSED_DECLARATION);
            found.extend(more.filter(|it| scope_at(it.span) == Scope::Whole));
        }
    }
    // Without their handlers, accepted modules seem to be full of things that nothing uses.
    let is_in_accepted =
        |span: Span| span.start as usize > source.text.len() && scope_at(span) == Scope::Called;
    found.retain(|it| it.is_error() || !is_in_accepted(it.span));
    let found = settle(found);
    match found.iter().any(Diagnostic::is_error) {
        true => Err(found),
        false => Ok(found),
    }
}

/// Empties the handlers of accepted modules, which still hide later ones, and removes their tests and invariants.
fn leave_out_accepted(files: &mut Files, scope_at: impl Fn(Span) -> Scope) {
    for part in &mut files.parts[1..] {
        part.is_accepted = !part.is_library && scope_at(part.span) == Scope::Called;
        if !part.is_accepted {
            continue;
        }
        part.program.items.retain_mut(|item| {
            // An empty migration would seem to lose what it takes.
            if let ItemKind::Handler(handler) = &mut item.kind
                && !matches!(handler.event, Event::Upgrade(..))
            {
                handler.body.statements.clear();
            }
            !matches!(
                item.kind,
                ItemKind::Test(_) | ItemKind::Setup(_) | ItemKind::Invariant(_)
            )
        });
    }
}

/// The diagnostics of the code that no earlier check has accepted.
fn compile_new_code(
    source: &SourceFile,
    files: Files,
    scope_at: impl Fn(Span) -> Scope,
) -> Result<Vec<Diagnostic>, Vec<Diagnostic>> {
    let (mut module, files, mut found) = checked_files(source, files, Default::default())?;
    let is_new = |body: &Body| scope_at(body.span) != Scope::Called;
    module.handlers.retain(|handler| is_new(&handler.body));
    let generated = codegen::diagnose(&module, &files, |it| !it.hidden && is_new(&it.body));
    found.extend(files.shown(generated));
    Ok(found)
}
