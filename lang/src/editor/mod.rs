//! Answers for editors: what is at a place in the source, and what could be written there.
//!
//! Every query works on unfinished code. It first repairs the lines with syntax errors, and then asks the checker which
//! variables are in scope at the cursor. The tokens before the cursor decide which names can stand there. Completion
//! offers all of these names, and hover picks the one that is written. References and rename ask the checker instead what
//! each use of one name stands for.

mod context;
mod declarations;
mod exposure;
mod fixes;
mod format;
mod index;
mod manual;
mod outline;
mod references;
mod rename;
mod repair;
mod scope;
mod symbol;

pub use format::format_what_parses;
pub use scope::{keywords, type_names};
pub use symbol::{Definition, File, Kind, Symbol};
pub use {
    fixes::{Fix, apply, fixes},
    index::Origin,
    outline::{Entry, outline},
    references::{Project, Reference},
    rename::{Edit, Rename},
};

use std::ops::Range;

use crate::check::check_every_module;
use crate::diagnostics::{Diagnostic, settle};
use crate::resolve::load;
use crate::source::{MAX_SOURCE_BYTES, SourceFile};
use crate::typing::inspect;
use context::Tokens;
use repair::repaired;
use scope::Scope;

/// Stands for the name that is about to be typed, so that `xs.` parses.
const PLACEHOLDER: &str = "_cursor";

/// A place in a program.
#[derive(Clone, Copy, Debug)]
pub struct Cursor<'a> {
    /// The main file, with its modules.
    pub program: &'a SourceFile,
    /// The main file or one of the modules.
    pub file: &'a SourceFile,
    /// The byte offset in that file.
    pub offset: usize,
    /// The language reference in Markdown, whose tables describe the built-in functions and methods.
    pub manual: &'a str,
}

/// The diagnostics of [`crate::check`], and also the errors in parts of modules that the program does not use.
pub fn diagnostics(program: &SourceFile) -> Vec<Diagnostic> {
    let (Ok(mut found) | Err(mut found)) = crate::check(program);
    let files = load(program);
    if files.diagnostics.is_empty() && !program.modules.is_empty() {
        let mut more = files.shown(check_every_module(&files));
        more.retain(Diagnostic::is_error);
        found.extend(more);
    }
    settle(found)
}

impl Cursor<'_> {
    /// What the name at the cursor stands for, and where that name is. Without a name, it describes the expression.
    pub fn symbol(&self) -> Option<(Symbol, Range<usize>)> {
        let text = self.text()?;
        let tokens = Tokens::new(text);
        let (index, range) = tokens.at(self.offset)?;
        // The middle of a token lies in no neighbouring expression.
        let middle = (range.start + range.end) / 2;
        let symbol = self.in_scope(text, middle, |scope| scope.symbol(&tokens, index))??;
        Some((symbol, range))
    }

    /// The names that can be written at the cursor, the nearest first. The editor filters them by what has been typed.
    pub fn completions(&self) -> Vec<Symbol> {
        let Some((before, after)) = self.text().map(|text| text.split_at(self.offset)) else {
            return Vec::new();
        };
        let is_in_word = before.ends_with(context::is_word_character);
        let text = [before, if is_in_word { "" } else { PLACEHOLDER }, after].concat();
        let tokens = Tokens::new(&text);
        let Some((index, range)) = tokens
            .at(self.offset)
            .filter(|(index, _)| tokens.word(*index).is_some())
        else {
            return Vec::new();
        };
        let symbols = self.in_scope(&text, range.end, |scope| {
            scope.symbols(&tokens.context(index))
        });
        let mut symbols = symbols.unwrap_or_default();
        symbols.retain(|symbol| !symbol.name.starts_with(PLACEHOLDER));
        symbols
    }

    /// The function or method whose arguments the cursor is in, and how many arguments come before it.
    pub fn call(&self) -> Option<(Symbol, usize)> {
        let (offset, index) = Tokens::new(self.text()?).enclosing_call(self.offset)?;
        let (symbol, _) = Cursor { offset, ..*self }.symbol()?;
        symbol.is_callable().then_some((symbol, index))
    }

    /// The text of the file, if the compiler would read it and the cursor is in it.
    fn text(&self) -> Option<&str> {
        let text = self.file.text.as_str();
        (text.len() <= MAX_SOURCE_BYTES && text.is_char_boundary(self.offset)).then_some(text)
    }

    /// Checks the program with `text` in place of the cursor's file, and passes `query` the scope at `offset`.
    fn in_scope<T>(
        &self,
        text: &str,
        offset: usize,
        query: impl FnOnce(&mut Scope<'_, '_>) -> T,
    ) -> Option<T> {
        // A file that modules reach by different paths is there more than once.
        let file_name = |file: &SourceFile| file.name.rsplit('/').next().map(str::to_owned);
        let is_cursors = |file: &SourceFile| {
            file.text == self.file.text && file_name(file) == file_name(self.file)
        };
        let repair = |file: &SourceFile| {
            let text = if is_cursors(file) { text } else { &file.text };
            SourceFile::new(&file.name, repaired(text))
        };
        let program =
            repair(self.program).with_modules(self.program.modules.iter().map(repair).collect());
        let files = load(&program);
        let mut originals = std::iter::once(self.program).chain(&self.program.modules);
        let part = originals.find_map(|file| {
            let mut parts = files.parts.iter();
            parts.find(|part| !part.is_library && part.name == file.name && is_cursors(file))
        })?;
        let offset =
            part.span.start + repair::moved(offset, text, files.source.slice(part.span)) as u32;
        Some(inspect(&files, &part.module, offset, |inspector| {
            query(&mut Scope::new(
                &files,
                part,
                offset,
                inspector,
                self.manual,
            ))
        }))
    }
}

/// The name that a program has for the file that its module `user` imports as `path`; see [`crate::used_files`].
pub fn module_name(user: &str, path: &str) -> String {
    crate::source::resolved(user, path)
}
