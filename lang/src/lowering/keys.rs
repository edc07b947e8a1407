//! Computes a key once if the code reads an entry and then stores it back, as in `groups[(shop, kind)] = groups.get_or((shop, kind), []) + [id]`.
//!
//! Later stages see that two keys are the same only if they are simple, such as a variable. Only then can the entry change in place.
//! The key gets its variable just where it would have been computed first, so errors keep their order.

use std::collections::BTreeSet;

use pasc_vm::types::{TypeId, TypeTable};

use crate::typed::rewrite::{self, Rewriter};
use crate::typed::term::Term;
use crate::typed::walk::{self, Visitor};
use crate::typed::*;

/// How many statements after a lookup are searched for its store.
const MAX_DISTANCE: usize = 32;

pub(super) fn name_repeated_keys(module: &mut Module, int: TypeId) {
    let effects: Vec<Effects> = module
        .functions
        .iter()
        .map(|it| it.effects.clone())
        .collect();
    let handlers = module.handlers.iter_mut().map(|handler| &mut handler.body);
    let functions = module.functions.iter_mut().filter(|it| !it.hidden);
    for body in handlers.chain(functions.map(|function| &mut function.body)) {
        let mut pass = Pass {
            types: &module.types,
            effects: &effects,
            int,
            locals: &mut body.locals,
            in_scope: 0,
        };
        rewrite::block(&mut pass, &mut body.block);
    }
}

struct Pass<'a> {
    types: &'a TypeTable,
    effects: &'a [Effects],
    int: TypeId,
    locals: &'a mut Vec<Local>,
    /// How many variables the blocks around the current one declare.
    in_scope: usize,
}

/// A key that a statement computes before anything that has an effect.
struct LeadingKey<'e> {
    key: &'e Expr,
    /// The map that is looked up before the key is computed.
    map: Option<&'e Expr>,
}

impl Rewriter for Pass<'_> {
    fn expr(&mut self, expr: &mut Expr) {
        rewrite::expr(self, expr);
    }

    fn statement(&mut self, statement: &mut Statement) {
        self.in_scope += usize::from(matches!(statement.kind, StatementKind::Let { .. }));
        rewrite::statement(self, statement);
    }

    fn finish_block(&mut self, block: &mut Block) {
        let is_let = |it: &&Statement| matches!(it.kind, StatementKind::Let { .. });
        let declared = block.statements.iter().filter(is_let).count();
        let mut index = 0;
        // A new variable must not be the one for which there is no register.
        while index < block.statements.len() && self.in_scope < MAX_REGISTERS / 4 {
            index += self.name_key(&mut block.statements, index).unwrap_or(1);
        }
        self.in_scope = self.in_scope.saturating_sub(declared);
    }
}

impl Pass<'_> {
    /// Gives the leading key of a statement a variable, if a store repeats that key. Returns how many statements it has put in front.
    fn name_key(&mut self, statements: &mut Vec<Statement>, index: usize) -> Option<usize> {
        let LeadingKey { key, map } = leading_key(&statements[index])?;
        if self.types.is_plain(key.ty) && is_simple_arithmetic(key) {
            return None;
        }
        let term = Term::of(key)?;
        let last = index + self.last_store(&statements[index..], &term)?;
        let span = key.span;
        let local = LocalId(self.locals.len());
        self.locals.push(Local {
            name: "the key".to_owned(),
            changeable: false,
            parts_only: false,
        });
        let lookup = map.filter(|map| has_index(map)).map(|map| {
            let length = ExprKind::MapLen(map.clone().into());
            StatementKind::Expr(Expr::new(length, self.int, map.span))
        });
        let value = key.clone();
        let mut replace = Replace {
            term,
            variable: Expr::local(local, key.ty, span),
        };
        for statement in &mut statements[index..=last] {
            replace.statement(statement);
        }
        let kinds = lookup
            .into_iter()
            .chain([StatementKind::Let { local, value }]);
        let added: Vec<Statement> = kinds.map(|kind| Statement { kind, span }).collect();
        let count = added.len();
        if last > index || matches!(statements[index].kind, StatementKind::Let { .. }) {
            self.in_scope += 1;
            statements.splice(index..index, added);
            return Some(count);
        }
        // A block of its own frees the key's register.
        let span = statements[index].span;
        let mut own = added;
        own.push(statements.remove(index));
        let mut own = Block::new(own);
        self.in_scope += 1;
        self.finish_block(&mut own);
        let kind = StatementKind::Block(own);
        statements.insert(index, Statement { kind, span });
        None
    }

    /// The last statement that stores a string or collection under the key, while the key still has the same value.
    fn last_store(&self, statements: &[Statement], term: &Term) -> Option<usize> {
        let mut callees = term.callees.iter().map(|it| &self.effects[it.0]);
        if callees.clone().any(|it| it.acts || it.sends) {
            return None;
        }
        let reads_all_state = callees.any(|it| it.reads);
        let mut search = Stores {
            pass: self,
            term,
            written: BTreeSet::new(),
            stored: None,
            found: false,
        };
        let mut last = None;
        for (index, statement) in statements.iter().take(MAX_DISTANCE).enumerate() {
            // An assignment changes its place last, so that matters only to later statements.
            search.stored = match &statement.kind {
                StatementKind::Assign { place, .. } | StatementKind::Put { place, .. } => {
                    Some(place)
                }
                _ => None,
            };
            walk::statement(&mut search, statement);
            let is_read = |root: &Root| {
                term.reads.contains(root) || reads_all_state && matches!(root, Root::State(_))
            };
            if search.written.iter().any(is_read) {
                break;
            }
            if std::mem::take(&mut search.found) {
                last = Some(index);
            }
            search.written.extend(search.stored.map(|place| place.root));
        }
        last
    }
}

