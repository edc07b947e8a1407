//! The symbols that code can name at the cursor.

use pasc_vm::types::{Type, TypeId};

use super::context::{Context, Tokens, expression};
use super::declarations::Declarations;
use super::manual::Manual;
use super::symbol::{Kind, Symbol};
use crate::resolve::{Files, OWN_NAMES, Part, TYPE_NAMES};
use crate::source::resolved;
use crate::syntax::ast::{self, ItemKind};
use crate::syntax::{Token, lex};
use crate::typing::{Inspector, Local, built_in_functions};

/// The words of the language, as the grammar lists them.
pub fn keywords() -> impl Iterator<Item = &'static str> {
    include_str!("../syntax/grammar.lalrpop").lines().filter_map(|line| {
        let (word, _) = line.trim().strip_prefix('"')?.split_once("\" => Token::")?;
        let is_keyword = matches!(lex(word).tokens[..], [(_, token, _)] if !matches!(token, Token::Lower(_)));
        // These are lexed as names outside their statements.
        let is_keyword = is_keyword || ["attempt", "fail", "error", "skip"].contains(&word);
        (is_keyword && word.bytes().all(|byte| byte.is_ascii_lowercase())).then_some(word)
    })
}

/// The names of the built-in types.
pub fn type_names() -> impl Iterator<Item = &'static str> {
    TYPE_NAMES.into_iter()
}

/// The keywords that start a declaration, and no statement.
const DECLARING: [&str; 15] = [
    "use",
    "param",
    "const",
    "record",
    "message",
    "enum",
    "state",
    "volatile",
    "timer",
    "drop",
    "on",
    "fn",
    "proc",
    "invariant",
    "migration",
];

/// The program as seen from the cursor.
pub(super) struct Scope<'s, 'a> {
    files: Vec<Declarations<'s>>,
    /// The cursor's file, and its declaration that the cursor is in.
    own: Declarations<'s>,
    item: Option<&'s ast::Item>,
    inspector: &'s mut Inspector<'a>,
    manual: Manual<'s>,
}

impl<'s, 'a> Scope<'s, 'a> {
    pub(super) fn new(
        files: &'s Files,
        part: &'s Part,
        offset: u32,
        inspector: &'s mut Inspector<'a>,
        manual: &'s str,
    ) -> Self {
        let declarations = |part: &'s Part| Declarations::new(part, files.source.slice(part.span));
        let mut items = part.program.items.iter();
        Scope {
            files: files.parts.iter().map(declarations).collect(),
            own: declarations(part),
            item: items.find(|item| (item.span.start..=item.span.end).contains(&offset)),
            inspector,
            manual: Manual::new(manual),
        }
    }

    /// What the token at `index` stands for.
    pub(super) fn symbol(&mut self, tokens: &Tokens, index: usize) -> Option<Symbol> {
        if let Some(ItemKind::Use(used)) = self.item.map(|item| &item.kind) {
            return self.used(used);
        }
        let Some(name) = tokens.word(index) else {
            return self.expression();
        };
        let declared = self.inspector.found.declared.as_ref();
        if let Some(local) = declared.filter(|local| local.name.text == name) {
            return Some(self.local(local));
        }
        let context = tokens.context(index);
        let next = tokens.get(index + 1);
        let mut symbols = match context {
            // `Task { name }` also uses the variable `name`.
            Context::Field(_) if next != Some(Token::Colon) => {
                [self.code(), self.symbols(&context)].concat()
            }
            Context::Code => [self.declared_here(tokens, index), self.code()].concat(),
            _ => self.symbols(&context),
        };
        symbols.retain(|symbol| symbol.name == name && symbol.kind != Kind::Keyword);
        // A function, a variable, a module and a type can all have the same name.
        let member = tokens.word(index + 2).filter(|_| next == Some(Token::Dot));
        let is_prefix = member
            .is_some_and(|member| self.module_members(name).iter().any(|it| it.name == member));
        let fits = |symbol: &Symbol| match symbol.kind {
            Kind::Module => is_prefix,
            _ => !is_prefix && symbol.is_callable() == (next == Some(Token::LeftParen)),
        };
        let Some(mut symbol) = symbols.into_iter().min_by_key(|symbol| !fits(symbol)) else {
            return self
                .expression()
                .filter(|_| matches!(context, Context::Code));
        };
        if symbol.kind == Kind::Method
            && let Some(result) = tokens.call(index).and_then(|call| self.type_of(call))
        {
            let arrow = format!(" -> {}", self.type_name(result));
            symbol.signature = symbol.signature.replace('\n', &format!("{arrow}\n")) + &arrow;
        }
        Some(symbol)
    }

