//! Decides once how each part of a message is written.
//!
//! A plan has the usual types, and the keys of a record as finished text. It leaves any other value to the general
//! [writer](pasc_traces::notation::write), and gives the same bytes as that.

use pasc_traces::json::{self, Style, is_date, is_decimal};
use pasc_traces::notation::body::Cursor;
use pasc_traces::notation::places::Places;
use pasc_traces::notation::words::any_word;
use pasc_traces::notation::write::{Forms, is_named, needing_escapes, write_first};
use pasc_traces::numbers;
use pasc_traces::spelling::numbers::write_decimal;
use pasc_vm::types::{Type, TypeId, TypeTable};

pub(super) struct Plan {
    pub(super) ty: TypeId,
    pub(super) places: u32,
    pub(super) form: Form,
    pub(super) forms: Forms,
}

pub(super) enum Form {
    Int,
    Text,
    Decimal,
    /// A time or a date.
    Recurring(Last),
    Option(Box<Plan>),
    /// The element gets its plan when one is written, because a type with lists can have any number of parts.
    List(TypeId, Option<Box<Plan>>),
    Record(Vec<Member>),
    Other,
}

pub(super) struct Member {
    /// With the punctuation on both sides.
    key: String,
    pub(super) plan: Plan,
}

/// The last value and its JSON. Neighbouring records often have the same date, which is costly to write.
#[derive(Default)]
pub(super) struct Last {
    bytes: Vec<u8>,
    json: String,
}

impl Member {
    /// The fields of a record.
    pub(super) fn all(style: Style, places: Places, types: &TypeTable, ty: TypeId) -> Vec<Member> {
        let record = types.name(ty);
        let members = types.fields(ty).iter().enumerate().map(|(index, field)| {
            let mut key = String::from(if index == 0 { "{" } else { ", " });
            json::quote(&field.name, &mut key);
            Member {
                key: key + ": ",
                plan: Plan::new(
                    style,
                    places.of_field(&record, &field.name),
                    types,
                    field.ty,
                ),
            }
        });
        members.collect()
    }
}

impl Plan {
    /// The style must not quote integers.
    #[cold]
    pub(super) fn new(style: Style, places: Places, types: &TypeTable, ty: TypeId) -> Plan {
        let form = match types.get(ty) {
            Some(Type::Int) => Form::Int,
            Some(Type::Duration) if style == Style::Plain => Form::Int,
            Some(Type::Duration) => Form::Recurring(Last::default()),
            Some(Type::Text) => Form::Text,
            Some(Type::Option { value }) if !is_named(types, *value) => {
                Form::Option(Plan::new(style, places, types, *value).into())
            }
            Some(Type::List { element }) => Form::List(*element, None),
            Some(record) if is_decimal(types, record) && style == Style::Plain => Form::Other,
            Some(record) if is_decimal(types, record) => Form::Decimal,
            Some(record) if is_date(types, record) => Form::Recurring(Last::default()),
            Some(Type::Record { fields, .. }) if !fields.is_empty() => {
                Form::Record(Member::all(style, places, types, ty))
            }
            _ => Form::Other,
        };
        Plan {
            ty,
            places: places.count,
            form,
            forms: Forms::default(),
        }
    }
}

/// Writes the values of one message. Its methods return `None` if the bytes are no value of the plan's type.
pub(super) struct Pen<'a> {
    pub(super) style: Style,
    pub(super) places: Places<'a>,
    pub(super) types: &'a TypeTable,
    pub(super) input: Cursor<'a>,
    pub(super) out: &'a mut Vec<u8>,
    pub(super) scratch: &'a mut String,
    pub(super) has_invalid_date: bool,
}

