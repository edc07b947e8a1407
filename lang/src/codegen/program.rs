//! Generates the code of every handler and function, and assembles the program with its tables.

use std::collections::{BTreeMap, BTreeSet};

use pasc_vm::Program;
use pasc_vm::assemble::{self, ConstantPool};
use pasc_vm::instructions::Instruction;
use pasc_vm::program::{
    self, Debug, DebugModule, FunctionParam, HandlerId, HandlerKind, Lifetime, MessageSchema,
    Region, TimerSchema,
};

use super::code::Code;
use super::generator::{Caller, Generator};
use super::listing::Listing;
use crate::aliases::{self, Functions, Plan};
use crate::diagnostics::Diagnostic;
use crate::resolve::Files;
use crate::source::Span;

use super::analysis;
use crate::typed::*;

impl<'m> Generator<'m> {
    /// A generator that has made the code of all handlers and invariants.
    pub(super) fn new(module: &'m Module, is_optimised: &'m dyn Fn(Caller) -> bool) -> Self {
        let constants = program::constants_offset(&module.types, module.params_record);
        let mut listing = Listing::default();
        let labels = module.functions.iter().map(|_| listing.label()).collect();
        let mut generator = Generator {
            module,
            listing,
            functions: BTreeMap::new(),
            inlined: analysis::choose_inlined(module),
            labels,
            calls: BTreeSet::new(),
            pool: ConstantPool::new(constants),
            names: Vec::new(),
            handlers: Vec::new(),
            diagnostics: Vec::new(),
            marks: module.state.iter().any(|variable| variable.volatile),
            is_optimised,
            optimises: false,
            plan: Plan::default(),
            notes: Vec::new(),
            views: 0,
            numbers: 0,
            frames: BTreeMap::new(),
            paths: BTreeMap::new(),
            facts: Functions::new(module),
        };
        generator.initial_values();
        for handler in &module.handlers {
            generator.handler(handler);
        }
        for invariant in &module.invariants {
            generator.probe(invariant, HandlerKind::Invariant);
        }
        generator
    }

    /// The handler that gives the state its first values.
    fn initial_values(&mut self) {
        let (body, registers) = self.region(None, |generator| {
            let mut registers = 0;
            let mut last = Span::default();
            for (index, variable) in generator.module.state.iter().enumerate() {
                let Some(initial) = &variable.initial else {
                    continue;
                };
                let mut code = Code::new(generator, &initial.body);
                code.initial_value(StateId(index), variable.span);
                registers = registers.max(code.finish());
                last = variable.span;
            }
            generator
                .listing
                .emit(Instruction::Halt {}, (last.start, last.end));
            registers
        });
        self.add("initial values", HandlerKind::Init, None, body, registers);
    }

    /// A region and how many registers its code needs. Code that needs too many is made again without
    /// inlined functions.
    fn region(
        &mut self,
        function: Option<usize>,
        make: impl Fn(&mut Self) -> u16,
    ) -> (Region, u16) {
        let start = self.listing.position();
        let (names, diagnostics) = (self.names.len(), self.diagnostics.len());
        let (warnings, mut inlined) = (self.plan.warnings.len(), None);
        let owner = function.map_or(Caller::Handler(self.handlers.len()), Caller::Function);
        self.optimises = (self.is_optimised)(owner);
        self.plan.forget_choices();
        let registers = loop {
            self.listing.truncate(start);
            self.names.truncate(names);
            self.diagnostics.truncate(diagnostics);
            self.numbers = 0;
            let registers = make(self);
            let mut notes = std::mem::take(&mut self.notes);
            notes.iter_mut().for_each(|note| note.0 -= start.0 as usize);
            if !self.optimises {
                self.listing.leave_unoptimised(start);
                break registers;
            } else if self.diagnostics.len() == diagnostics {
                let code = aliases::Region {
                    items: self.listing.since(start),
                    notes: &notes,
                    function,
                };
                if !aliases::review(self.module, &self.facts, &code, &mut self.plan) {
                    break registers;
                }
            } else if inlined.is_none() {
                let none = vec![None; self.inlined.len()];
                inlined = Some(std::mem::replace(&mut self.inlined, none));
                self.plan.forget_choices();
                self.plan.warnings.truncate(warnings);
            } else {
                break registers;
            }
        };
        if let Some(inlined) = inlined {
            self.inlined = inlined;
        }
        (self.listing.region(start), registers)
    }

