//! The files that a program consists of: its own, those that it uses, and the standard library's.
//!
//! In: a [`SourceFile`] with the files that the host found for its `use`s. Out: one text in which they
//! stand one after the other, so that a place is one number, and the tree of each. Files may use each other in a
//! cycle, and each is loaded once.

use std::collections::VecDeque;

use super::names::{Module, qualified};
use super::zones::with_named_zones;
use crate::diagnostics::{Diagnostic, codes, did_you_mean, settle};
use crate::source::{SourceFile, Span, resolved};
use crate::syntax::ast::{self, ItemKind, Use};
use crate::syntax::{parse, parse_part};

/// How many files a program may use.
pub const MAX_MODULES: usize = 200;

/// A file of the program.
pub(crate) struct Part {
    /// The name before its functions; empty for the program's own file.
    pub(crate) module: String,
    /// The name of the file.
    pub(crate) name: String,
    pub(crate) program: ast::Program,
    pub(crate) span: Span,
    /// Whether it is a module of the standard library.
    pub(crate) is_library: bool,
    /// Whether an earlier check has accepted it, so that only the functions that others call are checked again.
    pub(crate) is_accepted: bool,
    /// The first `use` outside the standard library that leads to it.
    used: Span,
    /// The parts that it uses, in the order of its text.
    pub(crate) uses: Vec<usize>,
}

/// All files of a program.
pub(crate) struct Files {
    /// Their texts in a row.
    pub(crate) source: SourceFile,
    /// The program's own file first.
    pub(crate) parts: Vec<Part>,
    /// Errors of lexer and parser, and of `use`.
    pub(crate) diagnostics: Vec<Diagnostic>,
    /// See [`SourceFile::is_part`].
    pub(crate) is_part: bool,
    /// The prefix for the names of the program's own file. It has one only if a module uses that file.
    main_prefix: Option<String>,
}

/// The paths of the files that a file uses, as keys for [`SourceFile::modules`]: from the folder of the
/// program on, without `.`, and with `..` at the start alone. `base` is the key of the file itself, empty for
/// the program. The host decides which files a program may use. Absolute paths are left out: none of them is
/// ever found.
pub fn used_files(base: &str, text: &str) -> Vec<String> {
    // Most files have their `use` lines at the top, and the rest need not be parsed.
    let mut parsed = parse(&SourceFile::new(base, up_to_last_use(text)));
    if !parsed.diagnostics.is_empty() {
        parsed = parse(&SourceFile::new(base, text));
    }
    let program = parsed.program;
    let paths = program.items.iter().filter_map(|item| match &item.kind {
        ItemKind::Use(Use::File(path)) if !path.starts_with('/') => Some(resolved(base, path)),
        _ => None,
    });
    paths.collect()
}

/// The text up to the end of the last line that may hold the path of a `use`.
fn up_to_last_use(text: &str) -> &str {
    let after_uses = text.rmatch_indices("use");
    let mut after_uses = after_uses.map(|(at, word)| text[at + word.len()..].trim_start());
    match after_uses.find(|rest| rest.starts_with('"') || rest.starts_with("//")) {
        None => "",
        Some(rest) if rest.starts_with("//") => text,
        Some(rest) => &text[..text.len() - rest.len() + rest.find('\n').unwrap_or(rest.len())],
    }
}

impl SourceFile {
    /// The same file with all the files that it uses, directly or not. `read` gets the paths that [`used_files`]
    /// returns. The compiler reports those that it does not find.
    #[must_use]
    pub fn with_used_files(self, mut read: impl FnMut(&str) -> Option<String>) -> Self {
        let mut wanted = used_files("", &self.text);
        let mut modules: Vec<SourceFile> = Vec::new();
        while let Some(key) = wanted.pop() {
            let is_new = modules.iter().all(|module| module.name != key);
            if is_new
                && modules.len() < MAX_MODULES
                && let Some(text) = read(&key)
            {
                wanted.extend(used_files(&key, &text));
                modules.push(SourceFile::new(key, text));
            }
        }
        self.with_modules(modules)
    }
}

/// The last step of a path.
fn file_name(path: &str) -> &str {
    path.rsplit(['/', '\\']).next().unwrap_or(path)
}