fn leading_key(statement: &Statement) -> Option<LeadingKey<'_>> {
    match &statement.kind {
        StatementKind::Let { value, .. } | StatementKind::Assign { value, .. } => leading_in(value),
        StatementKind::Put { place, value } => match place.path.last()? {
            PathStep::Index { key, .. } if is_simple(key) => leading_in(value),
            PathStep::Index { key, .. } => Some(LeadingKey { key, map: None }),
            PathStep::Field { .. } => None,
        },
        StatementKind::If { arms, .. } => leading_in_arms(arms),
        _ => None,
    }
}

/// The first key of an expression that is not simple, if only simple lookups come before it.
fn leading_in(expr: &Expr) -> Option<LeadingKey<'_>> {
    match &expr.kind {
        // All keys of a part are computed before its variable is read.
        ExprKind::Index(base, key) if is_simple_part(base) && !is_simple(key) => {
            Some(LeadingKey { key, map: None })
        }
        ExprKind::Get(map, key) | ExprKind::GetOr(map, key, _)
            if is_simple_part(map) && !is_simple(key) =>
        {
            Some(LeadingKey {
                key,
                map: Some(map),
            })
        }
        ExprKind::Contains(key, _) if !is_simple(key) => Some(LeadingKey { key, map: None }),
        ExprKind::Index(first, _)
        | ExprKind::Get(first, _)
        | ExprKind::GetOr(first, ..)
        | ExprKind::Field(first, _)
        | ExprKind::Not(first)
        | ExprKind::Arithmetic(_, first, _) => leading_in(first),
        ExprKind::Call(_, arguments) => match arguments.first()? {
            Argument::Value(first) => leading_in(first),
            // The keys of a place come after the values, as in `groups.pop(key)`.
            Argument::Place(_) => match &arguments[1..] {
                [Argument::Value(key)] if !is_simple(key) => Some(LeadingKey { key, map: None }),
                _ => None,
            },
        },
        ExprKind::If { arms, .. } => leading_in_arms(arms),
        ExprKind::Block(block) => leading_key(block.statements.first()?),
        _ => None,
    }
}

fn leading_in_arms(arms: &[Arm]) -> Option<LeadingKey<'_>> {
    let Condition { bound, holds } = arms.first()?.conditions.first()?;
    leading_in(bound.first().map_or(holds, |bound| &bound.1))
}

/// Whether later stages can compare a key as it is. Computing it cannot fail.
fn is_simple(key: &Expr) -> bool {
    match &key.kind {
        ExprKind::Int(_) | ExprKind::Blob(_) | ExprKind::Sender | ExprKind::Local(_) => true,
        ExprKind::Field(base, _) => is_simple(base),
        _ => false,
    }
}

/// Later stages can also compare such a key.
fn is_simple_arithmetic(key: &Expr) -> bool {
    match &key.kind {
        ExprKind::Arithmetic(_, left, right) => {
            is_simple_arithmetic(left) && is_simple_arithmetic(right)
        }
        // A variable for `true` would also take the place of the condition of an endless loop.
        ExprKind::Bool(_) => true,
        _ => is_simple(key),
    }
}

/// Whether an expression is a variable, or a part of one with simple keys.
fn is_simple_part(expr: &Expr) -> bool {
    match &expr.kind {
        ExprKind::Local(_) | ExprKind::State(_) => true,
        ExprKind::Field(base, _) => is_simple_part(base),
        ExprKind::Index(base, key) => is_simple_part(base) && is_simple(key),
        _ => false,
    }
}

/// Whether reading a part of a variable can fail.
fn has_index(part: &Expr) -> bool {
    match &part.kind {
        ExprKind::Field(base, _) => has_index(base),
        kind => matches!(kind, ExprKind::Index(..)),
    }
}

/// Finds the stores under a key, and the variables that change.
struct Stores<'s> {
    pass: &'s Pass<'s>,
    term: &'s Term,
    written: BTreeSet<Root>,
    /// The place of the current statement, which does not count as written.
    stored: Option<&'s Place>,
    found: bool,
}

impl Visitor for Stores<'_> {
    fn statement(&mut self, statement: &Statement) {
        if let StatementKind::Assign { place, .. } | StatementKind::Put { place, .. } =
            &statement.kind
            && !self.pass.types.is_plain(place.ty)
        {
            self.found |= place.path.iter().any(|step| {
                matches!(step, PathStep::Index { key, .. } if Term::of(key).as_ref() == Some(self.term))
            });
        }
    }

    fn place(&mut self, place: &Place) {
        if !self
            .stored
            .is_some_and(|stored| std::ptr::eq(stored, place))
        {
            self.written.insert(place.root);
        }
    }

    fn call(&mut self, function: FunctionId) {
        let writes = &self.pass.effects[function.0].writes;
        self.written
            .extend(writes.iter().map(|state| Root::State(*state)));
    }
}

struct Replace {
    term: Term,
    variable: Expr,
}

impl Rewriter for Replace {
    fn expr(&mut self, expr: &mut Expr) {
        if expr.ty == self.variable.ty && Term::of(expr).as_ref() == Some(&self.term) {
            expr.kind = self.variable.kind.clone();
        } else {
            rewrite::expr(self, expr);
        }
    }

    fn statement(&mut self, statement: &mut Statement) {
        rewrite::statement(self, statement);
    }
}
