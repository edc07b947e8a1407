//! The text of a program and of the files that it uses.
//!
//! A program may use the `.pasc` files of its project and nothing else, so that a program from a stranger cannot
//! show other files in its error messages, or wait for a pipe.

use pasc_console::exit::Failed;
use pasc_console::report::say;
use pasc_host::sides::on_second_core;
use pasc_lang::{MAX_MODULES, MAX_SOURCE_BYTES, SourceFile};
use pasc_traces::bounded::read_text;
use pasc_vm::Program;
use std::ffi::OsStr;
use std::io;
use std::path::{Path, PathBuf};
use std::time::Duration;

/// Some file systems round times to two seconds.
const JUST_SAVED: Duration = Duration::from_secs(3);

/// A program with the files that it uses. The compiler reports those that cannot be read. `name` is that of `path`
/// before it was opened.
pub fn program(name: String, path: &Path, text: String) -> io::Result<SourceFile> {
    let modules = modules(path, &text).unwrap_or_default();
    let again = path.display().to_string();
    Ok(source([name, again], path, text)?.with_modules(modules))
}

/// A file as it was read. All but pipes are read a second time, and the compiler compares the results.
fn source([name, again]: [String; 2], path: &Path, text: String) -> io::Result<SourceFile> {
    let source = SourceFile::new(name, text);
    if path.metadata().is_ok_and(|found| !found.is_file()) {
        return Ok(source);
    }
    on_second_core(|| {
        let text = read(path)?;
        if text != source.text && was_just_saved(path) {
            return Err(io::Error::other(
                "it changed while it was read; run the command again",
            ));
        }
        Ok(source.read_again(&SourceFile::new(again, text)))
    })
}

fn was_just_saved(path: &Path) -> bool {
    let modified = path.metadata().and_then(|found| found.modified());
    modified.is_ok_and(|time| time.elapsed().is_ok_and(|age| age < JUST_SAVED))
}

fn read(path: &Path) -> io::Result<String> {
    read_text(path, MAX_SOURCE_BYTES, "a source file")
}

fn modules(path: &Path, text: &str) -> io::Result<Vec<SourceFile>> {
    let mut wanted = pasc_lang::used_files("", text);
    let mut modules: Vec<SourceFile> = Vec::new();
    if wanted.is_empty() {
        return Ok(modules);
    }
    let folder = match path.parent() {
        Some(folder) if folder != Path::new("") => folder.canonicalize()?,
        _ => Path::new(".").canonicalize()?,
    };
    let project = crate::project::folder(&folder);
    while let Some(key) = wanted.pop() {
        let is_known = modules.iter().any(|module| module.name == key);
        if is_known || modules.len() >= MAX_MODULES {
            continue;
        }
        let Some(path) = usable(&folder.join(&key), project) else {
            continue;
        };
        match read(&path).and_then(|text| source([key.clone(), key.clone()], &path, text)) {
            Ok(module) => {
                wanted.extend(pasc_lang::used_files(&key, &module.text));
                modules.push(module);
            }
            Err(error) => say(format!("note: {}", Failed::read(&key, &error).text)),
        }
    }
    Ok(modules)
}

/// The file itself, if a program of the project may use it.
fn usable(path: &Path, project: &Path) -> Option<PathBuf> {
    let file = path.canonicalize().ok()?;
    let is_source = file.extension() == Some(OsStr::new("pasc")) && file.is_file();
    if is_source && !file.starts_with(project) {
        say(format!(
            "note: {} is outside the project folder {}. To widen the project, run `git init` in a folder above both",
            path.display(),
            project.display()
        ));
        return None;
    }
    is_source.then_some(file)
}

/// Refuses a path that a file gives if it leads to no file with one of these endings.
pub fn check_ending(path: &Path, endings: &[&str]) -> Result<(), Failed> {
    let Ok(file) = path.canonicalize() else {
        // Opening it says why.
        return Ok(());
    };
    let ending = file.extension().and_then(OsStr::to_str);
    if file.is_file() && ending.is_some_and(|ending| endings.contains(&ending)) {
        return Ok(());
    }
    let text = format!("not a file with the ending `.{}`", endings.join("` or `."));
    Err(Failed::usage(format!("{}: {text}", path.display())))
}

/// The source that a built program holds.
pub(crate) fn of_built(program: &Program) -> SourceFile {
    let debug = &program.debug;
    let starts = debug.modules.iter().map(|module| module.start as usize);
    let bounds = Vec::from_iter(
        [0].into_iter()
            .chain(starts)
            .chain([debug.source_text.len()]),
    );
    let text = |file: usize| debug.source_text.get(bounds[file]..bounds[file + 1]);
    let main = SourceFile::new(&debug.source_name, text(0).unwrap_or_default());
    main.clone().with_used_files(|key| {
        let module = debug
            .modules
            .iter()
            .position(|it| it.name == main.path_of(key))?;
        text(module + 1).map(str::to_owned)
    })
}
