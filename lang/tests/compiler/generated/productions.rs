//! Which productions of the grammar a tree consists of.
//!
//! Every match names all variants: a new one does not compile until it is counted here.

use std::collections::BTreeMap;

use pasc_lang::ast::*;

/// How often each production was made.
#[derive(Default, Debug)]
pub(crate) struct Productions {
    pub(crate) counts: BTreeMap<String, usize>,
}

impl Productions {
    fn saw(&mut self, name: &str) {
        *self.counts.entry(name.to_string()).or_default() += 1;
    }

    fn saw_if(&mut self, condition: bool, name: &str) {
        if condition {
            self.saw(name);
        }
    }

    pub(crate) fn program(&mut self, program: &Program) {
        program.items.iter().for_each(|item| self.item(&item.kind));
    }

    fn item(&mut self, item: &ItemKind) {
        match item {
            ItemKind::Use(Use::Library(_)) => self.named(&["item use", "use library"]),
            ItemKind::Use(Use::File(_)) => self.named(&["item use", "use file"]),
            ItemKind::Param(variable) => {
                self.saw("item param");
                self.variable(variable);
            }
            ItemKind::Const(variable) => {
                self.saw("item const");
                self.variable(variable);
            }
            ItemKind::Enum(found) => {
                self.saw("item enum");
                found
                    .variants
                    .iter()
                    .flat_map(|variant| &variant.fields)
                    .for_each(|ty| self.ty(ty));
            }
            ItemKind::Function(function) => self.function(function),
            ItemKind::Record(fields) => {
                self.saw("item record");
                self.saw_if(!fields.type_parameters.is_empty(), "generic record");
                self.saw_if(fields.byte_order.is_some(), "packed record");
                self.fields(fields);
            }
            ItemKind::Message(fields) => {
                self.saw("item message");
                self.fields(fields);
            }
            ItemKind::Drop(gone) => {
                self.saw(if gone.is_timer {
                    "item drop timer"
                } else {
                    "item drop"
                });
            }
            ItemKind::State(variables) => {
                self.saw("item state");
                variables
                    .iter()
                    .for_each(|variable| self.variable(variable));
            }
            ItemKind::Timer(timer) => {
                self.saw("item timer");
                self.saw_if(timer.key.is_some(), "timer with a key");
                self.saw_if(timer.volatile, "timer volatile");
            }
            ItemKind::Handler(handler) => self.handler(handler),
            ItemKind::Invariant(invariant) => {
                self.saw("item invariant");
                self.block(&invariant.body);
            }
            ItemKind::Test(test) => {
                self.saw("item test");
                self.saw_if(!test.with.is_empty(), "test with a parameter");
                test.steps.iter().for_each(|step| self.step(&step.kind));
            }
            ItemKind::Error => self.saw("item error"),
        }
    }

    fn named(&mut self, names: &[&str]) {
        names.iter().for_each(|name| self.saw(name));
    }

    fn fields(&mut self, declared: &Fields) {
        for field in &declared.fields {
            self.ty(&field.ty);
            if let Some(value) = &field.value {
                self.saw("field with a default");
                self.expr(value);
            }
        }
    }

    fn variable(&mut self, variable: &Variable) {
        self.ty(&variable.ty);
        self.saw_if(variable.volatile, "variable volatile");
        match &variable.value {
            Some(value) => {
                self.saw("variable with a value");
                self.expr(value);
            }
            None => self.saw("variable without value"),
        }
    }

    fn function(&mut self, function: &Function) {
        self.named(&[
            "item function",
            if function.is_proc { "proc" } else { "fn" },
        ]);
        for parameter in &function.type_parameters {
            let bounded = !parameter.bounds.is_empty();
            self.saw(if bounded {
                "type parameter with bounds"
            } else {
                "type parameter"
            });
        }
        for parameter in &function.parameters {
            self.saw(if parameter.changeable {
                "var parameter"
            } else {
                "parameter"
            });
            self.ty(&parameter.ty);
        }
        function.result.iter().for_each(|ty| self.ty(ty));
        self.block(&function.body);
    }

    fn handler(&mut self, handler: &Handler) {
        self.saw("item handler");
        self.saw(match &handler.event {
            Event::Message(names) if names.len() > 1 => "event of several messages",
            Event::Message(_) => "event message",
            Event::Timer(_) => "event timer",
            Event::Start(_) => "event start",
            Event::Upgrade(..) => "event upgrade",
        });
        self.saw_if(handler.binding.is_some(), "handler binding");
        if let Some(guard) = &handler.guard {
            self.saw("guard");
            self.expr(guard);
        }
        self.block(&handler.body);
    }

