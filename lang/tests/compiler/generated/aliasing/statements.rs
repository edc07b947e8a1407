//! Statements and whole programs. Many statements are the halves of a move, with other statements between them.

use super::expressions::{Generator, TYPES, Ty, Variable};

pub(super) const HANDLERS: usize = 4;

/// `Table` is replaced by the type of the maps.
const DECLARATIONS: &str = r#"
param limit: int
record Item { name: text = "", left: list<text> = [], right: list<text> = [], count: int = 0 }
record Store { table: Table = {}, spare: Table = {}, item: Item = Item {}, queue: list<Item> = [], last: option<Item> = none }
message Fill {}
message Clear {}
message Dump {}
message Text { value: text }
message Texts { value: list<text> }
message One { value: Item }
message Items { value: list<Item> }
message Entries { keys: list<int>, value: Table }
message Whole { value: Store }
message Maybe { value: option<Item> }
state { store: Store = Store {}, items: Table, queue: list<Item>, item: Item = Item {}, own: Store = Store {} }

fn made(name: text) -> Item { Item { name, left: [name + "0", name + " is longer", "l"], right: ["r", name, name + "2"] } }
fn table(a: Item, b: Item) -> Table { {0: a, 1: b, 2: made("t")} }
fn full(name: text) -> Store {
    let queue = [made(name + "q"), made(name + "r"), made(name + "s"), made(name + "t")]
    Store { table: table(made(name), made("u")), spare: table(made("v"), made(name + "w")), item: made("y"), queue, last: some(made("z")) }
}
fn either<T>(first: bool, a: T, b: T) -> T { if first { a } else { b } }
fn deeply<T>(value: T, depth: int) -> T { if depth > 0 { deeply(value, depth - 1) } else { value } }
fn with<T>(values: list<T>, value: T) -> list<T> {
    var result = values
    result.push(value)
    result
}
fn name_of(item: Item) -> text { item.name }
fn mirrored(item: Item) -> Item { Item { ..item, left: item.right, right: item.left } }
fn exchanged(store: Store) -> Store { Store { ..store, table: store.spare, spare: store.table } }
fn taken(var table: Table, key: int) -> Item {
    let item = table.get_or(key, made("none"))
    table.remove(key)
    item
}
fn put<T>(var place: T, value: T) { place = value }
fn put_deeply<T>(var place: T, value: T, depth: int) { if depth > 0 { put_deeply(place, value, depth - 1) } else { place = value } }

on Fill {
    store = full("s")
    own = full("o")
    items = table(made("a"), made("b"))
    queue = [made("c"), made("d"), made("e"), made("f")]
    item = made("g")
}
on Clear {
    store = Store {}
    own = Store {}
    items = {}
    queue = []
    item = Item {}
}
on Dump {
    reply Whole { value: store }
    reply Whole { value: own }
    reply Whole { value: Store { table: items, queue, item } }
    reply Entries { keys: store.table.keys() + store.spare.keys() + items.keys(), value: {} }
}
"#;

impl Generator {
    pub(super) fn program(&mut self) -> String {
        let mut text = DECLARATIONS.to_string();
        for (name, call) in [
            ("small", ""),
            (
                "large",
                "if a > 9 { return large(place, given, a - 9, b) }\n",
            ),
        ] {
            self.begin(false);
            self.declare("place", Ty::Item, true);
            self.declare("given", Ty::Item, false);
            let (body, result) = (self.statements(3, 1), self.value(Ty::Item, 1));
            text += &format!(
                "proc {name}(var place: Item, given: Item, a: int, b: int) -> Item {{\n{call}{body}let result = {result}\nresult\n}}\n"
            );
        }
        for number in 0..HANDLERS {
            self.begin(true);
            let count = 2 + self.below(5);
            let start = self.pick(&["", "var near = full(\"n\")\n"]);
            if !start.is_empty() {
                self.declare("near", Ty::Store, true);
                self.recent.push(("near".into(), Ty::Store, true));
            }
            let body = self.block(count, 2);
            text += &format!(
                "message Go{number} {{ a: int, b: int }}\non Go{number}(m) {{\n{start}{body}}}\n"
            );
        }
        text.replace(
            "Table",
            if self.is_ordered {
                "ordered_map<int, Item>"
            } else {
                "map<int, Item>"
            },
        )
    }

    /// Starts a body. Procedures change only `own`, which is therefore never passed to them as a place.
    fn begin(&mut self, is_handler: bool) {
        (self.variables, self.recent, self.is_handler) = (Vec::new(), Vec::new(), is_handler);
        self.exit = Some(if is_handler { "return" } else { "return given" });
        let keys = if is_handler {
            ["0", "1", "m.a", "m.b"]
        } else {
            ["0", "1", "a", "b"]
        };
        self.keys = keys.map(String::from).into();
        for (name, ty) in [
            ("store", Ty::Store),
            ("items", Ty::Table),
            ("queue", Ty::Items),
            ("item", Ty::Item),
        ] {
            // The evaluator copies a `var` argument in and out, so it must not see the argument by another name.
            if is_handler || self.is_ordered {
                self.declare(name, ty, is_handler);
            }
        }
        self.declare("own", Ty::Store, true);
    }

