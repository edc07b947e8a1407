//! Turns the rows of the table into structs, and reads and writes them as `docs/reference/wire-format.md` describes.

use pasc_vm::types::{Field, Type, TypeTable};
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};

pub(crate) trait Message {
    type Set;
    const NAME: Self::Set;
}

pub(crate) trait Encode {
    fn encode(&self, out: &mut Vec<u8>);

    fn to_body(&self) -> Vec<u8> {
        // Most bodies fit.
        let mut body = Vec::with_capacity(256);
        self.encode(&mut body);
        body
    }
}

pub(crate) trait Decode<'b>: Sized {
    /// Takes one value off the front of the input.
    fn decode(input: &mut &'b [u8]) -> Option<Self>;

    /// Ignores any bytes after the value.
    fn from_body(mut body: &'b [u8]) -> Option<Self> {
        Self::decode(&mut body)
    }
}

fn take<const N: usize>(input: &mut &[u8]) -> Option<[u8; N]> {
    let (first, rest) = input.split_first_chunk()?;
    *input = rest;
    Some(*first)
}

impl Encode for u64 {
    fn encode(&self, out: &mut Vec<u8>) {
        out.extend_from_slice(&self.to_le_bytes());
    }
}

impl Decode<'_> for u64 {
    fn decode(input: &mut &[u8]) -> Option<u64> {
        take(input).map(u64::from_le_bytes)
    }
}

impl Encode for bool {
    fn encode(&self, out: &mut Vec<u8>) {
        out.push((*self).into());
    }
}

impl Decode<'_> for bool {
    fn decode(input: &mut &[u8]) -> Option<bool> {
        take(input).map(|[byte]| byte != 0)
    }
}

impl Encode for &[u8] {
    fn encode(&self, out: &mut Vec<u8>) {
        // The spare room saves a second copy when a few short fields follow a long one.
        if out.capacity() - out.len() < 4 + self.len() {
            out.reserve(self.len() + 64);
        }
        out.extend_from_slice(&(self.len() as u32).to_le_bytes());
        out.extend_from_slice(self);
    }
}

impl<'b> Decode<'b> for &'b [u8] {
    fn decode(input: &mut &'b [u8]) -> Option<&'b [u8]> {
        let length = u32::from_le_bytes(take(input)?);
        input.split_off(..length as usize)
    }
}

pub(super) fn encode_short(bytes: &[u8], out: &mut Vec<u8>) {
    out.push(bytes.len() as u8);
    out.extend_from_slice(bytes);
}

pub(super) fn decode_short<'b>(input: &mut &'b [u8]) -> Option<&'b [u8]> {
    let [length] = take(input)?;
    input.split_off(..usize::from(length))
}

impl<A: Encode, B: Encode> Encode for (A, B) {
    fn encode(&self, out: &mut Vec<u8>) {
        self.0.encode(out);
        self.1.encode(out);
    }
}

impl<'b, T: Decode<'b>> Decode<'b> for Vec<T> {
    fn decode(input: &mut &'b [u8]) -> Option<Vec<T>> {
        let count = u32::from_le_bytes(take(input)?);
        (0..count).map(|_| T::decode(input)).collect()
    }
}

/// A list that is being written. It encodes each item at once, so the items need not outlive it.
#[derive(Clone, Default)]
pub(crate) struct List {
    count: u32,
    items: Vec<u8>,
}

impl List {
    pub(crate) fn push(&mut self, item: &impl Encode) {
        self.count += 1;
        item.encode(&mut self.items);
    }

    /// The size of the items.
    pub(crate) fn bytes(&self) -> usize {
        self.items.len()
    }
}

impl<T: Encode> FromIterator<T> for List {
    fn from_iter<I: IntoIterator<Item = T>>(items: I) -> List {
        let mut list = List::default();
        items.into_iter().for_each(|item| list.push(&item));
        list
    }
}

impl Encode for List {
    fn encode(&self, out: &mut Vec<u8>) {
        out.extend_from_slice(&self.count.to_le_bytes());
        out.extend_from_slice(&self.items);
    }
}

/// A row of the table, with its types as they are written there.
pub(crate) struct Row {
    pub(crate) name: &'static str,
    #[cfg(test)]
    pub(crate) usage: &'static str,
    pub(crate) fields: &'static [(&'static str, &'static str)],
}

impl Row {
    /// The fingerprint that the compiler gives such a message. 0 if a field has a compound type.
    pub(crate) fn fingerprint(&self) -> u64 {
        let mut types = TypeTable::default();
        let field = |(name, ty): &(&str, &str)| {
            let ty = match *ty {
                "int" => Type::Int,
                "bool" => Type::Bool,
                "bytes" => Type::Bytes,
                "text" => Type::Text,
                "address" => Type::Address,
                "duration" => Type::Duration,
                _ => return None,
            };
            let (name, ty) = ((*name).to_owned(), types.intern(ty).ok()?);
            Some(Field { name, ty })
        };
        let (name, fields) = (
            self.name.to_owned(),
            self.fields.iter().map(field).collect::<Option<_>>(),
        );
        let record = fields.and_then(|fields| types.intern(Type::Record { name, fields }).ok());
        record.map_or(0, |record| types.fingerprint(record))
    }
}

