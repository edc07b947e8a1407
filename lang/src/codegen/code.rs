//! The state of the code generator within one body: registers, locals and jump targets.

use std::collections::BTreeSet;
use std::rc::Rc;

use pasc_vm::instructions::{Instruction, Reg, StateOffset};
use pasc_vm::program::{self, RegisterName};
use pasc_vm::types::{Type, TypeId};

use super::analysis;
use super::generator::{Caller, Generator};
use super::registers::Registers;
use crate::diagnostics::{Diagnostic, codes};
use crate::optimise::Label;
use crate::source::Span;
use crate::typed::*;

/// A register with a value.
#[derive(Clone, Copy, Debug)]
pub(super) struct Operand {
    pub(super) register: Reg,
    /// Whether it is to be given back after use.
    pub(super) temporary: bool,
}

impl Operand {
    /// A register that belongs to someone else, and so is not given back after use.
    pub(super) fn borrowed(register: Reg) -> Operand {
        let temporary = false;
        Operand {
            register,
            temporary,
        }
    }
}

/// Where a local variable lives.
#[derive(Clone, Copy, Debug)]
pub(super) enum Slot {
    /// Not declared yet, or not any more.
    None,
    /// The register holds the value; a record's words change where they are.
    Register(Reg),
    /// The register holds the address of the word that holds the value: a string or
    /// container that changes in place.
    Cell(Reg),
    /// The register holds the address of a place of the caller, or of one that `hold` made.
    Place(Reg),
    /// The register holds the address of the value that an option holds, 0 if it is none.
    Found(Reg),
    /// The words of the value are in so many registers from the first one on.
    Parts(Reg, u8),
}

impl Slot {
    pub(super) fn registers(self) -> impl Iterator<Item = Reg> {
        let (first, count) = match self {
            Slot::None => (Reg(0), 0),
            Slot::Register(register)
            | Slot::Cell(register)
            | Slot::Place(register)
            | Slot::Found(register) => (register, 1),
            Slot::Parts(first, count) => (first, count),
        };
        (0..count).map(move |index| Reg(first.0 + index))
    }
}

/// A place in the code that is jumped to.
#[derive(Clone, Copy, Debug)]
pub(super) struct Mark(usize);

/// A mark's label, once something jumps to it.
#[derive(Clone, Copy, Debug)]
pub(super) struct MarkState {
    pub(super) label: Label,
    pub(super) used: bool,
}

/// A local that holds now.
#[derive(Clone, Copy, Debug)]
pub(super) struct OpenLocal {
    pub(super) local: LocalId,
    /// The position from which its name holds.
    pub(super) start: u32,
    /// Whether its register is given back when it ends.
    pub(super) owns: bool,
}

/// Where the code of an inlined function ends.
#[derive(Clone, Copy, Debug)]
pub(super) struct Exit {
    pub(super) mark: Mark,
    /// Takes the function's value.
    pub(super) result: Reg,
    /// The value's words go into registers from that one on.
    pub(super) spread: bool,
}

/// A field of the message that has a register of its own.
#[derive(Debug)]
pub(super) struct CachedField {
    pub(super) local: LocalId,
    pub(super) index: usize,
    pub(super) name: String,
    pub(super) register: Reg,
    /// From where in the code on the register holds it.
    pub(super) start: u32,
}