    fn declare(&mut self, name: &str, ty: Ty, is_changeable: bool) {
        let name = name.to_string();
        if name.starts_with('v') {
            self.recent.push((name.clone(), ty, is_changeable));
        }
        self.variables.push(Variable {
            name,
            ty,
            is_changeable,
        });
    }

    fn statements(&mut self, count: usize, depth: usize) -> String {
        (0..count).map(|_| self.statement(depth) + "\n").collect()
    }

    /// What `make` declares is forgotten after it.
    fn scoped(&mut self, make: impl FnOnce(&mut Self) -> String) -> String {
        let before = (self.variables.len(), self.recent.len(), self.keys.len());
        let text = make(self);
        self.variables.truncate(before.0);
        self.recent.truncate(before.1);
        self.keys.truncate(before.2);
        text
    }

    /// Statements, after which some of the local variables are looked at.
    fn block(&mut self, count: usize, depth: usize) -> String {
        self.scoped(|this| {
            let mut text = this.statements(count, depth);
            let locals = this.variables.iter().skip_while(|it| it.name != "own");
            for Variable { name, ty, .. } in locals.skip(1).cloned().collect::<Vec<_>>() {
                if this.below(2) == 0 {
                    text += &(shown(ty, &name) + "\n");
                }
            }
            text
        })
    }

    /// A block that may leave at its end.
    fn body(&mut self, depth: usize) -> String {
        let mut exits: Vec<&str> = self.exit.into_iter().collect();
        exits.extend(["break", "continue"].iter().filter(|_| self.loops > 0));
        exits.extend(["fail"].iter().filter(|_| self.attempts > 0));
        let count = 1 + self.below(2);
        let (block, exit) = (self.block(count, depth), self.pick(&exits));
        match self.below(6) {
            0 => format!("{{\n{block}{exit}\n}}"),
            1 => format!("{{\n{block}if {} {{ {exit} }}\n}}", self.condition()),
            _ => format!("{{\n{block}}}"),
        }
    }

    /// A statement that changes a place and declares nothing.
    pub(super) fn change(&mut self, depth: usize) -> String {
        let forms = [
            "!= = ?=",
            "!= = ?=",
            "put(!=, ?=)",
            "put_deeply(!=, ?=, 1)",
            "!T += ?T",
            "!T += \"more\"",
            "!L.push(?T)",
            "!L += ?L",
            "!Q.push(?I)",
            "!Q.insert(?k, ?I)",
            "!M.insert(?k + 1, ?I)",
            "!M.remove(?k + 1)",
            "!I.count += 1",
        ];
        let (form, ty) = (self.pick(&forms), self.pick(&TYPES));
        self.fill(form, ty, depth)
    }

    fn statement(&mut self, depth: usize) -> String {
        let (ty, name) = (self.pick(&TYPES), self.name());
        match self.below(if depth == 0 { 9 } else { 16 }) {
            0..=2 => {
                let (value, is_changeable) = (self.value(ty, 2), self.below(2) == 0);
                self.declare(&name, ty, is_changeable);
                format!(
                    "{} {name} = {value}",
                    if is_changeable { "var" } else { "let" }
                )
            }
            3 | 4 => self.change(2),
            5 => {
                let place = self.place(Ty::Item, true);
                let change = self.pick(&["count += 1", "name += \"z\"", "left.push(\"z\")"]);
                self.declare(&name, Ty::Item, false);
                format!("let {name} = {place}\n{place}.{change}")
            }
            6 => shown(ty, &self.place(ty, false)),
            7 => {
                let forms = [
                    "!T|$ = $ + ?T + ?T",
                    "!L|$ = $ + ?L",
                    "!I|$ = Item { ..$, left: ?L }",
                    "!I|$ = mirrored($)",
                    "!S|$ = exchanged($)",
                    "!L|$ = with($, ?T)",
                ];
                let (place, form) = self.pick(&forms).split_once('|').unwrap();
                let place = self.fill(place, ty, 0);
                self.fill(form, ty, 1).replace('$', &place)
            }
            8 if self.is_handler => {
                let (place, given) = (self.place(Ty::Item, true), self.value(Ty::Item, 1));
                let place = if place.starts_with("own") {
                    "item".into()
                } else {
                    place
                };
                let function = self.pick(&["small", "large"]);
                self.declare(&name, Ty::Item, false);
                format!("let {name} = {function}({place}, {given}, m.a, m.b)")
            }
            8 => self.change(1),
            9..=11 => self.moved(ty, &name, depth - 1),
            12 if self.below(3) == 0 => self.lookup(&name, depth - 1),
            12 => self.branch(&name, depth - 1),
            13 => {
                self.attempts += 1;
                let body = self.body(depth - 1);
                self.attempts -= 1;
                format!("attempt {body} else {}", self.body(0))
            }
            _ => self.scoped(|this| this.looped(&name, depth - 1)),
        }
    }

