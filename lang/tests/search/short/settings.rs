//! The containers that the actions work on: their keys, their elements, and where they are kept.

use super::actions::Action;

pub(super) struct Setting {
    /// The type, in terms of `KEY` and `ITEM`.
    container: &'static str,
    key: &'static Key,
    item: &'static Item,
    home: Home,
}

struct Key {
    ty: &'static str,
    /// The key with the number `N`.
    with_number: &'static str,
    /// Changes `k` to the key with the next number.
    advance: &'static str,
}

struct Item {
    ty: &'static str,
    /// A value that is different for each `n`.
    new: &'static str,
    /// A literal for a variable to start with.
    blank: &'static str,
    /// Changes the place that stands before it.
    change: &'static str,
    /// Leads to a part of it, if it has one.
    part: &'static str,
    /// A value that is made from the old `C[k]`, by code that also changes `C[k]`.
    edit: &'static str,
}

#[derive(Clone, Copy, PartialEq)]
enum Home {
    State,
    /// A field of a record in a map in the state.
    Nested,
    Local,
    /// A `var` parameter of a function that is not inlined, which gets the state variable.
    Parameter,
}

const INT: &Key = &Key {
    ty: "int",
    with_number: "N",
    advance: "k += 1",
};
const TEXT: &Key = &Key {
    ty: "text",
    with_number: "\"k\".repeat(N + 1)",
    advance: "k += \"k\"",
};
const RECORD: &Key = &Key {
    ty: "Version",
    with_number: "Version { name: \"v\", number: N }",
    advance: "k.number += 1",
};
const TUPLE: &Key = &Key {
    ty: "(bool, int)",
    with_number: "(true, N)",
    advance: "k.1 += 1",
};

const LIST: &Item = &Item {
    ty: "list<int>",
    new: "[n, 1]",
    blank: "[]",
    change: ".push(9)",
    part: "",
    edit: "C[k] + [changed(C[k])]",
};
const JOB: &Item = &Item {
    ty: "Job",
    new: "Job { name: \"job {n}\", tries: n, steps: [n] }",
    blank: "Job { name: \"\", tries: 0, steps: [] }",
    change: ".steps.push(9)",
    part: ".steps",
    edit: "Job { ..C[k], tries: changed(C[k]) }",
};
const BYTES: &Item = &Item {
    ty: "bytes",
    new: "n.to_be(8) + b\"abc\"",
    blank: "b\"abc\"",
    change: " += b\"z\"",
    part: "",
    edit: "C[k][changed(C[k])..]",
};

const fn setting(
    container: &'static str,
    key: &'static Key,
    item: &'static Item,
    home: Home,
) -> Setting {
    Setting {
        container,
        key,
        item,
        home,
    }
}

const HASHED: &str = "map<KEY, ITEM>";
const ORDERED: &str = "ordered_map<KEY, ITEM>";
const INDEXED: &str = "list<ITEM>";

pub(super) const SETTINGS: &[Setting] = &[
    setting(HASHED, RECORD, LIST, Home::State),
    setting(INDEXED, INT, LIST, Home::Local),
    setting(INDEXED, INT, JOB, Home::State),
    setting(HASHED, TUPLE, JOB, Home::Local),
    setting(HASHED, INT, LIST, Home::Parameter),
    setting(ORDERED, TEXT, JOB, Home::Nested),
    setting(HASHED, TEXT, BYTES, Home::State),
    setting(INDEXED, INT, BYTES, Home::Local),
];

/// Functions with a parameter `depth` are recursive, so that they are not inlined.
const DECLARATIONS: &str = "
record Version { name: text, number: int }
record Job { name: text, tries: int, steps: list<int> }
record Shelf { label: text, table: TABLE }
message Item { item: ITEM }
message Two { first: ITEM, second: ITEM }
message Table { table: TABLE, other: ITEM }

state { table: TABLE, shelves: map<int, Shelf>, other: ITEM = made(0) }

