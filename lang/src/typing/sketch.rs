//! Partial types, for expressions whose type depends on where they are used.
//!
//! `[]` is a list of something, and `"a"` is a text or an address. A sketch says as much of a type as is known. Values that
//! must have the same type merge their sketches, and only then do open choices get their defaults.

use pasc_vm::types::{Type, TypeId};

use super::checker::Checker;
use crate::source::Span;
use crate::syntax::ast;

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Sketch {
    Unknown,
    /// The expression has an error.
    Failed,
    /// Values that should have the same type do not.
    Conflict,
    /// A text, an address or a `Date`.
    Text,
    /// A literal such as `2`: an `int`, a `float` or a `Decimal`.
    Number,
    /// A literal such as `0.5`: a `float` or a `Decimal`.
    Fraction,
    Known(TypeId),
    Made(Form, Vec<Sketch>),
}

/// A kind of type that has parts.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Form {
    List,
    /// Ordered or not.
    Set,
    /// Ordered or not.
    Map,
    /// `{}`, which is a set or a map.
    Braces,
    Option,
    Tuple,
    /// The generic record with this name.
    Record(String),
}

impl Form {
    /// The form of a type as it is written.
    fn of(written: &ast::Type) -> Form {
        match written.name.text.as_str() {
            _ if written.form == ast::TypeForm::Tuple => Form::Tuple,
            "list" => Form::List,
            "set" | "ordered_set" => Form::Set,
            "map" | "ordered_map" => Form::Map,
            "option" => Form::Option,
            name => Form::Record(name.to_string()),
        }
    }

    pub(super) fn with<const N: usize>(self, parts: [Sketch; N]) -> Sketch {
        Sketch::Made(self, parts.into())
    }
}

impl From<Option<TypeId>> for Sketch {
    fn from(ty: Option<TypeId>) -> Self {
        ty.map_or(Sketch::Unknown, Sketch::Known)
    }
}

impl Sketch {
    /// What both say together. If they contradict each other, the check of the values reports it.
    pub(super) fn merge(self, other: Sketch) -> Sketch {
        use Sketch::*;
        match (self, other) {
            (Conflict, _) | (_, Conflict) => Conflict,
            (known @ Known(_), _) | (_, known @ Known(_)) => known,
            (Unknown, other)
            | (Failed, other @ (Text | Number | Fraction | Made(..)))
            | (Number, other @ Fraction) => other,
            (Made(Form::Braces, _), other @ Made(Form::Set | Form::Map, _)) => other,
            (Made(form, ours), Made(other, theirs))
                if form == other && ours.len() == theirs.len() =>
            {
                let parts = ours.into_iter().zip(theirs);
                Made(form, parts.map(|(a, b)| a.merge(b)).collect())
            }
            (first, _) => first,
        }
    }

    pub(super) fn form(&self) -> Option<&Form> {
        match self {
            Sketch::Made(form, _) => Some(form),
            _ => None,
        }
    }

    pub(super) fn has_fraction(&self) -> bool {
        match self {
            Sketch::Made(_, parts) => parts.iter().any(Sketch::has_fraction),
            other => *other == Sketch::Fraction,
        }
    }

    pub(super) fn has_failed(&self) -> bool {
        match self {
            Sketch::Made(_, parts) => parts.iter().any(Sketch::has_failed),
            other => *other == Sketch::Failed,
        }
    }
}

