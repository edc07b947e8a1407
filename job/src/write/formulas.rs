//! The `'` that keeps a spreadsheet from running a cell as a formula. A text that looks escaped gets one too, so it can be read back.

use pasc_traces::spelling::numbers::Number;

/// Whether a spreadsheet could run a text. In some languages, it also runs the full-width forms of the signs.
pub(crate) fn is_formula(text: &str) -> bool {
    let has_sign = text
        .trim_start()
        .starts_with(['=', '+', '-', '@', '＝', '＋', '－', '＠']);
    (has_sign || text.starts_with(['\t', '\r', '\n'])) && Number::plain(text).is_err()
}

pub(crate) fn is_escaped(text: &str) -> bool {
    text.starts_with('\'') && is_formula(text.trim_start_matches('\''))
}
