//! Tells whether two expressions compute the same value from the same variables, however they are written.

use std::collections::BTreeSet;
use std::mem::{Discriminant, discriminant};

use pasc_vm::natives::Native;
use pasc_vm::types::TypeId;

use super::tree::*;
use super::walk::{self, Visitor};

/// The most parts that a term has. It also bounds how many variables are replaced by their values.
const MAX_TOKENS: usize = 200;

/// An expression that changes nothing itself, without its spans.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct Term {
    /// Its parts, from the outside in.
    tokens: Vec<Token>,
    /// The variables that it reads, without those that its callees read.
    pub(crate) reads: BTreeSet<Root>,
    pub(crate) callees: Vec<FunctionId>,
}

#[derive(Clone, Debug, PartialEq)]
enum Token {
    Expr(Discriminant<ExprKind>, TypeId),
    Int(i64),
    Index(usize),
    /// A variable that the expression declares, by the order of their declarations.
    Own(usize),
    Bytes(Vec<u8>),
    Arithmetic(Arithmetic),
    Comparison(Comparison),
    Native(Native),
}

/// Gives the value of a variable that the term should have in its place.
pub(crate) type Definitions<'d> = &'d dyn Fn(LocalId) -> Option<&'d Expr>;

impl Term {
    /// `None` if the expression is large, has a loop or an effect, or may give another value each time.
    pub(crate) fn of(expr: &Expr) -> Option<Term> {
        Term::with(expr, &|_| None)
    }

    pub(crate) fn with(expr: &Expr, definitions: Definitions<'_>) -> Option<Term> {
        let mut writer = Writer {
            term: Term::default(),
            own: Vec::new(),
            definitions,
            is_valid: true,
        };
        walk::expr(&mut writer, expr);
        writer.is_valid.then_some(writer.term)
    }
}

struct Writer<'d> {
    term: Term,
    own: Vec<LocalId>,
    definitions: Definitions<'d>,
    is_valid: bool,
}

impl Writer<'_> {
    fn add(&mut self, token: Token) {
        self.term.tokens.push(token);
        self.is_valid &= self.term.tokens.len() <= MAX_TOKENS;
    }

    fn local(&mut self, local: LocalId) {
        match self.own.iter().rposition(|own| *own == local) {
            Some(index) => self.add(Token::Own(index)),
            None => {
                self.term.reads.insert(Root::Local(local));
                self.add(Token::Index(local.0));
            }
        }
    }

    fn block(&mut self, block: &Block) {
        self.is_valid &= block.value.is_some();
        self.add(Token::Index(block.statements.len()));
    }

    fn arms(&mut self, arms: &[Arm], otherwise: &Block) {
        self.add(Token::Index(arms.len()));
        for arm in arms {
            self.add(Token::Index(arm.conditions.len()));
            for condition in &arm.conditions {
                self.add(Token::Index(condition.bound.len()));
                self.own.extend(condition.bound.iter().map(|bound| bound.0));
            }
            self.block(&arm.block);
        }
        self.block(otherwise);
    }
}

impl Visitor for Writer<'_> {
    fn expr(&mut self, expr: &Expr) {
        use ExprKind as E;
        if !self.is_valid {
            return;
        }
        if let E::Local(local) = expr.kind
            && let Some(value) = (self.definitions)(local)
        {
            return walk::expr(self, value);
        }
        self.add(Token::Expr(discriminant(&expr.kind), expr.ty));
        match &expr.kind {
            E::Int(number) => self.add(Token::Int(*number)),
            E::Float(number) => self.add(Token::Int(number.get().to_bits() as i64)),
            E::Bool(truth) => self.add(Token::Int(i64::from(*truth))),
            E::Blob(bytes) => self.add(Token::Bytes(bytes.clone())),
            E::Local(local) => self.local(*local),
            E::State(state) => {
                self.term.reads.insert(Root::State(*state));
                self.add(Token::Index(state.0));
            }
            E::Param(param) | E::Prebuilt(param, _) => self.add(Token::Index(param.0)),
            E::Field(_, index) => self.add(Token::Index(*index)),
            E::Arithmetic(operator, ..) => self.add(Token::Arithmetic(*operator)),
            E::Compare(comparison, ..) => self.add(Token::Comparison(*comparison)),
            E::Record(items) | E::List(items) => self.add(Token::Index(items.len())),
            E::Native(native, arguments) => {
                self.is_valid &= depends_only_on_arguments(*native);
                self.add(Token::Native(*native));
                self.add(Token::Index(arguments.len()));
            }
            E::Call(function, _) => {
                self.term.callees.push(*function);
                self.add(Token::Index(function.0));
            }
            E::Block(block) => self.block(block),
            E::If { arms, otherwise } => self.arms(arms, otherwise),
            E::Empty | E::SelfAddress | E::Sender | E::Now => {}
            E::ToText(_) | E::Negate(_) | E::Not(_) | E::Encode(_) | E::Sorted(_) => {}
            E::MapLen(_) | E::ListLen(_) | E::BytesLen(_) | E::ListSlice(..) => {}
            E::Index(..) | E::Get(..) | E::GetOr(..) | E::And(..) | E::Or(..) => {}
            E::Contains(..) | E::ListContains(..) => {}
            _ => self.is_valid = false,
        }
    }

    fn statement(&mut self, statement: &Statement) {
        match statement.kind {
            StatementKind::Let { local, .. } => self.own.push(local),
            _ => self.is_valid = false,
        }
    }

    fn place(&mut self, _: &Place) {
        self.is_valid = false;
    }
}

fn depends_only_on_arguments(native: Native) -> bool {
    !matches!(
        native,
        Native::Extension
            | Native::FailureReason
            | Native::MergeFreeMemory
            | Native::Remaining
            | Native::StateBytes
    )
}
