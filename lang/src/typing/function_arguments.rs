//! Functions that are given to functions.
//!
//! Each set of functions that a function is called with gives a function of its own, as each set of
//! types does: a call of what was given is a call of a known function, and nothing is passed when the
//! program runs.

use pasc_vm::types::TypeId;

use super::call::{Called, Given};
use super::checker::{Checker, all};
use super::instances::is_function;
use super::scope::{Passed, Region};
use crate::diagnostics::{Diagnostic, codes};
use crate::source::Span;
use crate::syntax::ast::{self, TypeForm};
use crate::typed::FunctionId;
use crate::typed::annotated::Signature;

/// A function as an argument names it.
enum Named {
    /// It was given to the function whose body it is.
    Passed(FunctionId),
    /// One of the declared ones.
    Declared(usize),
}

/// The types of a function's parameters and of its value, as they are written.
pub(super) fn parts(ty: &ast::Type) -> (&[ast::Type], Option<&ast::Type>) {
    match (ty.form, ty.arguments.split_last()) {
        (TypeForm::FunctionWithResult, Some((result, parameters))) => (parameters, Some(result)),
        _ => (&ty.arguments, None),
    }
}

/// The type of a parameter in the type of a function, and whether it is written with `var`.
fn without_var(ty: &ast::Type) -> (&ast::Type, bool) {
    match &ty.arguments[..] {
        [inner] if ty.form == TypeForm::Var => (inner, true),
        _ => (ty, false),
    }
}

impl<'a> Checker<'a> {
    /// What the parameters of a declared function ask for that stand for functions.
    pub(super) fn asked(
        &mut self,
        declared: &'a ast::Function,
        types: &[TypeId],
    ) -> Option<Vec<Signature>> {
        self.with_types(declared, types, |checker| {
            let parameters = declared.parameters.iter();
            let functions = parameters.filter(|parameter| is_function(&parameter.ty));
            let asked = functions.map(|parameter| {
                if parameter.changeable {
                    let message = "a parameter that takes a function cannot be `var`";
                    let span = parameter.name.span;
                    checker.report(
                        Diagnostic::new(&codes::NOT_CHANGEABLE, span, message).hint("remove `var`"),
                    );
                }
                let (parameters, result) = parts(&parameter.ty);
                let parameters = parameters
                    .iter()
                    .map(without_var)
                    .map(|(ty, is_var)| Some((checker.names.ty(ty)?, is_var)))
                    .collect();
                let result = result.map(|ty| checker.names.ty(ty));
                Some(Signature {
                    parameters: all(parameters)?,
                    result: match result {
                        Some(ty) => Some(ty?),
                        None => None,
                    },
                })
            });
            let asked = asked.collect();
            all(asked)
        })
    }

    /// Declares the parameters of a function that stand for functions.
    pub(super) fn declare_passed(&mut self, declared: &'a ast::Function, passed: &[FunctionId]) {
        let parameters = declared.parameters.iter();
        let functions = parameters.filter(|parameter| is_function(&parameter.ty));
        for (parameter, function) in functions.zip(passed) {
            let name = parameter.name.clone();
            self.not_passed_too(&name);
            self.scope.passed.push(Passed {
                name,
                function: *function,
                used: false,
            });
        }
    }

    /// Reports a name that stands for a function already.
    pub(super) fn not_passed_too(&mut self, name: &ast::Name) {
        let mut passed = self.scope.passed.iter();
        if let Some(first) = passed.find(|passed| passed.name.text == name.text) {
            let first = first.name.span;
            self.report(crate::resolve::declared_twice(name, first).hint("choose another name"));
        }
    }

    pub(super) fn is_passed(&self, name: &str) -> bool {
        self.scope.passed.iter().any(|it| it.name.text == name)
    }

    /// The function for which a parameter with this name stands.
    pub(super) fn passed(&mut self, name: &str) -> Option<FunctionId> {
        let mut passed = self.scope.passed.iter_mut();
        let found = passed.find(|passed| passed.name.text == name)?;
        found.used = true;
        Some(found.function)
    }

