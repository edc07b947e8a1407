//! Puts a listing together: the tables, then the handlers and functions, in an order that does not depend on the source.

use super::code::Printer;
use super::types::{self, section};
use super::{Library, distinct, interface, library, printable};
use pasc_vm::Program;
use pasc_vm::program::{Handler, HandlerKind};
use std::collections::BTreeSet;

/// The text below the header of a listing file.
pub fn text(program: &Program, form: Library) -> String {
    render(program, form, false)
}

/// The listing with all code, in which each instruction also appears as the VM runs it.
pub fn disassembly(program: &Program) -> String {
    render(program, Library::Code, true)
}

fn render(original: &Program, form: Library, shows_registers: bool) -> String {
    let mut program = original.clone();
    program.types = distinct::types(original);
    let program = &program;
    let mut printer = Printer::new(program);
    printer.shows_registers = shows_registers;
    let mut handlers = Vec::from_iter(
        program
            .handlers
            .iter()
            .map(|handler| (title(handler), handler)),
    );
    // The sort is stable, so the handlers for one message stay in the order in which they are tried.
    handlers.sort_by(|left, right| left.0.cmp(&right.0));
    let handlers = handlers
        .into_iter()
        .map(|((_, title), handler)| printer.handler(title, handler));
    let handlers = Vec::from_iter(handlers);
    let functions = BTreeSet::from_iter(program.functions.iter().map(|function| {
        (
            printer.function(function),
            library::contains(program, function),
        )
    }));

    let mut text = format!("program {}\n\n", printable(&program.name));
    let tables = [
        ("interface", interface::lines(original)),
        ("parameters", parameters(program)),
        (
            "prebuilt constants",
            constants(program, &printer.mentioned_constants),
        ),
        ("state", state(program)),
        ("messages", messages(program, original)),
        ("timers", timers(program)),
    ];
    for (title, lines) in tables.into_iter().filter(|(_, lines)| !lines.is_empty()) {
        text += &section(title, lines.iter().map(|line| printable(line)));
    }
    let declarations = types::sections(program, &printer.mentioned_types, types::packing_name);
    text.extend(declarations.lines().map(|line| printable(line) + "\n"));
    let mut digests = Vec::new();
    for (part, is_library) in handlers
        .into_iter()
        .map(|part| (part, false))
        .chain(functions)
    {
        match form {
            Library::Code => push_part(&part.full, &mut text),
            Library::Digests if is_library => digests.push(library::digested(
                &printable(part.full[0].trim_start_matches("function ")),
                &part.full,
            )),
            Library::Digests => push_part(&part.short, &mut text),
        }
    }
    if !digests.is_empty() {
        text += &section(library::TITLE, digests);
    }
    text.pop();
    text
}

fn push_part(lines: &[String], text: &mut String) {
    text.extend(lines.iter().map(|line| printable(line) + "\n"));
    text.push('\n');
}

/// The rank of a handler's kind in a listing, and its title.
fn title(handler: &Handler) -> (u8, String) {
    let name = &handler.name;
    match handler.kind {
        HandlerKind::Init => (0, "initial state".to_owned()),
        HandlerKind::Start => (1, "on start".to_owned()),
        HandlerKind::Upgrade => (2, "on upgrade".to_owned()),
        HandlerKind::Message(_) => (3, format!("on {name}")),
        HandlerKind::Timer(_) => (4, format!("on timer {name}")),
        HandlerKind::Invariant => (5, format!("invariant {name:?}")),
        HandlerKind::Probe | HandlerKind::Introduction => (6, format!("probe {name:?}")),
    }
}

fn parameters(program: &Program) -> Vec<String> {
    let parameters = program.params.iter();
    parameters
        .map(|parameter| {
            types::field(
                program,
                &parameter.name,
                parameter.ty,
                parameter.default.as_ref(),
            )
        })
        .collect()
}

/// The prebuilt constants that the code uses. Tests can use others.
fn constants(program: &Program, used: &BTreeSet<String>) -> Vec<String> {
    let values = types::defaults(program);
    let fields = program.types.fields(program.params_record).iter().zip(0..);
    let fields = fields
        .skip(program.params.len())
        .filter(|(field, _)| used.contains(&field.name));
    let mut lines = Vec::from_iter(fields.map(|(field, index)| {
        let value = values.get(&(program.params_record, index)).copied();
        types::field(program, &field.name, field.ty, value)
    }));
    lines.sort();
    lines
}

fn state(program: &Program) -> Vec<String> {
    let variables = program.types.fields(program.state_record).iter();
    variables
        .map(|variable| types::field(program, &variable.name, variable.ty, None))
        .collect()
}

/// Renaming a type changes its fingerprint, so those come from the original program.
fn messages(program: &Program, original: &Program) -> Vec<String> {
    let mut lines = Vec::from_iter(program.declared_messages().map(|record| {
        let fields = program.types.fields(record).iter();
        let fields =
            Vec::from_iter(fields.map(|field| types::field(program, &field.name, field.ty, None)));
        let text = format!("{} {{ {} }}", program.types.name(record), fields.join(", "));
        format!(
            "{text:<60} ; fingerprint {:016x}",
            original.types.fingerprint(record)
        )
    }));
    lines.sort();
    lines
}

fn timers(program: &Program) -> Vec<String> {
    let timers = program.timers.iter();
    timers
        .map(|timer| format!("{}({})", timer.name, program.types.name(timer.key)))
        .collect()
}
