//! Calls of declared functions: arguments, the types that a generic function stands for, and the
//! places that it may change.

use pasc_vm::types::{Type, TypeId};

use super::checker::Checker;
use super::instances::is_function;
use super::place::Change;
use super::scope::Region;
use super::sketch::Sketch;
use crate::diagnostics::{Diagnostic, codes};
use crate::resolve::{DECIMAL, PRELUDE};
use crate::source::Span;
use crate::syntax::ast;
use crate::typed::annotated::Target;
use crate::typed::*;

/// A call that was checked.
#[derive(Debug)]
pub(super) struct Called {
    pub(super) function: FunctionId,
    pub(super) arguments: Vec<Argument>,
    pub(super) result: Option<TypeId>,
    /// It may do more than compute a value.
    pub(super) acts: bool,
}

impl Called {
    /// The call as a statement, which drops its value.
    pub(super) fn statement(self) -> StatementKind {
        StatementKind::Call(self.function, self.arguments)
    }
}

/// What a call gives, checked or not.
pub(super) enum Given<'e> {
    Written(&'e ast::Expr),
    Value(Expr),
    Place(Place),
}

impl<'a> Checker<'a> {
    /// The call of a declared function; `None` if the expression is none.
    pub(super) fn user_call(
        &mut self,
        value: &ast::Expr,
        hint: Option<TypeId>,
    ) -> Option<Option<Called>> {
        if let Some(called) = self.passed_call(value) {
            return Some(called);
        }
        let (index, name, arguments) = match &value.kind {
            ast::ExprKind::Call(name, arguments) => {
                let index = self.names.function(&self.functions.module, &name.text)?;
                (index, name, arguments)
            }
            ast::ExprKind::Method(base, name, arguments) => {
                (self.module_function(base, name)?, name, arguments)
            }
            _ => return None,
        };
        self.note_function(name, index);
        let given = arguments.iter().map(Given::Written).collect();
        let called = self.called(index, name, given, hint, value.span);
        if let Some(called) = &called
            && self.names.function(DECIMAL, "of") == Some(index)
            && let [Argument::Value(units), _] = &called.arguments[..]
        {
            self.note_conversion(units, Target::Decimal);
        }
        Some(called)
    }

    /// The function `module.name`, if the base is the name of a module.
    pub(super) fn module_function(&self, base: &ast::Expr, name: &ast::Name) -> Option<usize> {
        let (prefix, module) = self.module_before(base)?;
        let is_method = |ty| self.receiver(ty).method(&name.text).is_some();
        self.names
            .function(module, &name.text)
            .filter(|_| !self.own_value_wins(prefix, module, name, is_method))
    }

    /// A call whose value is used; `None` if the expression calls no declared function.
    pub(super) fn user_value(
        &mut self,
        value: &ast::Expr,
        hint: Option<TypeId>,
    ) -> Option<Option<Expr>> {
        let called = self.user_call(value, hint)?;
        Some(called.and_then(|called| self.value_of(called, value.span)))
    }

    fn value_of(&mut self, called: Called, span: Span) -> Option<Expr> {
        let Some(ty) = called.result else {
            let message = "this function does not return a value";
            return self.reject(
                Diagnostic::new(&codes::NO_VALUE, span, message)
                    .hint("call it in a separate statement"),
            );
        };
        let kind = ExprKind::Call(called.function, called.arguments);
        self.value_with_entries(Expr::new(kind, ty, span))
    }

    /// A method that is a function of the prelude.
    pub(super) fn prelude(
        &mut self,
        function: &str,
        given: Vec<Given<'_>>,
        name: &ast::Name,
        hint: Option<TypeId>,
        span: Span,
    ) -> Option<Called> {
        let index = self.names.function(PRELUDE, function)?;
        self.called(index, name, given, hint, span)
    }

    /// As [`Checker::prelude`], for its value.
    pub(super) fn prelude_value(
        &mut self,
        function: &str,
        given: Vec<Given<'_>>,
        name: &ast::Name,
        hint: Option<TypeId>,
        span: Span,
    ) -> Option<Expr> {
        let called = self.prelude(function, given, name, hint, span)?;
        self.value_of(called, span)
    }

    /// A call that the compiler adds, of a function of the prelude or of a standard module.
    fn library_call(
        &mut self,
        module: &str,
        function: &str,
        given: Vec<Given<'_>>,
        span: Span,
    ) -> Option<Called> {
        let name = ast::Name {
            text: function.to_owned(),
            span,
        };
        self.called(
            self.names.function(module, function)?,
            &name,
            given,
            None,
            span,
        )
    }

