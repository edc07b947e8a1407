//! The types, messages and state variables that all generated programs have.

use Ty::*;

/// A type.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Ty {
    Int,
    Bool,
    Text,
    Bytes,
    Address,
    Duration,
    List(Box<Ty>),
    Set(Box<Ty>),
    Map(Box<Ty>, Box<Ty>),
    Maybe(Box<Ty>),
    Tuple(Vec<Ty>),
    /// One of [`records`].
    Record(usize),
    /// The only enum, [`variants`].
    Enum,
}

pub(crate) fn list(ty: Ty) -> Ty {
    List(ty.into())
}

pub(crate) fn set(ty: Ty) -> Ty {
    Set(ty.into())
}

pub(crate) fn map(key: Ty, value: Ty) -> Ty {
    Map(key.into(), value.into())
}

pub(crate) fn option(ty: Ty) -> Ty {
    Maybe(ty.into())
}

/// The number of the packed record.
pub(crate) const PACKED: usize = 4;

/// Records and messages: name and fields.
pub(crate) type Fields = (&'static str, Vec<(&'static str, Ty)>);

pub(crate) fn records() -> Vec<Fields> {
    vec![
        ("Point", vec![("x", Int), ("name", Text)]),
        (
            "Nest",
            vec![
                ("at", Record(0)),
                ("seen", map(Int, Text)),
                ("more", list(Record(0))),
            ],
        ),
        ("Boxed<int>", vec![("inner", Int), ("far", Bool)]),
        ("Spot", vec![("dx", Int), ("lit", Bool)]),
        (
            "Packed",
            vec![
                ("kind", Int),
                ("spots", list(Record(3))),
                ("body", option(Bytes)),
                ("title", Text),
                ("rest", Text),
            ],
        ),
    ]
}

pub(crate) fn messages() -> Vec<Fields> {
    vec![
        ("First", vec![("n", Int), ("t", Text), ("w", Duration)]),
        (
            "Second",
            vec![("xs", list(Int)), ("m", map(Text, Int)), ("s", set(Int))],
        ),
        (
            "Third",
            vec![
                ("r", Record(1)),
                ("e", Enum),
                ("o", option(Int)),
                ("b", Bytes),
            ],
        ),
        ("Empty", vec![]),
    ]
}

/// The variants of the enum, with what they carry.
pub(crate) fn variants() -> Vec<(&'static str, Vec<Ty>)> {
    vec![
        ("Off", vec![]),
        ("At", vec![Int]),
        ("Pair", vec![Text, list(Int)]),
    ]
}

/// The variables of the state.
pub(crate) fn state() -> Vec<(&'static str, Ty)> {
    vec![
        ("count", Int),
        ("flag", Bool),
        ("note", Text),
        ("raw", Bytes),
        ("peer", Address),
        ("delay", Duration),
        ("log", list(Int)),
        ("words", list(Text)),
        ("seen", set(Int)),
        ("table", map(Int, Int)),
        ("names", map(Text, list(Int))),
        ("maybe", option(Int)),
        ("pair", Tuple(vec![Int, Text])),
        ("pairs", list(Tuple(vec![Int, Text]))),
        ("point", Record(0)),
        ("nest", Record(1)),
        ("boxed", Record(2)),
        ("mode", Enum),
        ("known", map(Int, Record(0))),
        ("peers", set(Address)),
    ]
}

impl Ty {
    pub(crate) fn source(&self) -> String {
        match self {
            Int => "int".to_string(),
            Bool => "bool".to_string(),
            Text => "text".to_string(),
            Bytes => "bytes".to_string(),
            Address => "address".to_string(),
            Duration => "duration".to_string(),
            List(element) => format!("list<{}>", element.source()),
            Set(element) => format!("set<{}>", element.source()),
            Map(key, value) => format!("map<{}, {}>", key.source(), value.source()),
            Maybe(inner) => format!("option<{}>", inner.source()),
            Tuple(parts) => {
                let parts: Vec<String> = parts.iter().map(Ty::source).collect();
                format!("({})", parts.join(", "))
            }
            Record(number) => records()[*number].0.to_string(),
            Enum => "Mode".to_string(),
        }
    }

    pub(crate) fn is_ordered(&self) -> bool {
        match self {
            Set(_) | Map(..) => false,
            List(inner) | Maybe(inner) => inner.is_ordered(),
            Tuple(parts) => parts.iter().all(Ty::is_ordered),
            Record(number) => records()[*number]
                .1
                .iter()
                .all(|field| field.1.is_ordered()),
            _ => true,
        }
    }
}
