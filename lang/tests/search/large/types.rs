//! The types of a generated program, and the declarations and sample values that each of them needs.

/// A number in the [`Types`] of a program.
pub(super) type Ty = usize;

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Kind {
    Int,
    Bool,
    Text,
    Bytes,
    Float,
    Duration,
    Address,
    Decimal,
    List,
    Set,
    OrderedSet,
    Map,
    OrderedMap,
    Option,
    /// `(K, V)`
    Tuple,
    /// The generic record `Pair<K, V>`.
    Pair,
    /// `{ first: K, second: V }`
    Narrow,
    /// `{ a: V, b: K, c: V, n: int = 0 }`
    Record,
    /// `{ A, B(V), C(K, V) }`
    Enum,
}

use Kind::*;

/// The letter in `forms.txt`, the name and the domain of each type without parts. Their numbers are their indices here.
const SCALARS: [(Kind, char, &str, &[&str]); 8] = [
    (Int, 'i', "int", &["0", "1", "2"]),
    (Bool, 'b', "bool", &["false", "true"]),
    (Text, 't', "text", &["\"k\"", "\"a longer key\""]),
    (Bytes, 'y', "bytes", &["b\"k\"", "b\"\\xff\\x00\""]),
    (Float, 'f', "float", &["0.5", "2e3"]),
    (Duration, 'd', "duration", &["0s", "1500ms"]),
    (
        Address,
        'a',
        "address",
        &["address(\"p\")", "address(\"q\")"],
    ),
    (Decimal, 'm', "Decimal", &["lib.as7(0.19)", "lib.as7(-250)"]),
];
pub(super) const INT: Ty = 0;
pub(super) const BOOL: Ty = 1;
pub(super) const TEXT: Ty = 2;
pub(super) const BYTES: Ty = 3;
pub(super) const DECIMAL: Ty = 7;

/// One step from a value to a part of it.
#[derive(Clone)]
pub(super) enum Part {
    Field(&'static str),
    /// An index or key of this type.
    Index(Ty),
}

/// Each type is its kind and the types K and V.
pub(super) struct Types(Vec<(Kind, Ty, Ty)>);

impl Types {
    pub(super) fn new() -> Types {
        Types(SCALARS.iter().map(|it| (it.0, INT, INT)).collect())
    }

    pub(super) fn scalar(letter: char) -> std::option::Option<Ty> {
        SCALARS.iter().position(|it| it.1 == letter)
    }

    pub(super) fn count(&self) -> usize {
        self.0.len()
    }

    pub(super) fn get(&self, ty: Ty) -> (Kind, Ty, Ty) {
        self.0[ty]
    }

    pub(super) fn intern(&mut self, kind: Kind, key: Ty, value: Ty) -> Ty {
        let ty = match kind {
            List | Option => (kind, INT, value),
            Set | OrderedSet => (kind, key, key),
            _ => (kind, key, value),
        };
        self.0.iter().position(|it| *it == ty).unwrap_or_else(|| {
            self.0.push(ty);
            self.0.len() - 1
        })
    }

    pub(super) fn is_scalar(&self, ty: Ty) -> bool {
        ty < SCALARS.len()
    }

    /// Whether a value can refer to memory of its own, so that copying it matters.
    pub(super) fn has_memory(&self, ty: Ty) -> bool {
        !self.is_scalar(ty) || ty == TEXT || ty == BYTES
    }

    /// Whether `<` works on it.
    pub(super) fn is_ordered(&self, ty: Ty) -> bool {
        let (kind, key, value) = self.0[ty];
        let has_keys = matches!(kind, Set | OrderedSet | Map | OrderedMap);
        self.is_scalar(ty) || !has_keys && self.is_ordered(key) && self.is_ordered(value)
    }

