//! How the values of a type lie in words. The layout is computed once, when the type is added to its table.

use super::{Field, Type, TypeId, TypeTable, Variant};
use crate::seam::touch;

/// What a type is, without what it is made of.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Kind {
    /// A signed integer: `int`, `duration`.
    Int,
    /// A truth value.
    Bool,
    /// A reference to any bytes.
    Bytes,
    /// A reference to bytes that are UTF-8.
    Text,
    /// A reference to bytes that are UTF-8 and few.
    Address,
    /// A reference to a list, set or map.
    Container,
    /// Parts side by side: a record, tuple, option or enum.
    InPlace,
    /// The bits of a `float`.
    Float,
}

impl Kind {
    /// Whether the word refers to a block of memory.
    #[inline]
    pub(crate) fn is_reference(self) -> bool {
        matches!(
            self,
            Kind::Bytes | Kind::Text | Kind::Address | Kind::Container
        )
    }
}

/// A part of a value in place, as a walk comes by it.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct Slot {
    /// The distance in words from the value.
    pub(crate) offset: u32,
    pub(crate) ty: TypeId,
    pub(crate) kind: Kind,
    /// How many integers stand side by side from this part on: they are handled as one piece.
    pub(crate) run: u32,
}

impl Slot {
    /// How many parts are handled with this one: the integers of its run, or it alone.
    #[inline]
    pub(crate) fn together(&self) -> usize {
        self.run.max(1) as usize
    }
}

/// Whether parts have no parts themselves, and take a word at least.
pub(super) fn are_flat(walk: &[Slot]) -> bool {
    let is_simple = |slot: &Slot| !matches!(slot.kind, Kind::Container | Kind::InPlace);
    !walk.is_empty() && walk.iter().all(is_simple)
}

/// Notes for each part how many integers follow each other from it on.
pub(super) fn count_runs(walk: &mut [Slot]) {
    let mut run = 0;
    for slot in walk.iter_mut().rev() {
        run = if slot.kind == Kind::Int { run + 1 } else { 0 };
        slot.run = run;
    }
}

/// What the machine needs to know of the entries of a map or set.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct Entries {
    pub(crate) key: TypeId,
    /// `None` in sets.
    pub(crate) value: Option<TypeId>,
    /// Whether they are in the order of their keys, not in that of insertion.
    pub(crate) sorted: bool,
    pub(crate) key_kind: Kind,
    pub(crate) key_words: u32,
    pub(crate) value_words: u32,
}

/// Facts about a type that are computed once.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct Layout {
    pub(crate) width: u32,
    /// The words of an element of a list; 0 for what is no list.
    pub(crate) stride: u32,
    /// Whether it is a list of numbers or truth values.
    pub(crate) scalars: bool,
    /// Whether it is a list of texts, bytes or addresses.
    pub(crate) strings: bool,
    pub(crate) kind: Kind,
    pub(crate) depth: u32,
    /// How many types a walk over one value in place visits.
    pub(crate) parts: u32,
    pub(crate) ordered: bool,
    /// Whether the type is a record or tuple with words of its own and without parts inside parts.
    pub(crate) flat: bool,
    /// Whether a value contains no reference, so that copying its words copies it.
    pub(crate) plain: bool,
    pub(crate) entries: Option<Entries>,
    /// The parts of a value in place, in their order.
    pub(crate) walk: Vec<Slot>,
    /// The parts of a tuple, option or enum, as if it were a record.
    pub(crate) slots: Vec<Field>,
    /// For each variant of an enum, the slots that it uses, ascending.
    pub(crate) variants: Vec<Vec<usize>>,
    pub(crate) fingerprint: u64,
}

impl Type {
    #[inline]
    pub(crate) fn kind(&self) -> Kind {
        match self {
            Type::Int | Type::Duration => Kind::Int,
            Type::Bool => Kind::Bool,
            Type::Bytes => Kind::Bytes,
            Type::Text => Kind::Text,
            Type::Address => Kind::Address,
            Type::Float => Kind::Float,
            Type::List { .. }
            | Type::Set { .. }
            | Type::Map { .. }
            | Type::OrderedSet { .. }
            | Type::OrderedMap { .. } => Kind::Container,
            Type::Record { .. } | Type::Tuple { .. } | Type::Option { .. } | Type::Enum { .. } => {
                Kind::InPlace
            }
        }
    }
}

impl TypeTable {
    /// What the type is, without what it is made of.
    #[inline]
    pub(crate) fn kind(&self, id: TypeId) -> Option<Kind> {
        let layout = self.layout(id)?;
        touch(&layout.kind);
        Some(layout.kind)
    }

    /// Whether a value contains no reference, so that copying its words copies it.
    #[inline]
    pub fn is_plain(&self, id: TypeId) -> bool {
        self.layout(id).is_some_and(|layout| {
            touch(&layout.plain);
            layout.plain
        })
    }

    /// Whether values are encoded as their parts one by one: those of records and tuples.
    #[inline]
    pub(crate) fn has_parts(&self, id: TypeId) -> bool {
        matches!(self.get(id), Some(Type::Record { .. } | Type::Tuple { .. }))
    }

    /// The number of parts, if the type is a record or tuple of nothing but integers, such as `Decimal`.
    #[inline]
    pub(crate) fn integers_of(&self, id: TypeId) -> Option<usize> {
        let parts = self.walk(id);
        let first = parts.first()?;
        touch(first);
        (first.run as usize == parts.len() && self.is_flat(id)).then_some(parts.len())
    }

    /// Whether the type is a record or tuple with words of its own and without parts inside parts.
    #[inline]
    pub(crate) fn is_flat(&self, id: TypeId) -> bool {
        self.layout(id).is_some_and(|layout| {
            touch(&layout.flat);
            layout.flat
        })
    }
}

/// Fields whose names are their numbers.
pub(super) fn numbered(types: impl Iterator<Item = TypeId>) -> Vec<Field> {
    let field = |(index, ty): (usize, TypeId)| Field {
        name: index.to_string(),
        ty,
    };
    types.enumerate().map(field).collect()
}

/// The slots of an enum and which of them each variant uses. Variants share slots of one type; each
/// uses its slots in the order of its fields, so that the order of slots is the order of values.
pub(super) fn share_slots(tag: TypeId, variants: &[Variant]) -> (Vec<TypeId>, Vec<Vec<usize>>) {
    let mut slots = vec![tag];
    let mut of_variants = Vec::new();
    for variant in variants {
        let mut used = Vec::new();
        let mut next = 1;
        for field in &variant.fields {
            let free = slots.iter().skip(next).position(|slot| slot == field);
            let slot = free.map_or(slots.len(), |index| next + index);
            if slot == slots.len() {
                slots.push(*field);
            }
            used.push(slot);
            next = slot + 1;
        }
        of_variants.push(used);
    }
    (slots, of_variants)
}
