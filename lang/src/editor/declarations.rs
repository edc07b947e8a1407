//! The symbols that a file declares, with their signatures and comments taken from its text.

use super::symbol::{Definition, File, Kind, Symbol};
use crate::resolve::Part;
use crate::source::{Lines, Span};
use crate::syntax::ast::{self, ItemKind};
use crate::syntax::lex;

/// A longer declaration is shown only up to this line.
const MAX_SIGNATURE_LINES: usize = 30;

/// One file of the program.
pub(super) struct Declarations<'a> {
    pub(super) part: &'a Part,
    text: &'a str,
    lines: Lines,
}

impl<'a> Declarations<'a> {
    pub(super) fn new(part: &'a Part, text: &'a str) -> Self {
        let lines = Lines::new(text);
        Declarations { part, text, lines }
    }

    /// The file as a module.
    pub(super) fn module(&self, prefix: &str) -> Symbol {
        let signature = match self.part.is_library {
            true => format!("use {}", self.part.name),
            false => format!("use \"{}\"", self.part.name),
        };
        let start = self.part.span.start;
        Symbol {
            docs: self.part.program.docs.join("\n"),
            definition: Some(self.definition(Span { start, end: start })),
            ..Symbol::built_in(prefix, Kind::Module, signature)
        }
    }

    /// Everything that the file declares at its top level.
    pub(super) fn all(&self) -> Vec<Symbol> {
        self.part
            .program
            .items
            .iter()
            .flat_map(|item| self.of(item))
            .collect()
    }

    /// The parameters of the program that the file declares.
    pub(super) fn params(&self) -> Vec<Symbol> {
        let items = self.part.program.items.iter();
        let params = items.filter(|item| matches!(item.kind, ItemKind::Param(_)));
        params.flat_map(|item| self.of(item)).collect()
    }

    /// The names that one declaration adds to the file.
    pub(super) fn of(&self, item: &ast::Item) -> Vec<Symbol> {
        let (name, kind, end) = match &item.kind {
            ItemKind::Param(it) => (&it.name, Kind::State, item.span.end),
            ItemKind::Const(it) => (&it.name, Kind::Constant, item.span.end),
            ItemKind::Enum(it) => (&it.name, Kind::Enum, item.span.end),
            ItemKind::Alias(it) => (&it.name, Kind::Type, item.span.end),
            ItemKind::Function(it) => (&it.name, Kind::Function, it.body.span.start),
            ItemKind::Record(it) => (&it.name, Kind::Record, item.span.end),
            ItemKind::Message(it) => (&it.name, Kind::Message, item.span.end),
            ItemKind::Timer(it) => (&it.name, Kind::Timer, item.span.end),
            ItemKind::State(variables) => {
                return variables.iter().map(|it| self.state(it)).collect();
            }
            _ => return Vec::new(),
        };
        vec![self.symbol(name, kind, self.code(Span { end, ..item.span }))]
    }

    fn state(&self, variable: &ast::Variable) -> Symbol {
        let code = self.code(variable.name.span.to(variable.ty.span));
        let volatile = if variable.volatile { "volatile " } else { "" };
        self.symbol(
            &variable.name,
            Kind::State,
            format!("state {{ {volatile}{code} }}"),
        )
    }

    /// The fields of a record or message, or the variants of an enum.
    pub(super) fn members(&self, item: &ast::Item) -> Vec<Symbol> {
        let field = |it: &ast::Field| {
            let end = it.value.as_ref().map_or(it.ty.span, |value| value.span);
            self.symbol(&it.name, Kind::Field, self.code(it.name.span.to(end)))
        };
        let variant = |of: &ast::Name, it: &ast::Variant| {
            let mut signature = format!("{}.{}", of.text, it.name.text);
            if let (Some(first), Some(last)) = (it.fields.first(), it.fields.last()) {
                signature += &format!("({})", self.code(first.span.to(last.span)));
            }
            self.symbol(&it.name, Kind::Variant, signature)
        };
        match &item.kind {
            ItemKind::Record(it) | ItemKind::Message(it) => it.fields.iter().map(field).collect(),
            ItemKind::Enum(of) => of.variants.iter().map(|it| variant(&of.name, it)).collect(),
            _ => Vec::new(),
        }
    }

