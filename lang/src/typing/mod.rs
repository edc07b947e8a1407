//! Checks types and effects, and lowers the syntax tree to the checked program.
//!
//! A construct with an error is reported once and becomes `None` on its way up, so one mistake gives
//! one diagnostic.

mod alias;
mod attempt;
mod block;
mod bodies;
mod branch;
mod builtin;
mod call;
mod certain_failures;
mod checker;
mod combined_handlers;
mod constant_patterns;
mod copies;
mod dates;
mod declarations;
mod disturbed_traversals;
mod dropped_values;
mod effects;
mod entry;
mod evaluation_order;
mod exact;
mod expr;
mod field_marks;
mod flexible;
mod flow;
mod function;
mod function_arguments;
mod handler;
mod in_place;
mod inspect;
mod instances;
mod instrumentation;
mod invalid_dates;
mod iteration;
mod lambda;
mod literal;
mod lost_changes;
mod lost_fractions;
mod lost_letters;
mod marks;
mod method;
mod method_table;
mod migration;
mod mismatch;
mod modules;
mod nested_loops;
mod numbers;
mod operator;
mod ordered;
mod origin;
mod packed;
mod pattern;
mod place;
mod prebuilt;
mod ranges;
mod replaced_parts;
mod scope;
mod shape;
mod shifted_elements;
mod sketch;
mod stale_copies;
mod statement;
mod stored_back;
mod test;
mod text;
mod timers;
mod trees;
mod unstored_changes;
mod upgrade;
mod uses;
mod variables;
mod variant;
mod watched;

use crate::diagnostics::Diagnostic;
use crate::resolve::{self, Files, PRELUDE, resolve};
use crate::source::SourceFile;
use crate::syntax::parse;
use crate::typed::Module;
use checker::Checker;
use test::LetCalls;

pub(crate) use builtin::built_in_functions;
pub(crate) use inspect::{Inspector, Local, check_every_module, check_with_edits, inspect};
pub use instrumentation::Extras;
pub(crate) use trees::trees;
pub use trees::{Tree, Trees};
pub(crate) use uses::{Meaning, uses};

/// The methods of the language that are written in it.
const PRELUDE_TEXT: &str = include_str!("prelude.pasc");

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
                    (checker.program(), checker.names.diagnostics),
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

/// Resolves the names of a program, and passes `run` a checker for it.
fn with_checker<T>(
    files: &Files,
    is_wanted: impl Fn(&resolve::Module) -> bool,
    run: impl FnOnce(Checker) -> T,
) -> T {
    let prelude = parse(&SourceFile::new("prelude", PRELUDE_TEXT));
    debug_assert_eq!(prelude.diagnostics, []);
    let prelude = resolve::Module {
        name: PRELUDE,
        program: &prelude.program,
        prefix: None,
        is_library: true,
        is_wanted: false,
        is_accepted: false,
        user: None,
        rank: usize::MAX,
    };
    let mut modules = files.modules();
    for module in &mut modules {
        module.is_wanted = is_wanted(module);
    }
    modules.push(prelude);
    let mut checker = Checker::new(resolve(&modules), files);
    checker.declare_defaults(&modules);
    run(checker)
}