    fn step(&mut self, step: &StepKind) {
        match step {
            StepKind::Start => self.saw("step start"),
            StepKind::Send { message, from } => {
                self.saw("step send");
                self.literal(message);
                self.expr(from);
            }
            StepKind::Expect { message, to } => {
                self.saw(if to.is_some() {
                    "step expect to"
                } else {
                    "step expect"
                });
                self.literal(message);
            }
            StepKind::ExpectUnordered(messages) => {
                self.saw("step expect unordered");
                messages.iter().for_each(|message| self.literal(&message.0));
            }
            StepKind::Let(value) => {
                self.saw("step let");
                self.expr(&value.value);
            }
            StepKind::ExpectNothing => self.saw("step expect nothing"),
            StepKind::Advance(by) => {
                self.saw("step advance");
                self.expr(by);
            }
            StepKind::Assert(condition) => {
                self.saw("step assert");
                self.expr(condition);
            }
            StepKind::Error => self.saw("step error"),
        }
    }

    fn ty(&mut self, ty: &Type) {
        self.saw(match ty.form {
            TypeForm::Named => "type named",
            TypeForm::Tuple => "type tuple",
            TypeForm::Function => "type function",
            TypeForm::FunctionWithResult => "type function with result",
            TypeForm::Sized => "type with a size",
        });
        self.saw_if(
            ty.form == TypeForm::Named && !ty.arguments.is_empty(),
            "type with arguments",
        );
        ty.arguments.iter().for_each(|argument| self.ty(argument));
    }

    fn block(&mut self, block: &Block) {
        block
            .statements
            .iter()
            .for_each(|statement| self.statement(&statement.kind));
    }

    fn statement(&mut self, statement: &StatementKind) {
        match statement {
            StatementKind::Let {
                changeable,
                pattern,
                ty,
                value,
                otherwise,
            } => {
                self.saw(match (otherwise, ty, changeable) {
                    (Some(_), _, _) => "statement let else",
                    (None, _, true) => "statement var",
                    (None, Some(_), false) => "statement let with type",
                    (None, None, false) => "statement let",
                });
                self.pattern(pattern);
                ty.iter().for_each(|ty| self.ty(ty));
                self.expr(value);
                otherwise.iter().for_each(|block| self.block(block));
            }
            StatementKind::Assign {
                place,
                operator,
                value,
            } => {
                let with = operator.is_some();
                self.saw(if with {
                    "statement assign with operator"
                } else {
                    "statement assign"
                });
                self.expr(place);
                self.expr(value);
            }
            StatementKind::Expr(value) => {
                self.saw("statement expr");
                self.expr(value);
            }
            StatementKind::Value(value) => {
                self.saw("statement value");
                self.expr(value);
            }
            StatementKind::If(value) => {
                self.saw("statement if");
                self.if_value(value);
            }
            StatementKind::Match(value) => {
                self.saw("statement match");
                self.match_value(value);
            }
            StatementKind::Attempt(value) => self.attempt("statement attempt", value),
            StatementKind::Fail(None) => self.saw("statement fail"),
            StatementKind::Fail(Some(value)) => {
                self.saw("statement fail with value");
                self.expr(value);
            }
            StatementKind::For { clause, body } => {
                self.saw("statement for");
                self.clause(clause);
                self.block(body);
            }
            StatementKind::Assert(condition) => {
                self.saw("statement assert");
                self.expr(condition);
            }
            StatementKind::While { conditions, body } => {
                self.saw("statement while");
                self.conditions(conditions);
                self.block(body);
            }
            StatementKind::Break => self.saw("statement break"),
            StatementKind::Continue => self.saw("statement continue"),
            StatementKind::Return(None) => self.saw("statement return"),
            StatementKind::Return(Some(value)) => {
                self.saw("statement return value");
                self.expr(value);
            }
            StatementKind::Send { to, message } => {
                self.saw("statement send");
                self.expr(to);
                self.expr(message);
            }
            StatementKind::Reply(message) => {
                self.saw("statement reply");
                self.expr(message);
            }
            StatementKind::Broadcast { to, message } => {
                self.saw("statement broadcast");
                self.expr(to);
                self.expr(message);
            }
            StatementKind::SetTimer { timer, delay } => {
                self.saw("statement set");
                self.timer(timer);
                self.expr(delay);
            }
            StatementKind::CancelTimer(timer) => {
                self.saw("statement cancel");
                self.timer(timer);
            }
            StatementKind::Error => self.saw("statement error"),
        }
    }

    fn timer(&mut self, timer: &TimerName) {
        if let Some(key) = &timer.key {
            self.saw("timer key");
            self.expr(key);
        }
    }

    fn if_value(&mut self, value: &If) {
        self.saw_if(value.arms.len() > 1, "if with else if");
        self.saw_if(value.otherwise.is_some(), "if with else");
        for (conditions, block) in &value.arms {
            self.conditions(conditions);
            self.block(block);
        }
        value.otherwise.iter().for_each(|block| self.block(block));
    }