    pub(super) fn name(&self, ty: Ty) -> String {
        let (kind, key, value) = self.0[ty];
        if self.is_scalar(ty) {
            return SCALARS[ty].2.to_string();
        }
        let (k, v) = (self.name(key), self.name(value));
        match kind {
            List => format!("list<{v}>"),
            Set => format!("set<{k}>"),
            OrderedSet => format!("ordered_set<{k}>"),
            Map => format!("map<{k}, {v}>"),
            OrderedMap => format!("ordered_map<{k}, {v}>"),
            Option => format!("option<{v}>"),
            Tuple => format!("({k}, {v})"),
            Pair => format!("Pair<{k}, {v}>"),
            _ => format!("{kind:?}{ty}"),
        }
    }

    /// The parts that a place can name.
    pub(super) fn parts(&self, ty: Ty) -> Vec<(Part, Ty)> {
        let (kind, key, value) = self.0[ty];
        let fields: &[_] = match kind {
            List | Map | OrderedMap => return vec![(Part::Index(key), value)],
            Tuple => &[("0", key), ("1", value)],
            Pair | Narrow => &[("first", key), ("second", value)],
            Record => &[("a", value), ("b", key), ("c", value), ("n", INT)],
            _ => &[],
        };
        fields.iter().map(|it| (Part::Field(it.0), it.1)).collect()
    }

    /// Whether a value of `ty` is of the type `part`, or has such a part.
    pub(super) fn contains(&self, ty: Ty, part: Ty) -> bool {
        ty == part || ty > part && self.parts(ty).iter().any(|it| self.contains(it.1, part))
    }

    /// About how many scalars a sample has.
    pub(super) fn size(&self, ty: Ty) -> usize {
        match self.0[ty] {
            _ if self.is_scalar(ty) => 1,
            (List | Record, key, value) => 3 * self.size(value) + self.size(key),
            (Set | OrderedSet | Map | OrderedMap, key, value) => {
                self.domain(key).len() * (self.size(key) + self.size(value))
            }
            (_, key, value) => self.size(key) + self.size(value),
        }
    }

    /// A tuple, record or variant `C` with these parts. In a pattern too.
    pub(super) fn compound(&self, ty: Ty, key: &str, value: &str) -> String {
        match self.0[ty].0 {
            Tuple => format!("({key}, {value})"),
            Pair => format!("Pair {{ first: {key}, second: {value} }}"),
            Narrow => format!("Narrow{ty} {{ first: {key}, second: {value} }}"),
            Record => format!("Record{ty} {{ b: {key}, a: {value} }}"),
            _ => format!("Enum{ty}.C({key}, {value})"),
        }
    }

    /// The few values that a key of this type has, so that keys are often equal and seldom missing.
    pub(super) fn domain(&self, ty: Ty) -> Vec<String> {
        if self.is_scalar(ty) {
            return SCALARS[ty].3.iter().map(|it| it.to_string()).collect();
        }
        let (kind, key, value) = self.0[ty];
        let (keys, values) = (self.domain(key), self.domain(value));
        let wrapped = |before: &str, after| {
            let values = values.iter().map(|value| format!("{before}{value}{after}"));
            values.collect::<Vec<_>>()
        };
        let pairs = keys.iter().flat_map(|k| values.iter().map(move |v| (k, v)));
        let pairs = pairs.map(|(k, v)| self.compound(ty, k, v));
        let (mut all, last) = match kind {
            List => (wrapped("[", "]"), format!("lib.as{ty}([])")),
            Option => (wrapped("some(", ")"), format!("lib.as{ty}(none)")),
            Enum => (wrapped(&format!("Enum{ty}.B("), ")"), format!("Enum{ty}.A")),
            _ => return pairs.map(|pair| format!("({pair})")).collect(),
        };
        all.push(last);
        if kind == Enum {
            all.extend(pairs.take(2));
        }
        all
    }

