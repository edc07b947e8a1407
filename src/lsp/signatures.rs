//! The signature of a call that is being typed.

use crate::lsp::queries::markdown;
use lsp_types::{
    Documentation, ParameterInformation, ParameterLabel, SignatureHelp, SignatureInformation,
};
use pasc_lang::editor::Symbol;

/// `argument` counts from 0. A built-in has a line for each of its forms, and the first with enough parameters is shown.
pub(crate) fn help(symbol: &Symbol, argument: usize) -> SignatureHelp {
    let labels = match symbol.definition {
        Some(_) => vec![Vec::from_iter(symbol.signature.lines().map(str::trim)).join(" ")],
        None => symbol.signature.lines().map(str::to_owned).collect(),
    };
    let active = labels
        .iter()
        .position(|label| parameters(label).len() > argument);
    let describe = |label: String| SignatureInformation {
        parameters: Some(parameters(&label)),
        documentation: (!symbol.docs.is_empty())
            .then(|| Documentation::MarkupContent(markdown(&symbol.docs))),
        active_parameter: None,
        label,
    };
    SignatureHelp {
        signatures: labels.into_iter().map(describe).collect(),
        active_signature: Some(active.unwrap_or(0) as u32),
        active_parameter: Some(argument as u32),
    }
}

fn parameters(label: &str) -> Vec<ParameterInformation> {
    let mut found = Vec::new();
    let (mut depth, mut start, mut is_open) = (0, 0, false);
    for (at, character) in label.char_indices() {
        let is_arrow = label[..at].ends_with(['-', '=']);
        match character {
            '(' if depth == 0 && label[..at].ends_with(|c: char| c != ' ') => {
                (depth, start, is_open) = (1, at + 1, true)
            }
            '(' | '<' | '[' => depth += 1,
            ',' | ')' if depth == 1 && is_open => {
                found.push(label[start..at].trim());
                start = at + 1;
                if character == ')' {
                    break;
                }
            }
            ')' | ']' => depth -= 1,
            '>' if !is_arrow => depth -= 1,
            _ => {}
        }
    }
    let describe = |text: &str| ParameterInformation {
        label: ParameterLabel::Simple(text.to_owned()),
        documentation: None,
    };
    found
        .into_iter()
        .filter(|text| !text.is_empty())
        .map(describe)
        .collect()
}
