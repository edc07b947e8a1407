//! The structure of a whole XML file, so that `pasc new --sample` can choose its records.

use super::statement::starts_message;
use super::walker::{Step, Walker};
use pasc_traces::spelling::names::alike;
use std::collections::BTreeMap;
use std::io;

/// Elements at further paths are not counted.
const MAX_PLACES: usize = 10_000;

pub struct Outline {
    pub is_statement: bool,
    /// The first stands for the file.
    places: Vec<Place>,
}

/// All elements with the same path.
#[derive(Default)]
struct Place {
    name: String,
    parent: usize,
    children: BTreeMap<String, usize>,
    /// Their number, and that of all attributes and elements in them.
    count: u64,
    parts: u64,
    /// The count of the parent when the last one started.
    seen_in: u64,
    /// Whether one parent has several.
    repeats: bool,
}

impl Outline {
    pub(super) fn of(walker: &mut Walker) -> io::Result<Outline> {
        let (mut places, mut open) = (vec![Place::default()], vec![0]);
        while let Some(step) = walker.step()? {
            let (path @ [.., element], &[.., parent]) = (walker.path(), &open[..]) else {
                continue;
            };
            if step != Step::Start {
                open.pop();
                continue;
            }
            let is_statement = starts_message(path);
            if is_statement {
                return Ok(Outline {
                    is_statement,
                    places,
                });
            }
            let index = match places[parent].children.get(&element.name) {
                Some(index) => *index,
                None if places.len() == MAX_PLACES => 0,
                None => {
                    let (name, index) = (element.name.clone(), places.len());
                    places[parent].children.insert(name.clone(), index);
                    places.push(Place {
                        name,
                        parent,
                        ..Place::default()
                    });
                    index
                }
            };
            let seen_in = places[parent].count;
            let place = &mut places[index];
            place.repeats |= place.count > 0 && place.seen_in == seen_in;
            (place.count, place.seen_in) = (place.count + 1, seen_in);
            place.parts += element.attributes.len() as u64;
            open.iter().for_each(|outer| places[*outer].parts += 1);
            open.push(index);
        }
        Ok(Outline {
            is_statement: false,
            places,
        })
    }

    /// From the innermost one to the root.
    fn way_out(&self, index: usize) -> impl Iterator<Item = &Place> {
        let indexes = std::iter::successors(Some(index), |it| Some(self.places[*it].parent));
        indexes.take_while(|it| *it != 0).map(|it| &self.places[it])
    }

    /// The path of the repeated elements that hold most of the file, or else of the innermost element that holds all of it.
    pub fn records(&self) -> String {
        let all = 1..self.places.len();
        let weight = |index: &usize| self.places[*index].count + self.places[*index].parts;
        let is_main =
            |index: &usize| self.places[*index].repeats && 2 * weight(index) > self.places[0].parts;
        let single = || {
            let mut index = 0;
            while let [only] = Vec::from_iter(self.places[index].children.values())[..]
                && (index == 0 || self.places[*only].parts > 0)
            {
                index = *only;
            }
            index
        };
        let index = all
            .filter(is_main)
            .max_by_key(weight)
            .unwrap_or_else(single);
        let mut names = Vec::from_iter(self.way_out(index).map(|place| &*place.name));
        names.reverse();
        names.join(".")
    }

    /// The names of the elements that are repeated inside a record.
    pub fn lists(&self, records: &str) -> Vec<String> {
        let record = records.rsplit(['.', '/']).next().unwrap_or_default();
        let is_inside =
            |place: &&Place| self.way_out(place.parent).any(|it| alike(&it.name, record));
        let repeated = self.places.iter().filter(|place| place.repeats);
        repeated
            .filter(is_inside)
            .map(|place| place.name.clone())
            .collect()
    }
}
