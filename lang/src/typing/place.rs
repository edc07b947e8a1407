//! Places: the variables and parts of variables that code may change.

use pasc_vm::types::TypeId;

use super::checker::Checker;
use super::scope::CallSite;
use super::sketch::Sketch;
use crate::diagnostics::{Diagnostic, Hint, codes};
use crate::source::Span;
use crate::syntax::ast;
use crate::typed::alias::{Alias, Step};
use crate::typed::annotated::Content;
use crate::typed::*;

/// What changes a place, for the message if it is none.
#[derive(Clone, Copy)]
pub(super) enum Change<'n> {
    Assignment,
    /// The method with this name.
    Method(&'n str),
    /// The function with this name, one of whose arguments it is.
    Argument(&'n str),
}

impl Checker<'_> {
    /// A variable that may be changed here, or a part of one.
    pub(super) fn place(&mut self, expr: &ast::Expr, change: Change<'_>) -> Option<Place> {
        match &expr.kind {
            ast::ExprKind::Name(name) => self.root(name, expr.span),
            ast::ExprKind::Field(base, name) => {
                if let Some(member) = self.member(base, name) {
                    return self.root(&member, expr.span);
                }
                self.check_member(base, name)?;
                let mut place = self.place(base, change)?;
                let (index, ty) = self.field_of(place.ty, name)?;
                place.path.push(PathStep::Field {
                    record: place.ty,
                    index,
                });
                Some(self.extended(place, ty, expr.span))
            }
            ast::ExprKind::Index(base, index) => {
                let mut place = self.place(base, change)?;
                let (key, ty) = self.indexed(place.ty, base.span)?;
                let key = self.expr_of(index, key)?;
                let container = place.ty;
                place.path.push(PathStep::Index { container, key });
                Some(self.extended(place, ty, expr.span))
            }
            ast::ExprKind::Method(base, name, arguments) if self.is_entry(base, name) => {
                self.entry(base, name, arguments, expr.span)
            }
            ast::ExprKind::Error => None,
            _ => {
                let mut hint = "store the value in a `var` first";
                let message = match change {
                    Change::Assignment if matches!(expr.kind, ast::ExprKind::Tuple(_)) => {
                        hint = "assign the variables one by one";
                        "cannot assign to a tuple of variables".to_string()
                    }
                    Change::Assignment => {
                        hint = "assign to a variable, or to one of its fields or elements";
                        "cannot assign to this expression".to_string()
                    }
                    Change::Method(name) => {
                        format!("`{name}` changes its collection, so call it on a variable")
                    }
                    Change::Argument(name) => {
                        format!("`{name}` modifies its argument, so pass a variable")
                    }
                };
                let code = &codes::NOT_A_PLACE;
                let hint = self.use_entry(expr).unwrap_or_else(|| hint.into());
                self.reject(Diagnostic::new(code, expr.span, message).advise(hint))
            }
        }
    }

    /// The hint for changing the result of a map's `get_or`.
    fn use_entry(&mut self, expr: &ast::Expr) -> Option<Hint> {
        let ast::ExprKind::Method(base, name, _) = &expr.kind else {
            return None;
        };
        if name.text != "get_or" {
            return None;
        }
        let Sketch::Known(ty) = self.sketch(base) else {
            return None;
        };
        self.receiver(ty).method("contains_key")?;
        let hint = "`get_or` returns a copy; to change the map, use `.entry(key, default)`";
        Some(Hint::replacing(hint, name.span, "entry"))
    }

    /// Whether a value is a variable that may be changed, or a part of one.
    pub(super) fn is_changeable(&self, value: &Expr) -> bool {
        match &value.kind {
            ExprKind::State(_) => true,
            ExprKind::Local(local) => self.scope.locals[local.0].changeable,
            ExprKind::Field(base, _) | ExprKind::Index(base, _) => self.is_changeable(base),
            _ => false,
        }
    }

    /// The hint for a parameter or variable that holds a copy of something that could be changed itself.
    fn change_the_original(&self, declared: Span) -> Option<String> {
        let local = self
            .scope
            .locals
            .iter()
            .find(|local| local.span == declared)?;
        let name = &local.name;
        if let Content::Part(original) = local.content {
            let original = self.source.slice(original).replace(".get_or(", ".entry(");
            return Some(format!(
                "`{name}` is a copy, so change `{original}` itself; to change only the copy, write `var {name} = ….copy()`"
            ));
        }
        let function = self.functions.instances[self.functions.current?.0].declared;
        let mut parameters = self.names.functions[function].declared.parameters.iter();
        let ty = self.source.slice(
            parameters
                .find(|parameter| parameter.name.span == declared)?
                .ty
                .span,
        );
        Some(format!(
            "to change the caller's value, declare the parameter as `var {name}: {ty}`; a copy in a `var` leaves that value as it is"
        ))
    }

    /// A place that got a further step, with the type and span that it has now.
    pub(super) fn extended(&mut self, place: Place, ty: TypeId, span: Span) -> Place {
        if let Some(&alias) = self.scope.alias_uses.get(&place.span) {
            self.scope.alias_uses.insert(span, alias);
        }
        Place { ty, span, ..place }
    }

    fn root(&mut self, name: &str, span: Span) -> Option<Place> {
        self.note_value(name, span);
        let (root, ty) = if let Some(local) = self.scope.find(name) {
            let known = &mut self.scope.locals[local.0];
            if known.alias.is_some() {
                known.used = true;
                return Some(self.use_alias(local, span)?.place(span));
            }
            if !known.changeable {
                // One diagnostic about the name is enough.
                known.used = true;
                let declared = known.span;
                let message = format!("`{name}` cannot be changed");
                return self.unchangeable(message, declared, span);
            }
            (Root::Local(local), known.ty?)
        } else if let Some((index, row)) = self.state_named(name) {
            let ty = row.ty;
            if !self.may_act(span, "change the state") {
                return None;
            }
            self.scope.effects.acts = true;
            self.scope.effects.writes.insert(StateId(index));
            (Root::State(StateId(index)), ty?)
        } else if self.param_named(name).is_some() || crate::resolve::OWN_NAMES.contains(&name) {
            let message = format!("`{name}` cannot be changed");
            return self.reject(Diagnostic::new(&codes::NOT_CHANGEABLE, span, message));
        } else if let Some(index) = self.constant_named(name) {
            self.functions.used_constants.insert(index);
            let declared = self.names.constants[index].declared.name.span;
            return self.unchangeable(
                format!("`{name}` is a constant and cannot be changed"),
                declared,
                span,
            );
        } else {
            return self.unknown_name(name, span);
        };
        Some(Place {
            root,
            path: Vec::new(),
            ty,
            span,
        })
    }

    /// What keeps the value that it got where it was declared.
    fn unchangeable<T>(&mut self, message: String, declared: Span, span: Span) -> Option<T> {
        let line = self.source.text[..declared.start as usize]
            .rsplit(['\n', '{', ';'])
            .next()
            .unwrap_or("")
            .trim();
        let name = self.source.slice(declared);
        let rest = self.source.text[declared.end as usize..]
            .split(['\n', '{'])
            .next()
            .unwrap_or("");
        let is_last_name = (line == "for" || line.starts_with("for ") && line.ends_with(','))
            && rest.starts_with(" in ");
        let is_element = is_last_name && !rest.contains("..");
        let hint = match line {
            _ if let Some(hint) = self.change_the_original(declared) => hint.into(),
            "let" => {
                let end = self.source.text[..declared.start as usize].trim_end().len();
                let keyword = Span::new(end - line.len(), end);
                Hint::replacing("declare it with `var` instead of `let`", keyword, "var")
            }
            _ if is_element && rest.contains(".values()") => format!("to change the values of a map, loop over the map itself: `for _, var {name} in …`").into(),
            _ if is_element => format!(
                "to change the elements of a list or the values of a map, write `var {name}` in the loop's header"
            ).into(),
            _ => "copy the value into a variable declared with `var`, and change that variable".into(),
        };
        self.reject(
            Diagnostic::new(&codes::NOT_CHANGEABLE, span, message)
                .label(declared, "declared here")
                .advise(hint),
        )
    }

    /// What patterns look at, if they change parts of it. Keys on the way to it, and what is no variable, are computed
    /// `before`.
    pub(super) fn changeable_subject(
        &mut self,
        subject: &ast::Expr,
        before: &mut Vec<(LocalId, Expr)>,
    ) -> Option<Alias> {
        if !self.is_variable(subject) {
            let value = self.expr(subject, None)?;
            let ty = value.ty;
            let local = self.declare_hidden("subject", ty, subject.span)?;
            self.scope.locals[local.0].changeable = true;
            before.push((local, value));
            return Some(Alias {
                root: Root::Local(local),
                path: Vec::new(),
                variants: Vec::new(),
                ty,
            });
        }
        let place = self.place(subject, Change::Assignment)?;
        self.fixed_place(place, before)
    }

    /// A place that can be read and changed several times, because its keys are computed `before`.
    pub(super) fn fixed_place(
        &mut self,
        mut place: Place,
        before: &mut Vec<(LocalId, Expr)>,
    ) -> Option<Alias> {
        self.note_read(place.root);
        for statement in self.add_missing_keys(Vec::new(), vec![&mut place])? {
            if let StatementKind::Let { local, value } = statement.kind {
                before.push((local, value));
                continue;
            }
            // Only variables come before a pattern, so one of them adds the key.
            self.scope.unstable.push(place.root);
            let value = self
                .number(0, place.span)
                .after(vec![statement], place.span);
            before.push((self.declare_hidden("entry", value.ty, place.span)?, value));
        }
        let mut path = Vec::new();
        for step in place.path {
            path.push(match step {
                PathStep::Field { record, index } => Step::Field { record, index },
                PathStep::Index { container, key } => {
                    let ty = key.ty;
                    let local = self.declare_hidden("key", ty, key.span)?;
                    before.push((local, key));
                    let key = (local, ty);
                    Step::Index { container, key }
                }
            });
        }
        let (root, ty) = (place.root, place.ty);
        let outer = self.scope.alias_uses.get(&place.span);
        let outer = outer.and_then(|it| self.scope.locals[it.0].alias.as_ref());
        let variants = outer.map_or(Vec::new(), |it| it.alias.variants.clone());
        Some(Alias {
            root,
            path,
            variants,
            ty,
        })
    }

    pub(super) fn note_read(&mut self, root: Root) {
        match root {
            Root::Local(local) => self.scope.locals[local.0].used = true,
            Root::State(_) => self.scope.effects.reads = true,
        }
    }

    /// Notes a call, which may change these roots.
    pub(super) fn note_call(&mut self, callee: FunctionId, changed: Vec<(Root, Span)>, span: Span) {
        self.scope.calls.push(CallSite {
            callee,
            span,
            region: self.scope.region,
            caller: self.functions.current,
            changed,
        });
    }

    /// Notes a use of a `var` name from a pattern, and returns what it is short for.
    pub(super) fn use_alias(&mut self, local: LocalId, span: Span) -> Option<Alias> {
        self.scope.alias_uses.insert(span, local);
        Some(self.scope.locals[local.0].alias.as_ref()?.alias.clone())
    }

    /// Whether the expression is written like a variable or a part of one.
    pub(super) fn is_variable(&self, expr: &ast::Expr) -> bool {
        match &expr.kind {
            ast::ExprKind::Name(_) => true,
            ast::ExprKind::Field(base, _) | ast::ExprKind::Index(base, _) => self.is_variable(base),
            ast::ExprKind::Method(base, name, _) => self.is_entry(base, name),
            _ => false,
        }
    }
}
