//! What each instruction reads, writes and refers to.
//!
//! A case here only ever saves copies. An instruction without one gets the worst that its row in the instruction table
//! allows.

use pasc_vm::instructions::{Instruction, Opcode, Output, Reg, StateOffset};
use pasc_vm::program::abi::{MUST_SYNC, entry_value};
use pasc_vm::program::{constants_offset, state_offset};
use pasc_vm::types::{Type, TypeId};

use super::liveness::Access;
use super::loans::Loan;
use super::notes::{Choice, Note};
use super::path::{Key, Path, Root, Term};
use super::steps::Step;
use super::trace::{Extent, Reason, Tracer};
use crate::optimise::{changes_memory, each_read, written};

impl Tracer<'_> {
    pub(super) fn instruction(&mut self, instruction: Instruction) {
        if !self.refer(instruction) && !self.write(instruction) {
            self.compute(instruction);
        }
    }

    /// The note right before the instruction.
    fn noted(&self) -> Option<Note> {
        match self.steps.all[self.step.checked_sub(1)?] {
            Step::Note(note) => Some(note),
            _ => None,
        }
    }

    /// Follows an instruction that gives an address or loads a word; whether it is one.
    fn refer(&mut self, instruction: Instruction) -> bool {
        use Instruction as I;
        let (types, opcode) = (&self.module.types, instruction.opcode());
        let number = |value| Some(Term::Constant(Opcode::Const, value));
        let frozen = [Loan::new(Path::whole(Root::Frozen))];
        match instruction {
            I::Move { dst, src } | I::Seal { dst, src, .. } => {
                self.read(src, Extent::Address);
                let loans = self.registers.loans(src).to_vec();
                self.set(dst, self.registers.term(src), &loans);
            }
            I::Message { dst } => self.set(dst, Some(Term::Constant(opcode, 0)), &frozen),
            I::Address { dst, of } => {
                let is_parameter = of.0 < constants_offset(types, self.module.params_record).0;
                let loans = if is_parameter { &frozen[..] } else { &[] };
                self.set(dst, Some(Term::Constant(opcode, of.0)), loans);
            }
            I::Fixed { dst, from } => {
                self.load(dst, Some(Term::Constant(opcode, from.0)), &frozen, 0)
            }
            I::Place { dst, of } => self.set(dst, None, &[Loan::new(self.state_path(of))]),
            I::LoadState { dst, from } => {
                let path = self.state_path(from).spanning(1);
                self.read_place(&path, false);
                self.load(dst, None, &[Loan::new(path)], 0);
            }
            I::Load { dst, base, offset } => {
                self.read(base, Extent::Word(offset.0));
                let loans = self.registers.loans(base).to_vec();
                self.load(
                    dst,
                    self.computed(opcode, base, number(offset.0)),
                    &loans,
                    offset.0,
                );
            }
            I::Field { dst, base, offset } => {
                self.read(base, Extent::Address);
                let term = self.computed(opcode, base, number(offset.0));
                self.derive(dst, term, base, |path| path.plus(offset.0));
            }
            I::ListAt {
                dst, list, index, ..
            } => {
                self.read(list, Extent::Word(0));
                let term = self.computed(opcode, list, self.registers.term(index));
                let key = self.registers.key(index);
                self.derive(dst, term, list, |path| path.inside(key.clone()));
                self.enter_element(dst);
            }
            I::MapFind { dst, map, key, ty } | I::MapAt { dst, map, key, ty } => {
                self.read(map, Extent::Word(0));
                self.read(key, Extent::Whole);
                let (key, offset) = (self.registers.key(key), entry_value(types, ty));
                self.derive(dst, None, map, |path| path.inside(key.clone()).plus(offset));
            }
            I::MapEntry { dst, map, key, .. } => {
                self.read(map, Extent::Word(0));
                self.read(key, Extent::Whole);
                self.visit(dst, map);
            }
            I::MapFirst { dst, map }
            | I::MapNth { dst, map, .. }
            | I::MapSample { dst, map, .. } => {
                self.read(map, Extent::Word(0));
                self.visit(dst, map);
            }
            I::MapNext { dst, entry } | I::MapPrevious { dst, entry } => {
                self.read(entry, Extent::Word(0));
                self.derive(dst, None, entry, |path| path);
            }
            _ => return false,
        }
        true
    }

    /// The term of what an instruction makes of the value of a register.
    fn computed(&self, opcode: Opcode, base: Reg, other: Option<Term>) -> Option<Term> {
        let terms = (self.registers.term(base)?, other?);
        Some(Term::Computed(opcode, terms.into()))
    }

    fn derive(&mut self, dst: Reg, term: Option<Term>, base: Reg, go: impl Fn(Path) -> Path) {
        let loans = self.registers.loans(base).iter();
        let loans: Vec<Loan> = loans.map(|loan| loan.derived(false, &go)).collect();
        self.set(dst, term, &loans);
    }

    /// `dst` gets an entry of a map. An empty literal lies nowhere, but the verifier still wants its keys left unchanged.
    fn visit(&mut self, dst: Reg, map: Reg) {
        let entry = |path: Path| path.inside(Key::Visited);
        match self.registers.loans(map) {
            [] => self.set(dst, None, &[Loan::new(entry(Path::whole(Root::Frozen)))]),
            _ => self.derive(dst, None, map, entry),
        }
    }

    fn load(&mut self, dst: Reg, term: Option<Term>, base: &[Loan], offset: u32) {
        let Some(Note::Reference { is_string }) = self.noted() else {
            return self.set(dst, term, &[]);
        };
        // Anyone may keep a string of the message.
        let loans = base
            .iter()
            .filter(|loan| !is_string || loan.path.root != Root::Frozen);
        let loaded = |loan: &Loan| loan.derived(true, |path| path.plus(offset).spanning(1));
        self.set(dst, term, &loans.map(loaded).collect::<Vec<_>>());
    }

    fn state_path(&self, at: StateOffset) -> Path {
        let module = self.module;
        let start = |variable| state_offset(&module.types, module.state_record, variable).0;
        let mut variables = (0..module.state.len()).rev();
        let variable = variables.find(|it| start(*it) <= at.0).unwrap_or(0);
        Path::whole(Root::State(variable as u32)).plus(at.0 - start(variable))
    }

    fn read_place(&mut self, path: &Path, is_deep: bool) {
        let (path, values) = (path.clone(), Vec::new());
        self.access(Access::Read {
            path,
            is_deep,
            values,
        });
    }

    /// Follows an instruction that changes memory; whether it is one.
    fn write(&mut self, instruction: Instruction) -> bool {
        use Instruction as I;
        let adopts = matches!(instruction, I::Adopt { .. } | I::MapAdopt { .. });
        match instruction {
            I::StoreState { to, .. } if to.0 == MUST_SYNC => {}
            I::StoreState { to, .. } => {
                let places = [self.state_path(to).spanning(1)];
                self.overwrite(&places, false);
                self.change(&places, &Key::Unknown, false);
            }
            I::Store { base, src, offset } => self.store_word(base, src, offset.0),
            I::Assign { place, value, ty }
            | I::AssignKept { place, value, ty }
            | I::Adopt { place, value, ty } => {
                let places = self.written(place, ty, &[value]);
                self.overwrite(&places, adopts);
                self.change(&places, &Key::Unknown, true);
                self.stored(value, &places, adopts);
            }
            I::MapPut {
                place,
                key,
                value,
                ty,
            }
            | I::MapAdopt {
                place,
                key,
                value,
                ty,
            } => {
                let places = self.written(place, ty, &[key, value]);
                self.change_entry(&places, key, adopts);
                self.stored(value, &places, adopts);
            }
            I::MapRemove {
                dst,
                place,
                key,
                ty,
            } => {
                let places = self.written(place, ty, &[key]);
                self.change_entry(&places, key, false);
                self.set(dst, None, &[]);
            }
            I::ListRemove { place, index, ty } => {
                let places = self.written(place, ty, &[]);
                self.overwrite_element(&places, index, false);
                self.rearrange(&places, true);
            }
            I::ListPush { place, value, ty }
            | I::ListInsert {
                place, value, ty, ..
            }
            | I::ListExtend {
                place,
                list: value,
                ty,
            }
            | I::ListTruncate {
                place,
                length: value,
                ty,
            }
            | I::Append { place, value, ty } => {
                let places = self.written(place, ty, &[value]);
                self.rearrange(&places, !matches!(instruction, I::ListPush { .. }));
                self.must_last(value, Reason::Operand);
            }
            I::Detach {
                dst,
                place,
                slot,
                ty,
            } => self.detach(dst, place, slot.0, ty),
            I::Hold { dst, value, .. } => {
                self.read(value, Extent::Whole);
                let root = Root::Hold(self.step);
                self.stored(value, &[Path::whole(root)], true);
                self.renew(dst, root);
            }
            I::ListBorrow { place, value, ty } => self.borrow(place, value, ty),
            I::ListArrange { place, .. } => self.read(place, Extent::Whole),
            I::Call { base, .. } => self.call(base),
            // No value refers to a timer. An attempt that is undone changes only its own result, which has no views yet.
            I::TimerSet { .. } | I::TimerCancel { .. } | I::Attempt { .. } | I::Undo {} => {
                each_read(instruction, |register| self.read(register, Extent::Whole));
            }
            _ => return false,
        }
        true
    }

    /// Reads the operands of a write to a value of the type, and gives the places that it may go to.
    fn written(&mut self, place: Reg, ty: TypeId, operands: &[Reg]) -> Vec<Path> {
        self.read(place, Extent::Address);
        operands
            .iter()
            .for_each(|operand| self.read(*operand, Extent::Whole));
        let width = self.module.types.width(ty);
        let places = self.places(place).into_iter();
        places.map(|path| path.spanning(width)).collect()
    }

    fn overwrite(&mut self, places: &[Path], adopts: bool) {
        for path in places.iter().cloned() {
            let is_certain = places.len() == 1;
            self.access(Access::Overwrite {
                path,
                is_certain,
                adopts,
            });
        }
    }

    fn overwrite_element(&mut self, places: &[Path], key: Reg, adopts: bool) {
        let element = |path: &Path| path.clone().inside(self.registers.key(key));
        self.overwrite(&places.iter().map(element).collect::<Vec<_>>(), adopts);
    }

    fn change_entry(&mut self, places: &[Path], key: Reg, adopts: bool) {
        self.overwrite_element(places, key, adopts);
        self.change(places, &self.registers.key(key), true);
        self.must_last(key, Reason::Operand);
    }

    /// A write that builds on what the place holds.
    fn rearrange(&mut self, places: &[Path], is_deep: bool) {
        places
            .iter()
            .for_each(|path| self.read_place(path, is_deep));
        self.change(places, &Key::Unknown, true);
    }

    fn store_word(&mut self, base: Reg, src: Reg, offset: u32) {
        self.read(base, Extent::Address);
        self.read(src, Extent::Whole);
        let places = self.places(base).into_iter();
        let places: Vec<Path> = places.map(|it| it.plus(offset).spanning(1)).collect();
        self.overwrite(&places, false);
        self.change(&places, &Key::Unknown, false);
        if !places
            .iter()
            .any(|path| matches!(path.root, Root::Block(_)))
        {
            return;
        }
        // A new value belongs to the record from now on; the record only borrows the others.
        let mut loans = self.registers.loans(src).to_vec();
        loans.retain(|loan| !loan.values.is_empty() || loan.borrower.is_some());
        loans.iter_mut().for_each(|loan| loan.is_indirect = true);
        if let Some(record) = self.registers.0.get_mut(&base) {
            record.add_all(&loans);
        }
    }

    /// The instruction still reads the register while it writes.
    fn must_last(&mut self, register: Reg, reason: Reason) {
        let step = self.step;
        for loan in self.registers.loans(register).to_vec() {
            for change in loan.changes.iter().filter(|change| change.step == step) {
                self.see(&loan, change, reason);
            }
        }
    }

    /// The value in a register was written to one of these places.
    fn stored(&mut self, value: Reg, places: &[Path], adopts: bool) {
        let loans = self.registers.loans(value).to_vec();
        if !adopts {
            let overlaps = loans
                .iter()
                .flat_map(|it| &it.changes)
                .any(|it| it.step == self.step);
            return match self.noted() {
                Some(Note::Store { site, .. }) if overlaps => {
                    self.trace.choices.push((site, Choice::Adopt))
                }
                _ => self.must_last(value, Reason::Operand),
            };
        }
        for loan in &loans {
            match loan.path.root {
                // The verifier refuses this, because the caller may hold the value.
                Root::Given => self.find(loan, Reason::Operand),
                held @ Root::Held(_) => self.adopted(held, places),
                _ => {}
            }
        }
    }

    /// Whatever refers to a detached value may refer into its new place from now on.
    fn adopted(&mut self, held: Root, places: &[Path]) {
        for known in self.registers.0.values_mut() {
            let loans = known.loans.iter().filter(|loan| loan.path.root == held);
            for loan in loans.cloned().collect::<Vec<_>>() {
                for path in places.iter().cloned() {
                    known.add(&Loan {
                        path,
                        ..loan.clone()
                    });
                }
            }
        }
    }

    fn detach(&mut self, dst: Reg, place: Reg, slot: u8, ty: TypeId) {
        let width = self.module.types.width(ty);
        let loans = self.registers.loans(place).iter();
        self.detached = loans
            .map(|it| it.derived(false, |path| path.spanning(width)))
            .collect();
        let places = self.written(place, ty, &[]);
        if self.module.types.is_in_place(ty) {
            self.read(place, Extent::Whole);
        } else {
            self.read(place, Extent::Word(0));
        }
        self.rearrange(&places, true);
        let held = Loan {
            is_indirect: true,
            ..Loan::new(Path::whole(Root::Held(slot)))
        };
        self.set(dst, None, &[held]);
    }

    fn call(&mut self, base: Reg) {
        let Some(Note::Call(function)) = self.noted() else {
            unreachable!("a call has a note");
        };
        self.access(Access::ReadState(self.functions.used(function)));
        let function = &self.module.functions[function.0];
        let arguments = (base.0..).map(Reg).zip(&function.parameters);
        let (places, values): (Vec<_>, Vec<_>) = arguments.partition(|it| it.1.changeable);
        values
            .iter()
            .for_each(|value| self.read(value.0, Extent::Whole));
        for state in &function.effects.writes {
            self.change(
                &[Path::whole(Root::State(state.0 as u32))],
                &Key::Unknown,
                true,
            );
        }
        for (register, parameter) in places {
            let places = self.written(register, parameter.ty, &[]);
            self.rearrange(&places, true);
        }
        for (register, _) in values {
            self.must_last(register, Reason::Argument);
        }
        self.renew(base, Root::Made(self.step));
    }

    /// Follows any other instruction.
    fn compute(&mut self, instruction: Instruction) {
        use Instruction as I;
        match instruction {
            I::ListLen {
                list: container, ..
            }
            | I::MapLen { map: container, .. } => {
                self.read(container, Extent::Word(0));
            }
            I::MapRank { map, key, .. } => {
                self.read(map, Extent::Word(0));
                self.read(key, Extent::Whole);
            }
            I::JumpIf { .. } | I::JumpUnless { .. } | I::Eq { .. } | I::Ne { .. } => {
                each_read(instruction, |register| self.read(register, Extent::Address));
            }
            _ => each_read(instruction, |register| self.read(register, Extent::Whole)),
        }
        if changes_memory(instruction) {
            self.change_everything();
            each_read(instruction, |it| self.must_last(it, Reason::Operand));
        }
        let Some(dst) = written(instruction) else {
            return;
        };
        let opcode = instruction.opcode();
        let constant = |value: i32| Some(Term::Constant(opcode, value.cast_unsigned()));
        match instruction {
            I::New { .. } => {
                // Filling these words does not change those from earlier turns of a loop.
                self.registers
                    .rename(Root::Block(self.step), Root::Made(self.step));
                self.renew(dst, Root::Block(self.step));
            }
            I::Own { value, ty, .. } => {
                let is_string = matches!(
                    self.module.types.get(ty),
                    Some(Type::Text | Type::Bytes | Type::Address)
                );
                let (term, root) = (self.registers.term(value), Root::Made(self.step));
                self.access(Access::Renew(root));
                let loans = [Loan::new(Path::whole(root))];
                self.set(dst, term, if is_string { &[] } else { &loans });
            }
            I::Const { value, .. } => self.set(dst, constant(value.0), &[]),
            I::Sender { .. } | I::SelfAddress { .. } => self.set(dst, constant(0), &[]),
            I::AddImm { left, value, .. } => {
                self.set(dst, self.computed(opcode, left, constant(value.0)), &[]);
            }
            I::Add { left, right, .. }
            | I::Sub { left, right, .. }
            | I::Mul { left, right, .. }
            | I::Div { left, right, .. }
            | I::Rem { left, right, .. } => {
                let term = self.computed(opcode, left, self.registers.term(right));
                self.set(dst, term.filter(Term::is_small), &[]);
            }
            _ => match opcode.output() {
                Output::Plain => self.set(dst, None, &[]),
                Output::New => self.renew(dst, Root::Made(self.step)),
                _ => self.refer_to_everything(dst),
            },
        }
    }

    /// The register may refer to any part of the state, or of what another register refers to.
    fn refer_to_everything(&mut self, dst: Reg) {
        self.access(Access::ReadAll);
        let state = (0..self.module.state.len()).map(|it| Root::State(it as u32));
        let others = self.registers.0.values().flat_map(|it| &it.loans);
        let roots = state
            .chain([Root::Frozen])
            .chain(others.map(|it| it.path.root));
        let anywhere = |root| Loan {
            is_indirect: true,
            ..Loan::new(Path::whole(root))
        };
        let loans: Vec<Loan> = roots.map(anywhere).collect();
        self.set(dst, None, &loans);
    }
}
