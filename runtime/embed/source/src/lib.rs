//! Compiles a program for `pasc-embed`, either in its macro or while the application runs.
//!
//! This crate is internal to pasc, and has no stable API.

use pasc_lang::SourceFile;
use std::path::{Path, PathBuf};

/// Without optimisation, deeply nested programs need more stack than a usual thread has.
const STACK_BYTES: usize = 256 << 20;

pub struct Built {
    pub bytes: Vec<u8>,
    /// The source file and those that it uses.
    pub files: Vec<PathBuf>,
}

/// `name` stands for the file in errors.
pub fn build_file(name: &str, path: &Path) -> Result<Built, String> {
    on_large_stack(|| {
        let (source, files) = read(name, path)?;
        let bytes = compile(name, &source)?;
        // The compiler's two runs share the text, so a bit that has flipped in it would reach both.
        if read(name, path)?.0 != source {
            return Err(format!("{name} changed while it was compiled; try again"));
        }
        Ok(Built { bytes, files })
    })
}

pub fn build_text(name: &str, text: &str) -> Result<Vec<u8>, String> {
    on_large_stack(|| {
        compile(
            name,
            &SourceFile::new(name, without_mark(text)).with_used_files(|_| None),
        )
    })
}

fn on_large_stack<T: Send>(work: impl FnOnce() -> Result<T, String> + Send) -> Result<T, String> {
    std::thread::scope(|scope| {
        let thread = std::thread::Builder::new().stack_size(STACK_BYTES);
        let thread = thread.spawn_scoped(scope, work);
        let result = thread.map_err(|error| error.to_string())?.join();
        result.unwrap_or_else(|panic| std::panic::resume_unwind(panic))
    })
}

fn compile(name: &str, source: &SourceFile) -> Result<Vec<u8>, String> {
    let compiled = pasc_lang::compile(source).map_err(|diagnostics| {
        let shown = diagnostics
            .iter()
            .map(|diagnostic| pasc_lang::render(diagnostic, source));
        format!(
            "{name} does not compile\n\n{}",
            Vec::from_iter(shown).join("\n")
        )
    })?;
    let mut program = compiled.program;
    source.name_files(&mut program);
    pasc_vm::file::write(&program).map_err(|error| format!("{name}: {error}"))
}

/// A program with its modules, and the paths of them all.
fn read(name: &str, path: &Path) -> Result<(SourceFile, Vec<PathBuf>), String> {
    let text =
        read_text(path).map_err(|error| format!("cannot read {}: {error}", path.display()))?;
    let mut files = vec![path.to_owned()];
    let source = SourceFile::new(name, text).with_used_files(|module| {
        let file = path.with_file_name(module);
        let is_source = module.ends_with(".pasc") && file.is_file();
        let text = is_source.then(|| read_text(&file))?.ok()?;
        files.push(file);
        Some(text)
    });
    Ok((source, files))
}

fn read_text(path: &Path) -> std::io::Result<String> {
    Ok(without_mark(&std::fs::read_to_string(path)?).to_owned())
}

/// Editors on Windows may begin a file with a byte order mark.
fn without_mark(text: &str) -> &str {
    text.strip_prefix('\u{feff}').unwrap_or(text)
}
