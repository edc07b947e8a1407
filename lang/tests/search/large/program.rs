//! A whole program and its inputs: types, state, functions, handlers and timers, in a main file and a module `lib`.

use std::collections::BTreeMap;

use pasc_lang::SourceFile;
use pasc_vm::seeded::SplitMix64;

use super::forms::FORMS;
use super::generator::Theme::{Effects, Numbers, Values};
use super::generator::{Body, Function, Generator, Variable};
use super::types::{BOOL, BYTES, DECIMAL, INT, Kind, TEXT, Ty, Types};

const HANDLERS: usize = 16;
/// How often each handler's message is sent.
const ROUNDS: usize = 4;
/// How many types a program builds on top of each other.
const LAYERS: usize = 5;
/// The most scalars in a sample of a type.
const MAX_SIZE: usize = 100;

/// A program and its inputs.
#[derive(Clone)]
pub(super) struct Case {
    pub(super) main: String,
    pub(super) lib: String,
    pub(super) inputs: Vec<String>,
}

impl Case {
    pub(super) fn source(&self) -> SourceFile {
        let lib = SourceFile::new("lib.pasc", &self.lib);
        SourceFile::new("main.pasc", &self.main).with_modules(vec![lib])
    }
}

/// The text of a file, and the variables that its code sees.
#[derive(Default)]
struct File {
    text: String,
    globals: Vec<Variable>,
    /// Those that a `fn` sees too.
    constants: Vec<Variable>,
}

pub(super) fn generate(seed: u64, is_daring: bool) -> Case {
    let mut generator = Generator {
        random: SplitMix64(pasc_vm::seeded::mix(seed)),
        types: Types::new(),
        pool: Vec::new(),
        keys: vec![INT],
        candidates: BTreeMap::new(),
        functions: Vec::new(),
        body: Body::default(),
        variables: Vec::new(),
        recent: Vec::new(),
        matched: Vec::new(),
        room: 0,
        nesting: 0,
        names: 0,
        is_daring,
    };
    generator.choose_types();
    generator.begin(&[], false, false);
    let (mut lib, mut main, mut inputs) = (File::default(), File::default(), Vec::new());
    generator.state(&mut lib, "lib.", 1);
    generator.function(&mut lib, "lib.");
    generator.timers(&mut lib);
    generator.handler(&mut lib, &mut inputs);
    generator.report(&mut lib);
    main.globals = lib.globals.clone();
    main.constants = lib.constants.clone();
    generator.state(&mut main, "", 3);
    for _ in 0..3 {
        generator.function(&mut main, "");
    }
    for _ in 1..HANDLERS {
        generator.handler(&mut main, &mut inputs);
    }
    generator.lifetime(&mut main);
    generator.report(&mut main);
    let inputs = generator.interleave(inputs);
    let main = "use \"./lib.pasc\"\nuse std.decimal\nuse std.list\nuse std.quorum\n".to_string()
        + &main.text;
    let mut lib = include_str!("lib.pasc").to_string() + &lib.text;
    // Later types are made of earlier ones, so this finds all that are needed.
    let users = main.clone() + &inputs.concat();
    for ty in (0..generator.types.count()).rev() {
        for (name, declaration) in generator.types.declarations(ty) {
            if users.contains(&name) || lib.contains(&name) {
                lib += &(declaration + "\n");
            }
        }
    }
    let lib = lib.replace("lib.", "");
    Case { main, lib, inputs }
}

