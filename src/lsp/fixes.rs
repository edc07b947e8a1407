//! Offers the compiler's edits as quick fixes.

use crate::lsp::diagnostics::convert;
use crate::lsp::workspace::Workspace;
use lsp_types::{CodeAction, CodeActionKind, CodeActionParams, TextEdit, WorkspaceEdit};
use pasc_lang::editor::{Fix, diagnostics, fixes};

pub(crate) fn quick_fixes(
    workspace: &mut Workspace,
    params: &CodeActionParams,
) -> Option<Vec<CodeAction>> {
    let asked = workspace.document(&params.text_document.uri)?;
    let program = workspace.program(&asked);
    let all = diagnostics(&program.source);
    let mut actions = Vec::new();
    for found in &all {
        let Some((document, shown)) = convert(&program, found) else {
            continue;
        };
        let lines = params.range.start.line..=params.range.end.line;
        if document.uri != asked.uri
            || shown.range.end.line < *lines.start()
            || shown.range.start.line > *lines.end()
        {
            continue;
        }
        let action = |fix: Fix| {
            let place = program.source.locate(fix.span);
            let edited = program.document(&place.file.name)?;
            let range = edited
                .text
                .range(place.span.start as usize..place.span.end as usize);
            Some(CodeAction {
                title: match fix.text.trim() {
                    "" => format!("Remove `{}`", place.file.slice(place.span)),
                    code => format!("Write `{code}`"),
                },
                kind: Some(CodeActionKind::QUICKFIX),
                diagnostics: Some(vec![shown.clone()]),
                edit: Some(WorkspaceEdit::new(
                    [(edited.uri.clone(), vec![TextEdit::new(range, fix.text)])].into(),
                )),
                ..CodeAction::default()
            })
        };
        actions.extend(
            fixes(&program.source, &all, found)
                .into_iter()
                .filter_map(action),
        );
    }
    Some(actions)
}
