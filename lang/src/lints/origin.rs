//! Where the value of a `var` comes from, so that an error can show how to change the original.

use std::collections::BTreeMap;

use pasc_vm::types::{Type, TypeId};

use super::Context;
use crate::flow::{Flow, Initial};
use crate::source::Span;
use crate::typed::behaviour::has_effects;
use crate::typed::*;

/// How many variables and fields are followed to find an original.
const MAX_STEPS: usize = 32;

/// A `var` variable, or the hidden one that holds a matched value.
#[derive(Debug)]
pub(super) struct Variable {
    pub(super) local: LocalId,
    /// Its name; `None` if it is hidden.
    pub(super) name: Option<Name>,
    /// The `var` names from patterns for parts of a hidden variable, by the places where they are used.
    pub(super) parts: BTreeMap<Span, Name>,
    /// The stored data that it starts as a copy of.
    pub(super) original: Option<Original>,
}

#[derive(Clone, Copy, Debug)]
pub(super) enum Original {
    /// A state variable or `var` parameter, or a part of one.
    Stored(Root),
    /// What a `proc` returns.
    Result(FunctionId),
}

#[derive(Clone, Debug)]
pub(super) struct Name {
    pub(super) text: String,
    pub(super) span: Span,
    pub(super) origin: Origin,
    pub(super) ty: Option<TypeId>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Origin {
    /// A literal or a calculation.
    New,
    /// The result of a call, or a part of something that cannot change.
    Value,
    /// A place that can change, as it is written.
    Place(String),
    /// The same for an entry that may be missing.
    Entry(String),
    /// An option that holds a copy of this place, if that exists.
    Lookup(String),
    /// A part of this place that only a pattern can name.
    Inside(String),
}

impl Origin {
    /// The place that it names.
    pub(super) fn place(&self) -> Option<&str> {
        match self {
            Origin::New | Origin::Value => None,
            Origin::Place(it) | Origin::Entry(it) | Origin::Lookup(it) | Origin::Inside(it) => {
                Some(it)
            }
        }
    }

    /// The origin of the part that is written with `step` after the whole.
    fn part(self, step: &str) -> Origin {
        match self {
            Origin::Place(place) | Origin::Entry(place) => Origin::Place(place + step),
            Origin::New => Origin::Value,
            other => other,
        }
    }

    /// The origin of the value in an option or variant.
    fn content(self) -> Origin {
        match self {
            Origin::Lookup(place) => Origin::Place(place),
            Origin::Place(place) | Origin::Entry(place) => Origin::Inside(place),
            Origin::New => Origin::Value,
            other => other,
        }
    }

    /// Changes the kind of a place.
    fn into_kind(self, kind: fn(String) -> Origin) -> Origin {
        match self {
            Origin::Place(place) => kind(place),
            other => other,
        }
    }
}

/// The variables of a body whose changes can be lost.
pub(super) fn variables(context: &Context<'_>, flow: &Flow<'_>) -> Vec<Variable> {
    if flow.body.is_library || !flow.body.is_complete() {
        return Vec::new();
    }
    let tracer = Tracer { context, flow };
    let locals = &flow.body.locals;
    let mut variables = BTreeMap::new();
    for (&local, initial) in &flow.initial {
        let known = &locals[local.0];
        if let (true, Initial::Value(value)) = (known.changeable, initial)
            && !context.is_explicit_copy(value)
        {
            let origin = tracer.origin(value, MAX_STEPS);
            let name = (!known.is_hidden()).then(|| Name {
                text: known.name.clone(),
                span: known.span,
                ty: known.ty,
                origin,
            });
            let parts = BTreeMap::new();
            let original = tracer.original(value, MAX_STEPS);
            let variable = Variable {
                local,
                name,
                parts,
                original,
            };
            variables.insert(Root::Local(local), variable);
        }
    }
    for (&used, local) in &flow.body.alias_uses {
        let known = &locals[local.0];
        if let Some(part) = &known.alias
            && let Some(variable) = variables.get_mut(&part.alias.root)
            && variable.name.is_none()
        {
            let name = Name {
                text: known.name.clone(),
                span: known.span,
                ty: known.ty,
                origin: tracer.origin(&part.alias.value(known.span), MAX_STEPS),
            };
            variable.parts.insert(used, name);
        }
    }
    variables.into_values().collect()
}

struct Tracer<'t> {
    context: &'t Context<'t>,
    flow: &'t Flow<'t>,
}

