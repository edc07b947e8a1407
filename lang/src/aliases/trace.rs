//! Follows the loans of all registers through a region, and records where the plan has to change.
//!
//! The steps are gone over in their order, again and again until nothing new comes back to the top of a loop.

use std::collections::{BTreeMap, BTreeSet};

use pasc_vm::instructions::Reg;

use super::functions::Functions;
use super::liveness::Access;
use super::loans::{Change, Contents, Loan, Registers};
use super::notes::{Choice, Note, Owner, Site, Value};
use super::path::{Key, Path, Root, Term};
use super::steps::{Step, Steps};
use crate::typed::{Module, StateId};

/// Why a value should not stay a view.
#[derive(Clone, Copy, Debug)]
pub(super) enum Reason {
    /// It is used after this step changed it.
    Changed(usize),
    /// It is an argument of a function that may change it.
    Argument,
    /// It is stored, or used as a key, where it comes from. That costs as much as the copy does.
    Operand,
    Owned(Owner),
    /// It is stored, which would be cheaper if it moved.
    Stored,
}

/// A value to decide about.
#[derive(Debug)]
pub(super) struct Finding {
    /// The steps of the values that it came through, then its own.
    pub(super) values: Vec<usize>,
    pub(super) root: Root,
    pub(super) reason: Reason,
}

/// What was found in a region.
#[derive(Default)]
pub(super) struct Trace {
    /// What each step reads and writes.
    pub(super) accesses: Vec<Vec<Access>>,
    /// What each value was read from, by the step of its note.
    pub(super) sources: BTreeMap<usize, Vec<Loan>>,
    pub(super) findings: Vec<Finding>,
    /// Choices for stores and variables, which depend on no other.
    pub(super) choices: Vec<(Site, Choice)>,
    /// The lists that cannot borrow their elements, and the sums that cannot extend such a list.
    pub(super) recalled_lists: Vec<Site>,
    /// The steps of the values that must be copied out of such a list.
    pub(super) recalled_elements: Vec<usize>,
}

/// How much of what a register refers to an instruction reads.
#[derive(Clone, Copy)]
pub(super) enum Extent {
    /// Nothing, but the address or reference must be valid.
    Address,
    /// The word at this offset. Of a container that is its length and its keys.
    Word(u32),
    Whole,
}

pub(super) struct Tracer<'a> {
    pub(super) module: &'a Module,
    pub(super) functions: &'a Functions,
    pub(super) steps: &'a Steps,
    /// The state variables that a `var` parameter may be a part of.
    passed: &'a BTreeSet<StateId>,
    pub(super) step: usize,
    pub(super) registers: Registers,
    pub(super) trace: Trace,
    /// What the latest `detach` took its value from.
    pub(super) detached: Vec<Loan>,
}

pub(super) fn trace(
    module: &Module,
    functions: &Functions,
    steps: &Steps,
    passed: &BTreeSet<StateId>,
) -> Trace {
    let (live, loops) = (steps.live(), steps.loops());
    let mut at_tops: BTreeMap<usize, Registers> = BTreeMap::new();
    loop {
        let mut tracer = Tracer::new(module, functions, steps, passed);
        let mut ahead: BTreeMap<usize, Registers> = BTreeMap::new();
        let (mut is_reached, mut grew) = (true, false);
        for (index, step) in steps.all.iter().enumerate() {
            tracer.step = index;
            match *step {
                Step::Label => {
                    let registers = &mut tracer.registers;
                    registers
                        .0
                        .retain(|register, _| is_reached && live[&index].has(*register));
                    for more in [ahead.get(&index), at_tops.get(&index)]
                        .into_iter()
                        .flatten()
                    {
                        registers.join(more, index);
                        is_reached = true;
                    }
                    if let Some(written) = loops.get(&index) {
                        for (register, known) in registers.0.iter_mut() {
                            if written.has(*register) {
                                known.term = Term::After(index, *register);
                            }
                        }
                        at_tops.insert(index, registers.clone());
                    }
                }
                _ if !is_reached => continue,
                Step::Note(note) => tracer.note(note),
                Step::Code(instruction, _) => tracer.instruction(instruction),
            }
            if let Some(to) = steps.target(index) {
                let mut sent = tracer.registers.clone();
                sent.0.retain(|register, _| live[&to].has(*register));
                if to < index {
                    sent.forget_turn(&(to..=index));
                }
                let waiting = if to > index { &mut ahead } else { &mut at_tops };
                let known = waiting.entry(to).or_default();
                let before = (to < index).then(|| known.clone());
                known.join(&sent, to);
                grew |= before.is_some_and(|before| before != *known);
            }
            is_reached &= steps.goes_on(index);
        }
        if !grew {
            return tracer.trace;
        }
    }
}