    /// Everything that can be written in a context, the nearest first.
    pub(super) fn symbols(&mut self, context: &Context) -> Vec<Symbol> {
        let keyword = |word| Symbol::built_in(word, Kind::Keyword, word);
        match *context {
            Context::Declaration => DECLARING.into_iter().chain(["test"]).map(keyword).collect(),
            Context::Library => pasc_stdlib::names()
                .map(|name| Symbol::built_in(name, Kind::Module, format!("use std.{name}")))
                .collect(),
            Context::Event => {
                let messages = self
                    .types()
                    .into_iter()
                    .filter(|it| it.kind == Kind::Message);
                messages
                    .chain(["start", "end", "timer", "upgrade"].map(keyword))
                    .collect()
            }
            Context::Timer(None) => {
                let has_timers = |it: &Symbol| !timers(self.module(&it.name)).is_empty();
                timers(Some(&self.own))
                    .into_iter()
                    .chain(self.modules().into_iter().filter(has_timers))
                    .collect()
            }
            Context::Timer(Some(prefix)) => timers(self.module(prefix)),
            Context::Member(receiver) => self.members(receiver),
            Context::Field(record) => match self.declaration(record) {
                Some((file, item)) => file.members(item),
                None => self
                    .type_of(record)
                    .map_or(Vec::new(), |ty| self.fields(ty)),
            },
            Context::Setting => {
                let params = self.files.iter().flat_map(Declarations::params);
                let own = self.manual.built_in("self", Kind::Variable);
                params.chain([own]).chain(self.modules()).collect()
            }
            Context::Type => self.types(),
            Context::Code => {
                let words = keywords().filter(|word| !DECLARING.contains(word));
                self.code().into_iter().chain(words.map(keyword)).collect()
            }
        }
    }

    /// The names that a statement or expression can start with.
    fn code(&self) -> Vec<Symbol> {
        let found = &self.inspector.found;
        let mut symbols: Vec<Symbol> = found.locals.iter().rev().map(|it| self.local(it)).collect();
        symbols.extend(self.parameters().into_iter().filter(Symbol::is_callable));
        let is_value = |it: &Symbol| {
            !it.is_type() && it.kind != Kind::Timer && !(found.is_pure && it.kind == Kind::State)
        };
        symbols.extend(self.own.all().into_iter().filter(is_value));
        symbols.extend(self.modules());
        symbols.extend(OWN_NAMES.map(|name| self.manual.built_in(name, Kind::Variable)));
        symbols.extend(
            built_in_functions()
                .into_iter()
                .map(|name| self.manual.built_in(name, Kind::Function)),
        );
        symbols.extend(self.types());
        symbols
    }

    /// The symbols of the current declaration, if the word at `index` is in a place that declares one of them.
    fn declared_here(&self, tokens: &Tokens, index: usize) -> Vec<Symbol> {
        use Token::*;
        let Some(item) = self.item else {
            return Vec::new();
        };
        match (&item.kind, tokens.before(index, 1)) {
            (ItemKind::Timer(_), Some(Timer)) => self.own.of(item),
            _ if self.inspector.found.expression.is_some() => Vec::new(),
            (_, Some(LeftBrace | Comma | Separator)) => self.own.members(item),
            _ => Vec::new(),
        }
    }

    fn parameters(&self) -> Vec<Symbol> {
        self.item
            .map_or(Vec::new(), |item| self.own.parameters(item))
    }

    /// Types are visible in the whole program.
    fn types(&self) -> Vec<Symbol> {
        let declared = self
            .parameters()
            .into_iter()
            .chain(self.files.iter().flat_map(Declarations::all));
        let built_in = type_names().map(|name| self.manual.built_in(name, Kind::Type));
        declared.filter(Symbol::is_type).chain(built_in).collect()
    }

    fn modules(&self) -> Vec<Symbol> {
        let modules = self.inspector.names().modules.iter().zip(&self.files);
        let others = modules.filter(|(module, _)| module.name != self.inspector.module);
        others
            .filter_map(|(module, file)| Some(file.module(module.prefix?)))
            .collect()
    }