impl Tracer<'_> {
    fn origin(&self, value: &Expr, steps: usize) -> Origin {
        let origin = self.written_origin(value, steps);
        // A hint must not repeat a side effect.
        let acts = |it: FunctionId| self.context.instances[it.0].acts;
        match origin.place().is_some() && has_effects(value, acts) {
            true => Origin::Value,
            false => origin,
        }
    }

    fn written_origin(&self, value: &Expr, steps: usize) -> Origin {
        if self.is_place(value) {
            return Origin::Place(self.text(value).to_string());
        }
        let Some(steps) = steps.checked_sub(1) else {
            return Origin::Value;
        };
        let of = |value| self.origin(value, steps);
        let entry = |base, key| of(base).part(&format!("[{}]", self.text(key)));
        match &value.kind {
            ExprKind::Local(local) => self.origin_of_local(*local, steps),
            ExprKind::Field(base, index) => match self.context.types().get(base.ty) {
                Some(Type::Option { .. } | Type::Enum { .. }) => of(base).content(),
                _ => {
                    let field = &self.context.types().fields(base.ty)[*index];
                    of(base).part(&format!(".{}", field.name))
                }
            },
            ExprKind::Index(base, key) => entry(base, key),
            ExprKind::Get(map, key) => entry(map, key).into_kind(Origin::Lookup),
            ExprKind::GetOr(map, key, _) => entry(map, key).into_kind(Origin::Entry),
            ExprKind::Call(function, arguments) => {
                use Argument::Value;
                match (self.context.function_name_of(*function), &arguments[..]) {
                    (("list_get", true), [Value(list), Value(index)]) => {
                        entry(list, index).into_kind(Origin::Lookup)
                    }
                    (("list_get_or", true), [Value(list), Value(index), _]) => entry(list, index),
                    (("list_first", true), [Value(list)]) => {
                        of(list).part("[0]").into_kind(Origin::Lookup)
                    }
                    (("list_last", true), [Value(list)]) => {
                        let last = format!("[{}.len() - 1]", self.text(list));
                        of(list).part(&last).into_kind(Origin::Lookup)
                    }
                    (("option_get_or", true), [Value(option), _]) => match of(option) {
                        Origin::Lookup(place) => Origin::Entry(place),
                        other => other.content(),
                    },
                    _ => Origin::Value,
                }
            }
            ExprKind::If { arms, otherwise } => {
                let blocks = arms.iter().map(|arm| &arm.block).chain([otherwise]);
                let mut values = blocks.filter_map(|block| block.value.as_deref());
                match values.all(|value| of(value) == Origin::New) {
                    true => Origin::New,
                    false => Origin::Value,
                }
            }
            ExprKind::Block(block) => match block.value.as_deref() {
                Some(Expr {
                    kind: ExprKind::Local(_),
                    ..
                }) => Origin::Value,
                Some(value) => of(value),
                None => Origin::New,
            },
            ExprKind::Param(_) | ExprKind::Take(..) | ExprKind::ListSlice(..) => Origin::Value,
            // Such a collection holds copies of the elements of another one.
            ExprKind::Sorted(_) | ExprKind::Arithmetic(Arithmetic::JoinLists(_), ..) => {
                Origin::Value
            }
            ExprKind::ListComprehension { clause, .. }
            | ExprKind::SetComprehension { clause, .. }
            | ExprKind::MapComprehension { clause, .. }
                if matches!(clause.source, Source::Values(_)) =>
            {
                Origin::Value
            }
            _ => Origin::New,
        }
    }

    fn original(&self, value: &Expr, steps: usize) -> Option<Original> {
        let of = |value| self.original(value, steps.checked_sub(1)?);
        match &value.kind {
            ExprKind::State(state) => Some(Original::Stored(Root::State(*state))),
            ExprKind::Local(local) => match self.flow.initial.get(local) {
                Some(Initial::Value(value)) => of(value),
                Some(Initial::Element(Clause {
                    source: Source::Values(values),
                    ..
                })) => of(values),
                _ => self
                    .is_place(value)
                    .then_some(Original::Stored(Root::Local(*local))),
            },
            ExprKind::Field(base, _)
            | ExprKind::Index(base, _)
            | ExprKind::Get(base, _)
            | ExprKind::GetOr(base, ..) => of(base),
            ExprKind::Call(function, arguments) => {
                match (self.context.function_name_of(*function), arguments.first()) {
                    (
                        (
                            "list_get"
                            | "list_get_or"
                            | "list_first"
                            | "list_last"
                            | "list_min"
                            | "list_max"
                            | "list_min_by"
                            | "list_max_by"
                            | "map_values"
                            | "ordered_map_values"
                            | "ordered_map_nth_value"
                            | "option_get_or",
                            true,
                        ),
                        Some(Argument::Value(base)),
                    ) => of(base),
                    _ => self.context.instances[function.0]
                        .acts
                        .then_some(Original::Result(*function)),
                }
            }
            ExprKind::If { arms, otherwise } => {
                let blocks = arms.iter().map(|arm| &arm.block).chain([otherwise]);
                blocks
                    .filter_map(|it| it.value.as_deref())
                    .find_map(|it| self.original(it, steps / 4))
            }
            ExprKind::Block(block) => {
                // `find` is a loop over its list.
                let searched = block.statements.iter().find_map(|it| match &it.kind {
                    StatementKind::For {
                        clause:
                            Clause {
                                source: Source::Values(list),
                                ..
                            },
                        ..
                    } => Some(&**list),
                    _ => None,
                });
                of(searched
                    .filter(|_| self.context.names.option_value(value.ty).is_some())
                    .or(block.value.as_deref())?)
            }
            _ => None,
        }
    }

    fn origin_of_local(&self, local: LocalId, steps: usize) -> Origin {
        match self.flow.initial.get(&local) {
            Some(Initial::Value(value)) => match self.origin(value, steps) {
                Origin::New => Origin::Value,
                origin => origin,
            },
            Some(Initial::Element(Clause {
                source: Source::Values(values),
                key,
                ..
            })) => {
                let key = key.map(|key| &self.flow.body.locals[key.0]);
                let key = key.filter(|key| !key.is_hidden());
                let step = format!("[{}]", key.map_or("…", |key| &key.name));
                match values.kind {
                    ExprKind::ListSlice(..) => Origin::Value,
                    _ => self.origin(values, steps).part(&step),
                }
            }
            _ => Origin::Value,
        }
    }

    /// Whether the value is written as a variable that can change, or as a part of one.
    fn is_place(&self, value: &Expr) -> bool {
        match self.flow.path_of(value).map(|path| path.root) {
            Some(Root::State(_)) => true,
            Some(Root::Local(local)) => {
                let known = &self.flow.body.locals[local.0];
                known.changeable && !known.is_hidden()
            }
            None => false,
        }
    }

    /// The source of a value; for a hidden variable, that of the value which it holds.
    fn text(&self, value: &Expr) -> &str {
        if let ExprKind::Local(local) = value.kind
            && self.flow.body.locals[local.0].is_hidden()
            && let Some(Initial::Value(held)) = self.flow.initial.get(&local)
        {
            return self.context.source.slice(held.span);
        }
        self.context.source.slice(value.span)
    }
}