impl Generator {
    /// Two types of keys, and types that contain each other, so that one value has many places to go.
    fn choose_types(&mut self) {
        use Kind::*;
        let parts = [INT, INT, INT, TEXT, TEXT, BOOL];
        let (key, value) = (self.pick(&parts), self.pick(&parts));
        let kind = self.pick(&[
            Narrow, Narrow, Narrow, Tuple, Tuple, Pair, Enum, Option, List,
        ]);
        let (scalar, compound) = (self.below(8), self.types.intern(kind, key, value));
        let key = self.pick(&[TEXT, scalar, compound, compound, compound]);
        self.keys.extend([key, key]);
        let mut layers = vec![self.pick(&[INT, INT, TEXT, TEXT, BYTES, scalar])];
        self.pool = vec![scalar, INT, TEXT, key];
        while layers.len() <= LAYERS {
            let containers = [
                List, List, List, Map, Map, Map, OrderedMap, OrderedMap, Set, OrderedSet,
            ];
            let compounds = [
                Record, Record, Record, Option, Option, Enum, Enum, Tuple, Pair,
            ];
            let is_container = self.chance(65);
            let kind = self.pick(if is_container {
                &containers[..]
            } else {
                &compounds
            });
            let key = self.pick(&if is_container {
                self.keys.clone()
            } else {
                layers.clone()
            });
            let value = layers[self.below(layers.len()).max(self.below(layers.len()))];
            let ty = self.types.intern(kind, key, value);
            let is_rich = layers.len() == 1 || self.types.has_memory(value);
            if self.types.size(ty) <= MAX_SIZE && is_rich && !layers.contains(&ty) {
                layers.push(ty);
            }
        }
        self.pool.extend(layers);
    }

    /// One of the last layers.
    fn large_type(&mut self) -> Ty {
        let back = self.below(LAYERS).min(self.below(LAYERS));
        self.pool[self.pool.len() - 1 - back]
    }

    /// Declares state variables, and a procedure `reset` that gives them values without missing keys.
    fn state(&mut self, file: &mut File, prefix: &str, count: usize) {
        let mut reset = "}\nproc reset(n: int) {\n".to_string();
        file.text += "state {\n";
        for number in 0..=count {
            let is_key = number == count;
            let ty = match is_key {
                true => self.pick(&self.keys.clone()),
                false => self.large_type(),
            };
            let mut variable = self.variable(ty, true, is_key);
            let name = variable.text.replace('v', "s");
            let value = match is_key {
                true => self.pick(&self.types.domain(ty)),
                false => format!("lib.sample{ty}(n + {})", self.names),
            };
            let (volatile, ty) = (self.pick(&["", "", "volatile "]), self.types.name(ty));
            let first = value.replace("n + ", "");
            file.text += &format!("{volatile}{name}: {ty} = {first}\n");
            reset += &format!("{name} = {value}\n");
            variable.text = format!("{prefix}{name}");
            variable.path = variable.text.clone();
            file.globals.push(variable);
        }
        file.text += &(reset + "}\n");
        let ty = self.pick(&self.keys.clone());
        let (word, values) = (self.pick(&["const", "param"]), self.types.domain(ty));
        let mut fixed = self.variable(ty, false, true);
        let name = fixed.text.replace('v', "c");
        // A constant cannot call the function that makes a literal a `Decimal`.
        let value = values[0].replace(&format!("lib.as{DECIMAL}("), "(");
        file.text += &format!("{word} {name}: {} = {value}\n", self.types.name(ty));
        fixed.text = format!("{prefix}{name}");
        file.globals.push(fixed);
        if self.chance(60) {
            self.large_constant(file, prefix);
        }
    }

    /// Declares a constant that the machine builds once.
    fn large_constant(&mut self, file: &mut File, prefix: &str) {
        let (ty, n) = (self.large_type(), self.below(100));
        let mut constant = self.variable(ty, false, false);
        let (name, value) = (constant.text.replace('v', "c"), self.types.constant(ty, n));
        file.text += &format!("const {name}: {} = {value}\n", self.types.name(ty));
        constant.text = format!("{prefix}{name}");
        constant.path = constant.text.clone();
        file.globals.push(constant.clone());
        file.constants.push(constant);
    }