    fn conditions(&mut self, conditions: &[Condition]) {
        self.saw_if(conditions.len() > 1, "conditions in a row");
        for condition in conditions {
            match condition {
                Condition::Holds(value) => {
                    self.saw("condition holds");
                    self.expr(value);
                }
                Condition::Matches(pattern, value) => {
                    self.saw("condition matches");
                    self.pattern(pattern);
                    self.expr(value);
                }
            }
        }
    }

    fn pattern(&mut self, pattern: &Pattern) {
        let (name, parts): (&str, &[Pattern]) = match &pattern.kind {
            PatternKind::Name(_) => ("pattern name", &[]),
            PatternKind::Var(_) => ("pattern var", &[]),
            PatternKind::Call(_, parts) => ("pattern call", parts),
            PatternKind::Variant(_, _, parts) => ("pattern variant", parts),
            PatternKind::Tuple(parts) => ("pattern tuple", parts),
            PatternKind::Literal(_) => ("pattern literal", &[]),
            PatternKind::Record(_, fields) => {
                fields.iter().for_each(|field| self.pattern(&field.1));
                ("pattern record", &[])
            }
        };
        self.saw(name);
        parts.iter().for_each(|part| self.pattern(part));
    }

    fn literal(&mut self, literal: &Literal) {
        literal.fields.iter().for_each(|field| self.expr(&field.1));
    }

    fn all(&mut self, name: &str, parts: &[Expr]) {
        self.saw(name);
        parts.iter().for_each(|part| self.expr(part));
    }

    fn expr(&mut self, expr: &Expr) {
        let one = std::slice::from_ref;
        match &expr.kind {
            // Both are the token for numbers.
            ExprKind::Int(_) | ExprKind::Float(_) => self.saw("expr int"),
            ExprKind::Duration(_) => self.saw("expr duration"),
            ExprKind::Bool(_) => self.saw("expr bool"),
            ExprKind::Text(_) => self.saw("expr text"),
            ExprKind::Bytes(_) => self.saw("expr bytes"),
            ExprKind::Interpolation(_, values) => self.all("expr interpolation", values),
            ExprKind::Name(_) => self.saw("expr name"),
            ExprKind::Tuple(parts) => self.all("expr tuple", parts),
            ExprKind::Variant(_, _, None) => self.saw("expr variant"),
            ExprKind::Variant(_, _, Some(parts)) => self.all("expr variant with values", parts),
            ExprKind::Slice(base, from, to) => {
                self.all("expr slice", one(base));
                from.iter()
                    .for_each(|from| self.all("expr slice from", one(from)));
                to.iter().for_each(|to| self.all("expr slice to", one(to)));
            }
            ExprKind::Lambda(_, body) => self.all("expr lambda", one(body)),
            ExprKind::Field(base, _) => self.all("expr field", one(base)),
            ExprKind::Index(base, index) => {
                self.all("expr index", one(base));
                self.expr(index);
            }
            ExprKind::Call(_, arguments) => self.all("expr call", arguments),
            ExprKind::Method(base, _, arguments) => {
                self.all("expr method", one(base));
                arguments.iter().for_each(|argument| self.expr(argument));
            }
            ExprKind::Quantifier(_, body, clause) => {
                self.all("expr quantifier", one(body));
                self.clause(clause);
            }
            ExprKind::Unary(UnaryOperator::Negate, inner) => self.all("unary -", one(inner)),
            ExprKind::Unary(UnaryOperator::Not, inner) => self.all("unary not", one(inner)),
            ExprKind::Binary(operator, a, b) => {
                self.all(&format!("binary {}", operator.sign()), one(a));
                self.expr(b);
            }
            ExprKind::Literal(literal) => {
                self.saw("expr literal");
                self.literal(literal);
            }
            ExprKind::Update(name, base, fields) => {
                self.saw(match name {
                    Some(_) => "expr update with name",
                    None => "expr update",
                });
                self.expr(base);
                fields.iter().for_each(|field| self.expr(&field.1));
            }
            ExprKind::Map(entries) => {
                self.saw("expr map");
                entries
                    .iter()
                    .for_each(|(key, value)| [key, value].into_iter().for_each(|e| self.expr(e)));
            }
            ExprKind::MapComprehension(key, value, clause) => {
                self.all("expr map comprehension", one(key));
                self.expr(value);
                self.clause(clause);
            }
            ExprKind::List(items) => self.all("expr list", items),
            ExprKind::ListComprehension(item, clause) => {
                self.all("expr list comprehension", one(item));
                self.clause(clause);
            }
            ExprKind::Set(items) => self.all("expr set", items),
            ExprKind::SetComprehension(item, clause) => {
                self.all("expr set comprehension", one(item));
                self.clause(clause);
            }
            ExprKind::If(value) => {
                self.saw("expr if");
                self.if_value(value);
            }
            ExprKind::Match(value) => {
                self.saw("expr match");
                self.match_value(value);
            }
            ExprKind::Attempt(value) => self.attempt("expr attempt", value),
            ExprKind::Error => self.saw("expr error"),
        }
    }