    /// The body of `sample(n)`: a value that differs for each `n`, and in which nearly every key and index exists.
    fn sample(&self, ty: Ty) -> String {
        let (kind, key, value) = self.0[ty];
        let keys = || self.domain(key).join(", ");
        let (k, v) = (
            format!("sample{key}(n + 1)"),
            format!("sample{value}(3 * n)"),
        );
        match kind {
            Int => "n % 100".to_string(),
            Bool => "n % 2 == 0".to_string(),
            Text => "if n % 3 == 0 { \"text number {n}\" } else { n.to_text() }".to_string(),
            Bytes => "n.to_be(n % 5 + 4)".to_string(),
            Float => "n.to_float() / 4.0".to_string(),
            Decimal => "n.to_decimal() / 7".to_string(),
            Duration => "n * 1ms".to_string(),
            Address => "\"host{n}\".to_address()".to_string(),
            List => format!("[sample{value}(5 * n + i) for i in 0..3 + n % 2]"),
            Set | OrderedSet => format!("{{k for i, k in ([{}]) if (i + n) % 3 > 0}}", keys()),
            Map | OrderedMap => format!(
                "{{k: sample{value}(7 * n + i) for i, k in ([{}]) if i != n % 16}}",
                keys()
            ),
            Option => format!("if n % 5 == 0 {{ none }} else {{ some({v}) }}"),
            Record => format!("Record{ty} {{ a: {v}, b: {k}, c: sample{value}(n + 2), n }}"),
            Enum => format!("if n % 2 == 0 {{ Enum{ty}.B({v}) }} else {{ Enum{ty}.C({k}, {v}) }}"),
            Tuple | Pair | Narrow => self.compound(ty, &k, &v),
        }
    }

    /// A value for a `const`, which differs for each `n`. Its keys are seldom in ascending order.
    pub(super) fn constant(&self, ty: Ty, n: usize) -> String {
        let (kind, key, value) = self.0[ty];
        let part = |i: usize| self.constant(value, 3 * n + i);
        // A constant cannot call the function that gives `[]` or `none` its type.
        let rotated = |ty| {
            let literal = |it: &String| it.replace(&format!("lib.as{ty}"), "");
            let mut all: Vec<String> = self.domain(ty).iter().map(literal).collect();
            let first = n % all.len();
            all.rotate_left(first);
            all
        };
        match kind {
            Int => (n % 100).to_string(),
            _ if self.is_scalar(ty) => rotated(ty).swap_remove(0),
            List => format!("[{}, {}, {}]", part(0), part(1), part(2)),
            Set | OrderedSet => format!("{{{}}}", rotated(key).join(", ")),
            Map | OrderedMap => {
                let keys = rotated(key).into_iter().enumerate();
                let entries: Vec<String> = keys.map(|(i, k)| format!("{k}: {}", part(i))).collect();
                format!("{{{}}}", entries.join(", "))
            }
            Option if n.is_multiple_of(5) => "none".to_string(),
            Option => format!("some({})", part(1)),
            Record => {
                let (a, b, c) = (part(0), self.constant(key, n + 1), part(1));
                format!("Record{ty} {{ a: {a}, b: {b}, c: {c} }}")
            }
            Enum if n.is_multiple_of(2) => format!("Enum{ty}.B({})", part(1)),
            _ => self.compound(ty, &self.constant(key, n + 1), &part(1)),
        }
    }

    /// What the module `lib` declares for a type, each with a word that shows whether it is used.
    pub(super) fn declarations(&self, ty: Ty) -> Vec<(String, String)> {
        let (kind, key, value) = self.0[ty];
        let (name, k, v) = (self.name(ty), self.name(key), self.name(value));
        let sample = self.sample(ty);
        let declarations = [
            format!("proc show{ty}(value: {name}) {{ send \"out\", Show{ty} {{ value }} }}"),
            format!("message Show{ty} {{ value: {name} }}"),
            format!("fn sample{ty}(n: int) -> {name} {{ {sample} }}"),
            format!("fn as{ty}(value: {name}) -> {name} {{ value }}"),
            match kind {
                Narrow => format!("record {name} {{ first: {k}, second: {v} }}"),
                Record => format!("record {name} {{ a: {v}, b: {k}, c: {v}, n: int = 0 }}"),
                Enum => format!("enum {name} {{ A, B({v}), C({k}, {v}) }}"),
                _ => String::new(),
            },
        ];
        let named = declarations.into_iter().filter_map(|text| {
            let word = text.split([' ', '(']).nth(1)?.to_string();
            Some((word, text))
        });
        named.collect()
    }
}
