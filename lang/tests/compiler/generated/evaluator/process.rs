//! The state of a process, and how it handles an input.

use std::collections::BTreeMap;

use pasc_lang::ast::{self, *};
pub(crate) use pasc_vm::error::ErrorCode as Error;

use crate::generated::data::values::{Event, Output, V};

/// How much one input may take; what takes more is no case.
const BUDGET: usize = 20_000;

/// Why something did not come to its end.
#[derive(Debug)]
pub(crate) enum Flow {
    Error(Error),
    Return(Option<V>),
    Break,
    Continue,
    Fail(Option<V>),
    /// The case takes too long, or its values grow too large.
    TooLarge,
}

pub(crate) type Result<T> = std::result::Result<T, Flow>;

/// A timer that is set.
#[derive(Clone, Debug)]
pub(super) struct Waiting {
    pub(super) name: String,
    pub(super) key: Option<V>,
    pub(super) deadline: i64,
    pub(super) generation: u64,
}

/// What an input may change.
#[derive(Clone, Debug, Default)]
pub(crate) struct World {
    pub(crate) state: Vec<(String, V)>,
    pub(super) waiting: Vec<Waiting>,
    pub(super) generation: u64,
}

/// A function, and the module that declares it.
pub(super) type Declared<'p> = (String, &'p Function);

/// A process.
pub(crate) struct Evaluator<'p> {
    pub(super) program: &'p Program,
    pub(super) functions: BTreeMap<String, Declared<'p>>,
    /// The functions that were given to the one that runs.
    pub(super) passed: BTreeMap<String, Declared<'p>>,
    /// Parameters and constants; those of modules with the module's name.
    pub(super) fixed: BTreeMap<String, V>,
    pub(crate) world: World,
    pub(super) outputs: Vec<Output>,
    pub(crate) scopes: Vec<BTreeMap<String, V>>,
    /// Names of parts that can be changed through them.
    pub(super) aliases: BTreeMap<String, Place>,
    /// The variable that a pattern looks at.
    pub(super) subject: Place,
    pub(super) module: String,
    pub(super) sender: String,
    pub(super) now: i64,
    pub(super) left: usize,
    pub(super) own: String,
}

