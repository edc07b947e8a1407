//! Random values by type, for generated traces and for tests.
//!
//! Values are small and repeat, so that handlers see the same key again, and include the smallest and
//! largest integers.

use crate::json::is_date;
use pasc_vm::program::decimal::{PLACES, is_decimal};
pub use pasc_vm::seeded::SplitMix64 as Random;
use pasc_vm::types::{Field, Type, TypeId, TypeTable};
use pasc_vm::{Float, Value};

/// The most elements of a generated container.
const MAX_ELEMENTS: u64 = 4;
/// The ends of months and years, and a leap day.
const DATES: [[i64; 3]; 6] = [
    [2031, 12, 31],
    [2032, 1, 1],
    [2032, 1, 15],
    [2032, 1, 31],
    [2032, 2, 29],
    [2032, 3, 1],
];

/// Makes values of the types of one program.
pub struct Values<'p> {
    /// The types.
    pub types: &'p TypeTable,
    /// What values of the type `address` are chosen from; at least one.
    pub addresses: &'p [String],
}

impl Values<'_> {
    /// A value of this type.
    pub fn of(&self, ty: TypeId, random: &mut Random) -> Value {
        self.value(ty, MAX_ELEMENTS, random)
    }

    /// A value whose containers have at most `most` elements. Containers in containers have fewer, or deeply
    /// nested types would have enormous values.
    fn value(&self, ty: TypeId, most: u64, random: &mut Random) -> Value {
        let less = most.saturating_sub(1);
        match self.types.get(ty) {
            Some(record) if is_one_value(self.types, record) => {
                let whole = random.below(200).cast_signed() - 50;
                one_value(self.types, record, whole, random)
            }
            Some(Type::Int) => Value::Int(int(random)),
            Some(Type::Float) => Value::Float(float(random)),
            Some(Type::Bool) => Value::Bool(random.below(2) == 1),
            Some(Type::Text) => Value::Text(text(random)),
            Some(Type::Bytes) => Value::Bytes(bytes(random)),
            Some(Type::Address) => {
                let index = random.below(self.addresses.len() as u64) as usize;
                Value::Address(self.addresses[index].clone())
            }
            Some(Type::Duration) => Value::Duration(random.below(1_000_000).cast_signed()),
            Some(Type::List { element }) => {
                let count = random.below(most + 1);
                let item = |_| self.value(*element, less, random);
                Value::List((0..count).map(item).collect())
            }
            Some(Type::Set { element } | Type::OrderedSet { element }) => {
                let count = random.below(most + 1);
                let item = |_| self.value(*element, less, random);
                let mut items: Vec<Value> = (0..count).map(item).collect();
                items.sort();
                items.dedup();
                Value::Set(items)
            }
            Some(Type::Map { key, value } | Type::OrderedMap { key, value }) => {
                let count = random.below(most + 1);
                let pair = |_| {
                    let key = self.value(*key, less, random);
                    (key, self.value(*value, less, random))
                };
                let mut entries: Vec<(Value, Value)> = (0..count).map(pair).collect();
                entries.sort_by(|left, right| left.0.cmp(&right.0));
                entries.dedup_by(|left, right| left.0 == right.0);
                Value::Map(entries)
            }
            Some(Type::Record { fields, .. }) => {
                let value = |field: &Field| self.value(field.ty, most, random);
                Value::Record(fields.iter().map(value).collect())
            }
            Some(Type::Tuple { elements }) => Value::Tuple(self.all(elements, most, random)),
            Some(Type::Option { value }) => {
                let is_some = random.below(3) > 0;
                Value::Option(is_some.then(|| self.value(*value, most, random).into()))
            }
            Some(Type::Enum { variants, .. }) => {
                let index = random.below(variants.len() as u64);
                let fields = &variants[index as usize].fields;
                Value::Variant(index as u32, self.all(fields, most, random))
            }
            None => Value::Int(0),
        }
    }

    fn all(&self, types: &[TypeId], most: u64, random: &mut Random) -> Vec<Value> {
        let value = |ty: &TypeId| self.value(*ty, most, random);
        types.iter().map(value).collect()
    }
}

/// Whether a record is a `Decimal` or a `Date`, whose fields cannot be chosen one by one.
pub fn is_one_value(types: &TypeTable, record: &Type) -> bool {
    is_decimal(types, record) || is_date(types, record)
}

/// A decimal near `whole`, or a date that exists.
pub fn one_value(types: &TypeTable, record: &Type, whole: i64, random: &mut Random) -> Value {
    let fields = if is_decimal(types, record) {
        let whole = whole % 10_i64.pow(PLACES);
        let cents = random.pick(&[0, 0, 1, 25, 50, 99]) * if whole < 0 { -1 } else { 1 };
        vec![whole, cents * 10_i64.pow(PLACES - 2)]
    } else {
        random.pick(&DATES).to_vec()
    };
    Value::Record(fields.into_iter().map(Value::Int).collect())
}

fn text(random: &mut Random) -> String {
    const WORDS: [&str; 8] = ["", "a", "b", "key", "value", "größer", "two words", "0"];
    WORDS[random.below(WORDS.len() as u64) as usize].to_owned()
}

fn int(random: &mut Random) -> i64 {
    match random.below(32) {
        0 => i64::MAX,
        1 => i64::MIN,
        2 => -1,
        3..=5 => random.below(1_000_000).cast_signed(),
        _ => random.below(10).cast_signed(),
    }
}

fn float(random: &mut Random) -> Float {
    let number = match random.below(16) {
        0 => random.pick(&[f64::INFINITY, f64::NEG_INFINITY, f64::MAX, -0.0]),
        1 => f64::from_bits(random.word()),
        _ => random.below(40) as f64 / 10.0 - 1.0,
    };
    Float::new(number).unwrap_or_default()
}

fn bytes(random: &mut Random) -> Vec<u8> {
    let length = random.below(9);
    // Half of them are text.
    let ascii = random.below(2) == 0;
    let byte = |random: &mut Random| match ascii {
        true => b'a' + random.below(26) as u8,
        false => random.below(256) as u8,
    };
    (0..length).map(|_| byte(random)).collect()
}
