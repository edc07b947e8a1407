//! Calls of declared functions, built-in functions and methods.

use hmac::{Hmac, KeyInit, Mac};
use pasc_lang::tree::*;
use pasc_vm::error::ErrorCode;
use pasc_vm::seeded::SplitMix64;
use pasc_vm::types::Type as Checked;
use sha1::Sha1;
use sha2::{Digest, Sha256};

use super::names::{InModule, Local};
use super::operators::binary;
use super::places::{Reach, Step};
use super::process::Evaluator;
use super::value::Value;
use super::{Result, Stop, collections, dates, decimals, formats, scalars};

/// The default of the limit `call_depth` is 1,000, but some methods are calls too.
const MAX_CALL_DEPTH: usize = 900;

impl<'p> Evaluator<'p> {
    /// Runs code of a module that sees only these local variables.
    pub(super) fn in_frame<T>(
        &mut self,
        module: usize,
        locals: Vec<(&'p str, Local<'p>)>,
        run: impl FnOnce(&mut Self) -> T,
    ) -> T {
        let outer = (self.module, self.frame, self.depth);
        (self.module, self.frame, self.depth) = (module, self.locals.len(), self.depth + 1);
        let result = self.scoped(|this| {
            this.locals.extend(locals);
            run(this)
        });
        (self.module, self.frame, self.depth) = outer;
        result
    }

    /// The body of a function, handler or invariant.
    pub(super) fn body(&mut self, body: &'p Block) -> Result {
        match self.block(body) {
            Err(Stop::Return(value)) => Ok(value),
            other => other,
        }
    }

    pub(super) fn call(
        &mut self,
        (module, function): InModule<'p, Function>,
        arguments: &'p [Expr],
    ) -> Result {
        let mut pairs: Vec<_> = function.parameters.iter().zip(arguments).collect();
        // The indices of `var` arguments are evaluated after all other arguments.
        pairs.sort_by_key(|(parameter, _)| parameter.changeable);
        let mut locals = Vec::new();
        for (parameter, argument) in pairs {
            let local = match (parameter.ty.form, &argument.kind) {
                (TypeForm::Function | TypeForm::FunctionWithResult, passed) => {
                    let function = match passed {
                        ExprKind::Name(name) => self.function(None, name),
                        ExprKind::Field(base, name) => self.function(Some(base), &name.text),
                        _ => None,
                    };
                    Local::Function(function.unwrap())
                }
                _ if parameter.changeable => Local::Alias(self.place(argument)?),
                _ => Local::Value(self.expr(argument)?),
            };
            locals.push((parameter.name.text.as_str(), local));
        }
        for (_, local) in &locals {
            if let Local::Alias(place) = local {
                self.read(place)?;
            }
        }
        if self.depth > MAX_CALL_DEPTH {
            return Err(Stop::Unspecified("deep recursion"));
        }
        self.in_frame(module, locals, |this| this.body(&function.body))
    }

    fn date_function(&mut self, name: &'p str, arguments: Vec<Value>) -> Result {
        let ((module, _), _) = self.declared.records["Date"];
        let (_, function) = self.function_of(module, name).unwrap();
        let names = function.parameters.iter().map(|it| it.name.text.as_str());
        let locals = names.zip(arguments.into_iter().map(Local::Value)).collect();
        self.in_frame(module, locals, |this| this.body(&function.body))
    }

