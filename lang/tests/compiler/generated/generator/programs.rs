//! Whole programs with their declarations, and the inputs that they get.

use super::choices::{Around, Generator, Made};
use super::expressions::Want::{Known, Nothing, Written};
use crate::generated::data::schema::Ty::*;
use crate::generated::data::schema::{Ty, messages, records, state, variants};
use crate::generated::data::values::Event;

/// The module that programs use as a file.
pub(crate) const HELPER: &str = "//! A module of the test.\nconst base: int = 10\n\
    fn shifted(n: int) -> int { if n < 1000 { n + base } else { base } }\n";

/// What every program has.
const ALWAYS: &str = "use std.quorum\nuse \"./helper.pasc\"\n\n\
    const step: int = 3\nparam limit: int = 40\nparam friends: list<address> = [\"p\", \"q\"]\n\n\
    record Boxed<T> { inner: T, far: bool }\n\
    record Former { kept: int = 3, count: int }\ndrop kept\ndrop timer former\n\
    on upgrade(old: Former) { count = old.kept }\n\n\
    record Spot little_endian { dx: i56, lit: bool }\n\
    record Packed big_endian {\n    kind: i40, spots: i8 list<Spot>, body: option<i32 bytes>\n\
    title: null_terminated text, rest: text\n}\n\n\
    fn smaller<T: ord>(a: T, b: T) -> T { if a < b { a } else { b } }\n\
    fn sum_to(n: int) -> int {\n    if n <= 0 { return 0 }\n    n + sum_to(n - 1)\n}\n\
    fn raise(var total: int, by: int) -> int {\n    total += by\n    total - 1\n}\n\
    fn unpacked(b: bytes) -> int {\n    var at = 0\n    var n = 0\n\
        while let some(spot) = Spot.unpack(b, at) { n += spot.dx }\n\
        if let some(it) = Packed.unpack(b) { it.kind + it.spots.len() + n + at } else { n - at }\n}\n\
    fn swap<T>(var xs: list<T>, x: T) { xs.push(x) }\n\
    fn applied(n: int, f: fn(int) -> int) -> int { f(f(n) - 1) }\n\
    fn all_of<T>(xs: list<T>, visit: fn(T)) { for x in xs { visit(x) } }\n\
    proc noted(n: int) { count = count.wrapping_add(n) }\n\
    proc bump(by: int) -> int {\n    count = count.wrapping_add(by)\n    log.push(by)\n    count\n}\n";

/// How many statements a body has at most.
const STATEMENTS: usize = 5;

/// How many of the choices are about what happens to the program.
const EVENT_CHOICES: usize = 80;

/// A program and what happens to it.
pub(crate) struct Case {
    pub(crate) text: String,
    pub(crate) events: Vec<Event>,
}

pub(crate) fn case(choices: &[u16]) -> Case {
    let (of_events, of_program) = choices.split_at(choices.len().min(EVENT_CHOICES));
    Case {
        text: Generator::new(of_program).program(),
        events: Generator::new(of_events).events(),
    }
}

