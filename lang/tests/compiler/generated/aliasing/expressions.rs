//! Places and values of a few types, from few variables and keys, so that they often overlap.

use crate::support::Random;

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Ty {
    Text,
    Texts,
    Item,
    Items,
    Table,
    Store,
    Maybe,
}

use Ty::*;

/// Some types are here twice, to be picked more often.
pub(super) const TYPES: [Ty; 9] = [Text, Texts, Texts, Item, Item, Items, Table, Store, Maybe];

impl Ty {
    /// The parts of a value: what leads to them, with `#` for a key, and their types.
    fn parts(self) -> &'static [(&'static str, Ty)] {
        match self {
            Text | Maybe => &[],
            Texts => &[("[#]", Text)],
            Item => &[(".name", Text), (".left", Texts), (".right", Texts)],
            Items | Table => &[("[#]", Item)],
            Store => &[
                (".table", Table),
                (".spare", Table),
                (".item", Item),
                (".queue", Items),
                (".last", Maybe),
            ],
        }
    }

    fn has(self, part: Ty) -> bool {
        self == part || self.parts().iter().any(|it| it.1.has(part))
    }
}

#[derive(Clone)]
pub(super) struct Variable {
    pub(super) name: String,
    pub(super) ty: Ty,
    pub(super) is_changeable: bool,
}

pub(super) struct Generator {
    pub(super) random: Random,
    pub(super) is_ordered: bool,
    pub(super) variables: Vec<Variable>,
    /// Numbers that are keys or indices.
    pub(super) keys: Vec<String>,
    /// The places that were named last, which the next ones tend to repeat.
    pub(super) recent: Vec<(String, Ty, bool)>,
    pub(super) names: usize,
    pub(super) loops: usize,
    pub(super) attempts: usize,
    /// How `return` goes on here; nothing where control must not leave.
    pub(super) exit: Option<&'static str>,
    pub(super) is_handler: bool,
}

impl Generator {
    pub(super) fn new(seed: u32, is_ordered: bool) -> Generator {
        Generator {
            random: Random::new(seed),
            is_ordered,
            variables: Vec::new(),
            keys: Vec::new(),
            recent: Vec::new(),
            names: 0,
            loops: 0,
            attempts: 0,
            exit: None,
            is_handler: false,
        }
    }

    pub(super) fn below(&mut self, bound: usize) -> usize {
        self.random.below(bound)
    }

    pub(super) fn pick<T: Clone>(&mut self, choices: &[T]) -> T {
        choices[self.below(choices.len())].clone()
    }

    pub(super) fn name(&mut self) -> String {
        self.names += 1;
        format!("v{}", self.names)
    }

    pub(super) fn key(&mut self) -> String {
        self.pick(&self.keys.clone())
    }

    pub(super) fn condition(&mut self) -> String {
        format!(
            "{} {} {}",
            self.key(),
            self.pick(&["==", "!=", "<="]),
            self.key()
        )
    }

    /// A variable or a part of one.
    pub(super) fn place(&mut self, ty: Ty, must_change: bool) -> String {
        let fits = |it: &&(String, Ty, bool)| it.1.has(ty) && (it.2 || !must_change);
        let recent: Vec<_> = self
            .recent
            .iter()
            .rev()
            .filter(fits)
            .take(3)
            .cloned()
            .collect();
        let variables = self.variables.iter();
        let all: Vec<_> = variables
            .map(|it| (it.name.clone(), it.ty, it.is_changeable))
            .collect();
        let all: Vec<_> = all.iter().filter(fits).cloned().collect();
        let repeats = !recent.is_empty() && self.below(3) > 0;
        let (mut text, mut at, is_changeable) = self.pick(if repeats { &recent } else { &all });
        while at != ty {
            let parts: Vec<_> = at.parts().iter().filter(|it| it.1.has(ty)).collect();
            let (step, part) = self.pick(&parts);
            self.recent.push((text.clone(), at, is_changeable));
            (text, at) = (text + &step.replace('#', &self.key()), *part);
        }
        self.recent.push((text.clone(), ty, is_changeable));
        text
    }

