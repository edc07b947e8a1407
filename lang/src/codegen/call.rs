//! Functions and calls.
//!
//! A call puts its arguments into a row of registers above all that are in use: values, and addresses
//! of the places that the function may change. A result belongs to nobody but the caller.

use pasc_vm::instructions::{Count, Instruction, NativeId, Offset, Reg};
use pasc_vm::natives::Native;

use super::analysis::Part;
use super::code::{Code, Operand, Slot};
use super::memory::Location;
use crate::aliases::{Note, Owner};
use crate::source::Span;
use crate::typed::*;

impl Code<'_, '_> {
    /// Declares the parameters, which stand in the first registers.
    pub(super) fn parameters(&mut self, function: &Function) {
        let first = self.registers.take_row(function.parameters.len());
        for (index, parameter) in function.parameters.iter().enumerate() {
            let register = Reg(first.0 + index as u8);
            let slot = match parameter.changeable {
                true => Slot::Place(register),
                false => Slot::Register(register),
            };
            self.declare(parameter.local, slot);
            let changeable = parameter.changeable;
            self.note(Note::Parameter {
                register,
                changeable,
            });
        }
    }

    /// The body of a function, then its return.
    pub(super) fn run_function(&mut self) {
        self.return_block(&self.body.block, self.body.span.last_byte());
    }

    /// Returns the value of a block, or nothing at its end.
    fn return_block(&mut self, block: &Block, end: Span) {
        let before = self.open.len();
        self.block_statements(&block.statements);
        if self.reachable {
            match block.value.as_deref() {
                Some(value) => self.narrowed(Part::Value(value), |code| {
                    code.return_statement(Some(value), value.span);
                }),
                None => self.return_statement(None, end),
            }
        }
        self.close(before);
    }

    /// Returns the value of the first arm whose condition holds.
    fn return_arms(&mut self, arms: &[Arm], otherwise: &Block, span: Span) {
        for arm in arms {
            let next = self.mark();
            let before = self.open.len();
            self.enter_arm(arm, next);
            self.return_block(&arm.block, span);
            self.place_mark(next);
            self.close(before);
        }
        self.return_block(otherwise, span);
    }

    /// `return`: of a function to its caller, else the end of the handler.
    pub(super) fn return_statement(&mut self, value: Option<&Expr>, span: Span) {
        match (self.function, value) {
            (None, _) => {
                self.leave_attempts(0, span);
                self.end_with(Instruction::Halt {}, span);
            }
            (Some(_), Some(value)) if let ExprKind::If { arms, otherwise } = &value.kind => {
                self.return_arms(arms, otherwise, span);
            }
            (Some(_), Some(value)) if let ExprKind::Block(block) = &value.kind => {
                self.return_block(block, span);
            }
            (Some(_), Some(value)) if let Some(exit) = self.exit => {
                match exit.spread {
                    true => self.spread(value, exit.result),
                    false => self.compute_into(value, exit.result),
                }
                self.leave_attempts(0, span);
                self.jump(exit.mark, span);
            }
            (Some(_), Some(value)) => {
                let result = self.owned_value(value, None, Owner::Caller);
                self.leave_attempts(0, span);
                let value = result.register;
                self.end_with(Instruction::Return { value }, span);
                self.release(result);
            }
            (Some(function), None) if function.result.is_none() => {
                self.leave_attempts(0, span);
                match self.exit {
                    Some(exit) => self.jump(exit.mark, span),
                    None => self.end_with(Instruction::Leave {}, span),
                }
            }
            // Control does not come here.
            (Some(_), None) => debug_assert!(!self.reachable),
        }
    }

