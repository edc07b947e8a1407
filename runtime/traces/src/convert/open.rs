//! Reads other systems' records: rows of tables, JSON events, and the bodies of open messages.
//!
//! This is the one place that turns their fields into a message. The program's type says how to read each value, and a member that the
//! program does not declare is never parsed. Collections go back to the parent module, which hands each element to this one.

use super::{Mismatch, Outcome, Typed, refuse};
use crate::notation::body::push_bytes;
use crate::numbers;
use crate::phrase;
use crate::phrase::{Phrase, option, setting, switch};
use crate::plan::provenance::Fact;
use crate::plan::table::{Bound, EncodedDefault, Fill, Table};
use crate::plan::target::{Conversion, Target};
use crate::plan::{Column, Rules};
use crate::records::fields::{Fields, Parts, Value, Verbatim};
use crate::records::members::{Member, Raw, listed, minified};
use crate::spelling::{self, Unreadable, cited};
use pasc_vm::types::TypeId;
use serde::Deserializer;

/// The rules of a reader, and the field that is being read.
#[derive(Clone, Copy)]
pub(super) struct Open<'a> {
    pub(super) rules: &'a Rules,
    column: &'a Column,
}

impl Typed<'_> {
    /// Reads a record from the text of a JSON object.
    pub(crate) fn open_object(self, rules: &Rules, text: &str) -> Outcome {
        if !text.trim_start().starts_with('{') {
            return self.unexpected(text);
        }
        let mut nodes = rules.table(self.context.types, self.ty).nodes.borrow_mut();
        let parts = Parts::of_object(text, &mut nodes).or_else(refuse)?;
        self.open_record(rules, &Fields::Object(parts))
    }

    /// Like [`Typed::open_object`], but it does not scan an object again whose `parts` are known.
    #[inline]
    pub fn open_parts(self, rules: &Rules, text: &str, parts: Parts) -> Outcome {
        if parts.is_empty() || !text.starts_with('{') {
            return self.open_object(rules, text);
        }
        self.open_record(rules, &Fields::Object(parts))
    }

    pub fn open_record(mut self, rules: &Rules, fields: &Fields) -> Outcome {
        let table = rules.table(self.context.types, self.ty);
        let record = table
            .bind(fields, &rules.clash)
            .map_err(|problem| unclear(rules, problem))?;
        match fields {
            Fields::Row(row) => self.fields(rules, table, &record, |member| row.verbatim(member)),
            Fields::Object(parts) => {
                self.fields(rules, table, &record, |member| parts.verbatim(member))
            }
            _ => self.fields(rules, table, &record, |member| {
                fields.value(member).verbatim()
            }),
        }
    }

    #[inline(always)]
    fn fields<'t>(
        &mut self,
        rules: &Rules,
        table: &Table,
        record: &Bound,
        verbatim: impl Fn(usize) -> Option<Verbatim<'t>>,
    ) -> Outcome {
        let start = self.out.len();
        for (index, (column, fill)) in table.columns.iter().zip(&table.fills).enumerate() {
            let open = Open { rules, column };
            let value = record.member(index).and_then(&verbatim);
            if !value.is_some_and(|value| self.usual(open, &fill.target, value)) {
                self.any_field(open, fill, record, index)?;
            }
        }
        if rules.is_of_request() {
            return self.refuse_impossible(start);
        }
        Ok(())
    }

    #[inline(never)]
    fn any_field(&mut self, open: Open, fill: &Fill, record: &Bound, index: usize) -> Outcome {
        let Open { rules, column } = open;
        let within = |mismatch: Mismatch| mismatch.within(format_args!(".{}", column.name));
        let value = match record.value(index) {
            None => {
                let nested = record.nested_value(index);
                let nested = nested.map_err(|problem| unclear(rules, problem))?;
                let verbatim = nested.as_ref().and_then(Value::verbatim);
                if verbatim.is_some_and(|value| self.usual(open, &fill.target, value)) {
                    return Ok(());
                }
                nested
            }
            value => value,
        };
        let is_filled = match (&value, column.fact) {
            (Some(value), _) => self.filled(open, &fill.target, value).map_err(within)?,
            (None, Some(fact)) if !column.is_in_file.get() => {
                self.fact(rules, &fill.target, fact).map_err(within)?
            }
            (None, _) => false,
        };
        if is_filled {
            return Ok(());
        }
        if !self.defaulted(index, fill)? {
            return match value {
                Some(value) => self.part(fill.target.ty).empty(value.raw).map_err(within),
                None => refuse(missing(
                    rules,
                    &column.name,
                    column,
                    &record.fields.members(),
                )),
            };
        }
        column
            .defaults
            .update(|count| count + u64::from(value.is_some()));
        Ok(())
    }

    /// Appends the value of a field that is left out. Returns false if the field is required.
    fn defaulted(&mut self, index: usize, fill: &Fill) -> Outcome<bool> {
        if let Some(default) = fill.default.get() {
            self.context.count_default(default.memory)?;
            self.out.extend_from_slice(&default.bytes);
            return Ok(true);
        }
        if self.context.is_required(self.ty, index) {
            return Ok(false);
        }
        let start = self.out.len();
        let memory_before = self.context.default_bytes.get();
        self.context.push_default(self.ty, index, self.out)?;
        fill.default.get_or_init(|| EncodedDefault {
            bytes: self.out[start..].to_vec(),
            memory: self.context.default_bytes.get() - memory_before,
        });
        Ok(true)
    }

    /// Reads `@line` or the like. Returns false if the reader does not know it.
    fn fact(&mut self, rules: &Rules, target: &Target, fact: Fact) -> Outcome<bool> {
        let provenance = rules.provenance.borrow();
        let Some(text) = provenance.get(fact) else {
            return Ok(false);
        };
        // Settings such as `--null 99` are about the file's own values.
        let column = &Column::default();
        let raw = Raw::Cell {
            text,
            between_commas: true,
        };
        self.filled(Open { rules, column }, target, &raw.into())
    }

    /// Reads an element of a collection.
    pub(super) fn open_element(mut self, open: Open, target: &Target, value: &Value) -> Outcome {
        let is_usual = value
            .verbatim()
            .is_some_and(|it| self.usual(open, target, it));
        if is_usual || self.filled(open, target, value)? {
            return Ok(());
        }
        self.unexpected(&value.raw.text().or_else(refuse)?)
    }

    /// Reads a text or a number that needs no closer look. Returns false, and appends nothing, for any other value.
    #[inline(always)]
    fn usual(&mut self, open: Open, target: &Target, value: Verbatim) -> bool {
        let Open { rules, column } = open;
        let text = value.text;
        match target.conversion {
            _ if text.is_empty() || !column.spelling.nulls.is_empty() => return false,
            Conversion::Text => {
                self.push_presence(target);
                push_bytes(text.as_bytes(), self.out);
            }
            Conversion::Int
                if let Some(int) = numbers::int(text)
                    && !column.spelling.is_percent =>
            {
                rules.add_up(column, int as f64);
                self.push_presence(target);
                self.push_words([int]);
            }
            Conversion::Float | Conversion::Decimal => {
                return self.short_number(open, target, value);
            }
            Conversion::Duration if let Some(micros) = column.last_time(text) => {
                rules.add_up(column, micros as f64);
                self.push_presence(target);
                self.push_words([micros]);
            }
            _ => return false,
        }
        true
    }

    #[inline(never)]
    fn short_number(&mut self, open: Open, target: &Target, value: Verbatim) -> bool {
        let Some(number) = open.column.short_number(value) else {
            return false;
        };
        self.push_presence(target);
        if target.conversion == Conversion::Float {
            let float = number.float();
            open.rules.add_up(open.column, float);
            self.push_words([float.to_bits().cast_signed()]);
        } else {
            let fields = number.decimal();
            open.add_up_decimal(fields);
            self.push_words(fields);
        }
        true
    }

    /// Reads a value. Returns false, and appends nothing, if the value is empty and its type cannot express that.
    #[inline(always)]
    fn filled(&mut self, open: Open, target: &Target, value: &Value) -> Outcome<bool> {
        let (Raw::Json(json), false) = (value.raw, value.parts.is_empty()) else {
            return self.filled_with_any(open, target, value);
        };
        match (target.conversion, json.as_bytes()) {
            _ if !open.column.spelling.nulls.is_empty() => {
                self.filled_with_any(open, target, value)
            }
            (Conversion::Record, [b'{', ..]) => {
                self.push_presence(target);
                let record = self.part(target.present);
                record
                    .open_record(open.rules, &Fields::Object(value.parts))
                    .map(|()| true)
            }
            (Conversion::List { element }, [b'[', ..]) => {
                self.push_presence(target);
                let list = self.part(target.present);
                list.open_list(open, element, value.parts).map(|()| true)
            }
            _ => self.filled_with_any(open, target, value),
        }
    }

    #[inline]
    fn push_presence(&mut self, target: &Target) {
        if target.present != target.ty {
            self.out.push(1);
        }
    }

    #[inline(never)]
    fn filled_with_any(&mut self, open: Open, target: &Target, value: &Value) -> Outcome<bool> {
        let raw = value.raw;
        let text = raw.text().or_else(refuse)?;
        let is_text = target.is_text();
        let text = if is_text { &text } else { trimmed(&text) };
        let is_empty = raw.is_null()
            || text.is_empty() && !is_text
            || open.column.spelling.nulls.iter().any(|null| null == text);
        if is_empty && target.is_option {
            self.out.push(0);
            return Ok(true);
        } else if is_empty && (!is_text || matches!(raw, Raw::Json("null"))) {
            return Ok(false);
        }
        self.push_presence(target);
        let typed = Typed {
            open: Some(open),
            ..Typed::new(self.context, target.present, self.out)
        };
        typed.open_value(open, target.conversion, value, text)?;
        Ok(true)
    }

    #[inline]
    fn open_value(
        mut self,
        open: Open,
        conversion: Conversion,
        value: &Value,
        text: &str,
    ) -> Outcome {
        let Open { rules, column } = open;
        let raw = value.raw;
        let has_parts = matches!(text.as_bytes(), [b'{' | b'[', ..]);
        let unreadable = |why| Mismatch::new(rules.explain(text, why));
        match conversion {
            Conversion::Text if has_parts && !raw.is_text() => return self.string(&minified(text)),
            Conversion::Text => push_bytes(text.as_bytes(), self.out),
            Conversion::Bytes | Conversion::Address if raw.is_text() || !has_parts => {
                return self.string(text);
            }
            Conversion::Record => return self.open_parts(rules, text, value.parts),
            Conversion::Date if has_parts => return self.open_parts(rules, text, value.parts),
            Conversion::List { element } if !value.parts.is_empty() && text.starts_with('[') => {
                return self.open_list(open, element, value.parts);
            }
            _ if has_parts => return self.nested(text),
            Conversion::Variant => return self.string(text),
            Conversion::Bool => {
                let value = spelling::boolean(text).map_err(unreadable)?;
                self.out.push(u8::from(value));
            }
            Conversion::Int => self.push_words([open.int(raw, text).map_err(unreadable)?]),
            Conversion::Float => self.push_words([open.float(raw, text).map_err(unreadable)?]),
            Conversion::Decimal => self.push_words(open.decimal(raw, text).map_err(unreadable)?),
            Conversion::Duration => {
                let micros = column.micros(raw, text).map_err(unreadable)?;
                rules.add_up(column, micros as f64);
                self.push_words([micros]);
            }
            Conversion::Date => self.push_words(column.date(text).map_err(unreadable)?),
            _ => return self.unexpected(text),
        }
        Ok(())
    }

    #[inline]
    fn push_words<const COUNT: usize>(&mut self, words: [i64; COUNT]) {
        self.out
            .extend_from_slice(words.map(i64::to_le_bytes).as_flattened());
    }

    fn open_list(mut self, open: Open, element: TypeId, parts: Parts) -> Outcome {
        let target = open.rules.target(self.context.types, element);
        let start = self.open();
        let mut count = 0;
        for index in parts.indexes() {
            let outcome = self
                .part(element)
                .open_element(open, target, &parts.value(index));
            outcome.map_err(|mismatch| mismatch.within(format_args!("[{count}]")))?;
            count += 1;
        }
        self.close(start, count);
        Ok(())
    }

    /// Reads a JSON array or object, which may have been inside a string or cell.
    pub(super) fn nested(self, json: &str) -> Outcome {
        let mut parser = serde_json::Deserializer::from_str(json);
        let outcome = parser
            .deserialize_any(self)
            .and_then(|outcome| parser.end().map(|()| outcome));
        outcome
            .unwrap_or_else(|error| refuse(format!("malformed JSON in {}: {error}", cited(json))))
    }

    #[cold]
    fn unexpected(&self, text: &str) -> Outcome {
        refuse(format!(
            "expected {}, found {}",
            self.context.types.name(self.ty),
            cited(text)
        ))
    }

    #[cold]
    fn empty(&self, raw: Raw) -> Outcome {
        let ty = self.context.types.name(self.ty);
        let found = match raw.text().unwrap_or_default().trim() {
            "" => "an empty value".to_owned(),
            text => cited(text),
        };
        refuse(format!(
            "expected {ty}, found {found}; to allow that, declare the field as `option<{ty}>`, or give it a default"
        ))
    }
}

