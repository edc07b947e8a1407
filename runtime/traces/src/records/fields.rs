//! A record as a reader has found it: the places of its names and values. A value is looked at only if a plan asks for it.

use super::members::{Member, Members, Raw};
use super::scan::{self, Node};
use std::borrow::Cow;
use std::ops::Range;

/// The members of a record. Each has an index, though those of an object are not consecutive.
#[derive(Clone, Copy)]
pub enum Fields<'r, 't> {
    Row(Row<'t>),
    /// The parts of a line of plain text.
    Line {
        names: &'t [String],
        cells: &'r [&'t str],
    },
    Object(Parts<'r, 't>),
    Listed(&'r [Member<'t>]),
}

#[derive(Clone, Copy)]
pub struct Row<'t> {
    pub names: &'t [String],
    pub text: &'t str,
    /// A short row has fewer cells than names.
    pub cells: &'t [Range<usize>],
    pub between_commas: bool,
    /// Whether none of its cells can be empty.
    pub is_filled: bool,
    /// In a sheet of a workbook: the length of the row as it is written. Otherwise 0.
    pub sheet_bytes: usize,
}

/// The members of a JSON object, or the elements of an array.
#[derive(Clone, Copy, Default)]
pub struct Parts<'r, 't> {
    pub text: &'t str,
    pub nodes: &'r [Node],
}

#[derive(Clone, Copy)]
pub struct Value<'r, 't> {
    pub raw: Raw<'t>,
    /// It is empty if they have not been found yet, as for JSON inside a string.
    pub parts: Parts<'r, 't>,
    /// Whether the scanner has found it to be a JSON string without escapes.
    is_plain_string: bool,
}

impl<'t> Value<'_, 't> {
    #[inline]
    pub(crate) fn verbatim(&self) -> Option<Verbatim<'t>> {
        match self.raw {
            Raw::Cell {
                text,
                between_commas,
            } => Some(Verbatim::of_cell(text, between_commas)),
            Raw::Json(json) => Verbatim::of_json(json, self.is_plain_string),
        }
    }
}

/// A cell, a number, or a string without escapes.
#[derive(Clone, Copy)]
pub(crate) struct Verbatim<'t> {
    /// The same as [`Raw::text`].
    pub text: &'t str,
    /// These two are as for [`Raw`], if the value is not for an `int`.
    pub is_text: bool,
    pub(crate) trusts_point: bool,
}

impl<'t> Verbatim<'t> {
    #[inline]
    fn of_cell(text: &'t str, between_commas: bool) -> Verbatim<'t> {
        Verbatim {
            text,
            is_text: true,
            trusts_point: between_commas,
        }
    }

    #[inline]
    fn of_json(json: &'t str, is_plain_string: bool) -> Option<Verbatim<'t>> {
        let text = match json.as_bytes() {
            _ if is_plain_string => json.get(1..json.len() - 1)?,
            [b'-' | b'0'..=b'9', ..] => json,
            _ => return None,
        };
        Some(Verbatim {
            text,
            is_text: is_plain_string,
            trusts_point: true,
        })
    }
}

impl<'t> Row<'t> {
    /// A cell that a short row lacks is empty.
    #[inline]
    pub fn cell(&self, index: usize) -> &'t str {
        self.cells
            .get(index)
            .map_or("", |cell| &self.text[cell.clone()])
    }

    /// Like [`Row::cell`], for a quick look.
    #[inline(always)]
    pub fn bytes(&self, index: usize) -> &'t [u8] {
        let bytes = |cell: &Range<usize>| self.text.as_bytes().get(cell.clone());
        self.cells.get(index).and_then(bytes).unwrap_or_default()
    }

    /// A bit for each of the first 64 columns, which is set if the row has no value there.
    #[inline]
    pub fn empty_columns(&self) -> u64 {
        if self.is_filled {
            return u64::MAX.unbounded_shl(self.cells.len() as u32);
        }
        let cells = self.cells.iter().rev();
        cells.fold(u64::MAX, |bits, cell| {
            bits << 1 | u64::from(cell.is_empty())
        })
    }

    /// `None` if the row lacks the cell.
    #[inline]
    pub(crate) fn verbatim(&self, index: usize) -> Option<Verbatim<'t>> {
        if let Some(number) = self.number(index) {
            return Verbatim::of_json(number, false);
        }
        let text = self.text.get(self.cells.get(index)?.clone())?;
        Some(Verbatim::of_cell(text, self.between_commas))
    }

    /// A cell of a sheet, if it has no quotes.
    #[inline]
    pub fn bare(&self, index: usize) -> Option<&'t str> {
        let start = self.cells.get(index)?.start;
        let is_bare = start < self.sheet_bytes && !self.text.as_bytes()[..start].ends_with(b"\"");
        is_bare.then(|| self.cell(index))
    }

    /// A number of a sheet is spelt as in JSON, whatever the settings for the spelling of texts.
    #[inline]
    fn number(&self, index: usize) -> Option<&'t str> {
        let is_number = |text: &&str| matches!(text.as_bytes(), [b'-' | b'0'..=b'9', ..]);
        self.bare(index).filter(is_number)
    }
}

impl<'t> From<Raw<'t>> for Value<'_, 't> {
    fn from(raw: Raw<'t>) -> Self {
        Value {
            raw,
            parts: Parts::default(),
            is_plain_string: false,
        }
    }
}

