//! Encodes the constructs that the released tree has no types for. Each becomes an older construct with a name that contains a
//! space, which no program can write.

use super::ast::*;
use super::convert::Convert;
use crate::source::Span;
use crate::syntax::ast as own;

/// The first setting of a test that starts before a migration. Its value is the number.
pub const FROM_MIGRATION: &str = "from migration";

fn name(text: &str, span: Span) -> Name {
    let text = text.to_owned();
    Name { text, span }
}

fn leaf(kind: ExprKind, span: Span) -> Expr {
    let depth = 1;
    Expr { kind, span, depth }
}

fn call(name: Name, arguments: Vec<Expr>) -> Expr {
    Expr {
        span: name.span,
        depth: arguments.iter().map(|it| it.depth).max().unwrap_or(1),
        kind: ExprKind::Call(name, arguments),
    }
}

fn let_step(name: Name, ty: Option<Type>, value: Expr) -> StepKind {
    StepKind::Let(TestLet { name, ty, value })
}

/// An `on upgrade` whose guard is the migration's title.
impl Convert for own::Migration {
    type Released = Handler;

    fn convert(self) -> Handler {
        Handler {
            guard: Some(leaf(ExprKind::Text(self.title()), self.head)),
            event: Event::Upgrade(self.head, self.old.convert()),
            binding: self.binding,
            body: self.body.convert(),
        }
    }
}

/// The handler of a message.
pub(super) fn end(span: Span) -> Event {
    Event::Message(vec![name(pasc_vm::program::end::NAME, span)])
}

/// A record with one field.
impl Convert for own::Alias {
    type Released = Fields;

    fn convert(self) -> Fields {
        let field = Field {
            name: name("other name for", self.ty.span),
            ty: self.ty.convert(),
            value: None,
        };
        Fields {
            name: self.name,
            type_parameters: Vec::new(),
            byte_order: None,
            fields: vec![field],
        }
    }
}

/// The name after `else` becomes the first statement of that block.
impl Convert for own::Attempt {
    type Released = Attempt;

    fn convert(self) -> Attempt {
        let mut otherwise = self.otherwise.convert();
        if let Some((reason, block)) = self.reason.zip(otherwise.as_mut()) {
            let span = reason.span;
            let kind = StatementKind::Expr(call(
                name("reason of failure", span),
                vec![leaf(ExprKind::Name(reason.text), span)],
            ));
            block.statements.insert(
                0,
                Statement {
                    kind,
                    span,
                    depth: 1,
                },
            );
        }
        Attempt {
            body: self.body.convert(),
            otherwise,
        }
    }
}

/// A call with the bounds that are there.
pub(super) fn range(
    from: Option<Box<own::Expr>>,
    to: Option<Box<own::Expr>>,
    is_inclusive: bool,
) -> Expr {
    let tag = format!(
        "range {}..{}",
        if from.is_some() { "a" } else { "" },
        if is_inclusive {
            "=b"
        } else if to.is_some() {
            "b"
        } else {
            ""
        }
    );
    let bounds: Vec<Expr> = from
        .into_iter()
        .chain(to)
        .map(|bound| (*bound).convert())
        .collect();
    let span = bounds
        .iter()
        .map(|bound| bound.span)
        .reduce(Span::to)
        .unwrap_or_default();
    call(name(&tag, span), bounds)
}

/// The delay is a call with the time.
pub(super) fn set_timer_at(timer: own::TimerName, time: own::Expr) -> StatementKind {
    StatementKind::SetTimer {
        timer: timer.convert(),
        delay: call(name("time until", time.span), vec![time.convert()]),
    }
}

/// A call whose name has the span of the format.
pub(super) fn formatted(value: own::Expr, format: &own::Format) -> ExprKind {
    ExprKind::Call(name("with format", format.span), vec![value.convert()])
}

/// A constant with the mailbox's size.
impl Convert for own::Mailbox {
    type Released = Variable;