    /// The type parameters of a declaration, and the parameters that stand for functions.
    pub(super) fn parameters(&self, item: &ast::Item) -> Vec<Symbol> {
        let (types, values) = match &item.kind {
            ItemKind::Function(it) => (&it.type_parameters, &it.parameters[..]),
            ItemKind::Record(it) => (&it.type_parameters, &[][..]),
            _ => return Vec::new(),
        };
        let types = types.iter().map(|it| {
            let end = it.bounds.last().unwrap_or(&it.name).span;
            self.symbol(&it.name, Kind::Type, self.code(it.name.span.to(end)))
        });
        let is_function = |form| {
            matches!(
                form,
                ast::TypeForm::Function | ast::TypeForm::FunctionWithResult
            )
        };
        let functions = values.iter().filter(|it| is_function(it.ty.form));
        let functions = functions.map(|it| {
            self.symbol(
                &it.name,
                Kind::Function,
                self.code(it.name.span.to(it.ty.span)),
            )
        });
        types.chain(functions).collect()
    }

    /// The symbol for a name that is declared in this file.
    pub(super) fn symbol(&self, name: &ast::Name, kind: Kind, signature: String) -> Symbol {
        Symbol {
            docs: self.comment(name.span),
            definition: Some(self.definition(name.span)),
            ..Symbol::built_in(&name.text, kind, signature)
        }
    }

    fn offset(&self, offset: u32) -> usize {
        offset.saturating_sub(self.part.span.start) as usize
    }

    fn code(&self, span: Span) -> String {
        let code = self
            .text
            .get(self.offset(span.start)..self.offset(span.end));
        let mut lines: Vec<&str> = code
            .unwrap_or("")
            .trim()
            .lines()
            .take(MAX_SIGNATURE_LINES + 1)
            .collect();
        if let Some(rest) = lines.get_mut(MAX_SIGNATURE_LINES) {
            *rest = "    // …";
        }
        lines.join("\n")
    }

    fn line_start(&self, offset: usize) -> usize {
        let before = self.text.get(..offset).unwrap_or("");
        before.rfind('\n').map_or(0, |newline| newline + 1)
    }

    fn definition(&self, span: Span) -> Definition {
        let offset = self.offset(span.start);
        let column = offset - self.line_start(offset);
        Definition {
            file: match self.part.is_library {
                true => File::Library(self.part.module.clone()),
                false => File::Own(self.part.name.clone()),
            },
            line: self.lines.line(offset as u32) as usize - 1,
            columns: column..column + (span.end - span.start) as usize,
        }
    }

    /// The `///` comment above a name, or else the comment at the end of its line. Both belong to the first name that
    /// the line declares.
    fn comment(&self, name: Span) -> String {
        let offset = self.offset(name.start).min(self.text.len());
        let (above, rest) = self.text.split_at(self.line_start(offset));
        if rest
            .bytes()
            .take(offset - above.len())
            .any(|byte| b"{(<,".contains(&byte))
        {
            return String::new();
        }
        let docs = above
            .lines()
            .rev()
            .map_while(|line| line.trim().strip_prefix("///"));
        let mut docs: Vec<&str> = docs
            .map(|line| line.strip_prefix(' ').unwrap_or(line))
            .collect();
        docs.reverse();
        let line = rest.lines().next().unwrap_or("");
        if docs.is_empty() && line.contains("//") {
            let end = lex(line).tokens.last().map_or(0, |token| token.2);
            docs.extend(
                line[end..]
                    .split_once("//")
                    .map(|(_, comment)| comment.trim_start_matches('/').trim()),
            );
        }
        docs.join("\n")
    }
}
