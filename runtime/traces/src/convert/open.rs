//! Reads other systems' records: rows of tables, JSON events, and the bodies of open messages.
//!
//! This is the one place that turns their fields into a message. The program's type says how to read each value, and a member that the
//! program does not declare is never parsed. Collections go back to the parent module, which hands each element to this one.

use super::{Mismatch, Outcome, Typed, refuse};
use crate::json::write::is_decimal;
use crate::numbers;
use crate::plan::provenance::Fact;
use crate::plan::{Column, Rules};
use crate::records::members::{Member, Members, Raw, listed, minified};
use crate::spelling::dates::is_date;
use crate::spelling::{self, Unreadable, cited};
use pasc_vm::types::Type;
use serde::Deserializer;

/// The rules of a reader, and the field that is being read.
#[derive(Clone, Copy)]
pub(super) struct Open<'a> {
    rules: &'a Rules,
    column: &'a Column,
}

impl Typed<'_> {
    /// Reads a record from the text of a JSON object.
    pub(crate) fn open_object(self, rules: &Rules, text: &str) -> Outcome {
        if !text.trim_start().starts_with('{') {
            return self.unexpected(text);
        }
        self.open_record(rules, &Members::parse(text).or_else(refuse)?.0)
    }

    pub(crate) fn open_record(mut self, rules: &Rules, members: &[Member]) -> Outcome {
        let types = self.context.types;
        let table = rules.table(types, self.ty);
        let values = table.values(members).or_else(|problem| {
            refuse(rules.advised(problem, Some("choose with `--column FIELD=COLUMN`")))
        })?;
        for (index, field) in types.fields(self.ty).iter().enumerate() {
            let column = &table.columns[index];
            let within = |mismatch: Mismatch| mismatch.within(format_args!(".{}", field.name));
            let Some(raw) = values[index] else {
                if let Some(fact) = column.fact
                    && !column.is_in_file.get()
                    && self.part(field.ty).fact(rules, fact).map_err(within)?
                {
                    continue;
                }
                if self.context.is_required(self.ty, index) {
                    return refuse(missing(rules, &field.name, column, members));
                }
                self.context.push_default(self.ty, index, self.out)?;
                continue;
            };
            let mut part = self.part(field.ty);
            part.open = Some(Open { rules, column });
            if part.filled(Open { rules, column }, raw).map_err(within)? {
                continue;
            }
            if self.context.is_required(self.ty, index) {
                return self.part(field.ty).empty(raw).map_err(within);
            }
            column.defaults.update(|count| count + 1);
            self.context.push_default(self.ty, index, self.out)?;
        }
        Ok(())
    }

    /// Reads `@line` or the like. Returns false if the reader does not know it.
    fn fact(self, rules: &Rules, fact: Fact) -> Outcome<bool> {
        let provenance = rules.provenance.borrow();
        let Some(text) = provenance.get(fact) else {
            return Ok(false);
        };
        // Settings such as `--null 99` are about the file's own values.
        let column = &Column::default();
        self.filled(
            Open { rules, column },
            Raw::Cell {
                text,
                between_commas: true,
            },
        )
    }

    /// Reads an element of a collection.
    pub(super) fn open_element(mut self, open: Open, raw: Raw) -> Outcome {
        if self.part(self.ty).filled(open, raw)? {
            return Ok(());
        }
        self.unexpected(&raw.text().or_else(refuse)?)
    }

    /// Reads a value. Returns false, and appends nothing, if the value is empty and its type cannot express that.
    fn filled(mut self, open: Open, raw: Raw) -> Outcome<bool> {
        let types = self.context.types;
        let text = raw.text().or_else(refuse)?;
        let content = match types.get(self.ty) {
            Some(Type::Option { value }) => Some(*value),
            _ => None,
        };
        let is_text = matches!(
            types.get(content.unwrap_or(self.ty)),
            Some(Type::Text | Type::Bytes)
        );
        let text = if is_text { &text } else { text.trim() };
        let is_empty = raw.is_null()
            || text.is_empty() && !is_text
            || open.column.spelling.nulls.iter().any(|null| null == text);
        if is_empty && content.is_some() {
            self.out.push(0);
        } else if is_empty && (!is_text || matches!(raw, Raw::Json("null"))) {
            return Ok(false);
        } else if let Some(ty) = self.present() {
            self.open_value(open, ty, raw, text)?;
        }
        Ok(true)
    }

    fn open_value(
        mut self,
        Open { rules, column }: Open,
        ty: &Type,
        raw: Raw,
        text: &str,
    ) -> Outcome {
        let has_parts = text.starts_with(['{', '[']);
        let number = || column.number(raw, text, ty);
        let add_up = |int: &i64| rules.add_up(column, *int as f64);
        let word = match ty {
            Type::Text if has_parts && !raw.is_text() => return self.string(&minified(text)),
            Type::Text => return self.string(text),
            Type::Bytes | Type::Address if raw.is_text() || !has_parts => return self.string(text),
            Type::Record { .. } if !is_decimal(self.context.types, ty) => {
                if has_parts || !is_date(self.context.types, ty) {
                    return self.open_object(rules, text);
                }
                let date = column
                    .date(text)
                    .or_else(|why| refuse(rules.explain(text, why)))?;
                return date.into_iter().try_for_each(|part| self.push_word(part));
            }
            _ if has_parts => return self.nested(text),
            Type::Enum { .. } => return self.string(text),
            Type::Bool => {
                let value =
                    spelling::boolean(text).or_else(|why| refuse(rules.explain(text, why)))?;
                self.out.push(u8::from(value));
                return Ok(());
            }
            Type::Int if let Some(int) = numbers::int(text) => {
                add_up(&int);
                Ok(int)
            }
            Type::Int => number().and_then(|number| number.int()).inspect(add_up),
            Type::Duration => column.micros(raw, text).inspect(add_up),
            Type::Float => match number() {
                Ok(number) => number
                    .float()
                    .inspect(|float| rules.add_up(column, *float))
                    .map(f64::to_bits),
                Err(Unreadable::NotNumber) if let Some(infinite) = numbers::float(text) => {
                    Ok(infinite.to_bits())
                }
                Err(why) => Err(why),
            }
            .map(u64::cast_signed),
            Type::Record { .. } => {
                number()
                    .and_then(|number| number.decimal())
                    .map(|[whole, fraction]| {
                        rules.add_up(column, whole as f64 + fraction as f64 * 1e-18);
                        self.out.extend(whole.to_le_bytes());
                        fraction
                    })
            }
            _ => return self.unexpected(text),
        };
        self.push_word(word.or_else(|why| refuse(rules.explain(text, why)))?)
    }

    /// Reads a JSON array or object, which may have been inside a string or cell.
    pub(super) fn nested(self, json: &str) -> Outcome {
        let mut parser = serde_json::Deserializer::from_str(json);
        let outcome = parser
            .deserialize_any(self)
            .and_then(|outcome| parser.end().map(|()| outcome));
        outcome.unwrap_or_else(|error| {
            refuse(format_args!("malformed JSON in {}: {error}", cited(json)))
        })
    }

    #[cold]
    fn unexpected(&self, text: &str) -> Outcome {
        refuse(format_args!(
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
        refuse(format_args!(
            "expected {ty}, found {found}; to allow that, declare the field as `option<{ty}>`, or give it a default"
        ))
    }
}

/// The error for a field that has no member and no default.
#[cold]
pub(crate) fn missing(rules: &Rules, field: &str, column: &Column, members: &[Member]) -> String {
    let problem = match &column.source {
        Some(source) => format!("there is no {} for the field `{field}`", cited(source)),
        None => format!("the field `{field}` is missing"),
    };
    let mut advice =
        format!("name its column with `--column {field}=COLUMN`, or give the field a default");
    if let [
        Member {
            value: Raw::Cell { .. },
            ..
        },
        ..,
    ] = members
    {
        advice += "; if these are not the names of the columns, use `--skip-lines COUNT` or `--no-header`";
    }
    if ["body", "crc"]
        .iter()
        .all(|key| members.iter().any(|member| member.name == *key))
    {
        advice =
            "if this is the output of another run, add `--output bodies` to that run".to_owned();
    }
    let holds_records = |member: &&Member| matches!(member.value, Raw::Json(json) if json.strip_prefix('[').is_some_and(|rest| rest.trim_start().starts_with('{')));
    if let Some(array) = members.iter().find(holds_records) {
        advice += &format!(
            "; if the records are in the array {}, name it with `--records`",
            cited(&array.name)
        );
    }
    rules.advised(
        format!("{problem}; the record has {}", listed(members)),
        Some(&advice),
    )
}
