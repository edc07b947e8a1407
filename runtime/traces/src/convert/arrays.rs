//! The types that are written as JSON arrays: lists, sets, tuples, the values of a variant, and maps as pairs.

use super::{Origin, Outcome, Typed, refuse};
use crate::notation::write::has_text_keys;
use pasc_vm::types::{Type, TypeId};
use serde::de::{DeserializeSeed, Deserializer, IgnoredAny, MapAccess, SeqAccess, Visitor};
use serde_json::Value as Json;
use std::fmt;

impl Typed<'_> {
    pub(super) fn array<'de, A: SeqAccess<'de>>(
        mut self,
        mut items: A,
    ) -> Result<Outcome, A::Error> {
        let context = self.context;
        let takes_pairs =
            |key| context.origin == Origin::Dump || !has_text_keys(context.types, key);
        let outcome = match self.present() {
            Some(Type::List { element }) => self.list(*element, &mut items)?,
            Some(Type::Set { element } | Type::OrderedSet { element }) => {
                self.set(*element, &mut items)?
            }
            Some(Type::Map { key, value } | Type::OrderedMap { key, value })
                if takes_pairs(*key) =>
            {
                self.pairs(*key, *value, &mut items)?
            }
            Some(Type::Tuple { elements }) => {
                return Ok(match Fixed::values(&mut self, elements).visit_seq(items)? {
                    Some((count, outcome)) if count == elements.len() => outcome,
                    _ => self.wrong(Json::Array(Vec::new())),
                });
            }
            _ => self.wrong(Json::Array(Vec::new())),
        };
        if outcome.is_err() {
            IgnoredAny.visit_seq(items)?;
        }
        Ok(outcome)
    }

    fn list<'de, A: SeqAccess<'de>>(
        &mut self,
        element: TypeId,
        items: &mut A,
    ) -> Result<Outcome, A::Error> {
        let (start, mut count) = (self.open(), 0);
        while let Some(outcome) = items.next_element_seed(self.part(element))? {
            if let Err(mismatch) = outcome {
                return Ok(Err(mismatch.within(format_args!("[{count}]"))));
            }
            count += 1;
        }
        self.close(start, count);
        Ok(Ok(()))
    }

    fn set<'de, A: SeqAccess<'de>>(
        &mut self,
        element: TypeId,
        items: &mut A,
    ) -> Result<Outcome, A::Error> {
        let (start, mut entries) = (self.open(), Vec::new());
        let mut from = start;
        while let Some(outcome) = items.next_element_seed(self.part(element))? {
            if let Err(mismatch) = outcome {
                return Ok(Err(mismatch.within(format_args!("[{}]", entries.len()))));
            }
            entries.push(from..self.out.len());
            from = self.out.len();
        }
        Ok(self.close_sorted(start, element, "element", &mut entries))
    }

    fn pairs<'de, A: SeqAccess<'de>>(
        &mut self,
        key: TypeId,
        value: TypeId,
        items: &mut A,
    ) -> Result<Outcome, A::Error> {
        let (start, mut entries) = (self.open(), Vec::new());
        let (mut from, pair) = (start, [key, value]);
        while let Some(found) = items.next_element_seed(Fixed::entry(self, &pair))? {
            match found {
                Some((2, Ok(()))) => entries.push(from..self.out.len()),
                Some((2, mismatch)) => return Ok(mismatch),
                _ => return Ok(refuse("an entry of this map is an array [key, value]")),
            }
            from = self.out.len();
        }
        Ok(self.close_sorted(start, key, "key", &mut entries))
    }
}

/// Reads an array with one value for each of some types.
pub(super) struct Fixed<'a> {
    typed: Typed<'a>,
    types: &'a [TypeId],
    /// Whether the values are the key and the value of a map's entry.
    is_entry: bool,
}

impl<'a> Fixed<'a> {
    pub(super) fn values(typed: &'a mut Typed, types: &'a [TypeId]) -> Fixed<'a> {
        Fixed {
            typed: typed.part(typed.ty),
            types,
            is_entry: false,
        }
    }

    fn entry(typed: &'a mut Typed, types: &'a [TypeId; 2]) -> Fixed<'a> {
        Fixed {
            is_entry: true,
            ..Fixed::values(typed, types)
        }
    }

    /// How an error names the value at `index`. The first value starts at byte `start`.
    fn step(&self, index: usize, start: usize) -> String {
        match (self.is_entry, index) {
            (false, _) => format!("[{index}]"),
            (true, 0) => ", a key".to_owned(),
            (true, _) => format!(
                "[{}]",
                self.typed
                    .context
                    .show(self.types[0], &self.typed.out[start..])
            ),
        }
    }
}

/// The length of the array and its first mismatch, or `None` if the JSON is no array.
type Found = Option<(usize, Outcome)>;

impl<'de> DeserializeSeed<'de> for Fixed<'_> {
    type Value = Found;

    fn deserialize<D: Deserializer<'de>>(self, deserializer: D) -> Result<Found, D::Error> {
        deserializer.deserialize_any(self)
    }
}

impl<'de> Visitor<'de> for Fixed<'_> {
    type Value = Found;

    fn expecting(&self, f: &mut fmt::Formatter) -> fmt::Result {
        f.write_str("a JSON value")
    }

    fn visit_seq<A: SeqAccess<'de>>(mut self, mut items: A) -> Result<Found, A::Error> {
        let (start, mut count, mut first) = (self.typed.out.len(), 0, Ok(()));
        for ty in self.types {
            let Some(outcome) = items.next_element_seed(self.typed.part(*ty))? else {
                return Ok(Some((count, first)));
            };
            first = first.and_then(|()| outcome.map_err(|it| it.within(self.step(count, start))));
            count += 1;
        }
        while items.next_element::<IgnoredAny>()?.is_some() {
            count += 1;
        }
        Ok(Some((count, first)))
    }

    fn visit_map<A: MapAccess<'de>>(self, entries: A) -> Result<Found, A::Error> {
        IgnoredAny.visit_map(entries).map(|_| None)
    }

    fn visit_unit<E>(self) -> Result<Found, E> {
        Ok(None)
    }

    fn visit_bool<E>(self, _: bool) -> Result<Found, E> {
        Ok(None)
    }

    fn visit_i64<E>(self, _: i64) -> Result<Found, E> {
        Ok(None)
    }

    fn visit_u64<E>(self, _: u64) -> Result<Found, E> {
        Ok(None)
    }

    fn visit_f64<E>(self, _: f64) -> Result<Found, E> {
        Ok(None)
    }

    fn visit_str<E>(self, _: &str) -> Result<Found, E> {
        Ok(None)
    }
}
