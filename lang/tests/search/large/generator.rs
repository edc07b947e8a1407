//! Chooses places, values, keys, patterns and statements that have the right types.
//!
//! Most choices prefer what the code has just used, so that the same few values are read, moved and changed in every order.

use std::collections::{BTreeMap, BTreeSet};

use pasc_vm::seeded::SplitMix64;

use super::forms::Candidates;
use super::types::{BOOL, INT, Kind, Part, TEXT, Ty, Types};

/// A variable, or a part of one.
#[derive(Clone)]
pub(super) struct Variable {
    pub(super) text: String,
    /// The text without the indices.
    pub(super) path: String,
    pub(super) ty: Ty,
    pub(super) is_changeable: bool,
    /// Whether it holds a value of its type's domain.
    pub(super) is_key: bool,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Access {
    Read,
    Change,
    ReadKey,
    ChangeKey,
}

/// What a body has most of.
#[derive(Clone, Copy, PartialEq, Eq, Default)]
pub(super) enum Theme {
    /// Values that are read, moved and changed.
    #[default]
    Values,
    /// Side effects in the middle of an expression.
    Effects,
    /// Arithmetic and branches, for the optimiser.
    Numbers,
}

/// What the code that is being generated may do.
#[derive(Default)]
pub(super) struct Body {
    pub(super) has_effects: bool,
    pub(super) has_sender: bool,
    /// The statements that can leave from here.
    pub(super) exits: Vec<String>,
    /// A factor for the weight of each row. With only some rows in each body, rare rows meet each other more often.
    pub(super) emphasis: Vec<usize>,
    pub(super) theme: Theme,
    /// The variables that it changes.
    pub(super) writes: BTreeSet<String>,
}

#[derive(Clone)]
pub(super) struct Function {
    pub(super) name: String,
    /// Holes for its arguments, and their types.
    pub(super) parameters: Vec<(char, Ty)>,
    pub(super) result: Option<Ty>,
    pub(super) is_proc: bool,
    pub(super) writes: BTreeSet<String>,
}

pub(super) struct Generator {
    pub(super) random: SplitMix64,
    pub(super) types: Types,
    /// The types that the program works with, and those that are keys.
    pub(super) pool: Vec<Ty>,
    pub(super) keys: Vec<Ty>,
    pub(super) candidates: BTreeMap<(&'static str, Ty), Candidates>,
    pub(super) functions: Vec<Function>,
    pub(super) body: Body,
    pub(super) variables: Vec<Variable>,
    /// The places that were used, the latest last.
    pub(super) recent: Vec<Variable>,
    /// The paths that `var` patterns refer to, which nothing else may change.
    pub(super) matched: Vec<String>,
    /// How many more statements the body may have before it stops nesting.
    pub(super) room: usize,
    pub(super) nesting: usize,
    pub(super) names: usize,
    /// Whether code may replace what a `var` pattern refers to. The checker has to refuse that, or it has to be harmless.
    pub(super) is_daring: bool,
}

/// The lengths of `variables` and `matched`.
pub(super) type Scope = [usize; 2];

impl Generator {
    pub(super) fn below(&mut self, bound: usize) -> usize {
        self.random.below(bound as u64) as usize
    }

    pub(super) fn chance(&mut self, percent: usize) -> bool {
        self.below(100) < percent
    }

    pub(super) fn pick<T: Clone>(&mut self, items: &[T]) -> T {
        items[self.below(items.len())].clone()
    }

    /// An index, with a probability in proportion to its weight.
    pub(super) fn weighted(&mut self, weights: &[usize]) -> Option<usize> {
        let (drawn, mut sum) = (self.below(weights.iter().sum()), 0);
        weights.iter().position(|weight| {
            sum += weight;
            drawn < sum
        })
    }

    pub(super) fn scope(&self) -> Scope {
        [self.variables.len(), self.matched.len()]
    }

    /// Forgets the variables of a scope, and the places that mention them.
    pub(super) fn leave(&mut self, [variables, matched]: Scope) {
        self.hide_since(variables);
        self.matched.truncate(matched);
    }

    pub(super) fn hide_since(&mut self, count: usize) -> Vec<Variable> {
        let hidden = self.variables.split_off(count);
        let is_visible = |place: &Variable| !hidden.iter().any(|it| place.text.contains(&it.text));
        self.recent.retain(is_visible);
        hidden
    }

