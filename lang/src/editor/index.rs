//! Where one program uses some names, and which declaration each use stands for.

use std::collections::{BTreeMap, BTreeSet};

use super::exposure::{Exposure, Exposures};
use super::repair::{moved, repaired};
use super::symbol::Kind;
use crate::check::uses;
use crate::diagnostics::Diagnostic;
use crate::resolve::{Files, Part, load};
use crate::source::{SourceFile, Span};
use crate::syntax::ast::{self, ItemKind};
use crate::syntax::{Token, lex};
use crate::typing::Meaning;

/// A file that can hold a name.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Origin {
    /// A file of the project, by its number.
    Own(usize),
    /// A module of the standard library, by its name without `std.`.
    Library(String),
}

/// Where a name starts.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Place {
    pub(super) file: Origin,
    pub(super) offset: usize,
}

/// A name in one role. The `name` of `Task { name }` has two: it is a field and a variable.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Mention {
    pub(super) place: Place,
    pub(super) is_field: bool,
}

/// What is known about a declaration other than that of a local name.
#[derive(Clone, Copy)]
pub(super) struct Global {
    pub(super) kind: Kind,
    pub(super) exposure: Exposure,
}

#[derive(Default)]
pub(super) struct Index {
    /// Each use with its declaration, and each declaration with itself.
    pub(super) links: BTreeSet<(Mention, Mention)>,
    pub(super) globals: BTreeMap<Mention, Global>,
    /// The words with these names that stand for no declaration. They are built in, or an error hides them.
    pub(super) unresolved: Vec<Place>,
    pub(super) errors: Vec<(Place, Diagnostic)>,
    /// Whether the errors are syntax errors, so that the links are those of repaired files.
    pub(super) is_repaired: bool,
}

/// Whether a text has a name as a whole word.
pub(super) fn mentions(text: &str, name: &str) -> bool {
    let is_word = super::context::is_word_character;
    text.match_indices(name).any(|(at, _)| {
        !text[..at].ends_with(is_word) && !text[at + name.len()..].starts_with(is_word)
    })
}

impl Index {
    /// Indexes the program whose files have these names and numbers, the main file first.
    pub(super) fn new(program: &[(String, usize)], texts: &[&str], names: &[&str]) -> Index {
        let load_with = |prepare: fn(&str) -> String| {
            let source =
                |(name, file): &(String, usize)| SourceFile::new(name, prepare(texts[*file]));
            load(&source(&program[0]).with_modules(program[1..].iter().map(source).collect()))
        };
        let files = load_with(str::to_owned);
        let builder = Builder::new(&files, program, texts, names);
        if files.diagnostics.is_empty() {
            return builder.build();
        }
        Index {
            errors: builder.errors(files.diagnostics.clone()),
            is_repaired: true,
            ..Builder::new(&load_with(repaired), program, texts, names).build()
        }
    }
}

struct Builder<'a> {
    files: &'a Files,
    program: &'a [(String, usize)],
    texts: &'a [&'a str],
    names: &'a [&'a str],
    /// The records, messages and enums by their names.
    types: BTreeMap<&'a str, &'a ItemKind>,
    index: Index,
}

