//! Builds a whole program, and has the machine's verifier check it.
//!
//! The verifier shares nothing with the compiler. If it refuses an optimised handler or function, that one is generated
//! again without optimisations, so a program that compiles always loads.

use std::collections::BTreeSet;

use pasc_vm::Program;
use pasc_vm::natives::Native;
use pasc_vm::program::features::Feature;
use pasc_vm::program::instructions::Opcode;
use pasc_vm::program::{HandlerKind, MessageSchema, Region};
use pasc_vm::types::{Type, TypeId};
use pasc_vm::verify::{Fault, verify};

use super::attempt::mark_appends;
use super::generator::{Caller, Generator};
use super::rebuilt;
use super::scripts::Script;
use crate::diagnostics::{Diagnostic, codes};
use crate::resolve::Files;
use crate::source::Span;
use crate::typed::Module;

/// What to generate, and how.
#[derive(Clone, Copy)]
pub(crate) struct Build {
    pub(crate) optimises: bool,
    pub(crate) with_tests: bool,
    pub(crate) is_for_run: bool,
}

pub(crate) struct Generated {
    pub(crate) program: Program,
    pub(crate) tests: Vec<Script>,
    /// About the copies that the source does not show. Those in tests do not count.
    pub(crate) warnings: Vec<Diagnostic>,
    /// The module's number for each function of the program.
    functions: Vec<usize>,
}

/// Generates a program that passes the verifier.
pub(crate) fn generate(
    module: &Module,
    files: &Files,
    build: Build,
) -> Result<Generated, Vec<Diagnostic>> {
    let (mut refused, mut warnings) = (BTreeSet::new(), Vec::new());
    // Each turn adds a handler or function to `refused`, so this ends.
    loop {
        let mut generated = generate_except(module, files, build, &refused)?;
        let Err(fault) = verify(&generated.program) else {
            generated.warnings.append(&mut warnings);
            return Ok(generated);
        };
        let span = place_of(&generated.program, &fault);
        match generated.owner_of(&fault) {
            Some(owner) if build.optimises && refused.insert(owner) => {
                warnings.push(not_optimised(span, &fault));
            }
            _ => return Err(files.shown(vec![not_verified(span, &fault)])),
        }
    }
}

/// Generates a program, whatever the verifier would say of it.
pub(crate) fn generate_unverified(
    module: &Module,
    files: &Files,
    build: Build,
) -> Result<Generated, Vec<Diagnostic>> {
    generate_except(module, files, build, &BTreeSet::new())
}

/// Generates a program in which the `refused` code is not optimised.
fn generate_except(
    module: &Module,
    files: &Files,
    build: Build,
    refused: &BTreeSet<Caller>,
) -> Result<Generated, Vec<Diagnostic>> {
    let is_optimised = |owner| build.optimises && !refused.contains(&owner);
    let mut generator = Generator::new(module, &is_optimised);
    generator.called_functions();
    let mut warnings = std::mem::take(&mut generator.plan.warnings);
    warnings.extend(rebuilt::warnings(module, &generator.inlined));
    let tests = match build.with_tests {
        true => generator.tests(files),
        false => Vec::new(),
    };
    generator.called_functions();
    let functions = generator.functions.keys().copied().collect();
    let mut program = generator.finish(files)?;
    mark_appends(module, &mut program);
    if gains_from_prefixes(&program) {
        program.enable(Feature::ComparesPrefixes);
    }
    if build.is_for_run && can_grow_in_bulk(&program) {
        program.enable(Feature::GrowsInBulk);
    }
    let hidden = module.probe_messages.iter().filter(|_| build.with_tests);
    program
        .messages
        .extend(hidden.map(|&record| MessageSchema { record }));
    Ok(Generated {
        program,
        tests,
        warnings,
        functions,
    })
}

impl Generated {
    /// The handler or function that a fault is in.
    fn owner_of(&self, fault: &Fault) -> Option<Caller> {
        let position = fault.position?;
        let has_fault = |region: &Region| (region.start.0..region.end.0).contains(&position);
        let mut handlers = self.program.handlers.iter();
        let handler = handlers.position(|it| it.guard.iter().chain([&it.body]).any(has_fault));
        let mut functions = self.program.functions.iter().zip(&self.functions);
        let function = functions.find(|it| has_fault(&it.0.region));
        let function = function.map(|it| Caller::Function(*it.1));
        handler.map(Caller::Handler).or(function)
    }
}

fn place_of(program: &Program, fault: &Fault) -> Span {
    let span = fault.position.and_then(|at| program.debug.span_at(at));
    span.map_or(Span::default(), |(start, end)| Span { start, end })
}

fn not_optimised(span: Span, fault: &Fault) -> Diagnostic {
    let message = "this code copies every value, because the verifier refused its optimised form";
    Diagnostic::new(&codes::IMPLICIT_COPY, span, message).hint(format!(
        "the program is correct, but slower; please report this as a bug in pasc: {}",
        fault.text
    ))
}

fn not_verified(span: Span, fault: &Fault) -> Diagnostic {
    let message = format!("the verifier refuses this code: {}", fault.text);
    Diagnostic::new(&codes::TOO_MANY_REGISTERS, span, message)
        .hint("split it into smaller functions; if it is small already, this is a bug in pasc")
}

/// Whether it has `on end`, and sorts or has an ordered collection whose keys have parts. Servers have no end, and so keep a format and a
/// layout that the members with an earlier release can share.
fn gains_from_prefixes(program: &Program) -> bool {
    if program.end_message().is_none() {
        return false;
    }
    let types = &program.types;
    let mut opcodes = program.instructions().map(|(_, it)| it.opcode());
    let mut all = (0..types.len() as u32).filter_map(|id| types.get(TypeId(id)));
    opcodes.any(|opcode| matches!(opcode, Opcode::ListSort | Opcode::ListArrange))
        || all.any(|ty| matches!(ty, Type::OrderedMap { key, .. } | Type::OrderedSet { element: key } if types.is_in_place(*key)))
}

/// Whether it has a hashed collection, and cannot tell how that grows. The mark makes it another version, which `on upgrade` would notice.
fn can_grow_in_bulk(program: &Program) -> bool {
    let types = &program.types;
    let mut all = (0..types.len() as u32).filter_map(|id| types.get(TypeId(id)));
    let mut opcodes = program.instructions().map(|(_, it)| it.opcode());
    let mut kinds = program.handlers.iter().map(|handler| handler.kind);
    all.any(|ty| matches!(ty, Type::Map { .. } | Type::Set { .. }))
        && !opcodes.any(|opcode| opcode == Opcode::MapSample)
        && !kinds.any(|kind| kind == HandlerKind::Upgrade)
        && !program.calls(Native::StateBytes)
        && !program.calls(Native::Remaining)
}