    pub(super) fn handler(&mut self, handler: &Handler) {
        let mut registers = 0;
        let guard = handler.guard.as_ref().map(|guard| {
            let region;
            (region, registers) = self.region(None, |generator| {
                let mut code = Code::new(generator, guard);
                code.bind_message(handler.binding);
                code.result();
                code.finish()
            });
            region
        });
        let (body, needed) = self.region(None, |generator| {
            let mut code = Code::new(generator, &handler.body);
            code.bind_message(handler.binding);
            let lasts = match handler.event {
                Event::Message(_) | Event::End => false,
                // A timer that fires is set no more.
                Event::Timer(timer) => {
                    let variable = code.module().timers[timer.0 as usize].variable;
                    !code.module().state[variable.0].volatile
                }
                Event::Start | Event::Upgrade => true,
            };
            if lasts {
                code.mark_commit(handler.body.span);
            }
            code.run();
            code.finish()
        });
        let registers = registers.max(needed);
        let kind = match handler.event {
            Event::Message(message) => HandlerKind::Message(message),
            Event::Timer(timer) => HandlerKind::Timer(timer),
            Event::Start => HandlerKind::Start,
            Event::End => {
                HandlerKind::Message(program::MessageId(self.module.messages.len() as u32 - 1))
            }
            Event::Upgrade => HandlerKind::Upgrade,
        };
        self.add(&handler.name, kind, guard, body, registers);
    }

    /// Code that results in a value or, if its block has none, sends a message.
    pub(super) fn probe(&mut self, probe: &Probe, kind: HandlerKind) -> HandlerId {
        let (body, registers) = self.region(None, |generator| {
            let mut code = Code::new(generator, &probe.body);
            if probe.body.block.value.is_some() {
                code.result();
            } else {
                code.run();
            }
            code.finish()
        });
        self.add(&probe.title, kind, None, body, registers)
    }

    fn add(
        &mut self,
        name: &str,
        kind: HandlerKind,
        guard: Option<Region>,
        body: Region,
        registers: u16,
    ) -> HandlerId {
        let name = name.to_string();
        self.handlers.push(program::Handler {
            name,
            kind,
            guard,
            body,
            registers,
        });
        HandlerId(self.handlers.len() as u32 - 1)
    }

    /// Assembles the code; regions and names are at words of it then.
    fn assemble(&mut self) -> assemble::Code {
        let entries = self.functions.keys().map(|index| self.labels[*index]);
        let entries: Vec<_> = entries.collect();
        let handlers = self.handlers.iter_mut();
        let mut regions: Vec<&mut Region> = handlers
            .flat_map(|handler| [handler.guard.as_mut(), Some(&mut handler.body)])
            .flatten()
            .collect();
        regions.extend(
            self.functions
                .values_mut()
                .map(|function| &mut function.region),
        );
        regions.sort_by_key(|region| region.start);
        let all: Vec<Region> = regions.iter().map(|region| **region).collect();
        let listing = std::mem::take(&mut self.listing);
        let assembled = listing.assemble(&self.module.types, &all, &entries);
        for region in regions {
            *region = assembled.region(*region);
        }
        for name in &mut self.names {
            (name.start, name.end) = (assembled.word(name.start), assembled.word(name.end));
        }
        self.names.retain(|name| name.start < name.end);
        assembled.code
    }

