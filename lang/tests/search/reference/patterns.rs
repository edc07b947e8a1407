//! Patterns, and what uses them: `if`, `match` and the header of a `for`.

use std::rc::Rc;

use pasc_lang::tree::*;

use super::names::Local;
use super::places::{Place, REPLACED, Step};
use super::process::Evaluator;
use super::value::Value;
use super::{Result, Stop};

fn has_var(pattern: &Pattern) -> bool {
    match &pattern.kind {
        PatternKind::Var(_) => true,
        PatternKind::Tuple(parts)
        | PatternKind::Call(_, parts)
        | PatternKind::Variant(_, _, parts) => parts.iter().any(has_var),
        PatternKind::Record(_, fields) => fields.iter().any(|it| has_var(&it.1)),
        _ => false,
    }
}

impl<'p> Evaluator<'p> {
    /// Whether a value matches, and binds the names of the pattern. `place` is where the value is, for `var`.
    fn matches(
        &mut self,
        pattern: &'p Pattern,
        value: &Value,
        place: Option<&Place<'p>>,
    ) -> Result<bool> {
        let is = |name: &str| value.parts().0.name == name;
        let parts: Vec<(usize, &Pattern)> = match &pattern.kind {
            PatternKind::Name(name) if name == "none" => return Ok(is("none")),
            PatternKind::Name(name) => match self.constant(self.module, name) {
                Some(constant) => return Ok(self.value_of(constant)? == *value),
                None => {
                    self.locals.push((name, Local::Value(value.clone())));
                    return Ok(true);
                }
            },
            PatternKind::Var(name) => {
                let alias = Local::Alias(place.unwrap().clone().named(self.locals.len()));
                // The guard of an earlier arm may have changed it.
                if self.read(place.unwrap()).ok().as_ref() != Some(value) {
                    return Err(REPLACED);
                }
                self.locals.push((&name.text, alias));
                return Ok(true);
            }
            PatternKind::Literal(literal) => return Ok(self.expr(literal)? == *value),
            PatternKind::Range(from, to, is_inclusive) => {
                let (from, to) = (
                    self.optional(from.as_deref())?,
                    self.optional(to.as_deref())?,
                );
                let is_below = |to: Value| *value < to || *is_inclusive && *value == to;
                return Ok(from.is_none_or(|from| from <= *value) && to.is_none_or(is_below));
            }
            PatternKind::Call(name, _) if !is(&name.text) => return Ok(false),
            PatternKind::Variant(Some(of), name, _)
                if !is(&format!("{}.{}", self.declared.real(&of.text), name.text)) =>
            {
                return Ok(false);
            }
            PatternKind::Call(_, parts)
            | PatternKind::Variant(_, _, parts)
            | PatternKind::Tuple(parts) => parts.iter().enumerate().collect(),
            PatternKind::Record(_, fields) => {
                let fields = fields.iter();
                fields.map(|it| (value.field(&it.0.text), &it.1)).collect()
            }
        };
        let whole = pattern;
        for (index, (at, pattern)) in parts.into_iter().enumerate() {
            let step = match &whole.kind {
                PatternKind::Record(_, fields) => Step::Field(&fields[index].0.text),
                _ => Step::Part(value.parts().0.variant, at),
            };
            let place = place.map(|place| place.clone().then(step));
            if !self.matches(pattern, &value.parts().1[at], place.as_ref())? {
                return Ok(false);
            }
        }
        Ok(true)
    }

