//! The methods of each type, and how each of them is implemented.
//!
//! A test checks that `docs/reference/language.md` mentions every row.

use pasc_vm::natives::Native;
use pasc_vm::types::{Type, TypeId, TypeTable};

use crate::typed::BoundKind;

use Method::*;

/// How a method is implemented.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Method {
    /// By a function in `prelude.pasc` that is named after the type and the method, such as `list_get`.
    Prelude,
    /// By this generic function of the prelude.
    Generic(&'static str),
    /// By a native function, whose first argument is the receiver.
    Call(Native),
    /// By a native function that reads a number from a range of bytes.
    Unpack(Native),
    /// By a function of `std.decimal` that is named in the same way.
    OfDecimal,
    /// By the function of `std.date` that has its name.
    OfDate,
    /// By a function in `prelude.pasc` that takes a regular expression.
    Regex,
    /// By its own case in `method.rs`.
    Builtin,
    /// By its own case in `method.rs`. It changes the receiver, which must be a place.
    Mutating,
    /// It limits an ordered map or set to a range, with one argument for each bound; see `ordered.rs`.
    Range(&'static [BoundKind]),
}

type Table = &'static [(&'static str, Method)];

const LIST: Table = &[
    ("len", Builtin),
    ("is_empty", Builtin),
    ("contains", Builtin),
    ("push", Mutating),
    ("append", Mutating),
    ("pop", Mutating),
    ("push_front", Mutating),
    ("pop_front", Mutating),
    ("insert", Mutating),
    ("remove", Mutating),
    ("truncate", Mutating),
    ("clear", Mutating),
    ("extend", Mutating),
    ("get", Prelude),
    ("get_or", Prelude),
    ("first", Prelude),
    ("last", Prelude),
    ("take", Prelude),
    ("index_of", Prelude),
    ("find", Builtin),
    ("count", Prelude),
    ("sorted", Builtin),
    ("reversed", Prelude),
    ("min", Prelude),
    ("max", Prelude),
    ("sum", Builtin),
    ("to_set", Prelude),
    ("join", Builtin),
    ("retain", Mutating),
    ("sort", Mutating),
    ("map", Builtin),
    ("filter", Builtin),
    ("any", Builtin),
    ("all", Builtin),
];

const SET: Table = &[
    ("len", Builtin),
    ("is_empty", Builtin),
    ("contains", Builtin),
    ("insert", Mutating),
    ("add", Mutating),
    ("remove", Mutating),
    ("clear", Mutating),
    ("extend", Mutating),
    ("retain", Mutating),
    ("union", Prelude),
    ("intersection", Prelude),
    ("difference", Prelude),
    ("is_subset", Prelude),
    ("sorted", Builtin),
    ("to_list", Prelude),
    ("element_after", Prelude),
    ("random_element", Builtin),
];

const MAP: Table = &[
    ("len", Builtin),
    ("is_empty", Builtin),
    ("contains_key", Builtin),
    ("get", Builtin),
    ("get_or", Builtin),
    ("entry", Mutating),
    ("insert", Mutating),
    ("remove", Mutating),
    ("clear", Mutating),
    ("extend", Mutating),
    ("pop", Mutating),
    ("retain", Mutating),
    ("keys", Prelude),
    ("values", Prelude),
    ("entries", Prelude),
    ("key_after", Prelude),
    ("random_key", Builtin),
];

/// What ordered sets and maps have in addition.
const ORDERED: Table = &[
    ("rank", Builtin),
    ("range", Range(&[BoundKind::From, BoundKind::Before])),
    ("from", Range(&[BoundKind::From])),
    ("after", Range(&[BoundKind::After])),
    ("before", Range(&[BoundKind::Before])),
    ("up_to", Range(&[BoundKind::UpTo])),
    ("skip", Range(&[BoundKind::Skip])),
    ("limit", Range(&[BoundKind::Limit])),
    ("reversed", Builtin),
];

const ORDERED_SET: Table = &[("first", Prelude), ("last", Prelude), ("nth", Prelude)];

const ORDERED_MAP: Table = &[
    ("first", Prelude),
    ("last", Prelude),
    ("nth", Prelude),
    ("first_key", Prelude),
    ("last_key", Prelude),
    ("nth_key", Prelude),
];

/// What values of every type have.
const ANY: Table = &[("copy", Builtin)];

const OPTION: Table = &[
    ("is_some", Prelude),
    ("is_none", Prelude),
    ("get_or", Prelude),
    ("map", Builtin),
    ("unwrap", Builtin),
    ("unwrap_or", Generic("option_get_or")),
];

