//! Functions: their bodies, calls, and what they may do.
//!
//! Each set of types for which a generic function is called gives a function of its own. Bodies are
//! checked after everything that calls them; only then is known what a `proc` may do, so calls are
//! judged last.

use pasc_vm::types::{Field, Type, TypeId};

use super::checker::{Checker, all};
use super::instances::is_function;
use super::scope::Region;
use crate::diagnostics::{Diagnostic, codes};
use crate::resolve::{FunctionName, PRELUDE};
use crate::source::Span;
use crate::syntax::ast;
use crate::typed::annotated::{Instance, Signature};
use crate::typed::*;

impl<'a> Checker<'a> {
    /// Checks the bodies of all functions, and infers their effects.
    pub(super) fn functions(&mut self) -> Option<Vec<Function>> {
        for index in 0..self.names.functions.len() {
            let FunctionName { declared, module } = self.names.functions[index];
            let takes_function = declared.parameters.iter().any(|it| is_function(&it.ty));
            let is_generic = takes_function || !declared.type_parameters.is_empty();
            if !self.names.module(module).is_checked_whole() {
                continue;
            }
            if is_generic {
                self.check_generic(index, declared);
            } else {
                self.instance(index, Vec::new(), Vec::new(), declared.name.span);
            }
        }
        let mut functions = Vec::new();
        // Bodies may ask for more functions.
        while functions.len() < self.functions.instances.len() {
            functions.push(self.function(FunctionId(functions.len())));
        }
        for call in &self.functions.calls {
            let callee = &self.functions.instances[call.callee.0];
            let caller = call
                .caller
                .map(|caller| self.functions.instances[caller.0].declared);
            if caller != Some(callee.declared) {
                self.functions.used.insert(callee.declared);
            }
        }
        let mut functions = all(functions)?;
        self.settle_effects(&mut functions);
        Some(functions)
    }

    /// Checks a generic function once for types of which nothing is known but what it asks for. What it
    /// calls is not kept.
    fn check_generic(&mut self, index: usize, declared: &'a ast::Function) {
        let basic = self.names.basic;
        let mut types = Vec::new();
        for parameter in &declared.type_parameters {
            let has_bound = |name: &str| parameter.bounds.iter().any(|bound| bound.text == name);
            let (ordered, equal) = (has_bound("ord"), has_bound("eq"));
            if let Some(bound) = parameter
                .bounds
                .iter()
                .find(|it| it.text != "ord" && it.text != "eq")
            {
                let message = format!("there is no bound `{}`", bound.text);
                self.report(
                    Diagnostic::new(&codes::UNKNOWN_TYPE, bound.span, message)
                        .hint("use `eq` to allow `==`, or `ord` to allow `<` and map keys"),
                );
            }

            let (key, value) = (basic.int, basic.int);
            let inside = if ordered {
                Some(basic.int)
            } else {
                self.names
                    .intern(Type::Map { key, value }, parameter.name.span)
            };
            let Some(inside) = inside else { return };
            let field = Field {
                name: "what it is".to_string(),
                ty: inside,
            };
            let ty = Type::Record {
                name: parameter.name.text.clone(),
                fields: vec![field],
            };
            let Some(ty) = self.names.intern(ty, parameter.name.span) else {
                return;
            };
            if !ordered && !equal {
                self.functions.without_equality.push(ty);
            }
            types.push(ty);
        }
        let (instances, calls) = (self.functions.instances.len(), self.functions.calls.len());
        let (known, bodies) = (self.functions.known.clone(), self.bodies.len());
        if let Some(asked) = self.asked(declared, &types) {
            let passed = asked
                .into_iter()
                .map(|asked| self.stub(index, asked))
                .collect();
            if let Some(id) = self.instance(index, types, passed, declared.name.span) {
                self.function(id);
            }
        }
        for call in &self.functions.calls[calls..] {
            let callee = self.functions.instances[call.callee.0].declared;
            if callee != index {
                self.functions.used.insert(callee);
            }
        }
        for body in &mut self.bodies[bodies..] {
            body.trial_instances = Some(self.functions.instances.clone());
        }
        self.functions.instances.truncate(instances);
        self.functions.calls.truncate(calls);
        self.functions.known = known;
        self.functions.without_equality.clear();
    }

    /// A function of which nothing is known but what is asked of it, for a check of the function
    /// with this number.
    fn stub(&mut self, index: usize, signature: Signature) -> FunctionId {
        self.functions.instances.push(Instance {
            declared: index,
            types: Vec::new(),
            passed: Vec::new(),
            // Without a value it can only be there for its effects.
            acts: signature.result.is_none(),
            signature: Some(signature),
        });
        FunctionId(self.functions.instances.len() - 1)
    }

    /// The function with this number for these types and with these functions.
    pub(super) fn instance(
        &mut self,
        index: usize,
        types: Vec<TypeId>,
        passed: Vec<FunctionId>,
        span: Span,
    ) -> Option<FunctionId> {
        let key = (index, types, passed);
        if let Some(known) = self.functions.known.get(&key) {
            return Some(*known);
        }
        let id = FunctionId(self.functions.instances.len());
        if id.0 >= MAX_FUNCTIONS {
            let message = format!(
                "the program has more than {MAX_FUNCTIONS} functions, counting one for each combination of types"
            );
            return self.reject(Diagnostic::new(
                &codes::TOO_MANY_DECLARATIONS,
                span,
                message,
            ));
        }
        let declared = self.names.functions[index].declared;
        let signature = self.with_types(declared, &key.1, |checker| checker.signature(declared));
        let mut given = key.2.iter();
        let acts = given.any(|id| self.functions.instances[id.0].acts);
        self.functions.instances.push(Instance {
            declared: index,
            types: key.1.clone(),
            passed: key.2.clone(),
            signature,
            acts: declared.is_proc || acts,
        });
        self.functions.known.insert(key, id);
        Some(id)
    }

