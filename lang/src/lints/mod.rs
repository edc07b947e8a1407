//! Finds likely mistakes in typed code. Each lint is a file that is named after what it finds.
//!
//! A lint only reads the program, and reports [`Diagnostic`]s: warnings or errors, with or without an edit. It also sees
//! bodies with type errors. If it needs to know how something was written, `typing/` leaves a
//! [`Note`](crate::typed::annotated::Note).

mod certain_failures;
mod confused_times;
mod debug_effects;
mod disturbed_traversals;
mod dropped_values;
mod empty_ranges;
mod false_guards;
mod inserted_counts;
mod invalid_dates;
mod lost_changes;
mod lost_fractions;
mod lost_letters;
mod origin;
mod outdated_reads;
mod repeated_keys;
mod replaced_parts;
mod shifted_elements;
mod stale_copies;
mod unstored_changes;
mod untyped_fractions;
mod unused_declarations;
mod unused_variables;

use pasc_vm::Value;
use pasc_vm::program::marks::Marks;
use pasc_vm::types::TypeTable;

use crate::diagnostics::Diagnostic;
use crate::flow::Flow;
use crate::flow::changes::RunTimeChecks;
use crate::resolve::{DATE, Files, Names, PRELUDE};
use crate::source::SourceFile;
use crate::typed::annotated::{Annotated, AnnotatedBody, Instance};
use crate::typed::{Expr, ExprKind, FunctionId, Module, ParamId};

const DAY_US: i64 = 86_400_000_000;

/// Runs the lints that also work on a program with errors. Of two diagnostics with the same code and span, the first is shown.
pub(crate) fn check(program: &Annotated, names: &mut Names<'_>, files: &Files) -> RunTimeChecks {
    let mut context = Context::new(program, names, files);
    for body in program.bodies.iter().filter(|body| !body.is_library) {
        context.enter(body);
        certain_failures::check(&mut context, body);
        confused_times::check(&mut context, body);
        empty_ranges::check(&mut context, body);
        false_guards::check(&mut context, body);
        invalid_dates::check(&mut context, body);
        repeated_keys::check(&mut context, body);
        untyped_fractions::check(&mut context, body);
        unused_variables::check(&mut context, body);
    }
    lost_fractions::check(&mut context);

    inserted_counts::check(&mut context);
    context.instances = &program.instances;
    shifted_elements::check(&mut context);
    let flows: Vec<Flow<'_>> = program.bodies.iter().filter_map(Flow::of).collect();
    let parts = replaced_parts::check(&mut context, &flows);
    lost_changes::check(&mut context, &flows);
    let copies = stale_copies::check(&mut context, &flows);
    disturbed_traversals::check(&mut context, &flows);
    // These need the effects of all functions.
    if let Some(functions) = &program.functions {
        outdated_reads::check(&mut context, &flows, functions);
        for flow in &flows {
            unstored_changes::check(&mut context, flow, functions);
            debug_effects::check(&mut context, flow.body, functions);
            dropped_values::check(&mut context, flow.body, functions);
        }
    }
    unused_declarations::check(&mut context);
    let found = context.found;
    names.diagnostics.extend(found);
    RunTimeChecks { parts, copies }
}

/// Runs the lints that need all handlers and functions, and so a program without errors.
pub(crate) fn check_module(module: &Module, marks: &Marks, names: &mut Names<'_>) {
    let found = lost_letters::check(module, marks, &names.types);
    names.diagnostics.extend(found);
}

/// What a lint can ask about the program, and where it reports.
struct Context<'c> {
    program: &'c Annotated,
    names: &'c Names<'c>,
    files: &'c Files,
    /// The text of all files, for hints.
    source: &'c SourceFile,
    /// What the [`FunctionId`]s of the current body stand for.
    instances: &'c [Instance],
    found: Vec<Diagnostic>,
}

impl<'c> Context<'c> {
    fn new(program: &'c Annotated, names: &'c Names<'c>, files: &'c Files) -> Self {
        Context {
            program,
            names,
            files,
            source: &files.source,
            instances: &program.instances,
            found: Vec::new(),
        }
    }

    fn enter(&mut self, body: &'c AnnotatedBody) {
        self.instances = body
            .trial_instances
            .as_ref()
            .unwrap_or(&self.program.instances);
    }

    fn report(&mut self, diagnostic: Diagnostic) {
        self.found.push(diagnostic);
    }

    fn types(&self) -> &'c TypeTable {
        &self.names.types
    }

    /// The name of a function, and whether it belongs to the prelude.
    fn function_name_of(&self, function: FunctionId) -> (&'c str, bool) {
        let row = &self.names.functions[self.instances[function.0].declared];
        (&row.declared.name.text, row.module == PRELUDE)
    }

    /// Whether an expression is `value.copy()`.
    fn is_explicit_copy(&self, value: &Expr) -> bool {
        matches!(value.kind, ExprKind::Call(function, _) if self.function_name_of(function) == ("value_copy", true))
    }

    /// The name of the function of `std.date` that an expression calls.
    fn date_call(&self, value: &Expr) -> Option<&'c str> {
        let ExprKind::Call(function, _) = value.kind else {
            return None;
        };
        let row = &self.names.functions[self.instances[function.0].declared];
        (row.module == DATE).then_some(&row.declared.name.text)
    }

    fn prebuilt_value(&self, id: ParamId) -> Option<&'c Value> {
        let index = id.0.checked_sub(self.names.params.len())?;
        let (_, value) = self.program.prebuilt.get(index)?;
        Some(value)
    }
}
