//! Reads `forms.txt`, chooses among its rows and fills their holes. That file explains the notation.

use std::rc::Rc;
use std::sync::LazyLock;

use super::generator::{Access, Generator, Variable};
use super::types::{Kind, Ty, Types};

pub(super) struct Form {
    number: usize,
    weight: usize,
    subjects: Vec<&'static str>,
    result: &'static str,
    text: &'static str,
    needs_effects: bool,
    needs_sender: bool,
    has_blocks: bool,
}

pub(super) static FORMS: LazyLock<Vec<Form>> = LazyLock::new(|| {
    let lines = include_str!("forms.txt").lines();
    let rows = lines.filter(|line| !line.is_empty() && !line.starts_with("//"));
    let forms = rows.enumerate().map(|(number, mut text)| {
        let [weight, subjects, result] = [(); 3].map(|()| {
            let (column, rest) = text.split_once(' ').unwrap();
            text = rest.trim_start();
            column
        });
        let has = |words: &[&str]| words.iter().any(|word| text.contains(word));
        let effects = [
            "send ",
            "broadcast ",
            "set ",
            "cancel ",
            "random",
            "now",
            "self",
            "show",
        ];
        Form {
            number,
            weight: weight.parse().unwrap(),
            subjects: subjects.split(',').collect(),
            result,
            text,
            needs_effects: has(&effects),
            needs_sender: has(&["reply ", "sender"]),
            has_blocks: has(&["~b", "~l", "~a"]),
        }
    });
    forms.collect()
});