    pub(super) fn built_in(&mut self, call: &'p Expr, name: &str, arguments: &'p [Expr]) -> Result {
        if name == "debug" {
            // It has no effect, even if it fails, but it may be too much work.
            let mut results = arguments.iter().map(|it| self.expr(it));
            let result = results.find(|it| matches!(it, Err(Stop::Unspecified(_))));
            self.reason = None;
            return result.unwrap_or(Ok(Value::Nothing));
        }
        let bytes = |bytes: &[u8]| Value::Bytes(bytes.into());
        let arguments = self.all(arguments)?;
        self.spend(arguments.iter().map(Value::len).sum::<usize>() / 8)?;
        Ok(match (name, &arguments[..]) {
            ("some", [value]) => Value::option(Some(value.clone())),
            ("address", [name]) => name.clone(),
            ("random", [bound]) => Value::Int(self.world.random(bound.int())?),
            ("all", [values]) => Value::Bool(values.elements().iter().all(Value::is_true)),
            ("any", [values]) => Value::Bool(values.elements().iter().any(Value::is_true)),
            ("sum", [values]) => self.sum(call, values)?,
            ("min" | "max", [values]) => {
                collections::extreme(name, &values.elements()).ok_or(ErrorCode::IndexOutOfRange)?
            }
            ("min" | "max", values) => collections::extreme(name, values).unwrap(),
            ("encode", [value]) => bytes(&value.encode()),
            ("digest", [value]) => bytes(&Sha256::digest(value.encode())),
            ("crc32", [data]) => Value::Int(crc32fast::hash(data.bytes()).into()),
            ("sha1", [data]) => bytes(&Sha1::digest(data.bytes())),
            ("sha256", [data]) => bytes(&Sha256::digest(data.bytes())),
            ("hmac_sha256", [key, data]) => {
                let hmac = Hmac::<Sha256>::new_from_slice(key.bytes()).unwrap();
                bytes(&hmac.chain_update(data.bytes()).finalize().into_bytes())
            }
            ("extension", _) => return Err(Stop::Unspecified("an extension")),
            (
                "state_bytes"
                | "state_peak_bytes"
                | "state_limit_bytes"
                | "merge_free_memory"
                | "instructions_left"
                | "temporary_bytes_left",
                _,
            ) => {
                return Err(Stop::Unspecified("a figure about memory"));
            }
            _ if name.starts_with("native_decimal_") => {
                decimals::native(&name["native_decimal_".len()..], &arguments)
            }
            _ if name.starts_with("native_") => {
                return Err(Stop::Unspecified("a function private to the library"));
            }
            _ => panic!("there is no function `{name}`"),
        })
    }

    fn sum(&self, call: &Expr, values: &Value) -> Result {
        values
            .elements()
            .into_iter()
            .try_fold(self.zero(call), |sum, value| {
                binary(BinaryOperator::Add, sum, value)
            })
    }

    /// The value that a sum starts with.
    fn zero(&self, sum: &Expr) -> Value {
        match self.trees.type_of(sum) {
            Checked::Float => Value::Float(0.0),
            Checked::Duration => Value::Duration(0),
            Checked::Record { .. } => decimals::parse("0").unwrap(),
            _ => Value::Int(0),
        }
    }

    /// `name(body for …)`. `all` and `any` stop as soon as their result is certain.
    pub(super) fn quantifier(
        &mut self,
        whole: &Expr,
        name: &str,
        body: &'p Expr,
        clause: &'p ForClause,
    ) -> Result {
        let mut result = match name {
            "all" | "any" => Some(Value::Bool(name == "all")),
            "sum" => Some(self.zero(whole)),
            _ => None,
        };
        self.each(clause, |this| {
            let value = this.expr(body)?;
            let is_certain = matches!(name, "all" | "any") && value.is_true() == (name == "any");
            result = match (name, result.take()) {
                ("sum", Some(sum)) => Some(binary(BinaryOperator::Add, sum, value)?),
                ("min" | "max", Some(best)) => collections::extreme(name, &[best, value]),
                _ => Some(value),
            };
            Ok(!is_certain)
        })?;
        Ok(result.ok_or(ErrorCode::IndexOutOfRange)?)
    }

