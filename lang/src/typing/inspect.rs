//! Lets an editor look into a program, even into one with errors.
//!
//! While the checker runs, it remembers the variables that are in scope at the cursor. Afterwards, it can give the type
//! of any expression as if it stood there. So that expression does not have to be part of a complete statement.

use pasc_vm::types::{Type, TypeId};

use super::checker::Checker;
use super::scope::Region;
use crate::resolve::{Files, Names, PRELUDE};
use crate::source::Span;
use crate::syntax::ast;

/// A local variable.
#[derive(Clone)]
pub(crate) struct Local {
    pub(crate) name: ast::Name,
    /// `None` after an error in its value.
    pub(crate) ty: Option<TypeId>,
    pub(crate) changeable: bool,
}

/// What the checker found at the cursor.
#[derive(Default)]
pub(crate) struct Found {
    /// The variables in scope, the innermost last.
    pub(crate) locals: Vec<Local>,
    /// The variable whose declaration the cursor is on.
    pub(crate) declared: Option<Local>,
    /// The innermost expression around the cursor, and the type that its context suggests.
    pub(crate) expression: Option<(ast::Expr, Option<TypeId>)>,
    /// Whether the code is a `fn` or a constant, and so cannot use the state.
    pub(crate) is_pure: bool,
    type_arguments: Vec<(String, TypeId)>,
}

/// The cursor, while the checker runs.
pub(super) struct Watch {
    offset: u32,
    /// The length of the code that `found` is about.
    length: u32,
    found: Found,
}

impl Watch {
    fn is_in(&self, span: Span) -> bool {
        (span.start..=span.end).contains(&self.offset)
    }
}

/// A checker that has finished, and answers questions about the code at the cursor.
pub(crate) struct Inspector<'a> {
    checker: Checker<'a>,
    pub(crate) found: Found,
    /// The module that the cursor is in.
    pub(crate) module: &'a str,
}

/// Checks a program, and passes `query` an inspector for the cursor at `offset` of the given module.
pub(crate) fn inspect<T>(
    files: &Files,
    module: &str,
    offset: u32,
    query: impl FnOnce(&mut Inspector<'_>) -> T,
) -> T {
    super::with_checker(
        files,
        |it| it.name == module,
        |mut checker| {
            checker.watch = Some(Watch {
                offset,
                length: u32::MAX,
                found: Found::default(),
            });
            checker.program();
            let found = checker.watch.take().map(|watch| watch.found);
            query(&mut Inspector {
                module: checker.names.module(module).name,
                found: found.unwrap_or_default(),
                checker,
            })
        },
    )
}

impl Checker<'_> {
    /// Called at the start of each expression.
    pub(super) fn watch_expression(&mut self, expr: &ast::Expr, hint: Option<TypeId>) {
        if let Some(found) = self.watch_scope(expr.span) {
            found.expression = Some((expr.clone(), hint));
        }
    }

    /// Runs `check` on the statements of a block, whose variables are visible only inside it.
    pub(super) fn in_block<T>(
        &mut self,
        block: &ast::Block,
        check: impl FnOnce(&mut Self) -> T,
    ) -> T {
        self.scoped(|checker| {
            let result = check(checker);
            let cursor = checker.watch.as_ref().map_or(0, |watch| watch.offset);
            if let Some(found) = checker.watch_scope(block.span) {
                found.locals.retain(|local| local.name.span.end < cursor);
            }
            result
        })
    }

    /// Called for each variable that the code declares.
    pub(super) fn watch_declaration(
        &mut self,
        name: &ast::Name,
        ty: Option<TypeId>,
        changeable: bool,
    ) {
        self.note_use(&name.text, name.span, name.span);
        let is_here =
            |watch: &&mut Watch| watch.is_in(name.span) && self.functions.module != PRELUDE;
        if let Some(watch) = self.watch.as_mut().filter(is_here) {
            let name = name.clone();
            watch.found.declared.get_or_insert(Local {
                name,
                ty,
                changeable,
            });
        }
    }

    /// Remembers the current scope, if `span` is the shortest code around the cursor so far. A generic function is
    /// checked with its own type parameters first, so those are kept.
    fn watch_scope(&mut self, span: Span) -> Option<&mut Found> {
        let watch = self.watch.as_mut()?;
        let length = span.end - span.start;
        // The prelude has offsets of its own.
        if !watch.is_in(span) || length >= watch.length || self.functions.module == PRELUDE {
            return None;
        }
        let visible = self.scope.visible.iter().map(|id| &self.scope.locals[id.0]);
        let written = visible.filter(|local| !local.is_hidden());
        let locals = written.map(|local| Local {
            name: ast::Name {
                text: local.name.clone(),
                span: local.span,
            },
            ty: local.ty,
            changeable: local.changeable,
        });
        watch.length = length;
        watch.found = Found {
            locals: locals.collect(),
            declared: watch.found.declared.take(),
            expression: None,
            is_pure: matches!(self.scope.region, Region::Pure | Region::Constant),
            type_arguments: self.names.type_arguments.clone(),
        };
        Some(&mut watch.found)
    }
}

impl<'a> Inspector<'a> {
    pub(crate) fn names(&self) -> &Names<'a> {
        &self.checker.names
    }

    /// The type that an expression has at the cursor.
    pub(crate) fn type_of(&mut self, expr: &ast::Expr, hint: Option<TypeId>) -> Option<TypeId> {
        let checker = &mut self.checker;
        checker.begin_scope(Region::Procedure);
        checker
            .names
            .type_arguments
            .clone_from(&self.found.type_arguments);
        for Local { name, ty, .. } in &self.found.locals {
            let id = checker.scope.push(name.text.clone(), *ty, name.span)?;
            checker.scope.locals[id.0].changeable = true;
        }
        checker.in_module(self.module, |checker| Some(checker.expr(expr, hint)?.ty))
    }

    /// The names of the methods of a type.
    pub(crate) fn methods(&self, ty: TypeId) -> Vec<&'static str> {
        let names = self.names();
        let is_record = matches!(names.types.get(ty), Some(Type::Record { .. }));
        let pack = (is_record && names.packed.of(ty).is_some()).then_some("pack");
        self.checker
            .receiver(ty)
            .method_names()
            .chain(pack)
            .collect()
    }
}