/// Each of these also adds its number to the sum of the field.
impl Open<'_> {
    #[inline]
    fn int(self, raw: Raw, text: &str) -> Result<i64, Unreadable> {
        let int = match numbers::int(text).filter(|_| !self.column.spelling.is_percent) {
            Some(int) => int,
            None => self.column.number(raw, text, true)?.int()?,
        };
        self.rules.add_up(self.column, int as f64);
        Ok(int)
    }

    /// Gives the bits.
    fn float(self, raw: Raw, text: &str) -> Result<i64, Unreadable> {
        let bits = match self.column.number(raw, text, false) {
            Ok(number) => {
                let float = number.float()?;
                self.rules.add_up(self.column, float);
                float.to_bits()
            }
            Err(Unreadable::NotNumber) if let Some(infinite) = numbers::float(text) => {
                infinite.to_bits()
            }
            Err(why) => return Err(why),
        };
        Ok(bits.cast_signed())
    }

    fn decimal(self, raw: Raw, text: &str) -> Result<[i64; 2], Unreadable> {
        let fields = self.column.number(raw, text, false)?.decimal()?;
        self.add_up_decimal(fields);
        Ok(fields)
    }

    #[inline]
    fn add_up_decimal(self, [whole, fraction]: [i64; 2]) {
        self.rules
            .add_up(self.column, whole as f64 + fraction as f64 * 1e-18);
    }
}

