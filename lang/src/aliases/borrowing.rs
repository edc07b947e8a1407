//! Follows the loans of lists that borrow their elements.
//!
//! Such a list has a loan for each string and collection of its elements. It also has a loan of frozen memory, because the verifier
//! lets nothing change it, even if its elements are new. Whatever speaks against one of these loans is settled before any other
//! choice, and without a warning: the result is a copy that the source shows.

use pasc_vm::instructions::Reg;
use pasc_vm::types::{Type, TypeId, TypeTable};

use super::loans::{Borrower, Loan};
use super::notes::Site;
use super::path::{Path, Root};
use super::trace::{Extent, Tracer};

impl Tracer<'_> {
    pub(super) fn begin_borrowing(&mut self, cell: Reg, site: Site) {
        self.lend_to(
            cell,
            Some(Borrower::List(site)),
            Loan::new(Path::whole(Root::Frozen)),
        );
    }

    /// The list in the cell gets the words of a value. Later changes to the value's numbers do not reach the list.
    pub(super) fn borrow(&mut self, cell: Reg, value: Reg, list: TypeId) {
        self.read(cell, Extent::Address);
        self.read(value, Extent::Whole);
        let types = &self.module.types;
        let Some(&Type::List { element }) = types.get(list) else {
            unreachable!("only lists borrow");
        };
        let borrower = self
            .registers
            .loans(cell)
            .iter()
            .find_map(|loan| loan.borrower);
        let loans = self.registers.loans(value).to_vec();
        // A new value belongs to the list from now on.
        for loan in loans.iter().filter(|loan| !loan.values.is_empty()) {
            for offset in reference_offsets(types, element) {
                self.lend_to(
                    cell,
                    borrower,
                    loan.derived(true, |path| path.plus(offset).spanning(1)),
                );
            }
        }
    }

    fn lend_to(&mut self, cell: Reg, borrower: Option<Borrower>, loan: Loan) {
        if let Some(contents) = self.registers.0.get_mut(&cell) {
            contents.add(&Loan {
                is_indirect: true,
                borrower,
                ..loan
            });
        }
    }

    /// The register has just got the address of an element.
    pub(super) fn enter_element(&mut self, register: Reg) {
        let mut loans = self.registers.loans(register).to_vec();
        for loan in &mut loans {
            loan.borrower = loan.borrower.and(Some(Borrower::Element));
        }
        self.set(register, self.registers.term(register), &loans);
    }

    /// Ends a loan, if it came through such a list; whether it did. `value` is the step of the value that would otherwise be copied.
    pub(super) fn recall(&mut self, loan: &Loan, value: Option<usize>) -> bool {
        match loan.borrower {
            Some(Borrower::List(site)) => self.trace.recalled_lists.push(site),
            Some(Borrower::Element) => self.trace.recalled_elements.extend(value),
            None => return false,
        }
        true
    }
}

/// Where a value has its strings and collections.
fn reference_offsets(types: &TypeTable, ty: TypeId) -> Vec<u32> {
    if types.is_plain(ty) {
        return Vec::new();
    }
    if !types.is_in_place(ty) {
        return vec![0];
    }
    let mut offsets = Vec::new();
    for (index, field) in types.fields(ty).iter().enumerate() {
        let start = types.field_offset(ty, index);
        offsets.extend(
            reference_offsets(types, field.ty)
                .iter()
                .map(|offset| start + offset),
        );
    }
    offsets
}