/// Whether two paths from one folder can lead to the same file, as `b.pasc` and `../a/b.pasc` do from `a`.
fn can_meet(first: &str, second: &str) -> bool {
    let [first, second] = [first, second].map(|path| path.rsplit('/').collect::<Vec<_>>());
    let climbs = |steps: &[&str]| steps.iter().filter(|step| **step == "..").count();
    let depth = |steps: &[&str]| steps.len() as isize - 2 * climbs(steps) as isize;
    let mut steps = first.iter().zip(&second);
    depth(&first) == depth(&second) && steps.all(|(a, b)| a == b || *a == ".." || *b == "..")
}

/// Puts the files of a program together.
pub(crate) fn load(source: &SourceFile) -> Files {
    let texts: Vec<&str> = source.files().map(|(file, _)| &*file.text).collect();
    let mut files = Files {
        source: SourceFile::new(&source.name, texts.join("\n")),
        parts: Vec::new(),
        diagnostics: Vec::new(),
        is_part: source.is_part,
        main_prefix: None,
    };
    let whole = Span::new(0, source.text.len());
    files.push("", &source.name, whole, Span::default());
    let mut next = 0;
    while next < files.parts.len() {
        let items = files.parts[next].program.items.iter();
        let uses = items.filter_map(|item| match &item.kind {
            ItemKind::Use(found) => Some((found.clone(), item.span)),
            _ => None,
        });
        for (found, span) in uses.collect::<Vec<_>>() {
            let user = &files.parts[next];
            let used = if user.is_library { user.used } else { span };
            let base = if next == 0 { "" } else { &user.name }.to_string();
            let index = match &found {
                Use::Library(path) => files.add_library(path, used),
                Use::File(path) => files.add_file(source, &base, path, used),
            };
            let uses = &mut files.parts[next].uses;
            if let Some(index) = index.filter(|index| !uses.contains(index)) {
                uses.push(index);
            }
        }
        next += 1;
    }
    files.hide_library_types();
    files
}

