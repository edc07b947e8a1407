//! Maps against a naive model, on both lanes, through every form of the bucket array.

#![allow(clippy::unwrap_used)]
use super::hashed::{SEGMENT, USUAL_LINKS};
use super::*;
use crate::base::limits::Limits;
use crate::memory::delta::{Delta, Stamp};
use crate::memory::local::LocalMemory;
use crate::memory::state::StateCopy;
use crate::memory::work::Work;
use crate::memory::{First, Second};
use crate::program::abi::ROOT;
use crate::program::host_value::Value;
use crate::program::types::Field;
use crate::program::types::{Type, TypeId, TypeTable};
use crate::values::halves::{high, low};
use crate::values::{self, bytes, host};
use indexmap::IndexMap;
use proptest::prelude::*;

/// One lane with its state copy; the state is one map.
struct Side {
    work: Work,
    copy: StateCopy,
}

struct Bench {
    types: TypeTable,
    map: TypeId,
    sides: [Side; 2],
    limits: Limits,
    commits: u64,
}

/// Runs `$body` as lane A, then as lane B with its compared reads; both must agree.
macro_rules! on_both {
    ($bench:expr, $memory:ident, $types:ident => $body:expr) => {{
        let bench: &mut Bench = $bench;
        let $types = &bench.types;
        let [a, b] = &mut bench.sides;
        let limits = &bench.limits;
        let first = Memory::<First>::new(&mut a.work, limits, &a.copy, &b.copy);
        let second = Memory::<Second>::new(&mut b.work, limits, &b.copy, &a.copy);
        let from_first = {
            let $memory = &mut *first;
            $body
        };
        let from_second = {
            let $memory = &mut *second;
            $body
        };
        assert_eq!(from_first, from_second);
        from_first
    }};
}

const PLACE: u64 = ROOT as u64;

impl Bench {
    /// A state of one `map<text, Row>` with `record Row { n: int, inner: map<int, bytes> }`.
    fn new() -> Bench {
        let mut types = TypeTable::default();
        let int = types.intern(Type::Int).unwrap();
        let text = types.intern(Type::Text).unwrap();
        let bytes = types.intern(Type::Bytes).unwrap();
        let inner = types
            .intern(Type::Map {
                key: int,
                value: bytes,
            })
            .unwrap();
        let field = |name: &str, ty| Field {
            name: name.into(),
            ty,
        };
        let fields = vec![field("n", int), field("inner", inner)];
        let row = types
            .intern(Type::Record {
                name: "Row".into(),
                fields,
            })
            .unwrap();
        let map = types
            .intern(Type::Map {
                key: text,
                value: row,
            })
            .unwrap();
        let side = |poison| {
            let mut delta = Delta::new(poison);
            delta.open(Stamp::default(), 0);
            let copy = StateCopy::new(1, [11, 12], 0);
            Side {
                work: Work::new(LocalMemory::new(vec![0], poison), delta, u64::MAX),
                copy,
            }
        };
        let limits = Limits::default();
        Bench {
            types,
            map,
            sides: [side(0), side(!0)],
            limits,
            commits: 0,
        }
    }

    fn commit(&mut self) {
        assert!(
            self.sides[0]
                .work
                .delta
                .agrees_with(&self.sides[1].work.delta)
        );
        self.commits += 1;
        for side in &mut self.sides {
            let length = (side.work.delta.end() as usize).max(side.copy.words().len());
            assert!(side.copy.reserve(length));
            let stamp = Stamp {
                ordinal: self.commits - 1,
                crc: 0,
            };
            side.work.delta.apply(stamp, &mut side.copy).unwrap();
            side.work.local.reset();
            let next = Stamp {
                ordinal: self.commits,
                crc: 0,
            };
            side.work.delta.open(next, side.copy.epoch());
        }
        assert_eq!(self.sides[0].copy, self.sides[1].copy);
    }

    fn put(&mut self, key: &str, n: i64) {
        let map = self.map;
        on_both!(self, memory, types => {
            let ty = MapType::of(types, map).unwrap();
            let reference = bytes::new(memory, key.as_bytes()).unwrap();
            let (entry, _) = find_or_insert(memory, ty, PLACE, reference).unwrap();
            memory.write(ty.value_of(entry), n.cast_unsigned()).unwrap();
        });
    }

    fn put_inner(&mut self, key: &str, inner: i64, content: &[u8]) -> bool {
        let map = self.map;
        on_both!(self, memory, types => {
            let ty = MapType::of(types, map).unwrap();
            let reference = bytes::new(memory, key.as_bytes()).unwrap();
            let root = memory.read(PLACE).unwrap();
            let entry = find(memory, ty, root, reference).unwrap();
            if entry != 0 {
                let inner_ty = MapType::of(types, types.fields(ty.value.unwrap())[1].ty).unwrap();
                let place = ty.value_of(entry) + 1;
                let (inner_entry, _) =
                    find_or_insert(memory, inner_ty, place, inner.cast_unsigned()).unwrap();
                let value = bytes::new(memory, content).unwrap();
                let at = inner_ty.value_of(inner_entry);
                values::assign(memory, types, inner_ty.value.unwrap(), at, value).unwrap();
            }
            entry != 0
        })
    }

