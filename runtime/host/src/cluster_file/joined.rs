//! One table of a cluster file, read into two structs.
//!
//! Serde's `flatten` does not work with `deny_unknown_fields`, and its errors do not say which key is wrong. Here, an
//! unknown key lists the keys of both structs, and a wrong value keeps its path.

use serde::de::value::{self, MapAccessDeserializer, SeqAccessDeserializer};
use serde::de::{
    DeserializeOwned, DeserializeSeed, Error, IntoDeserializer, MapAccess, SeqAccess, Visitor,
};
use serde::{Deserialize, Deserializer};
use std::fmt;
use std::marker::PhantomData;
use toml::{Table, Value};

/// A table with the keys of a released struct and those of a newer one. Every newer key must be optional.
#[derive(Default)]
pub(super) struct Joined<R, A> {
    pub(super) released: R,
    pub(super) added: A,
}

impl<'de, R: DeserializeOwned, A: DeserializeOwned + Default> Deserialize<'de> for Joined<R, A> {
    fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
        from.deserialize_any(JoinedVisitor(PhantomData))
    }
}

struct JoinedVisitor<R, A>(PhantomData<(R, A)>);

impl<'de, R: DeserializeOwned, A: DeserializeOwned + Default> Visitor<'de> for JoinedVisitor<R, A> {
    type Value = Joined<R, A>;

    fn expecting(&self, to: &mut fmt::Formatter) -> fmt::Result {
        to.write_str("a table")
    }

    fn visit_map<M: MapAccess<'de>>(self, entries: M) -> Result<Self::Value, M::Error> {
        let mut splitter = Splitter::<M, R, A> {
            entries,
            added: Table::new(),
            types: PhantomData,
        };
        let released = R::deserialize(MapAccessDeserializer::new(&mut splitter))?;
        Ok(Joined {
            released,
            added: read(splitter.added)?,
        })
    }

    /// Like any other struct, it accepts a list, so `faults = []` resets an inherited table.
    fn visit_seq<S: SeqAccess<'de>>(self, items: S) -> Result<Self::Value, S::Error> {
        Ok(Joined {
            released: R::deserialize(SeqAccessDeserializer::new(items))?,
            added: A::default(),
        })
    }
}

/// Passes on the entries of `R`, and collects those of `A`.
struct Splitter<M, R, A> {
    entries: M,
    added: Table,
    types: PhantomData<(R, A)>,
}

impl<'de, M: MapAccess<'de>, R: DeserializeOwned, A: DeserializeOwned> MapAccess<'de>
    for Splitter<M, R, A>
{
    type Error = M::Error;

    fn next_key_seed<K: DeserializeSeed<'de>>(
        &mut self,
        seed: K,
    ) -> Result<Option<K::Value>, M::Error> {
        let (released, added) = (keys::<R>(), keys::<A>());
        while let Some(key) = self.entries.next_key::<String>()? {
            if released.contains(&key.as_str()) {
                return seed.deserialize(key.into_deserializer()).map(Some);
            }
            if !added.contains(&key.as_str()) {
                let known = [released, added].concat().join("`, `");
                let text = format!("unknown field `{key}`, expected one of `{known}`");
                return Err(Error::custom(text));
            }
            let entry = AddedEntry::<A>(key, PhantomData);
            self.added.extend(self.entries.next_value_seed(entry)?);
        }
        Ok(None)
    }

    fn next_value_seed<V: DeserializeSeed<'de>>(&mut self, seed: V) -> Result<V::Value, M::Error> {
        self.entries.next_value_seed(seed)
    }
}

/// Checks the value of one key of `A` while the deserializer still knows its path.
struct AddedEntry<A>(String, PhantomData<A>);

impl<'de, A: DeserializeOwned> DeserializeSeed<'de> for AddedEntry<A> {
    type Value = Table;

    fn deserialize<D: Deserializer<'de>>(self, from: D) -> Result<Table, D::Error> {
        let entry = Table::from_iter([(self.0, Value::deserialize(from)?)]);
        read::<A, _>(entry.clone()).map(|_| entry)
    }
}

fn read<T: DeserializeOwned, E: Error>(table: Table) -> Result<T, E> {
    T::deserialize(table).map_err(|error| E::custom(error.message()))
}

/// The keys of a struct that derives `Deserialize`.
fn keys<T: DeserializeOwned>() -> &'static [&'static str] {
    let mut probe = KeyProbe(&[]);
    // This always fails, because the probe has no values.
    let _ = T::deserialize(&mut probe);
    probe.0
}

struct KeyProbe(&'static [&'static str]);

impl<'de> Deserializer<'de> for &mut KeyProbe {
    type Error = value::Error;

    fn deserialize_struct<V: Visitor<'de>>(
        self,
        _name: &'static str,
        keys: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value, value::Error> {
        self.0 = keys;
        self.deserialize_any(visitor)
    }

    fn deserialize_any<V: Visitor<'de>>(self, _visitor: V) -> Result<V::Value, value::Error> {
        Err(Error::custom("no value"))
    }

    serde::forward_to_deserialize_any! {
        bool i8 i16 i32 i64 u8 u16 u32 u64 f32 f64 char str string bytes byte_buf option unit
        unit_struct newtype_struct seq tuple tuple_struct map enum identifier ignored_any
    }
}
