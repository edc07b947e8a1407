//! The edits for habits whose translation depends on the code around them. Each gives `None` unless the meaning is certain.

use super::around::{Around, is_path, is_word};
use crate::diagnostics::Edit;
use crate::source::Span;

/// `&&` or `||` as a word, with the spaces that a word needs.
pub(super) fn word_operator(around: &Around, word: &str) -> Option<Edit> {
    let space = |is_there: bool| if is_there { "" } else { " " };
    let before = space(around.before.ends_with(char::is_whitespace));
    let after = space(around.after.is_empty() || around.after.starts_with(char::is_whitespace));
    around.replace(format!("{before}{word}{after}"))
}

/// `!` as `not`. It binds more tightly than `not`, so its operand must be the whole condition, unlike in `!a < b`.
pub(super) fn negation(around: &Around) -> Option<Edit> {
    let rest = after_operand(around.after)?.trim_start();
    let ends = ["{", "}", ")", "]", ",", ";", "&&", "||", "and ", "or "];
    if !rest.is_empty() && !ends.iter().any(|end| rest.starts_with(end)) {
        return None;
    }
    let before = if around.before.ends_with(is_word) {
        " "
    } else {
        ""
    };
    around.replace(format!("{before}not "))
}

/// What follows the name at the start of a line's rest, and its fields, calls and indices.
fn after_operand(code: &str) -> Option<&str> {
    let mut depth = 0;
    for (at, character) in code.char_indices() {
        match character {
            '(' | '[' => depth += 1,
            ')' | ']' if depth > 0 => depth -= 1,
            _ if depth > 0 || is_word(character) || character == '.' => {}
            _ => return (at > 0).then(|| &code[at..]),
        }
    }
    (depth == 0 && !code.is_empty()).then_some("")
}

/// `'ann'` in double quotes, unless a character would mean something else there.
pub(super) fn double_quotes(around: &Around) -> Option<Edit> {
    let (content, _) = around.after.split_once('\'')?;
    if content.contains(['"', '\\', '{', '}']) {
        return None;
    }
    around.replace_around(0, content.len() + 1, format!("\"{content}\""))
}

/// `n++` or `n--` as an assignment, if the statement ends there. The two signs begin at byte `at` of the file.
pub(super) fn step_after(around: &Around, at: usize) -> Option<Edit> {
    let rest = around.file[at + 2..].split('\n').next().unwrap_or("");
    if !ends_statement(rest) {
        return None;
    }
    let sign = &around.file[at..=at];
    Some(Edit::Replace(Span::new(at, at + 2), format!(" {sign}= 1")))
}

/// `++n` alone on its line, where the place is the first sign.
pub(super) fn step_before(around: &Around) -> Option<Edit> {
    let rest = around.after.trim_end();
    let name = rest.strip_prefix('+').filter(|name| is_path(name))?;
    around.replace_around(0, rest.len(), format!("{name} += 1"))
}

fn ends_statement(rest: &str) -> bool {
    let rest = rest.trim_start();
    rest.is_empty() || rest.starts_with(['}', ';']) || rest.starts_with("//")
}

/// `len(xs)` as `xs.len()`.
pub(super) fn length_method(around: &Around) -> Option<Edit> {
    let (argument, _) = around.after.strip_prefix('(')?.split_once(')')?;
    if !is_path(argument) {
        return None;
    }
    around.replace_around(0, argument.len() + 2, format!("{argument}.len()"))
}

/// Whether `name` without a prefix such as `self.` could mean a local variable, instead of the state.
pub(super) fn may_be_local(around: &Around, name: &str) -> bool {
    let mut line_starts = around.before.rmatch_indices('\n').map(|(at, _)| at + 1);
    let start = line_starts.find(|at| around.before[*at..].starts_with(is_word));
    let declaration = &around.before[start.unwrap_or(0)..];
    let mut introductions = ["let ", "var ", "for ", "(", ", "].into_iter();
    introductions.any(|start| declaration.contains(&format!("{start}{name}")))
}
