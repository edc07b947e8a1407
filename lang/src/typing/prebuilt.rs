//! Decides which constants the machine builds once, when a process starts. Any other is written out at each use.
//!
//! A prebuilt constant is a further field of the parameters' record, with its value as the default. A constant that does
//! not fit there is written out too, so this never makes a program invalid.

use std::collections::BTreeMap;

use pasc_vm::Value;
use pasc_vm::types::{Field, Type, TypeId, TypeTable};

use super::checker::Checker;
use super::scope::Region;
use crate::source::Span;
use crate::typed::constant::{is_zero, literal_of, size};
use crate::typed::walk::{self, Visitor};
use crate::typed::*;

/// A record without elements, and with up to this many words to write, can stay in registers or be folded away.
const MAX_INLINE_WRITES: usize = 8;
/// Code that needs its own copy of a constant up to this size builds it from the literal.
const MAX_SMALL_WRITES: usize = 16;
/// The limit on the total size of all prebuilt constants. With headers and spare room, they still fit the machine's bound.
const MAX_PREBUILT_WORDS: usize = 1 << 21;

/// Where a constant value is declared.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Declaration {
    Constant(usize),
    /// The default of a record's field.
    Default(TypeId, usize),
}

/// The prebuilt constants so far.
#[derive(Default)]
pub(super) struct Prebuilt {
    /// The field of each, and whether it is small.
    ids: BTreeMap<Declaration, (ParamId, bool)>,
    pub(super) constants: Vec<(Field, Value)>,
    words: usize,
}

impl Checker<'_> {
    /// One use of a constant value.
    pub(super) fn use_constant(
        &mut self,
        declaration: Declaration,
        field: Field,
        value: Value,
        span: Span,
    ) -> Option<Expr> {
        if let Some(known) = self.prebuilt_use(declaration, field.ty, span) {
            return Some(known);
        }
        if !self.use_bytes(&field.name, size(&value), span) {
            return None;
        }
        let literal = literal_of(&value, field.ty, self.types(), span)?;
        let mut measure = Measure::new(self.types());
        walk::expr(&mut measure, &literal);
        let (writes, words) = (measure.writes, measure.words);
        if self.scope.region == Region::Constant
            || !measure.has_elements && writes <= MAX_INLINE_WRITES
        {
            return Some(literal);
        }
        let known = self.prebuilt.ids.get(&declaration).map(|it| it.0);
        let Some(id) = known.or_else(|| self.prebuild(field, value, words)) else {
            return Some(literal);
        };
        let (ty, is_small) = (literal.ty, writes <= MAX_SMALL_WRITES);
        self.prebuilt.ids.insert(declaration, (id, is_small));
        let kind = ExprKind::Prebuilt(id, is_small.then(|| literal.into()));
        Some(Expr::new(kind, ty, span))
    }

    /// One more use of a prebuilt constant, unless that use needs the literal.
    pub(super) fn prebuilt_use(
        &self,
        declaration: Declaration,
        ty: TypeId,
        span: Span,
    ) -> Option<Expr> {
        let (id, is_small) = *self.prebuilt.ids.get(&declaration)?;
        let needs_literal = is_small || self.scope.region == Region::Constant;
        (!needs_literal).then(|| Expr::new(ExprKind::Prebuilt(id, None), ty, span))
    }

    /// Gives a constant its field, if there is room.
    fn prebuild(&mut self, field: Field, value: Value, words: usize) -> Option<ParamId> {
        let record = self.record_with_constants(&field);
        if self.prebuilt.words + words > MAX_PREBUILT_WORDS || !self.types().can_lay_out(&record) {
            return None;
        }
        let id = ParamId(self.names.params.len() + self.prebuilt.constants.len());
        self.prebuilt.constants.push((field, value));
        self.prebuilt.words += words;
        Some(id)
    }

    fn record_with_constants(&self, added: &Field) -> Type {
        let params = self.names.params.values().filter_map(|row| {
            let name = row.declared.name.text.clone();
            Some(Field { name, ty: row.ty? })
        });
        let constants = self.prebuilt.constants.iter().map(|it| &it.0);
        Type::Record {
            name: "params".to_owned(),
            fields: params.chain(constants.chain([added]).cloned()).collect(),
        }
    }
}

/// What it takes to build a literal.
struct Measure<'t> {
    types: &'t TypeTable,
    /// The elements, and the fields that are not zero.
    writes: usize,
    /// The sum of the widths of all parts.
    words: usize,
    has_elements: bool,
}

impl<'t> Measure<'t> {
    fn new(types: &'t TypeTable) -> Self {
        Measure {
            types,
            writes: 0,
            words: 0,
            has_elements: false,
        }
    }
}

impl Visitor for Measure<'_> {
    fn expr(&mut self, part: &Expr) {
        let is_written = |it: &&Expr| !matches!(it.kind, ExprKind::Record(_)) && !is_zero(it);
        self.writes += match &part.kind {
            ExprKind::Record(fields) => fields.iter().filter(is_written).count(),
            ExprKind::List(items) | ExprKind::Set(items) => items.len(),
            ExprKind::Map(entries) => entries.len(),
            _ => 0,
        };
        self.words += self.types.width(part.ty) as usize;
        self.has_elements |= part.kind.is_collection() && !is_zero(part);
    }
}
