//! The table of declared names, and the names that the language itself provides.

use std::collections::BTreeMap;

use indexmap::IndexMap;
use pasc_vm::packing::{Packing, PackingId};
use pasc_vm::program::MessageId;
use pasc_vm::types::{Type, TypeId, TypeTable};

use crate::diagnostics::{Diagnostic, Hint, MAX_DIAGNOSTICS, codes, did_you_mean};
use crate::source::Span;
use crate::syntax::ast;
use crate::typed::Basic;
use crate::typed::constant::Constant;

/// Names that the language itself gives.
pub(crate) const OWN_NAMES: [&str; 4] = ["self", "sender", "now", "none"];

/// Built-in functions whose names are reserved. Newer ones are not, because released programs may use their names.
pub(crate) const OWN_FUNCTIONS: [&str; 13] = [
    "all",
    "any",
    "sum",
    "min",
    "max",
    "random",
    "address",
    "some",
    "digest",
    "encode",
    "crc32",
    "sha256",
    "hmac_sha256",
];

/// The module of the functions that the language's own methods are.
pub(crate) const PRELUDE: &str = "std prelude";

/// The standard modules whose types the compiler knows.
pub(crate) const DECIMAL: &str = "decimal";
pub(crate) const DATE: &str = "date";

/// A file that the program consists of.
#[derive(Clone, Copy)]
pub(crate) struct Module<'a> {
    /// Its name; empty for the main file.
    pub(crate) name: &'a str,
    /// What other files write before its names, if they can use them.
    pub(crate) prefix: Option<&'a str>,
    pub(crate) program: &'a ast::Program,
    /// Whether it comes with the compiler.
    pub(crate) is_library: bool,
    /// Whether all of its code is wanted: by an editor that asks about it, or because its tests are to run.
    pub(crate) is_wanted: bool,
    /// Whether an earlier check has accepted all of its code.
    pub(crate) is_accepted: bool,
    /// The index of the module that uses it; of several, the one nearest to the main file.
    pub(crate) user: Option<usize>,
    /// Its place in the order of handlers: before its user, and otherwise in the order of the `use`s.
    pub(crate) rank: usize,
}

impl Module<'_> {
    pub(crate) fn has_handlers(&self) -> bool {
        let mut items = self.program.items.iter();
        items.any(|item| {
            matches!(
                item.kind,
                ast::ItemKind::Handler(_) | ast::ItemKind::Migration(_)
            )
        })
    }

    /// Whether it adds to the process, and is not just a collection of types, constants and functions.
    pub(crate) fn is_stateful(&self) -> bool {
        use ast::ItemKind::{Handler, Invariant, Migration, Param, State, Timer};
        let mut kinds = self.program.items.iter().map(|item| &item.kind);
        kinds.any(|kind| {
            matches!(
                kind,
                Param(_) | State(_) | Timer(_) | Handler(_) | Migration(_) | Invariant(_)
            )
        })
    }

    /// Whether all of it is checked. In other modules, a function is checked only if something calls it.
    pub(crate) fn is_checked_whole(&self) -> bool {
        let is_needed = self.is_wanted || !self.is_library && self.is_stateful();
        self.name.is_empty() || is_needed && !self.is_accepted
    }
}

/// The name by which a function of a module is known.
pub(crate) fn qualified(module: &str, name: &str) -> String {
    if module.is_empty() {
        name.to_string()
    } else {
        format!("{module}.{name}")
    }
}

/// A name without its prefix. For a type, this is the name that it is stored and sent under.
pub(crate) fn unqualified(name: &str) -> &str {
    name.split_once('.').map_or(name, |(_, name)| name)
}

/// A declaration of a type.
#[derive(Clone, Copy)]
pub(crate) enum Declared<'a> {
    Record(&'a ast::Fields),
    Enum(&'a ast::Enum),
    Alias(&'a ast::Type),
}

/// A declared record, message, enum or alias, and how far its parts are known.
pub(super) enum Record<'a> {
    Declared(Declared<'a>),
    /// Its fields are being looked at: meeting it now means that it contains itself.
    Open,
    /// `None` after an error that was reported.
    Known(Option<TypeId>),
}

/// A declared message.
#[derive(Debug)]
pub(crate) struct MessageName {
    pub(crate) id: MessageId,
    /// `None` after an error in its fields.
    pub(crate) record: Option<TypeId>,
}

/// A parameter or a variable of the state.
#[derive(Debug)]
pub(crate) struct VariableName<'a> {
    pub(crate) ty: Option<TypeId>,
    pub(crate) declared: &'a ast::Variable,
    pub(crate) module: &'a str,
}

/// A declared timer.
#[derive(Debug)]
pub(crate) struct TimerName<'a> {
    pub(crate) declared: &'a ast::Timer,
    pub(crate) module: &'a str,
    /// The type of its keys; that of an empty record if it has none, `None` after an
    /// error.
    pub(crate) key: Option<TypeId>,
}