impl Files {
    /// The files as modules, in the order of [`Files::parts`].
    pub(crate) fn modules(&self) -> Vec<Module<'_>> {
        let modules = self.parts.iter().map(|part| Module {
            name: &part.module,
            prefix: Some(&part.module),
            program: &part.program,
            is_library: part.is_library,
            is_wanted: false,
            is_accepted: part.is_accepted,
            user: None,
            rank: 0,
        });
        let mut modules: Vec<Module<'_>> = modules.collect();
        modules[0].prefix = self.main_prefix.as_deref();
        // The other `use` lines of a test file must not change the order in the program that it tests.
        if let Some(program) = self.tested_program() {
            modules[program].user = Some(0);
            self.claim(program, &mut modules);
        }
        self.claim(0, &mut modules);
        self.rank(0, &mut modules, &mut 0);
        modules
    }

    /// Lets the program's own types win over those of the standard library, so that the library can grow. A type that loses its name
    /// is called `module.Name` inside the compiler. Two messages cannot share a name; see `Names::is_replaced`.
    fn hide_library_types(&mut self) {
        let items = |is_library: bool| {
            let parts = self
                .parts
                .iter()
                .filter(move |part| part.is_library == is_library);
            parts.flat_map(|part| {
                part.program
                    .items
                    .iter()
                    .filter_map(move |item| Some((part, &item.kind, &item.kind.type_name()?.text)))
            })
        };
        let is_message = |kind: &ItemKind| matches!(kind, ItemKind::Message(_));
        let hidden = items(true).filter(|(_, kind, name)| {
            items(false).any(|(_, own, own_name)| {
                own_name == *name && !(is_message(own) && is_message(kind))
            })
        });
        let renamed: Vec<(String, String)> = hidden
            .map(|(part, _, name)| (name.clone(), qualified(&part.module, name)))
            .collect();
        for part in self
            .parts
            .iter_mut()
            .filter(|part| part.is_library && !renamed.is_empty())
        {
            part.program = parse_part(
                &self.source,
                part.span.start as usize..part.span.end as usize,
                &renamed,
            )
            .program;
        }
    }

    /// The part that a test file tests: the first that it uses outside the standard library.
    pub(crate) fn tested_program(&self) -> Option<usize> {
        let mut uses = self.parts[0].uses.iter().copied();
        let first = uses.find(|used| !self.parts[*used].is_library);
        first.filter(|used| *used != 0 && self.source.is_test_file())
    }

    /// Finds the user of each file that `start` leads to: the nearest to `start` of those that use it.
    fn claim(&self, start: usize, modules: &mut [Module<'_>]) {
        let mut users = VecDeque::from([start]);
        while let Some(user) = users.pop_front() {
            for &used in &self.parts[user].uses {
                if used != 0 && modules[used].user.is_none() {
                    modules[used].user = Some(user);
                    users.push_back(used);
                }
            }
        }
    }

    /// Ranks the files whose user is this one, and then the file itself.
    fn rank(&self, index: usize, modules: &mut [Module<'_>], next: &mut usize) {
        for &used in &self.parts[index].uses {
            if modules[used].user == Some(index) {
                self.rank(used, modules, next);
            }
        }
        modules[index].rank = *next;
        *next += 1;
    }

    /// The part that `use std.name` stands for.
    fn add_library(&mut self, path: &[ast::Name], used: Span) -> Option<usize> {
        let names: Vec<&str> = path.iter().map(|name| name.text.as_str()).collect();
        let found = match names[..] {
            ["std", module] => pasc_stdlib::module(module).map(|text| (module, text)),
            _ => None,
        };
        let Some((module, text)) = found else {
            self.unknown_library(&names, used);
            return None;
        };
        let name = names.join(".");
        let is_same = |part: &Part| part.is_library && part.name == name;
        if let Some(index) = self.parts.iter().position(is_same) {
            return Some(index);
        }
        self.admit(module, &name, used)?;
        let text = with_named_zones(text, &self.source.text);
        self.source.text.push('\n');
        let start = self.source.text.len();
        self.source.text.push_str(&text);
        let index = self.push(module, &name, Span::new(start, start + text.len()), used);
        self.parts[index].is_library = true;
        Some(index)
    }

    /// The part that `use "path"` in the file `base` stands for.
    fn add_file(
        &mut self,
        source: &SourceFile,
        base: &str,
        path: &str,
        used: Span,
    ) -> Option<usize> {
        let key = resolved(base, path);
        let module = file_name(&key);
        let module = module.strip_suffix(".pasc").unwrap_or(module);
        let Some((file, start)) = source.files().skip(1).find(|(file, _)| file.name == key) else {
            let message = format!("the file `{path}` cannot be read");
            let hint = "use a `.pasc` file of this project; its path is relative to the file that \
                contains the `use`";
            let diagnostic = Diagnostic::new(&codes::UNKNOWN_MODULE, used, message);
            self.diagnostics.push(diagnostic.hint(hint));
            return None;
        };
        let is_same = |(index, part): (usize, &Part)| {
            let known = if index == 0 {
                file_name(&part.name)
            } else {
                &part.name
            };
            known == key || can_meet(known, &key) && self.source.slice(part.span) == file.text
        };
        match self.parts.iter().enumerate().position(is_same) {
            Some(0) if self.main_prefix.is_none() => {
                self.check_name(module, &key, used)?;
                self.main_prefix = Some(module.to_string());
                Some(0)
            }
            Some(index) => Some(index),
            None => {
                self.admit(module, &key, used)?;
                Some(self.push(
                    module,
                    &key,
                    Span::new(start, start + file.text.len()),
                    used,
                ))
            }
        }
    }

    /// Reports a new module that the program cannot have.
    fn admit(&mut self, module: &str, name: &str, used: Span) -> Option<()> {
        self.check_name(module, name, used)?;
        if self.parts.len() > MAX_MODULES {
            let message = format!("a program can use at most {MAX_MODULES} files");
            let code = &codes::TOO_MANY_DECLARATIONS;
            self.diagnostics.push(Diagnostic::new(code, used, message));
            return None;
        }
        Some(())
    }

    /// Reports a second module with the same name.
    fn check_name(&mut self, module: &str, name: &str, used: Span) -> Option<()> {
        let is_main = self.main_prefix.as_deref() == Some(module);
        let first = self.parts[1..].iter().find(|part| part.module == module);
        let Some(first) = first.or(self.parts.first().filter(|_| is_main)) else {
            return Some(());
        };
        let message = format!(
            "two modules are named `{module}`: `{}` and `{name}`",
            first.name
        );
        let diagnostic = Diagnostic::new(&codes::UNKNOWN_MODULE, used, message);
        let hint = "a module is named after its file, so rename one of the files";
        self.diagnostics.push(diagnostic.hint(hint));
        None
    }

    /// Parses a file whose text is at `span`, and returns its index.
    fn push(&mut self, module: &str, name: &str, span: Span, used: Span) -> usize {
        let parsed = parse_part(&self.source, span.start as usize..span.end as usize, &[]);
        self.diagnostics.extend(parsed.diagnostics);
        self.parts.push(Part {
            module: module.to_string(),
            name: name.to_string(),
            program: parsed.program,
            span,
            is_library: false,
            is_accepted: false,
            used,
            uses: Vec::new(),
        });
        self.parts.len() - 1
    }

    fn unknown_library(&mut self, names: &[&str], used: Span) {
        let path = names.join(".");
        let message = format!("there is no module `{path}`");
        let known: Vec<String> = pasc_stdlib::names()
            .map(|name| format!("std.{name}"))
            .collect();
        let near = match pasc_stdlib::module(&path) {
            Some(_) => Some(format!("write `use std.{path}`")),
            None => {
                did_you_mean(&path, used, known.iter().map(String::as_str)).map(|hint| hint.text)
            }
        };
        let hint = near
            .unwrap_or_else(|| "to use a file, write its path: `use \"./name.pasc\"`".to_string());
        let code = &codes::UNKNOWN_MODULE;
        self.diagnostics
            .push(Diagnostic::new(code, used, message).hint(hint));
    }

    /// The file that a span lies in.
    pub(crate) fn part_at(&self, span: Span) -> &Part {
        let holds = |part: &&Part| (part.span.start..=part.span.end).contains(&span.start);
        self.parts.iter().find(holds).unwrap_or(&self.parts[0])
    }

    /// Whether the diagnostic is about a name that two files declare.
    fn is_clash(&self, found: &Diagnostic) -> bool {
        let is_elsewhere = |span| self.part_at(span).span != self.part_at(found.span).span;
        found.code == &codes::DECLARED_TWICE
            && found.labels.iter().any(|label| is_elsewhere(label.span))
    }

    /// The diagnostics in order. Users cannot change the standard library, so its errors are moved to the `use`, and
    /// its warnings are dropped.
    pub(crate) fn shown(&self, mut diagnostics: Vec<Diagnostic>) -> Vec<Diagnostic> {
        // A module that has lost a name to another file has errors that are not its own.
        let clashes = diagnostics.iter().filter(|found| self.is_clash(found));
        let losers: Vec<Span> = clashes.map(|found| self.part_at(found.span).span).collect();
        diagnostics.retain(|found| {
            let part = self.part_at(found.span);
            let follows = losers.contains(&part.span) && !self.is_clash(found);
            !follows && (found.is_error() || !part.is_library)
        });
        for found in &mut diagnostics {
            let part = self.part_at(found.span);
            let is_clash = self.is_clash(found);
            let labels = found.labels.iter().map(|label| self.part_at(label.span));
            let library = std::iter::once(part).chain(labels).find(|it| it.is_library);
            if let Some(library) = library.filter(|_| is_clash) {
                let hint = found.hint.as_deref().unwrap_or("rename yours");
                found.set_hint(format!("`{}` declares this name too; {hint}", library.name).into());
            }
            found
                .labels
                .retain(|label| !self.part_at(label.span).is_library);
            if part.is_library {
                let inside = SourceFile::new("", self.source.slice(part.span));
                let place = inside.position(found.span.start - part.span.start);
                let (name, line, column) = (&part.name, place.line, place.column);
                found.message = format!("{} ({name}:{line}:{column})", found.message);
                found.span = part.used;
                found.edit = None;
            }
        }
        settle(diagnostics)
    }
}