impl<'a> Tracer<'a> {
    fn new(
        module: &'a Module,
        functions: &'a Functions,
        steps: &'a Steps,
        passed: &'a BTreeSet<StateId>,
    ) -> Self {
        Tracer {
            module,
            functions,
            steps,
            passed,
            step: 0,
            registers: Registers::default(),
            trace: Trace {
                accesses: steps.all.iter().map(|_| Vec::new()).collect(),
                ..Trace::default()
            },
            detached: Vec::new(),
        }
    }

    fn note(&mut self, note: Note) {
        match note {
            Note::Value(value) => self.value(value),
            Note::Borrower(cell, site) => self.begin_borrowing(cell, site),
            Note::Made(register) => self.renew(register, Root::Made(self.step)),
            Note::Reread(register) => self.read(register, Extent::Whole),
            Note::Owned(register, owner) => self.owned(register, owner),
            Note::Variable(register, number) => {
                let root = Root::Variable(number);
                self.change(&[Path::whole(root)], &Key::Unknown, false);
                self.renew(register, root);
            }
            Note::Parameter {
                register,
                changeable: true,
            } => self.renew(register, Root::Place(register)),
            Note::Parameter { register, .. } => self.renew(register, Root::Given),
            Note::Store {
                site,
                value,
                place,
                key,
            } => self.store(site, value, place, key),
            Note::Resume {
                collection,
                key,
                reads_values,
            } => self.resume(collection, key, reads_values),
            // The instruction that follows looks at these.
            Note::Reference { .. } | Note::Call(_) => {}
        }
    }

    pub(super) fn access(&mut self, access: Access) {
        let reads_places = match &access {
            Access::Read {
                path:
                    Path {
                        root: Root::State(state),
                        ..
                    },
                ..
            } => self.passed.contains(&StateId(*state as usize)),
            Access::ReadState(variables) => !self.passed.is_disjoint(variables),
            _ => false,
        };
        let accesses = &mut self.trace.accesses[self.step];
        accesses.extend(reads_places.then_some(Access::ReadPlaces));
        accesses.push(access);
    }

    pub(super) fn set(&mut self, register: Reg, term: Option<Term>, loans: &[Loan]) {
        let mut contents = Contents {
            term: term.unwrap_or(Term::After(self.step, register)),
            loans: Vec::new(),
        };
        contents.add_all(loans);
        self.registers.0.insert(register, contents);
    }

    /// The register refers to a root that starts a new life.
    pub(super) fn renew(&mut self, register: Reg, root: Root) {
        self.access(Access::Renew(root));
        self.set(register, None, &[Loan::new(Path::whole(root))]);
    }

    fn value(&mut self, value: Value) {
        let width = self.module.types.width(value.ty);
        let term = self.registers.term(value.register);
        let loans = self.registers.loans(value.register).iter();
        let sized = |it: &Loan| it.derived(it.is_reference, |path| path.spanning(width));
        let mut loans: Vec<Loan> = loans.map(sized).collect();
        let sources = match value.choice {
            Choice::Detach => std::mem::take(&mut self.detached),
            _ => loans.clone(),
        };
        self.trace.sources.insert(self.step, sources);
        if value.choice == Choice::Reuse {
            self.read(value.register, Extent::Whole);
            loans.iter().for_each(|loan| self.give_away(&loan.path));
            self.access(Access::Renew(Root::Made(self.step)));
            loans = vec![Loan::new(Path::whole(Root::Made(self.step)))];
        } else {
            for loan in &mut loans {
                loan.values.retain(|step| *step != self.step);
                loan.values.push(self.step);
            }
        }
        self.set(value.register, term, &loans);
    }