fn made(n: int) -> ITEM { MAKE }
fn filled(from: int) -> TABLE {
    if from < 0 { return filled(0) }
    FILL
}
proc reset(depth: int) {
    if depth > 0 { reset(depth - 1) }
    table = filled(1)
    shelves[0] = Shelf { label: \"top\", table: filled(2) }
    other = made(0)
}
proc show(depth: int) {
    if depth > 0 { show(depth - 1) }
    reply Table { table: shared(), other }
}
proc shared() -> TABLE { SHARED }
fn overwrite_if<T>(var part: T, new: T, flag: bool) { if flag { part = new } }
proc change_table(k: KEY, item: ITEM, depth: int) {
    if depth > 0 { change_table(k, item, depth - 1) }
    SHARED[k]CHANGE
    other = item
}
fn replace(var c: TABLE, k: KEY, item: ITEM, depth: int) {
    if depth > 0 { replace(c, k, item, depth - 1) }
    c[k]CHANGE
    c[k] = item
}
fn fetched(c: TABLE, k: KEY, depth: int) -> ITEM { if depth > 0 { fetched(c, k, depth - 1) } else { c[k] } }
fn change(var item: ITEM) { itemCHANGE }
fn changed(var item: ITEM) -> int { itemCHANGE; 1 }
fn changing(var c: TABLE, k: KEY) -> KEY { c[k]CHANGE; k }
fn advance(var k: KEY) -> KEY { ADVANCE; k }
";

impl Setting {
    pub(super) fn allows(&self, action: &Action) -> bool {
        // A function cannot change a variable of which it has a part.
        self.home != Home::Parameter || !action.starts_with("change_table")
    }

    pub(super) fn declarations(&self) -> String {
        let fill = match self.container {
            INDEXED => "[made(10 * from + n) for n in 0..3]".to_string(),
            _ => format!("{{{}: made(10 * from + n) for n in 0..3}}", self.key("n")),
        };
        self.filled_in(&DECLARATIONS.replace("FILL", &fill))
    }

    /// The message `Go{number}` with its handler.
    pub(super) fn handler(&self, number: usize, statements: &str, loops: bool) -> String {
        let (k, j) = (self.key("m.first"), self.key("m.second"));
        let mut body = format!("    var k = {k}\n    let j = {j}\n    var x: ITEM = BLANK\n");
        if ["y = ", "= y", "(y"]
            .iter()
            .any(|it| statements.contains(it))
        {
            body += "    var y = made(7)\n    yCHANGE\n";
        }
        body += &match loops {
            true => format!("    for _ in 0..2 {{\n{statements}    ADVANCE\n    }}\n"),
            false => statements.to_string(),
        };
        let name = format!("Go{number}");
        let code = match self.home {
            Home::State | Home::Nested => format!("{body}}}"),
            Home::Local => format!("    var c = filled(3)\n{body}    table = c\n}}"),
            Home::Parameter => format!(
                "    go{number}(table, m)\n}}\nproc go{number}(var c: TABLE, m: {name}) {{\n    \
                 if m.first < 0 {{ go{number}(c, m) }}\n{body}}}"
            ),
        };
        let fields = "{ first: int, second: int, flag: bool }";
        self.filled_in(&format!(
            "message {name} {fields}\non {name}(m) {{\n    reset(0)\n{code}\n"
        ))
    }

    fn key(&self, number: &str) -> String {
        self.key.with_number.replace('N', number)
    }

    fn filled_in(&self, text: &str) -> String {
        let (place, shared) = match self.home {
            Home::State => ("table", "table"),
            Home::Nested => ("shelves[0].table", "shelves[0].table"),
            Home::Local | Home::Parameter => ("c", "table"),
        };
        let add = match self.container {
            INDEXED => "C.insert(j, made(5))".to_string(),
            _ => format!("C[{}] = made(5)", self.key("3")),
        };
        let words = [
            ("ADD", &add[..]),
            ("EDIT", self.item.edit),
            ("PART", self.item.part),
            ("BLANK", self.item.blank),
            ("CHANGE", self.item.change),
            ("ADVANCE", self.key.advance),
            ("MAKE", self.item.new),
            ("SHARED", shared),
            ("TABLE", self.container),
            ("KEY", self.key.ty),
            ("ITEM", self.item.ty),
            ("C", place),
        ];
        let replace = |text: String, (word, meaning): (&str, &str)| text.replace(word, meaning);
        words.into_iter().fold(text.to_string(), replace)
    }
}
