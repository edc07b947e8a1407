//! Picks one entry from a range of an ordered map or set, or counts the range, without copying it.
//!
//! A range is a pair of ranks: that of its first entry, and that after its last one. Each bound narrows the pair with one search.

use super::call::Given;
use super::checker::Checker;
use super::method_table::Receiver;
use super::ordered::opened;
use super::sketch::Sketch;
use crate::resolve::PRELUDE;
use crate::source::Span;
use crate::syntax::ast;
use crate::typed::*;

/// The methods that need only ranks.
pub(super) const RANKED: [&str; 8] = [
    "len",
    "is_empty",
    "first",
    "last",
    "nth",
    "first_key",
    "last_key",
    "nth_key",
];

/// Whether the result of a method is a range.
pub(super) fn is_window(value: &Expr) -> bool {
    matches!(
        value.kind,
        ExprKind::MapComprehension { .. } | ExprKind::SetComprehension { .. }
    )
}

impl Checker<'_> {
    /// `m.values().last()` and its like, which pick from a list of an ordered collection. `None` for any other call.
    pub(super) fn picked_from_listing(
        &mut self,
        base: &ast::Expr,
        name: &ast::Name,
        arguments: &[ast::Expr],
        span: Span,
    ) -> Option<Option<Expr>> {
        let ast::ExprKind::Method(written, listing, none) = &base.kind else {
            return None;
        };
        let picks =
            arguments.is_empty() && ["first", "last", "min", "max"].contains(&name.text.as_str());
        let lists = none.is_empty()
            && ["keys", "values", "entries", "to_list"].contains(&listing.text.as_str());
        if !picks || !lists || self.module_function(written, listing).is_some() {
            return None;
        }
        let Sketch::Known(ty) = self.sketch(written) else {
            return None;
        };
        let suffix = match (self.receiver(ty), listing.text.as_str()) {
            (Receiver::OrderedMap(..), "keys") => "_key",
            (Receiver::OrderedMap(..), "values") if !name.text.starts_with('m') => "_value",
            (Receiver::OrderedMap(..), "entries") if !name.text.starts_with('m') => "",
            (Receiver::OrderedSet(_), "to_list") => "",
            _ => return None,
        };
        let end = if ["first", "min"].contains(&name.text.as_str()) {
            "first"
        } else {
            "last"
        };
        let is_range = matches!(written.kind, ast::ExprKind::Method(..));
        Some(self.expr(written, Some(ty)).and_then(|collection| {
            let (collection, window) = opened(collection, is_range);
            self.by_ranks(collection, window, &format!("{end}{suffix}"), None, span)
        }))
    }

    /// One of the methods in [`RANKED`], on a range.
    pub(super) fn ranked(
        &mut self,
        range: Expr,
        name: &ast::Name,
        arguments: &[ast::Expr],
        span: Span,
    ) -> Option<Expr> {
        let index = if name.text.starts_with("nth") {
            let [index] = self.arguments(name, arguments)?;
            Some(self.expr_of(index, self.names.basic.int)?)
        } else {
            let [] = self.arguments(name, arguments)?;
            None
        };
        let (collection, window) = opened(range, true);
        self.by_ranks(collection, window, &name.text, index, span)
    }

    fn by_ranks(
        &mut self,
        collection: Expr,
        window: Window,
        method: &str,
        index: Option<Expr>,
        span: Span,
    ) -> Option<Expr> {
        let receiver = self.receiver(collection.ty);
        self.bound(collection, |checker, local, ty, at| {
            let whole = || Expr::local(local, ty, at);
            let mut ranks = checker.on_ranks("ranks_all", vec![checker.length(whole())], span)?;
            for Bound { kind, value } in window.bounds {
                let rank = match kind {
                    BoundKind::Skip | BoundKind::Limit => value,
                    BoundKind::From | BoundKind::Before => {
                        let query = ExprKind::Query(Query::Rank, whole().into(), value.into());
                        Expr::new(query, checker.names.basic.int, span)
                    }
                    BoundKind::After | BoundKind::UpTo => checker.on_ranks(
                        &receiver.prelude_function("rank_after"),
                        vec![whole(), value],
                        span,
                    )?,
                };
                let narrow = match kind {
                    BoundKind::From | BoundKind::After => "ranks_from",
                    BoundKind::Before | BoundKind::UpTo => "ranks_before",
                    BoundKind::Skip => "ranks_skip",
                    BoundKind::Limit => "ranks_limit",
                };
                ranks = checker.on_ranks(narrow, vec![ranks, rank], span)?;
            }
            if ["len", "is_empty"].contains(&method) {
                return checker.on_ranks(&format!("ranks_{method}"), vec![ranks], span);
            }
            let (which, part) = method.split_at(method.find('_').unwrap_or(method.len()));
            let rank = checker.on_ranks(
                &format!("ranks_{which}"),
                [ranks].into_iter().chain(index).collect(),
                span,
            )?;
            checker.on_ranks(
                &receiver.prelude_function(&format!("nth{part}")),
                vec![whole(), rank],
                span,
            )
        })
    }

    fn on_ranks(&mut self, function: &str, values: Vec<Expr>, span: Span) -> Option<Expr> {
        self.library_value(
            PRELUDE,
            function,
            values.into_iter().map(Given::Value).collect(),
            span,
        )
    }
}
