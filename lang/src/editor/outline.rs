//! The declarations of one file, as a tree for an editor's outline.

use std::ops::Range;

use super::repair::{moved, repaired};
use super::symbol::Kind;
use crate::source::{MAX_SOURCE_BYTES, SourceFile, Span};
use crate::syntax::ast::{self, Event, ItemKind};
use crate::syntax::parse;

/// A declaration, or a field or variant of one.
#[derive(Clone, Debug)]
pub struct Entry {
    /// Its name; for a handler, invariant or test, its head.
    pub name: String,
    /// Handlers, invariants and tests count as functions.
    pub kind: Kind,
    /// The bytes of the whole declaration.
    pub range: Range<usize>,
    /// The bytes of its name, which lie within `range`.
    pub name_range: Range<usize>,
    /// Its fields or variants.
    pub members: Vec<Entry>,
}

/// The declarations of a file in their order, even if it has syntax errors.
pub fn outline(text: &str) -> Vec<Entry> {
    if text.len() > MAX_SOURCE_BYTES {
        return Vec::new();
    }
    let source = SourceFile::new("", repaired(text));
    let outliner = Outliner {
        original: (source.text != text).then_some(text),
        repaired: &source.text,
    };
    let items = parse(&source).program.items;
    items
        .iter()
        .flat_map(|item| outliner.entries(item))
        .collect()
}

struct Outliner<'a> {
    /// The text before its repair, if it needed one.
    original: Option<&'a str>,
    repaired: &'a str,
}

impl Outliner<'_> {
    fn entries(&self, item: &ast::Item) -> Vec<Entry> {
        let named = |name: &ast::Name, kind| self.entry(&name.text, kind, name.span, item.span);
        let member =
            |name: &ast::Name, kind, end: Span| self.entry(&name.text, kind, name.span, end);
        let typed = |name: &ast::Name, kind, ty: &ast::Type, value: &Option<ast::Expr>| {
            member(name, kind, value.as_ref().map_or(ty.span, |it| it.span))
        };
        let record = |it: &ast::Fields, kind| Entry {
            members: (it.fields.iter())
                .map(|it| typed(&it.name, Kind::Field, &it.ty, &it.value))
                .collect(),
            ..named(&it.name, kind)
        };
        let block = |keyword: &str, rest: &str| {
            let name = format!("{keyword} {rest}");
            self.entry(&name, Kind::Function, item.span.keyword(keyword), item.span)
        };
        vec![match &item.kind {
            ItemKind::Param(it) => named(&it.name, Kind::State),
            ItemKind::Const(it) => named(&it.name, Kind::Constant),
            ItemKind::Function(it) => named(&it.name, Kind::Function),
            ItemKind::Alias(it) => named(&it.name, Kind::Type),
            ItemKind::Timer(it) => named(&it.name, Kind::Timer),
            ItemKind::Record(it) => record(it, Kind::Record),
            ItemKind::Message(it) => record(it, Kind::Message),
            ItemKind::Enum(it) => Entry {
                members: (it.variants.iter())
                    .map(|it| member(&it.name, Kind::Variant, it.name.span))
                    .collect(),
                ..named(&it.name, Kind::Enum)
            },
            ItemKind::State(variables) => {
                let entry = |it: &ast::Variable| typed(&it.name, Kind::State, &it.ty, &it.value);
                return variables.iter().map(entry).collect();
            }
            ItemKind::Migration(it) => {
                block("migration", &format!("{} {}", it.number, it.name.text))
            }
            ItemKind::Mailbox(it) => named(&it.title(), Kind::Constant),
            ItemKind::Handler(it) => block("on", &event(&it.event)),
            ItemKind::Invariant(it) => block("invariant", &format!("{:?}", it.title)),
            ItemKind::Setup(it) => block("setup", &it.name.text),
            ItemKind::Test(it) => block("test", &format!("{:?}", it.title)),
            ItemKind::Use(_) | ItemKind::Drop(_) | ItemKind::Error => return Vec::new(),
        }]
    }

    /// An entry that reaches from its name to the end of `whole`, or over all of `whole`.
    fn entry(&self, name: &str, kind: Kind, name_span: Span, whole: Span) -> Entry {
        let offset = |at: u32| {
            let original = self
                .original
                .map(|text| moved(at as usize, self.repaired, text));
            original.unwrap_or(at as usize)
        };
        let range = |span: Span| offset(span.start)..offset(span.end);
        Entry {
            name: name.to_owned(),
            kind,
            range: range(name_span.to(whole)),
            name_range: range(name_span),
            members: Vec::new(),
        }
    }
}

fn event(event: &Event) -> String {
    match event {
        Event::Message(names) => {
            let names: Vec<&str> = names.iter().map(|name| name.text.as_str()).collect();
            names.join(" or ")
        }
        Event::Timer(name) => format!("timer {}", name.text),
        Event::Start(_) => "start".to_owned(),
        Event::End(_) => "end".to_owned(),
        Event::Upgrade(..) => "upgrade".to_owned(),
    }
}