impl<'a> Builder<'a> {
    fn new(
        files: &'a Files,
        program: &'a [(String, usize)],
        texts: &'a [&'a str],
        names: &'a [&'a str],
    ) -> Self {
        // A program's own message replaces one of the standard library.
        let mut parts: Vec<&Part> = files.parts.iter().collect();
        parts.sort_by_key(|part| !part.is_library);
        let items = parts.into_iter().flat_map(|part| &part.program.items);
        let types = items.filter_map(|item| Some((&*item.kind.type_name()?.text, &item.kind)));
        Builder {
            files,
            program,
            texts,
            names,
            types: types.collect(),
            index: Index::default(),
        }
    }

    fn build(mut self) -> Index {
        let files = self.files;
        let is_mentioning = |part: &&Part| {
            let text = files.source.slice(part.span);
            self.names.iter().any(|name| mentions(text, name))
        };
        let parts: Vec<&Part> = files.parts.iter().filter(is_mentioning).collect();
        let (found, diagnostics) = uses(files, self.names, |module| {
            !module.is_library && parts.iter().any(|part| part.module == module.name)
        });
        for (span, meaning) in found {
            match meaning {
                Meaning::Declared(declared) => self.link(span, declared, false),
                Meaning::FieldOf(record) => {
                    if let Some(field) = self.member(&record, files.source.slice(span)) {
                        self.link(span, field, true);
                    }
                }
            }
        }
        let exposures = Exposures::new(files, &self.types);
        for part in parts {
            for item in &part.program.items {
                // The name of a replaced message then counts as a use of the program's own.
                let winner = item
                    .kind
                    .type_name()
                    .and_then(|name| self.types.get(&*name.text));
                if !part.is_library || winner.is_none_or(|it| std::ptr::eq(*it, &item.kind)) {
                    self.declarations(&item.kind, &exposures);
                }
            }
            self.tokens(part);
        }
        self.index.errors = self.errors(diagnostics);
        self.index
    }

    /// Links the names that an item declares to themselves.
    fn declarations(&mut self, item: &ItemKind, exposures: &Exposures) {
        let within = item
            .type_name()
            .map_or(Exposure::default(), |name| exposures.of(&name.text));
        let mut declare = |name: &ast::Name, kind, exposure| {
            if self.names.contains(&&*name.text) {
                let is_field = kind == Kind::Field;
                self.link(name.span, name.span, is_field);
                if kind != Kind::Variable {
                    let place = self.place(name.span);
                    let global = Global { kind, exposure };
                    self.index
                        .globals
                        .insert(Mention { place, is_field }, global);
                }
            }
        };
        match item {
            ItemKind::Param(it) => declare(&it.name, Kind::State, Exposure::SETTING),
            ItemKind::Const(it) => declare(&it.name, Kind::Constant, within),
            ItemKind::Alias(it) => declare(&it.name, Kind::Type, Exposure::default()),
            ItemKind::Timer(it) => declare(&it.name, Kind::Timer, Exposure::STORED),
            ItemKind::State(variables) => {
                for variable in variables {
                    declare(&variable.name, Kind::State, Exposure::STORED);
                }
            }
            ItemKind::Function(it) => {
                declare(&it.name, Kind::Function, within);
                for parameter in &it.parameters {
                    declare(&parameter.name, Kind::Variable, within);
                }
            }
            ItemKind::Record(it) | ItemKind::Message(it) => {
                let is_message = matches!(item, ItemKind::Message(_));
                let kind = if is_message {
                    Kind::Message
                } else {
                    Kind::Record
                };
                declare(&it.name, kind, within);
                for field in &it.fields {
                    declare(&field.name, Kind::Field, within);
                }
            }
            ItemKind::Enum(it) => {
                declare(&it.name, Kind::Enum, within);
                for variant in &it.variants {
                    declare(&variant.name, Kind::Variant, within);
                }
            }
            _ => {}
        }
    }

    /// Links the uses of types and variants in a file, and notes the words that are left.
    fn tokens(&mut self, part: &Part) {
        let text = self.files.source.slice(part.span);
        let mut lexed = lex(text);
        lexed.shift(part.span.start as usize);
        let tokens = lexed.tokens;
        let linked = self.index.links.iter().map(|(used, _)| used.place.clone());
        let linked: BTreeSet<Place> = linked.collect();
        for (at, &(start, token, end)) in tokens.iter().enumerate() {
            let span = Span::new(start, end);
            let name = self.files.source.slice(span);
            if !self.names.contains(&name) || linked.contains(&self.place(span)) {
                continue;
            }
            let declared = match (&tokens[..at], token) {
                ([.., (_, Token::Upper(of), _), (_, Token::Dot, _)], Token::Upper(_)) => {
                    self.member(of, name)
                }
                (_, Token::Upper(_)) => {
                    let global = self.types.get(name).and_then(|item| item.type_name());
                    let is_qualifier = matches!(tokens.get(at + 1), Some((_, Token::Dot, _)));
                    let parameter = type_parameter(part, span, name).filter(|_| !is_qualifier);
                    parameter.or(global).map(|name| name.span)
                }
                _ => None,
            };
            match declared {
                Some(declared) => self.link(span, declared, false),
                None => self.index.unresolved.push(self.place(span)),
            }
        }
    }

    /// Where a field or variant of a type is declared.
    fn member(&self, ty: &str, name: &str) -> Option<Span> {
        let members: Vec<&ast::Name> = match self.types.get(ty)? {
            ItemKind::Record(it) | ItemKind::Message(it) => {
                it.fields.iter().map(|it| &it.name).collect()
            }
            ItemKind::Enum(it) => it.variants.iter().map(|it| &it.name).collect(),
            _ => return None,
        };
        Some(members.into_iter().find(|it| it.text == name)?.span)
    }

    fn link(&mut self, used: Span, declared: Span, is_field: bool) {
        let [used, declared] = [used, declared].map(|span| Mention {
            place: self.place(span),
            is_field,
        });
        self.index.links.insert((used, declared));
    }

    fn errors(&self, mut diagnostics: Vec<Diagnostic>) -> Vec<(Place, Diagnostic)> {
        diagnostics.retain(Diagnostic::is_error);
        let errors = self.files.shown(diagnostics).into_iter();
        errors
            .map(|error| (self.place(error.span), error))
            .collect()
    }

    /// Where a span starts in the file as it was before any repair.
    fn place(&self, span: Span) -> Place {
        let part = self.files.part_at(span);
        let offset = span.start.saturating_sub(part.span.start) as usize;
        let own = self.program.iter().find(|(name, _)| *name == part.name);
        let Some(&(_, file)) = own.filter(|_| !part.is_library) else {
            let file = Origin::Library(part.module.clone());
            return Place { file, offset };
        };
        let (text, original) = (self.files.source.slice(part.span), self.texts[file]);
        Place {
            file: Origin::Own(file),
            offset: match text == original {
                true => offset,
                false => moved(offset, text, original),
            },
        }
    }
}

/// The type parameter with this name of the declaration around `span`.
fn type_parameter<'a>(part: &'a Part, span: Span, name: &str) -> Option<&'a ast::Name> {
    let items = &part.program.items;
    let item = items[..items.partition_point(|item| item.span.start <= span.start)].last()?;
    let parameters = match &item.kind {
        ItemKind::Function(it) => &it.type_parameters,
        ItemKind::Record(it) => &it.type_parameters,
        _ => return None,
    };
    parameters
        .iter()
        .map(|it| &it.name)
        .find(|it| it.text == name)
}