    pub(super) fn library_value(
        &mut self,
        module: &str,
        function: &str,
        given: Vec<Given<'_>>,
        span: Span,
    ) -> Option<Expr> {
        let called = self.library_call(module, function, given, span)?;
        self.value_of(called, span)
    }

    /// The call that stands for `place += value` or its like.
    pub(super) fn updating_call(
        &mut self,
        module: &str,
        function: &str,
        place: Place,
        value: Expr,
        span: Span,
    ) -> Option<StatementKind> {
        let local = match place.root {
            Root::Local(local) => Some((local, self.scope.locals[local.0].used)),
            Root::State(_) => None,
        };
        let called = self.library_call(
            module,
            function,
            vec![Given::Place(place), Given::Value(value)],
            span,
        )?;
        // As with other operators: what is only added to is not used.
        if let Some((local, used)) = local {
            self.scope.locals[local.0].used = used;
        }
        self.forget_places(&called);
        Some(called.statement())
    }

    fn called(
        &mut self,
        index: usize,
        name: &ast::Name,
        given: Vec<Given<'_>>,
        hint: Option<TypeId>,
        span: Span,
    ) -> Option<Called> {
        let declared = self.names.functions[index].declared;
        let is_method = self.names.functions[index].module == PRELUDE;
        let (expected, found) = (declared.parameters.len(), given.len());
        if found != expected {
            // The first argument of a method is what it is called on.
            let less = usize::from(is_method);
            let names = Vec::from_iter(
                declared.parameters[less..]
                    .iter()
                    .map(|it| it.name.text.as_str()),
            );
            let mut error = count_error(name, expected - less, found.saturating_sub(less))
                .hint(format!("call it as `{}({})`", name.text, names.join(", ")));
            if !is_method {
                error = error.label(declared.name.span, "declared here");
            }
            return self.reject(error);
        }
        if declared.is_proc && self.scope.region == Region::Pure {
            let message = format!("a `fn` cannot call `{}`, which is a `proc`", name.text);
            return self.reject(
                Diagnostic::new(&codes::NOT_PURE, name.span, message)
                    .hint("make the calling function a `proc`"),
            );
        }
        let mut given: Vec<Option<Given>> = given.into_iter().map(Some).collect();
        let types = if declared.type_parameters.is_empty() {
            Vec::new()
        } else {
            self.chosen_types(declared, &mut given, hint, name)?
        };
        let passed = self.given_functions(declared, &types, &given);
        let instance = passed.and_then(|passed| self.instance(index, types, passed, name.span));
        let values = given.into_iter().zip(&declared.parameters);
        let values = values.filter(|(_, parameter)| !is_function(&parameter.ty));
        let given = values.map(|(given, _)| given);
        let known = instance.map(|id| (id, &self.functions.instances[id.0]));
        let known = known.and_then(|(id, instance)| {
            let signature = instance.signature.clone()?;
            Some((id, signature, instance.acts))
        });
        let Some(known) = known else {
            for argument in given.flatten() {
                if let Given::Written(argument) = argument {
                    self.expr(argument, None);
                }
            }
            return None;
        };
        self.bind_arguments(known, given, name, span)
    }

