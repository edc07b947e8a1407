//! The programs and cluster files that are embedded in the binary.
//!
//! `builtin:zookeeper/cluster.toml` is the file `servers/zookeeper/cluster.toml`. The programs also have short names,
//! such as `builtin:paxos`.

use super::cache::Entry;
use pasc_host::sides::both;
use pasc_lang::SourceFile;
use pasc_run::load::builtin::{Builtins, PREFIX};
use pasc_traces::near::did_you_mean;
use pasc_vm::Program;
use std::path::{Path, PathBuf};

include!(concat!(env!("OUT_DIR"), "/sources.rs"));

const PROGRAMS: &[(&str, &str)] = &[
    ("gateway", "paxos/gateway.pasc"),
    ("paxos", "paxos/paxos.pasc"),
    ("simplekv", "simplekv/simplekv.pasc"),
    ("zookeeper", "zookeeper/zookeeper.pasc"),
];

/// The files of this binary.
pub(crate) struct Embedded;

impl Builtins for Embedded {
    fn source(&self, path: &Path) -> Result<SourceFile, String> {
        program(path)
    }

    fn cached(&self, source: &SourceFile) -> Option<Program> {
        Entry::of(&source.name)?.read()
    }

    fn cache(&self, source: &SourceFile, program: &Program) {
        if let Some(entry) = Entry::of(&source.name) {
            // Without the file, the next start compiles the program again.
            let _ = entry.write(program);
        }
    }
}

/// The text of an embedded file. The error is a sentence.
pub(crate) fn text(path: &Path) -> Result<&'static str, String> {
    let key = key(path);
    find(&key).ok_or_else(|| {
        let programs = PROGRAMS.iter().map(|(name, _)| *name);
        let files = SOURCES.iter().map(|(name, _)| *name);
        let hint = did_you_mean(&key, programs.clone().chain(files));
        let programs = programs.collect::<Vec<_>>().join(", ");
        format!("there is no such built-in file; the built-in programs are {programs}{hint}")
    })
}

/// An embedded program with the files that it uses.
pub(crate) fn program(path: &Path) -> Result<SourceFile, String> {
    let (main, own) = (text(path)?, key(path));
    let mut wanted = pasc_lang::used_files("", main);
    let mut modules: Vec<SourceFile> = Vec::new();
    while let Some(name) = wanted.pop() {
        if modules.iter().all(|module| module.name != name)
            && let Some(text) = find(&normal(&format!("{own}/../{name}")))
        {
            wanted.extend(pasc_lang::used_files(&name, text));
            modules.push(source(&name, text));
        }
    }
    Ok(source(&format!("{PREFIX}{own}"), main).with_modules(modules))
}

/// Copies the text twice, so that the compiler notices a bit that flips in one copy.
fn source(name: &str, text: &str) -> SourceFile {
    let [first, second] = both(|_| SourceFile::new(name, text));
    first.read_again(&second)
}

fn find(key: &str) -> Option<&'static str> {
    let found = SOURCES.iter().find(|(name, _)| *name == key);
    found.map(|(_, text)| *text)
}

fn key(path: &Path) -> String {
    let path = path.to_string_lossy();
    let name = path.strip_prefix(PREFIX).unwrap_or(&path);
    let program = PROGRAMS.iter().find(|(short, _)| *short == name);
    normal(program.map_or(name, |(_, file)| file))
}

/// The full name of an embedded file, if it exists.
pub(super) fn canonical(path: &Path) -> Option<PathBuf> {
    let key = key(path);
    find(&key).map(|_| format!("{PREFIX}{key}").into())
}

/// Resolves `.` and `..`.
fn normal(path: &str) -> String {
    let mut steps = Vec::new();
    for step in path.split(['/', '\\']) {
        match step {
            "" | "." => {}
            ".." => drop(steps.pop()),
            step => steps.push(step),
        }
    }
    steps.join("/")
}
