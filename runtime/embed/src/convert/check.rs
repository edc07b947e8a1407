//! Checks a Rust type against a type of the program, one layer at a time.

use super::misfit::{Misfit, position};
use super::probe::{Names, Probe, Shape, Step, shape_at};
use super::write::default;
use pasc_vm::Program;
use pasc_vm::types::{Type, TypeId};
use std::slice::from_ref;

#[derive(Clone, Copy, PartialEq)]
pub(crate) enum Direction {
    Request,
    Reply,
}

/// Each has one type, or those of a variant's values.
type Parts<'p> = Vec<(Step<'p>, &'p [TypeId])>;

/// `deserialize` lets the Rust type read from a probe.
pub(super) fn check(
    program: &Program,
    record: TypeId,
    direction: Direction,
    deserialize: &dyn Fn(Probe),
) -> Result<(), Misfit> {
    Checker {
        program,
        direction,
        deserialize,
    }
    .check(&[], &[record])
}

struct Checker<'p> {
    program: &'p Program,
    direction: Direction,
    deserialize: &'p dyn Fn(Probe),
}

impl<'p> Checker<'p> {
    fn shape_at(&self, path: &[Step]) -> Option<Shape> {
        shape_at(self.program, path, self.deserialize)
    }

    fn check(&self, path: &[Step<'p>], types: &'p [TypeId]) -> Result<(), Misfit> {
        for (step, types) in self.parts(path, types)? {
            let checked = self.check(&[path, &[step]].concat(), types);
            checked.map_err(|misfit| match step {
                Step::Field(name) | Step::Variant(name) => misfit.within(name),
                _ => misfit,
            })?;
        }
        Ok(())
    }

    /// Compares the outermost layer of both types, and returns what is inside.
    fn parts(&self, path: &[Step<'p>], types: &'p [TypeId]) -> Result<Parts<'p>, Misfit> {
        let Some(shape) = self.shape_at(path) else {
            return Ok(Vec::new());
        };
        let table = &self.program.types;
        let only = types.first().filter(|_| types.len() == 1);
        let first = Step::Element(&[]);
        let has_bytes = || matches!(self.shape_at(&[path, &[first]].concat()), Some(Shape::Byte));
        Ok(match (only.and_then(|ty| table.get(*ty)), shape) {
            (Some(Type::Bool), Shape::Bool)
            | (Some(Type::Int | Type::Duration), Shape::Byte | Shape::Integer)
            | (Some(Type::Duration), Shape::Struct(["secs", "nanos"]))
            | (Some(Type::Float), Shape::Float)
            | (Some(Type::Text | Type::Address), Shape::Text)
            | (Some(Type::Bytes), Shape::Bytes) => Vec::new(),
            (Some(Type::Bytes), Shape::Sequence | Shape::Tuple(_)) if has_bytes() => Vec::new(),
            (None, Shape::Struct([])) if types.is_empty() => Vec::new(),
            (Some(Type::Option { value }), Shape::Option) => vec![(Step::Content, from_ref(value))],
            (
                Some(Type::List { element } | Type::Set { element } | Type::OrderedSet { element }),
                Shape::Sequence,
            ) => {
                vec![(first, from_ref(element))]
            }
            (Some(Type::Map { key, value } | Type::OrderedMap { key, value }), Shape::Map) => {
                vec![(Step::Key, from_ref(key)), (Step::Value, from_ref(value))]
            }
            (Some(Type::Tuple { elements }), _) => self.parts(path, elements)?,
            (None, Shape::Tuple(length)) if length == types.len() => {
                let element = |at| (Step::Element(&types[..at]), &types[at..=at]);
                (0..length).map(element).collect()
            }
            (Some(Type::Record { .. }), Shape::Struct(names)) => self.fields(types[0], names)?,
            (Some(Type::Enum { .. }), Shape::Enum(names)) => self.variants(types[0], names)?,
            _ => {
                let names: Vec<_> = types.iter().map(|ty| table.name(*ty)).collect();
                let own = only.map_or(format!("({})", names.join(", ")), |ty| table.name(*ty));
                let text = format!("the program has `{own}`, but Rust has {}", shape.describe());
                return Err(Misfit::new(text));
            }
        })
    }

    fn fields(&self, record: TypeId, names: Names) -> Result<Parts<'p>, Misfit> {
        let (fields, mut parts) = (self.program.types.fields(record), Vec::new());
        for name in names {
            let index = position("field", name, fields.iter().map(|field| &field.name))?;
            parts.push((Step::Field(name), from_ref(&fields[index].ty)));
        }
        for (index, field) in fields.iter().enumerate() {
            if self.direction == Direction::Request
                && !names.contains(&field.name.as_str())
                && default(self.program, record, index).is_none()
            {
                return Err(Misfit::missing("field", &field.name));
            }
        }
        Ok(parts)
    }

    /// The receiver must know every variant that the sender has.
    fn variants(&self, ty: TypeId, names: Names) -> Result<Parts<'p>, Misfit> {
        let (variants, mut parts) = (self.program.types.variants(ty), Vec::new());
        if self.direction == Direction::Request {
            for name in names {
                position("variant", name, variants.iter().map(|it| &it.name))?;
            }
        }
        for variant in variants {
            if names.contains(&variant.name.as_str()) {
                parts.push((Step::Variant(&variant.name), &variant.fields[..]));
            } else if self.direction == Direction::Reply {
                return Err(Misfit::missing("variant", &variant.name));
            }
        }
        Ok(parts)
    }
}
