//! Checks the programs of the open files, and finds out which diagnostics the editor does not have yet.

use crate::lsp::library;
use crate::lsp::workspace::{Document, Program, Workspace};
use lsp_types::{
    Diagnostic, DiagnosticRelatedInformation, DiagnosticSeverity, Location, NumberOrString,
    PublishDiagnosticsParams,
};
use pasc_lang::{SourceFile, Span};
use pasc_run::project::Shown;
use std::collections::BTreeMap;
use std::path::PathBuf;

#[derive(Default)]
pub(crate) struct Diagnostics {
    /// The last result for each main file, which holds as long as its source stays the same.
    checked: BTreeMap<PathBuf, (SourceFile, Vec<pasc_lang::Diagnostic>)>,
    /// What the editor has, by URI.
    published: BTreeMap<String, PublishDiagnosticsParams>,
}

impl Diagnostics {
    /// Returns an update for each file whose version or diagnostics have changed.
    pub(crate) fn update(&mut self, workspace: &mut Workspace) -> Vec<PublishDiagnosticsParams> {
        let mut current = BTreeMap::new();
        let mut earlier = std::mem::take(&mut self.checked);
        for document in workspace.open_documents() {
            entry(&mut current, &document);
            // Some standard modules compile only as part of a program.
            if library::is_copy(&document.path) {
                continue;
            }
            let program = workspace.program(&document);
            let path = program.main().path.clone();
            if self.checked.contains_key(&path) {
                continue;
            }
            let known = earlier
                .remove(&path)
                .filter(|(source, _)| *source == program.source);
            let found = known.map_or_else(|| check(&program), |(_, found)| found);
            for (document, diagnostic) in found.iter().filter_map(|found| convert(&program, found))
            {
                let list = entry(&mut current, document);
                // Several programs can use the same module.
                if !list.contains(&diagnostic) {
                    list.push(diagnostic);
                }
            }
            self.checked.insert(path, (program.source, found));
        }
        let published = std::mem::replace(&mut self.published, current);
        let gone = published
            .iter()
            .filter(|(uri, _)| !self.published.contains_key(*uri));
        let cleared =
            gone.map(|(_, old)| PublishDiagnosticsParams::new(old.uri.clone(), Vec::new(), None));
        let changed = self
            .published
            .iter()
            .filter(|(uri, new)| published.get(*uri) != Some(new));
        cleared.chain(changed.map(|(_, new)| new.clone())).collect()
    }
}

fn entry<'a>(
    all: &'a mut BTreeMap<String, PublishDiagnosticsParams>,
    document: &Document,
) -> &'a mut Vec<Diagnostic> {
    let empty =
        || PublishDiagnosticsParams::new(document.uri.clone(), Vec::new(), document.version);
    &mut all
        .entry(document.uri.to_string())
        .or_insert_with(empty)
        .diagnostics
}

fn check(program: &Program) -> Vec<pasc_lang::Diagnostic> {
    let found = pasc_lang::editor::diagnostics(&program.source);
    Shown::default().select(&program.main().path, &program.source, &found)
}

/// A diagnostic as the editor takes it, and its file.
pub(crate) fn convert<'p>(
    program: &'p Program,
    found: &pasc_lang::Diagnostic,
) -> Option<(&'p Document, Diagnostic)> {
    let locate = |span: Span| {
        let place = program.source.locate(span);
        let document = program.document(&place.file.name)?;
        Some((
            document,
            document
                .text
                .range(place.span.start as usize..place.span.end as usize),
        ))
    };
    let labels = found.labels.iter().filter_map(|label| {
        let (document, range) = locate(label.span)?;
        Some(DiagnosticRelatedInformation {
            location: Location::new(document.uri.clone(), range),
            message: label.text.clone(),
        })
    });
    let (document, range) = locate(found.span)?;
    let diagnostic = Diagnostic {
        range,
        severity: Some(match found.is_error() {
            true => DiagnosticSeverity::ERROR,
            false => DiagnosticSeverity::WARNING,
        }),
        code: Some(NumberOrString::String(found.code.number.to_owned())),
        source: Some("pasc".to_owned()),
        message: match &found.hint {
            Some(hint) => format!("{}\nhint: {hint}", found.message),
            None => found.message.clone(),
        },
        related_information: Some(labels.collect()),
        ..Diagnostic::default()
    };
    Some((document, diagnostic))
}
