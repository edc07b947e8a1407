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
mod calendar;
mod call;
mod captured;
mod carried;
mod checker;
mod copies;
mod dates;
mod declarations;
mod dropped;
mod effects;
mod entry;
mod exact;
mod expr;
mod failing;
mod flexible;
mod flow;
mod function;
mod handler;
mod in_place;
mod inspect;
mod instances;
mod iteration;
mod lambda;
mod letters;
mod literal;
mod lost;
mod marks;
mod method;
mod method_table;
mod migration;
mod mismatch;
mod modules;
mod nested;
mod numbers;
mod observed;
mod operator;
mod order;
mod ordered;
mod origin;
mod packed;
mod passed;
mod pattern;
mod place;
mod prebuilt;
mod quotient;
mod ranges;
mod removal;
mod replaced;
mod scope;
mod shape;
mod sketch;
mod stale;
mod startup;
mod statement;
mod stored_back;
mod test;
mod text;
mod timers;
mod traversal;
mod trees;
mod unstored;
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
pub use observed::Extras;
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