#[cold]
fn unclear(rules: &Rules, problem: String) -> Mismatch {
    Mismatch::new(rules.advised(
        problem,
        Some(phrase!("choose with {}", setting("column", "FIELD=COLUMN"))),
    ))
}

/// Like `str::trim`, but quick if there is nothing to trim.
#[inline]
fn trimmed(text: &str) -> &str {
    match text.as_bytes() {
        [first, .., last] if first.is_ascii_graphic() && last.is_ascii_graphic() => text,
        [only] if only.is_ascii_graphic() => text,
        _ => text.trim(),
    }
}

/// The error for a field that has no member and no default.
#[cold]
pub fn missing(rules: &Rules, field: &str, column: &Column, members: &[Member]) -> Phrase {
    let problem = match &column.source {
        Some(source) => format!("there is no {} for the field `{field}`", cited(source)),
        None => format!("the field `{field}` is missing"),
    };
    let mut advice = phrase!(
        "name its column with {}, or give the field a default",
        setting("column", format!("{field}=COLUMN"))
    );
    if let [
        Member {
            value: Raw::Cell { .. },
            ..
        },
        ..,
    ] = members
    {
        advice += phrase!(
            "; if these are not the names of the columns, use {} or {}",
            setting("skip-lines", "COUNT"),
            switch("no-header")
        );
        if members.len() == 1 {
            advice += phrase!(
                "; if the table has more than one column, check {}",
                option("delimiter")
            );
        }
    }
    if ["body", "crc"]
        .iter()
        .all(|key| members.iter().any(|member| member.name == *key))
    {
        advice = phrase!(
            "if this is the output of another run, add {} to that run",
            setting("output", "bodies")
        );
    }
    let array = members.iter().find_map(|member| match member.value {
        Raw::Json(json) => path_to_records(&member.name, &serde_json::from_str(json).ok()?),
        _ => None,
    });
    if let Some(path) = array {
        let array = cited(&path);
        advice += phrase!(
            "; if the records are in the array {array}, name it with {}",
            option("records")
        );
    }
    rules.advised(
        format!("{problem}; the record has {}", listed(members)),
        Some(advice),
    )
}

/// The path of the first array of objects in the value of this key.
fn path_to_records(key: &str, value: &serde_json::Value) -> Option<String> {
    if value.get(0).is_some_and(serde_json::Value::is_object) {
        return Some(key.to_owned());
    }
    let mut fields = value.as_object()?.iter();
    fields.find_map(|(name, inner)| path_to_records(&format!("{key}.{name}"), inner))
}