impl<'p> Evaluator<'p> {
    /// The process before anything happened. `modules` are the names and trees of what is used.
    pub(crate) fn start(
        program: &'p Program,
        modules: &'p [(String, Program)],
        params: &[(String, V)],
        own: &str,
    ) -> Result<Evaluator<'p>> {
        let mut evaluator = Evaluator {
            program,
            functions: BTreeMap::new(),
            passed: BTreeMap::new(),
            fixed: BTreeMap::new(),
            world: World::default(),
            outputs: Vec::new(),
            scopes: vec![BTreeMap::new()],
            aliases: BTreeMap::new(),
            subject: Place::variable(""),
            module: String::new(),
            sender: String::new(),
            now: 0,
            left: BUDGET,
            own: own.to_string(),
        };
        let own_part = (String::new(), program);
        let parts = modules
            .iter()
            .map(|(name, program)| (name.clone(), program));
        for (module, part) in parts.chain([own_part]) {
            evaluator.declare(&module, part, params)?;
        }
        evaluator.module = String::new();
        for item in &program.items {
            let ItemKind::State(variables) = &item.kind else {
                continue;
            };
            for variable in variables {
                let value = evaluator.first_value(variable)?;
                evaluator
                    .world
                    .state
                    .push((variable.name.text.clone(), value));
            }
        }
        Ok(evaluator)
    }

    pub(super) fn declare(
        &mut self,
        module: &str,
        part: &'p Program,
        params: &[(String, V)],
    ) -> Result<()> {
        self.module = module.to_string();
        for item in &part.items {
            match &item.kind {
                ItemKind::Function(function) => {
                    let name = qualified(module, &function.name.text);
                    self.functions.insert(name, (module.to_string(), function));
                }
                ItemKind::Const(variable) | ItemKind::Param(variable) => {
                    let name = &variable.name.text;
                    let given = params.iter().find(|param| param.0 == *name);
                    let value = match given {
                        Some(given) => given.1.clone(),
                        None => self.first_value(variable)?,
                    };
                    self.fixed.insert(qualified(module, name), value);
                }
                _ => {}
            }
        }
        Ok(())
    }

    pub(super) fn first_value(&mut self, variable: &Variable) -> Result<V> {
        match &variable.value {
            Some(value) => {
                let value = self.expr(value)?;
                Ok(self.coerced(value, &variable.ty))
            }
            None => Ok(match variable.ty.name.text.as_str() {
                "list" => V::List(Vec::new()),
                "set" => V::Set(Vec::new()),
                "map" => V::Map(Vec::new()),
                "text" => V::text(""),
                "bytes" => V::Bytes(Vec::new()),
                "option" => V::Option(None),
                other => panic!("`{other}` has no first value"),
            }),
        }
    }

    /// One thing happens: the messages that leave, or the error.
    pub(crate) fn handle(&mut self, event: &Event) -> Result<Vec<Output>> {
        match event {
            Event::Start => self.run_handler(|event| matches!(event, ast::Event::Start(_)), None),
            Event::Message { name, body, from } => {
                self.sender.clone_from(from);
                let of = |event: &ast::Event| matches!(event, ast::Event::Message(all) if all.iter().any(|found| found.text == *name));
                self.run_handler(of, Some(body.arrived()))
            }
            Event::Advance(_) => panic!("time passes in steps"),
        }
    }

    /// Lets time pass until `until`; for each timer that fires, what leaves.
    pub(crate) fn advance(&mut self, until: u64) -> Vec<Result<Vec<Output>>> {
        let mut results = Vec::new();
        for _ in 0..100 {
            let due = self
                .world
                .waiting
                .iter()
                .filter(|timer| timer.deadline <= until as i64);
            let Some(first) = due
                .min_by_key(|timer| (timer.deadline, timer.generation))
                .cloned()
            else {
                break;
            };
            self.world
                .waiting
                .retain(|timer| timer.generation != first.generation);
            self.now = self.now.max(first.deadline);
            let of = |event: &ast::Event| matches!(event, ast::Event::Timer(found) if found.text == first.name);
            results.push(self.run_handler(of, first.key.as_ref().map(V::arrived)));
        }
        self.now = until as i64;
        results
    }

    pub(super) fn run_handler(
        &mut self,
        of: impl Fn(&ast::Event) -> bool,
        body: Option<V>,
    ) -> Result<Vec<Output>> {
        let before = self.world.clone();
        self.left = BUDGET;
        self.outputs.clear();
        let result = self.first_that_holds(of, body);
        match result {
            Ok(()) => Ok(std::mem::take(&mut self.outputs)),
            Err(flow) => {
                self.world = before;
                Err(flow)
            }
        }
    }

    pub(super) fn first_that_holds(
        &mut self,
        of: impl Fn(&ast::Event) -> bool,
        body: Option<V>,
    ) -> Result<()> {
        for item in &self.program.items {
            let ItemKind::Handler(handler) = &item.kind else {
                continue;
            };
            if !of(&handler.event) {
                continue;
            }
            let bound = handler.binding.iter().zip(body.clone());
            let scope = bound
                .map(|(name, value)| (name.text.clone(), value))
                .collect();
            self.scopes = vec![scope];
            let holds = match &handler.guard {
                Some(guard) => self.condition(guard)?,
                None => true,
            };
            if holds {
                return match self.block(&handler.body) {
                    Ok(_) | Err(Flow::Return(_)) => Ok(()),
                    Err(flow) => Err(flow),
                };
            }
        }
        Ok(())
    }

    /// Whether the invariants hold, in their order.
    pub(crate) fn invariants(&mut self) -> Vec<Result<bool>> {
        let mut results = Vec::new();
        for item in &self.program.items {
            if let ItemKind::Invariant(invariant) = &item.kind {
                self.scopes = vec![BTreeMap::new()];
                self.left = BUDGET;
                let value = self.block(&invariant.body);
                results.push(value.map(|value| matches!(value, Some(V::Bool(true)))));
            }
        }
        results
    }

    pub(crate) fn spend(&mut self, amount: usize) -> Result<()> {
        self.left = self.left.checked_sub(amount).ok_or(Flow::TooLarge)?;
        Ok(())
    }
}

pub(super) fn qualified(module: &str, name: &str) -> String {
    match module {
        "" => name.to_string(),
        module => format!("{module}.{name}"),
    }
}

/// The way from a variable to a part of it.
#[derive(Clone, Debug)]
pub(crate) struct Place {
    pub(super) root: String,
    pub(super) steps: Vec<Step>,
}

#[derive(Clone, Debug)]
pub(super) enum Step {
    Field(String),
    Index(V),
    /// A value that an option or a variant holds.
    Part(usize),
}

impl Place {
    pub(crate) fn variable(name: &str) -> Place {
        let (root, steps) = (name.to_string(), Vec::new());
        Place { root, steps }
    }

    pub(crate) fn part(mut self, at: usize) -> Place {
        self.steps.push(Step::Part(at));
        self
    }
}

pub(super) fn fail<T>(error: Error) -> Result<T> {
    Err(Flow::Error(error))
}