    /// A call; the result is in the wanted register if one is wanted. Without a result the operand
    /// holds nothing.
    pub(super) fn call(
        &mut self,
        function: FunctionId,
        arguments: &[Argument],
        wanted: Option<Reg>,
        span: Span,
    ) -> Operand {
        if self.is_inlined(function) {
            return self.inline(function, arguments, wanted, false, span);
        }
        let callee = &self.module().functions[function.0];
        let cells: Vec<Option<Operand>> = arguments
            .iter()
            .map(|argument| self.register_of(argument).map(|_| self.take()))
            .collect();
        let row = self.registers.take_row_at(wanted);
        let register = |index: usize| Reg(row.0.wrapping_add(index as u8));
        for (index, argument) in arguments.iter().enumerate() {
            // The rest of the row is taken later: a call among the arguments may use it.
            if index > 0 {
                self.registers.take_row(1);
            }
            if let Argument::Value(value) = argument {
                self.compute_into(value, register(index));
            }
        }
        let keys = self.argument_keys(arguments);
        for (index, (argument, cell)) in arguments.iter().zip(&cells).enumerate() {
            if let Argument::Place(place) = argument {
                let at = match cell.zip(self.register_of(argument)) {
                    Some((cell, variable)) => self.lend_variable(variable, cell.register, span),
                    None => self.address_at(place, &keys[index]),
                };
                self.settle(at, Some(register(index)), place.span);
            }
        }
        for index in 1..arguments.len() {
            self.registers.release(register(index));
        }
        let (caller, to) = (self.caller, self.generator.labels[function.0].target());
        self.generator.calls.insert((caller, function.0));
        let call = Instruction::Call {
            base: row,
            arguments: Count(arguments.len() as u8),
            to,
        };
        self.note(Note::Call(function));
        self.emit(call, span);
        for (argument, cell) in arguments.iter().zip(cells) {
            self.take_back(argument, cell, span);
        }
        let result = Operand {
            register: row,
            temporary: wanted != Some(row),
        };
        match callee.result {
            Some(_) => self.settle(result, wanted, span),
            None => result,
        }
    }

    /// A call of a function of the machine.
    pub(super) fn native(
        &mut self,
        native: Native,
        arguments: &[Expr],
        wanted: Option<Reg>,
        span: Span,
    ) -> Operand {
        let values: Vec<Operand> = arguments.iter().map(|value| self.value(value)).collect();
        for value in &values {
            self.release(*value);
        }
        // What the function does not take is the first argument again.
        let register = |index: usize| {
            let value = values.get(index).or(values.first());
            value.map_or(Reg(0), |value| value.register)
        };
        let (first, second, third) = (register(0), register(1), register(2));
        let name_offset = match (native, arguments.first().map(|first| &first.kind)) {
            (Native::Extension, Some(ExprKind::Blob(name))) => self.generator.pool.bytes(name).0,
            _ => 0,
        };
        let which = NativeId(native as u32 + name_offset);
        self.produce(wanted, span, |dst| Instruction::Native {
            dst,
            first,
            second,
            third,
            which,
        })
    }

    /// Puts a variable that lies in a register into new memory, where the function finds it.
    fn lend_variable(&mut self, variable: Reg, cell: Reg, span: Span) -> Operand {
        let cell = self.new_words(1, Some(cell), span);
        let place = Location::Memory(cell, Offset(0));
        self.write_word(place, Operand::borrowed(variable), span);
        cell
    }

    /// The variable has the value that the function left in its memory.
    fn take_back(&mut self, argument: &Argument, cell: Option<Operand>, span: Span) {
        if let (Some(dst), Some(cell)) = (self.register_of(argument), cell) {
            let base = cell.register;
            let offset = Offset(0);
            self.emit(Instruction::Load { dst, base, offset }, span);
            self.release(cell);
        }
    }

    /// The register that holds a variable which is no place in memory.
    pub(super) fn register_of(&self, argument: &Argument) -> Option<Reg> {
        let place = argument.place()?;
        match (place.root, &place.path[..]) {
            (Root::Local(local), []) => match self.slots[local.0] {
                Slot::Register(register) if !self.is_record(place.ty) => Some(register),
                _ => None,
            },
            _ => None,
        }
    }
}