/// Makes the code of one body. Each of the other files adds the methods for one part of the language.
pub(super) struct Code<'g, 'm> {
    pub(super) generator: &'g mut Generator<'m>,
    pub(super) body: &'g Body,
    pub(super) registers: Registers,
    pub(super) slots: Vec<Slot>,
    /// The inlined call whose code this is; 0 outside of all.
    pub(super) frame: usize,
    /// For each local, whether it changes other than by getting a new value as a whole.
    pub(super) changed_in_place: Vec<bool>,
    /// For each such local, the number that its notes have.
    pub(super) variables: Vec<u32>,
    /// For each local that is a view, the place that it was read from, if that can be found again.
    pub(super) origins: Vec<Option<Rc<Expr>>>,
    /// The variable for the value of the innermost attempt.
    pub(super) outcome: Option<LocalId>,
    /// Locals declared in blocks that are still open.
    pub(super) open: Vec<OpenLocal>,
    /// Fields of the message that have registers of their own.
    pub(super) cached: Vec<CachedField>,
    /// Roots that a part of a larger expression changes, anywhere in the body.
    pub(super) changed_by_parts: BTreeSet<Root>,
    /// Those of them that the statement at hand changes. A number in such a variable is not left in its register.
    pub(super) unstable: BTreeSet<Root>,
    pub(super) caller: Caller,
    /// The function whose code it is.
    pub(super) function: Option<&'m Function>,
    /// Where control goes from an inlined function.
    pub(super) exit: Option<Exit>,
    /// The call that stands for the text of a hidden function.
    pub(super) place: Option<Span>,
    /// Roots that some statement of the body changes.
    pub(super) written: BTreeSet<Root>,
    /// For each local, whether anything reads it.
    pub(super) is_read: Vec<bool>,
    /// Locals that may have their words in registers.
    pub(super) used_by_parts: Vec<bool>,
    pub(super) marks: Vec<MarkState>,
    /// Where `break` and `continue` of the loops around the statement go, and how many attempts are around each loop.
    pub(super) loops: Vec<(Mark, Mark, usize)>,
    /// How many attempts are around the statement.
    pub(super) attempts: usize,
    /// Whether unoptimised code is inside an expression that changes nothing.
    pub(super) reads_in_place: bool,
    /// Whether control gets to the next instruction.
    pub(super) reachable: bool,
    /// Whether every way to the next instruction marked the commit as one that must be synced.
    pub(super) is_marked: bool,
}

impl<'g, 'm> Code<'g, 'm> {
    pub(super) fn new(generator: &'g mut Generator<'m>, body: &'g Body) -> Self {
        let count = body.locals.len();
        let module = generator.module;
        let mut changed_by_parts: BTreeSet<Root> = body.unstable.iter().copied().collect();
        let written = analysis::written_in_block(module, &body.block);
        changed_by_parts.append(&mut analysis::written_by_calls(module, &body.block));
        Code {
            unstable: changed_by_parts.clone(),
            changed_by_parts,
            caller: Caller::Handler(generator.handlers.len()),
            function: None,
            exit: None,
            place: None,
            generator,
            registers: Registers::new(),
            slots: vec![Slot::None; count],
            frame: 0,
            changed_in_place: analysis::changed_in_place(body),
            variables: vec![0; count],
            origins: vec![None; count],
            outcome: None,
            open: Vec::new(),
            cached: Vec::new(),
            written,
            is_read: analysis::read_locals(body),
            used_by_parts: analysis::used_by_parts(body),
            marks: Vec::new(),
            loops: Vec::new(),
            attempts: 0,
            reads_in_place: false,
            reachable: true,
            is_marked: false,
            body,
        }
    }

    /// Ends the code: how many registers it needs.
    pub(super) fn finish(mut self) -> u16 {
        self.close_cached();
        self.close(0);
        debug_assert!(self.registers.all_free());
        if self.registers.is_exhausted() {
            let message = format!("this needs more than {MAX_REGISTERS} values at once");
            self.generator.diagnostics.push(
                Diagnostic::new(&codes::TOO_MANY_REGISTERS, self.body.span, message).hint(
                    "declare variables in the block that uses them, or group them in records",
                ),
            );
        }
        self.registers.used()
    }

