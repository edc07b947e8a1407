//! Follows a map or set. Entries never move. Removing one writes to it, and adding one writes to the entry before it or to the header.

use super::node::Node;
use super::{Place, Step, Walk};
use crate::base::error::Stop;
use crate::program::host_value::Value;
use crate::values::map::{self, MapType};
use crate::values::{self, host};
use std::collections::{BTreeMap, BTreeSet};

/// The words of a header that have the count and the first entry.
const HEADER_WORDS: u64 = 2;

pub(super) struct Map {
    header: u64,
    is_set: bool,
    /// Keys and values, by the address of their entry.
    entries: BTreeMap<u64, (Value, Node)>,
}

impl Map {
    pub(super) fn value(&self) -> Value {
        let entries = self.entries.values();
        let sorted = BTreeMap::from_iter(entries.map(|(key, node)| (key.clone(), node.value())));
        if self.is_set {
            Value::Set(sorted.into_keys().collect())
        } else {
            Value::Map(sorted.into_iter().collect())
        }
    }
}

impl Walk<'_, '_> {
    pub(super) fn read_map(&mut self, place: Place) -> Result<Map, Stop> {
        let ty = MapType::of(self.types, place.ty)?;
        let header = self.memory.read(place.address)?;
        self.claim_block(header, HEADER_WORDS, place.owner);
        let mut entries = BTreeMap::new();
        let mut entry = map::first_entry(self.memory, header)?;
        while entry != 0 {
            self.memory.charge(1)?;
            let key = self.value_at(ty.key, ty.key_of(entry))?;
            entries.insert(entry, (key, self.read_entry(ty, header, entry)?));
            entry = map::next_entry(self.memory, entry)?;
        }
        Ok(Map {
            header,
            is_set: ty.value.is_none(),
            entries,
        })
    }

    /// Returns false, and changes nothing, if the place holds another map now.
    pub(super) fn update_map(&mut self, map: &mut Map, place: Place) -> Result<bool, Stop> {
        let header = map.header;
        if header == 0 || header != self.memory.read(place.address)? {
            return Ok(false);
        }
        self.claim_block(header, HEADER_WORDS, place.owner);
        let ty = MapType::of(self.types, place.ty)?;
        let touched = self.touched_in(header).into_iter();
        let mut old = BTreeMap::from_iter(touched.filter_map(|entry| map.entries.remove(&entry)));
        let mut starts = vec![map::first_entry(self.memory, header)?];
        for key in old.keys() {
            starts.push(self.find(ty, header, key)?);
        }
        let new = self.unknown_entries(ty, map, starts)?;
        for key in BTreeSet::from_iter(old.keys().chain(new.keys()).cloned()) {
            self.path.push(Step::Key(key.clone()));
            match (old.remove(&key), new.get(&key)) {
                (Some(mut node), Some(&entry)) => {
                    if let Some(place) = self.claim_entry(ty, header, entry) {
                        self.update(&mut node, place)?;
                    }
                    map.entries.insert(entry, (key, node));
                }
                (None, Some(&entry)) => {
                    let node = self.read_entry(ty, header, entry)?;
                    self.report([None, Some(node.value())]);
                    map.entries.insert(entry, (key, node));
                }
                (node, None) => self.report([node.as_ref().map(Node::value), None]),
            }
            self.path.pop();
        }
        Ok(true)
    }

    /// The entries from each start up to the next one that `map` has, by their keys.
    fn unknown_entries(
        &mut self,
        ty: MapType,
        map: &Map,
        starts: Vec<u64>,
    ) -> Result<BTreeMap<Value, u64>, Stop> {
        let mut found = BTreeMap::new();
        for mut entry in starts {
            while entry != 0
                && !map.entries.contains_key(&entry)
                && found
                    .insert(self.value_at(ty.key, ty.key_of(entry))?, entry)
                    .is_none()
            {
                entry = map::next_entry(self.memory, entry)?;
            }
        }
        Ok(found)
    }

    /// The entry with a key, or 0.
    pub(super) fn find(&mut self, ty: MapType, header: u64, key: &Value) -> Result<u64, Stop> {
        let top = self.memory.work.local.top;
        let place = self.memory.alloc_arena(u64::from(ty.key_words).max(1))?;
        host::write(self.memory, self.types, ty.key, place, key)?;
        let key = values::value_at(self.memory, self.types, ty.key, place)?;
        let entry = map::find(self.memory, ty, header, key);
        self.memory.work.local.drop_from(top);
        self.memory.work.local.recent.clear();
        entry
    }

    fn read_entry(&mut self, ty: MapType, header: u64, entry: u64) -> Result<Node, Stop> {
        match self.claim_entry(ty, header, entry) {
            Some(place) => self.read(place),
            None => Ok(Node::Simple(Value::Bool(true))),
        }
    }

    /// Returns the place of its value, which the entry of a set lacks.
    fn claim_entry(&mut self, ty: MapType, header: u64, entry: u64) -> Option<Place> {
        self.claim_block(entry, ty.entry_words(), header);
        Some(Place {
            ty: ty.value?,
            address: ty.value_of(entry),
            owner: entry,
        })
    }
}