    pub(super) fn value(&mut self, ty: Ty, depth: usize) -> String {
        if depth == 0 || self.below(5) < 2 {
            return self.place(ty, false);
        }
        let forms: &[&str] = match (self.below(4), ty) {
            (0, _) => &[
                "(if ?c { ?= } else { ?= })",
                "(if ?c { ?s; ?= } else { ?= })",
                "either(?c, ?=, ?=)",
                "deeply(?=, 1)",
                "(?=, ?L).0",
                "some(?=).get_or(?=)",
                "(attempt { ?s; if ?c { fail ?= }; ?= } else { ?= })",
                "(attempt { ?s; assert ?c; ?= } else { ?= })",
            ],
            (_, Text) => &[
                "\"a literal of several words\"",
                "\"x\"",
                "(?T + ?T)",
                "(?L).get_or(?k, ?T)",
                "name_of(?I)",
            ],
            (_, Texts) => &[
                "[?T, \"b\", ?T]",
                "(?L + ?L)",
                "with(?L, ?T)",
                "(?I).left",
                "[% + \"'\" for % in ?l]",
                "(?L)[0..]",
            ],
            (_, Item) => &[
                "Item { name: ?T, left: ?L, right: ?L }",
                "Item { ..?I, name: ?T }",
                "Item { ..?I, right: ?L, count: 1 }",
                "mirrored(?I)",
                "(?M).get_or(?k, ?I)",
                "(?Q).get_or(?k, ?I)",
                "(?O).get_or(?I)",
                "!Q.remove(0)",
                "taken(!M, ?k)",
            ],
            (_, Items) => &[
                "[?I, ?I, ?I]",
                "(?M).values()",
                "with(?Q, ?I)",
                "(?Q).reversed()",
            ],
            (_, Table) => &["table(?I, ?I)", "(?S).spare"],
            (_, Store) => &[
                "Store { ..?S, item: ?I }",
                "Store { ..?S, table: ?M, last: ?O }",
                "exchanged(?S)",
            ],
            (_, Maybe) => &[
                "some(?I)",
                "(?M).get(?k)",
                "(?Q).last()",
                "!Q.pop()",
                "(?Q).find(% => %.count == 0)",
            ],
        };
        let form = self.pick(forms).replace('%', &self.name());
        self.fill(&form, ty, depth - 1)
    }

    /// Fills in a form. After `?` comes a letter for a value, and after `!` one for a place that may change; `=` stands for
    /// the type `own`. `?l` is a list of texts without statements, `?k` a key, `?c` a condition and `?s` a statement.
    pub(super) fn fill(&mut self, form: &str, own: Ty, depth: usize) -> String {
        let (mut text, mut letters) = (String::new(), form.chars());
        while let Some(letter) = letters.next() {
            let next = letters
                .clone()
                .next()
                .filter(|_| matches!(letter, '?' | '!'));
            let ty = match next {
                Some('T') => Some(Text),
                Some('L') => Some(Texts),
                Some('I') => Some(Item),
                Some('Q') => Some(Items),
                Some('M') => Some(Table),
                Some('S') => Some(Store),
                Some('O') => Some(Maybe),
                Some('=') => Some(own),
                _ => None,
            };
            text += &match (next, ty) {
                (_, Some(ty)) if letter == '!' => self.place(ty, true),
                (_, Some(ty)) => self.value(ty, depth),
                (Some('l'), _) => self.place(Texts, false),
                (Some('k'), _) => self.key(),
                (Some('c'), _) => self.condition(),
                (Some('s'), _) => self.change(depth),
                _ => {
                    text.push(letter);
                    continue;
                }
            };
            letters.next();
        }
        text
    }
}