const TEXT: Table = &[
    ("len", Builtin),
    ("is_empty", Builtin),
    ("starts_with", Prelude),
    ("ends_with", Call(Native::EndsWith)),
    ("contains", Prelude),
    ("find", Prelude),
    ("find_last", Prelude),
    ("trim", Call(Native::Trim)),
    ("split", Prelude),
    ("replace", Call(Native::Replace)),
    ("repeat", Prelude),
    ("matches", Regex),
    ("first_match", Regex),
    ("captures", Regex),
    ("to_upper", Call(Native::UnicodeUpper)),
    ("to_lower", Call(Native::UnicodeLower)),
    ("to_ascii_upper", Call(Native::ToUpper)),
    ("to_ascii_lower", Call(Native::ToLower)),
    ("parse_int", Builtin),
    ("parse_float", Prelude),
    ("parse_hex", Prelude),
    ("to_bytes", Call(Native::ToBytes)),
    ("to_address", Call(Native::ToAddress)),
    ("try_address", Prelude),
];

const BYTES: Table = &[
    ("len", Builtin),
    ("is_empty", Builtin),
    ("starts_with", Prelude),
    ("ends_with", Call(Native::EndsWith)),
    ("contains", Prelude),
    ("find", Prelude),
    ("find_last", Prelude),
    ("get", Prelude),
    ("repeat", Prelude),
    ("to_ascii_upper", Call(Native::ToUpper)),
    ("to_ascii_lower", Call(Native::ToLower)),
    ("parse_int", Builtin),
    ("parse_float", Prelude),
    ("to_text", Call(Native::ToText)),
    ("try_text", Prelude),
    ("counted", Call(Native::Counted)),
    ("counted_end", Call(Native::CountedEnd)),
    ("counted_at", Call(Native::CountedAt)),
    ("to_hex", Call(Native::ToHex)),
    ("be", Unpack(Native::UnpackBig)),
    ("le", Unpack(Native::UnpackLittle)),
    ("signed_be", Unpack(Native::UnpackSignedBig)),
    ("signed_le", Unpack(Native::UnpackSignedLittle)),
];

/// What all numbers and durations have.
const NUMBER: Table = &[
    ("min", Generic("lesser")),
    ("max", Generic("larger")),
    ("clamp", Generic("clamped")),
];

const INT: Table = &[
    ("to_text", Call(Native::IntToText)),
    ("abs", Prelude),
    ("to_be", Call(Native::PackBig)),
    ("to_le", Call(Native::PackLittle)),
    ("wrapping_add", Call(Native::WrappingAdd)),
    ("wrapping_sub", Call(Native::WrappingSub)),
    ("wrapping_mul", Call(Native::WrappingMul)),
    ("bit_and", Call(Native::BitAnd)),
    ("bit_or", Call(Native::BitOr)),
    ("bit_xor", Call(Native::BitXor)),
    ("shift_left", Call(Native::ShiftLeft)),
    ("shift_right", Call(Native::ShiftRight)),
    ("to_float", Call(Native::IntToFloat)),
    ("bits_to_float", Call(Native::BitsToFloat)),
    ("to_decimal", OfDecimal),
];

const FLOAT: Table = &[
    ("to_text", Call(Native::FloatToText)),
    ("to_scientific", Call(Native::FloatToScientific)),
    ("to_int", Call(Native::FloatToInt)),
    ("to_bits", Call(Native::FloatToBits)),
    ("abs", Call(Native::FloatAbs)),
    ("sqrt", Call(Native::FloatSqrt)),
    ("floor", Call(Native::FloatFloor)),
    ("ceil", Call(Native::FloatCeil)),
    ("round", Call(Native::FloatRound)),
    ("is_finite", Call(Native::FloatIsFinite)),
    ("exp", Call(Native::FloatExp)),
    ("ln", Call(Native::FloatLn)),
    ("log2", Call(Native::FloatLog2)),
    ("log10", Call(Native::FloatLog10)),
    ("pow", Call(Native::FloatPow)),
    ("sin", Call(Native::FloatSin)),
    ("cos", Call(Native::FloatCos)),
    ("tan", Call(Native::FloatTan)),
    ("asin", Call(Native::FloatAsin)),
    ("acos", Call(Native::FloatAcos)),
    ("atan", Call(Native::FloatAtan)),
    ("atan2", Call(Native::FloatAtan2)),
    ("to_decimal", OfDecimal),
];

