//! Joins the test files of a program into one source, so that the program is compiled once for all of them.
//!
//! A test file can add to the program that it tests. Files are joined only if no test can notice what the others add: they may
//! declare functions, constants, types and messages, and handlers for their own messages. Anything else, such as a state variable or
//! a handler for one of the program's messages, makes a different program.

use std::collections::{BTreeMap, BTreeSet};

use crate::SourceFile;
use crate::resolve::{self, Files};
use crate::syntax::ast::{Event, ItemKind, Program};

/// Test files of one folder that can be compiled together.
pub struct Joint {
    /// The path of the program under test, from the folder of the test files.
    program: String,
    /// The test files and all files that they use, by their paths from that folder.
    modules: BTreeMap<String, SourceFile>,
    test_files: Vec<String>,
    /// Types and messages share one namespace. This has the file that declares each added one.
    declarations: BTreeMap<String, String>,
}

impl Joint {
    /// A joint of one file. `None` if it is not a test file, or if it changes its program.
    pub fn of(source: &SourceFile) -> Option<Joint> {
        let files = (source.is_test_file() && source.is_intact()).then(|| resolve::load(source))?;
        let program = files.tested_program()?;
        let own = source.name.rsplit(['/', '\\']).next()?;
        let mut declarations = BTreeMap::new();
        for index in parts_outside(&files, program) {
            let part = &files.parts[index];
            let file = if index == 0 { own } else { &part.name };
            let names = added_names(&part.program)?.into_iter();
            declarations.extend(names.map(|name| (name.to_owned(), file.to_owned())));
        }
        let modules = source.modules.iter().cloned();
        let modules = modules.chain([SourceFile::new(own, &source.text)]);
        Some(Joint {
            program: files.parts[program].name.clone(),
            modules: modules.map(|file| (file.name.clone(), file)).collect(),
            test_files: vec![own.to_owned()],
            declarations,
        })
    }

    /// Whether the files of another joint from the same folder can be added.
    pub fn admits(&self, other: &Joint) -> bool {
        let is_free = |(name, file)| self.declarations.get(name).is_none_or(|it| it == file);
        self.program == other.program && other.declarations.iter().all(is_free)
    }

    pub fn add(&mut self, other: Joint) {
        self.modules.extend(other.modules);
        self.test_files.extend(other.test_files);
        self.declarations.extend(other.declarations);
    }

    /// A test file that uses all the others, unless there is only one. Compile it with [`super::Extras::joint`].
    /// `sibling` is the name of one of them, as diagnostics show it.
    pub fn source(&self, sibling: &str) -> Option<SourceFile> {
        let [_, _, ..] = self.test_files[..] else {
            return None;
        };
        let folder = sibling.trim_end_matches(|it| it != '/' && it != '\\');
        let uses = std::iter::once(&self.program).chain(&self.test_files);
        let text: String = uses.map(|file| format!("use \"./{file}\"\n")).collect();
        let source = SourceFile::new(format!("{folder}*{}", SourceFile::TEST_ENDING), text);
        Some(source.with_modules(self.modules.values().cloned().collect()))
    }
}

/// The parts that the program under test does not use, directly or not.
fn parts_outside(files: &Files, program: usize) -> BTreeSet<usize> {
    let mut outside: BTreeSet<usize> = (0..files.parts.len()).collect();
    let mut reached = vec![program];
    while let Some(index) = reached.pop() {
        if outside.remove(&index) {
            reached.extend(&files.parts[index].uses);
        }
    }
    outside
}

/// The names of a file's types and messages. `None` if it changes the program that it joins.
fn added_names(file: &Program) -> Option<Vec<&str>> {
    let mut names = Vec::new();
    let mut handled = Vec::new();
    for item in &file.items {
        match &item.kind {
            ItemKind::Use(_)
            | ItemKind::Const(_)
            | ItemKind::Function(_)
            | ItemKind::Test(_)
            | ItemKind::Setup(_) => {}
            ItemKind::Record(it) | ItemKind::Message(it) => names.push(it.name.text.as_str()),
            ItemKind::Enum(it) => names.push(&it.name.text),
            ItemKind::Alias(it) => names.push(&it.name.text),
            ItemKind::Handler(handler) => match &handler.event {
                Event::Message(messages) => handled.extend(messages),
                _ => return None,
            },
            _ => return None,
        }
    }
    let handles_only_its_own = handled.iter().all(|it| names.contains(&it.text.as_str()));
    handles_only_its_own.then_some(names)
}