    /// Starts a body that sees these variables, and that prefers one or two of them.
    fn begin(&mut self, globals: &[Variable], has_effects: bool, has_sender: bool) {
        let emphasis = FORMS.iter().map(|_| self.pick(&[0, 0, 1, 1, 1, 1, 2, 12]));
        self.body = Body {
            emphasis: emphasis.collect(),
            theme: self.pick(&[Values, Values, Values, Values, Effects, Effects, Numbers]),
            has_effects,
            has_sender,
            exits: vec!["return".to_string()],
            ..Body::default()
        };
        (self.variables, self.recent, self.matched) = (globals.to_vec(), Vec::new(), Vec::new());
        let mut values = globals.to_vec();
        values.retain(|it| !it.is_key);
        for _ in 0..=self.below(2) {
            let variable = (!values.is_empty()).then(|| self.pick(&values));
            self.recent.extend(variable);
        }
    }

    /// Statements, often after some variables for keys and for a large value.
    fn code(&mut self, count: usize) -> String {
        let (first, mut text) = (self.variables.len(), String::new());
        self.room = 3 * count;
        for ty in [INT, self.keys[1]] {
            if count > 1 && self.chance(80) {
                text += &self.fill("var @C = #C;", ty, ty, 0).unwrap();
            }
        }
        if count > 1 && self.chance(35) {
            let ty = self.large_type();
            text += &self.fill("var *C = $C;", ty, ty, 0).unwrap();
        }
        for _ in 0..count {
            text += &self.statement();
        }
        text + &self.observations(first)
    }

    /// A function that is small enough to be inlined, a larger one, or a recursive one.
    fn function(&mut self, file: &mut File, prefix: &str) {
        let is_proc = self.chance(70);
        self.begin(
            if is_proc {
                &file.globals
            } else {
                &file.constants
            },
            is_proc,
            false,
        );
        let name = format!("function{}", self.functions.len());
        let (mut parameters, mut written, mut passed_on) = (Vec::new(), Vec::new(), String::new());
        for hole in [self.pick(&['!', '!', '/', '%']), '%', '#'] {
            let is_key = "#/".contains(hole);
            let ty = if is_key {
                self.pick(&self.keys.clone())
            } else {
                self.any_type()
            };
            let variable = self.variable(ty, "!/".contains(hole), is_key);
            let word = if variable.is_changeable { "var " } else { "" };
            written.push(format!("{word}{}: {}", variable.text, self.types.name(ty)));
            passed_on += &format!("{}, ", variable.text);
            parameters.push((hole, ty));
            self.add(variable);
        }
        let result = self.chance(80).then(|| self.any_type());
        if let Some(ty) = result {
            self.body.exits = vec![format!("return {}", self.value(ty, true, 0))];
        }
        let count = self.pick(&[1, 1, 2, 4]);
        let mut body = self.code(count);
        if self.chance(35) {
            parameters.push(('#', INT));
            written.push("depth: int".to_string());
            let word = if result.is_some() { "return " } else { "" };
            let call = format!("if depth > 0 {{ {word}{name}({passed_on}depth - 1) }}\n");
            body = call + &body;
        }
        body += &result.map_or(String::new(), |ty| self.value(ty, true, 2));
        let arrow = result.map_or(String::new(), |ty| format!("-> {} ", self.types.name(ty)));
        let (word, written) = (if is_proc { "proc" } else { "fn" }, written.join(", "));
        file.text += &format!("{word} {name}({written}) {arrow}{{\n{body}\n}}\n");
        let mut writes = std::mem::take(&mut self.body.writes);
        writes.retain(|name| name.starts_with('s'));
        self.functions.push(Function {
            name: format!("{prefix}{name}"),
            parameters,
            result,
            is_proc,
            writes,
        });
    }

