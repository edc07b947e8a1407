//! The methods that take a function of an element, and `sort`, which may.

use pasc_lang::tree::*;

use super::names::Local;
use super::places::Reach;
use super::process::Evaluator;
use super::value::Value;
use super::{Result, collections};

impl<'p> Evaluator<'p> {
    fn apply(&mut self, function: &'p Expr, item: &Value) -> Result {
        let ExprKind::Lambda(parameter, body) = &function.kind else {
            panic!("{function:?} is no function")
        };
        self.scoped(|this| {
            this.locals
                .push((&parameter.text, Local::Value(item.clone())));
            this.expr(body)
        })
    }

    pub(super) fn with_lambda(&mut self, base: &Value, name: &str, function: &'p Expr) -> Result {
        if let Value::Compound(_, content) = base {
            let mapped = content.first().map(|it| self.apply(function, it));
            return Ok(Value::option(mapped.transpose()?));
        }
        let mut keyed = Vec::new();
        for item in base.elements() {
            let key = self.apply(function, &item)?;
            match name {
                "find" if key.is_true() => return Ok(Value::option(Some(item))),
                "any" | "all" if key.is_true() == (name == "any") => return Ok(key),
                _ => keyed.push((key, item)),
            }
        }
        let keys = Vec::from_iter(keyed.iter().map(|it| it.0.clone()));
        match name {
            "find" => return Ok(Value::option(None)),
            "any" | "all" => return Ok(Value::Bool(name == "all")),
            "map" => return Ok(Value::list(keys)),
            "min" | "max" => {
                let best = collections::extreme(name, &keys);
                let found = keyed.into_iter().find(|it| Some(&it.0) == best.as_ref());
                return Ok(Value::option(found.map(|it| it.1)));
            }
            "filter" | "retain" => keyed.retain(|it| it.0.is_true()),
            _ => keyed.sort_by(|a, b| a.0.cmp(&b.0)),
        }
        Ok(Value::list(keyed.into_iter().map(|it| it.1)))
    }

    /// `retain` and `sort`. The function sees the collection as it was at the start.
    pub(super) fn rearrange(
        &mut self,
        base: &'p Expr,
        name: &str,
        function: Option<&'p Expr>,
    ) -> Result {
        let place = self.place(base)?;
        let before = self.read(&place)?;
        self.spend_on(&before)?;
        let Value::Map(map) = &before else {
            let after = match function {
                Some(function) => self.with_lambda(&before, name, function)?,
                None => collections::of_list(&before.elements(), "sorted", &[])?,
            };
            self.write(&place, after)?;
            self.note_replaced(&place, &Reach::All);
            return Ok(Value::Nothing);
        };
        let mut rejected = Vec::new();
        for (key, value) in map.entries.iter().cloned() {
            let entry = match value {
                Value::Nothing => key.clone(),
                _ => Value::tuple(vec![key.clone(), value]),
            };
            if !self.apply(function.unwrap(), &entry)?.is_true() {
                rejected.push(key);
            }
        }
        for key in &rejected {
            collections::change(
                self.changeable(&place)?,
                "remove",
                std::slice::from_ref(key),
            )?;
        }
        self.note_replaced(&place, &Reach::Keys(&rejected));
        Ok(Value::Nothing)
    }
}
