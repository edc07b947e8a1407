//! Makes a program of an earlier release compile with its old meaning, by saying that each likely mistake is intended.
//!
//! An error gets its own form where it has one, such as `.copy()`. That edit counts only if the error then goes away and no other
//! appears. All remaining errors get the comment that confirms them, which cannot change the program. No edit adds or removes a line.

use std::collections::BTreeSet;

use crate::diagnostics::{Diagnostic, Edit, codes, intended};
use crate::source::{SourceFile, Span};
use crate::typing::Extras;
use crate::{check, resolve};

/// Confirming one error can uncover the next, because some lints report each variable once.
const MAX_ROUNDS: usize = 20;

pub struct Fixed {
    /// The program and its modules after the edits.
    pub source: SourceFile,
    /// In the order of their files and lines.
    pub places: Vec<Confirmed>,
}

/// A place that was edited.
#[derive(PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct Confirmed {
    /// The path of the file, as diagnostics show it.
    pub file: String,
    pub line: u32,
    pub code: &'static str,
    pub message: String,
    /// The code or comment that was added.
    pub added: String,
}

type Insertion = (Span, String);

pub fn fix(source: &SourceFile) -> Fixed {
    let mut fixed = Fixed {
        source: source.clone(),
        places: Vec::new(),
    };
    let mut found = errors(source);
    for _ in 0..MAX_ROUNDS {
        let candidates = Vec::from_iter(found.iter().filter(|error| !own_form(error).is_empty()));
        let current = fixed.source.clone();
        let mut trial = Trial {
            source: &current,
            other_errors: count_others(&found),
            accepted: Vec::new(),
            errors: Vec::new(),
        };
        trial.accept_some(&candidates);
        if trial.accepted.is_empty() {
            break;
        }
        let Trial {
            accepted, errors, ..
        } = trial;
        fixed.apply(
            accepted
                .into_iter()
                .map(|error| (error, own_form(error).to_vec())),
        );
        found = errors;
    }
    let mut lines = BTreeSet::new();
    let left = found.iter().filter(|error| error.code.is_likely_mistake());
    let comments = Vec::from_iter(left.filter_map(|error| {
        let end = intended::rest_of_line(error, &fixed.source).after();
        let comment = format!(" {}", intended::comment(error));
        lines
            .insert((end, error.code.number))
            .then(|| (error, vec![(end, comment)]))
    }));
    fixed.apply(comments.into_iter());
    fixed.places.sort();
    fixed
}

/// All errors, without the limit on their number. A program with a syntax error has none that could be trusted.
fn errors(source: &SourceFile) -> Vec<Diagnostic> {
    let files = resolve::load(source);
    if !files.diagnostics.is_empty() {
        return files.diagnostics;
    }
    let (_, mut found) = check::check(&files, Extras::default());
    if !source.modules.is_empty() {
        found.extend(check::check_every_module(&files));
    }
    found.retain(Diagnostic::is_error);
    found.sort_by_key(|error| (error.span, error.code.number));
    found.dedup_by_key(|error| (error.span, error.code.number));
    found
}

fn own_form(error: &Diagnostic) -> &[Insertion] {
    match error.edit.as_deref() {
        Some(Edit::Confirm(insertions)) => insertions,
        _ => &[],
    }
}

fn count_others(errors: &[Diagnostic]) -> usize {
    let is_other =
        |error: &&Diagnostic| !error.code.is_likely_mistake() && own_form(error).is_empty();
    errors.iter().filter(is_other).count()
}

impl Fixed {
    /// Renames the calls of `to_lower` and `to_upper` to the methods that have their old meaning.
    pub fn keep_ascii_case(&mut self) {
        for _ in 0..MAX_ROUNDS {
            let mut names = Vec::new();
            for (file, start) in self.source.files() {
                for name in ["to_lower", "to_upper"] {
                    let found = file.text.match_indices(name).map(|(at, _)| start + at);
                    names.extend(found.map(|at| (Span::new(at, at + name.len()), name)));
                }
            }
            // Only a call fails under an unknown name. A comment or a text does not.
            let unknown = names
                .iter()
                .map(|(span, name)| (*span, name.replace("to", "no")));
            let mut calls = errors(&edited(&self.source, unknown.collect()));
            calls.retain(|it| it.code == &codes::UNKNOWN_METHOD);
            let edits = Vec::from_iter(calls.iter_mut().filter_map(|call| {
                let (span, name) = names.iter().find(|(span, _)| *span == call.span)?;
                call.message = format!("`{name}` now converts all letters");
                Some((&*call, vec![(*span, name.replace("to_", "to_ascii_"))]))
            }));
            if edits.is_empty() {
                break;
            }
            self.apply(edits.into_iter());
        }
        self.places.sort();
    }

    fn apply<'e>(&mut self, edits: impl Iterator<Item = (&'e Diagnostic, Vec<Insertion>)>) {
        let mut all = Vec::new();
        for (error, insertions) in edits {
            let added = insertions.last().map_or("", |(_, text)| text);
            self.places.push(Confirmed {
                file: self.source.locate(error.span).name,
                line: self.source.position(error.span.start).line,
                code: error.code.number,
                message: error.message.clone(),
                added: added.trim_start_matches(')').trim().to_owned(),
            });
            all.extend(insertions);
        }
        self.source = edited(&self.source, all);
    }
}

/// Finds the errors whose own forms work.
struct Trial<'t> {
    source: &'t SourceFile,
    other_errors: usize,
    accepted: Vec<&'t Diagnostic>,
    /// Those of the program with the accepted edits.
    errors: Vec<Diagnostic>,
}

impl<'t> Trial<'t> {
    /// Tries all candidates at once, and then each half.
    fn accept_some(&mut self, candidates: &[&'t Diagnostic]) {
        if candidates.is_empty() {
            return;
        }
        let chosen = [&self.accepted, candidates].concat();
        let insertions = Vec::from_iter(chosen.iter().flat_map(|error| own_form(error)).cloned());
        let after = errors(&edited(self.source, insertions.clone()));
        let remains = |error: &&Diagnostic| {
            let start = moved(error.span.start, &insertions);
            after
                .iter()
                .any(|it| it.code == error.code && it.span.start == start)
        };
        if count_others(&after) <= self.other_errors && !chosen.iter().any(remains) {
            (self.accepted, self.errors) = (chosen, after);
        } else if candidates.len() > 1 {
            let (first, second) = candidates.split_at(candidates.len() / 2);
            self.accept_some(first);
            self.accept_some(second);
        }
    }
}

/// Where the byte at an offset is after the edits.
fn moved(offset: u32, insertions: &[Insertion]) -> u32 {
    let distinct = BTreeSet::from_iter(insertions.iter().filter(|(span, _)| span.end <= offset));
    distinct.into_iter().fold(offset, |offset, (span, text)| {
        offset + text.len() as u32 - (span.end - span.start)
    })
}

fn edited(source: &SourceFile, mut insertions: Vec<Insertion>) -> SourceFile {
    insertions.sort();
    insertions.dedup();
    let mut files = source.files().map(|(file, start)| {
        let whole = Span::new(start, start + file.text.len());
        let mut text = file.text.clone();
        for (span, new) in insertions
            .iter()
            .rev()
            .filter(|(span, _)| whole.contains(*span))
        {
            text.replace_range(span.start as usize - start..span.end as usize - start, new);
        }
        SourceFile::new(&file.name, text)
    });
    let mut main = files.next().unwrap_or_else(|| source.clone());
    main.is_part = source.is_part;
    main.with_modules(files.collect())
}
