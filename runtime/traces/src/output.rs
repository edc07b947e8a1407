//! Writes messages as JSON objects, or as rows of CSV with one column for each field. A field with parts of its own becomes JSON in its cell.

use crate::json::{self, Style};
use crate::notation::places::Places;
use crate::records::members::Raw;
use crate::spelling::numbers::Number;
use crate::spelling::times::Durations;
use pasc_vm::types::{Type, TypeId, TypeTable};

/// How the values in results are written.
#[derive(Clone, Default, Debug)]
pub struct Looks {
    pub durations: Durations,
    /// Whether to use [`Style::People`].
    pub is_for_people: bool,
    /// Pads decimals and floats to this many digits after the point, and never rounds. Each entry is for all fields, or for one
    /// that is named as `net` or `Invoice.net`.
    pub places: Vec<(Option<String>, u32)>,
}

impl Looks {
    /// The style, which has no places.
    pub fn style(&self) -> Style {
        if self.is_for_people {
            Style::People(self.durations)
        } else {
            Style::Readable(self.durations)
        }
    }

    /// Appends a JSON object, without a line break. Returns `None` if the bytes are not a value of this record.
    pub fn push_body(
        &self,
        types: &TypeTable,
        record: TypeId,
        body: &[u8],
        out: &mut String,
    ) -> Option<()> {
        let places = Places::new(&self.places);
        let rest = json::write_first(self.style(), places, types, record, body, out)?;
        rest.is_empty().then_some(())
    }
}

pub struct CsvWriter {
    looks: Looks,
    escapes_formulas: bool,
    /// The cells that got a `'` in front, so that a spreadsheet does not run them.
    pub escaped: u64,
    json: String,
}

impl CsvWriter {
    pub fn new(looks: Looks, escapes_formulas: bool) -> CsvWriter {
        CsvWriter {
            looks,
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
        let Type::Record { name, fields } = types.get(record)? else {
            return None;
        };
        let style = self.looks.style();
        let places = Places::new(&self.looks.places);
        for (index, field) in fields.iter().enumerate() {
            if index > 0 {
                out.push(',');
            }
            self.json.clear();
            body = json::write_first(
                style,
                places.of_field(name, &field.name),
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

#[cfg(test)]
mod tests {
    use super::*;
    use pasc_vm::types::Field;

    fn record(types: &mut TypeTable, name: &str, fields: &[(&str, TypeId)]) -> TypeId {
        let fields = fields.iter().map(|&(name, ty)| Field {
            name: name.to_owned(),
            ty,
        });
        let record = Type::Record {
            name: name.to_owned(),
            fields: fields.collect(),
        };
        types.intern(record).expect("a valid type")
    }

    #[test]
    fn places_pad_and_never_round() {
        let mut types = TypeTable::default();
        let [int, float, duration] = [Type::Int, Type::Float, Type::Duration]
            .map(|ty| types.intern(ty).expect("a valid type"));
        let decimal = record(&mut types, "Decimal", &[("whole", int), ("fraction", int)]);
        let fields = [
            ("net", decimal),
            ("vat", decimal),
            ("rate", float),
            ("count", int),
            ("took", duration),
        ];
        let bill = record(&mut types, "Bill", &fields);
        let print = |looks: Looks, rate: f64| {
            let words = [
                -10,
                0,
                0,
                125 * 10_i64.pow(15),
                rate.to_bits().cast_signed(),
                7,
                90_000_000,
            ];
            let body = words.map(i64::to_le_bytes).concat();
            let mut object = String::new();
            let mut row = String::new();
            looks.push_body(&types, bill, &body, &mut object);
            CsvWriter::new(looks, true).push_row(&types, bill, &body, &mut row);
            let members = crate::records::members::Members::parse(&object)
                .expect("valid JSON")
                .0;
            let values = Vec::from_iter(members.iter().flat_map(|member| member.value.text()));
            assert_eq!(values.join(",") + "\n", row);
            row
        };
        let looks = |field: &str| Looks {
            is_for_people: true,
            places: vec![(Some(field.to_owned()), 4), (None, 2)],
            ..Looks::default()
        };
        assert_eq!(print(Looks::default(), 0.5), "-10,0.125,0.5,7,90s\n");
        assert_eq!(
            print(looks("Other.vat"), 0.5),
            "-10.00,0.125,0.50,7,1m30s\n"
        );
        assert_eq!(
            print(looks("Bill.vat"), 1e300),
            "-10.00,0.1250,1e300,7,1m30s\n"
        );
        assert_eq!(
            print(looks("net"), f64::INFINITY),
            "-10.0000,0.125,inf,7,1m30s\n"
        );
    }
}
