//! Runs the stages from the syntax trees to the checked program: typing, lints and lowering.

use std::collections::BTreeMap;

use crate::diagnostics::{Diagnostic, intended};
use crate::resolve::{self, Files};
use crate::source::Span;
use crate::typed::Module;
use crate::typed::draft::Draft;
use crate::typing::{Checker, Extras, LetCalls, Meaning, Trees, with_checker};
use crate::{lints, lowering};

/// Leaves the diagnostics in `checker.names`.
fn run_stages(checker: &mut Checker<'_>) -> Option<Module> {
    let module = build_module(checker);
    let files = checker.files;
    checker.names.diagnostics.retain_mut(|found| {
        if !found.code.is_likely_mistake() {
            return true;
        }
        intended::mention(found);
        !checker.extras.is_lenient
            && !files.part_at(found.span).is_library
            && !intended::is_intended(found, &files.source)
    });
    module
}

fn build_module(checker: &mut Checker<'_>) -> Option<Module> {
    let (annotated, draft) = checker.program();
    let names = &mut checker.names;
    let mut checks = lints::check(&annotated, names, checker.files);
    if checker.extras.is_lenient {
        checks.copies.clear();
    }
    let Draft {
        mut module,
        handlers,
        marks,
    } = draft?;
    module.functions = annotated.functions?;
    lowering::add_handlers(names, handlers, &mut module)?;
    lints::check_module(&module, &marks, names);
    lowering::finish(names, &mut module, checks, annotated.prebuilt)?;
    Some(module)
}

/// Checks a program. The module is there if no diagnostic is an error.
pub(crate) fn check(files: &Files, extras: Extras) -> (Option<Module>, Vec<Diagnostic>) {
    let pass = |calls| {
        with_checker(
            files,
            |module| extras.joint && module.name.ends_with("_test"),
            |mut checker| {
                checker.extras = extras;
                checker.tests.calls = calls;
                (
                    (run_stages(&mut checker), checker.names.diagnostics),
                    checker.tests.calls,
                )
            },
        )
    };
    match pass(LetCalls::default()) {
        (checked, calls) if calls.is_empty() => checked,
        (_, calls) => pass(calls).0,
    }
}

/// The diagnostics of a program, including those in the functions and tests of modules that it never runs.
pub(crate) fn check_every_module(files: &Files) -> Vec<Diagnostic> {
    with_checker(
        files,
        |it| !it.is_library,
        |mut checker| {
            run_stages(&mut checker);
            checker.names.diagnostics
        },
    )
}

/// The uses of some names, and the diagnostics of the program. Code that is checked several times, such as the body of
/// `on A or B`, is there several times. All code of the edited modules is checked, whether it runs or not.
pub(crate) fn uses(
    files: &Files,
    names: &[&str],
    is_wanted: impl Fn(&resolve::Module) -> bool,
) -> (Vec<(Span, Meaning)>, Vec<Diagnostic>) {
    with_checker(files, is_wanted, |mut checker| {
        checker.uses.names = names.iter().map(|name| name.to_string()).collect();
        run_stages(&mut checker);
        (checker.uses.found, checker.names.diagnostics)
    })
}

/// Checks a program, and returns its trees or its errors.
pub(crate) fn trees(files: &Files) -> Result<Trees, Vec<Diagnostic>> {
    let (types, mut errors) = with_checker(
        files,
        |_| false,
        |mut checker| {
            checker.expr_types = Some(BTreeMap::new());
            checker.extras.is_lenient = true;
            run_stages(&mut checker);
            (checker.expr_types, checker.names.diagnostics)
        },
    );
    errors.extend(files.diagnostics.clone());
    if errors.iter().any(Diagnostic::is_error) {
        return Err(files.shown(errors));
    }
    Ok(Trees::new(files, types.unwrap_or_default()))
}