    pub(super) fn variable(&mut self, ty: Ty, is_changeable: bool, is_key: bool) -> Variable {
        self.names += 1;
        // The last letter keeps one name from being a part of another.
        let text = format!("v{}{}", self.names, if is_key { 'k' } else { 'x' });
        Variable {
            path: text.clone(),
            text,
            ty,
            is_changeable,
            is_key,
        }
    }

    pub(super) fn add(&mut self, variable: Variable) {
        self.recent.push(variable.clone());
        self.variables.push(variable);
    }

    /// One of the latest places or keys. Values with memory of their own are far more likely than numbers.
    fn recent_place(&mut self, is_key: bool) -> Option<Variable> {
        let places = self.recent.iter().rev().filter(|it| it.is_key == is_key);
        let places: Vec<Variable> = places.take(8).cloned().collect();
        let weights = places
            .iter()
            .zip([8, 6, 5, 4, 3, 2, 2, 2])
            .map(|(it, weight)| {
                let is_wanted = if is_key {
                    it.is_changeable
                } else {
                    self.types.has_memory(it.ty)
                };
                weight * if is_wanted { 10 } else { 1 }
            });
        let at = self.weighted(&weights.collect::<Vec<_>>())?;
        Some(places[at].clone())
    }

    /// Mostly the type of a recent place, or of a part of it.
    pub(super) fn any_type(&mut self) -> Ty {
        if self.body.theme == Theme::Numbers && self.chance(70) {
            return INT;
        }
        let Some(mut ty) = self
            .recent_place(false)
            .filter(|_| self.chance(90))
            .map(|it| it.ty)
        else {
            return self.pick(&self.pool.clone());
        };
        while self.chance(35) && !self.types.parts(ty).is_empty() {
            let part = self.pick(&self.types.parts(ty)).1;
            if self.types.has_memory(part) || self.chance(20) {
                ty = part;
            }
        }
        ty
    }

    pub(super) fn collection_type(&mut self) -> Ty {
        use Kind::*;
        let found = (0..6).find_map(|_| {
            let ty = self.any_type();
            matches!(
                self.types.get(ty).0,
                List | Set | OrderedSet | Map | OrderedMap
            )
            .then_some(ty)
        });
        found.unwrap_or(INT)
    }

    fn may_change(&mut self, path: &str) -> bool {
        let overlaps = |it: &String| it.starts_with(path) || path.starts_with(it.as_str());
        !self.matched.iter().any(overlaps) || self.dares()
    }

    fn dares(&mut self) -> bool {
        self.is_daring && self.chance(25)
    }

    /// A place to read, which is seldom the one that was used last: `a = a` tests little.
    pub(super) fn other_place(&mut self, ty: Ty, access: Access, depth: usize) -> Option<String> {
        let last = self
            .recent
            .iter()
            .rev()
            .find(|it| it.ty == ty)
            .map(|it| it.text.clone());
        for _ in 0..3 {
            let place = self.place(ty, access, depth)?.text;
            if Some(&place) != last.as_ref() || self.chance(15) {
                return Some(place);
            }
        }
        None
    }

    pub(super) fn place(&mut self, ty: Ty, access: Access, depth: usize) -> Option<Variable> {
        let changes = matches!(access, Access::Change | Access::ChangeKey);
        let mixes_keys = self.chance(5);
        let is_start = |it: &Variable| {
            let suits = match access {
                Access::Read => !it.is_key || mixes_keys || self.types.is_scalar(ty),
                Access::Change => !it.is_key || mixes_keys,
                Access::ReadKey | Access::ChangeKey => it.is_key,
            };
            suits && (it.is_changeable || !changes) && self.types.contains(it.ty, ty)
        };
        let recent = self.recent.iter().rev().filter(|it| is_start(it));
        let all = self.variables.iter().filter(|it| is_start(it));
        let starts = recent.zip([12, 8, 6, 4, 3]).chain(all.map(|it| (it, 2)));
        let (starts, weights): (Vec<_>, Vec<_>) = starts.map(|(it, w)| (it.clone(), w)).unzip();
        let mut place = starts[self.weighted(&weights)?].clone();
        while place.ty != ty {
            self.recent.push(place.clone());
            let mut parts = self.types.parts(place.ty);
            parts.retain(|part| self.types.contains(part.1, ty));
            let (part, part_type) = parts.swap_remove(self.below(parts.len()));
            let (text, path) = match part {
                Part::Field(name) => (format!(".{name}"), format!(".{name}")),
                Part::Index(_) if place.is_key => return None,
                Part::Index(key) => (format!("[{}]", self.key(key, depth)), "[]".to_string()),
            };
            (place.text, place.path) = (place.text + &text, place.path + &path);
            place.ty = part_type;
        }
        if changes {
            self.may_change(&place.path).then_some(())?;
            let root = place
                .path
                .trim_start_matches("lib.")
                .split(['.', '['])
                .next();
            self.body.writes.extend(root.map(str::to_string));
        }
        self.recent.push(place.clone());
        // An index with side effects may be valid only here.
        self.recent.retain(|it| !it.text.contains(['\n', '(']));
        Some(place)
    }