    /// Runs with the type parameters of a function standing for these types.
    pub(super) fn with_types<T>(
        &mut self,
        declared: &'a ast::Function,
        types: &[TypeId],
        run: impl FnOnce(&mut Self) -> T,
    ) -> T {
        let names = declared.type_parameters.iter();
        let names = names.map(|parameter| parameter.name.text.clone());
        let environment = names.zip(types.iter().copied()).collect();
        let outer = std::mem::replace(&mut self.names.type_arguments, environment);
        let result = run(self);
        self.names.type_arguments = outer;
        result
    }

    fn signature(&mut self, declared: &'a ast::Function) -> Option<Signature> {
        let parameters: Vec<Option<(TypeId, bool)>> = declared
            .parameters
            .iter()
            .filter(|parameter| !is_function(&parameter.ty))
            .map(|parameter| Some((self.names.ty(&parameter.ty)?, parameter.changeable)))
            .collect();
        let result = match &declared.result {
            Some(ty) => Some(self.names.ty(ty)?),
            None => None,
        };
        Some(Signature {
            parameters: all(parameters)?,
            result,
        })
    }

    fn function(&mut self, id: FunctionId) -> Option<Function> {
        let instance = &self.functions.instances[id.0];
        let FunctionName { declared, module } = self.names.functions[instance.declared];
        let (types, signature) = (instance.types.clone(), instance.signature.clone());
        let passed = instance.passed.clone();
        let name = self.instance_name(declared, &types, &passed);
        self.functions.current = Some(id);
        self.functions.module = module.to_string();
        let function = self.with_types(declared, &types, |checker| {
            checker.body(declared, signature, &passed, name)
        });
        self.functions.current = None;
        self.functions.module.clear();
        function
    }

    fn instance_name(
        &self,
        declared: &ast::Function,
        types: &[TypeId],
        passed: &[FunctionId],
    ) -> String {
        let types = types.iter().map(|ty| self.type_name(*ty));
        let functions = passed.iter().map(|id| {
            let Instance {
                declared, types, ..
            } = &self.functions.instances[id.0];
            self.instance_name(self.names.functions[*declared].declared, types, &[])
        });
        let names: Vec<String> = types.chain(functions).collect();
        match names.len() {
            0 => declared.name.text.clone(),
            _ => format!("{}<{}>", declared.name.text, names.join(", ")),
        }
    }

    fn body(
        &mut self,
        declared: &'a ast::Function,
        signature: Option<Signature>,
        passed: &[FunctionId],
        name: String,
    ) -> Option<Function> {
        self.begin_scope(if declared.is_proc {
            Region::Procedure
        } else {
            Region::Pure
        });
        let known = signature.as_ref();
        let result = known.and_then(|signature| signature.result);
        self.scope.result = Some(result);
        self.declare_passed(declared, passed);
        let mut parameters = Vec::new();
        let values = declared.parameters.iter();
        let values = values.filter(|parameter| !is_function(&parameter.ty));
        for (index, parameter) in values.enumerate() {
            let ty = known.map(|signature| signature.parameters[index].0);
            let Some(local) = self.declare(&parameter.name, ty, parameter.changeable) else {
                if parameter.name.text == "_" {
                    let message = "a parameter needs a name";
                    let span = parameter.name.span;
                    self.report(Diagnostic::new(&codes::RESERVED_NAME, span, message));
                }
                continue;
            };
            let place = &mut self.scope.locals[local.0];
            place.used |= parameter.changeable;
            if let Some(ty) = ty {
                let changeable = parameter.changeable;
                parameters.push(Parameter {
                    local,
                    ty,
                    changeable,
                });
            }
        }
        let block = match (&declared.result, result) {
            (Some(_), Some(ty)) => self.value_block(&declared.body, Some(ty)),
            (Some(_), None) => {
                self.block(&declared.body);
                None
            }
            (None, _) => self.block(&declared.body),
        };
        let effects = self.scope.effects.clone();
        let body = self.finish(block, declared.body.span)?;
        let signature = signature?;
        (parameters.len() == signature.parameters.len()).then_some(Function {
            name,
            hidden: self.functions.module == PRELUDE,
            parameters,
            result: signature.result,
            body,
            effects,
        })
    }

    /// `return`
    pub(super) fn return_statement(
        &mut self,
        value: Option<&ast::Expr>,
        span: Span,
    ) -> Option<StatementKind> {
        match (self.scope.result, value) {
            (None, None) => {
                let may = self.may_act(span, "return");
                may.then_some(StatementKind::Return(None))
            }
            (None, Some(value)) => {
                self.expr(value, None);
                let message = "a handler cannot return a value";
                self.reject(
                    Diagnostic::new(&codes::MISMATCH, value.span, message)
                        .hint("send the value with `reply`, then `return`"),
                )
            }
            (Some(Some(ty)), Some(value)) => {
                let value = self.expr_of(value, ty)?;
                Some(StatementKind::Return(Some(value)))
            }
            (Some(None), None) => Some(StatementKind::Return(None)),
            (Some(Some(ty)), None) => {
                let ty = self.type_name(ty);
                let message = format!("this function must return a value of type `{ty}`");
                let hint = "write the value after `return`";
                self.reject(Diagnostic::new(&codes::NO_VALUE, span, message).hint(hint))
            }
            (Some(None), Some(value)) => {
                self.expr(value, None);
                let message = "this function has no return type";
                self.reject(
                    Diagnostic::new(&codes::MISMATCH, value.span, message)
                        .hint("declare it after the parameters, such as `-> int`"),
                )
            }
        }
    }
}
