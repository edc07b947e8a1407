//! A host's copy of one part of the state, which tells what each commit has changed there. It is for debugging, and reads only one lane.
//!
//! The mirror knows to which entry or element each word of its part belongs. A redo record names the words that a commit wrote, so the
//! mirror reads only those entries and elements again. An update costs about as much as the commit did, however large the part is.

mod list;
mod map;
mod node;

use crate::base::error::Stop;
use crate::codec::frame::CRC_BYTES;
use crate::gate::Gate;
use crate::lane::inspect::reader;
use crate::memory::{Memory, Single, at};
use crate::process::{Failure, Mode, Process};
use crate::program::abi::ROOT;
use crate::program::host_value::Value;
use crate::program::types::{TypeId, TypeTable};
use crate::storage::redo::each_run;
use crate::values::list::{ListType, element, len};
use crate::values::map::MapType;
use node::Node;
use std::collections::BTreeSet;

/// The owner of the words that lie in no collection of the mirrored part.
const NOBODY: u64 = 0;

/// From a value to one of its parts.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Step {
    /// A field of a record or tuple.
    Field(usize),
    /// A value that an option or an enum carries.
    Payload {
        variant: usize,
        index: usize,
    },
    /// The value of a map's entry. The entry of a set has the value `true`.
    Key(Value),
    Index(usize),
    /// Some elements of a list, from this index on.
    Slice(usize),
}

/// The old and the new value at a path below the mirrored part.
pub struct Difference {
    pub path: Vec<Step>,
    pub values: [Option<Value>; 2],
}

pub struct Mirror {
    path: Vec<Step>,
    /// `None` while the path leads nowhere.
    root: Option<Node>,
    epoch: Option<u64>,
    /// For each word, the address of its owner. An entry or element owns its words, except the first, which the header of its collection
    /// owns. That header belongs to the entry or element around it in the same way. Freed words keep their last owner.
    owners: Vec<u32>,
}

impl Mirror {
    /// The path starts at the record of all variables, and has only fields, keys and indices.
    pub fn new(path: Vec<Step>) -> Mirror {
        Mirror {
            path,
            root: None,
            epoch: None,
            owners: Vec::new(),
        }
    }

    /// What has changed since the last call. Call it right after each input, or it has to read the whole part.
    /// It turns the process's redo records on.
    pub fn update<M: Mode>(
        &mut self,
        process: &mut Process<M>,
    ) -> Result<Vec<Difference>, Failure> {
        if process.trap.is_some() {
            return Err(Failure::Stopped);
        }
        let epoch = process.epoch();
        let written = match self.epoch.replace(epoch) {
            Some(last) if last == epoch => return Ok(Vec::new()),
            Some(last) if last + 1 == epoch => written_words(process.record()),
            _ => None,
        };
        for lane in process.gate.parts_mut().0 {
            lane.constants.records = true;
        }
        let is_incremental = written.is_some();
        let written = written.unwrap_or_default();
        let (lane, copy) = process.gate.first();
        self.owners
            .resize(copy.words().len().max(self.owners.len()), NOBODY as u32);
        let (program, memory) = reader::<Single>(lane, [copy, copy]);
        // Finding a key costs more than reading it.
        memory
            .work
            .refuel(memory.work.fuel.left().saturating_mul(64));
        let mut walk = Walk {
            memory,
            types: &program.types,
            touched: touched(&self.owners, &written),
            written,
            owners: &mut self.owners,
            path: Vec::new(),
            found: Vec::new(),
        };
        let updated = walk
            .locate(program.state_record, &self.path)
            .and_then(|place| {
                match (&mut self.root, place) {
                    (Some(root), Some(place)) if is_incremental => walk.update(root, place)?,
                    (root, place) => {
                        let new = place.map(|place| walk.read(place)).transpose()?;
                        walk.report(
                            [root.as_ref(), new.as_ref()].map(|node| node.map(Node::value)),
                        );
                        *root = new;
                    }
                }
                Ok(walk.found)
            });
        updated.map_err(|stop| process.fail(stop))
    }
}

fn written_words(record: &[u8]) -> Option<BTreeSet<u64>> {
    let (content, _) = record.split_last_chunk::<CRC_BYTES>()?;
    let mut words = BTreeSet::new();
    each_run(content, |start, bytes| {
        words.extend(start..start + bytes.len() as u64 / 8)
    })
    .ok()?;
    Some(words)
}

fn touched(owners: &[u32], written: &BTreeSet<u64>) -> BTreeSet<(u64, u64)> {
    let mut touched = BTreeSet::new();
    for mut word in written.iter().copied() {
        while let Some(owner) = owners.get(word as usize).map(|owner| u64::from(*owner))
            && touched.insert((owner, word))
        {
            word = owner;
        }
    }
    touched
}

/// Where a value lies.
#[derive(Clone, Copy)]
struct Place {
    ty: TypeId,
    address: u64,
    /// The innermost entry or element around it.
    owner: u64,
}

/// One update of a mirror.
struct Walk<'w, 'm> {
    memory: &'w mut Memory<'m, Single>,
    types: &'w TypeTable,
    owners: &'w mut [u32],
    written: BTreeSet<u64>,
    /// The written words and all their owners, each after its own owner.
    touched: BTreeSet<(u64, u64)>,
    path: Vec<Step>,
    found: Vec<Difference>,
}

impl Walk<'_, '_> {
    fn locate(&mut self, mut ty: TypeId, path: &[Step]) -> Result<Option<Place>, Stop> {
        let mut address = u64::from(ROOT);
        for step in path {
            (ty, address) = match step {
                Step::Field(index) if let Some(slot) = self.types.walk(ty).get(*index) => {
                    (slot.ty, at(address, slot.offset.into()))
                }
                Step::Key(key) => {
                    let map = MapType::of(self.types, ty)?;
                    match (self.find(map, self.memory.read(address)?, key)?, map.value) {
                        (entry @ 1.., Some(value)) => (value, map.value_of(entry)),
                        _ => return Ok(None),
                    }
                }
                Step::Index(index) => {
                    let list = ListType::of(self.types, ty)?;
                    let header = self.memory.read(address)?;
                    if *index as u64 >= len(self.memory, header)? {
                        return Ok(None);
                    }
                    (
                        list.element,
                        element(self.memory, list, header, *index as u64)?,
                    )
                }
                _ => return Ok(None),
            };
        }
        Ok(Some(Place {
            ty,
            address,
            owner: NOBODY,
        }))
    }

    fn claim(&mut self, start: u64, words: u64, owner: u64) {
        let claimed = self
            .owners
            .iter_mut()
            .skip(start as usize)
            .take(words as usize);
        claimed.for_each(|word| *word = owner as u32);
    }

    /// Gives the first word to `owner`, and the others to that word.
    fn claim_block(&mut self, block: u64, words: u64, owner: u64) {
        if block != 0 {
            self.claim(block, words, block);
            self.claim(block, 1, owner);
        }
    }

    /// The words of a header, and the entries or elements of its collection, that may have changed.
    fn touched_in(&self, header: u64) -> Vec<u64> {
        let touched = self.touched.range((header, 0)..=(header, u64::MAX));
        touched.map(|(_, word)| *word).collect()
    }

    fn report(&mut self, values: [Option<Value>; 2]) {
        if values[0] != values[1] {
            self.found.push(Difference {
                path: self.path.clone(),
                values,
            });
        }
    }

    fn within<T>(&mut self, step: Step, visit: impl FnOnce(&mut Self) -> T) -> T {
        self.path.push(step);
        let result = visit(self);
        self.path.pop();
        result
    }
}