    pub(super) fn key(&mut self, ty: Ty, depth: usize) -> String {
        let chosen = match self.below(100) {
            0..45 if depth > 0 && self.body.theme == Theme::Effects => self.form("key", ty, depth),
            0..62 => self.place(ty, Access::ReadKey, 0).map(|it| it.text),
            62..82 if depth > 0 => self.form("key", ty, depth),
            _ => None,
        };
        chosen.unwrap_or_else(|| self.pick(&self.types.domain(ty)))
    }

    /// With `has_context`, the value may be a literal that takes its type from there.
    pub(super) fn value(&mut self, ty: Ty, has_context: bool, depth: usize) -> String {
        let is_simple = depth == 0 || self.chance(if ty == BOOL { 10 } else { 45 });
        let chosen = match self.below(100) {
            0..25 if depth > 0 && self.body.theme == Theme::Effects => {
                self.form("effect", ty, depth)
            }
            0..15 => None,
            15..55 if ty == BOOL => None,
            _ if is_simple && self.chance(60) => self.other_place(ty, Access::Read, depth),
            _ if is_simple => self.place(ty, Access::Read, depth).map(|it| it.text),
            15..30 | 55..58 => self.call(Some(ty), depth),
            _ => self.form("value", ty, depth),
        };
        chosen.unwrap_or_else(|| self.literal(ty, has_context, depth))
    }

    pub(super) fn literal(&mut self, ty: Ty, has_context: bool, depth: usize) -> String {
        use Kind::*;
        let kind = self.types.get(ty).0;
        if !self.types.is_scalar(ty) && self.chance(if depth == 0 { 80 } else { 20 }) {
            return format!("lib.sample{ty}({})", self.below(20));
        }
        let rare = [
            "9223372036854775807",
            "(-9223372036854775808)",
            "0x7fff_ffff",
            "b'G'",
        ];
        let rows: &[&str] = match kind {
            Int if self.chance(3) => &rare,
            Int => &["0", "1", "2", "3", "7", "(-1)", "(-40)", "1_000", "70000"],
            Text => &[
                "#t",
                "\"\"",
                "\"12\"",
                "\" 1e3\"",
                "\"a text that is longer than two words é\"",
            ],
            Bytes => &["#y", "b\"\"", "b\"-7\"", "b\"more than eight bytes\""],
            Float if has_context && self.chance(30) => &["2", "(-7)", "(1 / 4 + 1)"],
            Float => &["#f", "0.0", "(-0.0)", "(-1.25)", "1e300"],
            Decimal => &[
                "#m",
                "'0",
                "'19.99",
                "'(-0.005)",
                "'2.5e-17",
                "'(1 / 3 + 0.1 * 7)",
                "'123_456_789.987654321",
            ],
            Duration => &["#d", "(-5us)", "2h", "1h30m", "1.5s"],
            Address if has_context => &["\"r\""],
            Address => &["#a"],
            // A constant condition leaves code that never runs.
            Bool if self.chance(10) => &["#b"],
            Bool => return self.comparison(),
            List => &["[$V, $V, $V]", "[$V, $V, $V]", "[$V]", "'[]"],
            Set => &["({#K, #K})", "({$K})", "'{}"],
            OrderedSet => &["'{#K, #K, %K}", "'{}"],
            Map => &["({#K: $V, #K: $V})", "'{}"],
            OrderedMap => &["'{#K: %V, #K: %V}", "'{}"],
            Option => &["some($V)", "some($V)", "'none"],
            Tuple => &["($K, $V)"],
            Pair => &["(Pair { first: $K, second: $V })"],
            Narrow => &[
                "(\\C { first: %K, second: %V })",
                "(\\C { second: %V, first: %K })",
            ],
            Record => &[
                "(\\C { a: %V, b: %K, c: %V })",
                "(\\C { n: %i, c: %V, b: %K, a: %V })",
            ],
            Enum => &["\\C.A", "\\C.B(%V)", "\\C.C(%K, %V)"],
        };
        let row = self.pick(rows);
        // A row that begins with an apostrophe needs a context.
        let row = match row.strip_prefix('\'') {
            Some(row) if has_context => format!("({row})"),
            Some(row) => format!("lib.as\\_({row})"),
            None => row.to_string(),
        };
        self.fill(&row, ty, ty, depth).unwrap()
    }