/// A declared function.
#[derive(Clone, Copy, Debug)]
pub(crate) struct FunctionName<'a> {
    pub(crate) declared: &'a ast::Function,
    /// The module that declares it; empty for the program itself.
    pub(crate) module: &'a str,
}

/// A declared constant.
#[derive(Debug)]
pub(crate) struct ConstantName<'a> {
    pub(crate) declared: &'a ast::Variable,
    pub(crate) module: &'a str,
    pub(crate) ty: Option<TypeId>,
    pub(crate) value: Constant,
}

/// What is known of packed layouts.
#[derive(Default)]
pub(crate) struct Packings {
    /// Each after those that it refers to.
    pub(crate) list: Vec<Packing>,
    /// Those of records; none after an error in one.
    pub(super) of: BTreeMap<TypeId, Option<PackingId>>,
    /// Whether the types that are looked at now are those of packed fields.
    pub(super) inside: bool,
}

impl Packings {
    /// The layout of a record, if it has one; inside, none after an error.
    pub(crate) fn of(&self, ty: TypeId) -> Option<Option<PackingId>> {
        self.of.get(&ty).copied()
    }

    /// Fields of a declaration with this byte order are looked at until [`Packings::leave`] is given the result.
    pub(super) fn enter(&mut self, order: Option<&ast::Name>) -> bool {
        std::mem::replace(&mut self.inside, order.is_some())
    }

    pub(super) fn leave(&mut self, outer: bool) {
        self.inside = outer;
    }

    pub(super) fn add(&mut self, packing: Packing) -> PackingId {
        self.list.push(packing);
        PackingId(self.list.len() as u32 - 1)
    }
}

/// What the names of a program stand for.
pub(crate) struct Names<'a> {
    pub(crate) types: TypeTable,
    pub(crate) basic: Basic,
    /// `Decimal`, if the program uses `std.decimal`.
    pub(crate) decimal: Option<TypeId>,
    /// `Date`, if the program uses `std.date`.
    pub(crate) date: Option<TypeId>,
    /// The names in `records` that are aliases.
    pub(super) aliases: Vec<&'a str>,
    pub(super) records: IndexMap<&'a str, (Record<'a>, Span)>,
    /// Records whose uses choose types.
    pub(super) generic: IndexMap<&'a str, &'a ast::Fields>,
    /// The generic records whose fields are being looked at.
    pub(super) open_generics: Vec<&'a str>,
    /// For which types the instances of generic records stand.
    pub(super) instances: BTreeMap<TypeId, Vec<TypeId>>,
    pub(crate) packed: Packings,
    /// What type parameters stand for where types are looked at now.
    pub(crate) type_arguments: Vec<(String, TypeId)>,
    pub(crate) messages: IndexMap<&'a str, MessageName>,
    /// The record of the message of `on end`, if a file has that handler. It is numbered after the declared messages.
    pub(crate) end: Option<TypeId>,
    pub(crate) params: IndexMap<&'a str, VariableName<'a>>,
    pub(crate) state: IndexMap<&'a str, VariableName<'a>>,
    pub(crate) timers: IndexMap<&'a str, TimerName<'a>>,
    pub(crate) functions: IndexMap<String, FunctionName<'a>>,
    pub(crate) constants: IndexMap<String, ConstantName<'a>>,
    /// The main file first.
    pub(crate) modules: Vec<Module<'a>>,
    pub(crate) diagnostics: Vec<Diagnostic>,
}

impl<'a> Names<'a> {
    pub(super) fn new(modules: &[Module<'a>]) -> Self {
        let mut types = TypeTable::default();
        let mut basic = |ty| types.intern(ty).unwrap_or(TypeId(0));
        let basic = Basic {
            int: basic(Type::Int),
            bool: basic(Type::Bool),
            text: basic(Type::Text),
            bytes: basic(Type::Bytes),
            address: basic(Type::Address),
            duration: basic(Type::Duration),
            float: basic(Type::Float),
        };
        Names {
            types,
            basic,
            decimal: None,
            date: None,
            aliases: Vec::new(),
            records: IndexMap::new(),
            generic: IndexMap::new(),
            open_generics: Vec::new(),
            instances: BTreeMap::new(),
            packed: Packings::default(),
            type_arguments: Vec::new(),
            messages: IndexMap::new(),
            end: None,
            params: IndexMap::new(),
            state: IndexMap::new(),
            timers: IndexMap::new(),
            functions: IndexMap::new(),
            constants: IndexMap::new(),
            modules: modules.to_vec(),
            diagnostics: Vec::new(),
        }
    }

    pub(crate) fn report(&mut self, diagnostic: Diagnostic) {
        self.diagnostics.push(diagnostic);
    }

    /// Reports an error, and gives up on the construct that has it.
    pub(crate) fn reject<T>(&mut self, diagnostic: Diagnostic) -> Option<T> {
        self.report(diagnostic);
        None
    }

    /// The hint that proposes the nearest of some names. Once there are more
    /// diagnostics than are shown, it is not worth the search.
    pub(crate) fn near<'n>(
        &self,
        name: &ast::Name,
        candidates: impl IntoIterator<Item = &'n str>,
    ) -> Option<Hint> {
        if self.diagnostics.len() > MAX_DIAGNOSTICS {
            return None;
        }
        did_you_mean(&name.text, name.span, candidates)
    }