    /// The timer `pulse`, and a timer for each type of key.
    fn timers(&mut self, file: &mut File) {
        self.begin(&file.globals, true, false);
        file.text += &format!("timer pulse\non timer pulse {{\n{}}}\n", self.code(2));
        for ty in std::collections::BTreeSet::from_iter(self.keys.clone()) {
            self.begin(&file.globals, true, false);
            let key = self.variable(ty, false, true);
            self.add(key.clone());
            let (volatile, body) = (self.pick(&["", "volatile "]), self.code(1));
            file.text += &format!("{volatile}timer each{ty}({})\n", self.types.name(ty));
            file.text += &match self.types.get(ty).0 == Kind::Tuple && self.chance(50) {
                true => format!(
                    "on timer each{ty}((left, right)) {{\nlet {} = (left, right)\n{body}}}\n",
                    key.text
                ),
                false => format!("on timer each{ty}({}) {{\n{body}}}\n", key.text),
            };
        }
    }

    /// A condition that changes nothing.
    fn condition(&mut self, visible: &[Variable]) -> String {
        let mut visible = visible.to_vec();
        visible.iter_mut().for_each(|it| it.is_changeable = false);
        self.begin(&visible, false, false);
        self.room = 0;
        self.value(BOOL, true, 2)
    }

    /// A message, one or two handlers for it, and some inputs.
    fn handler(&mut self, file: &mut File, inputs: &mut Vec<String>) {
        let name = format!("Go{}", inputs.len() / ROUNDS);
        let keys = self.keys.clone();
        let fields = [
            ("a", INT),
            ("j", self.pick(&keys)),
            ("k", self.pick(&keys)),
            ("x", self.any_type()),
        ];
        let mut visible = file.globals.clone();
        for (field, ty) in fields {
            let mut variable = self.variable(ty, false, field != "x");
            variable.text = format!("m.{field}");
            visible.push(variable);
        }
        let declared = fields.map(|(field, ty)| format!("{field}: {}", self.types.name(ty)));
        file.text += &format!("message {name} {{ {} }}\n", declared.join(", "));
        let guard = self
            .chance(15)
            .then(|| format!("when ({}) ", self.condition(&visible)));
        for guard in guard.into_iter().chain([String::new()]) {
            self.begin(&visible, true, true);
            let count = self.pick(&[2, 2, 2, 3, 3, 4, 6]);
            file.text += &format!("on {name}(m) {guard}{{\n{}}}\n", self.code(count));
        }
        for _ in 0..ROUNDS {
            let values = fields.map(|(field, ty)| match field {
                "x" => format!("x: lib.sample{ty}({})", self.below(20)),
                _ => format!("{field}: {}", self.pick(&self.types.domain(ty))),
            });
            inputs.push(format!(
                "send {name} {{ {} }} from \"ann\"",
                values.join(", ")
            ));
        }
    }

    fn lifetime(&mut self, file: &mut File) {
        let condition = self.condition(&file.globals);
        file.text += &format!("invariant \"it may hold\" {{ {condition} }}\n");
        self.begin(&file.globals, true, false);
        file.text += &format!("on start {{\n{}}}\n", self.code(1));
        file.text += "message Reset { n: int }\nmessage Refill { n: int }\n";
        file.text += "on Reset or Refill(m) {\nreset(m.n)\nlib.reset(m.n)\n}\n";
    }

    fn report(&mut self, file: &mut File) {
        self.begin(&file.globals, true, false);
        file.text += &format!("on end {{\n{}}}\n", self.code(2));
    }

    /// Shuffles the messages between `start` and `end`, and puts resets and pauses among them.
    fn interleave(&mut self, mut messages: Vec<String>) -> Vec<String> {
        let mut inputs = vec!["start".to_string()];
        while !messages.is_empty() {
            inputs.push(messages.swap_remove(self.below(messages.len())));
            if self.chance(10) {
                inputs.push("advance 1500ms".to_string());
            }
            if self.chance(70) {
                let name = self.pick(&["Reset", "Refill"]);
                inputs.push(format!(
                    "send {name} {{ n: {} }} from \"bob\"",
                    self.below(20)
                ));
            }
        }
        inputs.push("end".to_string());
        inputs
    }
}
