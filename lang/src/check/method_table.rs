//! The methods of each type, and how each of them is implemented.
//!
//! A test checks that `docs/language.md` mentions every row.

use pasc_vm::native::Native;
use pasc_vm::types::{Type, TypeId, TypeTable};

use Method::*;

/// How a method is implemented.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Method {
    /// By a function in `prelude.pasc` that is named after the type and the method, such as `list_get`.
    Prelude,
    /// By a native function, whose first argument is the receiver.
    Call(Native),
    /// By a native function that reads a number from a range of bytes.
    Unpack(Native),
    /// By its own case in `method.rs`.
    Builtin,
    /// By its own case in `method.rs`. It changes the receiver, which must be a place.
    Mutating,
}

const LIST: &[(&str, Method)] = &[
    ("len", Builtin),
    ("is_empty", Builtin),
    ("contains", Builtin),
    ("push", Mutating),
    ("pop", Mutating),
    ("insert", Mutating),
    ("remove", Mutating),
    ("truncate", Mutating),
    ("clear", Mutating),
    ("extend", Mutating),
    ("get", Prelude),
    ("get_or", Prelude),
    ("first", Prelude),
    ("last", Prelude),
    ("index_of", Prelude),
    ("find", Builtin),
    ("count", Prelude),
    ("sorted", Builtin),
    ("reversed", Prelude),
    ("min", Prelude),
    ("max", Prelude),
    ("to_set", Prelude),
    ("join", Builtin),
];

const SET: &[(&str, Method)] = &[
    ("len", Builtin),
    ("is_empty", Builtin),
    ("contains", Builtin),
    ("insert", Mutating),
    ("add", Mutating),
    ("remove", Mutating),
    ("clear", Mutating),
    ("extend", Mutating),
    ("union", Prelude),
    ("intersection", Prelude),
    ("difference", Prelude),
    ("is_subset", Prelude),
    ("sorted", Builtin),
    ("to_list", Prelude),
];

const MAP: &[(&str, Method)] = &[
    ("len", Builtin),
    ("is_empty", Builtin),
    ("contains_key", Builtin),
    ("get", Builtin),
    ("get_or", Builtin),
    ("insert", Mutating),
    ("remove", Mutating),
    ("clear", Mutating),
    ("extend", Mutating),
    ("keys", Prelude),
    ("values", Prelude),
    ("entries", Prelude),
];

const OPTION: &[(&str, Method)] = &[
    ("is_some", Prelude),
    ("is_none", Prelude),
    ("get_or", Prelude),
];

const TEXT: &[(&str, Method)] = &[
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
    ("to_upper", Call(Native::ToUpper)),
    ("to_lower", Call(Native::ToLower)),
    ("parse_int", Builtin),
    ("parse_hex", Prelude),
    ("to_bytes", Call(Native::ToBytes)),
    ("to_address", Call(Native::ToAddress)),
    ("try_address", Prelude),
];

const BYTES: &[(&str, Method)] = &[
    ("len", Builtin),
    ("is_empty", Builtin),
    ("starts_with", Prelude),
    ("ends_with", Call(Native::EndsWith)),
    ("contains", Prelude),
    ("find", Prelude),
    ("find_last", Prelude),
    ("get", Prelude),
    ("repeat", Prelude),
    ("to_upper", Call(Native::ToUpper)),
    ("to_lower", Call(Native::ToLower)),
    ("parse_int", Builtin),
    ("to_text", Call(Native::ToText)),
    ("try_text", Prelude),
    ("to_hex", Call(Native::ToHex)),
    ("be", Unpack(Native::UnpackBig)),
    ("le", Unpack(Native::UnpackLittle)),
    ("signed_be", Unpack(Native::UnpackSignedBig)),
    ("signed_le", Unpack(Native::UnpackSignedLittle)),
];

const INT: &[(&str, Method)] = &[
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
];

/// The type of the value that a method is called on.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Receiver {
    List(TypeId),
    Set(TypeId),
    Map(TypeId, TypeId),
    Option,
    Text,
    Bytes,
    Int,
    AddressOrDuration,
    Other,
}

impl Receiver {
    pub(super) fn of(ty: TypeId, types: &TypeTable) -> Receiver {
        match types.get(ty) {
            Some(&Type::List { element }) => Receiver::List(element),
            Some(&Type::Set { element }) => Receiver::Set(element),
            Some(&Type::Map { key, value }) => Receiver::Map(key, value),
            Some(Type::Option { .. }) => Receiver::Option,
            Some(Type::Text) => Receiver::Text,
            Some(Type::Bytes) => Receiver::Bytes,
            Some(Type::Int) => Receiver::Int,
            Some(Type::Address | Type::Duration) => Receiver::AddressOrDuration,
            _ => Receiver::Other,
        }
    }

    /// The prefix of the type's functions in the prelude, and its methods.
    fn table(self) -> (&'static str, &'static [(&'static str, Method)]) {
        match self {
            Receiver::List(_) => ("list", LIST),
            Receiver::Set(_) => ("set", SET),
            Receiver::Map(..) => ("map", MAP),
            Receiver::Option => ("option", OPTION),
            Receiver::Text => ("text", TEXT),
            Receiver::Bytes => ("bytes", BYTES),
            Receiver::Int => ("int", INT),
            Receiver::AddressOrDuration => ("", &[("to_text", Builtin)]),
            Receiver::Other => ("", &[]),
        }
    }

    pub(super) fn method(self, name: &str) -> Option<Method> {
        let row = self.table().1.iter().find(|row| row.0 == name)?;
        Some(row.1)
    }

    pub(super) fn method_names(self) -> impl Iterator<Item = &'static str> {
        self.table().1.iter().map(|row| row.0)
    }

    /// The name of the prelude's function for a method.
    pub(super) fn prelude_function(self, method: &str) -> String {
        format!("{}_{method}", self.table().0)
    }
}

/// Whether some type has a mutating method with this name.
pub(super) fn is_mutating(name: &str) -> bool {
    [LIST, SET, MAP]
        .iter()
        .any(|table| table.contains(&(name, Mutating)))
}