    /// The name of the module that a prefix stands for.
    pub(crate) fn module_named(&self, prefix: &str) -> Option<&'a str> {
        let mut modules = self.modules.iter();
        Some(modules.find(|it| it.prefix == Some(prefix))?.name)
    }

    /// The module with this name.
    pub(crate) fn module(&self, name: &str) -> &Module<'a> {
        let found = self.modules.iter().find(|module| module.name == name);
        found.unwrap_or(&self.modules[0])
    }

    /// The declarations of all files with their modules, in the order of handlers.
    pub(crate) fn items(&self) -> Vec<(&'a str, &'a ast::Item)> {
        let mut modules = self.modules.clone();
        modules.sort_by_key(|module| module.rank);
        let items = |it: Module<'a>| it.program.items.iter().map(move |item| (it.name, item));
        modules.into_iter().flat_map(items).collect()
    }

    /// The number of a function with this name that a module sees.
    pub(crate) fn function(&self, module: &str, name: &str) -> Option<usize> {
        self.functions.get_index_of(&qualified(module, name))
    }

    /// The number of the constant that a name means in the code of a module.
    pub(crate) fn constant_named(&self, module: &str, name: &str) -> Option<usize> {
        let key = match name.split_once('.') {
            Some((prefix, name)) => qualified(self.module_named(prefix)?, name),
            None => qualified(module, name),
        };
        self.constants.get_index_of(&key)
    }

    /// The message whose type this is.
    pub(crate) fn message_of(&self, record: TypeId) -> Option<MessageId> {
        let mut messages = self.messages.values();
        let message = messages.find(|message| message.record == Some(record))?;
        Some(message.id)
    }

    /// The type of what an option holds; `None` for other types.
    pub(crate) fn option_value(&self, ty: TypeId) -> Option<TypeId> {
        match self.types.get(ty) {
            Some(&Type::Option { value }) => Some(value),
            _ => None,
        }
    }

    pub(crate) fn is_date(&self, ty: TypeId) -> bool {
        self.date == Some(ty)
    }

    /// The types for which an instance of a generic record stands; none for other types.
    pub(crate) fn arguments_of(&self, ty: TypeId) -> &[TypeId] {
        self.instances.get(&ty).map_or(&[], |types| types)
    }

    /// The generic record with this name.
    pub(crate) fn generic_record(&self, name: &str) -> Option<&'a ast::Fields> {
        self.generic.get(name).copied()
    }

    /// The record or enum with this name: `None` if there is none, else its type if known.
    pub(crate) fn record(&self, name: &str) -> Option<Option<TypeId>> {
        match self.records.get(name)?.0 {
            Record::Known(ty) => Some(ty),
            Record::Declared(_) | Record::Open => Some(None),
        }
    }

    /// Whether this is the name of a standard module that the program uses.
    fn uses_library(&self, name: &str) -> bool {
        self.modules
            .iter()
            .any(|module| module.is_library && module.name == name)
    }

    /// A type of a standard module, also if the program has taken its name.
    pub(crate) fn library_type(&self, module: &str, name: &str) -> Option<TypeId> {
        self.uses_library(module).then_some(())?;
        self.record(&qualified(module, name))
            .or_else(|| self.record(name))?
    }

    /// The hint for a type that is not declared: the standard module that has it, or else the nearest of `others` and the declared types.
    pub(crate) fn missing_type_hint<'n>(
        &'n self,
        name: &ast::Name,
        others: &[&'n str],
    ) -> Option<Hint> {
        let import = pasc_stdlib::module_of_type(&name.text).map(Hint::import);
        let declared = self.record_names().filter(|name| !name.contains('.'));
        let near = self.near(name, others.iter().copied().chain(declared));
        import.or(near)
    }

    /// Names of all records, messages and enums.
    pub(crate) fn record_names(&self) -> impl Iterator<Item = &'a str> {
        self.records.keys().chain(self.generic.keys()).copied()
    }
}

/// The diagnostic for a second declaration of a name.
pub(crate) fn declared_twice(name: &ast::Name, first: Span) -> Diagnostic {
    let message = format!("`{}` is declared twice", name.text);
    Diagnostic::new(&codes::DECLARED_TWICE, name.span, message).label(first, "first declared here")
}

/// The diagnostic for a declaration of one of the language's own names.
pub(crate) fn reserved(name: &ast::Name) -> Diagnostic {
    let message = format!("`{}` is a reserved name", name.text);
    Diagnostic::new(&codes::RESERVED_NAME, name.span, message)
}
