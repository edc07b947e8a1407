//! Statements.

use super::choices::Generator;
use super::expressions::Want::{Known, Nothing, Written};
use crate::generated::data::schema::Ty::*;
use crate::generated::data::schema::{Ty, list, map, messages, option, set};

impl Generator<'_> {
    pub(super) fn message(&mut self) -> String {
        let (name, fields) = self.one(&messages()).clone();
        if fields.is_empty() {
            return name.to_string();
        }
        let literal = format!("{name} {{ {} }}", self.fields(&fields, 2));
        if self.once_in(4) {
            let (field, ty) = self.one(&fields).clone();
            let value = self.expr(&ty, 1, Written);
            return format!("{name} {{ ..{literal}, {field}: {value} }}");
        }
        literal
    }

    pub(super) fn effect(&mut self) -> String {
        if !self.around.effects || self.around.result.is_some() {
            return self.let_statement();
        }
        match self.pick(8) {
            0 | 1 if self.around.sender => format!("reply {}", self.message()),
            0..3 => format!(
                "send {}, {}",
                self.expr(&Address, 1, Nothing),
                self.message()
            ),
            3 => format!("broadcast friends, {}", self.message()),
            4 => format!("broadcast peers, {}", self.message()),
            5 => format!("set tick in {}", self.expr(&Duration, 1, Nothing)),
            6 => format!(
                "set wait({}) in {}",
                self.expr(&Int, 1, Nothing),
                self.expr(&Duration, 1, Nothing)
            ),
            _ => (*self.one(&["cancel tick", "cancel wait(1)", "cancel wait(0)"])).to_string(),
        }
    }

    /// A call whose value, if it has one, is given a name: nothing else looks on meanwhile.
    pub(super) fn call_statement(&mut self) -> String {
        let by = self.expr(&Int, 1, Nothing);
        let (name, choice) = (self.name("got"), self.pick(4));
        let call = match choice {
            3 if self.around.effects => {
                return format!("all_of({}, noted)", self.expr(&list(Int), 1, Nothing));
            }
            0 if self.around.effects => format!("bump({by})"),
            1 => match self.changeable(&list(Int)) {
                Some(place) => return format!("swap({place}, {by})"),
                None => format!("sum_to({})", self.pick(5)),
            },
            _ => match self.changeable(&Int) {
                Some(place) => format!("raise({place}, {by})"),
                None => format!("sum_to({})", self.pick(5)),
            },
        };
        self.see(&name, &Int, false);
        format!("let {name} = {call}")
    }

    pub(super) fn if_statement(&mut self, depth: usize) -> String {
        let condition = self.expr(&Bool, 2, Nothing);
        let mut out = format!("if {condition} {}", self.block(depth + 1));
        if self.once_in(3) {
            let (name, value) = (self.name("in"), self.expr(&option(Int), 1, Nothing));
            self.see(&name, &Int, false);
            let more = match self.pick(3) {
                0 => format!(" and {}", self.expr(&Bool, 0, Nothing)),
                1 => format!(" and {name} > 0 and let step = {name}"),
                _ => String::new(),
            };
            let block = self.block(depth + 1);
            self.scope.pop();
            out += &format!(" else if let some({name}) = {value}{more} {block}");
        }
        if self.once_in(2) {
            out += &format!(" else {}", self.block(depth + 1));
        }
        out
    }

    pub(super) fn in_loop(&mut self, depth: usize) -> String {
        let before = std::mem::replace(&mut self.around.in_loop, true);
        let block = self.block(depth + 1);
        self.around.in_loop = before;
        block
    }

    pub(super) fn loop_statement(&mut self, depth: usize) -> String {
        let name = self.name("each");
        let (head, ty) = match self.pick(6) {
            0 => (
                format!("{name} in {}", self.expr(&list(Int), 1, Nothing)),
                Int,
            ),
            1 => (
                format!("{name} in {}", self.expr(&set(Int), 1, Nothing)),
                Int,
            ),
            2 => (
                format!("{name}, _ in {}", self.expr(&map(Int, Int), 1, Nothing)),
                Int,
            ),
            3 => (format!("{name} in {}..{}", self.pick(3), self.pick(5)), Int),
            4 => (
                format!("_, {name} in {}", self.expr(&list(Text), 1, Nothing)),
                Text,
            ),
            _ => (
                format!(
                    "(_, {name}) in {}",
                    self.expr(&list(Tuple(vec![Int, Text])), 1, Nothing)
                ),
                Text,
            ),
        };
        self.see(&name, &ty, false);
        let block = self.in_loop(depth);
        self.scope.pop();
        format!("for {head} {block}")
    }

    pub(super) fn while_let(&mut self, depth: usize) -> String {
        let (xs, name) = (self.name("stack"), self.name("top"));
        let value = self.expr(&list(Int), 1, Written);
        self.see(&name, &Int, false);
        let block = self.in_loop(depth);
        self.scope.pop();
        format!("var {xs}: list<int> = {value}\n    while let some({name}) = {xs}.pop() {block}")
    }

    /// A value of which a part is changed through a name.
    pub(super) fn changed_part(&mut self, depth: usize) -> String {
        let (whole, part) = (self.name("whole"), self.name("part"));
        let (ty, pattern, inside) = match self.pick(3) {
            0 => (option(Int), format!("some(var {part})"), Int),
            1 => (Enum, format!("Mode.At(var {part})"), Int),
            _ => (Enum, format!("Mode.Pair(_, var {part})"), list(Int)),
        };
        let value = self.expr(&ty, 2, Written);
        self.see(&whole, &ty, false);
        self.see(&part, &inside, true);
        let block = self.block(depth + 1);
        self.scope.pop();
        let ty = ty.source();
        format!("var {whole}: {ty} = {value}\n    if let {pattern} = {whole} {block}")
    }

    pub(super) fn while_statement(&mut self, depth: usize) -> String {
        let (name, most) = (self.name("n"), self.pick(4));
        self.see(&name, &Int, false);
        let block = self.in_loop(depth);
        self.scope.pop();
        let counted = block.replacen("{\n", &format!("{{\n    {name} += 1\n"), 1);
        format!("var {name} = 0\n    while {name} < {most} {counted}")
    }

    /// At least one statement, each on its line; their names are gone afterwards.
    pub(super) fn statements(&mut self, most: usize, depth: usize) -> String {
        let before = self.scope.len();
        let mut out = String::new();
        for _ in 0..1 + self.pick(most) {
            out += &format!("    {}\n", self.statement(depth));
        }
        self.scope.truncate(before);
        out
    }

    pub(super) fn block(&mut self, depth: usize) -> String {
        format!("{{\n{}    }}", self.statements(2, depth))
    }

    pub(super) fn statement(&mut self, depth: usize) -> String {
        let nested = if depth < 3 { 24 } else { 14 };
        match self.pick(nested) {
            0 => self.let_statement(),
            1 => self.variable(),
            2..5 => self.assignment(),
            5 | 6 => self.update(),
            7 | 8 => self.change(),
            9 => self.let_else(depth),
            10 | 11 => self.effect(),
            12 if self.once_in(4) => {
                let condition = self.expr(&Bool, 1, Nothing);
                let other = self.expr(&Bool, 0, Nothing);
                format!("assert {condition} or {other}")
            }
            12 => self.call_statement(),
            13 => self.jump(),
            14 | 15 => self.if_statement(depth),
            16 => {
                let ty = self.subject();
                let subject = self.expr(&ty, 1, Nothing);
                let arms = self.arms(&ty, |generator| generator.block(depth + 1));
                format!("match {subject} {{\n{}\n    }}", arms.join("\n"))
            }
            17..20 => self.loop_statement(depth),
            20 if self.once_in(2) => self.changed_part(depth),
            20 => self.while_let(depth),
            21 | 22 => self.attempt(depth),
            _ => self.while_statement(depth),
        }
    }

    pub(super) fn let_statement(&mut self) -> String {
        let (ty, name) = (self.ty(), self.name("it"));
        match self.pick(5) {
            0 => {
                let value = self.expr(&ty, 3, Written);
                self.see(&name, &ty, false);
                format!("let {name}: {} = {value}", ty.source())
            }
            4 => {
                let value = self.attempt_value(&ty);
                self.see(&name, &ty, false);
                format!("let {name}: {} = {value}", ty.source())
            }
            1 => {
                let value = self.expr(&Tuple(vec![Int, Text]), 2, Nothing);
                let other = self.name("it");
                self.see(&name, &Int, false);
                self.see(&other, &Text, false);
                format!("let ({name}, {other}) = {value}")
            }
            2 => format!("let _ = {}", self.expr(&ty, 2, Nothing)),
            _ => {
                let value = self.expr(&ty, 3, Nothing);
                self.see(&name, &ty, false);
                format!("let {name} = {value}")
            }
        }
    }

    pub(super) fn variable(&mut self) -> String {
        let (ty, name) = (self.ty(), self.name("v"));
        let value = self.expr(&ty, 2, Written);
        self.see(&name, &ty, true);
        format!("var {name}: {} = {value}", ty.source())
    }

    pub(super) fn changeable(&mut self, ty: &Ty) -> Option<String> {
        self.place(ty, true)
    }

    pub(super) fn assignment(&mut self) -> String {
        let ty = self.ty();
        match self.changeable(&ty) {
            Some(place) => {
                let value = self.expr(&ty, 3, Nothing);
                format!("{place} = {value}")
            }
            None => self.variable(),
        }
    }

    pub(super) fn update(&mut self) -> String {
        let ty = self
            .one(&[Int, Int, Text, list(Int), Duration, Bytes])
            .clone();
        let Some(place) = self.changeable(&ty) else {
            return self.variable();
        };
        let sign = match ty {
            Int => *self.one(&["+", "-", "*", "/", "%"]),
            Duration => *self.one(&["+", "-"]),
            _ => "+",
        };
        format!("{place} {sign}= {}", self.expr(&ty, 2, Nothing))
    }

    /// A method that changes its place.
    pub(super) fn change(&mut self) -> String {
        let ty = self
            .one(&[list(Int), set(Int), map(Int, Int), list(Text)])
            .clone();
        let Some(place) = self.changeable(&ty) else {
            return self.variable();
        };
        let more = self.expr(&ty, 1, Nothing);
        let inner = match &ty {
            List(inner) => (**inner).clone(),
            _ => Int,
        };
        let (x, y) = (self.expr(&inner, 1, Nothing), self.expr(&Int, 1, Nothing));
        let small = self.pick(4);
        let call = match (&ty, self.pick(6)) {
            (_, 0) => format!("extend({more})"),
            (_, 1) if self.once_in(3) => "clear()".to_string(),
            (List(_), 2) => format!("insert({small}, {x})"),
            (List(_), 3) => format!("truncate({small})"),
            (List(_), 4) => format!("remove({small})"),
            (List(_), _) => format!("push({x})"),
            (Set(_), 2 | 3) => format!("remove({x})"),
            (Set(_), 4) => {
                let name = self.name("new");
                self.see(&name, &Bool, false);
                return format!("let {name} = {place}.insert({x})");
            }
            (Set(_), _) => format!("add({x})"),
            (_, 2 | 3) => format!("remove({y})"),
            _ => format!("insert({x}, {y})"),
        };
        format!("{place}.{call}")
    }

    pub(super) fn let_else(&mut self, depth: usize) -> String {
        let name = self.name("got");
        let value = self.expr(&option(Int), 2, Nothing);
        let before = self.scope.len();
        let leaves = self.leaves();
        let extra = if depth < 3 && self.once_in(3) {
            format!("{}\n        ", self.update())
        } else {
            String::new()
        };
        self.scope.truncate(before);
        self.see(&name, &Int, false);
        format!("let some({name}) = {value} else {{\n        {extra}{leaves}\n    }}")
    }

    /// A jump out of here.
    pub(super) fn leaves(&mut self) -> String {
        if self.around.in_loop && self.pick(2) == 0 {
            return (*self.one(&["continue", "break"])).to_string();
        }
        if self.around.can_fail && self.pick(2) == 0 {
            let value = self.around.fails_with.clone().filter(|_| self.pick(3) > 0);
            return match value {
                Some(ty) => format!("fail {}", self.expr(&ty, 1, Known)),
                None => "fail".to_string(),
            };
        }
        match self.around.result.clone() {
            Some(result) => format!("return {}", self.expr(&result, 1, Known)),
            None => "return".to_string(),
        }
    }

    pub(super) fn jump(&mut self) -> String {
        let condition = self.expr(&Bool, 2, Nothing);
        format!("if {condition} {{ {} }}", self.leaves())
    }

    /// An attempt; in its body `fail` is possible.
    pub(crate) fn attempt(&mut self, depth: usize) -> String {
        let body = self.failing(None, |generator| generator.block(depth + 1));
        match self.pick(3) {
            0 => format!("attempt {body}"),
            _ => format!("attempt {body} else {}", self.block(depth + 1)),
        }
    }

    /// An attempt with a value, to be the value of a variable of that type.
    pub(crate) fn attempt_value(&mut self, ty: &Ty) -> String {
        let body = self.failing(Some(ty.clone()), |generator| {
            let before = generator.statements(2, 3);
            let value = generator.expr(ty, 2, Nothing);
            format!("{{\n{before}    {value}\n    }}")
        });
        let otherwise = self.expr(ty, 1, Nothing);
        format!("attempt {body} else {{\n    {otherwise}\n    }}")
    }

    fn failing(&mut self, value: Option<Ty>, make: impl FnOnce(&mut Self) -> String) -> String {
        let before = self.around.clone();
        (self.around.can_fail, self.around.fails_with) = (true, value);
        let made = make(self);
        self.around = before;
        made
    }
}
