//! Finds out whether a value was made from an earlier copy of a place. It follows variables, lookups, patterns and calls.

use pasc_vm::types::{Type, TypeId};

use super::Context;
use crate::flow::exact::{ExactPath, ExactStep};
use crate::flow::{Flow, Initial};
use crate::typed::*;

/// How many expressions are looked at for one value.
const MAX_STEPS: usize = 256;

/// How a value comes from a place.
#[derive(Debug)]
pub(super) struct Copied {
    /// The variables on its way.
    pub(super) variables: Vec<LocalId>,
    /// The variable that is declared when the place is read.
    pub(super) start: LocalId,
    /// Whether nothing was computed from the copy.
    pub(super) is_plain: bool,
    /// The `proc` that is taken to return the copy, because it gets the place's key.
    pub(super) getter: Option<FunctionId>,
}

impl Copied {
    pub(super) fn is_in(&self, root: Root) -> bool {
        matches!(root, Root::Local(local) if self.variables.contains(&local))
    }
}

pub(super) fn copy_in(
    context: &Context<'_>,
    flow: &Flow<'_>,
    value: &Expr,
    place: &ExactPath,
) -> Option<Copied> {
    let mut search = Search {
        context,
        flow,
        place,
        ty: value.ty,
        steps: 0,
    };
    let found = search.copy(value)?;
    Some(Copied {
        start: found.start?,
        variables: found.variables,
        is_plain: found.is_plain,
        getter: found.getter,
    })
}

/// A value that was read from a path. An option counts as its content.
struct Found {
    path: ExactPath,
    variables: Vec<LocalId>,
    start: Option<LocalId>,
    is_plain: bool,
    getter: Option<FunctionId>,
}

impl Found {
    fn at(path: ExactPath) -> Found {
        Found {
            path,
            variables: Vec::new(),
            start: None,
            is_plain: true,
            getter: None,
        }
    }

    fn part(self, step: ExactStep) -> Found {
        let path = self.path.with(step);
        Found { path, ..self }
    }

    fn held_in(mut self, local: LocalId) -> Found {
        self.variables.push(local);
        self.start.get_or_insert(local);
        self
    }
}

struct Search<'s> {
    context: &'s Context<'s>,
    flow: &'s Flow<'s>,
    place: &'s ExactPath,
    ty: TypeId,
    steps: usize,
}

