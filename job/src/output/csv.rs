//! Writes a message as a row with one cell for each field. A field with parts of its own becomes JSON in its cell.

use super::plan::{Form, Member, Pen, Plan};
use crate::formulas;
use pasc_traces::notation::words::{Word, any_word};
use pasc_traces::records::members::Raw;
use pasc_vm::types::{Type, TypeId, TypeTable};

pub(super) struct Rows {
    pub(super) escapes_formulas: bool,
    pub(super) escapes_quotes: bool,
    /// The cells that got a `'` in front, so that a spreadsheet does not run them.
    pub(super) escaped: u64,
}

impl Rows {
    pub(super) fn push(&mut self, pen: &mut Pen, members: &mut [Member]) -> Option<()> {
        let start = pen.out.len();
        for member in &mut *members {
            self.cell(pen, &mut member.plan)?;
            pen.out.push(b',');
        }
        // Readers skip a row that has nothing but its commas.
        if pen.out.len() - start == members.len() {
            pen.out.splice(start..start, *b"\"\"");
        }
        *pen.out.last_mut()? = b'\n';
        Some(())
    }

    fn cell(&mut self, pen: &mut Pen, plan: &mut Plan) -> Option<()> {
        match &mut plan.form {
            Form::Text => match pen.input.bytes()? {
                text if is_ordinary(text) => pen.out.extend_from_slice(text),
                text => self.push_text(str::from_utf8(text).ok()?, true, pen.out),
            },
            Form::Option(content) if pen.input.bool()? => self.cell(pen, content)?,
            Form::Option(_) => {}
            Form::Recurring(last) => match pen.recurring(plan.ty, &mut plan.forms, last)? {
                json if let [b'"', content @ .., b'"'] = json.as_bytes() => {
                    pen.out.extend_from_slice(content)
                }
                json => self.push_text(json, false, pen.out),
            },
            _ => {
                let start = pen.out.len();
                pen.value(plan)?;
                if !matches!(pen.out.get(start), Some(b'-' | b'0'..=b'9' | b't' | b'f')) {
                    let json = String::from_utf8(pen.out.split_off(start)).ok()?;
                    let value = Raw::Json(&json);
                    if !value.is_null() {
                        let is_text = holds_text(pen.types, plan.ty);
                        self.push_text(&value.text().ok()?, is_text, pen.out);
                    }
                }
            }
        }
        Some(())
    }

    /// A cell is in quotes if a reader with any of the usual delimiters could split or trim it.
    fn push_text(&mut self, text: &str, may_be_formula: bool, out: &mut Vec<u8>) {
        let is_escaped = may_be_formula
            && (self.escapes_formulas && formulas::is_formula(text)
                || self.escapes_quotes && formulas::is_escaped(text));
        self.escaped += u64::from(is_escaped);
        let is_quoted = text.bytes().any(is_special)
            || !is_escaped && text.starts_with([' ', '\u{feff}'])
            || text.ends_with(' ');
        out.extend(is_quoted.then_some(b'"'));
        out.extend(is_escaped.then_some(b'\''));
        for piece in text.split_inclusive('"') {
            out.extend_from_slice(piece.as_bytes());
            out.extend(piece.ends_with('"').then_some(b'"'));
        }
        out.extend(is_quoted.then_some(b'"'));
    }
}

fn is_special(byte: u8) -> bool {
    matches!(byte, b',' | b';' | b'\t' | b'|' | b'"' | b'\n' | b'\r')
}

/// Whether a text is ASCII, and certainly needs neither quotes nor a `'`.
#[inline]
fn is_ordinary(text: &[u8]) -> bool {
    let has_special = |word: Word| {
        let delimiters = word.equal_to(b',') | word.equal_to(b';') | word.equal_to(b'|');
        delimiters | word.equal_to(b'"') | word.below(b' ') | word.beyond_ascii()
    };
    text.first().is_none_or(u8::is_ascii_alphanumeric)
        && text.last() != Some(&b' ')
        && !any_word(text, has_special)
}

fn holds_text(types: &TypeTable, ty: TypeId) -> bool {
    match types.get(ty) {
        Some(Type::Option { value }) => holds_text(types, *value),
        ty => matches!(ty, Some(Type::Text | Type::Address | Type::Bytes)),
    }
}
