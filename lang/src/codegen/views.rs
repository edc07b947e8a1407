//! When a value may be used where it lies, and when it must be copied first.
//!
//! A value that is no scalar is a reference into some storage. As long as nothing
//! changes that storage the reference serves as the value (a *view*). What a body
//! changes is collected without regard to the order of statements: a view is bound
//! or kept only if nothing in the body changes its root.

use std::collections::BTreeSet;

use super::analysis::{Part, written_early, written_in_block};
use super::code::Code;
use crate::typed::*;

impl Code<'_, '_> {
    /// The roots in whose storage the value of the expression may lie.
    pub(super) fn roots(&self, expr: &Expr) -> Vec<Root> {
        let mut roots = Vec::new();
        if !self.is_scalar(expr.ty) {
            self.collect_roots(expr, &mut roots);
        }
        roots
    }

    fn collect_roots(&self, expr: &Expr, roots: &mut Vec<Root>) {
        match &expr.kind {
            ExprKind::State(state) => roots.push(Root::State(*state)),
            ExprKind::Local(local) => {
                let local_name = &self.body.locals[local.0];
                if local_name.changeable || local_name.given {
                    roots.push(Root::Local(*local));
                }
                roots.extend(self.aliases[local.0].iter().copied());
            }
            ExprKind::Field(base, _) | ExprKind::Index(base, _) => self.collect_roots(base, roots),
            ExprKind::GetOr(map, _, default) => {
                self.collect_roots(map, roots);
                self.collect_roots(default, roots);
            }
            ExprKind::Get(map, _) => self.collect_roots(map, roots),
            ExprKind::If { arms, otherwise } => {
                let blocks = arms.iter().map(|arm| &arm.block).chain([otherwise]);
                for value in blocks.filter_map(|block| block.value.as_ref()) {
                    self.collect_roots(value, roots);
                }
            }
            ExprKind::Block(block) => {
                if let Some(value) = &block.value {
                    self.collect_roots(value, roots);
                }
            }
            _ => {}
        }
    }

    /// Whether a view would not last: the body changes its storage somewhere.
    pub(super) fn is_short_lived(&self, expr: &Expr) -> bool {
        self.roots(expr)
            .iter()
            .any(|root| self.written.contains(root))
    }

    /// Whether a view would not last as long as a variable that is declared now.
    pub(super) fn is_changing(&self, expr: &Expr) -> bool {
        !self.changing.is_empty()
            && self
                .roots(expr)
                .iter()
                .any(|root| self.changing.contains(root))
    }

    /// Makes the code of a block which no view outlives that is made in it.
    pub(super) fn scoped(&mut self, block: &Block, make: impl FnOnce(&mut Self)) {
        let changing = match self.written.is_empty() {
            true => BTreeSet::new(),
            false => written_in_block(self.module(), block),
        };
        self.with_changing(changing, make);
    }

    /// Makes the code of a block whose value may be a view.
    pub(super) fn scoped_value(&mut self, block: &Block, make: impl FnOnce(&mut Self)) {
        let value = block.value.as_ref();
        match value.is_none_or(|value| self.is_scalar(value.ty) || self.is_fresh(value)) {
            true => self.scoped(block, make),
            false => self.with_changing(self.written.clone(), make),
        }
    }

    fn with_changing(&mut self, changing: BTreeSet<Root>, make: impl FnOnce(&mut Self)) {
        let before = std::mem::replace(&mut self.changing, changing);
        make(self);
        self.changing = before;
    }

    /// Whether not even the rest of the expression may rely on the view.
    pub(super) fn is_unstable(&self, expr: &Expr) -> bool {
        !self.unstable.is_empty()
            && self
                .roots(expr)
                .iter()
                .any(|root| self.unstable.contains(root))
    }

    /// Whether the value was just made and nothing else refers to it.
    pub(super) fn is_fresh(&self, expr: &Expr) -> bool {
        match &expr.kind {
            ExprKind::Record(_)
            | ExprKind::Empty
            | ExprKind::Get(..)
            | ExprKind::Call(..)
            | ExprKind::Native(..)
            | ExprKind::ListSlice(..)
            | ExprKind::Sorted(_)
            | ExprKind::Encode(_)
            | ExprKind::Pack(..)
            | ExprKind::Unpack(..)
            | ExprKind::Arithmetic(..)
            | ExprKind::Take(..) => true,
            kind if kind.is_collection() => true,
            // Locals of the arms are gone, so what they held is nobody's. An arm without a value
            // leaves.
            ExprKind::If { arms, otherwise } => arms
                .iter()
                .map(|arm| &arm.block)
                .chain([otherwise])
                .all(|block| self.gives_fresh(block)),
            ExprKind::Block(block) => self.gives_fresh(block),
            _ => self.is_unstable(expr),
        }
    }

    /// Makes the code for a part of the body, in which the roots are unstable that it changes.
    pub(super) fn narrowed(&mut self, part: Part<'_>, make: impl FnOnce(&mut Self)) {
        self.mark_changes(part);
        if self.changed_by_parts.is_empty() {
            return make(self);
        }
        let unstable = written_early(self.module(), part);
        let before = std::mem::replace(&mut self.unstable, unstable);
        make(self);
        self.unstable = before;
    }

    fn gives_fresh(&self, block: &Block) -> bool {
        let value = block.value.as_ref();
        value.is_none_or(|value| self.is_fresh(value))
    }
}