    /// A call of a function that was given; `None` if the expression is none.
    pub(super) fn passed_call(&mut self, value: &ast::Expr) -> Option<Option<Called>> {
        let ast::ExprKind::Call(name, arguments) = &value.kind else {
            return None;
        };
        let function = self.passed(&name.text)?;
        self.note_passed(name);
        let instance = &self.functions.instances[function.0];
        let (signature, acts) = (instance.signature.clone(), instance.acts);
        let Some(signature) = signature else {
            return Some(None);
        };
        let (expected, found) = (signature.parameters.len(), arguments.len());
        if found != expected {
            self.wrong_count(name, expected, found, None);
            self.find_errors(arguments);
            return Some(None);
        }
        let given = arguments.iter().map(|it| Some(Given::Written(it)));
        Some(self.bind_arguments((function, signature, acts), given, name, value.span))
    }

    /// The functions that a call gives.
    pub(super) fn given_functions(
        &mut self,
        declared: &'a ast::Function,
        types: &[TypeId],
        given: &[Option<Given<'_>>],
    ) -> Option<Vec<FunctionId>> {
        let asked = self.asked(declared, types)?;
        let arguments = given.iter().zip(&declared.parameters);
        let functions = arguments.filter(|(_, parameter)| is_function(&parameter.ty));
        let found = functions
            .zip(asked)
            .map(|((argument, _), asked)| match argument {
                Some(Given::Written(argument)) => self.given_function(argument, &asked),
                _ => None,
            })
            .collect();
        all(found)
    }

    fn given_function(&mut self, argument: &ast::Expr, asked: &Signature) -> Option<FunctionId> {
        let span = argument.span;
        let (function, direct) = match self.named_function(argument)? {
            Named::Passed(function) => (function, false),
            Named::Declared(index) => (self.declared_for(index, asked, span)?, true),
        };
        let instance = &self.functions.instances[function.0];
        let (signature, acts) = (instance.signature.clone()?, instance.acts);
        if *asked != signature {
            let (expected, found) = (self.shape(asked), self.shape(&signature));
            let message = format!("expected `{expected}`, found `{found}`");
            return self.reject(Diagnostic::new(&codes::MISMATCH, span, message));
        }
        if acts && direct && self.scope.region == Region::Pure {
            let message = "a `fn` cannot pass on a `proc`";
            return self.reject(
                Diagnostic::new(&codes::NOT_PURE, span, message)
                    .hint("make the calling function a `proc`"),
            );
        }
        Some(function)
    }

    /// The function that an argument names, if it names one.
    fn find_function(&mut self, argument: &ast::Expr) -> Option<Named> {
        let (module, name) = self.function_name(argument)?;
        if matches!(argument.kind, ast::ExprKind::Name(_))
            && let Some(function) = self.passed(&name.text)
        {
            self.note_passed(&name);
            return Some(Named::Passed(function));
        }
        let index = self.names.function(&module, &name.text)?;
        self.note_function(&name, index);
        Some(Named::Declared(index))
    }

    /// An argument as the name of a function, and the module in which it is to be found.
    fn function_name(&self, argument: &ast::Expr) -> Option<(String, ast::Name)> {
        match &argument.kind {
            ast::ExprKind::Name(text) => {
                let (text, span) = (text.clone(), argument.span);
                Some((self.functions.module.clone(), ast::Name { text, span }))
            }
            ast::ExprKind::Field(base, name) => {
                let (_, module) = self.module_before(base)?;
                Some((module.to_string(), name.clone()))
            }
            _ => None,
        }
    }

    /// The function that an argument names; reports it if there is none.
    fn named_function(&mut self, argument: &ast::Expr) -> Option<Named> {
        if let Some(found) = self.find_function(argument) {
            return Some(found);
        }
        let Some((_, name)) = self.function_name(argument) else {
            return self.no_function(argument);
        };
        let is_own = crate::resolve::OWN_FUNCTIONS.contains(&name.text.as_str());
        if self.scope.find(&name.text).is_some() || is_own {
            return self.no_function(argument);
        }
        self.unknown_function(&name);
        None
    }

    fn no_function<T>(&mut self, argument: &ast::Expr) -> Option<T> {
        let message = "expected a function";
        self.reject(
            Diagnostic::new(&codes::MISMATCH, argument.span, message)
                .hint("pass the name of a `fn` or `proc`"),
        )
    }

    /// The declared function for the types that it is asked for.
    fn declared_for(&mut self, index: usize, asked: &Signature, span: Span) -> Option<FunctionId> {
        let declared = self.names.functions[index].declared;
        let caller = self.functions.current;
        let caller = caller.map(|caller| self.functions.instances[caller.0].declared);
        if caller != Some(index) {
            self.functions.used.insert(index);
        }
        if declared.parameters.iter().any(|it| is_function(&it.ty)) {
            let message = format!(
                "`{}` cannot be passed, because it takes a function itself",
                declared.name.text
            );
            return self.reject(
                Diagnostic::new(&codes::MISMATCH, span, message)
                    .hint("pass a function that calls it"),
            );
        }
        let parameters = &declared.type_parameters;
        let mut chosen = vec![None; parameters.len()];
        for (parameter, (ty, _)) in declared.parameters.iter().zip(&asked.parameters) {
            self.unify(&parameter.ty, *ty, parameters, &mut chosen);
        }
        if let (Some(result), Some(ty)) = (&declared.result, asked.result) {
            self.unify(result, ty, parameters, &mut chosen);
        }
        let name = ast::Name {
            text: declared.name.text.clone(),
            span,
        };
        let types = self.bounded_types(parameters, chosen, &name)?;
        self.instance(index, types, Vec::new(), span)
    }

    /// What the parameters that stand for types are, as far as the functions that are given say it.
    pub(super) fn unify_functions(
        &mut self,
        declared: &'a ast::Function,
        given: &[Option<Given<'_>>],
        chosen: &mut [Option<TypeId>],
    ) {
        let parameters = &declared.type_parameters;
        for (argument, parameter) in given.iter().zip(&declared.parameters) {
            if let Some(Given::Written(argument)) = argument
                && is_function(&parameter.ty)
            {
                self.unify_function(&parameter.ty, argument, parameters, chosen);
            }
        }
    }

    /// The same for one argument, whose parameter has the type `written`.
    pub(super) fn unify_function(
        &mut self,
        written: &ast::Type,
        argument: &ast::Expr,
        parameters: &[ast::TypeParameter],
        chosen: &mut [Option<TypeId>],
    ) {
        let Some(signature) = self.known_signature(argument) else {
            return;
        };
        let (asked, result) = parts(written);
        for (asked, (ty, _)) in asked.iter().zip(signature.parameters) {
            self.unify(without_var(asked).0, ty, parameters, chosen);
        }
        if let (Some(asked), Some(ty)) = (result, signature.result) {
            self.unify(asked, ty, parameters, chosen);
        }
    }

    /// The signature of a function that has one alone.
    fn known_signature(&mut self, argument: &ast::Expr) -> Option<Signature> {
        let index = match self.find_function(argument)? {
            Named::Passed(function) => {
                return self.functions.instances[function.0].signature.clone();
            }
            Named::Declared(index) => index,
        };
        let declared = self.names.functions[index].declared;
        let plain = declared.type_parameters.is_empty()
            && !declared.parameters.iter().any(|it| is_function(&it.ty));
        let id = plain.then(|| self.instance(index, Vec::new(), Vec::new(), argument.span))??;
        self.functions.instances[id.0].signature.clone()
    }

    /// A signature as the type of a function.
    fn shape(&self, signature: &Signature) -> String {
        let parameters = signature.parameters.iter();
        let parameters: Vec<String> = parameters
            .map(|(ty, changeable)| match changeable {
                true => format!("var {}", self.type_name(*ty)),
                false => self.type_name(*ty),
            })
            .collect();
        let result = signature.result.map(|ty| self.type_name(ty));
        let result = result.map_or(String::new(), |ty| format!(" -> {ty}"));
        format!("fn({}){result}", parameters.join(", "))
    }
}
