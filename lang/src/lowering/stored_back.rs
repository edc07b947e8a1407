//! After a variable is stored back, as in `jobs[name] = job`, the rest of the block reads it from there. So the store is its last use, and moves it.

use std::collections::BTreeMap;

use pasc_vm::types::{TypeId, TypeTable};

use crate::aliases::has_containers;
use crate::typed::rewrite::{self, Rewriter};
use crate::typed::*;

pub(super) fn read_from_places(module: &mut Module) {
    let handlers = module.handlers.iter_mut().map(|handler| &mut handler.body);
    let functions = module
        .functions
        .iter_mut()
        .filter(|function| !function.hidden);
    for body in handlers.chain(functions.map(|function| &mut function.body)) {
        let mut pass = Pass {
            types: &module.types,
            locals: &mut body.locals,
            origins: BTreeMap::new(),
        };
        rewrite::block(&mut pass, &mut body.block);
    }
}

struct Pass<'a> {
    types: &'a TypeTable,
    locals: &'a mut Vec<Local>,
    /// The variable that each local one was taken from. A wrong entry changes only the cost.
    origins: BTreeMap<LocalId, Root>,
}

impl Rewriter for Pass<'_> {
    fn expr(&mut self, expr: &mut Expr) {
        rewrite::expr(self, expr);
    }

    fn statement(&mut self, statement: &mut Statement) {
        if let StatementKind::If { arms, .. } = &statement.kind {
            for (local, value) in arms
                .iter()
                .flat_map(|arm| &arm.conditions)
                .flat_map(|it| &it.bound)
            {
                self.note_origin(*local, value);
            }
        }
        rewrite::statement(self, statement);
        if let StatementKind::Let { local, value } = &statement.kind {
            self.note_origin(*local, value);
        }
    }

    fn finish_block(&mut self, block: &mut Block) {
        for index in (0..block.statements.len()).rev() {
            // A new variable must not be the one for which there is no register.
            if self.locals.len() < MAX_REGISTERS / 2
                && let Some((old, value)) = self.stored_back(&block.statements[index])
            {
                let mut rest = Block::new(block.statements.split_off(index + 1));
                rest.value = block.value.take();
                self.replace(old, value, &mut rest);
                block.statements.append(&mut rest.statements);
                block.value = rest.value;
            }
        }
    }
}

impl Pass<'_> {
    fn note_origin(&mut self, local: LocalId, value: &Expr) {
        self.origins
            .extend(self.origin(value).map(|root| (local, root)));
    }

    fn origin(&self, value: &Expr) -> Option<Root> {
        use ExprKind::*;
        match &value.kind {
            State(state) => Some(Root::State(*state)),
            Local(local) if self.locals[local.0].changeable => Some(Root::Local(*local)),
            Local(local) => self.origins.get(local).copied(),
            Field(base, _) | Index(base, _) | Get(base, _) | GetOr(base, ..) => self.origin(base),
            Block(block) => self.origin(block.value.as_ref()?),
            Call(_, arguments) => match arguments.first()? {
                Argument::Value(value) => self.origin(value),
                Argument::Place(place) => Some(place.root),
            },
            _ => None,
        }
    }

    /// The variable that a statement stores back, and an expression that reads it from its new place.
    fn stored_back(&self, statement: &Statement) -> Option<(LocalId, Expr)> {
        let (StatementKind::Assign { place, value } | StatementKind::Put { place, value }) =
            &statement.kind
        else {
            return None;
        };
        let ExprKind::Local(local) = value.kind else {
            return None;
        };
        let returns =
            self.locals[local.0].changeable && self.origins.get(&local) == Some(&place.root);
        if !returns || value.ty != place.ty || !has_containers(self.types, value.ty) {
            return None;
        }
        Some((local, read(place, &place.path, place.ty, local)?))
    }

    /// Lets a block read a value instead of a variable, if it only reads that.
    fn replace(&mut self, old: LocalId, value: Expr, block: &mut Block) {
        let mut uses = Uses {
            local: old,
            is_read: false,
            is_changed: false,
        };
        walk::block(&mut uses, block);
        if uses.is_read && !uses.is_changed {
            let (local, span) = (LocalId(self.locals.len()), value.span);
            self.locals.push(Local {
                changeable: false,
                ..self.locals[old.0].clone()
            });
            rewrite::block(&mut Rename { old, new: local }, block);
            block.statements.insert(
                0,
                Statement {
                    kind: StatementKind::Let { local, value },
                    span,
                },
            );
        }
    }
}

/// Reads the start of a place's path, if storing the variable there cannot have changed its keys.
fn read(place: &Place, path: &[PathStep], ty: TypeId, stored: LocalId) -> Option<Expr> {
    let kind = match (path.split_last(), place.root) {
        (None, Root::Local(local)) => ExprKind::Local(local),
        (None, Root::State(state)) => ExprKind::State(state),
        (Some((PathStep::Field { record, index }, path)), _) => {
            ExprKind::Field(read(place, path, *record, stored)?.into(), *index)
        }
        (Some((PathStep::Index { container, key }, path)), root)
            if is_simple(key, [root, Root::Local(stored)]) =>
        {
            ExprKind::Index(
                read(place, path, *container, stored)?.into(),
                key.clone().into(),
            )
        }
        _ => return None,
    };
    Some(Expr::new(kind, ty, place.span))
}

/// Whether a key has no effect, and reads only local variables other than these.
fn is_simple(key: &Expr, avoided: [Root; 2]) -> bool {
    match &key.kind {
        ExprKind::Int(_) | ExprKind::Blob(_) | ExprKind::Sender => true,
        ExprKind::Local(local) => !avoided.contains(&Root::Local(*local)),
        ExprKind::Field(base, _) => is_simple(base, avoided),
        ExprKind::Arithmetic(_, left, right) => {
            is_simple(left, avoided) && is_simple(right, avoided)
        }
        _ => false,
    }
}

struct Uses {
    local: LocalId,
    is_read: bool,
    is_changed: bool,
}

impl walk::Visitor for Uses {
    fn expr(&mut self, expr: &Expr) {
        self.is_read |= matches!(expr.kind, ExprKind::Local(local) if local == self.local);
    }

    fn place(&mut self, place: &Place) {
        self.is_changed |= place.root == Root::Local(self.local);
    }
}

struct Rename {
    old: LocalId,
    new: LocalId,
}

impl Rewriter for Rename {
    fn expr(&mut self, expr: &mut Expr) {
        match &mut expr.kind {
            ExprKind::Local(local) if *local == self.old => *local = self.new,
            _ => rewrite::expr(self, expr),
        }
    }

    fn statement(&mut self, statement: &mut Statement) {
        rewrite::statement(self, statement);
    }
}