    fn convert(self) -> Variable {
        let end = self.owner.span.end as usize;
        let span = Span::new(end, end);
        let default = || leaf(ExprKind::Int(own::Mailbox::DEFAULT_SIZE), span);
        Variable {
            volatile: false,
            name: self.title(),
            ty: Type {
                form: TypeForm::Named,
                name: name("int", span),
                arguments: Vec::new(),
                span,
                depth: 1,
            },
            value: Some(self.size.convert().unwrap_or_else(default)),
        }
    }
}

/// The mark of a message takes the place of the byte order.
impl Convert for own::Fields {
    type Released = Fields;

    fn convert(self) -> Fields {
        let mark = self.mark.map(|mark| match mark.number {
            Some(number) => name(&format!("{} {number}", mark.word), mark.span),
            None => name(&mark.word, mark.span),
        });
        Fields {
            name: self.name,
            type_parameters: self.type_parameters.convert(),
            byte_order: self.byte_order.or(mark),
            fields: self.fields.convert(),
        }
    }
}

/// The further clauses take the place of the condition, which comes before them in a call.
impl Convert for own::ForClause {
    type Released = ForClause;

    fn convert(self) -> ForClause {
        let mut condition = self.condition.convert();
        if let Some(span) = self.further.first().map(|it| it.first.span) {
            let further = self.further.convert().into_iter().map(|clause| {
                let body = leaf(ExprKind::Bool(true), span).into();
                leaf(
                    ExprKind::Quantifier(name("further for", span), body, clause.into()),
                    span,
                )
            });
            let parts = condition.into_iter().chain(further).collect();
            condition = Some(call(name("with further", span), parts));
        }
        ForClause {
            first: self.first.convert(),
            second: self.second.convert(),
            source: self.source.convert(),
            condition,
        }
    }
}

impl Convert for own::Assertion {
    type Released = Expr;

    fn convert(self) -> Expr {
        let condition = self.first.convert();
        match self.second.convert() {
            Some(message) => {
                let tag = name("with message", condition.span.to(message.span));
                call(tag, vec![condition, message])
            }
            None => condition,
        }
    }
}

impl Convert for own::Test {
    type Released = Test;

    fn convert(self) -> Test {
        let first = self.from_migration.convert();
        let first = first.map(|(span, number)| (name(FROM_MIGRATION, span), number));
        Test {
            title: self.title,
            with: first.into_iter().chain(self.with.convert()).collect(),
            steps: steps(self.steps),
        }
    }
}

/// A test whose first steps declare the setup's name and its parameters.
impl Convert for own::Setup {
    type Released = Test;

    fn convert(self) -> Test {
        let declare = |tag, declared: Name, ty| {
            let span = declared.span;
            let kind = let_step(declared, ty, call(name(tag, span), Vec::new()));
            Step { kind, span }
        };
        let title = self.name.text.clone();
        let mut all = vec![declare("setup of tests", self.name, self.result.convert())];
        for (name, ty) in self.parameters.convert() {
            all.push(declare("parameter of setup", name, Some(ty)));
        }
        all.extend(steps(self.steps));
        Test {
            title,
            with: Vec::new(),
            steps: all,
        }
    }
}

fn steps(steps: Vec<own::Step>) -> Vec<Step> {
    steps.into_iter().flat_map(step).collect()
}

fn tagged(tag: &str, value: Expr) -> StepKind {
    let_step(name(tag, value.span), None, value)
}

/// The value of a `var` is wrapped in a call.
fn variable(changeable: bool, declared: Name, ty: Option<Type>, mut value: Expr) -> StepKind {
    if changeable {
        value = call(name("changeable value", value.span), vec![value]);
    }
    let_step(declared, ty, value)
}

fn expected(message: own::Literal, to: Option<own::Expr>) -> Expr {
    let span = message.span;
    let mut parts = vec![leaf(ExprKind::Literal(message.convert()), span)];
    parts.extend(to.convert());
    call(name("expected message", span), parts)
}

