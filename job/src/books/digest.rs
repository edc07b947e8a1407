//! Takes the digest of a record: its message by value, and the cells that the program does not read by their text.
//!
//! States keep these digests, so a change to what enters them needs a new format of the state.

use pasc_traces::options::Options;
use pasc_traces::phrase::Phrase;
use pasc_traces::plan::Rules;
use pasc_traces::plan::binding::{Tolerance, position};
use pasc_traces::plan::path::Path;
use pasc_traces::records::fields::{Fields, Value};
use pasc_traces::records::members::Raw;
use pasc_traces::spelling::names::{alike, folded};
use pasc_vm::frame::Frame;
use pasc_vm::types::{TypeId, TypeTable};
use pasc_vm::wire::field_bodies;
use siphasher::sip128::{Hasher128, SipHasher13};
use std::collections::BTreeSet;
use std::hash::Hasher;

const ID_BYTES: usize = 10;
/// With a key, this many bytes of the detail stand for the message, and the rest for the whole record.
const MESSAGE_BYTES: usize = 4;
pub(crate) const DIGEST_BYTES: usize = 17;
/// JSON records with further sets of keys are examined each time.
const MAX_LAYOUTS: usize = 32;

/// An *id* and a *detail*. With a key, they stand for that and for the content. Without one, they stand for the whole record and for its
/// message. Two records are the same only if all 136 bits are.
#[derive(Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) struct Digest(pub(crate) [u8; DIGEST_BYTES]);

impl Digest {
    fn of(id: [u8; 16], detail: [u8; 16]) -> Digest {
        let mut bytes = [0; DIGEST_BYTES];
        bytes[..ID_BYTES].copy_from_slice(&id[..ID_BYTES]);
        bytes[ID_BYTES..].copy_from_slice(&detail[..DIGEST_BYTES - ID_BYTES]);
        Digest(bytes)
    }

    #[inline]
    pub(crate) fn start(&self) -> u64 {
        u64::from_be_bytes(std::array::from_fn(|index| self.0[index]))
    }

    /// Adds a record to the sum that stands for the records of a file, in any order.
    #[inline]
    pub(crate) fn add_to(sum: u64, digest: &Digest) -> u64 {
        sum.wrapping_add(digest.start())
    }

    pub(crate) fn id(&self) -> &[u8] {
        &self.0[..ID_BYTES]
    }

    pub(crate) fn detail(&self) -> [u8; DIGEST_BYTES - ID_BYTES] {
        std::array::from_fn(|index| self.0[ID_BYTES + index])
    }

    /// For two records with the same key.
    pub(crate) fn has_message_of(&self, other: &Digest) -> bool {
        self.detail()[..MESSAGE_BYTES] == other.detail()[..MESSAGE_BYTES]
    }
}

/// How often each record occurs.
pub(crate) fn counts(digests: &[Digest]) -> foldhash::HashMap<Digest, usize> {
    let mut counts = foldhash::HashMap::default();
    for digest in digests {
        *counts.entry(*digest).or_default() += 1;
    }
    counts
}

pub(crate) fn stamp(bytes: &[u8]) -> u64 {
    SipHasher13::new().hash(bytes).h1
}

/// What the digests of a file have covered.
#[derive(Clone, Default, PartialEq, Eq, Debug)]
pub(crate) struct Outline {
    pub(crate) fingerprints: BTreeSet<u64>,
    /// The labels of the unread columns that all records have.
    common: Option<BTreeSet<u64>>,
}

impl Outline {
    pub(crate) fn columns(&self) -> u64 {
        let labels = self.common.iter().flatten();
        labels.fold(0, |sum, label| sum.wrapping_add(*label))
    }
}

/// A record that has become a message.
pub(crate) struct Converted<'a> {
    pub(crate) types: &'a TypeTable,
    pub(crate) message: TypeId,
    pub(crate) time: u64,
    pub(crate) sender: &'a str,
    pub(crate) body: &'a [u8],
}

pub(crate) struct Digester {
    /// That of the last record.
    pub(crate) digest: Digest,
    pub(crate) outline: Outline,
    options: Options,
    key: Vec<Path>,
    layouts: Vec<Layout>,
    indexes: Vec<usize>,
    bytes: Vec<u8>,
}

/// What follows from the message of a record and the names of its members.
struct Layout {
    message: TypeId,
    names: Vec<String>,
    /// For each member: a number for its name, its place, and whether the message has its value. Sorted.
    members: Vec<(u64, usize, bool)>,
    /// The fields that say where a record stands, and not what it is.
    facts: Vec<usize>,
    /// For each part of the key: the field that has it.
    key_fields: Vec<Option<usize>>,
    label: u64,
}