impl Pen<'_> {
    #[inline(always)]
    pub(super) fn value(&mut self, plan: &mut Plan) -> Option<()> {
        match &plan.form {
            Form::Int => numbers::append_int(self.input.int()?, self.out),
            Form::Text => {
                let text = self.input.bytes()?;
                quote(text, self.out)?;
            }
            _ => self.value_with_parts(plan)?,
        }
        Some(())
    }

    #[inline(never)]
    fn value_with_parts(&mut self, plan: &mut Plan) -> Option<()> {
        match &mut plan.form {
            Form::Decimal if self.decimal(plan.places).is_some() => {}
            Form::Recurring(last) => {
                let json = self.recurring(plan.ty, &mut plan.forms, last)?;
                self.out.extend_from_slice(json.as_bytes());
            }
            Form::Option(content) if self.input.bool()? => self.value(content)?,
            Form::Option(_) => self.out.extend_from_slice(b"null"),
            Form::List(ty, element) => {
                let mut places = self.places;
                places.count = plan.places;
                self.out.push(b'[');
                for index in 0..self.input.count()? {
                    if index > 0 {
                        self.out.extend_from_slice(b", ");
                    }
                    let plan = || Plan::new(self.style, places, self.types, *ty).into();
                    let element = element.get_or_insert_with(plan);
                    self.value(element)?;
                }
                self.out.push(b']');
            }
            Form::Record(members) => {
                for Member { key, plan } in members {
                    self.out.extend_from_slice(key.as_bytes());
                    self.value(plan)?;
                }
                self.out.push(b'}');
            }
            Form::Int | Form::Text | Form::Decimal | Form::Other => {
                self.other(plan.ty, &mut plan.forms, plan.places)?
            }
        }
        Some(())
    }

    /// Takes nothing if the fields are no valid `Decimal`.
    #[inline]
    pub(super) fn decimal(&mut self, places: u32) -> Option<()> {
        let mut input = self.input;
        write_decimal(input.int()?, input.int()?, places, self.out)?;
        self.input = input;
        Some(())
    }

    /// The JSON of a time or a date.
    pub(super) fn recurring<'l>(
        &mut self,
        ty: TypeId,
        forms: &mut Forms,
        last: &'l mut Last,
    ) -> Option<&'l str> {
        match self.input.0.strip_prefix(&last.bytes[..]) {
            Some(rest) if !last.bytes.is_empty() => self.input.0 = rest,
            _ => {
                let before = self.input.0;
                last.bytes.clear();
                self.write_scratch(ty, forms, 0)?;
                std::mem::swap(self.scratch, &mut last.json);
                if !self.has_invalid_date {
                    last.bytes
                        .extend_from_slice(&before[..before.len() - self.input.0.len()]);
                }
            }
        }
        Some(&last.json)
    }

    #[inline(never)]
    fn other(&mut self, ty: TypeId, forms: &mut Forms, places: u32) -> Option<()> {
        self.write_scratch(ty, forms, places)?;
        self.out.extend_from_slice(self.scratch.as_bytes());
        Some(())
    }

    #[inline(never)]
    fn write_scratch(&mut self, ty: TypeId, forms: &mut Forms, count: u32) -> Option<()> {
        let mut places = self.places;
        places.count = count;
        self.scratch.clear();
        let written = write_first(
            self.style,
            places,
            forms,
            self.types,
            ty,
            self.input,
            self.scratch,
        )?;
        self.input.0 = &self.input.0[written.bytes..];
        self.has_invalid_date |= written.has_invalid_date;
        Some(())
    }
}

/// Appends a JSON string. Returns `None` if the bytes are not UTF-8.
#[inline]
pub(super) fn quote(text: &[u8], out: &mut Vec<u8>) -> Option<()> {
    if any_word(text, |word| needing_escapes(word) | word.beyond_ascii()) {
        let text = str::from_utf8(text).ok()?;
        if any_word(text.as_bytes(), needing_escapes) {
            return serde_json::to_writer(out, text).ok();
        }
    }
    out.push(b'"');
    out.extend_from_slice(text);
    out.push(b'"');
    Some(())
}