    fn subject(&mut self, subject: &'p Expr, is_changed: bool) -> Result<Place<'p>> {
        if is_changed {
            self.place(subject)
        } else {
            self.read_place(subject)
        }
    }

    /// `let pattern = subject`
    pub(super) fn bind(&mut self, pattern: &'p Pattern, subject: &'p Expr) -> Result<bool> {
        let place = self.subject(subject, has_var(pattern))?;
        let value = self.read(&place)?;
        self.matches(pattern, &value, Some(&place))
    }

    /// Runs the block if all conditions hold.
    pub(super) fn guarded(
        &mut self,
        conditions: &'p [Condition],
        block: &'p Block,
    ) -> Result<Option<Value>> {
        self.scoped(|this| {
            if !this.all_hold(conditions)? {
                return Ok(None);
            }
            this.block(block).map(Some)
        })
    }

    /// Declares the variables of the patterns.
    pub(super) fn all_hold(&mut self, conditions: &'p [Condition]) -> Result<bool> {
        for condition in conditions {
            let holds = match condition {
                Condition::Holds(condition) => self.holds(Some(condition))?,
                Condition::Matches(pattern, subject) => self.bind(pattern, subject)?,
            };
            if !holds {
                return Ok(false);
            }
        }
        Ok(true)
    }

    pub(super) fn branch(&mut self, branch: &'p If) -> Result {
        for (conditions, block) in &branch.arms {
            if let Some(value) = self.guarded(conditions, block)? {
                return Ok(value);
            }
        }
        self.optional_block(&branch.otherwise)
    }

    pub(super) fn choose_arm(&mut self, choice: &'p Match) -> Result {
        let mut patterns = choice.arms.iter().flat_map(|arm| &arm.patterns);
        let place = self.subject(&choice.subject, patterns.any(has_var))?;
        let subject = self.read(&place)?;
        for arm in &choice.arms {
            let result = self.scoped(|this| -> Result<_> {
                let mut matches = false;
                for pattern in &arm.patterns {
                    matches = matches || this.matches(pattern, &subject, Some(&place))?;
                }
                let is_taken = matches && this.holds(arm.condition.as_ref())?;
                is_taken.then(|| this.block(&arm.body)).transpose()
            });
            if let Some(value) = result? {
                return Ok(value);
            }
        }
        panic!("no arm matches {subject}")
    }

    /// Calls `visit` for each element that meets the conditions of all clauses, until it returns false.
    pub(super) fn each(
        &mut self,
        clause: &'p ForClause,
        mut visit: impl FnMut(&mut Self) -> Result<bool>,
    ) -> Result<()> {
        match &clause.source {
            Source::Values(source) if has_var(clause.second.as_ref().unwrap_or(&clause.first)) => {
                self.each_in_place(clause, source, visit)
            }
            _ => self.turns(clause, &clause.further, &mut visit).map(drop),
        }
    }

    /// `for var x in xs` goes over the indices or keys that the collection had at the start.
    fn each_in_place(
        &mut self,
        clause: &'p ForClause,
        source: &'p Expr,
        mut visit: impl FnMut(&mut Self) -> Result<bool>,
    ) -> Result<()> {
        let collection = self.place(source)?;
        let keys = match self.read(&collection)? {
            Value::List(items) => (0..items.len()).map(Value::count).collect(),
            map => map.elements(),
        };
        for key in keys {
            self.spend(1)?;
            if matches!(self.read(&collection)?, Value::Map(map) if map.position(&key).is_none()) {
                continue;
            }
            let place = collection.clone().then(Step::Index(key.clone()));
            let value = self.read(&place).or(Err(REPLACED))?;
            let continues = self.scoped(|this| {
                if clause.second.is_some() {
                    this.matches(&clause.first, &key, None)?;
                }
                this.matches(
                    clause.second.as_ref().unwrap_or(&clause.first),
                    &value,
                    Some(&place),
                )?;
                visit(this)
            });
            if !continues? {
                break;
            }
        }
        Ok(())
    }

    /// Returns false if `visit` has.
    fn turns(
        &mut self,
        clause: &'p ForClause,
        further: &'p [ForClause],
        visit: &mut dyn FnMut(&mut Self) -> Result<bool>,
    ) -> Result<bool> {
        let rounds: Box<dyn Iterator<Item = (Value, Value)>> = match &clause.source {
            Source::Range(from, to) => {
                let numbers = self.expr(from)?.int()..self.expr(to)?.int();
                Box::new(numbers.map(|number| (Value::Int(number), Value::Nothing)))
            }
            Source::Values(source) => match self.expr(source)? {
                Value::Map(map) => Box::new(Rc::unwrap_or_clone(map.entries).into_iter()),
                list if clause.second.is_some() => {
                    Box::new((0..).map(Value::Int).zip(list.elements()))
                }
                list => Box::new(list.elements().into_iter().map(|it| (it, Value::Nothing))),
            },
        };
        for (first, second) in rounds {
            self.spend(1)?;
            let continues = self.scoped(|this| {
                this.matches(&clause.first, &first, None)?;
                if let Some(pattern) = &clause.second {
                    this.matches(pattern, &second, None)?;
                }
                match (this.holds(clause.condition.as_ref())?, further) {
                    (false, _) => Ok::<_, Stop>(true),
                    (true, []) => visit(this),
                    (true, [next, further @ ..]) => this.turns(next, further, visit),
                }
            });
            if !continues? {
                return Ok(false);
            }
        }
        Ok(true)
    }
}
