//! The whole program: its constants, parameters, state and invariants, in the order in which they are checked.

use std::collections::VecDeque;

use pasc_vm::Value;
use pasc_vm::types::{Field, Type, TypeId, TypeTable};

use super::checker::{Checker, all};
use super::scope::Region;
use crate::diagnostics::{Diagnostic, codes};
use crate::source::Span;
use crate::syntax::ast;
use crate::typed::annotated::{Annotated, Note};
use crate::typed::constant::{Constant, evaluate};
use crate::typed::draft::Draft;
use crate::typed::*;

impl<'a> Checker<'a> {
    /// Types the whole program. The draft is there if the program has no type errors.
    pub(crate) fn program(&mut self) -> (Annotated, Option<Draft>) {
        let mut functions = None;
        let draft = self.draft(&mut functions);
        self.begin_scope(Region::Constant);
        let annotated = Annotated {
            bodies: std::mem::take(&mut self.bodies),
            instances: self.functions.instances.clone(),
            functions,
            prebuilt: std::mem::take(&mut self.prebuilt).constants,
            used_functions: std::mem::take(&mut self.functions.used),
            used_constants: std::mem::take(&mut self.functions.used_constants),
        };
        (annotated, draft)
    }

    /// Sets `functions` even if there are errors elsewhere.
    fn draft(&mut self, functions: &mut Option<Vec<Function>>) -> Option<Draft> {
        self.constants();
        let mailboxes = self.mailboxes();
        let params = self.params();
        let mut state = self.state();
        let timers = self.timers(&mut state);
        let dropped = self.dropped();
        let defaults = self.all_defaults();
        let handlers = self.handlers();
        let (invariants, tests) = self.invariants_and_tests();
        *functions = self.functions();
        let are_calls_valid = functions
            .as_ref()
            .is_some_and(|functions| self.judge_calls(functions));
        let messages: Vec<Option<Message>> = self
            .names
            .messages
            .values()
            .map(|message| {
                Some(Message {
                    record: message.record?,
                })
            })
            .chain(self.names.end.map(|record| Some(Message { record })))
            .collect();
        let (params, state) = (all(params)?, all(state)?);
        let params_record = self.record("params", params.iter().map(|p| (&p.name, p.ty)))?;
        let state_record = self.record("state", state.iter().map(|v| (&v.name, v.ty)))?;
        let marks = self.marks(mailboxes);
        let module = Module {
            params_record,
            params,
            state_record,
            state,
            messages: all(messages)?,
            timers: all(timers)?,
            defaults,
            dropped,
            handlers: Vec::new(),
            functions: Vec::new(),
            packings: Vec::new(),
            invariants: all(invariants)?,
            tests: all(tests)?,
            probes: std::mem::take(&mut self.tests.probes),
            probe_uses: std::mem::take(&mut self.tests.uses),
            probe_messages: std::mem::take(&mut self.tests.messages),
            types: TypeTable::default(),
        };
        are_calls_valid.then_some(Draft {
            module,
            handlers: handlers?,
            marks,
        })
    }

    /// The invariants of all files, and the tests of the main file.
    fn invariants_and_tests(&mut self) -> (Vec<Option<Probe>>, Vec<Option<Test>>) {
        let (mut invariants, mut tests) = (Vec::new(), Vec::new());
        for (module, item) in self.names.items() {
            self.in_module(module, |checker| match &item.kind {
                ast::ItemKind::Invariant(it) => invariants.push(checker.invariant(it)),
                ast::ItemKind::Test(_) | ast::ItemKind::Setup(_)
                    if checker.names.module(module).is_checked_whole() =>
                {
                    checker.test_or_setup(item, &mut tests);
                }
                _ => {}
            });
        }
        (invariants, tests)
    }

    /// The record that holds all parameters or the whole state.
    fn record<'n>(
        &mut self,
        name: &str,
        fields: impl Iterator<Item = (&'n String, TypeId)>,
    ) -> Option<TypeId> {
        let fields = fields
            .map(|(name, ty)| Field {
                name: name.clone(),
                ty,
            })
            .collect();
        self.names.intern(
            Type::Record {
                name: name.to_string(),
                fields,
            },
            Span::default(),
        )
    }

    /// The values of all constants. Each may use those before it in its file, and those of other files. A file whose
    /// next constant needs one without a value waits for its next turn.
    fn constants(&mut self) {
        let indices: Vec<usize> = (0..self.names.constants.len()).collect();
        let module = |index: &usize| self.names.constants[*index].module;
        let files = indices.chunk_by(|a, b| module(a) == module(b));
        let mut files: VecDeque<&[usize]> = files.collect();
        // Once all files wait, their constants depend on each other.
        let mut waiting = 0;
        while let Some(mut file) = files.pop_front() {
            while let [index, rest @ ..] = file
                && self.compute_constant(*index, waiting <= files.len())
            {
                (file, waiting) = (rest, 0);
            }
            if !file.is_empty() {
                waiting += 1;
                files.push_back(file);
            }
        }
    }