    /// A condition that depends on the input, if a key does.
    fn comparison(&mut self) -> String {
        let ty = self.pick(&[INT, INT, self.keys[1]]);
        let mut keys = self.variables.clone();
        keys.retain(|it| it.is_key && it.ty == ty && !it.text.contains('c'));
        let constant = self.pick(&self.types.domain(ty));
        let key = if keys.is_empty() {
            constant.clone()
        } else {
            self.pick(&keys).text
        };
        format!(
            "({key} {} {constant})",
            self.pick(&["!=", "!=", "==", "<=", ">="])
        )
    }

    /// Something that can stand between the braces of a text.
    pub(super) fn printable(&mut self) -> String {
        let ty = self.pick(&[INT, BOOL, TEXT, TEXT, 4, 5, 6, 7]);
        let place = self.place(ty, Access::Read, 0).map(|it| it.text);
        let place = place.filter(|text| !text.contains(['"', '{']));
        place.unwrap_or("1 + 2".to_string())
    }

    /// A call of one of the program's functions, with this result if one is given.
    pub(super) fn call(&mut self, result: Option<Ty>, depth: usize) -> Option<String> {
        let (mut functions, dares) = (self.functions.clone(), self.dares());
        functions.retain(|function| {
            let is_matched = |name: &String| self.matched.iter().any(|it| it.contains(name));
            (result.is_none() || function.result == result)
                && (self.body.has_effects || !function.is_proc)
                && (dares || !function.writes.iter().any(is_matched))
        });
        let function = (!functions.is_empty()).then(|| self.pick(&functions))?;
        let mut arguments = Vec::new();
        for (hole, ty) in function.parameters {
            let argument = self.fill(&format!("{hole}C"), ty, ty, depth)?;
            // A function cannot get a place in a variable that it changes itself.
            let root = argument.trim_start_matches("lib.");
            if "!/".contains(hole) && function.writes.iter().any(|it| root.starts_with(it)) {
                return None;
            }
            arguments.push(argument);
        }
        self.body.writes.extend(function.writes);
        let call = format!("{}({})", function.name, arguments.join(", "));
        Some(match (result, function.result) {
            (None, Some(ty)) => {
                let variable = self.variable(ty, false, false);
                self.add(variable.clone());
                format!("let {} = {call}", variable.text)
            }
            _ => call,
        })
    }

