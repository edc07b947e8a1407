//! Writes messages as rows of CSV, with one column for each field. A field with parts of its own becomes JSON in its cell.

use super::Raw;
use crate::json::{self, Style};
use crate::spelling::numbers::Number;
use crate::spelling::times::Durations;
use pasc_vm::types::{Type, TypeId, TypeTable};

pub struct CsvWriter {
    durations: Durations,
    escapes_formulas: bool,
    /// The cells that got a `'` in front, so that a spreadsheet does not run them.
    pub escaped: u64,
    json: String,
}

impl CsvWriter {
    pub fn new(durations: Durations, escapes_formulas: bool) -> CsvWriter {
        CsvWriter {
            durations,
            escapes_formulas,
            escaped: 0,
            json: String::new(),
        }
    }

    pub fn push_header(types: &TypeTable, record: TypeId, out: &mut String) {
        let names = Vec::from_iter(types.fields(record).iter().map(|field| &*field.name));
        out.extend([&names.join(","), "\n"]);
    }

    /// Returns `None` if the bytes are not a value of this record.
    pub fn push_row(
        &mut self,
        types: &TypeTable,
        record: TypeId,
        mut body: &[u8],
        out: &mut String,
    ) -> Option<()> {
        let start = out.len();
        for (index, field) in types.fields(record).iter().enumerate() {
            if index > 0 {
                out.push(',');
            }
            self.json.clear();
            body = json::write_first(
                Style::Readable(self.durations),
                types,
                field.ty,
                body,
                &mut self.json,
            )?;
            let value = Raw::Json(&self.json);
            let text = value.text().ok()?;
            if self.escapes_formulas && holds_text(types, field.ty) && is_formula(&text) {
                self.escaped += 1;
                push_cell(&format!("'{text}"), out);
            } else if !value.is_null() {
                push_cell(&text, out);
            }
        }
        // Readers skip a row that is entirely empty.
        if out[start..].bytes().all(|byte| byte == b',') {
            out.insert_str(start, "\"\"");
        }
        out.push('\n');
        body.is_empty().then_some(())
    }
}

/// Appends a cell. It is in quotes if a reader with any of the usual delimiters could split or trim it.
fn push_cell(text: &str, out: &mut String) {
    let is_special = |byte| matches!(byte, b',' | b';' | b'\t' | b'|' | b'"' | b'\n' | b'\r');
    if text.bytes().any(is_special) || text.starts_with([' ', '\u{feff}']) || text.ends_with(' ') {
        out.extend(["\"", &text.replace('"', "\"\""), "\""]);
    } else {
        out.push_str(text);
    }
}

fn holds_text(types: &TypeTable, ty: TypeId) -> bool {
    match types.get(ty) {
        Some(Type::Option { value }) => holds_text(types, *value),
        ty => matches!(ty, Some(Type::Text | Type::Address | Type::Bytes)),
    }
}

/// Whether a spreadsheet could run a text. In some languages, it also runs the full-width forms of the signs.
fn is_formula(text: &str) -> bool {
    let has_sign = text
        .trim_start()
        .starts_with(['=', '+', '-', '@', '＝', '＋', '－', '＠']);
    (has_sign || text.starts_with(['\t', '\r', '\n'])) && Number::plain(text).is_err()
}