    fn remove(&mut self, key: &str) -> bool {
        let map = self.map;
        on_both!(self, memory, types => {
            let ty = MapType::of(types, map).unwrap();
            let reference = bytes::new(memory, key.as_bytes()).unwrap();
            remove(memory, ty, PLACE, reference).unwrap()
        })
    }

    fn value(&mut self) -> Value {
        let map = self.map;
        on_both!(self, memory, types => {
            let root = memory.read(PLACE).unwrap();
            host::read(memory, types, map, root).unwrap()
        })
    }

    fn clear(&mut self) {
        let map = self.map;
        on_both!(self, memory, types => {
            free(memory, MapType::of(types, map).unwrap(), PLACE).unwrap();
        });
    }
}

#[derive(Clone, Debug)]
enum Operation {
    Put(u8, i64),
    PutInner(u8, i64, Vec<u8>),
    Remove(u8),
    Clear,
    Commit,
}

fn operation() -> impl Strategy<Value = Operation> {
    let content = proptest::collection::vec(any::<u8>(), 0..40);
    prop_oneof![
        8 => (any::<u8>(), any::<i64>()).prop_map(|(key, n)| Operation::Put(key, n)),
        6 => (any::<u8>(), 0i64..20, content)
            .prop_map(|(key, inner, content)| Operation::PutInner(key, inner, content)),
        4 => any::<u8>().prop_map(Operation::Remove),
        1 => Just(Operation::Commit),
    ]
    .prop_flat_map(|operation| prop_oneof![200 => Just(operation), 1 => Just(Operation::Clear)])
}

type Model = IndexMap<String, (i64, IndexMap<i64, Vec<u8>>)>;

fn model_value(model: &Model) -> Value {
    let inner = |inner: &IndexMap<i64, Vec<u8>>| {
        let entry =
            |(key, content): (&i64, &Vec<u8>)| (Value::Int(*key), Value::Bytes(content.clone()));
        Value::Map(inner.iter().map(entry).collect())
    };
    let row = |(n, rows): &(i64, _)| Value::Record(vec![Value::Int(*n), inner(rows)]);
    Value::Map(
        model
            .iter()
            .map(|(key, value)| (Value::Text(key.clone()), row(value)))
            .collect(),
    )
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(64))]
    #[test]
    fn nested_maps_do_what_the_model_does(
        operations in proptest::collection::vec(operation(), 1..400)
    ) {
        let mut bench = Bench::new();
        let mut model = Model::new();
        for operation in operations {
            match operation {
                Operation::Put(key, n) => {
                    let key = format!("key {key}");
                    bench.put(&key, n);
                    model.entry(key).or_default().0 = n;
                }
                Operation::PutInner(key, inner, content) => {
                    let key = format!("key {key}");
                    let known = bench.put_inner(&key, inner, &content);
                    prop_assert_eq!(known, model.contains_key(&key));
                    if let Some(row) = model.get_mut(&key) {
                        row.1.insert(inner, content);
                    }
                }
                Operation::Remove(key) => {
                    let key = format!("key {key}");
                    let removed = bench.remove(&key);
                    prop_assert_eq!(removed, model.shift_remove(&key).is_some());
                }
                Operation::Clear => {
                    bench.clear();
                    model.clear();
                }
                Operation::Commit => bench.commit(),
            }
            prop_assert_eq!(bench.value(), model_value(&model));
        }
        bench.commit();
        prop_assert_eq!(bench.value(), model_value(&model));
    }
}

/// Grows one map through every form of the bucket array and back to nothing.
#[test]
fn a_map_grows_to_many_segments_and_gives_everything_back() {
    let mut bench = Bench::new();
    let count = 6 * SEGMENT as i64;
    for round in 0..2 {
        for n in 0..count {
            bench.put(&format!("key {n}"), n);
            if n % 100 == 0 {
                bench.commit();
            }
        }
        bench.commit();
        for n in (0..count).rev() {
            bench.put(&format!("key {n}"), n + round);
        }
        let Value::Map(entries) = bench.value() else {
            panic!("no map")
        };
        assert_eq!(entries.len() as i64, count);
        for (n, (key, value)) in entries.iter().enumerate() {
            assert_eq!(*key, Value::Text(format!("key {n}")));
            let expected = vec![Value::Int(n as i64 + round), Value::Map(Vec::new())];
            assert_eq!(*value, Value::Record(expected));
        }
        bench.clear();
        bench.commit();
    }
    // The second round reused what the first had freed.
    let mut fresh = Bench::new();
    for n in 0..count {
        fresh.put(&format!("key {n}"), n);
    }
    fresh.commit();
    assert_eq!(
        fresh.sides[0].copy.words().len(),
        bench.sides[0].copy.words().len()
    );
}

