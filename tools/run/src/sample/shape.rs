//! The shape that all records of a file share: their fields, at any depth, and what each field has held.

use super::names;
use super::values::{Value, Values};
use indexmap::IndexMap;
use pasc_traces::options::Options;
use pasc_traces::records::members::{Member, Members, Raw};
use pasc_traces::spelling::{Setting, Spelling};
use serde_json::value::RawValue;

/// Objects and arrays below this depth stay JSON text. With an option at each level, this is within the language's limit.
const MAX_DEPTH: usize = 12;
/// The most fields that are tracked in all. It bounds the memory, whatever keys a file has.
const MAX_SHAPES: usize = 20_000;

/// The fields of plain text that are not `text`.
const LOG_VALUES: [&str; 3] = ["time", "status", "bytes"];

/// The values at one place of the records.
pub(super) struct Shape {
    /// How many there were, without `null`.
    pub(super) count: u64,
    nulls: u64,
    /// Whether none of the records that a project copies has it.
    is_late: bool,
    pub(super) values: Values,
    pub(super) object: Option<Object>,
    /// The shape of the elements of arrays.
    pub(super) element: Option<Box<Shape>>,
    pub(super) is_too_deep: bool,
}

impl Shape {
    pub(super) fn has_null(&self) -> bool {
        self.nulls > 0
    }

    /// Whether a shorter file could well lack this key.
    pub(super) fn is_rare_in(&self, object: &Object) -> bool {
        let present = self.count + self.nulls;
        present < object.count && (self.is_late || 10 * present < object.count)
    }
}

#[derive(Default)]
pub(super) struct Object {
    pub(super) count: u64,
    /// By name and, for a column whose name is repeated or could be taken for a position, by its position from 1.
    pub(super) fields: IndexMap<(String, usize), Shape>,
    /// Whether it had more names than a record can have fields.
    pub(super) has_more: bool,
}

pub(super) struct Survey<'o> {
    options: &'o Options,
    shapes: usize,
    /// The line on which the present record starts.
    pub(super) line: u64,
    /// The records before it.
    pub(super) records: u64,
    /// Whether every value is a string, as in XML.
    pub(super) has_only_strings: bool,
    pub(super) is_sheet: bool,
}

/// Whether the name of a column is repeated, or could be taken for a position.
pub(super) fn is_unclear(name: &str, members: &[Member]) -> bool {
    name.parse()
        .is_ok_and(|number: usize| number <= members.len())
        || members.iter().filter(|other| other.name == name).count() > 1
}

impl<'o> Survey<'o> {
    pub(super) fn new(options: &'o Options) -> Survey<'o> {
        Survey {
            options,
            shapes: 0,
            line: 0,
            records: 0,
            has_only_strings: false,
            is_sheet: false,
        }
    }

    pub(super) fn add_record(
        &mut self,
        object: &mut Object,
        members: &[Member],
        depth: usize,
    ) -> Result<(), String> {
        object.count += 1;
        for (position, member) in members.iter().enumerate() {
            let is_in_place = object
                .fields
                .get_index(position)
                .is_some_and(|((name, _), _)| *name == member.name);
            let index = if is_in_place {
                Some(position)
            } else {
                self.find_field(object, members, position)
            };
            match index {
                Some(index) => {
                    self.add(&mut object.fields[index], &member.name, member.value, depth)?
                }
                None => object.has_more = true,
            }
        }
        Ok(())
    }

    fn find_field(
        &mut self,
        object: &mut Object,
        members: &[Member],
        position: usize,
    ) -> Option<usize> {
        let Member { name, value } = &members[position];
        let has_room = object.fields.len() < pasc_lang::MAX_FIELDS && self.shapes < MAX_SHAPES;
        let is_cell = self.is_sheet || matches!(value, Raw::Cell { .. });
        let needs_position = has_room && is_cell && is_unclear(name, members);
        let key = (
            name.to_string(),
            if needs_position { position + 1 } else { 0 },
        );
        let known = object.fields.get_index_of(&key);
        known.or_else(|| has_room.then(|| object.fields.insert_full(key, self.shape(name)).0))
    }

    fn shape(&mut self, column: &str) -> Shape {
        self.shapes += 1;
        let field = names::given(&self.options.fields, column, None)
            .unwrap_or_else(|| names::field(column));
        let is_field = |name: &str| name.rsplit('.').next() == Some(&field);
        let settings = &self.options.fields.settings;
        let has_own_unit = settings.iter().any(|(name, setting)| {
            matches!(setting, Setting::UnitNanos(_)) && name.as_deref().is_some_and(is_field)
        });
        Shape {
            count: 0,
            nulls: 0,
            is_late: self.records >= super::COPIED_RECORDS as u64,
            values: Values::new(
                &field,
                Spelling::of_field(settings, is_field),
                has_own_unit,
                self.has_only_strings,
            ),
            object: None,
            element: None,
            is_too_deep: false,
        }
    }

    fn add(&mut self, shape: &mut Shape, name: &str, raw: Raw, depth: usize) -> Result<(), String> {
        match raw {
            Raw::Json("null") => {
                shape.nulls += 1;
                return Ok(());
            }
            Raw::Json(json) if json.starts_with(['{', '[']) && depth >= MAX_DEPTH => {
                shape.is_too_deep = true
            }
            Raw::Json(json) if json.starts_with('{') => {
                self.add_record(
                    shape.object.get_or_insert_default(),
                    &Members::parse(json)?.0,
                    depth + 1,
                )?;
            }
            Raw::Json(json) if json.starts_with('[') => {
                let elements: Vec<&RawValue> =
                    serde_json::from_str(json).map_err(|error| error.to_string())?;
                let element = shape.element.get_or_insert_with(|| self.shape(name).into());
                for json in elements {
                    self.add(element, name, Raw::Json(json.get()), depth + 1)?;
                }
            }
            // In the next log, a user or a query will not be a number.
            _ if self.options.text.is_some() && !LOG_VALUES.contains(&name) => {}
            _ => shape.values.add(Value {
                raw,
                text: raw.text()?.trim(),
                line: self.line,
            }),
        }
        shape.count += 1;
        Ok(())
    }
}