    /// Gives a constant its value. Returns false, and reports nothing, if it can wait and has to.
    fn compute_constant(&mut self, index: usize, can_wait: bool) -> bool {
        let row = &self.names.constants[index];
        let (declared, ty, module) = (row.declared, row.ty, row.module);
        let Some(value) = &declared.value else {
            let message = format!("the constant `{}` needs a value", declared.name.text);
            let span = declared.name.span;
            self.report(Diagnostic::new(&codes::NO_INITIAL_VALUE, span, message));
            self.names.constants[index].value = Constant::Wrong;
            return true;
        };
        self.computing = module;
        let (reported, used_bytes) = (self.names.diagnostics.len(), self.used_bytes);
        let value = self.in_module(module, |checker| {
            checker.begin_scope(Region::Constant);
            let value = match declared.ty.form {
                ast::TypeForm::Inferred => checker.expr(value, None)?,
                _ => checker.maybe_of(value, ty)?,
            };
            checker.names.constants[index].ty = Some(value.ty);
            if value.ty == checker.names.basic.int {
                checker.note(Note::Constant(index, value.clone()));
            }
            checker.evaluated(&value)
        });
        if std::mem::take(&mut self.is_waiting) && can_wait {
            self.names.diagnostics.truncate(reported);
            self.used_bytes = used_bytes;
            return false;
        }
        self.names.constants[index].value = match value {
            Some(value) => Constant::Known(value),
            None => Constant::Wrong,
        };
        true
    }

    fn params(&mut self) -> Vec<Option<Param>> {
        let declared = self.names.params.values();
        let declared = declared.map(|row| (row.ty, row.declared, row.module));
        let declared: Vec<_> = declared.collect();
        declared
            .into_iter()
            .map(|(ty, variable, module)| {
                let default = match &variable.value {
                    Some(value) => Some(self.in_module(module, |it| it.constant(value, ty))?),
                    None => None,
                };
                Some(Param {
                    name: variable.name.text.clone(),
                    ty: ty?,
                    default,
                })
            })
            .collect()
    }

    fn state(&mut self) -> Vec<Option<StateVariable>> {
        let declared = self.names.state.values();
        let declared = declared.map(|row| (row.ty, row.declared, row.module));
        let declared: Vec<_> = declared.collect();
        declared
            .into_iter()
            .map(|(ty, variable, module)| {
                self.in_module(module, |checker| checker.state_variable(ty, variable))
            })
            .collect()
    }

    fn state_variable(
        &mut self,
        ty: Option<TypeId>,
        variable: &ast::Variable,
    ) -> Option<StateVariable> {
        let name = variable.name.text.clone();
        let initial = match &variable.value {
            Some(value) => {
                self.begin_scope(Region::Initial);
                let value = self.maybe_of(value, ty);
                Some(Probe {
                    title: name.clone(),
                    body: self.finish_value(value)?,
                })
            }
            None => {
                if let Some(ty) = ty
                    && !self.has_empty_value(ty)
                {
                    self.no_initial_value(variable, ty);
                    return None;
                }
                None
            }
        };
        Some(StateVariable {
            volatile: variable.volatile,
            name,
            ty: ty?,
            initial,
            span: variable.name.span,
        })
    }

    /// Whether a variable of the type may begin without being given a value.
    fn has_empty_value(&self, ty: TypeId) -> bool {
        matches!(
            self.names.types.get(ty),
            Some(
                Type::Map { .. }
                    | Type::Set { .. }
                    | Type::OrderedMap { .. }
                    | Type::OrderedSet { .. }
                    | Type::List { .. }
                    | Type::Option { .. }
                    | Type::Text
                    | Type::Bytes
            )
        )
    }

    fn no_initial_value(&mut self, variable: &ast::Variable, ty: TypeId) {
        let name = &variable.name.text;
        let hint = match self.names.types.get(ty) {
            _ if self.is_decimal(ty) => format!("write `{name}: Decimal = 0`"),
            Some(Type::Int) => format!("write `{name}: int = 0`"),
            Some(Type::Float) => format!("write `{name}: float = 0.0`"),
            Some(Type::Bool) => format!("write `{name}: bool = false`"),
            Some(Type::Duration) => format!("write `{name}: duration = 0s`"),
            Some(Type::Address) => format!("write `{name}: address = self`"),
            _ => format!("write `{name}: {} = …`", self.type_name(ty)),
        };
        let message = format!("`{name}` needs an initial value");
        let span = variable.name.span.to(variable.ty.span);
        self.report(Diagnostic::new(&codes::NO_INITIAL_VALUE, span, message).hint(hint));
    }

    fn invariant(&mut self, invariant: &ast::Invariant) -> Option<Probe> {
        self.begin_scope(Region::Observer);
        let block = self.value_block(&invariant.body, Some(self.names.basic.bool));
        let body = self.finish(block, invariant.body.span)?;
        Some(Probe {
            title: invariant.title.clone(),
            body,
        })
    }

    /// The value of a constant expression.
    pub(super) fn constant(&mut self, value: &ast::Expr, ty: Option<TypeId>) -> Option<Value> {
        self.begin_scope(Region::Constant);
        let value = self.maybe_of(value, ty)?;
        self.evaluated(&value)
    }

    fn evaluated(&mut self, value: &Expr) -> Option<Value> {
        match evaluate(value, &self.names.types) {
            Ok(value) => Some(value),
            Err(diagnostic) => self.reject(diagnostic),
        }
    }
}
