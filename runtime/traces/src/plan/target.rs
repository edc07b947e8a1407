//! How a value of some type is converted.

use crate::notation::write::{is_decimal, is_named};
use crate::spelling::dates::is_date;
use pasc_vm::types::{Type, TypeId, TypeTable};

#[derive(Clone, Copy)]
pub struct Target {
    pub ty: TypeId,
    pub(crate) is_option: bool,
    /// The type that a value is read as, if it is not empty. That is the content of an option, unless the option must name it.
    pub present: TypeId,
    pub(crate) conversion: Conversion,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Conversion {
    Text,
    Bytes,
    Address,
    Bool,
    Int,
    Float,
    Decimal,
    Duration,
    Date,
    Variant,
    Record,
    List {
        element: TypeId,
    },
    /// Any other collection, which is read as its JSON.
    Other,
}

impl Target {
    pub(crate) fn of(types: &TypeTable, ty: TypeId) -> Target {
        let (is_option, present) = match types.get(ty) {
            Some(Type::Option { value }) if is_named(types, *value) => (true, ty),
            Some(Type::Option { value }) => (true, *value),
            _ => (false, ty),
        };
        let conversion = match types.get(present) {
            Some(Type::Text) => Conversion::Text,
            Some(Type::Bytes) => Conversion::Bytes,
            Some(Type::Address) => Conversion::Address,
            Some(Type::Bool) => Conversion::Bool,
            Some(Type::Int) => Conversion::Int,
            Some(Type::Float) => Conversion::Float,
            Some(Type::Duration) => Conversion::Duration,
            Some(Type::Enum { .. }) => Conversion::Variant,
            Some(record) if is_decimal(types, record) => Conversion::Decimal,
            Some(record) if is_date(types, record) => Conversion::Date,
            Some(Type::Record { .. }) => Conversion::Record,
            Some(Type::List { element }) => Conversion::List { element: *element },
            _ => Conversion::Other,
        };
        Target {
            ty,
            is_option,
            present,
            conversion,
        }
    }

    /// Whether spaces count, and an empty text is a value.
    #[inline]
    pub(crate) fn is_text(self) -> bool {
        matches!(self.conversion, Conversion::Text | Conversion::Bytes)
    }
}
