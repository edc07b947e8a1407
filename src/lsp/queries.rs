//! Answers the requests about a file. A request about a file that cannot be read has an empty answer.

use crate::lsp::workspace::{Document, Program, Workspace};
use crate::lsp::{library, signatures};
use lsp_types::{
    CompletionItem, CompletionItemKind, Documentation, Hover, HoverContents, Location,
    MarkupContent, MarkupKind, SignatureHelp, TextDocumentPositionParams, TextEdit, Uri,
};
use pasc_lang::editor::{Cursor, File, Kind, Symbol, format_what_parses};

pub(crate) struct Queries<'a> {
    pub(crate) workspace: &'a mut Workspace,
    pub(crate) manual: &'a str,
}

impl Queries<'_> {
    pub(crate) fn hover(&mut self, place: &TextDocumentPositionParams) -> Option<Hover> {
        self.at(place, |cursor, document, _| {
            let (symbol, range) = cursor.symbol()?;
            let text = format!("```pasc\n{}\n```\n\n{}", symbol.signature, symbol.docs);
            Some(Hover {
                contents: HoverContents::Markup(markdown(text.trim_end())),
                range: Some(document.text.range(range)),
            })
        })
    }

    pub(crate) fn definition(&mut self, place: &TextDocumentPositionParams) -> Option<Location> {
        self.at(place, |cursor, _, program| {
            let definition = cursor.symbol()?.0.definition?;
            let locate = |document: &Document| {
                let start = document.text.line_start(definition.line);
                document.location(start + definition.columns.start..start + definition.columns.end)
            };
            match &definition.file {
                File::Own(name) => Some(locate(program.document(name)?)),
                File::Library(module) => Some(locate(&library::document(module)?)),
            }
        })
    }

    pub(crate) fn completion(
        &mut self,
        place: &TextDocumentPositionParams,
    ) -> Option<Vec<CompletionItem>> {
        self.at(place, |cursor, _, _| {
            Some(
                cursor
                    .completions()
                    .into_iter()
                    .enumerate()
                    .map(completion_item)
                    .collect(),
            )
        })
    }

    pub(crate) fn signature(
        &mut self,
        place: &TextDocumentPositionParams,
    ) -> Option<SignatureHelp> {
        self.at(place, |cursor, _, _| {
            let (symbol, argument) = cursor.call()?;
            Some(signatures::help(&symbol, argument))
        })
    }

    pub(crate) fn formatting(&mut self, uri: &Uri) -> Option<Vec<TextEdit>> {
        let text = &self.workspace.document(uri)?.text;
        Some(text.edits(&format_what_parses(&text.content)))
    }

    fn at<T>(
        &mut self,
        place: &TextDocumentPositionParams,
        query: impl FnOnce(Cursor, &Document, &Program) -> Option<T>,
    ) -> Option<T> {
        let document = self.workspace.document(&place.text_document.uri)?;
        let program = self.workspace.program(&document);
        let cursor = Cursor {
            program: &program.source,
            file: program.file(&document)?,
            offset: document.text.offset(place.position),
            manual: self.manual,
        };
        query(cursor, &document, &program)
    }
}

pub(crate) fn markdown(text: &str) -> MarkupContent {
    MarkupContent {
        kind: MarkupKind::Markdown,
        value: text.to_owned(),
    }
}

fn completion_item((rank, symbol): (usize, Symbol)) -> CompletionItem {
    let kind = match symbol.kind {
        Kind::Variable | Kind::State | Kind::Expression => CompletionItemKind::VARIABLE,
        Kind::Constant => CompletionItemKind::CONSTANT,
        Kind::Function => CompletionItemKind::FUNCTION,
        Kind::Method => CompletionItemKind::METHOD,
        Kind::Field => CompletionItemKind::FIELD,
        Kind::Record | Kind::Message | Kind::Type => CompletionItemKind::STRUCT,
        Kind::Enum => CompletionItemKind::ENUM,
        Kind::Variant => CompletionItemKind::ENUM_MEMBER,
        Kind::Timer => CompletionItemKind::EVENT,
        Kind::Module => CompletionItemKind::MODULE,
        Kind::Keyword => CompletionItemKind::KEYWORD,
    };
    let first_line = symbol.signature.lines().next().unwrap_or_default();
    CompletionItem {
        kind: Some(kind),
        detail: (first_line != symbol.name).then(|| first_line.trim_end_matches(" {").to_owned()),
        documentation: (!symbol.docs.is_empty())
            .then(|| Documentation::MarkupContent(markdown(&symbol.docs))),
        sort_text: Some(format!("{rank:05}")),
        label: symbol.name,
        ..CompletionItem::default()
    }
}
