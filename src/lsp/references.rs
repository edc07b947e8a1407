//! Answers the requests that concern all uses of a name: references and rename.

use crate::lsp::library;
use crate::lsp::workspace::{Document, Workspace};
use lsp_types::{
    Location, Range, ReferenceParams, RenameParams, TextDocumentPositionParams, TextEdit,
    WorkspaceEdit,
};
use pasc_lang::editor::{Origin, Project};
use std::collections::BTreeMap;
use std::rc::Rc;

/// A place in one of the files of a project.
struct Cursor<'a> {
    project: Project<'a>,
    /// By their numbers in `project`. The first one has the cursor.
    documents: &'a [Rc<Document>],
    offset: usize,
}

pub(crate) fn references(workspace: &mut Workspace, params: &ReferenceParams) -> Vec<Location> {
    let found = at(workspace, &params.text_document_position, |cursor| {
        let mut references = cursor.project.references(0, cursor.offset);
        references.retain(|it| params.context.include_declaration || !it.is_declaration);
        let locations = references.into_iter().filter_map(|it| match it.file {
            Origin::Own(file) => Some(cursor.documents[file].location(it.range)),
            Origin::Library(module) => Some(library::document(&module)?.location(it.range)),
        });
        Ok(locations.collect())
    });
    found.unwrap_or_default()
}

pub(crate) fn prepare_rename(
    workspace: &mut Workspace,
    place: &TextDocumentPositionParams,
) -> Result<Range, String> {
    at(workspace, place, |cursor| {
        check_writable(&cursor)?;
        let name = cursor.project.prepare_rename(0, cursor.offset)?;
        Ok(cursor.documents[0].text.range(name))
    })
}

/// The edits, and what the user has to know about them.
pub(crate) fn rename(
    workspace: &mut Workspace,
    params: &RenameParams,
) -> Result<(WorkspaceEdit, Option<String>), String> {
    at(workspace, &params.text_document_position, |cursor| {
        check_writable(&cursor)?;
        let rename = cursor.project.rename(0, cursor.offset, &params.new_name)?;
        let changes = rename.edits.into_iter().map(|(file, edits)| {
            let Document { uri, text, .. } = &*cursor.documents[file];
            let edits = edits
                .into_iter()
                .map(|it| TextEdit::new(text.range(it.range), it.text));
            (uri.clone(), edits.collect())
        });
        let warnings = Vec::from_iter(rename.warnings).join(" ");
        let warning = (!warnings.is_empty()).then(|| {
            format!("{warnings} `pasc check --upgrade OLD NEW` compares the two versions.")
        });
        Ok((WorkspaceEdit::new(changes.collect()), warning))
    })
}

fn check_writable(cursor: &Cursor) -> Result<(), String> {
    match library::is_copy(&cursor.documents[0].path) {
        true => Err("names in the standard library cannot be renamed".to_owned()),
        false => Ok(()),
    }
}

fn at<T>(
    workspace: &mut Workspace,
    place: &TextDocumentPositionParams,
    query: impl FnOnce(Cursor) -> Result<T, String>,
) -> Result<T, String> {
    let document = workspace.document(&place.text_document.uri);
    let document = document.ok_or("the file cannot be read")?;
    let programs = workspace.programs_around(&document);
    let offset = document.text.offset(place.position);
    let mut numbers = BTreeMap::from([(document.path.clone(), 0)]);
    let mut documents = vec![document];
    let mut numbered = |(name, file): (String, Rc<Document>)| {
        let number = numbers.entry(file.path.clone()).or_insert_with(|| {
            documents.push(file);
            documents.len() - 1
        });
        (name, *number)
    };
    let programs = programs
        .into_iter()
        .map(|files| files.into_iter().map(&mut numbered).collect());
    let programs = programs.collect();
    let label = |it: &Rc<Document>| {
        it.path
            .file_name()
            .unwrap_or_default()
            .display()
            .to_string()
    };
    let project = Project {
        texts: documents
            .iter()
            .map(|it| it.text.content.as_str())
            .collect(),
        labels: documents.iter().map(label).collect(),
        programs,
    };
    query(Cursor {
        project,
        documents: &documents,
        offset,
    })
}