/// An `if` with one statement.
fn guarded(conditions: Vec<Condition>, statement: Statement) -> Expr {
    let span = statement.span;
    let block = Block {
        depth: statement.depth,
        statements: vec![statement],
        span,
    };
    let value = If {
        arms: vec![(conditions, block)],
        otherwise: None,
    };
    leaf(ExprKind::If(value.into()), span)
}

/// The head of a branch, which counts the steps of its body, and these steps. An `else` has no conditions.
fn branch(tag: &str, branch: own::Branch) -> Vec<Step> {
    let span = branch.head;
    let mut body = steps(branch.steps);
    let count = Statement {
        kind: StatementKind::Expr(leaf(ExprKind::Int(body.len() as u64), span)),
        span,
        depth: 1,
    };
    let kind = tagged(tag, guarded(branch.conditions.convert(), count));
    body.insert(0, Step { kind, span });
    body
}

/// Later kinds of steps become a `let`. That of a loop counts the steps of the body, which follow it.
fn step(own::Step { kind, span }: own::Step) -> Vec<Step> {
    let mut body = Vec::new();
    let kind = match kind {
        own::StepKind::Start => StepKind::Start,
        own::StepKind::End => tagged("end as step", leaf(ExprKind::Bool(true), span)),
        own::StepKind::Send { message, from } => StepKind::Send {
            message: message.convert(),
            from: from.convert(),
        },
        own::StepKind::Expect { message, to } => StepKind::Expect {
            message: message.convert(),
            to: to.convert(),
        },
        own::StepKind::ExpectUnordered(all) => StepKind::ExpectUnordered(all.convert()),
        own::StepKind::ExpectNothing => StepKind::ExpectNothing,
        own::StepKind::SkipAll => tagged("skipped messages", leaf(ExprKind::Bool(true), span)),
        own::StepKind::Skip(message, to) => tagged("skipped messages", expected(message, to)),
        own::StepKind::SkipUntil(message, to) => tagged("skipped until", expected(message, to)),
        own::StepKind::Let(declared) => variable(
            declared.changeable,
            declared.name,
            declared.ty.convert(),
            declared.value.convert(),
        ),
        own::StepKind::Assign(statement) => tagged(
            "assignment as step",
            guarded(Vec::new(), statement.convert()),
        ),
        own::StepKind::If(mut branches, otherwise) => {
            branches.extend((!otherwise.is_empty()).then(|| own::Branch {
                head: otherwise[0].span,
                conditions: Vec::new(),
                steps: otherwise,
            }));
            let tags = std::iter::once("first branch").chain(std::iter::repeat("next branch"));
            return (tags.zip(branches))
                .flat_map(|(tag, next)| branch(tag, next))
                .collect();
        }
        own::StepKind::Advance(delay) => StepKind::Advance(delay.convert()),
        own::StepKind::Assert(it) => StepKind::Assert(it.convert()),
        own::StepKind::Error => StepKind::Error,
        own::StepKind::Bind {
            changeable,
            name,
            message,
            to,
        } => variable(changeable, name, None, expected(message, to)),
        own::StepKind::ExpectError { head, code, text } => {
            let text = leaf(ExprKind::Text(text), head);
            let error = call(code.unwrap_or(name("", head)), vec![text]);
            tagged("expected error", error)
        }
        own::StepKind::For(clause, inner) => {
            body = steps(inner);
            let count = leaf(ExprKind::Int(body.len() as u64), span);
            let head = ExprKind::ListComprehension(count.into(), clause.convert());
            tagged("loop of steps", leaf(head, span))
        }
        own::StepKind::Call(it) => tagged("call as step", it.convert()),
        own::StepKind::Return(value) => tagged("result of setup", value.convert()),
    };
    body.insert(0, Step { kind, span });
    body
}
