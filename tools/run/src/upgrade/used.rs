//! The source code that a migration consists of: its own, and that of the functions, constants and parameters that it uses.
//!
//! Names are matched by their spelling alone, so a declaration may be included although a local name hides it.

use pasc_lang::SourceFile;
use pasc_lang::tree::{self, Event, ItemKind};
use pasc_vm::Program;
use pasc_vm::program::migrations::Step;
use std::collections::{BTreeMap, BTreeSet};

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Kind {
    Function,
    Constant,
    Parameter,
    /// Only the defaults of its fields count.
    Record,
}

/// Code without its spaces and comments.
type Code = String;

/// The declarations of a program outside the standard library.
pub(super) struct Declarations {
    /// Several files can declare the same name.
    named: BTreeMap<(Kind, String), BTreeSet<Code>>,
    /// The statements of each migration by its title, and of all `on upgrade` handlers under [`HANDLERS`].
    steps: BTreeMap<String, Vec<Code>>,
}

const HANDLERS: &str = "on upgrade";

fn is_in_name(character: char) -> bool {
    character.is_alphanumeric() || character == '_'
}

/// Keeps one space between two words, and all of a literal.
fn compact(text: &str) -> Code {
    let mut code = String::new();
    for line in text.lines() {
        let (mut quote, mut follows_space, mut characters) = (None, true, line.chars().peekable());
        while let Some(character) = characters.next() {
            match (quote, character) {
                (None, '/') if characters.peek() == Some(&'/') => break,
                (None, ',') => follows_space = true,
                (None, _) if character.is_whitespace() => follows_space = true,
                (Some(_), '\\') => code.extend([character].into_iter().chain(characters.next())),
                _ => {
                    if std::mem::take(&mut follows_space)
                        && is_in_name(character)
                        && code.ends_with(is_in_name)
                    {
                        code.push(' ');
                    }
                    code.push(character);
                    if matches!(character, '"' | '\'') && quote.is_none_or(|it| it == character) {
                        quote = quote.xor(Some(character));
                    }
                }
            }
        }
    }
    code
}

/// What the words in some code could refer to.
fn mentions(code: &str) -> impl Iterator<Item = (Kind, String)> {
    code.split_inclusive(|it| !is_in_name(it))
        .flat_map(|piece| {
            let name = piece.trim_end_matches(|it| !is_in_name(it));
            let kinds: &[Kind] = match &piece[name.len()..] {
                "(" => &[Kind::Function],
                ":" => &[],
                "{" => &[Kind::Record, Kind::Constant, Kind::Parameter],
                _ => &[Kind::Constant, Kind::Parameter],
            };
            kinds.iter().map(|kind| (*kind, name.to_owned()))
        })
}

impl Declarations {
    pub(super) fn of(program: &Program) -> Declarations {
        let source = SourceFile::new("", program.debug.source_text.clone());
        let (mut named, mut steps) = (
            BTreeMap::<_, BTreeSet<_>>::new(),
            BTreeMap::<_, Vec<_>>::new(),
        );
        for item in tree::parse(&source).program.items {
            let mut add_step = |title: String, body: tree::Block| {
                let statements = body
                    .statements
                    .iter()
                    .map(|it| compact(source.slice(it.span)));
                steps.entry(title).or_default().extend(statements);
            };
            let mut declare = |kind, name: tree::Name| {
                let text = compact(source.slice(item.span));
                named.entry((kind, name.text)).or_default().insert(text);
            };
            match item.kind {
                ItemKind::Migration(it) => add_step(it.title(), it.body),
                ItemKind::Handler(it) if matches!(it.event, Event::Upgrade(..)) => {
                    add_step(HANDLERS.to_owned(), it.body)
                }
                _ if program.debug.is_library_at(item.span.start) => {}
                ItemKind::Function(it) => declare(Kind::Function, it.name),
                ItemKind::Const(it) => declare(Kind::Constant, it.name),
                ItemKind::Param(it) => declare(Kind::Parameter, it.name),
                ItemKind::Record(it) => {
                    let defaults = it.fields.iter().filter_map(|field| {
                        let value = compact(source.slice(field.value.as_ref()?.span));
                        Some(format!("{}:{value}", field.name.text))
                    });
                    named
                        .entry((Kind::Record, it.name.text.clone()))
                        .or_default()
                        .extend(defaults);
                }
                _ => {}
            }
        }
        Declarations { named, steps }
    }

    /// All handlers of `on upgrade` count as one step.
    pub(super) fn statements(&self, step: &Step) -> &[Code] {
        let title = if step.number == 0 {
            HANDLERS
        } else {
            &step.name
        };
        self.steps.get(title).map_or(&[], Vec::as_slice)
    }

    /// The declarations that a step uses, directly or through others.
    pub(super) fn used_by(&self, step: &Step) -> BTreeMap<&(Kind, String), &BTreeSet<Code>> {
        let (mut todo, mut used) = (Vec::from_iter(self.statements(step)), BTreeMap::new());
        while let Some(code) = todo.pop() {
            for (name, texts) in mentions(code).filter_map(|it| self.named.get_key_value(&it)) {
                if used.insert(name, texts).is_none() {
                    todo.extend(texts);
                }
            }
        }
        used
    }
}