impl Checker<'_> {
    /// Merges the sketches of two values. If they are of different kinds, neither becomes the type that the other is checked against.
    pub(super) fn agreed(&self, first: Sketch, second: Sketch) -> Sketch {
        let Sketch::Known(ty) = second else {
            return first.merge(second);
        };
        let fits = match (&first, self.types().get(ty)) {
            (Sketch::Text, found) => {
                matches!(found, Some(Type::Text | Type::Address)) || self.names.is_date(ty)
            }
            (Sketch::Number, _) if !self.is_number(ty) => {
                return Sketch::Known(self.names.basic.int);
            }
            (Sketch::Fraction, _) if !self.has_fractions(ty) => {
                return Sketch::Known(self.names.basic.float);
            }
            (Sketch::Made(..), Some(Type::List { .. })) => true,
            (Sketch::Made(..), Some(found)) => {
                found.entries().is_some() || !self.types().fields(ty).is_empty()
            }
            _ => true,
        };
        if fits {
            first.merge(second)
        } else {
            Sketch::Conflict
        }
    }

    pub(super) fn may_be_number(&self, sketch: &Sketch) -> bool {
        match sketch {
            Sketch::Known(ty) => self.is_number(*ty),
            other => matches!(other, Sketch::Number | Sketch::Fraction),
        }
    }

    /// The type that a sketch has if nothing more becomes known: texts are no addresses, numbers are `int` or `float`, and nothing is ordered.
    pub(super) fn default_type(&mut self, sketch: &Sketch) -> Option<TypeId> {
        let (form, parts) = match sketch {
            Sketch::Unknown | Sketch::Failed | Sketch::Conflict => return None,
            Sketch::Text => return Some(self.names.basic.text),
            Sketch::Number => return Some(self.names.basic.int),
            Sketch::Fraction => return Some(self.names.basic.float),
            Sketch::Known(ty) => return Some(*ty),
            Sketch::Made(form, parts) => (form, parts),
        };
        let parts = parts.iter().map(|part| self.default_type(part));
        let parts: Vec<TypeId> = parts.collect::<Option<_>>()?;
        // A type that cannot exist is reported at the literal that has it.
        let (reported, span) = (self.names.diagnostics.len(), Span::default());
        let ty = match (form, &parts[..]) {
            (Form::List, &[element]) => self.names.intern(Type::List { element }, span),
            (Form::Set, &[element]) => self.set_of(element, None, span),
            (Form::Map, &[key, value]) => self.map_of(key, value, None, span),
            (Form::Option, &[value]) => self.option_of(value, span),
            (Form::Tuple, [_, _, ..]) => self.names.intern(Type::Tuple { elements: parts }, span),
            (Form::Record(name), _) => {
                let declared = self.names.generic_record(name);
                let declared = declared.filter(|it| it.type_parameters.len() == parts.len());
                declared.and_then(|declared| self.names.instance(declared, &parts, span, 0))
            }
            _ => None,
        };
        self.names.diagnostics.truncate(reported);
        ty
    }

    /// Adds to `chosen` what a value says about the type parameters in the type that is written for it.
    pub(super) fn learn(
        &mut self,
        written: &ast::Type,
        value: &Sketch,
        parameters: &[ast::TypeParameter],
        chosen: &mut [Sketch],
    ) {
        let is_named = |it: &ast::TypeParameter| it.name.text == written.name.text;
        if let Some(index) = parameters.iter().position(is_named) {
            chosen[index] = chosen[index].clone().merge(value.clone());
            return;
        }
        match value {
            Sketch::Known(ty) => {
                let mut found = vec![None; parameters.len()];
                self.unify(written, *ty, parameters, &mut found);
                for (sketch, found) in chosen.iter_mut().zip(found) {
                    *sketch = sketch.clone().merge(found.into());
                }
            }
            Sketch::Made(form, parts) if *form == Form::of(written) => {
                for (written, part) in written.arguments.iter().zip(parts) {
                    self.learn(written, part, parameters, chosen);
                }
            }
            _ => {}
        }
    }

    /// A written type with the sketches that were `chosen` for its type parameters.
    pub(super) fn substitute(
        &mut self,
        written: &ast::Type,
        parameters: &[ast::TypeParameter],
        chosen: &[Sketch],
    ) -> Sketch {
        let is_named = |it: &ast::TypeParameter| it.name.text == written.name.text;
        if let Some(index) = parameters.iter().position(is_named) {
            return chosen[index].clone();
        }
        if written.arguments.is_empty() {
            return self.names.ty(written).into();
        }
        let parts = written.arguments.iter();
        let parts = parts.map(|part| self.substitute(part, parameters, chosen));
        let sketch = Sketch::Made(Form::of(written), parts.collect());
        if !written.name.text.starts_with("ordered_") {
            return sketch;
        }
        // A sketch cannot say that it is ordered, so its parts get their defaults now.
        let ordered = match self
            .default_type(&sketch)
            .and_then(|it| self.types().get(it))
        {
            Some(&Type::Set { element }) => Type::OrderedSet { element },
            Some(&Type::Map { key, value }) => Type::OrderedMap { key, value },
            _ => return Sketch::Unknown,
        };
        self.names.intern(ordered, written.span).into()
    }
}