impl Digester {
    pub(crate) fn new(options: &Options) -> Digester {
        let path = |text: &String| Path::new(text, Tolerance::CaseAndPunctuation, true);
        Digester {
            digest: Digest::default(),
            outline: Outline::default(),
            options: options.clone(),
            key: options.key.iter().map(path).collect(),
            layouts: Vec::new(),
            indexes: Vec::new(),
            bytes: Vec::new(),
        }
    }

    pub(crate) fn end_file(&mut self) -> Outline {
        self.layouts.clear();
        self.key.iter_mut().for_each(Path::start_file);
        std::mem::take(&mut self.outline)
    }

    /// For a line that could not be read.
    pub(crate) fn take_text(&mut self, text: &[u8]) {
        let whole = SipHasher13::new().hash(text).as_bytes();
        self.digest = Digest::of(whole, whole);
    }

    /// For a record of a trace.
    pub(crate) fn take_frame(&mut self, time: u64, bytes: &[u8]) {
        let mut all = time.to_le_bytes().to_vec();
        match Frame::parse(bytes) {
            Ok(frame) => {
                self.outline.fingerprints.insert(frame.fingerprint);
                all.extend(frame.fingerprint.to_le_bytes());
                for part in [frame.sender, frame.destination] {
                    push(&mut all, part.as_bytes());
                }
                all.extend(frame.body);
            }
            Err(_) => all.extend(bytes),
        }
        self.take_text(&all);
    }

    #[inline(never)]
    pub(crate) fn take_record(
        &mut self,
        rules: &Rules,
        fields: &Fields,
        record: &Converted,
    ) -> Result<(), Phrase> {
        self.indexes.clear();
        self.indexes.extend(fields.indexes());
        let layout = self.layout(rules, fields, record);
        let (layout, bytes) = (&self.layouts[layout], &mut self.bytes);
        let bodies = || field_bodies(record.types, record.message, record.body);
        bytes.clear();
        bytes.extend(layout.label.to_le_bytes());
        bytes.extend(record.time.to_le_bytes());
        push(bytes, record.sender.as_bytes());
        if layout.facts.is_empty() {
            push(bytes, record.body);
        } else {
            let kept = (bodies().enumerate()).filter(|(field, _)| !layout.facts.contains(field));
            kept.for_each(|(_, body)| push(bytes, body));
        }
        let mut hasher = SipHasher13::new();
        hasher.write(bytes);
        let mut message = hasher.finish128().as_bytes();
        bytes.clear();
        for &(label, member, is_read) in &layout.members {
            if is_read && !matches!(fields, Fields::Object(_)) {
                continue;
            } else if let Fields::Row(row) = fields {
                let cell = row.bytes(member);
                if !cell.is_empty() {
                    bytes.extend(label.to_le_bytes());
                    push_text(bytes, cell);
                }
                continue;
            }
            // The message may lack some of an object's keys.
            let value = fields.value(self.indexes[member]);
            if !is_empty(value.raw) && (!is_read || !value.parts.is_empty()) {
                bytes.extend(label.to_le_bytes());
                push_value(bytes, value);
            }
        }
        hasher.write(bytes);
        let whole = hasher.finish128().as_bytes();
        if self.key.is_empty() {
            self.digest = Digest::of(whole, message);
            return Ok(());
        }
        bytes.clear();
        bytes.extend(layout.label.to_le_bytes());
        let is_alone = self.key.len() == 1;
        for (path, field) in self.key.iter_mut().zip(&layout.key_fields) {
            match field {
                Some(field) => push(bytes, bodies().nth(*field).unwrap_or_default()),
                None if is_alone => push_value(bytes, path.require(fields, "key", &rules.clash)?.0),
                None => push_value(bytes, path.require_member(fields, "key", &rules.clash)?),
            }
        }
        message[MESSAGE_BYTES..].copy_from_slice(&whole[MESSAGE_BYTES..]);
        self.digest = Digest::of(SipHasher13::new().hash(bytes).as_bytes(), message);
        Ok(())
    }

    /// The index of the record's layout.
    #[inline]
    fn layout(&mut self, rules: &Rules, fields: &Fields, record: &Converted) -> usize {
        let names = || self.indexes.iter().map(|index| fields.name(*index));
        let has_header = matches!(fields, Fields::Row(_) | Fields::Line { .. });
        let fits = |it: &Layout| {
            it.message == record.message
                && (has_header || names().eq(it.names.iter().map(String::as_str)))
        };
        if let Some(index) = self.layouts.iter().position(fits) {
            return index;
        }
        let layout = Layout::new(
            names().map(String::from).collect(),
            &self.options,
            rules,
            record,
        );
        let unread = layout.members.iter().filter(|(.., is_read)| !is_read);
        let unread = BTreeSet::from_iter(unread.map(|(label, ..)| *label));
        let common = self.outline.common.get_or_insert_with(|| unread.clone());
        common.retain(|label| unread.contains(label));
        let fingerprint = record.types.fingerprint(record.message);
        self.outline.fingerprints.insert(fingerprint);
        self.layouts.truncate(MAX_LAYOUTS);
        self.layouts.push(layout);
        self.layouts.len() - 1
    }
}