    /// A value has a new owner. If any other register still needs it, the value should not have been reused.
    fn give_away(&mut self, path: &Path) {
        let loans = self.registers.0.values_mut().flat_map(|it| &mut it.loans);
        for loan in loans.filter(|loan| loan.path.meets(path)) {
            if loan.latest_value().is_some() || path.root.is_unnamed() {
                loan.add_change(Change {
                    step: self.step,
                    path: path.clone(),
                    key: Key::Unknown,
                    value: self.step,
                    is_total: loan.is_indirect,
                });
            }
        }
    }

    fn owned(&mut self, register: Reg, owner: Owner) {
        self.read(register, Extent::Whole);
        let loans = self.registers.loans(register).to_vec();
        if let Owner::Sum { site, .. } = owner
            && loans.iter().any(|loan| loan.borrower.is_some())
        {
            return self.trace.recalled_lists.push(site);
        }
        let is_held = |loan: &Loan| matches!(loan.path.root, Root::Held(_));
        let mut holds = false;
        let holder = match owner {
            Owner::Variable(site, choice, ty) => {
                Some((site, choice, super::has_containers(&self.module.types, ty)))
            }
            Owner::Sum { site, choice, .. } => Some((site, choice, true)),
            Owner::Assignment | Owner::Caller => None,
        };
        if let Some((site, choice, is_large)) = holder {
            holds = is_large && choice != Choice::Pinned && loans.iter().any(is_held);
            if holds || choice == Choice::Hold {
                let choice = if holds { Choice::Hold } else { Choice::Pinned };
                self.trace.choices.push((site, choice));
            }
        }
        // A detached value that a place has adopted is as good as any other: `hold` copies it.
        for loan in loans.iter().filter(|loan| !(holds && is_held(loan))) {
            self.find(loan, Reason::Owned(owner));
        }
    }

    fn store(&mut self, site: Site, value: Reg, place: Reg, key: Option<Reg>) {
        let under = |path: Path| match key {
            Some(key) => path.inside(self.registers.key(key)),
            None => path,
        };
        let places: Vec<Path> = self.places(place).into_iter().map(under).collect();
        let in_arena = places.iter().all(|it| it.root.is_in_arena());
        let in_state = places.iter().all(|it| matches!(it.root, Root::State(_)));
        for loan in self.registers.loans(value).to_vec() {
            let root = loan.path.root;
            // What a record keeps of its old value stays where it is. Nothing moves between the state and the arena.
            let stays = loan.is_indirect && places.iter().any(|it| it.contains(&loan.path));
            let may_move = match root {
                Root::State(_) => !in_arena,
                Root::Variable(_) => !in_state,
                _ => root.may_be_in_state(),
            };
            if matches!(root, Root::Held(_)) {
                self.trace.choices.push((site, Choice::Adopt));
            }
            if may_move && !stays && loan.borrower.is_none() {
                self.find(&loan, Reason::Stored);
            }
        }
    }

    /// Forgives the changes to the element that a loop is done with.
    fn resume(&mut self, collection: Reg, key: Reg, reads_values: bool) {
        let key = self.registers.key(key);
        let Some(known) = self.registers.0.get_mut(&collection) else {
            return;
        };
        for loan in &mut known.loans {
            let path = &loan.path;
            loan.changes.retain(|change| {
                let is_harmless = match change.path.steps.get(path.steps.len()) {
                    Some((_, changed)) => changed.is(&key) || !reads_values,
                    None => change.key.is(&key) && change.path.has_shape_of(path),
                };
                change.is_total || !is_harmless
            });
        }
        self.read(collection, Extent::Whole);
    }

