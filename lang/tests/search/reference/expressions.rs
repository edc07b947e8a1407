//! Expressions. Their parts are evaluated in the order in which this code names them.

use std::rc::Rc;

use pasc_lang::tree::*;
use pasc_vm::types::Type as Checked;

use super::names::Meaning;
use super::operators::{binary, negate, slice};
use super::process::Evaluator;
use super::value::{Map, Value};
use super::{Result, dates, decimals, formats};

impl<'p> Evaluator<'p> {
    pub(super) fn expr(&mut self, expr: &'p Expr) -> Result {
        let value = self.scoped(|this| this.evaluate(expr))?;
        // Reading a variable is cheap, but building a large value is not.
        let is_new = matches!(
            expr.kind,
            ExprKind::Binary(..) | ExprKind::Interpolation(..)
        );
        self.spend(1)?;
        if is_new {
            self.spend_on(&value)?;
        }
        Ok(value)
    }

    pub(super) fn all(&mut self, exprs: &'p [Expr]) -> Result<Vec<Value>> {
        exprs.iter().map(|expr| self.expr(expr)).collect()
    }

    pub(super) fn optional(&mut self, expr: Option<&'p Expr>) -> Result<Option<Value>> {
        expr.map(|expr| self.expr(expr)).transpose()
    }

    /// A missing condition holds.
    pub(super) fn holds(&mut self, condition: Option<&'p Expr>) -> Result<bool> {
        Ok(self.optional(condition)?.is_none_or(|it| it.is_true()))
    }

    pub(super) fn value_of(&mut self, meaning: Meaning<'p>) -> Result {
        match meaning {
            Meaning::Place(place) => self.read(&place),
            Meaning::Constant(constant) => self.initial_value(constant),
            Meaning::Param(at) => Ok(self.params[at].clone()),
        }
    }

    fn evaluate(&mut self, expr: &'p Expr) -> Result {
        if let Some(meaning) = self.meaning(expr) {
            return self.value_of(meaning);
        }
        Ok(match &expr.kind {
            ExprKind::Int(number) => match self.trees.type_of_literal(expr) {
                Some(Checked::Float) => Value::Float(*number as f64),
                Some(Checked::Record { .. }) => decimals::parse(&number.to_string())?,
                _ => Value::Int(*number as i64),
            },
            ExprKind::Duration(micros) => Value::Duration(*micros as i64),
            ExprKind::Float(number, digits) => match self.trees.type_of_literal(expr) {
                Some(Checked::Record { .. }) => decimals::parse(digits)?,
                _ => Value::Float(number.get()),
            },
            ExprKind::Formatted(value, format) => {
                Value::text(formats::formatted(&self.expr(value)?, format)?)
            }
            ExprKind::Bool(value) => Value::Bool(*value),
            ExprKind::Text(text) => match self.trees.type_of_literal(expr) {
                Some(Checked::Record { .. }) => dates::parse(text),
                _ => Value::text(text),
            },
            ExprKind::Bytes(bytes) => Value::Bytes(bytes[..].into()),
            ExprKind::Interpolation(texts, values) => {
                let mut whole = texts[0].clone();
                for (value, text) in values.iter().zip(&texts[1..]) {
                    whole = whole + &formats::inserted(&self.expr(value)?)? + text;
                }
                Value::text(whole)
            }
            ExprKind::Name(name) => match name.as_str() {
                "none" => Value::option(None),
                "self" => self.own_address.clone(),
                "sender" => self.sender.clone(),
                "now" => Value::Duration(self.now),
                _ => panic!("`{name}` is unknown"),
            },
            ExprKind::Field(..) | ExprKind::Index(..) => {
                let place = self.read_place(expr)?;
                self.read(&place)?
            }
            ExprKind::Slice(base, from, to) => slice(
                &self.expr(base)?,
                self.optional(from.as_deref())?,
                self.optional(to.as_deref())?,
            )?,
            ExprKind::Unary(UnaryOperator::Not, operand) => {
                Value::Bool(!self.holds(Some(operand))?)
            }
            ExprKind::Unary(UnaryOperator::Negate, operand) => match operand.kind {
                // The least number has no positive counterpart.
                ExprKind::Int(n) | ExprKind::Duration(n) if n == 1 << 63 => self.expr(operand)?,
                _ => negate(self.expr(operand)?)?,
            },
            ExprKind::Binary(BinaryOperator::And, left, right) => {
                Value::Bool(self.holds(Some(left))? && self.holds(Some(right))?)
            }
            ExprKind::Binary(BinaryOperator::Or, left, right) => {
                Value::Bool(self.holds(Some(left))? || self.holds(Some(right))?)
            }
            ExprKind::Binary(operator, value, range)
                if let ExprKind::Range(from, to, is_inclusive) = &range.kind =>
            {
                let value = self.expr(value)?;
                let from = self.expr(from)?;
                let to = self.expr(to)?;
                let is_inside = from <= value && (value < to || *is_inclusive && value == to);
                Value::Bool(is_inside == (*operator == BinaryOperator::In))
            }
            ExprKind::Binary(operator, left, right) => {
                binary(*operator, self.expr(left)?, self.expr(right)?)?
            }
            ExprKind::Call(name, arguments) => match self.function(None, &name.text) {
                Some(function) => self.call(function, arguments)?,
                None => self.built_in(expr, &name.text, arguments)?,
            },
            ExprKind::Method(base, name, arguments) => {
                self.method(expr, base, &name.text, arguments)?
            }
            ExprKind::Quantifier(name, body, clause) => {
                self.quantifier(expr, &name.text, body, clause)?
            }
            ExprKind::If(branch) => self.branch(branch)?,
            ExprKind::Match(choice) => self.choose_arm(choice)?,
            ExprKind::Attempt(attempt) => self.attempt(attempt)?,
            ExprKind::Tuple(parts) => Value::tuple(self.all(parts)?),
            ExprKind::Variant(of, name, parts) => {
                let of = self.declared.real(&of.text);
                let mut variants = self.declared.enums[of].variants.iter();
                let number = variants.position(|it| it.name.text == name.text).unwrap();
                let parts = self.all(parts.as_deref().unwrap_or_default())?;
                Value::variant(format!("{of}.{}", name.text), number, parts)
            }
            ExprKind::Literal(_) | ExprKind::Update(..) => {
                let record = self.unchecked(expr)?;
                self.check_date(&record, expr)?;
                record
            }
            ExprKind::List(items) => Value::list(self.all(items)?),
            ExprKind::ListComprehension(item, clause) => {
                let mut items = Vec::new();
                self.each(clause, |this| {
                    items.push(this.expr(item)?);
                    Ok(true)
                })?;
                Value::list(items)
            }
            ExprKind::Set(_)
            | ExprKind::Map(_)
            | ExprKind::SetComprehension(..)
            | ExprKind::MapComprehension(..) => self.braces(expr)?,
            ExprKind::Lambda(..) | ExprKind::Range(..) | ExprKind::Error => {
                panic!("{expr:?} has no value")
            }
        })
    }

