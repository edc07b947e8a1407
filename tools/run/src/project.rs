//! How the source files of a project relate to each other, as far as one program cannot tell.
//!
//! A program knows the files that it uses. This module looks the other way: it finds the test files that use a program,
//! and the programs that use a module. It reads only their `use` lines, and skips files that it cannot read.

use pasc_lang::{Diagnostic, MAX_SOURCE_BYTES, SourceFile, Span, codes, used_files};
use pasc_traces::bounded::read_text;
use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

/// The folder for test files that do not lie beside their program.
pub const TEST_FOLDER: &str = "tests";
/// The files that mark the folder of a project.
const MARKS: [&str; 2] = ["Cargo.toml", ".git"];
/// How many folders above a module are searched for the programs that use it.
pub const MAX_LEVELS: usize = 3;
/// The most entries of a folder that are looked at.
const MAX_ENTRIES: usize = 10_000;

/// The folder of the project that the programs in `folder` belong to. Without a mark, programs in neighbouring folders
/// belong together.
pub fn folder(folder: &Path) -> &Path {
    let is_marked = |folder: &&Path| MARKS.iter().any(|mark| folder.join(mark).exists());
    let marked = folder.ancestors().find(is_marked);
    marked.or(folder.parent()).unwrap_or(folder)
}

/// The test files that use a file directly: those beside it, and those in the folder `tests` beside it.
pub(crate) fn test_files(program: &Path) -> Vec<PathBuf> {
    let (Some(folder), Ok(program)) = (program.parent(), program.canonicalize()) else {
        return Vec::new();
    };
    let folders = [folder.to_owned(), folder.join(TEST_FOLDER)];
    let files = folders.iter().flat_map(|folder| sources(folder));
    let tests = files.filter(|file| is_test_file(file) && uses(file).contains(&program));
    tests.collect()
}

/// The files, each followed by its test files. No test file is added twice, or if it is among the files already.
pub(crate) fn with_test_files(files: Vec<PathBuf>) -> Vec<PathBuf> {
    let canonical = files.iter().filter_map(|file| file.canonicalize().ok());
    let mut known: BTreeSet<PathBuf> = canonical.collect();
    let mut all = Vec::new();
    for file in files {
        let mut tests = test_files(&file);
        tests.retain(|test| test.canonicalize().is_ok_and(|test| known.insert(test)));
        all.push(file);
        all.extend(tests);
    }
    all
}

/// The files, followed by those that they use, directly or not.
pub(crate) fn with_modules(mut files: Vec<PathBuf>) -> Vec<PathBuf> {
    let mut known = BTreeSet::new();
    let mut next = 0;
    while let Some(file) = files.get(next).filter(|_| next < MAX_ENTRIES) {
        let used = uses(file).into_iter();
        files.extend(used.filter(|file| known.insert(file.clone())));
        next += 1;
    }
    files
}

/// The program whose tests a file holds: the first file that a test file uses, or else the file itself.
pub(crate) fn tested_program(path: &Path, source: &SourceFile) -> PathBuf {
    let used = source.is_test_file().then(|| used_files("", &source.text));
    match used.as_ref().and_then(|used| used.first()) {
        Some(first) => path.with_file_name(first),
        None => path.to_owned(),
    }
}

