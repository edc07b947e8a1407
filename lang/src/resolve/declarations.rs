//! Collects the declarations of all files into [`Names`].
//!
//! Functions and constants belong to their module. Types have one name in the whole program. So do parameters, state
//! variables and timers: hosts and saved state know them without their module, so they can move between files.

use pasc_vm::program::{MessageId, end};

use super::names::*;
use crate::diagnostics::{Diagnostic, codes};
use crate::source::Span;
use crate::syntax::ast;
use crate::typed::constant::Constant;

/// How many declarations a program may have, tests and handlers included.
pub const MAX_DECLARATIONS: usize = 1000;
/// How many fields a record or message, or variables the state may have.
pub const MAX_FIELDS: usize = 200;

const SHARED_TYPES: &str =
    "types and messages of a module are visible in the whole program, so rename one of them";
const SHARED_NAMES: &str = "saved state and settings name variables, parameters and timers without their module, \
    so rename one of them";

/// Collects the declarations of a program and of the modules that it uses.
pub(crate) fn resolve<'a>(modules: &[Module<'a>]) -> Names<'a> {
    let mut names = Names::new(modules);
    for module in modules {
        names.check_counts(module.program);
        names.types_of(module);
    }
    // Messages come last, so that the order of types does not depend on where they are declared.
    let (messages, records): (Vec<usize>, Vec<usize>) =
        (0..names.records.len()).partition(|index| names.is_message(*index));
    for index in records {
        names.record_at(index, 0);
    }
    for (number, index) in messages.into_iter().enumerate() {
        names.messages[number].record = names.record_at(index, 0);
    }
    names.decimal = names.library_type(DECIMAL, "Decimal");
    names.date = names.library_type(DATE, "Date");
    for module in modules {
        names.functions(module);
        names.constants(module);
        names.variables(module);
        names.timers(module);
    }
    for (_, item) in names.items() {
        if let ast::ItemKind::Handler(handler) = &item.kind
            && let ast::Event::End(span) = handler.event
        {
            names.end = names.intern(end::record(), span);
        }
    }
    names
}

impl<'a> Names<'a> {
    /// The records, enums, aliases and messages of a file.
    fn types_of(&mut self, module: &Module<'a>) {
        for item in &module.program.items {
            match &item.kind {
                ast::ItemKind::Message(fields) if self.is_replaced(module, &fields.name) => {}
                ast::ItemKind::Record(fields) if self.declare_type(module, &fields.name) => {
                    if fields.type_parameters.is_empty() {
                        let row = Record::Declared(Declared::Record(fields));
                        let row = (row, fields.name.span);
                        self.records.insert(&fields.name.text, row);
                    } else {
                        self.generic.insert(&fields.name.text, fields);
                    }
                }
                ast::ItemKind::Enum(declared) if self.declare_type(module, &declared.name) => {
                    let row = Record::Declared(Declared::Enum(declared));
                    let row = (row, declared.name.span);
                    self.records.insert(&declared.name.text, row);
                }
                ast::ItemKind::Alias(alias) if self.declare_type(module, &alias.name) => {
                    let row = (
                        Record::Declared(Declared::Alias(&alias.ty)),
                        alias.name.span,
                    );
                    self.records.insert(&alias.name.text, row);
                    self.aliases.push(&alias.name.text);
                }
                ast::ItemKind::Message(fields) if self.declare_type(module, &fields.name) => {
                    let row = MessageName {
                        id: MessageId(self.messages.len() as u32),
                        record: None,
                    };
                    self.messages.insert(&fields.name.text, row);
                    let row = Record::Declared(Declared::Record(fields));
                    let row = (row, fields.name.span);
                    self.records.insert(&fields.name.text, row);
                }
                _ => {}
            }
        }
    }

    /// Whether the program declares its own version of a message of the standard library, such as `Close`.
    pub(crate) fn is_replaced(&self, module: &Module<'a>, name: &ast::Name) -> bool {
        let own = self.modules.iter().filter(|module| !module.is_library);
        let mut items = own.flat_map(|module| &module.program.items);
        module.is_library
            && items.any(|item| matches!(&item.kind, ast::ItemKind::Message(own) if own.name.text == name.text))
    }

    /// Whether the record with this number is that of a message.
    fn is_message(&self, index: usize) -> bool {
        let name = self.records.get_index(index).map(|row| row.0);
        name.is_some_and(|name| self.messages.contains_key(name))
    }

    fn check_counts(&mut self, program: &ast::Program) {
        if let Some(item) = program.items.get(MAX_DECLARATIONS) {
            let message = format!("a program can have at most {MAX_DECLARATIONS} declarations");
            self.report(Diagnostic::new(
                &codes::TOO_MANY_DECLARATIONS,
                item.span,
                message,
            ));
        }
        for item in &program.items {
            let (count, (what, parts)) = match &item.kind {
                ast::ItemKind::Record(fields) => (fields.fields.len(), ("a record", "fields")),
                ast::ItemKind::Message(fields) => (fields.fields.len(), ("a message", "fields")),
                ast::ItemKind::State(variables) => (variables.len(), ("the state", "variables")),
                ast::ItemKind::Enum(declared) => (declared.variants.len(), ("an enum", "variants")),
                _ => continue,
            };
            if count > MAX_FIELDS {
                let message = format!("{what} can have at most {MAX_FIELDS} {parts}");
                self.report(Diagnostic::new(
                    &codes::TOO_MANY_DECLARATIONS,
                    item.span,
                    message,
                ));
            }
        }
    }

