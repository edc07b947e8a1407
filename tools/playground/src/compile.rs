//! Compiles the files of the page, and describes the result for its editor.

use crate::sample;
use pasc_lang::{Diagnostic, SourceFile};
use pasc_vm::Program;
use pasc_vm::program::disassemble::disassemble;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};

#[derive(Deserialize, PartialEq)]
pub(crate) struct Sources {
    main: String,
    /// Texts by path.
    files: BTreeMap<String, String>,
}

#[derive(Serialize)]
pub(crate) struct Build {
    #[serde(skip)]
    pub(crate) program: Option<Program>,
    bytecode: Option<String>,
    /// Inputs that fit the program.
    sample: Option<String>,
    /// The paths of the files that the program uses.
    modules: BTreeSet<String>,
    diagnostics: Vec<Marker>,
}

/// A diagnostic in CodeMirror's form, which counts UTF-16 code units.
#[derive(Serialize)]
struct Marker {
    file: String,
    from: usize,
    to: usize,
    severity: &'static str,
    message: String,
    /// As the command prints it.
    rendered: String,
}

impl Sources {
    /// The address that `pasc run` gives the process.
    pub(crate) fn address(&self) -> &str {
        let name = self.main.rsplit('/').next().unwrap_or_default();
        name.trim_end_matches(".pasc")
    }

    pub(crate) fn compile(&self) -> Build {
        let read = |path: &str| self.files.get(path).cloned();
        let main = SourceFile::new(&self.main, read(&self.main).unwrap_or_default());
        let source = main.clone().with_used_files(|it| read(&main.path_of(it)));
        let (program, diagnostics) = match pasc_lang::compile(&source) {
            Ok(compiled) => (Some(compiled.program), compiled.warnings),
            Err(diagnostics) => (None, diagnostics),
        };
        let modules = source.modules.iter();
        Build {
            bytecode: program.as_ref().map(disassemble),
            sample: program.as_ref().map(sample::trace),
            program,
            modules: modules.map(|file| main.path_of(&file.name)).collect(),
            diagnostics: diagnostics.iter().map(|it| marker(it, &source)).collect(),
        }
    }
}

fn marker(diagnostic: &Diagnostic, source: &SourceFile) -> Marker {
    let location = source.locate(diagnostic.span);
    let text = &location.file.text;
    let units = |byte: u32| {
        text[..text.floor_char_boundary(byte as usize)]
            .encode_utf16()
            .count()
    };
    Marker {
        file: location.name,
        from: units(location.span.start),
        to: units(location.span.end),
        severity: if diagnostic.is_error() {
            "error"
        } else {
            "warning"
        },
        message: match &diagnostic.hint {
            Some(hint) => format!("{}\nhint: {hint}", diagnostic.message),
            None => diagnostic.message.clone(),
        },
        rendered: pasc_lang::render(diagnostic, source),
    }
}
