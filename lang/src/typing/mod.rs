//! Checks types and effects, and turns the syntax tree into the typed tree.
//!
//! A construct with an error is reported once and becomes `None` on its way up, so one mistake gives
//! one diagnostic.

mod attempt;
mod block;
mod bodies;
mod branch;
mod builtin;
mod call;
mod checker;
mod constant_patterns;
mod dates;
mod declarations;
mod effects;
mod entry;
mod evaluation_order;
mod expr;
mod flexible;
mod function;
mod function_arguments;
mod handler;
mod in_place;
mod inspect;
mod instances;
mod instrumentation;
mod iteration;
mod lambda;
mod leading_minus;
mod literal;
mod marks;
mod method;
mod method_table;
mod migration;
mod mismatch;
mod modules;
mod nearest;
mod nested_loops;
mod notes;
mod numbers;
mod operator;
mod ordered;
mod packed;
mod pattern;
mod place;
mod prebuilt;
mod ranges;
mod regex;
mod scope;
mod shape;
mod sketch;
mod statement;
mod test;
mod text;
mod timers;
mod trees;
mod upgrade;
mod uses;
mod variables;
mod variant;

use crate::resolve::{self, Files, PRELUDE, resolve};
use crate::source::SourceFile;
use crate::syntax::parse;

pub(crate) use builtin::built_in_functions;
pub(crate) use checker::Checker;
pub(crate) use inspect::{Inspector, Local, inspect};
pub use instrumentation::Extras;
pub use migration::FROM_MIGRATION;
pub(crate) use test::LetCalls;
pub use trees::{Tree, Trees};
pub(crate) use uses::Meaning;

/// The methods of the language that are written in it.
const PRELUDE_TEXT: &str = include_str!("prelude.pasc");

/// Resolves the names of a program, and passes `run` a checker for it.
pub(crate) fn with_checker<T>(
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