/// A fingerprint that is computed at its first use. It is kept twice, because a flipped bit would silence its message for good.
pub(crate) struct Fingerprint([AtomicU64; 2]);

impl Fingerprint {
    pub(super) const fn new() -> Fingerprint {
        Fingerprint([AtomicU64::new(0), AtomicU64::new(u64::MAX)])
    }

    pub(super) fn get(&self, compute: impl Fn() -> u64) -> u64 {
        loop {
            match self.0.each_ref().map(|it| it.load(Relaxed)) {
                [first, second] if first == second => return first,
                _ => self.0.iter().for_each(|it| it.store(compute(), Relaxed)),
            }
        }
    }
}

/// The Rust type of a field. Texts and addresses stay bytes, because the machine checks them when it decodes the message.
macro_rules! field_type {
    (int) => { u64 };
    (duration) => { u64 };
    (bool) => { bool };
    (bytes) => { &'b [u8] };
    (text) => { &'b [u8] };
    (address) => { &'b [u8] };
    (short_bytes) => { &'b [u8] };
    (short_text) => { &'b [u8] };
    ([$item:tt]) => { List };
    ($record:ident) => { $record<'b> };
}

macro_rules! field_codec {
    (short_text $($rest:tt)*) => { codec::field_codec!(short_bytes $($rest)*) };
    (short_bytes encode $value:expr, $out:ident) => { codec::encode_short($value, $out) };
    (short_bytes decode $input:ident) => { codec::decode_short($input)? };
    ($other:tt encode $value:expr, $out:ident) => { $value.encode($out) };
    ($other:tt decode $input:ident) => { Decode::decode($input)? };
}

/// The struct of a row, with the codecs that its first word asks for.
macro_rules! row_items {
    (named $($rest:tt)*) => {};
    ($usage:ident $(#[$doc:meta])* $name:ident $(<$life:lifetime>)? { $($field:ident: $ty:tt),* }) => {
        $(#[$doc])*
        #[derive(Clone)]
        pub(crate) struct $name $(<$life>)? {
            $(pub(crate) $field: codec::field_type!($ty)),*
        }

        codec::row_codec!($usage $name $(<$life>)? { $($field: $ty),* });
    };
}

macro_rules! row_codec {
    (both $($rest:tt)*) => {
        codec::row_codec!(read $($rest)*);
        codec::row_codec!(write $($rest)*);
    };
    (read $name:ident $(<$life:lifetime>)? { $($field:ident: $ty:tt),* }) => {
        impl<'b> Decode<'b> for $name $(<$life>)? {
            fn decode(input: &mut &'b [u8]) -> Option<Self> {
                Some($name { $($field: codec::field_codec!($ty decode input)),* })
            }
        }
    };
    (write $name:ident $(<$life:lifetime>)? { $($field:ident: $ty:tt),* }) => {
        impl $(<$life>)? Encode for $name $(<$life>)? {
            fn encode(&self, out: &mut Vec<u8>) {
                $(codec::field_codec!($ty encode self.$field, out);)*
            }
        }
    };
}

macro_rules! row {
    ($usage:ident $name:ident { $($field:ident: $ty:tt),* }) => {
        codec::Row {
            name: stringify!($name),
            #[cfg(test)]
            usage: stringify!($usage),
            fields: &[$((stringify!($field), stringify!($ty))),*],
        }
    };
}

macro_rules! message_name {
    (named $($rest:tt)*) => {};
    ($usage:ident $set:ident $name:ident $(<$life:lifetime>)?) => {
        impl $(<$life>)? Message for $name $(<$life>)? {
            type Set = $set;
            const NAME: $set = $set::$name;
        }
    };
}

/// Generates an enum of the messages' names, and their structs.
macro_rules! messages {
    ($(#[$set_doc:meta])* $set:ident { $($(#[$doc:meta])* $usage:ident $name:ident $(<$life:lifetime>)? { $($fields:tt)* })* }) => {
        $(#[$set_doc])*
        #[derive(Clone, Copy, PartialEq, Eq, Hash)]
        #[allow(clippy::enum_variant_names, reason = "they are the names in the `.pasc` files")]
        pub(crate) enum $set { $($(#[$doc])* $name),* }

        impl $set {
            pub(crate) const ROWS: &[codec::Row] = &[$(codec::row!($usage $name { $($fields)* })),*];
        }

        $(
            codec::row_items!($usage $(#[$doc])* $name $(<$life>)? { $($fields)* });
            codec::message_name!($usage $set $name $(<$life>)?);
        )*
    };
}

macro_rules! records {
    ($($(#[$doc:meta])* $usage:ident $name:ident $(<$life:lifetime>)? { $($fields:tt)* })*) => {
        #[cfg(test)]
        pub(crate) const RECORDS: &[codec::Row] = &[$(codec::row!($usage $name { $($fields)* })),*];

        $(codec::row_items!($usage $(#[$doc])* $name $(<$life>)? { $($fields)* });)*
    };
}

pub(super) use {
    field_codec, field_type, message_name, messages, records, row, row_codec, row_items,
};

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_fingerprint_survives_damage_to_either_copy() {
        let fingerprint = Fingerprint::new();
        for copy in fingerprint.0.iter().cycle().take(3) {
            copy.fetch_xor(1, Relaxed);
            assert_eq!(fingerprint.get(|| 7), 7);
        }
    }
}
