//! Warns of functions and constants that are never used. A file without handlers is exempt, because it may serve other programs too.

use super::Context;
use crate::diagnostics::{Diagnostic, codes};

pub(super) fn check(context: &mut Context<'_>) {
    if context
        .names
        .diagnostics
        .iter()
        .chain(&context.found)
        .any(Diagnostic::is_error)
    {
        return;
    }
    let modules = context.names.modules.iter();
    let modules = modules.filter(|module| !module.is_library && module.has_handlers());
    let modules: Vec<&str> = modules.map(|module| module.name).collect();
    let functions = context.names.functions.values().enumerate();
    let functions = functions
        .filter(|(index, row)| {
            modules.contains(&row.module) && !context.program.used_functions.contains(index)
        })
        .map(|(_, row)| &row.declared.name);
    let constants = context.names.constants.values().enumerate();
    let constants = constants
        .filter(|(index, row)| {
            modules.contains(&row.module) && !context.program.used_constants.contains(index)
        })
        .map(|(_, row)| &row.declared.name);
    let unused = functions
        .chain(constants)
        .filter(|name| !name.text.starts_with('_'));
    for name in unused.collect::<Vec<_>>() {
        let message = format!("`{}` is never used", name.text);
        context.report(
            Diagnostic::new(&codes::UNUSED_DECLARATION, name.span, message)
                .hint("remove it, or start its name with `_` to keep it"),
        );
    }
}