    /// At `level` 0, the pattern of an option or enum does not match every value.
    pub(super) fn pattern(
        &mut self,
        ty: Ty,
        has_var: bool,
        level: usize,
        declared: &mut Vec<Variable>,
    ) -> String {
        use Kind::*;
        let (kind, key, value) = self.types.get(ty);
        let (goes_on, choice) = (level == 0 || self.chance(25), self.below(8));
        let mut part = |ty| self.pattern(ty, has_var, level + 1, declared);
        match kind {
            Option if goes_on && choice == 0 => "none".to_string(),
            Option if goes_on => format!("some({})", part(value)),
            Enum if goes_on && choice == 0 => format!("Enum{ty}.A"),
            Enum if goes_on && choice < 4 => format!("Enum{ty}.B({})", part(value)),
            Enum | Tuple | Pair | Narrow | Record if goes_on => {
                let (key, value) = (part(key), part(value));
                self.types.compound(ty, &key, &value)
            }
            Int | Bool | Text | Bytes | Duration if goes_on && choice < 3 => {
                self.pick(&self.types.domain(ty))
            }
            Int if goes_on && choice == 3 => self
                .pick(&["0..2", "1..=40", "..1", "lib.two..", "-40..=-1"])
                .to_string(),
            Float | Decimal if goes_on && choice < 2 => {
                self.pick(&["0..0.5", "0.19..", "..=0.5"]).to_string()
            }
            Duration if goes_on && choice == 3 => "1ms..=1500ms".to_string(),
            Text if goes_on && choice == 3 => "\"a\"..\"k\"".to_string(),
            _ if choice == 7 => "_".to_string(),
            _ => {
                let is_var = has_var && level > 0 && choice < 6;
                declared.push(self.variable(ty, is_var, false));
                let name = &declared.last().unwrap().text;
                format!("{}{name}", if is_var { "var " } else { "" })
            }
        }
    }

    pub(super) fn exit(&mut self) -> String {
        let exits = self.body.exits.clone();
        // The innermost exits are the last ones.
        exits[self.below(exits.len()).max(self.below(exits.len()))].clone()
    }

    pub(super) fn statement(&mut self) -> String {
        self.room = self.room.saturating_sub(1);
        let depth = match self.body.theme {
            Theme::Values => self.pick(&[1, 1, 2, 2, 3]),
            _ if self.nesting > 1 => 2,
            _ => 3,
        };
        let statement = match self.below(100) {
            0..8 => self.call(None, depth),
            8..18 => self.change(true, depth),
            18..35 => self.change(false, depth),
            _ => None,
        };
        let ty = self.any_type();
        statement
            .or_else(|| self.form("do", ty, depth))
            .unwrap_or_default()
            + "\n"
    }

    /// A simple statement that changes a recent key or place.
    fn change(&mut self, is_key: bool, depth: usize) -> Option<String> {
        let mut place = self.recent_place(is_key)?;
        self.recent.push(place.clone());
        let parts = self.types.parts(place.ty);
        if is_key && matches!(parts.first(), Some((Part::Field(_), _))) && self.chance(60) {
            place.ty = self.pick(&parts).1;
        }
        self.form(if is_key { "rekey" } else { "change" }, place.ty, depth)
    }

    /// The statements for a hole with `~`.
    pub(super) fn statements(&mut self, hole: char) -> String {
        self.nesting += 1;
        let is_key = hole == 's' && self.chance(50);
        let text = match hole {
            's' if self.room == 0 || self.chance(30) => String::new(),
            's' if self.chance(50) => {
                // The rest of the row may change any place, so no `var` pattern can stay in scope.
                let (scope, text) = (self.scope(), self.statement());
                match self.matched.len() > scope[1] {
                    true => {
                        self.leave(scope);
                        format!("if true {{\n{text}}}")
                    }
                    false => text,
                }
            }
            's' | 'c' => self.change(is_key, 1).unwrap_or_default(),
            _ => self.block(hole),
        };
        self.nesting -= 1;
        text
    }

    fn block(&mut self, hole: char) -> String {
        let (first, outer) = (self.variables.len(), self.body.exits.len());
        let exits: &[&str] = match hole {
            'l' => &["break", "continue"],
            'a' => &["fail"],
            _ => &[],
        };
        self.body
            .exits
            .extend(exits.iter().map(|it| it.to_string()));
        let mut text = "\n".to_string();
        for _ in 0..=self.below(3) {
            text += &self.statement();
        }
        text += &self.observations(first);
        if hole != 'b' && self.chance(40) {
            text += &self.fill("if $b { <x };", INT, INT, 2).unwrap();
        }
        self.body.exits.truncate(outer);
        text
    }

    /// Sends some local variables, mostly those from `first` on, so that they are still needed and a wrong one shows.
    pub(super) fn observations(&mut self, first: usize) -> String {
        let mut text = String::new();
        for (at, it) in self.variables.clone().into_iter().enumerate() {
            let percent = if at < first { 6 } else { 55 };
            if self.body.has_effects && it.text.starts_with('v') && self.chance(percent) {
                text += &format!("send \"out\", Show{} {{ value: {} }}\n", it.ty, it.text);
            }
        }
        text
    }
}
