//! What the registers refer to at one point of the code, and which writes have happened there since.
//!
//! The verifier refuses code that uses a register after a write may have freed its memory, and it knows less than this
//! stage could. [`Contents::is_vague`] names the cases in which it cannot tell fields apart, so that both agree.

use std::collections::BTreeMap;
use std::ops::RangeInclusive;

use pasc_vm::instructions::Reg;

use super::notes::Site;
use super::path::{Key, Path, Root, Term};

/// So many loans are quicker to search than to index.
const FEW_LOANS: usize = 8;

/// Memory that a register may refer to.
#[derive(Clone, PartialEq, Debug)]
pub(super) struct Loan {
    /// Where the address points, or where the reference was loaded from.
    pub(super) path: Path,
    pub(super) is_reference: bool,
    /// The register refers to a record that was built from this value, or to some part of such a record.
    pub(super) is_indirect: bool,
    /// The steps with notes of values through which it certainly came, the latest last. Without any, the register stands
    /// for a place or a new value, and so is meant to see writes.
    pub(super) values: Vec<usize>,
    pub(super) changes: Vec<Change>,
    pub(super) borrower: Option<Borrower>,
}

/// How a loan came through a list that borrows its elements.
#[derive(Clone, Copy, PartialEq, Debug)]
pub(super) enum Borrower {
    /// The register refers to the list that is made at this site.
    List(Site),
    /// It refers to an element of such a list.
    Element,
}

/// A write that a loan has lived through.
#[derive(Clone, PartialEq, Debug)]
pub(super) struct Change {
    pub(super) step: usize,
    pub(super) path: Path,
    /// The only key that a write to a map concerns.
    pub(super) key: Key,
    /// The value to decide about if the change is seen.
    pub(super) value: usize,
    /// Every use of the register sees it.
    pub(super) is_total: bool,
}

impl Loan {
    pub(super) fn new(path: Path) -> Loan {
        Loan {
            path,
            is_reference: false,
            is_indirect: false,
            values: Vec::new(),
            changes: Vec::new(),
            borrower: None,
        }
    }

    pub(super) fn latest_value(&self) -> Option<usize> {
        self.values.last().copied()
    }

    /// The loan of an address or reference that was computed from this one.
    pub(super) fn derived(&self, is_reference: bool, go: impl FnOnce(Path) -> Path) -> Loan {
        let mut loan = self.clone();
        if !loan.is_indirect {
            (loan.path, loan.is_reference) = (go(loan.path), is_reference);
        }
        loan
    }

    /// Whether both can be joined into one loan.
    fn is_like(&self, other: &Loan) -> bool {
        self.latest_value() == other.latest_value()
            && self.is_reference == other.is_reference
            && self.is_indirect == other.is_indirect
            && self.borrower == other.borrower
            && self.path.has_shape_of(&other.path)
    }

    fn join(&mut self, other: &Loan) {
        self.path.join(&other.path);
        self.values.retain(|value| other.values.contains(value));
        for change in &other.changes {
            self.add_change(change.clone());
        }
    }

    pub(super) fn add_change(&mut self, change: Change) {
        let is_same = |known: &&mut Change| {
            (known.step, known.value) == (change.step, change.value)
                && known.path.has_shape_of(&change.path)
        };
        match self.changes.iter_mut().find(is_same) {
            Some(known) => {
                known.path.join(&change.path);
                known.key.join(&change.key);
                known.is_total |= change.is_total;
            }
            None => self.changes.push(change),
        }
    }
}

/// What is known of a register.
#[derive(Clone, PartialEq, Debug)]
pub(super) struct Contents {
    pub(super) term: Term,
    pub(super) loans: Vec<Loan>,
}

impl Contents {
    pub(super) fn add(&mut self, loan: &Loan) {
        match self.loans.iter_mut().find(|known| known.is_like(loan)) {
            Some(known) => known.join(loan),
            None => self.loans.push(loan.clone()),
        }
    }

    /// The same as [`Contents::add`] for each loan. The value of a long `match` has loans from every arm, so it does not search them all.
    pub(super) fn add_all(&mut self, loans: &[Loan]) {
        if loans.len() <= FEW_LOANS {
            return loans.iter().for_each(|loan| self.add(loan));
        }
        let kind = |loan: &Loan| (loan.latest_value(), loan.path.root);
        let mut by_kind: BTreeMap<_, Vec<usize>> = BTreeMap::new();
        for (index, known) in self.loans.iter().enumerate() {
            by_kind.entry(kind(known)).or_default().push(index);
        }
        for loan in loans {
            let candidates = by_kind.entry(kind(loan)).or_default();
            match candidates
                .iter()
                .find(|index| self.loans[**index].is_like(loan))
            {
                Some(index) => self.loans[*index].join(loan),
                None => {
                    candidates.push(self.loans.len());
                    self.loans.push(loan.clone());
                }
            }
        }
    }

    /// Whether the verifier knows only the variables that the register depends on.
    pub(super) fn is_vague(&self) -> bool {
        let mut known = self.loans.iter().filter(|it| !it.path.root.is_in_arena());
        let Some(first) = known.clone().next() else {
            return false;
        };
        known
            .any(|it| it.is_indirect || it.path.is_too_deep() || !it.path.has_shape_of(&first.path))
    }
}

/// What is known of all registers that matter.
#[derive(Clone, PartialEq, Debug, Default)]
pub(super) struct Registers(pub(super) BTreeMap<Reg, Contents>);

impl Registers {
    pub(super) fn loans(&self, register: Reg) -> &[Loan] {
        self.0.get(&register).map_or(&[], |known| &known.loans)
    }

    pub(super) fn term(&self, register: Reg) -> Option<Term> {
        Some(self.0.get(&register)?.term.clone())
    }

    pub(super) fn key(&self, register: Reg) -> Key {
        self.term(register).map_or(Key::Unknown, Key::Is)
    }

    /// Gives the memory that all loans know as `old` another root.
    pub(super) fn rename(&mut self, old: Root, new: Root) {
        for loan in self.0.values_mut().flat_map(|contents| &mut contents.loans) {
            if loan.path.root == old {
                loan.path.root = new;
                loan.changes
                    .iter_mut()
                    .for_each(|change| change.path.root = new);
            }
        }
    }

    /// Control goes back to the top of a loop with these steps, so the terms that they have made are about to be reused.
    pub(super) fn forget_turn(&mut self, steps: &RangeInclusive<usize>) {
        for (register, known) in &mut self.0 {
            if known.term.depends_on(steps) {
                known.term = Term::After(*steps.start(), *register);
            }
            for loan in &mut known.loans {
                loan.path.forget_keys(steps);
                for change in &mut loan.changes {
                    change.path.forget_keys(steps);
                    change.key.forget(steps);
                }
            }
        }
    }

    /// Adds what comes to a label by another way.
    pub(super) fn join(&mut self, other: &Registers, label: usize) {
        for (register, more) in &other.0 {
            let known = self.0.entry(*register).or_insert_with(|| more.clone());
            if known.term != more.term {
                known.term = Term::After(label, *register);
            }
            known.add_all(&more.loans);
        }
    }
}