    /// The module that a prefix stands for. A local variable hides a module.
    fn module(&self, prefix: &str) -> Option<&Declarations<'s>> {
        let is_hidden = self
            .inspector
            .found
            .locals
            .iter()
            .any(|local| local.name.text == prefix);
        let name = self
            .inspector
            .names()
            .module_named(prefix)
            .filter(|_| !is_hidden)?;
        self.files.iter().find(|file| file.part.module == name)
    }

    fn module_members(&self, prefix: &str) -> Vec<Symbol> {
        let mut symbols = self.module(prefix).map_or(Vec::new(), Declarations::all);
        symbols.retain(|it| !it.is_type() && it.kind != Kind::Timer);
        symbols
    }

    /// The module that a `use` imports.
    fn used(&self, used: &ast::Use) -> Option<Symbol> {
        let name = match used {
            ast::Use::Library(path) => path.last()?.text.clone(),
            ast::Use::File(path) => resolved("", path)
                .rsplit('/')
                .next()?
                .strip_suffix(".pasc")?
                .to_owned(),
        };
        Some(self.module(&name)?.module(&name))
    }

    /// What can follow `receiver` and a dot.
    fn members(&mut self, receiver: &str) -> Vec<Symbol> {
        match self.declaration(receiver) {
            Some((
                file,
                item @ ast::Item {
                    kind: ItemKind::Enum(_),
                    ..
                },
            )) => return file.members(item),
            Some((
                _,
                ast::Item {
                    kind: ItemKind::Record(record),
                    ..
                },
            )) if record.byte_order.is_some() => {
                return vec![self.manual.method(receiver, "unpack")];
            }
            _ => {}
        }
        let mut symbols = self.module_members(receiver);
        if let Some(ty) = self.type_of(receiver) {
            let (methods, name) = (self.inspector.methods(ty), self.type_name(ty));
            symbols.extend(self.fields(ty));
            symbols.extend(
                methods
                    .into_iter()
                    .map(|method| self.manual.method(&name, method)),
            );
        }
        symbols
    }

    /// The fields of a record or tuple, with the types that they have in this instance of it.
    fn fields(&self, ty: TypeId) -> Vec<Symbol> {
        let types = &self.inspector.names().types;
        let declared = match types.get(ty) {
            Some(Type::Tuple { .. }) => None,
            Some(Type::Record { name, .. }) => {
                match self.declaration(name.split('<').next().unwrap_or(name)) {
                    Some((file, item)) => Some(file.members(item)),
                    // The checker represents a type parameter as a record.
                    None => return Vec::new(),
                }
            }
            _ => return Vec::new(),
        };
        let fields = types.fields(ty).iter().map(|field| {
            let signature = format!("{}: {}", field.name, types.name(field.ty));
            match declared.iter().flatten().find(|it| it.name == field.name) {
                Some(symbol) => Symbol {
                    signature,
                    ..symbol.clone()
                },
                None => Symbol::built_in(&field.name, Kind::Field, signature),
            }
        });
        fields.collect()
    }

    /// The record, message or enum with this name.
    fn declaration(&self, name: &str) -> Option<(&Declarations<'s>, &'s ast::Item)> {
        let declares = |item: &&ast::Item| match &item.kind {
            ItemKind::Record(it) | ItemKind::Message(it) => it.name.text == name,
            ItemKind::Enum(it) => it.name.text == name,
            _ => false,
        };
        self.files
            .iter()
            .find_map(|file| Some((file, file.part.program.items.iter().find(declares)?)))
    }

    fn local(&self, local: &Local) -> Symbol {
        let keyword = if local.changeable { "var" } else { "let" };
        let ty = local
            .ty
            .map_or(String::new(), |ty| format!(": {}", self.type_name(ty)));
        self.own.symbol(
            &local.name,
            Kind::Variable,
            format!("{keyword} {}{ty}", local.name.text),
        )
    }

    /// The type of the innermost expression around the cursor.
    fn expression(&mut self) -> Option<Symbol> {
        let (expr, hint) = self.inspector.found.expression.clone()?;
        let ty = self.inspector.type_of(&expr, hint)?;
        Some(Symbol::built_in("", Kind::Expression, self.type_name(ty)))
    }

    fn type_of(&mut self, code: &str) -> Option<TypeId> {
        self.inspector.type_of(&expression(code)?, None)
    }

    fn type_name(&self, ty: TypeId) -> String {
        self.inspector.names().types.name(ty)
    }
}

fn timers(file: Option<&Declarations>) -> Vec<Symbol> {
    let symbols = file.into_iter().flat_map(Declarations::all);
    symbols.filter(|it| it.kind == Kind::Timer).collect()
}
