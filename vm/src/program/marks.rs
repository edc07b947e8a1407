//! What a program says about its interface as a service. The machine ignores it.
//!
//! [`Program`] cannot get further fields, so each mark is the name of a field in a record type of its own.

use super::Program;
use super::types::{Field, Type, TypeId};
use std::collections::{BTreeMap, BTreeSet};

const RECORD: &str = "service marks";

#[derive(Clone, Default, PartialEq, Eq, Hash, Debug)]
pub struct Marks {
    /// The messages that only the program itself may send.
    pub internal: BTreeSet<String>,
    /// The messages whose bodies come from other systems.
    pub open: BTreeSet<String>,
    /// The HTTP status of each reply that has one.
    pub statuses: BTreeMap<String, u16>,
    /// The owners of reliable mailboxes, and how many letters each may have.
    pub mailboxes: BTreeMap<String, u64>,
    /// Whether the program asks for a `Decimal` as `"19.99"` instead of a record. Only releases up to 0.2.0 have set this.
    pub quotes_decimals: bool,
    /// The same for a `Date`.
    pub quotes_dates: bool,
    /// Set in a service that has either type, unless it was compiled before 0.2.0, when both were records by default.
    pub quotes_by_default: bool,
}

impl Marks {
    pub fn of(program: &Program) -> Marks {
        let mut marks = Marks::default();
        for field in Marks::record(program)
            .into_iter()
            .flat_map(|it| program.types.fields(it))
        {
            let [kind, number, name] = field.name.splitn(3, ' ').collect::<Vec<_>>()[..] else {
                continue;
            };
            let (name, number) = (name.to_owned(), number.parse().unwrap_or(0));
            match kind {
                "internal" => _ = marks.internal.insert(name),
                "open" => _ = marks.open.insert(name),
                "quoted" if name == "Decimal" => marks.quotes_decimals = true,
                "quoted" if name == "Date" => marks.quotes_dates = true,
                "quoted" => marks.quotes_by_default = true,
                "status" => _ = marks.statuses.insert(name, number as u16),
                _ => _ = marks.mailboxes.insert(name, number),
            }
        }
        marks
    }

    pub(crate) fn record(program: &Program) -> Option<TypeId> {
        let types = &program.types;
        let is_record = |ty: &TypeId| matches!(types.get(*ty), Some(Type::Record { name, .. }) if name == RECORD);
        (0..types.len() as u32).map(TypeId).find(is_record)
    }

    /// The type that holds them, if there are any. Its fields get the type `ty`.
    pub fn to_type(&self, ty: TypeId) -> Option<Type> {
        let internal = self
            .internal
            .iter()
            .map(|name| format!("internal 0 {name}"));
        let statuses = self
            .statuses
            .iter()
            .map(|(name, status)| format!("status {status} {name}"));
        let mailboxes = self
            .mailboxes
            .iter()
            .map(|(name, size)| format!("mailbox {size} {name}"));
        let fields = Vec::from_iter(
            internal
                .chain(statuses)
                .chain(mailboxes)
                .chain(self.open.iter().map(|name| format!("open 0 {name}")))
                .chain(
                    self.quotes_by_default
                        .then(|| "quoted 0 default".to_owned()),
                )
                .map(|name| Field { name, ty }),
        );
        (!fields.is_empty()).then(|| Type::Record {
            name: RECORD.to_owned(),
            fields,
        })
    }
}