    /// The value of an expression, even if it is the literal of a date that does not exist.
    pub(super) fn unchecked(&mut self, expr: &'p Expr) -> Result {
        let (name, base, fields) = match &expr.kind {
            ExprKind::Literal(literal) => return self.record(literal),
            ExprKind::Update(name, base, fields) => (name, base, fields),
            _ => return self.expr(expr),
        };
        let mut record = self.expr(base)?;
        if let Some(name) = name {
            let (shape, values) = record.parts();
            let shared: Vec<_> = shape
                .fields
                .iter()
                .cloned()
                .zip(values.iter().cloned())
                .collect();
            record = self.defaults(&name.text)?;
            if let Value::Compound(shape, parts) = &mut record {
                for (field, value) in shared {
                    if let Some(at) = shape.fields.iter().position(|it| *it == field) {
                        Rc::make_mut(parts)[at] = value;
                    }
                }
            }
        }
        self.with_fields(record, fields)
    }

    /// Only the compiler checks a date that is made of literals, and it lets tests have an impossible one.
    fn check_date(&mut self, record: &Value, written: &Expr) -> Result<()> {
        let is_constant = matches!(&written.kind, ExprKind::Literal(it) if it.fields.iter().all(|field| matches!(field.1.kind, ExprKind::Int(_))));
        if !dates::is_date(record)
            || is_constant
            || self.trees.files[self.module].is_library
            || dates::exists(record)
        {
            return Ok(());
        }
        let [year, month, day] = [0, 1, 2].map(|at| record.parts().1[at].int());
        Err(self.failed_assertion(Some(&format!("there is no date {year}-{month}-{day}"))))
    }

    /// A record literal. The fields that it leaves out get their defaults, or `Nothing` if they have none.
    pub(super) fn record(&mut self, literal: &'p Literal) -> Result {
        let defaults = self.defaults(&literal.name.text)?;
        self.with_fields(defaults, &literal.fields)
    }

    fn defaults(&mut self, name: &'p str) -> Result {
        let ((module, record), shape) = self.declared.records[self.declared.real(name)].clone();
        let defaults = record.fields.iter().map(|field| {
            let value = self.in_frame(module, Vec::new(), |it| it.optional(field.value.as_ref()));
            Ok(value?.unwrap_or(Value::Nothing))
        });
        let defaults = Rc::new(defaults.collect::<Result<_>>()?);
        Ok(Value::Compound(shape, defaults))
    }

    fn with_fields(&mut self, mut record: Value, fields: &'p [(Name, Expr)]) -> Result {
        for (name, value) in fields {
            let at = record.field(&name.text);
            if let Value::Compound(_, parts) = &mut record {
                Rc::make_mut(parts)[at] = self.expr(value)?;
            }
        }
        Ok(record)
    }

    /// A literal or comprehension of a set or map.
    fn braces(&mut self, expr: &'p Expr) -> Result {
        let mut map = Map {
            entries: Rc::default(),
            is_ordered: self.trees.type_of(expr).is_sorted(),
        };
        let mut add = |this: &mut Self, key, value| {
            let (key, value) = (this.expr(key)?, this.optional(value)?);
            this.spend(map.entries.len() / 8)?;
            map.insert(key, value.unwrap_or(Value::Nothing));
            Ok(true)
        };
        match &expr.kind {
            ExprKind::Set(keys) => keys.iter().try_for_each(|it| add(self, it, None).map(drop)),
            ExprKind::Map(entries) => {
                (entries.iter()).try_for_each(|(key, value)| add(self, key, Some(value)).map(drop))
            }
            ExprKind::SetComprehension(key, clause) => self.each(clause, |it| add(it, key, None)),
            ExprKind::MapComprehension(key, value, clause) => {
                self.each(clause, |this| add(this, key, Some(value)))
            }
            _ => unreachable!("only these are written with braces"),
        }?;
        Ok(Value::Map(map))
    }
}