/// The rows that give some result, each with the subjects for which it does.
pub(super) type Candidates = Rc<[(&'static Form, Vec<Ty>)]>;

/// A row that is being filled.
struct Filling {
    subject: Ty,
    /// The type X.
    other: Ty,
    holes: Vec<String>,
    /// New names that are not visible yet.
    declared: Vec<Variable>,
    /// The path of the last place that is changed, and whether a `var` pattern refers to it from the next block on.
    changed: String,
    is_matched: bool,
}

impl Generator {
    fn is_subject(&self, form: &Form, ty: Ty) -> bool {
        use Kind::*;
        let kind = self.types.get(ty).0;
        form.subjects.iter().any(|subject| match *subject {
            "-" | "any" => true,
            "ord" => self.types.is_ordered(ty),
            "ord_list" => kind == List && self.types.is_ordered(ty),
            "int" => kind == Int,
            "text" => kind == Text,
            "num" => matches!(kind, Int | Float | Duration | Decimal),
            "number" => matches!(kind, Int | Float | Decimal),
            "string" => matches!(kind, Text | Bytes),
            "list" => kind == List,
            "set" => matches!(kind, Set | OrderedSet),
            "map" => matches!(kind, Map | OrderedMap),
            "sorted" => matches!(kind, OrderedSet | OrderedMap),
            "sorted_set" => kind == OrderedSet,
            "sorted_map" => kind == OrderedMap,
            "option" => kind == Option,
            "tuple" => kind == Tuple,
            "record" => kind == Record,
            "enum" => kind == Enum,
            other => panic!("`{other}` is not a subject"),
        })
    }

    fn type_of(&mut self, letter: char, subject: Ty, other: Ty) -> Ty {
        let (_, key, value) = self.types.get(subject);
        match letter {
            'C' | '_' => subject,
            'K' | 'k' => key,
            'V' | 'v' => value,
            'X' => other,
            'O' => self.types.intern(Kind::Option, key, value),
            'L' => self.types.intern(Kind::List, key, key),
            'M' => self.types.intern(Kind::List, key, value),
            _ => Types::scalar(letter).unwrap_or_else(|| panic!("`{letter}` is not a type")),
        }
    }

    /// The rows with this word as their result and the subject `ty`; or, for `value`, those whose result has the type `ty`.
    fn candidates(&mut self, what: &'static str, ty: Ty) -> Candidates {
        if let Some(known) = self.candidates.get(&(what, ty)) {
            return known.clone();
        }
        let mut found = Vec::new();
        for form in FORMS.iter() {
            let mut subjects = vec![ty];
            if what == "value" && form.result.len() == 1 {
                let letter = form.result.chars().next().unwrap();
                subjects.extend(self.pool.iter().filter(|it| **it != ty));
                subjects.retain(|it| self.is_subject(form, *it));
                subjects.retain(|it| self.type_of(letter, *it, ty) == ty);
            } else {
                subjects.retain(|it| form.result == what && self.is_subject(form, *it));
            }
            if !subjects.is_empty() {
                found.push((form, subjects));
            }
        }
        let found = Candidates::from(found);
        self.candidates.insert((what, ty), found.clone());
        found
    }

    /// Fills a random row, if the first few tries find one that is possible here.
    pub(super) fn form(&mut self, what: &'static str, ty: Ty, depth: usize) -> Option<String> {
        let candidates = self.candidates(what, ty);
        let weights = candidates.iter().map(|(form, _)| {
            let is_possible = (self.body.has_effects || !form.needs_effects)
                && (self.body.has_sender || !form.needs_sender)
                && (self.nesting < 3 && self.room > 0 || !form.has_blocks);
            form.weight * self.body.emphasis[form.number] * usize::from(is_possible)
        });
        let weights: Vec<usize> = weights.collect();
        (0..4).find_map(|_| {
            let (form, subjects) = &candidates[self.weighted(&weights)?];
            let recent = Some(self.any_type()).filter(|it| subjects.contains(it));
            let subject = recent.unwrap_or_else(|| self.pick(subjects));
            let other = if form.result == "X" {
                ty
            } else {
                self.any_type()
            };
            let (scope, text) = (self.scope(), self.fill(form.text, subject, other, depth));
            if text.is_none() || !matches!(what, "do" | "for" | "change" | "rekey") {
                self.leave(scope);
            }
            text
        })
    }

    pub(super) fn fill(
        &mut self,
        row: &str,
        subject: Ty,
        other: Ty,
        depth: usize,
    ) -> Option<String> {
        let mut filling = Filling {
            subject,
            other,
            holes: Vec::new(),
            declared: Vec::new(),
            changed: String::new(),
            is_matched: false,
        };
        let (mut text, mut scopes) = (String::new(), Vec::new());
        let mut characters = row.chars().peekable();
        while let Some(sign) = characters.next() {
            let is_hole = |next: &char| match sign {
                '?' => next.is_ascii_digit(),
                '\\' => "C_kv\"".contains(*next),
                '<' | '>' => *next == 'x',
                _ => "$%&!#/+*^@=:~".contains(sign) && (next.is_ascii_alphabetic() || *next == '_'),
            };
            if let Some(letter) = characters.next_if(is_hole) {
                // The guard of an arm must not change what its pattern has matched either.
                let count = self.matched.len();
                self.matched
                    .extend(filling.is_matched.then(|| filling.changed.clone()));
                let is_guard = filling.is_matched;
                text += &self.hole(sign, letter, &mut filling, depth)?;
                if is_guard {
                    self.matched.truncate(count);
                }
                continue;
            }
            text.push(if sign == ';' { '\n' } else { sign });
            match sign {
                '{' => scopes.push(self.scope()),
                '}' => self.leave(scopes.pop().unwrap()),
                '|' => text.clear(),
                _ => {}
            }
            // The pattern of `let … else` is not visible in the block after `else`.
            if ";|".contains(sign) || sign == '{' && !text.ends_with("else {") {
                self.declare(&mut filling);
            }
        }
        self.declare(&mut filling);
        Some(text)
    }

    fn declare(&mut self, filling: &mut Filling) {
        if std::mem::take(&mut filling.is_matched) {
            self.matched.push(filling.changed.clone());
        }
        for variable in filling.declared.drain(..) {
            self.add(variable);
        }
    }

    fn hole(
        &mut self,
        sign: char,
        letter: char,
        row: &mut Filling,
        depth: usize,
    ) -> Option<String> {
        let inner = depth.saturating_sub(1);
        let ty = match (sign, letter) {
            ('?', _) => return Some(row.holes[letter as usize - '0' as usize].clone()),
            ('~', _) => return Some(self.statements(letter)),
            (':', '_') => {
                row.is_matched = true;
                return Some(String::new());
            }
            ('<', _) => return Some(self.exit()),
            ('\\', '"') => return Some(self.printable()),
            ('>', _) => row.subject,
            _ => self.type_of(letter, row.subject, row.other),
        };
        let text = match sign {
            '\\' if letter == 'C' => return Some(self.types.name(ty)),
            '\\' => return Some(ty.to_string()),
            '$' | '%' => self.value(ty, sign == '%', inner),
            '#' => {
                // A key that is written twice in one row is seldom the same.
                let key = self.key(ty, inner);
                match row.holes.contains(&key) && self.chance(80) {
                    true => self.pick(&self.types.domain(ty)),
                    false => key,
                }
            }
            '&' if row.changed.is_empty() => self.place(ty, Access::Read, inner)?.text,
            '&' => self.other_place(ty, Access::Read, inner)?,
            '/' => self.place(ty, Access::ChangeKey, inner)?.text,
            '!' => {
                let place = self.place(ty, Access::Change, inner)?;
                row.changed = place.path;
                place.text
            }
            '>' => {
                let (scope, ty) = (self.variables.len(), self.collection_type());
                let head = self.form("for", ty, inner)?;
                row.declared.extend(self.hide_since(scope));
                head
            }
            '=' | ':' => {
                row.is_matched = sign == ':';
                self.pattern(ty, sign == ':', 0, &mut row.declared)
            }
            _ => {
                let variable = self.variable(ty, "*@".contains(sign), "^@".contains(sign));
                row.declared
                    .extend((letter != '_').then(|| variable.clone()));
                variable.text
            }
        };
        row.holes.push(text.clone());
        Some(text)
    }
}
