//! Lists the declarations of a file, and searches those of the whole workspace.

use crate::lsp::workspace::{Document, Workspace};
use lsp_types::{DocumentSymbol, DocumentSymbolResponse, SymbolInformation, SymbolKind};
use pasc_lang::editor::{Entry, Kind};
use std::path::PathBuf;

/// The most symbols that a search returns. An editor asks again as the user types.
const MAX_FOUND: usize = 1000;

/// The declarations of a file, as a tree if the editor can show one.
pub(crate) fn of_document(document: &Document, as_tree: bool) -> DocumentSymbolResponse {
    match as_tree {
        true => Vec::from_iter(document.outline().iter().map(|it| tree(document, it))).into(),
        false => Vec::from_iter(flat(document)).into(),
    }
}

/// The declarations below `folders` and in the open files whose names have the letters of `query` in their order, the best
/// matches first.
pub(crate) fn search(
    workspace: &mut Workspace,
    folders: &[PathBuf],
    query: &str,
) -> Vec<SymbolInformation> {
    let query = query.to_lowercase();
    let documents = workspace.documents_below(folders);
    let symbols = documents.iter().flat_map(|document| flat(document));
    let ranked = symbols.filter_map(|symbol| {
        let name = symbol.name.to_lowercase();
        let mut letters = name.chars();
        let is_match = query.chars().all(|wanted| letters.any(|it| it == wanted));
        let rank = (
            !name.starts_with(&query),
            !name.contains(&query),
            name.len(),
        );
        is_match.then_some((rank, symbol))
    });
    let mut ranked: Vec<_> = ranked.collect();
    ranked.sort_by_key(|(rank, _)| *rank);
    let best = ranked.into_iter().take(MAX_FOUND);
    best.map(|(_, symbol)| symbol).collect()
}

#[expect(deprecated, reason = "the protocol's struct has a deprecated field")]
fn tree(document: &Document, entry: &Entry) -> DocumentSymbol {
    DocumentSymbol {
        name: entry.name.clone(),
        kind: kind(entry.kind),
        range: document.text.range(entry.range.clone()),
        selection_range: document.text.range(entry.name_range.clone()),
        children: Some(entry.members.iter().map(|it| tree(document, it)).collect()),
        detail: None,
        tags: None,
        deprecated: None,
    }
}

#[expect(deprecated, reason = "the protocol's struct has a deprecated field")]
fn flat(document: &Document) -> impl Iterator<Item = SymbolInformation> {
    let entries = document.outline().iter().flat_map(|entry| {
        let members = entry
            .members
            .iter()
            .map(move |member| (member, Some(entry)));
        [(entry, None)].into_iter().chain(members)
    });
    entries.map(|(entry, container)| SymbolInformation {
        name: entry.name.clone(),
        kind: kind(entry.kind),
        location: document.location(entry.name_range.clone()),
        container_name: container.map(|it| it.name.clone()),
        tags: None,
        deprecated: None,
    })
}

fn kind(kind: Kind) -> SymbolKind {
    match kind {
        Kind::Constant => SymbolKind::CONSTANT,
        Kind::Function => SymbolKind::FUNCTION,
        Kind::Field => SymbolKind::FIELD,
        Kind::Record | Kind::Message => SymbolKind::STRUCT,
        Kind::Enum => SymbolKind::ENUM,
        Kind::Variant => SymbolKind::ENUM_MEMBER,
        Kind::Timer => SymbolKind::EVENT,
        _ => SymbolKind::VARIABLE,
    }
}
