//! Packed layouts: how the fields of a record lie in bytes.
//!
//! In: a record that is declared with a byte order. Out: its type, in which a number of any size is an `int`, and a
//! [`Packing`] for the machine.

use pasc_vm::packing::{Form, Length, Number, Packing, PackingId, Part};
use pasc_vm::types::{Type, TypeId};

use super::names::Names;
use crate::diagnostics::{Diagnostic, codes};
use crate::source::Span;
use crate::syntax::ast;

/// `i32`, `u8` and their like.
fn number(name: &str, little_endian: bool) -> Option<Number> {
    let signed = name.starts_with('i');
    let bits = name.strip_prefix(['i', 'u'])?.parse().ok()?;
    let known = (8u8..=64).contains(&bits) && bits.is_multiple_of(8);
    known.then_some(Number {
        bytes: bits / 8,
        signed,
        little_endian,
    })
}

/// `f32` and `f64`.
fn float(name: &str, little_endian: bool) -> Option<Number> {
    let size = [("f32", 4), ("f64", 8)]
        .into_iter()
        .find(|(known, _)| *known == name)?
        .1;
    Some(Number::float(size, little_endian))
}

/// Whether the part takes all bytes that are left.
fn is_open(part: &Part) -> bool {
    matches!(
        part.form,
        Form::Bytes(Length::Rest) | Form::Text(Length::Rest) | Form::List(Length::Rest, _)
    )
}

/// Whether the bytes can also stand for `none`.
fn has_none(form: Form) -> bool {
    match form {
        Form::Bytes(length) | Form::Text(length) | Form::List(length, _) => {
            matches!(length, Length::Before(number) if number.signed)
        }
        Form::Int(number) => number.is_float(),
        Form::Bool | Form::Record(..) => false,
    }
}