const DECIMAL: Table = &[
    ("to_text", Builtin),
    ("abs", OfDecimal),
    ("round", OfDecimal),
    ("floor", OfDecimal),
    ("ceil", OfDecimal),
    ("to_int", OfDecimal),
    ("to_float", OfDecimal),
];

const DATE: Table = &[
    ("to_text", Builtin),
    ("unchecked", OfDate),
    ("is_valid", OfDate),
    ("weekday", OfDate),
    ("midnight", OfDate),
    ("local_midnight", OfDate),
    ("add_days", OfDate),
    ("add_months", OfDate),
];

/// The type of the value that a method is called on.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Receiver {
    List(TypeId),
    Set(TypeId),
    Map(TypeId, TypeId),
    OrderedSet(TypeId),
    OrderedMap(TypeId, TypeId),
    Option,
    Text,
    Bytes,
    Int,
    Float,
    Decimal,
    Date,
    Duration,
    Other,
}

impl Receiver {
    pub(super) fn of(ty: TypeId, types: &TypeTable) -> Receiver {
        match types.get(ty) {
            Some(&Type::List { element }) => Receiver::List(element),
            Some(&Type::Set { element }) => Receiver::Set(element),
            Some(&Type::Map { key, value }) => Receiver::Map(key, value),
            Some(&Type::OrderedSet { element }) => Receiver::OrderedSet(element),
            Some(&Type::OrderedMap { key, value }) => Receiver::OrderedMap(key, value),
            Some(Type::Float) => Receiver::Float,
            Some(Type::Option { .. }) => Receiver::Option,
            Some(Type::Text) => Receiver::Text,
            Some(Type::Bytes) => Receiver::Bytes,
            Some(Type::Int) => Receiver::Int,
            Some(Type::Duration) => Receiver::Duration,
            _ => Receiver::Other,
        }
    }

    /// The same without the order: ordered sets and maps can do all that the others can.
    pub(super) fn unordered(self) -> Receiver {
        match self {
            Receiver::OrderedSet(element) => Receiver::Set(element),
            Receiver::OrderedMap(key, value) => Receiver::Map(key, value),
            other => other,
        }
    }

    /// The prefix of the type's functions in the prelude, and the tables of its methods.
    fn tables(self) -> (&'static str, &'static [Table]) {
        match self {
            Receiver::List(_) => ("list", &[LIST]),
            Receiver::Set(_) => ("set", &[SET]),
            Receiver::Map(..) => ("map", &[MAP]),
            Receiver::OrderedSet(_) => ("ordered_set", &[SET, ORDERED, ORDERED_SET]),
            Receiver::OrderedMap(..) => ("ordered_map", &[MAP, ORDERED, ORDERED_MAP]),
            Receiver::Option => ("option", &[OPTION]),
            Receiver::Text => ("text", &[TEXT]),
            Receiver::Bytes => ("bytes", &[BYTES]),
            Receiver::Int => ("int", &[INT, NUMBER]),
            Receiver::Float => ("float", &[FLOAT, NUMBER]),
            Receiver::Decimal => ("decimal", &[DECIMAL, NUMBER]),
            Receiver::Date => ("date", &[DATE]),
            Receiver::Duration => ("duration", &[&[("to_text", Builtin)], NUMBER]),
            Receiver::Other => ("", &[&[("to_text", Builtin)]]),
        }
    }

    fn rows(self) -> impl Iterator<Item = &'static (&'static str, Method)> {
        self.tables().1.iter().copied().flatten().chain(ANY)
    }

    pub(super) fn method(self, name: &str) -> Option<Method> {
        Some(self.rows().find(|row| row.0 == name)?.1)
    }

    pub(super) fn method_names(self) -> impl Iterator<Item = &'static str> {
        self.rows().map(|row| row.0)
    }

    /// The name of the prelude's function for a method.
    pub(super) fn prelude_function(self, method: &str) -> String {
        format!("{}_{method}", self.tables().0)
    }
}

/// Whether some type has a mutating method with this name.
pub(super) fn is_mutating(name: &str) -> bool {
    [LIST, SET, MAP]
        .iter()
        .any(|table| table.contains(&(name, Mutating)))
}

/// Whether the method tells that a fraction is a `float`, because a `Decimal` lacks it.
pub(super) fn is_only_for_floats(name: &str) -> bool {
    Receiver::Float.method(name).is_some() && Receiver::Decimal.method(name).is_none()
}
