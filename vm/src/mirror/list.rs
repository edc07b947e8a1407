//! Follows a list. It gains and loses slots only at its ends, so all slots between two unwritten elements keep their addresses.

use super::node::Node;
use super::{Place, Step, Walk};
use crate::base::error::Stop;
use crate::program::host_value::Value;
use crate::values::list::{self, ListType};
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::ops::Range;

const HEADER_WORDS: u64 = 2;
/// A list up to this length often moves in memory. If its front changes, it is compared whole, so that such a move does not show.
const SHORT_LENGTH: usize = 256;

pub(super) struct List {
    header: u64,
    /// With their addresses.
    elements: VecDeque<(u64, Node)>,
    /// For each address, `first_position` plus the index of its element. The sum wraps.
    positions: BTreeMap<u64, usize>,
    first_position: usize,
}

impl List {
    pub(super) fn value(&self) -> Value {
        self.slice(0..self.elements.len())
    }

    fn slice(&self, range: Range<usize>) -> Value {
        Value::List(
            self.elements
                .range(range)
                .map(|(_, node)| node.value())
                .collect(),
        )
    }

    fn index_of(&self, address: u64) -> Option<usize> {
        Some(
            self.positions
                .get(&address)?
                .wrapping_sub(self.first_position),
        )
    }

    /// An element that was removed can have left its address to another one.
    fn forget(&mut self, index: usize) {
        let (address, _) = self.elements[index];
        if self.index_of(address) == Some(index) {
            self.positions.remove(&address);
        }
    }

    fn note(&mut self, index: usize) {
        self.positions.insert(
            self.elements[index].0,
            self.first_position.wrapping_add(index),
        );
    }
}

/// The index of an element before and after a commit.
#[derive(Clone, Copy)]
struct Kept {
    old: usize,
    new: usize,
}

impl Walk<'_, '_> {
    pub(super) fn read_list(&mut self, place: Place) -> Result<List, Stop> {
        let header = self.memory.read(place.address)?;
        self.claim_block(header, HEADER_WORDS, place.owner);
        let mut list = List {
            header,
            elements: VecDeque::new(),
            positions: BTreeMap::new(),
            first_position: 0,
        };
        self.read_rest(ListType::of(self.types, place.ty)?, &mut list)?;
        Ok(list)
    }

    /// Returns false, and changes nothing, if the list has to be read whole.
    pub(super) fn update_list(&mut self, list: &mut List, place: Place) -> Result<bool, Stop> {
        let header = list.header;
        if header == 0 || header != self.memory.read(place.address)? {
            return Ok(false);
        }
        self.claim_block(header, HEADER_WORDS, place.owner);
        let ty = ListType::of(self.types, place.ty)?;
        let length = list::len(self.memory, header)? as usize;
        let first = self.first_kept(ty, list, 0..length)?;
        let last = self.first_kept(ty, list, (0..length).rev())?;
        let Some((first, last)) = first.zip(last) else {
            return self.update_back(ty, list, 0, length).map(|()| true);
        };
        if first.old + last.new != first.new + last.old
            || first.old != first.new && length <= SHORT_LENGTH
        {
            return Ok(false);
        }
        let touched = self.touched_in(header).into_iter();
        let touched = BTreeSet::from_iter(touched.filter_map(|address| list.index_of(address)));
        self.update_front(ty, list, first)?;
        for old in touched.range(first.old..=last.old) {
            self.update_element(ty, list, old - first.old + first.new)?;
        }
        self.update_back(ty, list, last.new + 1, length)
            .map(|()| true)
    }

    /// The first of these elements whose slot the commit has not written.
    fn first_kept(
        &mut self,
        ty: ListType,
        list: &List,
        indices: impl Iterator<Item = usize>,
    ) -> Result<Option<Kept>, Stop> {
        for new in indices {
            self.memory.charge(1)?;
            let address = list::element(self.memory, ty, list.header, new as u64)?;
            if self
                .written
                .range(address..address + ty.stride())
                .next()
                .is_none()
                && let Some(old) = list.index_of(address)
            {
                return Ok(Some(Kept { old, new }));
            }
        }
        Ok(None)
    }

    fn update_front(&mut self, ty: ListType, list: &mut List, end: Kept) -> Result<(), Stop> {
        if end.old == end.new {
            return (0..end.new).try_for_each(|index| self.update_element(ty, list, index));
        }
        let old = list.slice(0..end.old);
        (0..end.old).for_each(|index| list.forget(index));
        list.elements.drain(..end.old);
        list.first_position = list
            .first_position
            .wrapping_add(end.old)
            .wrapping_sub(end.new);
        for index in (0..end.new).rev() {
            let place = self.claim_element(ty, list, index)?;
            list.elements.push_front((place.address, self.read(place)?));
        }
        (0..end.new).for_each(|index| list.note(index));
        self.within(Step::Slice(0), |walk| {
            walk.report([Some(old), Some(list.slice(0..end.new))])
        });
        Ok(())
    }

    fn update_back(
        &mut self,
        ty: ListType,
        list: &mut List,
        start: usize,
        length: usize,
    ) -> Result<(), Stop> {
        let old_length = list.elements.len();
        if old_length == length {
            return (start..length).try_for_each(|index| self.update_element(ty, list, index));
        }
        let old = list.slice(start..old_length);
        (start..old_length).for_each(|index| list.forget(index));
        list.elements.truncate(start);
        self.read_rest(ty, list)?;
        self.within(Step::Slice(start), |walk| {
            walk.report([Some(old), Some(list.slice(start..length))])
        });
        Ok(())
    }

    fn read_rest(&mut self, ty: ListType, list: &mut List) -> Result<(), Stop> {
        for index in list.elements.len()..list::len(self.memory, list.header)? as usize {
            let place = self.claim_element(ty, list, index)?;
            list.elements.push_back((place.address, self.read(place)?));
            list.note(index);
        }
        Ok(())
    }

    fn update_element(&mut self, ty: ListType, list: &mut List, index: usize) -> Result<(), Stop> {
        let place = self.claim_element(ty, list, index)?;
        list.forget(index);
        list.elements[index].0 = place.address;
        list.note(index);
        self.within(Step::Index(index), |walk| {
            walk.update(&mut list.elements[index].1, place)
        })
    }

    fn claim_element(&mut self, ty: ListType, list: &List, index: usize) -> Result<Place, Stop> {
        self.memory.charge(1)?;
        let address = list::element(self.memory, ty, list.header, index as u64)?;
        self.claim_block(address, ty.stride(), list.header);
        Ok(Place {
            ty: ty.element,
            address,
            owner: address,
        })
    }
}
