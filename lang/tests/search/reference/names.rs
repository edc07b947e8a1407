//! The declarations of a program, and what a name means where it is used. Modules are numbered as in [`Trees::files`].

use std::collections::BTreeMap;
use std::rc::Rc;

use pasc_lang::Trees;
use pasc_lang::tree::*;

use super::places::{Place, Root};
use super::process::Evaluator;
use super::value::{Shape, Value};

/// A declaration and the module that contains it.
pub(super) type InModule<'p, T> = (usize, &'p T);

/// What a local name stands for.
#[derive(Clone)]
pub(super) enum Local<'p> {
    Value(Value),
    /// A `var` parameter, or a `var` in a pattern.
    Alias(Place<'p>),
    Function(InModule<'p, Function>),
}

/// The lists are in the order in which handlers run: modules first, and each file from top to bottom.
#[derive(Default)]
pub(super) struct Declarations<'p> {
    pub(super) records: BTreeMap<&'p str, (InModule<'p, Fields>, Rc<Shape>)>,
    pub(super) enums: BTreeMap<&'p str, &'p Enum>,
    aliases: BTreeMap<&'p str, &'p str>,
    functions: BTreeMap<(usize, &'p str), &'p Function>,
    constants: BTreeMap<(usize, &'p str), &'p Variable>,
    pub(super) params: Vec<InModule<'p, Variable>>,
    pub(super) state: Vec<InModule<'p, Variable>>,
    pub(super) handlers: Vec<InModule<'p, Handler>>,
    pub(super) invariants: Vec<InModule<'p, Invariant>>,
}

impl<'p> Declarations<'p> {
    pub(super) fn new(trees: &'p Trees) -> Self {
        let mut files: Vec<_> = trees.files.iter().enumerate().collect();
        files.sort_by_key(|(_, file)| file.rank);
        let mut all = Declarations::default();
        for (module, file) in files {
            for item in &file.program.items {
                all.add(module, file.is_library, &item.kind);
            }
        }
        all
    }

    /// The name of a record or enum that may be written as an alias.
    pub(super) fn real<'n>(&self, name: &'n str) -> &'n str
    where
        'p: 'n,
    {
        self.aliases
            .get(name)
            .map_or(name, |other| self.real(other))
    }

    fn add(&mut self, module: usize, is_library: bool, item: &'p ItemKind) {
        match item {
            ItemKind::Record(it) | ItemKind::Message(it) => {
                let shape = Shape {
                    name: it.name.text.clone(),
                    fields: it.fields.iter().map(|it| it.name.text.clone()).collect(),
                    variant: None,
                    is_library,
                };
                let record = ((module, it), shape.into());
                self.records.insert(&it.name.text, record);
            }
            ItemKind::Enum(it) => _ = self.enums.insert(&it.name.text, it),
            ItemKind::Alias(it) => _ = self.aliases.insert(&it.name.text, &it.ty.name.text),
            ItemKind::Function(it) => _ = self.functions.insert((module, &it.name.text), it),
            ItemKind::Const(it) => _ = self.constants.insert((module, &it.name.text), it),
            ItemKind::Param(it) => self.params.push((module, it)),
            ItemKind::State(all) => self.state.extend(all.iter().map(|it| (module, it))),
            ItemKind::Handler(it) => self.handlers.push((module, it)),
            ItemKind::Invariant(it) => self.invariants.push((module, it)),
            ItemKind::Use(_)
            | ItemKind::Timer(_)
            | ItemKind::Drop(_)
            | ItemKind::Test(_)
            | ItemKind::Setup(_)
            | ItemKind::Migration(_)
            | ItemKind::Mailbox(_) => {}
            ItemKind::Error => panic!("the tree has an error"),
        }
    }
}

/// What a name of a value refers to.
pub(super) enum Meaning<'p> {
    Place(Place<'p>),
    Constant(InModule<'p, Variable>),
    Param(usize),
}

impl<'p> Evaluator<'p> {
    pub(super) fn local(&self, name: &str) -> Option<(usize, &Local<'p>)> {
        let mut visible = self.locals.iter().enumerate().skip(self.frame).rev();
        visible.find_map(|(at, local)| (local.0 == name).then_some((at, &local.1)))
    }

    pub(super) fn constant(&self, module: usize, name: &'p str) -> Option<Meaning<'p>> {
        let constant = self.declared.constants.get(&(module, name))?;
        Some(Meaning::Constant((module, constant)))
    }

    /// A constant, state variable or parameter of a module.
    fn member(&self, module: usize, name: &'p str) -> Option<Meaning<'p>> {
        let is_it = |it: &InModule<Variable>| it.0 == module && it.1.name.text == name;
        let state = self.declared.state.iter().position(is_it);
        let state = state.map(|at| Meaning::Place(Place::new(Root::State(at))));
        let param = || self.declared.params.iter().position(is_it);
        (state.or_else(|| self.constant(module, name))).or_else(|| param().map(Meaning::Param))
    }

    /// What a name without a prefix means.
    fn unqualified(&self, name: &'p str) -> Option<Meaning<'p>> {
        match self.local(name) {
            Some((_, Local::Alias(place))) => Some(Meaning::Place(place.clone())),
            Some((at, _)) => Some(Meaning::Place(Place::new(Root::Local(at)))),
            None => self.member(self.module, name),
        }
    }

    /// The module that the expression before a dot names, unless a variable hides it.
    pub(super) fn module_named(&self, base: &'p Expr) -> Option<usize> {
        let ExprKind::Name(name) = &base.kind else {
            return None;
        };
        let mut files = self.trees.files.iter();
        let module = files.position(|file| file.prefix.as_ref() == Some(name))?;
        let is_own_variable = module == self.module && self.member(module, name).is_some();
        (self.local(name).is_none() && !is_own_variable).then_some(module)
    }

    /// What `name` or `module.name` means, if the expression is one of them.
    pub(super) fn meaning(&self, expr: &'p Expr) -> Option<Meaning<'p>> {
        match &expr.kind {
            ExprKind::Name(name) => self.unqualified(name),
            ExprKind::Field(base, name) => {
                let module = self.module_named(base)?;
                let member = self.member(module, &name.text)?;
                // A field of the program's own variable comes before most constants of standard modules.
                let file = &self.trees.files[module];
                let gives_way = file.is_library
                    && !pasc_stdlib::prevails(file.prefix.as_deref().unwrap(), &name.text)
                    && self.meaning(base).is_some();
                (!gives_way).then_some(member)
            }
            _ => None,
        }
    }

    pub(super) fn function_of(
        &self,
        module: usize,
        name: &'p str,
    ) -> Option<InModule<'p, Function>> {
        Some((module, self.declared.functions.get(&(module, name))?))
    }

    /// The function `name`, or `base.name`.
    pub(super) fn function(
        &self,
        base: Option<&'p Expr>,
        name: &'p str,
    ) -> Option<InModule<'p, Function>> {
        if let Some(base) = base {
            return self.function_of(self.module_named(base)?, name);
        }
        if let Some((_, Local::Function(passed))) = self.local(name) {
            return Some(*passed);
        }
        self.function_of(self.module, name)
    }
}
