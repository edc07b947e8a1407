//! `record.pack()` and `Record.unpack(bytes)`.

use pasc_vm::packing::PackingId;
use pasc_vm::types::{Type, TypeId};

use super::call::Given;
use super::checker::Checker;
use crate::diagnostics::{Diagnostic, codes};
use crate::mistakes::MAKE_DECIMAL;
use crate::source::Span;
use crate::syntax::ast;
use crate::typed::*;

impl Checker<'_> {
    /// The packed layout of a record; reports it at `span` if there is none.
    fn packing_of(&mut self, record: TypeId, span: Span) -> Option<PackingId> {
        if let Some(known) = self.names.packed.of(record) {
            return known;
        }
        let name = self.type_name(record);
        let message = format!("`{name}` has no packed layout");
        let hint = match self.types().get(record) {
            Some(Type::Record { .. }) => {
                format!("declare it with a byte order: `record {name} big_endian {{ … }}`")
            }
            _ => "only records can have one".to_string(),
        };
        self.reject(Diagnostic::new(&codes::UNKNOWN_METHOD, span, message).hint(hint))
    }

    /// `record.pack()`
    pub(super) fn pack(
        &mut self,
        record: Expr,
        name: &ast::Name,
        arguments: &[ast::Expr],
        span: Span,
    ) -> Option<Expr> {
        let [] = self.arguments(name, arguments)?;
        let packing = self.packing_of(record.ty, name.span)?;
        let kind = ExprKind::Pack(packing, record.into());
        let ty = self.names.basic.bytes;
        Some(Expr::new(kind, ty, span))
    }

    /// `Record.unpack(bytes)` or `Record.unpack(bytes, at)`
    pub(super) fn type_call(
        &mut self,
        of: &str,
        of_span: Span,
        name: &ast::Name,
        arguments: &[ast::Expr],
        span: Span,
    ) -> Option<Expr> {
        let of = ast::Name {
            text: of.to_string(),
            span: of_span,
        };
        let Some(record) = self.names.record(&of.text) else {
            self.unknown_record(&of);
            return None;
        };
        if name.text != "unpack" {
            let message = format!("`{}` has no function `{}`", of.text, name.text);
            let hint = match self.names.near(name, ["unpack"]) {
                _ if record.is_some_and(|ty| self.is_decimal(ty)) => MAKE_DECIMAL.into(),
                None => format!("to make a record, write `{} {{ … }}`", of.text).into(),
                Some(near) => near,
            };
            let code = &codes::UNKNOWN_FUNCTION;
            return self.reject(Diagnostic::new(code, name.span, message).advise(hint));
        }
        let record = record?;
        self.packing_of(record, of.span)?;
        let function = match arguments.len() {
            1 => "unpack",
            2 => "unpack_at",
            _ => {
                let message = "`unpack` takes the bytes, and optionally a variable with the index to start at";
                return self.reject(Diagnostic::new(&codes::WRONG_COUNT, name.span, message));
            }
        };
        let given = arguments.iter().map(Given::Written).collect();
        let hint = self.option_of(record, span)?;
        self.prelude_value(function, given, name, Some(hint), span)
    }

    /// What the machine finds in bytes: an option of a record, and the index after it. `ty` is that pair's type.
    pub(super) fn unpacking(
        &mut self,
        name: &ast::Name,
        arguments: &[ast::Expr],
        ty: TypeId,
        span: Span,
    ) -> Option<Expr> {
        let basic = self.names.basic;
        let [source, from] = self.arguments(name, arguments)?;
        let (source, from) = (
            self.expr_of(source, basic.bytes)?,
            self.expr_of(from, basic.int)?,
        );
        let option = self.types().fields(ty).first()?.ty;
        let packing = self.packing_of(self.names.option_value(option)?, span)?;
        let kind = ExprKind::Unpack(packing, source.into(), from.into());
        Some(Expr::new(kind, ty, span))
    }
}
