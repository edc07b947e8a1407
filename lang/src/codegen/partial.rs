//! Generates a part of a program only for its diagnostics.

use std::collections::BTreeSet;

use super::generator::Generator;
use crate::diagnostics::Diagnostic;
use crate::resolve::Files;
use crate::typed::{Function, Module};

/// The errors and warnings of the handlers, the tests, and the functions that they call and that are `wanted`.
pub(crate) fn diagnose(
    module: &Module,
    files: &Files,
    is_wanted: impl Fn(&Function) -> bool,
) -> Vec<Diagnostic> {
    let mut seen = BTreeSet::new();
    let mut generate_called = |generator: &mut Generator| {
        while let Some(&(_, next)) = generator.calls.iter().find(|call| !seen.contains(&call.1)) {
            seen.insert(next);
            if is_wanted(&module.functions[next]) {
                generator.function(next);
            }
        }
    };
    let mut generator = Generator::new(module, &|_| true);
    generate_called(&mut generator);
    // Copies in tests do not count.
    let mut found = std::mem::take(&mut generator.plan.warnings);
    generator.tests(files);
    generate_called(&mut generator);
    found.append(&mut generator.diagnostics);
    found
}
