//! The plan for one record type: which member fills each field, and how it is converted.

use super::Column;
use super::binding::{Binding, Tolerance, Wanted};
use super::path::Paths;
use super::spellings::Clash;
use super::target::Target;
use crate::records::fields::{Fields, Value};
use crate::records::scan::Node;
use crate::spelling::cited;
use pasc_vm::types::{TypeId, TypeTable};
use std::cell::{Cell, OnceCell, RefCell, RefMut};

/// Types are not recursive, so a table is in use for at most one record at a time.
pub struct Table {
    /// This and the next have an entry for each field.
    pub columns: Vec<Column>,
    pub(crate) fills: Vec<Fill>,
    pub(super) binding: RefCell<Binding>,
    paths: RefCell<Paths>,
    /// For an object that the reader has not scanned, such as one in a cell.
    pub nodes: RefCell<Vec<Node>>,
    /// Whether the present file has given it a record.
    pub(super) was_used: Cell<bool>,
    /// Whether the present file has given it rows of a table.
    pub(super) has_rows: Cell<bool>,
}

/// How a field gets its bytes.
pub(crate) struct Fill {
    pub target: Target,
    /// If an option names a path: its index. It is tried if no member has that very name.
    path: Option<usize>,
    /// Set once a record has left the field out.
    pub default: OnceCell<EncodedDefault>,
}

pub(crate) struct EncodedDefault {
    pub bytes: Vec<u8>,
    /// What it counts towards the limit for defaults.
    pub memory: usize,
}

/// A record whose members have been matched with the fields.
pub(crate) struct Bound<'b, 'r, 't> {
    table: &'b Table,
    binding: RefMut<'b, Binding>,
    pub fields: &'b Fields<'r, 't>,
    clash: &'b Clash,
    has_followed_path: Cell<bool>,
}

impl Table {
    pub(super) fn new(
        types: &TypeTable,
        record: TypeId,
        columns: Vec<Column>,
        learns: bool,
    ) -> Table {
        let wanted = columns.iter().map(|column| match &column.source {
            // The punctuation in an option counts, because `+1` is not `-1`.
            Some(source) => Wanted::named_or_numbered(source, Tolerance::Case),
            None => Wanted::named(&column.name, Tolerance::CaseAndPunctuation),
        });
        let mut paths = Vec::new();
        let fills = types
            .fields(record)
            .iter()
            .zip(&columns)
            .map(|(field, column)| {
                let path = column.source.as_ref().filter(|source| source.contains('.'));
                paths.extend(path.cloned());
                Fill {
                    target: Target::of(types, field.ty),
                    path: path.map(|_| paths.len() - 1),
                    default: OnceCell::new(),
                }
            });
        Table {
            fills: fills.collect(),
            paths: Paths::new(&paths, Tolerance::Nothing, learns).into(),
            binding: Binding::new(wanted.collect(), learns).into(),
            columns,
            nodes: RefCell::default(),
            was_used: Cell::new(false),
            has_rows: Cell::new(false),
        }
    }

    pub(super) fn start_file(&self) {
        self.binding.borrow_mut().start_file();
        self.has_rows.set(false);
        self.was_used.set(false);
        self.columns.iter().for_each(Column::start_file);
        self.paths.borrow_mut().start_file();
    }

    #[inline]
    pub(crate) fn bind<'b, 'r, 't>(
        &'b self,
        fields: &'b Fields<'r, 't>,
        clash: &'b Clash,
    ) -> Result<Bound<'b, 'r, 't>, String> {
        self.was_used.set(true);
        self.has_rows.update(|had| had || fields.has_header());
        let mut binding = self.binding.borrow_mut();
        if binding.bind(fields, clash) {
            for (index, column) in self.columns.iter().enumerate() {
                column
                    .is_in_file
                    .update(|was| was || binding.member(index).is_some());
            }
        }
        binding.settle(|binding| self.refuse_ties(binding, fields))?;
        Ok(Bound {
            table: self,
            binding,
            fields,
            clash,
            has_followed_path: Cell::new(false),
        })
    }

    /// Fails if two members match one field equally well, or one member matches two fields by their own names.
    #[cold]
    fn refuse_ties(&self, binding: &Binding, fields: &Fields) -> Result<(), String> {
        for (index, column) in self.columns.iter().enumerate() {
            let Some(member) = binding.only_member(index, fields, &column.name)? else {
                continue;
            };
            if column.source.is_some() || binding.is_exact(index) {
                continue;
            }
            for (earlier, rival) in self.columns[..index].iter().enumerate() {
                if rival.source.is_none() && binding.member(earlier) == Some(member) {
                    let name = cited(&fields.name(member));
                    return Err(format!(
                        "{name} matches both `{}` and `{}`",
                        rival.name, column.name
                    ));
                }
            }
        }
        Ok(())
    }
}

impl<'r, 't> Bound<'_, 'r, 't> {
    /// The index of the member that has a field's name.
    #[inline(always)]
    pub(crate) fn member(&self, field: usize) -> Option<usize> {
        self.binding.member(field)
    }

    /// The value of that member.
    #[inline(always)]
    pub(crate) fn value(&self, field: usize) -> Option<Value<'r, 't>> {
        Some(self.fields.value(self.binding.member(field)?))
    }

    /// The value at the end of a field's path, if it has one.
    pub(crate) fn nested_value(&self, field: usize) -> Result<Option<Value<'r, 't>>, String> {
        let Some(path) = self.table.fills[field].path else {
            return Ok(None);
        };
        let mut paths = self.table.paths.borrow_mut();
        if !self.has_followed_path.replace(true) {
            paths.start_record();
        }
        let value = paths.find(path, self.fields, self.clash)?;
        self.table.columns[field]
            .is_in_file
            .update(|was| was || value.is_some());
        Ok(value)
    }
}