impl Names<'_> {
    fn bad_packing<T>(&mut self, span: Span, message: String, hint: &str) -> Option<T> {
        self.report(Diagnostic::new(&codes::BAD_PACKING, span, message).hint(hint));
        None
    }

    /// The type of a number with a size, which only packed records have.
    pub(super) fn packed_number(&self, name: &str) -> Option<TypeId> {
        let int = number(name, false).map(|_| self.basic.int);
        int.or(float(name, false).map(|_| self.basic.float))
            .filter(|_| self.packed.inside)
    }

    /// `i32 text`: the type behind its size.
    pub(super) fn sized_type(&mut self, ty: &ast::Type, level: u32) -> Option<TypeId> {
        if self.packed.inside {
            return self.ty_within(ty.arguments.first()?, level);
        }
        let message = format!(
            "`{}` before a type works only in packed records",
            ty.name.text
        );
        let hint =
            "leave it out, or declare the record with a byte order: `record Name big_endian { … }`";
        self.bad_packing(ty.span, message, hint)
    }

    /// Notes the layout of a record, which has its type now.
    pub(super) fn note_packing(&mut self, declared: &ast::Fields, order: &ast::Name, ty: TypeId) {
        let packing = self.packing(declared, order, ty);
        self.packed.of.insert(ty, packing);
        // What unpacking gives: the record, if there is one, and the index after it.
        let int = self.basic.int;
        if let Some(value) = self.intern(Type::Option { value: ty }, declared.name.span) {
            let elements = vec![value, int];
            self.intern(Type::Tuple { elements }, declared.name.span);
        }
    }

    fn packing(
        &mut self,
        declared: &ast::Fields,
        order: &ast::Name,
        ty: TypeId,
    ) -> Option<PackingId> {
        let little_endian = match order.text.as_str() {
            "big_endian" => false,
            "little_endian" => true,
            other => {
                let message = format!("`{other}` is not a byte order");
                let hint = "write `big_endian`, as in most network protocols, or `little_endian`";
                return self.bad_packing(order.span, message, hint);
            }
        };
        let types: Vec<TypeId> = self.types.fields(ty).iter().map(|field| field.ty).collect();
        // Otherwise one is declared twice.
        let mut complete = types.len() == declared.fields.len();
        let mut parts: Vec<Part> = Vec::new();
        let mut open: Option<&ast::Field> = None;
        for (index, (field, inner)) in declared.fields.iter().zip(types).enumerate() {
            if let Some(open) = open.take() {
                let (name, written) = (&open.name.text, &open.ty.name.text);
                let message =
                    format!("`{name}` takes all remaining bytes, so no field can follow it");
                let hint = format!("write its length first: `{name}: i32 {written}`");
                complete = self
                    .bad_packing(open.ty.span, message, &hint)
                    .unwrap_or(false);
            }
            let offset = self.types.field_offset(ty, index);
            let found = self.part(&field.ty, inner, little_endian);
            complete &= found.is_some();
            let found = found.unwrap_or_default();
            open = found.last().filter(|part| is_open(part)).map(|_| field);
            let found = found.into_iter();
            parts.extend(found.map(|part| Part {
                offset: offset + part.offset,
                ..part
            }));
        }
        complete.then(|| self.packed.add(Packing { ty, parts }))
    }

    /// The parts of a field, one but for a record.
    fn part(&mut self, written: &ast::Type, id: TypeId, little_endian: bool) -> Option<Vec<Part>> {
        let (size, ty) = match written.form {
            ast::TypeForm::Sized => (Some(&written.name), written.arguments.first()?),
            _ => (None, written),
        };
        let form = match (self.types.get(id)?.clone(), size) {
            (found, _)
                if self.aliases.contains(&ty.name.text.as_str())
                    && !matches!(found, Type::Record { .. }) =>
            {
                let message = format!("`{}` is an alias, and so has no sizes", ty.name.text);
                return self.bad_packing(
                    ty.span,
                    message,
                    "write the type itself, such as `u16` or `u8 text`",
                );
            }
            (Type::Float, None) => match float(&ty.name.text, little_endian) {
                Some(number) => Form::Int(number),
                None => {
                    return self.bad_packing(
                        ty.span,
                        "this `float` needs a size".to_string(),
                        "write `f32` or `f64`",
                    );
                }
            },
            (Type::Int, None) => match number(&ty.name.text, little_endian) {
                Some(number) => Form::Int(number),
                None => {
                    let message = "this `int` needs a size".to_string();
                    let hint =
                        "write its size in bits: `i8` to `i64`, or `u8` to `u64` if it is unsigned";
                    return self.bad_packing(ty.span, message, hint);
                }
            },
            (Type::Bool, None) => Form::Bool,
            (Type::Bytes, size) => Form::Bytes(self.length(size, "bytes", little_endian)?),
            (Type::Text, size) => Form::Text(self.length(size, "text", little_endian)?),
            (Type::List { element }, size) => {
                let length = self.length(size, "list", little_endian)?;
                let written = ty.arguments.first()?;
                let parts = self.part(written, element, little_endian)?;
                if parts.last().is_some_and(is_open) {
                    let message = "each element needs a length".to_string();
                    let hint = format!("write it first: `list<i32 {}>`", written.name.text);
                    return self.bad_packing(written.span, message, &hint);
                }
                let ty = element;
                Form::List(length, self.packed.add(Packing { ty, parts }))
            }
            (Type::Option { value }, None) => {
                return self.optional_part(ty.arguments.first()?, value, little_endian);
            }
            (Type::Record { name, .. }, size) => {
                let Some(known) = self.packed.of(id) else {
                    let message = format!("`{name}` has no packed layout");
                    let hint =
                        format!("declare it with a byte order: `record {name} big_endian {{ … }}`");
                    return self.bad_packing(ty.span, message, &hint);
                };
                let known = known?;
                match size {
                    Some(size) => match number(&size.text, little_endian) {
                        Some(number) => Form::Record(number, known),
                        None => return self.bad_size(size, "a record"),
                    },
                    None => return Some(self.packed.list[known.0 as usize].parts.clone()),
                }
            }
            (Type::Int | Type::Float | Type::Bool | Type::Option { .. }, Some(size)) => {
                let message = format!("`{}` cannot stand before `{}`", size.text, ty.name.text);
                return self.bad_packing(size.span, message, "leave it out");
            }
            _ => {
                let message = format!("`{}` has no packed layout", self.types.name(id));
                let hint = "use numbers with a size, `bool`, `text`, `bytes`, lists, options or packed records";
                return self.bad_packing(written.span, message, hint);
            }
        };
        let (offset, optional) = (0, false);
        Some(vec![Part {
            offset,
            optional,
            form,
        }])
    }

    /// An option: a length of -1 stands for none, and so does a float that is NaN.
    fn optional_part(
        &mut self,
        written: &ast::Type,
        value: TypeId,
        little_endian: bool,
    ) -> Option<Vec<Part>> {
        let mut parts = self.part(written, value, little_endian)?;
        if let [part] = &mut parts[..]
            && has_none(part.form)
            && !part.optional
        {
            part.optional = true;
            return Some(parts);
        }
        let message = "an option needs a signed length, which is -1 for `none`".to_string();
        let hint = "options of `text`, `bytes` and lists can have one: `option<i32 bytes>`";
        self.bad_packing(written.span, message, hint)
    }

    /// How long bytes, a text or a list are.
    fn length(
        &mut self,
        size: Option<&ast::Name>,
        of: &str,
        little_endian: bool,
    ) -> Option<Length> {
        let Some(size) = size else {
            return Some(Length::Rest);
        };
        if let Some(number) = number(&size.text, little_endian) {
            return Some(Length::Before(number));
        }
        match (size.text.as_str(), of) {
            ("null_terminated", "text" | "bytes") => Some(Length::Terminated),
            (digits, "bytes") if let Ok(length @ 1..) = digits.parse() => {
                Some(Length::Fixed(length))
            }
            _ => self.bad_size(size, of),
        }
    }

    fn bad_size<T>(&mut self, size: &ast::Name, of: &str) -> Option<T> {
        let message = format!("`{}` cannot be the size of {of}", size.text);
        let hint = "write the type of the length that comes first, such as `i32`";
        self.bad_packing(size.span, message, hint)
    }
}