/// The diagnostics that a command has shown. It meets a module once for each file that uses it.
#[derive(Default, Debug)]
pub struct Shown(BTreeSet<(PathBuf, Span, &'static str, String)>);

impl Shown {
    /// Those diagnostics of the file at `path` that are worth showing: they are new, and hold for the whole project.
    pub fn select(
        &mut self,
        path: &Path,
        source: &SourceFile,
        found: &[Diagnostic],
    ) -> Vec<Diagnostic> {
        let mut found = found.to_vec();
        drop_unused_in_shared(path, source, &mut found);
        if is_wrongly_blamed(path, source, &found) {
            found.retain(|found| !is_about_order(found));
        }
        found.retain(|found| {
            let place = source.locate(found.span);
            self.0.insert((
                // Different files write the path of a module differently.
                Path::new(&place.name)
                    .canonicalize()
                    .unwrap_or(place.name.into()),
                place.span,
                found.code.number,
                found.message.clone(),
            ))
        });
        found
    }
}

fn is_about_order(found: &Diagnostic) -> bool {
    found.code == &codes::HANDLER_UNREACHABLE && !found.labels.is_empty()
}

/// Whether a module, checked on its own, has an error about the order of handlers in different files. Only the main file decides that.
fn is_wrongly_blamed(path: &Path, source: &SourceFile, found: &[Diagnostic]) -> bool {
    found.iter().any(is_about_order) && is_part(path, source)
}

fn is_part(path: &Path, source: &SourceFile) -> bool {
    !source.modules.is_empty() && (is_test_file(path) || is_module(path, source))
}

/// Compiles a file that may be a module. Only then does it pay for finding out whether it is one.
pub(crate) fn compile_part<T>(
    path: &Path,
    source: &mut SourceFile,
    compile: impl Fn(&SourceFile) -> Result<T, Vec<Diagnostic>>,
) -> Result<T, Vec<Diagnostic>> {
    match compile(source) {
        Err(found) if is_wrongly_blamed(path, source, &found) => {
            source.is_part = true;
            compile(source)
        }
        result => result,
    }
}

/// Removes the warnings about unused declarations in files that another program uses too, because that program may
/// need them. `source` is the file at `path`, which may itself be a module of that program.
pub(crate) fn drop_unused_in_shared(
    path: &Path,
    source: &SourceFile,
    diagnostics: &mut Vec<Diagnostic>,
) {
    let is_unused = |found: &Diagnostic| found.code == &codes::UNUSED_DECLARATION;
    if !diagnostics.iter().any(is_unused) {
        return;
    }
    let path_of = |file: &SourceFile| match std::ptr::eq(file, source) {
        true => path.canonicalize().ok(),
        false => path.with_file_name(&file.name).canonicalize().ok(),
    };
    let files = std::iter::once(source).chain(&source.modules);
    let own: BTreeSet<PathBuf> = files.filter_map(path_of).collect();
    // What only a test needs is of no use to a program, but test files share helpers.
    let counts = |file: &PathBuf| is_test_file(path) || !is_test_file(file);
    let others = neighbours(&own).filter(|file| !own.contains(file) && counts(file));
    let shared: BTreeSet<PathBuf> = others.flat_map(|file| uses(&file)).collect();
    diagnostics.retain(|found| {
        let file = || path_of(source.locate(found.span).file);
        !is_unused(found) || !file().is_some_and(|file| shared.contains(&file))
    });
}

/// Whether a file is a module rather than a main file: another file uses it, and not as the program under test. Where files
/// use each other, the main file is `main.pasc` or the one that is named after its folder.
fn is_module(path: &Path, source: &SourceFile) -> bool {
    let Ok(file) = path.canonicalize() else {
        return false;
    };
    if is_named_as_main(&file) {
        return false;
    }
    let modules = source.modules.iter();
    let modules =
        modules.filter_map(|module| path.with_file_name(&module.name).canonicalize().ok());
    let own = modules.chain([file.clone()]).collect();
    neighbours(&own).any(|other| {
        uses(&other)
            .iter()
            .skip(usize::from(is_test_file(&other)))
            .any(|used| *used == file)
    })
}

/// Whether a file is `main.pasc`, or is named after its folder.
pub fn is_named_as_main(file: &Path) -> bool {
    let folder = file.parent().and_then(Path::file_name);
    file.file_stem()
        .is_some_and(|stem| stem == "main" || Some(stem) == folder)
}

/// The source files in the folders of these files, and in the folders above.
pub(crate) fn neighbours(files: &BTreeSet<PathBuf>) -> impl Iterator<Item = PathBuf> {
    let folders = files
        .iter()
        .flat_map(|file| file.ancestors().skip(1).take(1 + MAX_LEVELS));
    folders
        .collect::<BTreeSet<_>>()
        .into_iter()
        .flat_map(sources)
}

/// Whether the file's name says that it holds tests.
pub fn is_test_file(path: &Path) -> bool {
    let name = path.as_os_str().as_encoded_bytes();
    name.ends_with(SourceFile::TEST_ENDING.as_bytes())
}

/// Whether a file has an extension of traces or of other systems' records.
pub(crate) fn may_be_trace(file: &Path) -> bool {
    const EXTENSIONS: [&str; 9] = [
        "jsonl", "json", "ndjson", "csv", "tsv", "psv", "txt", "log", "gz",
    ];
    file.extension().is_some_and(|own| {
        EXTENSIONS
            .iter()
            .any(|known| own.eq_ignore_ascii_case(known))
    })
}

/// The source files in a folder, sorted.
pub fn sources(folder: &Path) -> Vec<PathBuf> {
    let entries = Path::new(".").join(folder).read_dir().into_iter().flatten();
    let files = entries
        .flatten()
        .take(MAX_ENTRIES)
        .map(|entry| folder.join(entry.file_name()));
    let is_source =
        |file: &PathBuf| file.extension().is_some_and(|it| it == "pasc") && file.is_file();
    let mut files: Vec<PathBuf> = files.filter(is_source).collect();
    files.sort();
    files
}

/// The canonical paths of the files that a file uses directly.
fn uses(file: &Path) -> Vec<PathBuf> {
    // Opening a pipe would wait for whoever writes to it.
    let text = file
        .is_file()
        .then(|| read_text(file, MAX_SOURCE_BYTES, "a source file").ok());
    let paths = used_files("", &text.flatten().unwrap_or_default()).into_iter();
    paths
        .filter_map(|key| file.with_file_name(key).canonicalize().ok())
        .collect()
}
