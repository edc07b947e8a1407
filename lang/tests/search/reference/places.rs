//! Places: variables and their parts. A place is a path that is followed anew for each read and write.

use std::rc::Rc;

use pasc_lang::tree::*;
use pasc_vm::error::ErrorCode;

use super::names::{Local, Meaning};
use super::process::Evaluator;
use super::value::Value;
use super::{Result, Stop};

/// What happens if the guard of an earlier arm has replaced the part.
pub(super) const REPLACED: Stop = Stop::Unspecified("a `var` of a pattern whose part was replaced");

/// Which parts inside a place a change replaces, removes or moves.
pub(super) enum Reach<'v> {
    All,
    Keys(&'v [Value]),
    /// The elements of a list from this index on.
    From(i64),
}

#[derive(Clone)]
pub(super) struct Place<'p> {
    root: Root,
    path: Vec<Step<'p>>,
    /// The local variable of the `var` pattern that it starts from.
    name: Option<usize>,
    is_replaced: bool,
}

#[derive(Clone, Copy, PartialEq)]
pub(super) enum Root {
    Local(usize),
    State(usize),
}

#[derive(Clone)]
pub(super) enum Step<'p> {
    Field(&'p str),
    /// A part of a compound that a pattern has matched: the variant, if it has one, and the position.
    Part(Option<u8>, usize),
    Index(Value),
}

impl<'p> Place<'p> {
    pub(super) fn new(root: Root) -> Self {
        let path = Vec::new();
        Place {
            root,
            path,
            name: None,
            is_replaced: false,
        }
    }

    pub(super) fn named(self, local: usize) -> Self {
        Place {
            name: Some(local),
            ..self
        }
    }

    pub(super) fn then(mut self, step: Step<'p>) -> Self {
        self.path.push(step);
        self
    }
}

impl<'p> Evaluator<'p> {
    /// Evaluates the indices of a place that is changed, from left to right, and adds the missing keys of its entries on the way.
    pub(super) fn place(&mut self, expr: &'p Expr) -> Result<Place<'p>> {
        Ok(match (self.meaning(expr), &expr.kind) {
            (None, ExprKind::Field(base, name)) => self.place(base)?.then(Step::Field(&name.text)),
            (None, ExprKind::Index(base, index)) => {
                self.place(base)?.then(Step::Index(self.expr(index)?))
            }
            (None, ExprKind::Method(base, name, arguments))
                if name.text == "entry" && self.function(Some(base), "entry").is_none() =>
            {
                self.entry(base, arguments)?
            }
            _ => self.read_place(expr)?,
        })
    }

    /// `base.entry(key, default)`
    pub(super) fn entry(&mut self, base: &'p Expr, arguments: &'p [Expr]) -> Result<Place<'p>> {
        let container = self.place(base)?;
        let key = self.expr(&arguments[0])?;
        let default = self.expr(&arguments[1])?;
        self.spend_on(&default)?;
        if let Value::Map(map) = self.changeable(&container)?
            && map.position(&key).is_none()
        {
            map.insert(key.clone(), default);
        }
        Ok(container.then(Step::Index(key)))
    }

