//! `assert_listing!`, and its earlier name `assert_bytecode!`.

use pasc_lang::{MAX_SOURCE_BYTES, SourceFile};
use pasc_snapshots::listing::{self, Extension};
use pasc_traces::bounded::read_text;
use pasc_vm::Program;
use std::path::Path;

/// Compares the bytecode of a program with its listing; with `PASC_ACCEPT` in the environment the
/// listing is written instead. The error says what differs and what to do.
pub fn check_listing(folder: &str, program: &str) -> Result<(), String> {
    check(folder, program, Extension::Listing)
}

/// The earlier name of [`check_listing`]. It names a new listing `NAME.pasc.snap`.
pub fn check_bytecode(folder: &str, program: &str) -> Result<(), String> {
    check(folder, program, Extension::Snap)
}

fn check(folder: &str, program: &str, extension: Extension) -> Result<(), String> {
    let path = Path::new(folder).join(program);
    let compiled = compile(&path, program)?;
    let kept = listing::find(&path, extension);
    let now = listing::text(&compiled);
    if std::env::var_os("PASC_ACCEPT").is_some_and(|value| !value.is_empty()) {
        let name = path.file_name().unwrap_or_default().to_string_lossy();
        return std::fs::write(&kept, listing::file(&name, &now))
            .map_err(|error| format!("{}: cannot be written: {error}", kept.display()));
    }
    let accept = "`pasc listing --accept`, or this test with PASC_ACCEPT=1, writes it";
    let file = match listing::read(&kept) {
        Ok(file) => file,
        Err(error) => {
            return Err(format!(
                "{program}: there is no listing ({error}); {accept}"
            ));
        }
    };
    match listing::compare(&file, &now, false) {
        Ok(None) => Ok(()),
        Ok(Some(changes)) => Err(format!(
            "{program}: the bytecode is not the one of its listing: {}\n{}{accept}",
            changes.summary, changes.lines
        )),
        Err(problem) => {
            let extension = kept.extension().unwrap_or_default().display();
            Err(format!("{program}.{extension}: {problem}; {accept}"))
        }
    }
}

/// The program of a file; `name` is for messages.
pub(crate) fn compile(path: &Path, name: &str) -> Result<Program, String> {
    compile_source(&source(path, name)?)
}

/// A file with those that it uses; `name` is for messages.
pub(crate) fn source(path: &Path, name: &str) -> Result<SourceFile, String> {
    let read = |path: &Path| read_text(path, MAX_SOURCE_BYTES, "a source file");
    let text = read(path).map_err(|error| format!("{name}: {error}"))?;
    Ok(SourceFile::new(name, text).with_used_files(|key| {
        let module = path.parent()?.join(key);
        let is_source = module.is_file() && key.ends_with(".pasc");
        is_source.then(|| read(&module).ok())?
    }))
}

pub(crate) fn compile_source(source: &SourceFile) -> Result<Program, String> {
    match pasc_lang::compile(source) {
        Ok(compiled) => Ok(compiled.program),
        Err(diagnostics) => {
            let shown = diagnostics.iter().map(|one| pasc_lang::render(one, source));
            Err(shown.collect::<Vec<_>>().join("\n"))
        }
    }
}