impl Layout {
    #[cold]
    fn new(names: Vec<String>, options: &Options, rules: &Rules, record: &Converted) -> Layout {
        let columns = &rules.table(record.types, record.message).columns;
        let (facts, fields): (Vec<_>, Vec<_>) =
            (columns.iter().enumerate()).partition(|(_, column)| column.fact.is_some());
        let own = fields.iter().filter(|_| options.body_field.is_none());
        let wanted = own
            .map(|(_, column)| column.wanted())
            .chain(options.envelope());
        // Where several members have a name, all count by their text.
        let read = Vec::from_iter(wanted.filter_map(|wanted| {
            let mut named = (0..names.len()).filter(|member| alike(&names[*member], wanted));
            match (named.next(), named.next()) {
                (None, _) => position(wanted),
                (only, other) => only.filter(|_| other.is_none()),
            }
        }));
        let mut members = Vec::from_iter(names.iter().enumerate().map(|(member, name)| {
            (
                stamp(folded(name).as_bytes()),
                member,
                read.contains(&member),
            )
        }));
        members.sort_unstable();
        let key_field = |key: &String| {
            let mut fields = fields.iter();
            let found = fields.find(|(_, it)| alike(it.wanted(), key) || alike(&it.name, key));
            found.map(|(field, _)| *field)
        };
        Layout {
            message: record.message,
            members,
            facts: facts.iter().map(|(field, _)| *field).collect(),
            key_fields: options.key.iter().map(key_field).collect(),
            label: stamp(record.types.name(record.message).as_bytes()),
            names,
        }
    }
}

fn push(bytes: &mut Vec<u8>, part: &[u8]) {
    bytes.extend((part.len() as u32).to_le_bytes());
    bytes.extend_from_slice(part);
}

fn is_empty(raw: Raw) -> bool {
    matches!(raw, Raw::Cell { text: "", .. } | Raw::Json("null" | "\"\""))
}

/// Neither white space nor the order of an object's keys counts.
fn push_value(bytes: &mut Vec<u8>, value: Value) {
    if value.parts.is_empty() {
        let (Raw::Cell { text, .. } | Raw::Json(text)) = value.raw;
        return push_text(bytes, value.raw.text().unwrap_or(text.into()).as_bytes());
    }
    let (parts, is_object) = (
        value.parts,
        matches!(value.raw, Raw::Json(it) if it.starts_with('{')),
    );
    let fields = Fields::Object(parts);
    let named = |index| (is_object.then(|| fields.name(index)), index);
    let mut members = Vec::from_iter(fields.indexes().map(named));
    members.sort();
    // No text is that long.
    bytes.extend((u32::MAX - members.len() as u32).to_le_bytes());
    for (name, index) in members {
        push(bytes, name.unwrap_or_default().as_bytes());
        push_value(bytes, parts.value(index));
    }
}

/// A spreadsheet saves `007` as `7`, and `1,001.10` as `1001.1` or `1001,1`. With three places, a mark could also be for thousands.
#[inline]
fn push_text(bytes: &mut Vec<u8>, text: &[u8]) {
    let unsigned = text.strip_prefix(b"-").unwrap_or(text);
    let (whole, mark, cents) = match unsigned {
        [whole @ .., mark @ (b'.' | b','), tens] => (whole, *mark, [*tens, b'0']),
        [whole @ .., mark @ (b'.' | b','), tens, ones] => (whole, *mark, [*tens, *ones]),
        whole => (whole, 0, *b"00"),
    };
    let is_in_whole = |(place, byte): (usize, &u8)| {
        byte.is_ascii_digit()
            || mark != 0 && *byte != mark && place % 4 == 3 && b".,".contains(byte)
    };
    if !whole
        .first()
        .is_some_and(|first| (b','..=b'9').contains(first))
        || !whole.iter().rev().enumerate().all(is_in_whole)
        || !cents.iter().all(u8::is_ascii_digit)
    {
        return push(bytes, text);
    }
    // No text has this length.
    bytes.extend([0xff, 0xff, 0xff, 0x7f, u8::from(unsigned != text)]);
    let digits = whole.iter().filter(|byte| byte.is_ascii_digit());
    digits
        .skip_while(|digit| **digit == b'0')
        .for_each(|digit| bytes.push(*digit));
    bytes.extend([b'.', cents[0], cents[1]]);
}
