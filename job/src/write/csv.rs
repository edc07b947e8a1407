//! Writes a message as a row with one cell for each field. A field with parts of its own becomes JSON in its cell.

use super::Lines;
use super::plan::{Form, Member, Pen, Plan};
use crate::write::formulas;
use pasc_console::report::printable;
use pasc_traces::json::{is_date, is_decimal};
use pasc_traces::notation::words::{Word, any_word};
use pasc_traces::numbers;
use pasc_traces::phrase;
use pasc_traces::phrase::{Phrase, option};
use pasc_traces::records::members::Raw;
use pasc_traces::spelling::cited;
use pasc_traces::spelling::formats::DateFormat;
use pasc_vm::types::{Type, TypeId, TypeTable};

/// The layout of a result.
#[derive(Clone, Default, Debug)]
pub(crate) struct Table {
    /// A comma if it is `None`.
    pub(crate) delimiter: Option<u8>,
    pub(crate) has_no_header: bool,
    /// If it is empty, each field has a column with its name.
    pub(crate) columns: Vec<Column>,
}

#[derive(Clone, Default, Debug)]
pub(crate) struct Column {
    /// The index of its field.
    pub(crate) field: usize,
    pub(crate) name: String,
    pub(crate) has_comma: bool,
    pub(crate) date_format: Option<DateFormat>,
    /// The last date or time, and that in the format.
    last: (Vec<u8>, String),
}

impl Column {
    pub(crate) fn new(field: usize, name: &str) -> Column {
        Column {
            field,
            name: name.to_owned(),
            ..Column::default()
        }
    }
}

pub(super) struct Rows {
    lines: Lines,
    delimiter: u8,
    columns: Vec<Column>,
    /// A buffer for each field, if the cells must be changed or put in another order.
    cells: Vec<Vec<u8>>,
    pub(super) header: Vec<u8>,
    /// The cells that got a `'` in front, so that a spreadsheet does not run them.
    pub(super) escaped: u64,
    pub(super) problem: Option<Phrase>,
}

impl Rows {
    pub(super) fn new(lines: Lines, table: &Table, types: &TypeTable, record: TypeId) -> Rows {
        let fields = types.fields(record);
        let mut columns = table.columns.clone();
        if columns.is_empty() {
            columns.extend(
                fields
                    .iter()
                    .enumerate()
                    .map(|(index, it)| Column::new(index, &it.name)),
            );
        }
        for column in &mut columns {
            let ty = content(types, fields[column.field].ty);
            column.has_comma &= ty.is_some_and(|ty| *ty == Type::Float || is_decimal(types, ty));
            column
                .date_format
                .take_if(|_| !ty.is_some_and(|ty| *ty == Type::Duration || is_date(types, ty)));
        }
        let is_arranged = !columns.iter().map(|it| it.field).eq(0..fields.len())
            || columns
                .iter()
                .any(|it| it.has_comma || it.date_format.is_some());
        let mut rows = Rows {
            lines,
            delimiter: if lines == Lines::Cells {
                b'\t'
            } else {
                table.delimiter.unwrap_or(b',')
            },
            columns: Vec::new(),
            cells: vec![Vec::new(); if is_arranged { fields.len() } else { 0 }],
            header: Vec::new(),
            escaped: 0,
            problem: None,
        };
        if lines == Lines::Cells || lines != Lines::Plain && !table.has_no_header {
            let mut header = Vec::new();
            for column in &columns {
                rows.push_text(&column.name, false, &mut header);
                header.push(rows.delimiter);
            }
            header.pop();
            rows.header = [header, vec![b'\n']].concat();
        }
        Rows { columns, ..rows }
    }

    pub(super) fn push(&mut self, pen: &mut Pen, members: &mut [Member]) -> Option<()> {
        let start = pen.out.len();
        if self.cells.is_empty() {
            for member in members {
                self.cell(pen, &mut member.plan)?;
                pen.out.push(self.delimiter);
            }
        } else {
            self.push_arranged(pen, members)?;
        }
        *pen.out.last_mut()? = b'\n';
        let row = &pen.out[start..];
        if !row[0].is_ascii_alphanumeric() || row.len() == self.header.len() {
            self.set_apart(start, pen.out);
        }
        self.problem.is_none().then_some(())
    }