    pub(super) fn method(
        &mut self,
        call: &Expr,
        base: &'p Expr,
        name: &'p str,
        arguments: &'p [Expr],
    ) -> Result {
        if let Some(function) = self.function(Some(base), name) {
            return self.call(function, arguments);
        }
        if let (ExprKind::Name(record), "unpack") = (&base.kind, name) {
            return self.unpack(self.declared.real(record), arguments);
        }
        if name == "entry" {
            let place = self.entry(base, arguments)?;
            return self.read(&place);
        }
        if ["retain", "sort"].contains(&name) {
            return self.rearrange(base, name, arguments.first());
        }
        if collections::CHANGING.contains(&name) {
            let arguments = self.all(arguments)?;
            arguments.iter().try_for_each(|it| self.spend_on(it))?;
            let place = self.place(base)?;
            let (before, keys): (_, Vec<Value>) = match &arguments[..] {
                [Value::Map(more)] if name == "extend" => {
                    (self.read(&place)?, more.keys().collect())
                }
                _ => (
                    self.read(&place)?,
                    arguments.iter().take(1).cloned().collect(),
                ),
            };
            let (is_list, length) = (matches!(before, Value::List(_)), before.len() as i64);
            drop(before);
            let result = collections::change(self.changeable(&place)?, name, &arguments)?;
            if let ("insert", 2, false) | ("extend", _, false) = (name, arguments.len(), is_list) {
                // These are assignments `m[key] = value`.
                for key in keys {
                    self.note_replaced(&place.clone().then(Step::Index(key)), &Reach::All);
                }
                return Ok(result);
            }
            let reach = match name {
                "clear" | "pop_front" | "push_front" => Reach::All,
                "pop" if is_list => Reach::From(length - 1),
                "push" | "append" | "extend" if is_list => Reach::From(length),
                _ if is_list => Reach::From(arguments[0].int()),
                _ => Reach::Keys(&keys),
            };
            self.note_replaced(&place, &reach);
            return Ok(result);
        }
        if name == "unchecked" {
            return self.unchecked(base);
        }
        let base = self.expr(base)?;
        if let [
            function @ Expr {
                kind: ExprKind::Lambda(..),
                ..
            },
        ] = arguments
        {
            return self.with_lambda(&base, name, function);
        }
        let arguments = self.all(arguments)?;
        if let ("repeat", [times]) = (name, &arguments[..]) {
            self.spend(base.len().saturating_mul(times.int().max(0) as usize))?;
        }
        let result = match (name, &base) {
            ("copy", _) => base,
            ("sum", _) => self.sum(call, &base)?,
            ("min" | "max", _) if arguments.len() == 1 => {
                collections::extreme(name, &[base, arguments[0].clone()]).unwrap()
            }
            ("clamp", _) => {
                let raised = collections::extreme("max", &[base, arguments[0].clone()]).unwrap();
                collections::extreme("min", &[raised, arguments[1].clone()]).unwrap()
            }
            ("pack", _) => self.pack(&base)?,
            ("to_text", Value::Bytes(bytes)) => Value::text("").like(bytes)?,
            ("to_text", _) => Value::text(formats::inserted(&base)?),
            ("unwrap", Value::Compound(_, content)) if content.is_empty() => {
                return Err(self.failed_assertion(Some("the option is `none`")));
            }
            ("unwrap", Value::Compound(_, content)) => content[0].clone(),
            _ if dates::is_date(&base) => {
                self.date_function(name, [vec![base], arguments].concat())?
            }
            _ if name == "to_decimal" || decimals::is_decimal(&base) => {
                decimals::method(&base, name, &arguments)?
            }
            ("len", _) => Value::count(base.len()),
            ("is_empty", _) => Value::Bool(base.len() == 0),
            ("random_element" | "random_key", Value::Map(map)) => {
                let mut random = SplitMix64(self.world.random(i64::MAX)? as u64);
                if base.len() > 1 && !map.is_ordered {
                    return Err(Stop::Unspecified("a random key of a hashed collection"));
                }
                Value::option(map.keys().nth(random.below(base.len() as u64) as usize))
            }
            (_, Value::List(items)) => collections::of_list(items, name, &arguments)?,
            (_, Value::Map(map)) => collections::of_map(map, name, &arguments),
            (_, Value::Compound(_, option)) => collections::of_option(option, name, &arguments),
            _ => scalars::method(&base, name, &arguments)?,
        };
        self.spend(result.len())?;
        Ok(result)
    }
}
