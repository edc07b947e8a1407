//! Walks over checked code to change it.

use super::tree::*;

/// Each method can call the function of the same name to go on with the parts.
pub(crate) trait Rewriter {
    fn expr(&mut self, expr: &mut Expr);
    fn statement(&mut self, statement: &mut Statement);
    /// The variables to declare before this one.
    fn declare_before(&mut self, _local: LocalId) -> Vec<(LocalId, Expr)> {
        Vec::new()
    }
    /// All parts of this block have been rewritten.
    fn finish_block(&mut self, _block: &mut Block) {}
}

pub(crate) fn block(rewriter: &mut dyn Rewriter, block: &mut Block) {
    statements(rewriter, &mut block.statements);
    block.value.iter_mut().for_each(|it| rewriter.expr(it));
    rewriter.finish_block(block);
}

fn statements(rewriter: &mut dyn Rewriter, statements: &mut Vec<Statement>) {
    for mut statement in std::mem::take(statements) {
        if let StatementKind::Let { local, .. } = statement.kind {
            for (local, value) in rewriter.declare_before(local) {
                let (kind, span) = (StatementKind::Let { local, value }, statement.span);
                statements.push(Statement { kind, span });
            }
        }
        rewriter.statement(&mut statement);
        statements.push(statement);
    }
}

/// A call, or a change of a place.
#[derive(Default)]
pub(crate) struct Operation<'o> {
    /// The values and keys that it evaluates first, in that order.
    pub(crate) operands: Vec<&'o mut Expr>,
    /// The spans of its places.
    pub(crate) places: Vec<crate::source::Span>,
}

impl<'o> Operation<'o> {
    pub(crate) fn of_statement(statement: &'o mut Statement) -> Option<Self> {
        use StatementKind::*;
        Some(match &mut statement.kind {
            Assign { place, value }
            | Update { place, value, .. }
            | Change {
                place,
                change: ListChange::Push(value) | ListChange::Truncate(value),
            } => Self::new(vec![value], vec![place]),
            Change {
                place,
                change: ListChange::Insert(index, value),
            } => Self::new(vec![index, value], vec![place]),
            Put { place, value } => {
                let mut operation = Self::new(vec![value], vec![place]);
                operation.operands.rotate_right(1);
                operation
            }
            Call(_, arguments) => Self::of_call(arguments),
            _ => return None,
        })
    }

    pub(crate) fn of_expr(expr: &'o mut Expr) -> Option<Self> {
        use ExprKind::*;
        match &mut expr.kind {
            Remove(place, key) | Insert(place, key) | Take(place, key) => {
                Some(Self::new(vec![key], vec![place]))
            }
            Call(_, arguments) => Some(Self::of_call(arguments)),
            _ => None,
        }
    }

    fn of_call(arguments: &'o mut [Argument]) -> Self {
        let (mut values, mut places) = (Vec::new(), Vec::new());
        for argument in arguments {
            match argument {
                Argument::Value(value) => values.push(value),
                Argument::Place(place) => places.push(place),
            }
        }
        Self::new(values, places)
    }

    fn new(mut operands: Vec<&'o mut Expr>, changed: Vec<&'o mut Place>) -> Self {
        let places = changed.iter().map(|it| it.span).collect();
        for step in changed.into_iter().flat_map(|it| &mut it.path) {
            if let PathStep::Index { key, .. } = step {
                operands.push(key);
            }
        }
        Operation { operands, places }
    }
}