impl Search<'_> {
    /// A value that comes from the place itself.
    fn copy(&mut self, value: &Expr) -> Option<Found> {
        if value.ty != self.ty {
            return None;
        }
        self.source(value).filter(|found| found.path == *self.place)
    }

    fn source(&mut self, value: &Expr) -> Option<Found> {
        self.steps += 1;
        if self.steps > MAX_STEPS {
            return None;
        }
        match &value.kind {
            ExprKind::State(state) => self.variable(Root::State(*state)),
            ExprKind::Local(local) => self
                .variable(Root::Local(*local))
                .or_else(|| self.local(*local)),
            ExprKind::Field(base, index) => self.field(base, *index),
            ExprKind::Index(base, key)
            | ExprKind::Get(base, key)
            | ExprKind::GetOr(base, key, _) => self.entry(base, key),
            ExprKind::Block(block) => self.source(block.value.as_ref()?),
            ExprKind::If { arms, otherwise } => {
                let blocks = arms.iter().map(|arm| &arm.block).chain([otherwise]);
                let mut values = blocks.filter_map(|block| block.value.as_deref());
                values.find_map(|value| self.source(value))
            }
            ExprKind::Call(function, arguments) => self.call(*function, arguments, value.ty),
            ExprKind::Arithmetic(_, left, right) if value.ty == self.ty => {
                self.computed([&**left, right])
            }
            // `{ ..account, visits: 0 }` reads the other fields from `account`, and so may a calculation in a field.
            ExprKind::Record(fields) if value.ty == self.ty => {
                self.computed(fields.iter().flat_map(records_read))
            }
            ExprKind::Sorted(list) | ExprKind::ListSlice(list, ..) => self.computed([&**list]),
            ExprKind::ListComprehension { clause, .. }
            | ExprKind::SetComprehension { clause, .. }
            | ExprKind::MapComprehension { clause, .. }
                if let Source::Values(values) = &clause.source =>
            {
                self.computed([&**values])
            }
            _ => None,
        }
    }

    fn variable(&self, root: Root) -> Option<Found> {
        (root == self.place.root).then(|| Found::at(ExactPath::whole(root)))
    }

    fn local(&mut self, local: LocalId) -> Option<Found> {
        match *self.flow.initial.get(&local)? {
            Initial::Value(value) => Some(self.source(value)?.held_in(local)),
            Initial::Element(clause) => {
                let (Source::Values(values), Some(key)) = (&clause.source, clause.key) else {
                    return None;
                };
                let known = &self.flow.body.locals[key.0];
                let mut found = self.entry(values, &Expr::local(key, known.ty?, known.span))?;
                // Each turn looks at another entry.
                found.start = Some(key);
                Some(found.held_in(local))
            }
        }
    }

    fn field(&mut self, base: &Expr, index: usize) -> Option<Found> {
        if let ExprKind::Local(local) = base.kind
            && let Some(Type::Tuple { .. }) = self.context.types().get(base.ty)
            && let Some(Initial::Value(tuple)) = self.flow.initial.get(&local)
            && let Some(found) = self.part_of_tuple(tuple, index)
        {
            return Some(found.held_in(local));
        }
        let found = self.source(base)?;
        if !matches!(self.context.types().get(base.ty), Some(Type::Option { .. })) {
            return Some(found.part(ExactStep::Field(index)));
        }
        // The option is either the result of a lookup, or a part of the variable.
        let is_part =
            self.place.steps.get(found.path.steps.len()) == Some(&ExactStep::Field(index));
        match index {
            0 => None,
            _ if is_part && self.is_stored_option(base) => {
                Some(found.part(ExactStep::Field(index)))
            }
            _ => Some(found),
        }
    }

    /// A part of `(a, b)`, or of the tuple that a function computes from its arguments.
    fn part_of_tuple(&mut self, tuple: &Expr, index: usize) -> Option<Found> {
        match &tuple.kind {
            ExprKind::Record(parts) => self.source(parts.get(index)?),
            ExprKind::Call(_, arguments) => {
                let ty = self.context.types().fields(tuple.ty).get(index)?.ty;
                let values = Vec::from_iter(arguments.iter().filter_map(Argument::value));
                self.computed(values.iter().copied())
                    .or_else(|| self.computed_record(&values, ty))
            }
            _ => None,
        }
    }

    fn is_stored_option(&self, option: &Expr) -> bool {
        match &option.kind {
            ExprKind::Local(local)
                if let Some(Initial::Value(value)) = self.flow.initial.get(local) =>
            {
                self.is_stored_option(value)
            }
            _ => self.flow.path_of(option).is_some(),
        }
    }

    fn entry(&mut self, base: &Expr, key: &Expr) -> Option<Found> {
        Some(self.source(base)?.part(self.flow.exact_key(key)))
    }

    fn call(&mut self, function: FunctionId, arguments: &[Argument], ty: TypeId) -> Option<Found> {
        let values = Vec::from_iter(arguments.iter().filter_map(Argument::value));
        match (self.context.function_name_of(function), &values[..]) {
            (("list_get" | "list_get_or", true), [list, index, ..]) => self.entry(list, index),
            (("list_first", true), [list]) => {
                let zero = Expr::new(ExprKind::Int(0), self.context.names.basic.int, list.span);
                self.entry(list, &zero)
            }
            (("option_get_or" | "value_copy", true), [value, ..]) => self.source(value),
            _ if ty != self.ty && self.context.names.option_value(ty) != Some(self.ty) => self
                .computed_record(&values, ty)
                .or_else(|| self.returned(function, &values, ty)),
            _ => self
                .computed(values.iter().copied())
                .or_else(|| self.returned(function, &values, ty)),
        }
    }

    /// A value that is computed from these, one of which comes from the place.
    fn computed<'e>(&mut self, operands: impl IntoIterator<Item = &'e Expr>) -> Option<Found> {
        let found = operands
            .into_iter()
            .find_map(|operand| self.copy(operand))?;
        let is_plain = false;
        Some(Found { is_plain, ..found })
    }

    /// A record that is computed from another of its type, which holds the place.
    fn computed_record(&mut self, operands: &[&Expr], ty: TypeId) -> Option<Found> {
        if !self.context.types().is_in_place(ty) {
            return None;
        }
        let place = self.place;
        let mut records = operands.iter().filter(|operand| operand.ty == ty);
        let found = records
            .find_map(|record| self.source(record).filter(|it| place.is_within(&it.path)))?;
        Some(Found {
            is_plain: false,
            ..found
        })
    }

    /// The result of a `proc` such as `account(name)`, if the place is in an entry of the state that has this key.
    fn returned(&self, function: FunctionId, arguments: &[&Expr], ty: TypeId) -> Option<Found> {
        let types = self.context.types();
        let last_key = self
            .place
            .steps
            .iter()
            .rposition(|step| matches!(step, ExactStep::Key(_)))?;
        let is_entry = last_key + 1 == self.place.steps.len();
        let content = self.context.names.option_value(ty).unwrap_or(ty);
        let is_getter = self.context.instances[function.0].acts
            && matches!(self.place.root, Root::State(_))
            && if is_entry {
                content == self.ty
            } else {
                content != self.ty && types.is_in_place(content)
            }
            && arguments
                .iter()
                .any(|it| self.flow.exact_key(it) == self.place.steps[last_key]);
        let mut entry = self.place.clone();
        entry.steps.truncate(last_key + 1);
        is_getter.then(|| Found {
            getter: Some(function),
            ..Found::at(entry)
        })
    }
}

/// The records whose fields a value is computed from.
fn records_read(value: &Expr) -> Vec<&Expr> {
    match &value.kind {
        ExprKind::Field(base, _) => [vec![&**base], records_read(base)].concat(),
        ExprKind::Arithmetic(_, left, right) => [records_read(left), records_read(right)].concat(),
        ExprKind::Call(_, arguments) => arguments
            .iter()
            .filter_map(Argument::value)
            .flat_map(records_read)
            .collect(),
        _ => Vec::new(),
    }
}