impl<'r, 't> Fields<'r, 't> {
    #[inline(always)]
    pub fn value(&self, index: usize) -> Value<'r, 't> {
        match self {
            Fields::Row(row) if let Some(number) = row.number(index) => Raw::Json(number).into(),
            Fields::Row(row) => Value::from(Raw::Cell {
                text: row.cell(index),
                between_commas: row.between_commas,
            }),
            Fields::Line { cells, .. } => Value::from(Raw::Cell {
                text: cells[index],
                between_commas: false,
            }),
            Fields::Object(parts) => parts.value(index),
            Fields::Listed(members) => members[index].value.into(),
        }
    }

    pub fn name(&self, index: usize) -> Cow<'t, str> {
        match self {
            Fields::Row(Row { names, .. }) | Fields::Line { names, .. } => {
                Cow::Borrowed(&names[index])
            }
            Fields::Object(parts) => {
                let key = &parts.nodes[index].key;
                let quoted = Raw::Json(&parts.text[key.start - 1..=key.end]);
                // The scanner has checked the escapes of all keys.
                quoted.text().unwrap_or_default()
            }
            Fields::Listed(members) => members[index].name.clone(),
        }
    }

    pub fn indexes(&self) -> impl Iterator<Item = usize> {
        let (count, parts) = match self {
            Fields::Row(Row { names, .. }) | Fields::Line { names, .. } => {
                (names.len(), Parts::default())
            }
            Fields::Object(parts) => (0, *parts),
            Fields::Listed(members) => (members.len(), Parts::default()),
        };
        (0..count).chain(parts.indexes())
    }

    /// Whether all records of its file have the same names.
    #[inline]
    pub(crate) fn has_header(&self) -> bool {
        matches!(self, Fields::Row(_) | Fields::Line { .. })
    }

    /// The number of columns, if this is a row of a table.
    pub(crate) fn columns(&self) -> Option<usize> {
        match self {
            Fields::Row(Row { names, .. }) | Fields::Line { names, .. } => Some(names.len()),
            Fields::Listed(members @ [first, ..]) if matches!(first.value, Raw::Cell { .. }) => {
                Some(members.len())
            }
            _ => None,
        }
    }

    pub fn members(&self) -> Vec<Member<'t>> {
        let member = |index| Member {
            name: self.name(index),
            value: self.value(index).raw,
        };
        self.indexes().map(member).collect()
    }
}

impl<'r, 't> Parts<'r, 't> {
    /// Scans a text that has one JSON object.
    pub(crate) fn of_object(text: &'t str, nodes: &'r mut Vec<Node>) -> Result<Self, String> {
        let is_space = |byte| matches!(byte, b' ' | b'\n' | b'\t' | b'\r');
        match scan::object(text.as_bytes(), nodes) {
            Some(object) if text[object.length..].bytes().all(is_space) => {
                Ok(Parts { text, nodes })
            }
            _ => Members::parse(text).and(Err("malformed JSON".to_owned())),
        }
    }

    #[inline]
    pub fn is_empty(self) -> bool {
        self.nodes.is_empty()
    }

    #[inline]
    pub(crate) fn indexes(self) -> impl Iterator<Item = usize> {
        let mut next = 0;
        std::iter::from_fn(move || {
            let index = next;
            next += 1 + self.nodes.get(index)?.parts;
            Some(index)
        })
    }

    #[inline]
    pub(crate) fn verbatim(self, index: usize) -> Option<Verbatim<'t>> {
        let node = self.nodes.get(index)?;
        Verbatim::of_json(self.text.get(node.value.clone())?, node.is_plain_string)
    }

    /// The index of the next member, if this one has the key.
    #[inline(always)]
    pub(crate) fn skip_key(self, index: usize, key: &Key) -> Option<usize> {
        let node = self.nodes.get(index)?;
        let rest = self.text.as_bytes().get(node.key.start..)?;
        let is_same = node.key.end - node.key.start == key.bytes.len()
            && match rest.first_chunk() {
                Some(start) if key.bytes.len() <= Key::START_BYTES => {
                    u128::from_le_bytes(*start) & key.mask == key.start
                }
                _ => rest.starts_with(&key.bytes),
            };
        is_same.then_some(index + 1 + node.parts)
    }

    /// With its escapes.
    #[inline]
    pub fn written_key(self, index: usize) -> &'t [u8] {
        &self.text.as_bytes()[self.nodes[index].key.clone()]
    }

    #[inline(always)]
    pub fn value(self, index: usize) -> Value<'r, 't> {
        let node = &self.nodes[index];
        Value {
            raw: Raw::Json(&self.text[node.value.clone()]),
            is_plain_string: node.is_plain_string,
            parts: Parts {
                text: self.text,
                nodes: &self.nodes[index + 1..][..node.parts],
            },
        }
    }
}

/// A key of an object, as it is written. Most keys are short, and so are compared without a call.
#[derive(Clone)]
pub(crate) struct Key {
    bytes: Box<[u8]>,
    /// The first bytes, and the bits that they take.
    start: u128,
    mask: u128,
}

impl Key {
    const START_BYTES: usize = size_of::<u128>();

    pub(crate) fn new(bytes: &[u8]) -> Key {
        let start = bytes.iter().take(Key::START_BYTES).rev();
        Key {
            bytes: bytes.into(),
            mask: !u128::MAX.unbounded_shl(8 * start.len() as u32),
            start: start.fold(0, |word, byte| word << 8 | u128::from(*byte)),
        }
    }
}