pub(crate) fn statement(rewriter: &mut dyn Rewriter, statement: &mut Statement) {
    use StatementKind::*;
    match &mut statement.kind {
        Let { value, .. } | Expr(value) | Return(Some(value)) => rewriter.expr(value),
        Assign { .. } | Put { .. } | Update { .. } | Change { .. } | Call(..) => each(
            rewriter,
            Operation::of_statement(statement)
                .unwrap_or_default()
                .operands,
        ),
        If { arms, otherwise } => self::arms(rewriter, arms, otherwise.as_mut()),
        Block(inner) => block(rewriter, inner),
        Attempt(attempt) => {
            block(rewriter, &mut attempt.body);
            block(rewriter, &mut attempt.otherwise);
        }
        For { clause, body } => {
            self::clause(rewriter, clause);
            block(rewriter, body);
        }
        While { condition, body } => {
            rewriter.expr(condition);
            block(rewriter, body);
        }
        SetTimer { key, delay, .. } => each(rewriter, key.iter_mut().chain([delay])),
        CancelTimer { key, .. } => each(rewriter, key),
        Send { to, message } | Broadcast { to, message } => {
            statements(rewriter, &mut message.before);
            each(rewriter, message.fields.iter_mut().flatten().chain([to]));
        }
        Break | Continue | Undo | Return(None) => {}
    }
}

pub(crate) fn expr(rewriter: &mut dyn Rewriter, expr: &mut Expr) {
    use ExprKind::*;
    match &mut expr.kind {
        Remove(..) | Insert(..) | Take(..) | Call(..) => each(
            rewriter,
            Operation::of_expr(expr).unwrap_or_default().operands,
        ),
        Field(a, _) | Sorted(a) | Encode(a) | Pack(_, a) | Negate(a) | Not(a) => rewriter.expr(a),
        Random(a) | ToText(a) | MapLen(a) | ListLen(a) | BytesLen(a) => rewriter.expr(a),
        Index(a, b)
        | Arithmetic(_, a, b)
        | Compare(_, a, b)
        | And(a, b)
        | Or(a, b)
        | Contains(a, b)
        | Get(a, b)
        | Query(_, a, b)
        | Unpack(_, a, b)
        | ListContains(a, b) => each(rewriter, [&mut **a, b]),
        GetOr(a, b, c) | ListSlice(a, b, c) => each(rewriter, [&mut **a, b, c]),
        Record(items) | List(items) | Set(items) | Native(_, items) => each(rewriter, items),
        Map(entries) => each(rewriter, entries.iter_mut().flat_map(|(a, b)| [a, b])),
        MapComprehension { key, value, clause } => {
            self::clause(rewriter, clause);
            each(rewriter, [&mut **key, value]);
        }
        Quantifier { body, clause, .. }
        | Sum { body, clause }
        | ListComprehension { item: body, clause }
        | SetComprehension { item: body, clause } => {
            self::clause(rewriter, clause);
            rewriter.expr(body);
        }
        If { arms, otherwise } => self::arms(rewriter, arms, Some(otherwise)),
        Block(inner) => block(rewriter, inner),
        Int(_) | Float(_) | Empty | Bool(_) | Blob(_) | Local(_) | State(_) => {}
        Param(_) | Prebuilt(..) | SelfAddress | Sender | Now => {}
    }
}

fn each<'e>(rewriter: &mut dyn Rewriter, exprs: impl IntoIterator<Item = &'e mut Expr>) {
    exprs.into_iter().for_each(|it| rewriter.expr(it));
}

fn arms(rewriter: &mut dyn Rewriter, arms: &mut [Arm], otherwise: Option<&mut Block>) {
    for arm in arms {
        for Condition { bound, holds } in &mut arm.conditions {
            for (local, mut value) in std::mem::take(bound) {
                rewriter.expr(&mut value);
                bound.extend(rewriter.declare_before(local));
                bound.push((local, value));
            }
            rewriter.expr(holds);
        }
        block(rewriter, &mut arm.block);
    }
    otherwise.into_iter().for_each(|it| block(rewriter, it));
}

fn clause(rewriter: &mut dyn Rewriter, clause: &mut Clause) {
    match &mut clause.source {
        Source::Values(values) => rewriter.expr(values),
        Source::Range(from, to) => each(rewriter, [&mut **from, to]),
    }
    let bounds = clause.window.bounds.iter_mut().map(|it| &mut it.value);
    each(rewriter, bounds.chain(clause.condition.as_deref_mut()));
}