#[test]
fn chains_stay_short() {
    let mut bench = Bench::new();
    for n in 0..4000 {
        bench.put(&format!("key {n}"), n);
    }
    let (links, longest) = on_both!(&mut bench, memory, _types => {
        let map = memory.read(PLACE).unwrap();
        let (mut links, mut longest) = (0, 0);
        let mut entry = first_entry(memory, map).unwrap();
        while entry != 0 {
            // The rest of its chain. The lengths add up to the links that finding every key follows.
            let (mut link, mut length) = (entry, 0);
            while link != 0 {
                length += 1;
                link = low(memory.read(link).unwrap());
            }
            links += length;
            longest = length.max(longest);
            entry = next_entry(memory, entry).unwrap();
        }
        (links, longest)
    });
    assert!(links < 2 * 4000, "{links} links to find each key once");
    assert!(longest < USUAL_LINKS / 2, "{longest}");
}

impl Bench {
    fn buckets(&self) -> u64 {
        let words = self.sides[0].copy.words();
        high(words[words[PLACE as usize] as usize])
    }

    /// Looks each key up and then puts it, as `insert` does. Returns the fuel that this takes.
    fn insert(&mut self, looked_up: &[&str], put: &[&str]) -> u64 {
        let map = self.map;
        on_both!(self, memory, types => {
            let ty = MapType::of(types, map).unwrap();
            let mut keys = IndexMap::new();
            for key in looked_up.iter().chain(put) {
                keys.insert(*key, bytes::new(memory, key.as_bytes()).unwrap());
            }
            for key in looked_up {
                let root = memory.read(PLACE).unwrap();
                find(memory, ty, root, keys[key]).unwrap();
            }
            let before = memory.work.fuel.left();
            for key in put {
                find_or_insert(memory, ty, PLACE, keys[key]).unwrap();
            }
            before - memory.work.fuel.left()
        })
    }
}

#[test]
fn a_key_that_was_just_missing_is_added_once_and_at_its_usual_cost() {
    let puts: [&[&str]; 4] = [&["a"], &["a", "a"], &["b", "a", "b"], &["a longer key"]];
    for put in puts {
        let [plain, after_miss] = [&[][..], &put[..1]].map(|looked_up| {
            let mut bench = Bench::new();
            bench.put("first", 0);
            let fuel = bench.insert(looked_up, put);
            bench.commit();
            (fuel, bench.sides[0].copy.clone())
        });
        assert_eq!(plain, after_miss, "{put:?}");
    }
}

#[test]
fn a_large_map_grows_in_bulk_only_with_its_mark_and_keeps_every_key() {
    const KEYS: i64 = 33_000;
    let [linear, in_bulk] = [false, true].map(|has_mark| {
        let mut bench = Bench::new();
        for side in &mut bench.sides {
            side.work.grows_in_bulk = has_mark;
        }
        for n in 0..KEYS {
            bench.put(&format!("key {n}"), n);
            if n % 1000 == 0 {
                bench.commit();
            }
        }
        bench.commit();
        let buckets = bench.buckets();
        assert!(
            (0..KEYS)
                .step_by(2)
                .all(|n| bench.remove(&format!("key {n}")))
        );
        assert!(
            (1..KEYS)
                .step_by(2)
                .all(|n| bench.put_inner(&format!("key {n}"), n, b""))
        );
        let value = bench.value();
        bench.clear();
        bench.commit();
        (buckets, value)
    });
    assert_eq!((linear.0, in_bulk.0), (KEYS as u64, 4 << 15));
    assert!(linear.1 == in_bulk.1);
}

#[test]
fn the_prefetcher_finds_the_bucket_of_each_key() {
    let mut bench = Bench::new();
    let keys = Vec::from_iter((0..40_000).map(|n| "k".repeat(n % 19) + &n.to_string()));
    for group in keys.chunks(1000) {
        group.iter().for_each(|key| bench.put(key, 0));
        bench.commit();
    }
    let map = bench.map;
    for key in keys.iter().step_by(97) {
        let wanted = on_both!(&mut bench, memory, types => {
            let reference = bytes::new(memory, key.as_bytes()).unwrap();
            let root = memory.read(PLACE).unwrap();
            let entry = find(memory, MapType::of(types, map).unwrap(), root, reference).unwrap();
            memory.work.local.recent.set(0, root, reference, entry);
            entry
        });
        let Side { work, copy } = &bench.sides[0];
        let words = copy.words();
        let (prefetcher, spelling) = Prefetcher::of_last_input(&work.local, words).unwrap();
        assert_eq!(spelling, key.as_bytes());
        let bucket = prefetcher.bucket_of(words, &spelling).unwrap();
        let first = low(words[bucket as usize / 2] >> (32 * (bucket % 2)));
        let next = |entry: &u64| Some(low(words[*entry as usize])).filter(|next| *next != 0);
        assert!(std::iter::successors(Some(first), next).any(|entry| entry == wanted));
    }
}