    fn attempt(&mut self, name: &str, value: &Attempt) {
        self.saw(name);
        self.block(&value.body);
        value.otherwise.iter().for_each(|block| self.block(block));
    }

    fn match_value(&mut self, value: &Match) {
        self.expr(&value.subject);
        for arm in &value.arms {
            self.saw("arm");
            self.saw_if(arm.patterns.len() > 1, "arm of several patterns");
            arm.patterns
                .iter()
                .for_each(|pattern| self.pattern(pattern));
            if let Some(condition) = &arm.condition {
                self.saw("arm with a condition");
                self.expr(condition);
            }
            self.block(&arm.body);
        }
    }

    fn clause(&mut self, clause: &ForClause) {
        self.pattern(&clause.first);
        if let Some(second) = &clause.second {
            self.saw("clause with two names");
            self.pattern(second);
        }
        match &clause.source {
            Source::Values(values) => {
                self.saw("clause of values");
                self.expr(values);
            }
            Source::Range(from, to) => {
                self.saw("clause of a range");
                self.expr(from);
                self.expr(to);
            }
        }
        if let Some(condition) = &clause.condition {
            self.saw("clause with a condition");
            self.expr(condition);
        }
    }
}

/// Every production that must be made.
pub(crate) const ALL: &[&str] = &[
    "arm",
    "arm of several patterns",
    "arm with a condition",
    "binary !=",
    "binary %",
    "binary *",
    "binary +",
    "binary -",
    "binary /",
    "binary <",
    "binary <=",
    "binary ==",
    "binary >",
    "binary >=",
    "binary and",
    "binary in",
    "binary not in",
    "binary or",
    "clause of a range",
    "clause of values",
    "clause with a condition",
    "clause with two names",
    "condition holds",
    "condition matches",
    "conditions in a row",
    "event message",
    "event of several messages",
    "event start",
    "event timer",
    "event upgrade",
    "expr attempt",
    "expr bool",
    "expr bytes",
    "expr call",
    "expr duration",
    "expr field",
    "expr if",
    "expr index",
    "expr int",
    "expr interpolation",
    "expr lambda",
    "expr list",
    "expr list comprehension",
    "expr literal",
    "expr map",
    "expr map comprehension",
    "expr match",
    "expr method",
    "expr name",
    "expr quantifier",
    "expr set",
    "expr set comprehension",
    "expr slice",
    "expr slice from",
    "expr slice to",
    "expr text",
    "expr tuple",
    "expr update",
    "expr update with name",
    "expr variant",
    "expr variant with values",
    "field with a default",
    "fn",
    "generic record",
    "guard",
    "handler binding",
    "if with else",
    "if with else if",
    "item const",
    "item drop",
    "item drop timer",
    "item enum",
    "item function",
    "item handler",
    "item invariant",
    "item message",
    "item param",
    "item record",
    "item state",
    "item test",
    "item timer",
    "item use",
    "packed record",
    "parameter",
    "pattern call",
    "pattern literal",
    "pattern name",
    "pattern var",
    "pattern record",
    "pattern tuple",
    "pattern variant",
    "proc",
    "statement assert",
    "statement assign",
    "statement assign with operator",
    "statement attempt",
    "statement break",
    "statement broadcast",
    "statement cancel",
    "statement continue",
    "statement expr",
    "statement fail",
    "statement fail with value",
    "statement for",
    "statement if",
    "statement let",
    "statement let else",
    "statement let with type",
    "statement match",
    "statement reply",
    "statement return",
    "statement return value",
    "statement send",
    "statement set",
    "statement value",
    "statement var",
    "statement while",
    "step advance",
    "step assert",
    "step expect",
    "step expect nothing",
    "step expect to",
    "step expect unordered",
    "step let",
    "step send",
    "step start",
    "test with a parameter",
    "timer key",
    "timer with a key",
    "timer volatile",
    "type named",
    "type tuple",
    "type function",
    "type function with result",
    "type with a size",
    "type with arguments",
    "type parameter",
    "type parameter with bounds",
    "unary -",
    "unary not",
    "use file",
    "use library",
    "var parameter",
    "variable volatile",
    "variable with a value",
    "variable without value",
];

/// Productions that no accepted program has.
pub(crate) const NEVER: &[&str] = &[
    // What the parser puts where it recovered.
    "item error",
    "statement error",
    "step error",
    "expr error",
];