    /// Evaluates the indices of a place from left to right, and reads nothing. Any other expression is evaluated into a
    /// local variable without a name.
    pub(super) fn read_place(&mut self, expr: &'p Expr) -> Result<Place<'p>> {
        Ok(match (self.meaning(expr), &expr.kind) {
            (Some(Meaning::Place(place)), _) => place,
            (None, ExprKind::Field(base, name)) => {
                self.read_place(base)?.then(Step::Field(&name.text))
            }
            (None, ExprKind::Index(base, index)) => {
                self.read_place(base)?.then(Step::Index(self.expr(index)?))
            }
            _ => {
                let value = self.expr(expr)?;
                self.locals.push(("", Local::Value(value)));
                Place::new(Root::Local(self.locals.len() - 1))
            }
        })
    }

    /// Marks the names for the parts that a change reaches.
    pub(super) fn note_replaced(&mut self, changed: &Place, reach: &Reach) {
        let is_same = |steps: (&Step, &Step)| match steps {
            (Step::Index(a), Step::Index(b)) => a == b,
            (Step::Field(a), Step::Field(b)) => a == b,
            (Step::Part(_, a), Step::Part(_, b)) => a == b,
            (Step::Field(name), Step::Part(_, at)) | (Step::Part(_, at), Step::Field(name)) => {
                *name == at.to_string()
            }
            _ => false,
        };
        for (_, local) in &mut self.locals {
            if let Local::Alias(place) = local
                && place.root == changed.root
                && let Some((outside, inside)) = place.path.split_at_checked(changed.path.len())
                && outside.iter().zip(&changed.path).all(is_same)
            {
                place.is_replaced |= match (reach, inside) {
                    (Reach::Keys(keys), [Step::Index(key), ..]) => keys.contains(key),
                    (Reach::From(first), [Step::Index(index), ..]) => index.int() >= *first,
                    _ => inside
                        .iter()
                        .any(|it| matches!(it, Step::Index(_) | Step::Part(Some(_), _))),
                };
            }
        }
    }

    pub(super) fn count_replaced(&self) -> usize {
        let locals = self.locals.iter();
        locals
            .filter(|it| matches!(&it.1, Local::Alias(place) if place.is_replaced))
            .count()
    }

    fn check_replaced(&self, place: &Place) -> Result<()> {
        match place.name.map(|it| &self.locals[it].1) {
            Some(Local::Alias(it)) if it.is_replaced => Err(ErrorCode::Assertion.into()),
            _ => Ok(()),
        }
    }

    fn root(&mut self, root: Root) -> &mut Value {
        match root {
            Root::State(at) => &mut self.world.state[at],
            Root::Local(at) => match &mut self.locals[at].1 {
                Local::Value(value) => value,
                _ => panic!("the root of a place is not a variable"),
            },
        }
    }

    pub(super) fn read(&mut self, place: &Place) -> Result {
        self.check_replaced(place)?;
        let mut value = self.root(place.root).clone();
        for step in &place.path {
            value = match (&value, step) {
                (_, Step::Field(name)) => value.parts().1[value.field(name)].clone(),
                (_, Step::Part(variant, _)) if value.parts().0.variant != *variant => {
                    return Err(REPLACED);
                }
                (_, Step::Part(variant, at)) => value.matched(*variant)[*at].clone(),
                (Value::List(items), Step::Index(at)) => items[at.index(items.len())?].clone(),
                (Value::Map(map), Step::Index(key)) => map.get(key).ok_or(ErrorCode::MissingKey)?,
                (_, Step::Index(at)) => Value::Int(value.bytes()[at.index(value.len())?].into()),
            };
        }
        Ok(value)
    }

    /// The value in a place, which no other value shares afterwards.
    pub(super) fn changeable(&mut self, place: &Place) -> Result<&mut Value> {
        self.check_replaced(place)?;
        let mut value = self.root(place.root);
        for step in &place.path {
            let at = match (&*value, step) {
                (_, Step::Field(name)) => value.field(name),
                (_, Step::Part(variant, at)) => {
                    value.matched(*variant);
                    *at
                }
                (Value::Map(map), Step::Index(key)) => {
                    map.position(key).ok_or(ErrorCode::MissingKey)?
                }
                (_, Step::Index(at)) => at.index(value.len())?,
            };
            value = match value {
                Value::List(items) | Value::Compound(_, items) => &mut Rc::make_mut(items)[at],
                Value::Map(map) => &mut Rc::make_mut(&mut map.entries)[at].1,
                _ => panic!("{value} has no parts to change"),
            };
        }
        Ok(value)
    }

    /// `place = value`. Only the last key of the place may be new.
    pub(super) fn write(&mut self, place: &Place, value: Value) -> Result<()> {
        let mut container = place.clone();
        if let Some(Step::Index(key)) = container.path.pop()
            && let Value::Map(map) = self.changeable(&container)?
        {
            map.insert(key, value);
        } else {
            *self.changeable(place)? = value;
        }
        Ok(())
    }
}