    /// Whether the name of a record or message is new; reports it if not.
    fn declare_type(&mut self, module: &Module<'a>, name: &'a ast::Name) -> bool {
        let text = name.text.as_str();
        let first = self.records.get(text).map(|row| row.1);
        let first = first.or(self.generic.get(text).map(|fields| fields.name.span));
        if let Some(first) = first {
            let mut items = module.program.items.iter();
            let is_here = items.any(|item| (item.span.start..item.span.end).contains(&first.start));
            let hint = (!is_here).then(|| SHARED_TYPES.to_string());
            self.report(declared_twice(name, first).maybe_hint(hint));
        }
        first.is_none()
    }

    /// The functions of a file.
    fn functions(&mut self, module: &Module<'a>) {
        for item in &module.program.items {
            let ast::ItemKind::Function(declared) = &item.kind else {
                continue;
            };
            let name = &declared.name;
            let key = qualified(module.name, &name.text);
            if let Some(first) = self.functions.get(&key) {
                let first = first.declared.name.span;
                self.report(declared_twice(name, first));
            } else if OWN_FUNCTIONS.contains(&name.text.as_str()) || name.text == "_" {
                self.report(reserved(name).hint("there is a built-in function with this name"));
            } else {
                let module = module.name;
                self.functions
                    .insert(key, FunctionName { declared, module });
            }
        }
    }

    /// The constants of a file.
    fn constants(&mut self, module: &Module<'a>) {
        for item in &module.program.items {
            let ast::ItemKind::Const(declared) = &item.kind else {
                continue;
            };
            let name = &declared.name;
            let key = qualified(module.name, &name.text);
            let ty = self.ty(&declared.ty);
            if let Some(first) = self.constants.get(&key) {
                let first = first.declared.name.span;
                self.report(declared_twice(name, first));
            } else if is_reserved(name) {
                self.report(reserved(name));
            } else {
                let row = ConstantName {
                    declared,
                    module: module.name,
                    ty,
                    value: Constant::Later,
                };
                self.constants.insert(key, row);
            }
        }
    }

    /// The parameters and the variables of the state.
    fn variables(&mut self, module: &Module<'a>) {
        let mut state_block: Option<Span> = None;
        for item in &module.program.items {
            match &item.kind {
                ast::ItemKind::Param(variable) => self.variable(variable, module.name, true),
                ast::ItemKind::State(variables) => {
                    if let Some(first) = state_block {
                        let (first, span) = (first.keyword("state"), item.span.keyword("state"));
                        let message = "the state is declared twice";
                        self.report(
                            Diagnostic::new(&codes::DECLARED_TWICE, span, message)
                                .label(first, "first declared here")
                                .hint("put all variables into one `state` block"),
                        );
                    }
                    state_block.get_or_insert(item.span);
                    for variable in variables {
                        self.variable(variable, module.name, false);
                    }
                }
                _ => {}
            }
        }
    }

    fn variable(&mut self, variable: &'a ast::Variable, module: &'a str, is_param: bool) {
        let name = &variable.name;
        let ty = self.ty(&variable.ty);
        let known = self
            .params
            .get(name.text.as_str())
            .or(self.state.get(name.text.as_str()));
        let known = known.map(|row| (row.declared.name.span, row.module));
        let constant = self.constants.get(&qualified(module, &name.text));
        let known = known.or(constant.map(|row| (row.declared.name.span, module)));
        if let Some((first, owner)) = known {
            let hint = (owner != module).then(|| SHARED_NAMES.to_string());
            self.report(declared_twice(name, first).maybe_hint(hint));
        } else if is_reserved(name) {
            self.report(reserved(name));
        } else {
            let row = VariableName {
                ty,
                declared: variable,
                module,
            };
            let names = if is_param {
                &mut self.params
            } else {
                &mut self.state
            };
            names.insert(&name.text, row);
        }
    }

    /// The timers.
    fn timers(&mut self, module: &Module<'a>) {
        for item in &module.program.items {
            let ast::ItemKind::Timer(declared) = &item.kind else {
                continue;
            };
            let name = &declared.name;
            let key = match &declared.key {
                Some(key) => self.ty(key).filter(|&ty| self.is_key(ty, key.span)),
                None => self.no_key(name.span),
            };
            if let Some(first) = self.timers.get(name.text.as_str()) {
                let hint = (first.module != module.name).then(|| SHARED_NAMES.to_string());
                let first = first.declared.name.span;
                self.report(declared_twice(name, first).maybe_hint(hint));
            } else if is_reserved(name) {
                self.report(reserved(name));
            } else {
                let module = module.name;
                self.timers.insert(
                    &name.text,
                    TimerName {
                        declared,
                        module,
                        key,
                    },
                );
            }
        }
    }
}

/// Whether no variable, constant or timer may have this name.
fn is_reserved(name: &ast::Name) -> bool {
    OWN_NAMES.contains(&name.text.as_str()) || name.text == "_"
}
