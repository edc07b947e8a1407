//! Messages for people, on stderr.
//!
//! Nobody may be listening there, so a failed write does not fail the command.

use std::cell::RefCell;
use std::fmt::Display;
use std::io::{IsTerminal, Write};
use std::ops::RangeBounds;
use std::sync::atomic::{AtomicBool, Ordering};

/// After this much text, a recording takes no further message.
const MAX_RECORDED_BYTES: usize = 1 << 20;

static COLOURED: AtomicBool = AtomicBool::new(false);
/// Whether a progress line is on the terminal now.
static SHOWS_PROGRESS: AtomicBool = AtomicBool::new(false);

thread_local! {
    /// The text that [`record`] has collected, and whether it is shown too.
    static RECORDING: RefCell<Option<(String, bool)>> = const { RefCell::new(None) };
    /// What [`errors_of`] has collected.
    static ERRORS: RefCell<Option<Vec<String>>> = const { RefCell::new(None) };
}

/// Also returns the first errors that `run` shows on this thread, without colours and without the word `error`.
pub fn errors_of<T>(run: impl FnOnce() -> T) -> (T, Vec<String>) {
    ERRORS.set(Some(Vec::new()));
    (run(), ERRORS.take().unwrap_or_default())
}

fn keep_errors(text: &str, kept: &mut Vec<String>) {
    const MOST: usize = 100;
    let text = without_colours(text);
    let Some(errors) = text.strip_prefix("error") else {
        return;
    };
    let errors = errors
        .split("\nerror")
        .take(MOST.saturating_sub(kept.len()));
    kept.extend(errors.map(|it| it.trim_start_matches(':').trim().to_owned()));
}

/// Returns what `run` says on this thread, without colours, for a report. An outer call sees none of it.
pub fn record<T>(is_shown: bool, run: impl FnOnce() -> T) -> (T, String) {
    let outer = RECORDING.replace(Some((String::new(), is_shown)));
    let result = run();
    let (text, _) = RECORDING.replace(outer).unwrap_or_default();
    (result, without_colours(&text))
}

fn without_colours(text: &str) -> String {
    let mut parts = text.split("\x1b[");
    let first = parts.next();
    let rest = parts.map(|part| part.split_once('m').map_or(part, |(_, text)| text));
    first.into_iter().chain(rest).collect()
}

/// Turns colours on or off. With `None`, the terminal and the environment decide.
pub fn choose_colours(wanted: Option<bool>) {
    let is_refused = std::env::var_os("NO_COLOR").is_some_and(|value| !value.is_empty());
    let is_dumb = std::env::var_os("TERM").is_some_and(|term| term == "dumb");
    let coloured = wanted.unwrap_or(is_terminal() && !is_refused && !is_dumb);
    COLOURED.store(coloured, Ordering::Relaxed);
}

/// A word in one of the terminal's colours, if messages have colours.
pub fn painted(word: &str, ansi_colour: u8) -> String {
    match coloured() {
        true => format!("\x1b[{ansi_colour}m{word}\x1b[0m"),
        false => word.to_owned(),
    }
}

/// Whether messages have colours.
pub fn coloured() -> bool {
    COLOURED.load(Ordering::Relaxed)
}

/// Whether people watch while messages are written.
pub fn is_terminal() -> bool {
    std::io::stderr().is_terminal()
}

/// One line, or several, on the standard error.
pub fn say(text: impl Display) {
    let text = printable(&format!("{text}\n"), coloured());
    let is_shown = RECORDING.with_borrow_mut(|recording| {
        recording.as_mut().is_none_or(|(recorded, is_shown)| {
            if recorded.len() < MAX_RECORDED_BYTES {
                *recorded += &text;
            }
            *is_shown
        })
    });
    if is_shown {
        ERRORS.with_borrow_mut(|kept| kept.iter_mut().for_each(|kept| keep_errors(&text, kept)));
        clear_progress();
        let _ = std::io::stderr().lock().write_all(text.as_bytes());
    }
}

/// Escapes what a terminal would act on, apart from tabs, the ends of lines and, if wanted, colours.
pub fn printable(text: &str, keeps_colours: bool) -> String {
    let is_colour = |rest: &str| {
        let codes = rest
            .strip_prefix("\x1b[")
            .and_then(|rest| rest.split_once('m'));
        let is_known = |code: &str| matches!(code.parse(), Ok(0 | 1 | 31..=37 | 91..=97));
        codes.is_some_and(|(codes, _)| codes.split(';').all(is_known))
    };
    let mut shown = String::with_capacity(text.len());
    for (at, character) in text.char_indices() {
        // These two ranges reverse the direction of what follows.
        let acts = character.is_control()
            || matches!(character, '\u{202a}'..='\u{202e}' | '\u{2066}'..='\u{2069}');
        let is_kept = || {
            let rest = &text[at..];
            rest.starts_with(['\n', '\t'])
                || rest.starts_with("\r\n")
                || keeps_colours && is_colour(rest)
        };
        if acts && !is_kept() {
            shown.extend(character.escape_default());
        } else {
            shown.push(character);
        }
    }
    shown
}

/// Replaces the progress line.
pub(crate) fn show_progress(line: &str) {
    let _ = write!(std::io::stderr().lock(), "\r\x1b[K{line}");
    SHOWS_PROGRESS.store(true, Ordering::Relaxed);
}

/// Removes the progress line, if there is one.
pub fn clear_progress() {
    if SHOWS_PROGRESS.swap(false, Ordering::Relaxed) {
        let _ = write!(std::io::stderr().lock(), "\r\x1b[K");
    }
}

/// A number with the noun that it counts: `1 error`, `2 errors`.
pub fn count(number: usize, noun: &str) -> String {
    format!("{number} {noun}{}", if number == 1 { "" } else { "s" })
}

/// The same with the digits of large numbers in groups: `1 fault`, `12,345 faults`.
pub fn count_grouped(number: u64, noun: &str) -> String {
    let digits = grouped(number);
    format!("{digits} {noun}{}", if number == 1 { "" } else { "s" })
}

/// A number with commas between groups of three digits.
pub fn grouped(number: u64) -> String {
    match number {
        ..1000 => number.to_string(),
        _ => format!("{},{:03}", grouped(number / 1000), number % 1000),
    }
}

/// A table of rows of equal length, without the columns that are empty. `numbers` names the columns that are aligned to the right.
pub fn aligned(rows: &[impl AsRef<[String]>], numbers: impl RangeBounds<usize>) -> String {
    let rows = Vec::from_iter(rows.iter().map(AsRef::as_ref));
    let columns = rows.first().map_or(0, |row| row.len());
    let width = |column: usize| rows.iter().map(|row| row[column].chars().count()).max();
    let widths = Vec::from_iter((0..columns).filter_map(width));
    let line = |row: &&[String]| {
        let cells = row.iter().zip(&widths).enumerate();
        let cells = cells.filter(|(_, (_, width))| **width > 0);
        let cells = cells.map(|(column, (cell, width))| match numbers.contains(&column) {
            true => format!("{cell:>width$}"),
            false => format!("{cell:width$}"),
        });
        Vec::from_iter(cells).join("  ").trim_end().to_owned()
    };
    Vec::from_iter(rows.iter().map(line)).join("\n")
}

/// Quotes an argument for a shell.
pub fn quoted(argument: &str) -> String {
    let plain = |c: char| c.is_ascii_alphanumeric() || "-_./=:,+@%".contains(c);
    if !argument.is_empty() && argument.chars().all(plain) {
        argument.to_owned()
    } else {
        format!("'{}'", argument.replace('\'', "'\\''"))
    }
}