    pub(super) fn module(&self) -> &'m Module {
        self.generator.module
    }

    pub(super) fn emit(&mut self, instruction: Instruction, span: Span) {
        if self.reachable {
            let hidden = self.function.is_some_and(|function| function.hidden);
            let span = match hidden {
                true => self.place.unwrap_or_default(),
                false => span,
            };
            self.generator
                .listing
                .emit(instruction, (span.start, span.end));
        }
    }

    /// Emits an instruction after which nothing follows.
    pub(super) fn end_with(&mut self, instruction: Instruction, span: Span) {
        self.emit(instruction, span);
        self.reachable = false;
    }

    pub(super) fn mark(&mut self) -> Mark {
        let label = self.generator.listing.label();
        self.marks.push(MarkState { label, used: false });
        Mark(self.marks.len() - 1)
    }

    /// The mark as the target of a jump that is about to be emitted.
    pub(super) fn target(&mut self, mark: Mark) -> pasc_vm::instructions::Target {
        self.marks[mark.0].used |= self.reachable;
        self.marks[mark.0].label.target()
    }

    pub(super) fn jump(&mut self, mark: Mark, span: Span) {
        let to = self.target(mark);
        self.end_with(Instruction::Jump { to }, span);
    }

    /// Puts a mark here, if something jumps to it.
    pub(super) fn place_mark(&mut self, mark: Mark) {
        if self.marks[mark.0].used {
            self.generator.listing.bind(self.marks[mark.0].label);
            self.reachable = true;
            self.is_marked = false;
        }
    }

    /// Puts a mark here to which something will jump back.
    pub(super) fn place_loop_mark(&mut self, mark: Mark) {
        if self.reachable {
            self.generator.listing.bind(self.marks[mark.0].label);
        }
    }

    pub(super) fn take(&mut self) -> Operand {
        Operand {
            register: self.registers.take(),
            temporary: true,
        }
    }

    /// The register that was asked for, or a new one.
    pub(super) fn destination(&mut self, wanted: Option<Reg>) -> Operand {
        match wanted {
            Some(register) => Operand::borrowed(register),
            None => self.take(),
        }
    }

    /// Emits an instruction that writes its result to the wanted register, or to a new one.
    pub(super) fn produce(
        &mut self,
        wanted: Option<Reg>,
        span: Span,
        instruction: impl FnOnce(Reg) -> Instruction,
    ) -> Operand {
        let result = self.destination(wanted);
        self.emit(instruction(result.register), span);
        result
    }

    pub(super) fn release(&mut self, operand: Operand) {
        if operand.temporary {
            self.registers.release(operand.register);
        }
    }

    pub(super) fn declare(&mut self, local: LocalId, slot: Slot) {
        self.slots[local.0] = slot;
        let start = self.generator.listing.position().0;
        let owns = true;
        self.open.push(OpenLocal { local, start, owns });
    }

    /// Declares a local whose register belongs to someone else, who does not change it.
    pub(super) fn declare_lent(&mut self, local: LocalId, register: Reg) {
        self.declare(local, Slot::Register(register));
        if let Some(last) = self.open.last_mut() {
            last.owns = false;
        }
    }

    /// Ends the locals that were declared since there were `before` of them.
    pub(super) fn close(&mut self, before: usize) {
        let end = self.generator.listing.position().0;
        for OpenLocal { local, start, owns } in self.open.split_off(before) {
            let slot = std::mem::replace(&mut self.slots[local.0], Slot::None);
            for register in slot.registers() {
                if owns {
                    self.registers.release(register);
                }
                let name = self.body.locals[local.0].name.clone();
                if start < end {
                    let register = register.0;
                    self.generator.names.push(RegisterName {
                        register,
                        start,
                        end,
                        name,
                    });
                }
            }
        }
    }

    /// Ends the registers of the message's fields.
    pub(super) fn close_cached(&mut self) {
        let end = self.generator.listing.position().0;
        for field in std::mem::take(&mut self.cached) {
            self.registers.release(field.register);
            self.generator.names.push(RegisterName {
                register: field.register.0,
                start: field.start,
                end,
                name: field.name,
            });
        }
    }

    pub(super) fn state_offset(&self, state: StateId) -> StateOffset {
        let module = self.module();
        program::state_offset(&module.types, module.state_record, state.0)
    }

    pub(super) fn ty(&self, ty: TypeId) -> Option<&'m Type> {
        self.module().types.get(ty)
    }

    /// Whether values of the type are whole words that refer to nothing.
    pub(super) fn is_scalar(&self, ty: TypeId) -> bool {
        matches!(
            self.ty(ty),
            Some(Type::Int | Type::Bool | Type::Duration | Type::Float)
        )
    }

    /// Whether values of the type compare as their words do.
    pub(super) fn compares_as_word(&self, ty: TypeId) -> bool {
        matches!(self.ty(ty), Some(Type::Int | Type::Bool | Type::Duration))
    }

    pub(super) fn is_record(&self, ty: TypeId) -> bool {
        self.module().types.is_in_place(ty)
    }

    pub(super) fn is_list(&self, ty: TypeId) -> bool {
        matches!(self.ty(ty), Some(Type::List { .. }))
    }
}