    #[inline(never)]
    fn push_arranged(&mut self, pen: &mut Pen, members: &mut [Member]) -> Option<()> {
        let start = pen.out.len();
        for (field, member) in members.iter_mut().enumerate() {
            self.cell(pen, &mut member.plan)?;
            pen.out[start..].clone_into(&mut self.cells[field]);
            pen.out.truncate(start);
        }
        let (mut columns, cells) = (
            std::mem::take(&mut self.columns),
            std::mem::take(&mut self.cells),
        );
        for Column {
            field,
            name,
            has_comma,
            date_format,
            last,
        } in &mut columns
        {
            let cell = &cells[*field];
            match (date_format, &cell[..]) {
                (Some(format), [b'0'..=b'9', _, _, _, b'-', ..]) => {
                    if last.0 != *cell {
                        let text = String::from_utf8_lossy(cell);
                        let written = format.rewrite(&text);
                        self.problem = self
                            .problem
                            .take()
                            .or_else(|| written.is_none().then(|| lossy(name, &text)));
                        *last = (cell.clone(), written.unwrap_or_default());
                    }
                    self.push_text(&last.1, false, pen.out);
                }
                (_, [b'-' | b'0'..=b'9', ..]) if *has_comma => {
                    let quote = (self.delimiter == b',' && cell.contains(&b'.')).then_some(b'"');
                    let number = cell
                        .iter()
                        .map(|byte| if *byte == b'.' { b',' } else { *byte });
                    pen.out.extend(quote.into_iter().chain(number).chain(quote));
                }
                _ => pen.out.extend_from_slice(cell),
            }
            pen.out.push(self.delimiter);
        }
        (self.columns, self.cells) = (columns, cells);
        Some(())
    }

    /// Readers skip a row that looks blank, or like the header, unless it starts with a quote.
    #[cold]
    fn set_apart(&self, start: usize, out: &mut Vec<u8>) {
        let (Lines::Csv { .. }, Ok(row)) = (self.lines, str::from_utf8(&out[start..])) else {
            return;
        };
        let delimiter = char::from(self.delimiter);
        let first = row.split([delimiter, '\n']).next().unwrap_or_default();
        let is_blank = row
            .chars()
            .all(|char| char.is_whitespace() || char == delimiter || char == '"');
        let is_name = row.len() == self.header.len()
            && self.columns.len() > 1
            && self
                .columns
                .iter()
                .any(|column| column.name.eq_ignore_ascii_case(first));
        if !first.starts_with('"') && (is_blank || is_name) {
            out.insert(start + first.len(), b'"');
            out.insert(start, b'"');
        }
    }

    #[inline(always)]
    fn cell(&mut self, pen: &mut Pen, plan: &mut Plan) -> Option<()> {
        match &plan.form {
            Form::Int => numbers::append_int(pen.input.int()?, pen.out),
            Form::Decimal if pen.decimal(plan.places).is_some() => {}
            Form::Text => match pen.input.bytes()? {
                text if is_ordinary(text) => pen.out.extend_from_slice(text),
                text => self.push_text(str::from_utf8(text).ok()?, true, pen.out),
            },
            _ => self.cell_with_parts(pen, plan)?,
        }
        Some(())
    }

    #[inline(never)]
    fn cell_with_parts(&mut self, pen: &mut Pen, plan: &mut Plan) -> Option<()> {
        match &mut plan.form {
            Form::Option(value) if pen.input.bool()? => self.cell(pen, value)?,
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
                        let is_text = matches!(
                            content(pen.types, plan.ty),
                            Some(Type::Text | Type::Address | Type::Bytes)
                        );
                        self.push_text(&value.text().ok()?, is_text, pen.out);
                    }
                }
            }
        }
        Some(())
    }

    /// A cell is in quotes if a reader with any of the usual delimiters could split or trim it.
    fn push_text(&mut self, text: &str, may_be_formula: bool, out: &mut Vec<u8>) {
        let Lines::Csv {
            escapes_formulas,
            escapes_quotes,
        } = self.lines
        else {
            return self.push_bare(text, out);
        };
        let is_escaped = may_be_formula
            && (escapes_formulas && formulas::is_formula(text)
                || escapes_quotes && formulas::is_escaped(text));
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

    fn push_bare(&mut self, text: &str, out: &mut Vec<u8>) {
        if self.lines == Lines::Cells {
            let visible = text
                .replace('\n', "\\n")
                .replace('\r', "\\r")
                .replace('\t', "\\t");
            return out.extend(printable(&visible, false).as_bytes());
        }
        if text.contains(['\n', '\r']) {
            let text = cited(text);
            self.problem = Some(phrase!(
                "{text} has a line break, so it would count as two lines; replace that in the program, or send one message for each line"
            ));
        }
        out.extend(text.as_bytes());
    }
}

fn lossy(column: &str, time: &str) -> Phrase {
    phrase!(
        "{} would lose a part of `{time}` in the column `{column}`; give that field its own format, or shorten its value in the program",
        option("date-format")
    )
}

fn is_special(byte: u8) -> bool {
    matches!(byte, b',' | b';' | b'\t' | b'|' | b'"' | b'\n' | b'\r')
}

/// Whether a text is ASCII, and certainly needs neither quotes nor a `'`.
#[inline(always)]
fn is_ordinary(text: &[u8]) -> bool {
    let has_special = |word: Word| {
        let delimiters = word.equal_to(b',') | word.equal_to(b';') | word.equal_to(b'|');
        delimiters | word.equal_to(b'"') | word.below(b' ') | word.beyond_ascii()
    };
    text.first().is_none_or(u8::is_ascii_alphanumeric)
        && text.last() != Some(&b' ')
        && !any_word(text, has_special)
}

/// The type without any option around it.
pub(crate) fn content(types: &TypeTable, ty: TypeId) -> Option<&Type> {
    match types.get(ty)? {
        Type::Option { value } => content(types, *value),
        ty => Some(ty),
    }
}