    /// Reads a place and then replaces or removes it, so that its value may be able to move.
    fn moved(&mut self, ty: Ty, name: &str, depth: usize) -> String {
        let (ty, from, kill) = match self.below(3) {
            0 => {
                let (table, key) = (self.place(Ty::Table, true), self.key());
                (
                    Ty::Item,
                    format!("{table}[{key}]"),
                    Some(format!("{table}.remove({key})")),
                )
            }
            _ => (ty, self.place(ty, true), None),
        };
        let (to, other) = (self.place(ty, true), self.value(ty, 1));
        let kill = kill.unwrap_or(format!("{from} = {other}"));
        let form = self.below(6);
        let steps = match form {
            0 => vec![format!("{to} = {from}"), kill],
            1 => vec![
                format!("{to} = {from}"),
                format!("if {} {{ {kill} }}", self.condition()),
            ],
            2 => vec![
                format!("let {name} = {from}"),
                kill,
                format!("{to} = {name}"),
            ],
            3 => vec![
                format!("let {name} = {from}"),
                format!("{to} = {name}"),
                kill,
            ],
            4 => vec![
                format!("let {name} = {from}"),
                format!("{from} = {to}"),
                format!("{to} = {name}"),
            ],
            _ => vec![format!("var {name} = {from}"), format!("{from} = {name}")],
        };
        if form >= 2 {
            self.declare(name, ty, form == 5);
        }
        let between = |step: String| {
            let count = self.below(3) / 2 + usize::from(form == 5);
            format!("{step}\n{}", self.statements(count, depth))
        };
        steps.into_iter().map(between).collect()
    }

    fn branch(&mut self, name: &str, depth: usize) -> String {
        let then = self.scoped(|this| match this.below(3) {
            0 => format!("if {} {}", this.condition(), this.body(depth)),
            _ => {
                let subject = this.value(Ty::Maybe, 2);
                this.declare(name, Ty::Item, false);
                format!("if let some({name}) = ({subject}) {}", this.body(depth))
            }
        });
        format!("{then} else {}", self.body(0))
    }

    /// Tests the result of one lookup twice, so that it outlives a branch.
    fn lookup(&mut self, name: &str, depth: usize) -> String {
        let found = self.fill("(?M).get(?k)", Ty::Maybe, 1);
        let mut text = format!("let o{name} = {found}");
        for _ in 0..2 {
            let then = self.scoped(|this| {
                this.declare(name, Ty::Item, false);
                this.body(depth)
            });
            let otherwise = self.body(0);
            text += &format!("\nif let some({name}) = o{name} {then} else {otherwise}");
        }
        text
    }

    fn looped(&mut self, name: &str, depth: usize) -> String {
        let key = format!("k{name}");
        let (table, queue) = (self.place(Ty::Table, true), self.place(Ty::Items, true));
        let window = if self.is_ordered {
            self.pick(&["", ".after(0)", ".before(2).reversed()", ".reversed()"])
        } else {
            ""
        };
        // Each head, the collection that its key belongs to, and whether it names a value.
        let heads = [
            (format!("{key} in 0..2"), &table, false),
            (format!("{key} in {table}{window}"), &table, false),
            (format!("{key}, {name} in {table}{window}"), &table, true),
            (format!("{key}, {name} in {table}{window}"), &table, true),
            (format!("{key} in {table}.keys()"), &table, false),
            (format!("{key}, {name} in {table}.values()"), &table, true),
            (
                format!("({key}, {name}) in {table}.entries()"),
                &table,
                true,
            ),
            (format!("{key}, {name} in {queue}"), &queue, true),
            (format!("{key}, {name} in {queue}[1..]"), &queue, true),
            (format!("{key}, {name} in {queue}.reversed()"), &queue, true),
        ];
        let (head, collection, has_value) = self.pick(&heads);
        self.keys.extend([key.clone(), key.clone()]);
        if has_value {
            self.declare(name, Ty::Item, false);
        }
        let mut changes = vec!["", "$[@].left.push(?T)", "$[@] = ?I", "$[0].name = ?T"];
        if *collection == table {
            changes.extend([
                "$.remove(@)",
                "$.remove(@); $[@] = made(\"again\")",
                "$.remove(@ + 1)",
            ]);
        }
        let change = self.pick(&changes);
        let change = self
            .fill(change, Ty::Item, 0)
            .replace('$', collection)
            .replace('@', &key);
        let seen = if has_value {
            shown(Ty::Item, name)
        } else {
            format!("reply Text {{ value: {key}.to_text() }}")
        };
        self.loops += 1;
        let body = if self.below(2) == 0 {
            self.body(depth)
        } else {
            "{}".into()
        };
        self.loops -= 1;
        format!("for {head} {{\n{seen}\n{change}\nif true {body}\n}}")
    }
}

/// A statement that sends a value.
fn shown(ty: Ty, value: &str) -> String {
    let message = match ty {
        Ty::Text => "Text",
        Ty::Texts => "Texts",
        Ty::Item => "One",
        Ty::Items => "Items",
        Ty::Table => return format!("reply Entries {{ keys: {value}.keys(), value: {value} }}"),
        Ty::Store => "Whole",
        Ty::Maybe => "Maybe",
    };
    format!("reply {message} {{ value: {value} }}")
}
