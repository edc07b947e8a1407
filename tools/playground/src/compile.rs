//! Compiles the files of the page, and describes the result for its editor.

use crate::sample;
use crate::testing::{TestResult, run_tests};
use pasc_lang::testing::Extras;
use pasc_lang::{Diagnostic, SourceFile};
use pasc_run::snapshots::listing::{self, Library};
use pasc_vm::Program;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};

#[derive(Deserialize, PartialEq)]
pub(crate) struct Sources {
    main: String,
    /// Texts by path.
    files: BTreeMap<String, String>,
}

#[derive(Serialize, Default)]
pub(crate) struct Build {
    #[serde(skip)]
    pub(crate) program: Option<Program>,
    bytecode: Option<String>,
    /// Inputs that fit the program.
    sample: Option<String>,
    /// The names of the messages that have a handler.
    messages: Vec<String>,
    tests: Vec<TestResult>,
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
        let build = Build::new(&source, self.address()).unwrap_or_else(|errors| Build {
            diagnostics: markers(&errors, &source),
            ..Build::default()
        });
        let modules = source.modules.iter();
        Build {
            modules: modules.map(|file| main.path_of(&file.name)).collect(),
            ..build
        }
    }
}

impl Build {
    fn new(source: &SourceFile, own: &str) -> Result<Build, Vec<Diagnostic>> {
        let mut compiled = pasc_lang::compile(source)?;
        // The page lists the code that a server would run, which has no `debug` statements.
        let bytecode = listing::text(&compiled.program, Library::Digests);
        let mut files = std::iter::once(source).chain(&source.modules);
        if files.any(|file| file.text.contains("debug")) {
            let extras = Extras {
                debug: true,
                ..Extras::default()
            };
            compiled = pasc_lang::compile_with(source, || pasc_lang::Options {
                extras,
                ..Default::default()
            })?;
        }
        let program = compiled.program;
        let messages = sample::handled_messages(&program).into_iter();
        Ok(Build {
            bytecode: Some(bytecode),
            sample: Some(sample::trace(&program)),
            messages: messages
                .map(|message| program.types.name(message))
                .collect(),
            tests: run_tests(source, own)?,
            diagnostics: markers(&compiled.warnings, source),
            program: Some(program),
            ..Build::default()
        })
    }
}

fn markers(diagnostics: &[Diagnostic], source: &SourceFile) -> Vec<Marker> {
    diagnostics
        .iter()
        .map(|diagnostic| marker(diagnostic, source))
        .collect()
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
