//! Expressions of a certain form, for which there is cheaper code than the general one.

use super::collection::is_empty_literal;
use crate::typed::*;

/// How many values one assignment appends one by one.
const MAX_APPENDED: usize = 16;

/// The name of a function of the prelude, without its types.
pub(super) fn builtin_name(module: &Module, function: FunctionId) -> Option<&str> {
    let function = &module.functions[function.0];
    function.name.split('<').next().filter(|_| function.hidden)
}

pub(super) fn is_builtin(module: &Module, function: FunctionId, name: &str) -> bool {
    builtin_name(module, function) == Some(name)
}

/// The parts of `place = place + a + b`: the old value, and what is added to it.
pub(super) fn appended<'e>(place: &Place, value: &'e Expr) -> Option<(&'e Expr, Vec<&'e Expr>)> {
    let (mut old, mut added) = (value, Vec::new());
    while let ExprKind::Arithmetic(Arithmetic::Join | Arithmetic::JoinLists(_), left, right) =
        &old.kind
    {
        added.insert(0, &**right);
        old = left;
    }
    // An address can be joined with a text, but not appended to one.
    let fits =
        (1..=MAX_APPENDED).contains(&added.len()) && added.iter().all(|it| it.ty == place.ty);
    (fits && is_old_value(old, place)).then_some((old, added))
}

/// Whether the value appends to the place, itself or in an arm of an `if`.
pub(super) fn appends(place: &Place, value: &Expr) -> bool {
    let ExprKind::If { arms, otherwise } = &value.kind else {
        return appended(place, value).is_some();
    };
    // Each arm evaluates the keys of the place. They are simple, or no arm would append.
    let blocks = arms.iter().map(|arm| &arm.block).chain([otherwise]);
    blocks
        .filter_map(|block| block.value.as_deref())
        .any(|value| appends(place, value))
}

/// Whether an expression reads the place, or a literal if the place's key is missing.
pub(super) fn is_old_value(expr: &Expr, place: &Place) -> bool {
    match (&expr.kind, place.path.split_last()) {
        (ExprKind::GetOr(map, read, default), Some((PathStep::Index { key, .. }, path))) => {
            (matches!(default.kind, ExprKind::Blob(_)) || is_empty_literal(default))
                && is_same_key(read, key)
                && is_place(map, place.root, path)
        }
        _ => is_place(expr, place.root, &place.path),
    }
}

/// Whether an expression reads the place with this path. Keys are compared only if they are simple.
pub(super) fn is_place(expr: &Expr, root: Root, path: &[PathStep]) -> bool {
    match (&expr.kind, path.split_last()) {
        (ExprKind::State(state), None) => root == Root::State(*state),
        (ExprKind::Local(local), None) => root == Root::Local(*local),
        (ExprKind::Field(base, field), Some((PathStep::Field { index, .. }, path))) => {
            field == index && is_place(base, root, path)
        }
        (ExprKind::Index(base, read), Some((PathStep::Index { key, .. }, path))) => {
            is_same_key(read, key) && is_place(base, root, path)
        }
        _ => false,
    }
}

fn is_same_key(one: &Expr, other: &Expr) -> bool {
    match (&one.kind, &other.kind) {
        (ExprKind::Local(a), ExprKind::Local(b)) => a == b,
        (ExprKind::Int(a), ExprKind::Int(b)) => a == b,
        (ExprKind::Blob(a), ExprKind::Blob(b)) => a == b,
        (ExprKind::Sender, ExprKind::Sender) => true,
        (ExprKind::Field(a, i), ExprKind::Field(b, j)) => i == j && is_same_key(a, b),
        (ExprKind::Arithmetic(i, a, c), ExprKind::Arithmetic(j, b, d)) => {
            i == j && is_same_key(a, b) && is_same_key(c, d)
        }
        _ => false,
    }
}

/// Whether a key that [`is_place`] can compare reads a variable.
pub(super) fn key_reads(key: &Expr, root: Root) -> bool {
    match &key.kind {
        ExprKind::Local(local) => root == Root::Local(*local),
        ExprKind::Field(base, _) => key_reads(base, root),
        ExprKind::Arithmetic(_, left, right) => key_reads(left, root) || key_reads(right, root),
        _ => false,
    }
}

/// A copy of an expression that names a part of a variable by keys that never change. A variable that only ever gets new
/// values as a whole has no parts of its own; `in_place` says which do.
pub(super) fn fixed_path(body: &Body, in_place: &[bool], expr: &Expr) -> Option<Expr> {
    let part = |base: &Expr| fixed_path(body, in_place, base).map(Box::new);
    let kind = match &expr.kind {
        ExprKind::State(state) => ExprKind::State(*state),
        ExprKind::Local(local) if in_place[local.0] || !body.locals[local.0].changeable => {
            ExprKind::Local(*local)
        }
        ExprKind::Field(base, index) => ExprKind::Field(part(base)?, *index),
        ExprKind::Index(base, key) => ExprKind::Index(part(base)?, fixed_key(body, key)?.into()),
        _ => return None,
    };
    Some(Expr::new(kind, expr.ty, expr.span))
}

fn fixed_key(body: &Body, key: &Expr) -> Option<Expr> {
    let part = |base: &Expr| fixed_key(body, base).map(Box::new);
    let kind = match &key.kind {
        ExprKind::Int(number) => ExprKind::Int(*number),
        ExprKind::Blob(bytes) => ExprKind::Blob(bytes.clone()),
        ExprKind::Sender => ExprKind::Sender,
        ExprKind::Local(local) if !body.locals[local.0].changeable => ExprKind::Local(*local),
        ExprKind::Field(base, index) => ExprKind::Field(part(base)?, *index),
        ExprKind::Index(base, index) => ExprKind::Index(part(base)?, part(index)?),
        _ => return None,
    };
    Some(Expr::new(kind, key.ty, key.span))
}
