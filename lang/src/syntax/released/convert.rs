//! Converts the nodes that both trees have. `encode.rs` converts the others.
//!
//! Every field and variant is named here, so a new one in the compiler's tree does not compile until it has a released form.

use super::{ast as old, encode};
use crate::source::Span;
use crate::syntax::ast as own;

pub(super) trait Convert {
    type Released;

    fn convert(self) -> Self::Released;
}

macro_rules! unchanged {
    ($($ty:ty),*) => {$(
        impl Convert for $ty {
            type Released = $ty;

            fn convert(self) -> $ty {
                self
            }
        }
    )*};
}

unchanged!(bool, u8, u32, u64, String, Span, pasc_vm::Float);
unchanged!(own::Name, own::UnaryOperator, own::BinaryOperator);

impl<T: Convert> Convert for Vec<T> {
    type Released = Vec<T::Released>;

    fn convert(self) -> Self::Released {
        self.into_iter().map(T::convert).collect()
    }
}

impl<T: Convert> Convert for Option<T> {
    type Released = Option<T::Released>;

    fn convert(self) -> Self::Released {
        self.map(T::convert)
    }
}

impl<T: Convert> Convert for Box<T> {
    type Released = Box<T::Released>;

    fn convert(self) -> Self::Released {
        Box::new(T::convert(*self))
    }
}

impl<A: Convert, B: Convert> Convert for (A, B) {
    type Released = (A::Released, B::Released);

    fn convert(self) -> Self::Released {
        (self.0.convert(), self.1.convert())
    }
}

macro_rules! structs {
    ($($name:ident { $($field:ident),* })*) => {$(
        impl Convert for own::$name {
            type Released = old::$name;

            fn convert(self) -> old::$name {
                let own::$name { $($field),* } = self;
                old::$name { $($field: $field.convert()),* }
            }
        }
    )*};
}

structs! {
    Program { docs, items }
    Item { docs, kind, span }
    Enum { name, variants }
    Variant { name, fields }
    Function { is_proc, name, type_parameters, parameters, result, body }
    TypeParameter { name, bounds }
    Parameter { changeable, name, ty }
    Variable { volatile, name, ty, value }
    Field { name, ty, value }
    Dropped { is_timer, name }
    Timer { volatile, name, key }
    Handler { event, binding, guard, body }
    Invariant { title, body }
    Type { form, name, arguments, span, depth }
    Block { statements, span, depth }
    Statement { kind, span, depth }
    If { arms, otherwise }
    Match { subject, arms }
    Arm { patterns, condition, body }
    TimerName { name, key }
    Pattern { kind, span, depth }
    Literal { name, fields, span, depth }
    Expr { kind, span, depth }
}

/// The variants that both trees have, and after `else` the arms for the others.
macro_rules! enums {
    ($(
        $name:ident { $($variant:ident $(($($part:ident),*))? $({ $($field:ident),* })?),* }
        $(else { $($arms:tt)* })?;
    )*) => {$(
        impl Convert for own::$name {
            type Released = old::$name;

            fn convert(self) -> old::$name {
                match self {
                    $(own::$name::$variant $(($($part),*))? $({ $($field),* })? => {
                        old::$name::$variant $(($($part.convert()),*))? $({ $($field: $field.convert()),* })?
                    })*
                    $($($arms)*)?
                }
            }
        }
    )*};
}

enums! {
    ItemKind {
        Use(a), Param(a), Const(a), Enum(a), Function(a), Record(a), Message(a), State(a), Timer(a), Drop(a), Handler(a),
        Invariant(a), Test(a), Error
    } else {
        own::ItemKind::Migration(it) => old::ItemKind::Handler(it.convert()),
        own::ItemKind::Mailbox(it) => old::ItemKind::Const(it.convert()),
        own::ItemKind::Alias(it) => old::ItemKind::Record(it.convert()),
        own::ItemKind::Setup(it) => old::ItemKind::Test(it.convert()),
    };
    Use { Library(a), File(a) };
    Event { Message(a), Timer(a), Start(a), Upgrade(a, b) } else {
        own::Event::End(span) => encode::end(span),
    };
    TypeForm { Named, Tuple, Function, FunctionWithResult, Sized } else {
        own::TypeForm::Var | own::TypeForm::Inferred => old::TypeForm::Named,
    };
    StatementKind {
        Let { changeable, pattern, ty, value, otherwise }, Assign { place, operator, value }, Expr(a), Value(a), If(a), Match(a),
        For { clause, body }, While { conditions, body }, Break, Continue, Return(a), Attempt(a), Fail(a), Assert(a),
        Send { to, message }, Reply(a), Broadcast { to, message }, SetTimer { timer, delay }, CancelTimer(a), Error
    } else {
        own::StatementKind::SetTimerAt { timer, time } => encode::set_timer_at(timer, time),
    };
    Condition { Holds(a), Matches(a, b) };
    PatternKind { Name(a), Var(a), Call(a, b), Variant(a, b, c), Tuple(a), Record(a, b), Literal(a) } else {
        own::PatternKind::Range(from, to, is_inclusive) => old::PatternKind::Literal(encode::range(from, to, is_inclusive).into()),
    };
    ExprKind {
        Int(a), Duration(a), Bool(a), Text(a), Bytes(a), Interpolation(a, b), Name(a), Tuple(a), Variant(a, b, c),
        Slice(a, b, c), Lambda(a, b), Field(a, b), Index(a, b), Call(a, b), Method(a, b, c), Quantifier(a, b, c), Unary(a, b),
        Binary(a, b, c), Literal(a), Update(a, b, c), Map(a), MapComprehension(a, b, c), List(a), ListComprehension(a, b), Set(a),
        SetComprehension(a, b), If(a), Attempt(a), Match(a), Error
    } else {
        own::ExprKind::Float(number, _) => old::ExprKind::Float(number),
        own::ExprKind::Range(from, to, is_inclusive) => encode::range(Some(from), Some(to), is_inclusive).kind,
        own::ExprKind::Formatted(value, format) => encode::formatted(*value, &format),
    };
    Source { Values(a), Range(a, b) };
}