    pub(super) fn find(&mut self, loan: &Loan, reason: Reason) {
        if !self.recall(loan, loan.latest_value()) && !loan.values.is_empty() {
            self.trace.findings.push(Finding {
                values: loan.values.clone(),
                root: loan.path.root,
                reason,
            });
        }
    }

    /// Notes that a change is seen through a loan.
    pub(super) fn see(&mut self, loan: &Loan, change: &Change, reason: Reason) {
        if self.recall(loan, Some(change.value)) {
            return;
        }
        let mut values = match self.trace.sources.get(&change.value).map(Vec::as_slice) {
            Some([source]) => source.values.clone(),
            _ => Vec::new(),
        };
        values.push(change.value);
        let root = change.path.root;
        self.trace.findings.push(Finding {
            values,
            root,
            reason,
        });
    }

    pub(super) fn read(&mut self, register: Reg, extent: Extent) {
        for loan in self.registers.loans(register).to_vec() {
            let extent = if loan.is_indirect {
                Extent::Whole
            } else {
                extent
            };
            let path = match extent {
                Extent::Word(offset) => loan.path.clone().plus(offset).spanning(1),
                _ => loan.path.clone(),
            };
            for change in &loan.changes {
                let is_seen = match extent {
                    Extent::Address if !loan.is_reference => change.path.leads_to(&path),
                    Extent::Address | Extent::Word(_) => change.path.reaches(&path),
                    Extent::Whole => change.path.meets(&path),
                };
                if is_seen || change.is_total {
                    self.see(&loan, change, Reason::Changed(change.step));
                }
            }
            if !matches!(extent, Extent::Address) {
                self.access(Access::Read {
                    path,
                    is_deep: matches!(extent, Extent::Whole),
                    values: loan.values,
                });
            }
        }
    }

    /// Where an address may point.
    pub(super) fn places(&self, register: Reg) -> Vec<Path> {
        let loans = self.registers.loans(register).iter();
        let direct = loans.filter(|loan| !loan.is_indirect);
        direct.map(|loan| loan.path.clone()).collect()
    }

    /// Notes a write to one of these places. `frees` says whether it is more than a number.
    pub(super) fn change(&mut self, places: &[Path], key: &Key, frees: bool) {
        if places.is_empty() {
            return self.change_everything();
        }
        if places.iter().any(|it| matches!(it.root, Root::Place(_))) {
            for state in self.passed {
                let variable = Path::whole(Root::State(state.0 as u32));
                self.mark(&variable, &Key::Unknown, false, false);
            }
        }
        for path in places {
            let is_vague = places.len() > 1 || path.is_too_deep();
            self.mark(path, key, frees && path.root.may_be_in_state(), is_vague);
        }
    }

    /// Notes a step of which nothing is known.
    pub(super) fn change_everything(&mut self) {
        self.access(Access::ReadAll);
        let loans = self.registers.0.values().flat_map(|it| &it.loans);
        for root in loans.map(|it| it.path.root).collect::<Vec<_>>() {
            self.mark(&Path::whole(root), &Key::Unknown, true, true);
        }
    }

    /// Marks every view that may see a write. Any other register that may see it has a new value from here on.
    fn mark(&mut self, path: &Path, key: &Key, frees: bool, is_vague: bool) {
        for (register, known) in &mut self.registers.0 {
            if known.loans.iter().all(|loan| loan.path.root != path.root) {
                continue;
            }
            let is_total = frees && (is_vague || known.is_vague());
            for loan in &mut known.loans {
                if loan.path.root != path.root || !is_total && !loan.path.meets(path) {
                    continue;
                }
                match loan.latest_value() {
                    Some(value) => loan.add_change(Change {
                        step: self.step,
                        path: path.clone(),
                        key: key.clone(),
                        value,
                        is_total: is_total || loan.is_indirect,
                    }),
                    None => known.term = Term::After(self.step, *register),
                }
            }
        }
    }
}