impl Generator<'_> {
    pub(super) fn program(&mut self) -> String {
        let mut out = format!("//! A program of a test.\n\n{ALWAYS}\n");
        let has_volatile = self.once_in(2);
        for timer in ["tick", "wait(int)"] {
            out += &format!("{}timer {timer}\n", self.volatile(has_volatile));
        }
        for (name, fields) in &records()[..2] {
            out += &format!("record {name} {{ {} }}\n", declared(fields));
        }
        for (name, fields) in &messages() {
            out += &format!("message {name} {{ {} }}\n", declared(fields));
        }
        let variants: Vec<String> = variants().iter().map(variant).collect();
        out += &format!("enum Mode {{ {} }}\n\nstate {{\n", variants.join(", "));
        for (name, ty) in &state() {
            out += &format!("    {}", self.volatile(has_volatile));
            let may_lack = matches!(ty, Text | Bytes | List(_) | Set(_) | Map(..));
            if may_lack && self.pick(2) == 0 {
                out += &format!("{name}: {}\n", ty.source());
            } else {
                out += &format!("{name}: {} = {}\n", ty.source(), self.expr(ty, 1, Written));
            }
        }
        out += "}\n\n";
        if self.once_in(3) {
            self.around = Around {
                state: true,
                functions: self.made.len(),
                ..Around::default()
            };
            let holds = self.expr(&Bool, 2, Nothing);
            out += &format!("invariant \"it holds\" {{ {holds} }}\n");
        }
        for _ in 0..1 + self.pick(3) {
            let function = self.function();
            out += &function;
        }
        self.around.functions = self.made.len();
        out += &self.handlers();
        out
    }

    /// The word before some variables, in programs that have volatile ones.
    fn volatile(&mut self, has_volatile: bool) -> &'static str {
        if has_volatile && self.once_in(2) {
            "volatile "
        } else {
            ""
        }
    }

    /// A function with a body of its own.
    pub(super) fn function(&mut self) -> String {
        let (is_proc, name) = (self.once_in(2), self.name("made"));
        let result = self.ty();
        let parameters: Vec<Ty> = (0..self.pick(3)).map(|_| self.ty()).collect();
        self.around = Around {
            state: is_proc,
            effects: is_proc,
            result: Some(result.clone()),
            functions: self.made.len(),
            ..Around::default()
        };
        self.scope.clear();
        let mut list = Vec::new();
        for ty in &parameters {
            let parameter = self.name("arg");
            list.push(format!("{parameter}: {}", ty.source()));
            self.see(&parameter, ty, false);
        }
        let mut body = self.statements(2, 1);
        let value = self.expr(&result, 2, Known);
        body += &format!(
            "    {}\n",
            if self.once_in(3) {
                format!("return {value}")
            } else {
                format!(
                    "let out_{name}: {} = {value}\n    out_{name}",
                    result.source()
                )
            }
        );
        self.scope.clear();
        let word = if is_proc { "proc" } else { "fn" };
        let head = format!(
            "{word} {name}({}) -> {} {{\n{body}}}\n",
            list.join(", "),
            result.source()
        );
        self.made.push(Made {
            name,
            parameters,
            result,
            is_proc,
        });
        head
    }

    pub(super) fn handlers(&mut self) -> String {
        let mut out = String::new();
        let effects = Around {
            state: true,
            effects: true,
            functions: self.made.len(),
            ..Around::default()
        };
        if self.pick(2) == 0 {
            self.around = effects.clone();
            out += &format!("on start {{\n{}}}\n", self.body(1));
        }
        if self.pick(2) == 0 {
            self.around = effects.clone();
            out += &format!("on First or Empty when flag {{\n{}}}\n", self.body(1));
        }
        for (name, fields) in messages() {
            for last in [false, true] {
                let guarded = !last;
                if guarded && self.pick(2) == 0 {
                    continue;
                }
                self.around = Around {
                    sender: true,
                    ..effects.clone()
                };
                for (field, ty) in &fields {
                    self.see(&format!("m.{field}"), ty, false);
                }
                let binding = if fields.is_empty() { "" } else { "(m)" };
                let guard = if guarded {
                    self.around.effects = false;
                    let guard = self.expr(&Bool, 2, Nothing);
                    self.around.effects = true;
                    format!(" when {guard}")
                } else {
                    String::new()
                };
                out += &format!("on {name}{binding}{guard} {{\n{}}}\n", self.body(1));
            }
        }
        self.around = effects.clone();
        out += &format!("on timer tick {{\n{}}}\n", self.body(1));
        self.see("key", &Int, false);
        out += &format!("on timer wait(key) {{\n{}}}\n", self.body(1));
        out
    }

    pub(super) fn body(&mut self, depth: usize) -> String {
        let body = self.statements(STATEMENTS, depth);
        self.scope.clear();
        body
    }

    pub(super) fn events(&mut self) -> Vec<Event> {
        let mut events = vec![Event::Start];
        for _ in 0..2 + self.pick(5) {
            if self.once_in(4) {
                let micros = *self.one(&[1_000, 30_000_000, 10]);
                events.push(Event::Advance(micros));
                continue;
            }
            let (name, fields) = self.one(&messages()).clone();
            let body = self.record_value(&fields, 3);
            let from = (*self.one(&["p", "q", "someone"])).to_string();
            events.push(Event::Message {
                name: name.to_string(),
                body,
                from,
            });
        }
        events
    }
}

fn declared(fields: &[(&'static str, Ty)]) -> String {
    let fields: Vec<String> = fields
        .iter()
        .map(|(name, ty)| format!("{name}: {}", ty.source()))
        .collect();
    fields.join(", ")
}

fn variant(variant: &(&'static str, Vec<Ty>)) -> String {
    let (name, parts) = variant;
    let parts: Vec<String> = parts.iter().map(Ty::source).collect();
    if parts.is_empty() {
        (*name).to_string()
    } else {
        format!("{name}({})", parts.join(", "))
    }
}