    /// Checks the arguments for a function, which comes with its signature and with whether it has effects.
    pub(super) fn bind_arguments<'g>(
        &mut self,
        (function, signature, acts): (FunctionId, annotated::Signature, bool),
        given: impl Iterator<Item = Option<Given<'g>>>,
        name: &ast::Name,
        span: Span,
    ) -> Option<Called> {
        let mut arguments = Vec::new();
        let mut changed: Vec<(Root, Span)> = Vec::new();
        let mut complete = true;
        for (argument, (ty, changeable)) in given.zip(&signature.parameters) {
            let argument = match argument {
                Some(argument) if *changeable => {
                    self.place_argument(argument, *ty, &name.text, &mut changed)
                }
                Some(Given::Written(argument)) => self.expr_of(argument, *ty).map(Argument::Value),
                Some(Given::Value(value)) => self.fits(value, *ty).map(Argument::Value),
                Some(Given::Place(_)) | None => None,
            };
            match argument {
                Some(argument) => arguments.push(argument),
                None => complete = false,
            }
        }
        for (root, _) in &changed {
            self.scope.unstable.push(*root);
        }
        self.note_call(function, changed, span);
        complete.then_some(Called {
            function,
            arguments,
            result: signature.result,
            acts,
        })
    }

    pub(super) fn wrong_count(
        &mut self,
        name: &ast::Name,
        expected: usize,
        found: usize,
        declared: Option<Span>,
    ) {
        let mut diagnostic = count_error(name, expected, found);
        if let Some(declared) = declared {
            diagnostic = diagnostic.label(declared, "declared here");
        }
        self.report(diagnostic);
    }

    /// A value that was checked already, if it has this type.
    fn fits(&mut self, value: Expr, ty: TypeId) -> Option<Expr> {
        if value.ty == ty {
            return Some(value);
        }
        self.has_type(ty, &value, value.span).and(None)
    }

    /// The types for which a generic function is called: those of its arguments, or else of the
    /// type that is asked for, or else of its literals. Other arguments are checked on the way.
    fn chosen_types(
        &mut self,
        declared: &'a ast::Function,
        given: &mut [Option<Given<'_>>],
        hint: Option<TypeId>,
        name: &ast::Name,
    ) -> Option<Vec<TypeId>> {
        let parameters = &declared.type_parameters;
        let mut chosen: Vec<Option<TypeId>> = vec![None; parameters.len()];
        let mut complete = true;
        for (argument, parameter) in given.iter_mut().zip(&declared.parameters) {
            let asks = mentions(&parameter.ty, parameters) && !is_function(&parameter.ty);
            let waits = matches!(argument, Some(Given::Written(it)) if self.is_flexible(it));
            let Some(taken) = argument.take_if(|_| asks && (parameter.changeable || !waits)) else {
                continue;
            };
            let checked = match taken {
                Given::Written(expr) if parameter.changeable => {
                    let change = Change::Argument(&name.text);
                    self.place(expr, change).map(Given::Place)
                }
                Given::Written(expr) => self.expr(expr, None).map(Given::Value),
                other => Some(other),
            };
            let ty = match &checked {
                Some(Given::Value(value)) => Some(value.ty),
                Some(Given::Place(place)) => Some(place.ty),
                _ => None,
            };
            if let Some(ty) = ty {
                self.unify(&parameter.ty, ty, parameters, &mut chosen);
            }
            complete &= checked.is_some();
            *argument = checked;
        }
        self.unify_functions(declared, given, &mut chosen);
        if let (Some(result), Some(hint)) = (&declared.result, hint) {
            self.unify(result, hint, parameters, &mut chosen);
        }
        if !complete {
            return None;
        }
        let mut sketches: Vec<Sketch> = chosen.iter().map(|ty| Sketch::from(*ty)).collect();
        let mut failed = Vec::new();
        for (argument, parameter) in given.iter().zip(&declared.parameters) {
            if let Some(Given::Written(argument)) = argument
                && chosen.contains(&None)
                && !is_function(&parameter.ty)
                && mentions(&parameter.ty, parameters)
            {
                let sketch = self.sketch(argument);
                failed.extend(sketch.has_failed().then_some(*argument));
                self.learn(&parameter.ty, &sketch, parameters, &mut sketches);
            }
        }
        let chosen: Vec<_> = sketches
            .iter()
            .map(|it| self.defaulted(it, name.span))
            .collect();
        if chosen.contains(&None) && !failed.is_empty() {
            self.find_errors(failed);
            return None;
        }
        self.bounded_types(parameters, chosen, name)
    }

    /// The types that were chosen, if there is one for each parameter, which has what it asks for.
    pub(super) fn bounded_types(
        &mut self,
        parameters: &[ast::TypeParameter],
        chosen: Vec<Option<TypeId>>,
        name: &ast::Name,
    ) -> Option<Vec<TypeId>> {
        let mut types = Vec::new();
        for (parameter, chosen) in parameters.iter().zip(chosen) {
            let Some(ty) = chosen else {
                let parameter = &parameter.name.text;
                let message = format!("cannot tell which type `{parameter}` is in this call");
                return self.reject(
                    Diagnostic::new(&codes::UNTYPED_BRACES, name.span, message)
                        .hint("store the result or an argument in a variable with a type, such as `let ids: list<int> = …`"),
                );
            };
            let bound = |bound: &str| parameter.bounds.iter().any(|it| it.text == bound);
            let lacks = if bound("ord") && !self.types().is_ordered(ty) {
                Some("ordered")
            } else if bound("eq") && self.functions.without_equality.contains(&ty) {
                Some("compared with `==`")
            } else {
                None
            };
            if let Some(lacks) = lacks {
                let found = self.type_name(ty);
                let message = format!(
                    "`{}` needs a type that can be {lacks}, and `{found}` cannot",
                    name.text
                );
                return self.reject(Diagnostic::new(&codes::BAD_KEY, name.span, message));
            }
            types.push(ty);
        }
        Some(types)
    }

    /// Finds out what type parameters stand for, from a type as it is written and the type that is
    /// there. Where they do not fit the arguments are compared later.
    pub(super) fn unify(
        &mut self,
        written: &ast::Type,
        found: TypeId,
        parameters: &[ast::TypeParameter],
        chosen: &mut [Option<TypeId>],
    ) {
        let name = written.name.text.as_str();
        if let Some(index) = parameters.iter().position(|it| it.name.text == name) {
            chosen[index].get_or_insert(found);
            return;
        }
        let parts: Vec<TypeId> = match (self.types().get(found), written.form, name) {
            (Some(&Type::List { element }), _, "list") => vec![element],
            (Some(&Type::Set { element }), _, "set")
            | (Some(&Type::OrderedSet { element }), _, "ordered_set") => vec![element],
            (Some(&Type::Option { value }), _, "option") => vec![value],
            (Some(&Type::Map { key, value }), _, "map")
            | (Some(&Type::OrderedMap { key, value }), _, "ordered_map") => vec![key, value],
            (Some(Type::Tuple { elements }), ast::TypeForm::Tuple, _) => elements.clone(),
            (Some(Type::Record { .. }), ast::TypeForm::Named, _) => {
                self.names.arguments_of(found).to_vec()
            }
            _ => return,
        };
        for (written, found) in written.arguments.iter().zip(parts) {
            self.unify(written, found, parameters, chosen);
        }
    }

    /// A place that the function may change.
    fn place_argument(
        &mut self,
        argument: Given<'_>,
        ty: TypeId,
        name: &str,
        changed: &mut Vec<(Root, Span)>,
    ) -> Option<Argument> {
        let place = match argument {
            Given::Written(argument) => self.place(argument, Change::Argument(name))?,
            Given::Place(place) => place,
            Given::Value(_) => return None,
        };
        if place.ty != ty {
            return self.reject(self.mismatch(ty, place.ty, place.span));
        }
        if let Some((_, first)) = changed.iter().find(|(root, _)| *root == place.root) {
            let message = "this call changes the same variable through two arguments";
            return self.reject(
                Diagnostic::new(&codes::CHANGED_TWICE, place.span, message)
                    .label(*first, "also passed here")
                    .hint("pass a copy of the variable as one of the two arguments"),
            );
        }
        if let Root::Local(local) = place.root {
            self.scope.locals[local.0].used = true;
        }
        changed.push((place.root, place.span));
        Some(Argument::Place(place))
    }

    /// Whether a call may do more than compute a value.
    pub(super) fn has_effects(&self, called: &Called) -> bool {
        let mut arguments = called.arguments.iter();
        called.acts || arguments.any(|argument| matches!(argument, Argument::Place(_)))
    }

    /// The call is all that its statement does, so nothing else in the statement sees the changes.
    pub(super) fn forget_places(&mut self, called: &Called) {
        if self.scope.values > 0 {
            return;
        }
        for argument in &called.arguments {
            if let Argument::Place(place) = argument {
                let unstable = &mut self.scope.unstable;
                if let Some(last) = unstable.iter().rposition(|root| *root == place.root) {
                    unstable.remove(last);
                }
            }
        }
    }

    /// The arguments, if there are as many as asked for.
    pub(super) fn arguments<'e, const N: usize>(
        &mut self,
        name: &ast::Name,
        arguments: &'e [ast::Expr],
    ) -> Option<[&'e ast::Expr; N]> {
        let found = arguments.len();
        let result = arguments.iter().collect::<Vec<_>>().try_into().ok();
        if result.is_none() {
            self.wrong_count(name, N, found, None);
        }
        result
    }
}

/// The error for a call with the wrong number of arguments.
pub(super) fn count_error(name: &ast::Name, expected: usize, found: usize) -> Diagnostic {
    let plural = if expected == 1 {
        "argument"
    } else {
        "arguments"
    };
    let message = format!("`{}` takes {expected} {plural}, not {found}", name.text);
    Diagnostic::new(&codes::WRONG_COUNT, name.span, message)
}

/// Whether a type as it is written depends on one of these parameters.
pub(super) fn mentions(written: &ast::Type, parameters: &[ast::TypeParameter]) -> bool {
    let name = &written.name.text;
    let mut arguments = written.arguments.iter();
    parameters
        .iter()
        .any(|parameter| parameter.name.text == *name)
        || arguments.any(|argument| mentions(argument, parameters))
}