    /// The program, or what did not fit into it. All called functions must have their code.
    pub(super) fn finish(mut self, files: &Files) -> Result<Program, Vec<Diagnostic>> {
        if !self.diagnostics.is_empty() {
            return Err(files.shown(self.diagnostics));
        }
        self.share_registers();
        let source = &files.source;
        let modules = files.parts[1..].iter().map(|part| DebugModule {
            name: part.name.clone(),
            start: part.span.start,
        });
        let mut modules: Vec<DebugModule> = modules.collect();
        modules.sort_by_key(|module| module.start);
        let code = self.assemble();
        let module = self.module;
        let source_name = source
            .name
            .rsplit(['/', '\\'])
            .next()
            .unwrap_or("")
            .to_string();
        let name = source_name
            .strip_suffix(".pasc")
            .unwrap_or(&source_name)
            .to_string();
        let params = module.params.iter();
        let messages = module.messages.iter();
        let timers = module.timers.iter();
        self.names.sort_by_key(|name| (name.start, name.register));
        Ok(Program {
            name,
            types: module.types.clone(),
            params_record: module.params_record,
            params: params
                .map(|param| program::Param {
                    name: param.name.clone(),
                    ty: param.ty,
                    default: param.default.clone(),
                })
                .collect(),
            state_record: module.state_record,
            messages: messages
                .map(|message| MessageSchema {
                    record: message.record,
                })
                .collect(),
            timers: timers
                .map(|timer| TimerSchema {
                    name: timer.name.clone(),
                    key: timer.key,
                    variable: timer.variable.0 as u32,
                })
                .collect(),
            handlers: self.handlers,
            functions: self.functions.into_values().collect(),
            packings: module.packings.clone(),
            constants: self.pool.finish(),
            code: code.words,
            lifetime: Lifetime {
                volatile: (0..)
                    .zip(&module.state)
                    .filter_map(|(index, variable)| variable.volatile.then_some(index))
                    .collect(),
                dropped: module.dropped.clone(),
                defaults: module.defaults.clone(),
                old: module.handlers.iter().find_map(|handler| {
                    let is_upgrade = handler.event == Event::Upgrade;
                    handler
                        .binding
                        .filter(|_| is_upgrade)
                        .map(|binding| binding.1)
                }),
            },
            debug: Debug {
                source_name,
                source_text: source.text.clone(),
                modules,
                spans: code.spans,
                names: self.names,
            },
            digest: None,
        })
    }

    /// The code of all functions that are called.
    pub(super) fn called_functions(&mut self) {
        loop {
            let mut called = self.calls.iter().map(|(_, callee)| *callee);
            let Some(next) = called.find(|callee| !self.functions.contains_key(callee)) else {
                return;
            };
            self.function(next);
        }
    }

    /// The code of a function.
    pub(super) fn function(&mut self, index: usize) {
        let function = &self.module.functions[index];
        let (region, registers) = self.region(Some(index), |generator| {
            generator.listing.bind(generator.labels[index]);
            let mut code = Code::new(generator, &function.body);
            code.caller = Caller::Function(index);
            code.function = Some(function);
            code.parameters(function);
            code.run_function();
            code.finish()
        });
        let params = function.parameters.iter();
        let effects = &function.effects;
        let made = program::Function {
            name: function.name.clone(),
            params: params
                .map(|parameter| FunctionParam {
                    ty: parameter.ty,
                    changeable: parameter.changeable,
                })
                .collect(),
            result: function.result,
            region,
            registers,
            effects: program::Effects {
                writes: effects.writes.iter().map(|state| state.0 as u32).collect(),
                acts: effects.acts,
                sends: effects.sends,
                has_sender: effects.sender,
            },
        };
        self.functions.insert(index, made);
    }

    /// Who calls a function says that it uses as many registers. Numbers only grow, up to that of the
    /// largest function, so this ends.
    fn share_registers(&mut self) {
        loop {
            let mut changed = false;
            for (caller, callee) in &self.calls {
                let needed = self.functions[callee].registers;
                let registers = match caller {
                    Caller::Handler(index) => Some(&mut self.handlers[*index].registers),
                    Caller::Function(index) => {
                        let function = self.functions.get_mut(index);
                        function.map(|function| &mut function.registers)
                    }
                };
                if let Some(registers) = registers.filter(|registers| **registers < needed) {
                    *registers = needed;
                    changed = true;
                }
            }
            if !changed {
                return;
            }
        }
    }
}
