//! What a program says about its interface as a service: internal messages, the statuses of replies, and reliable mailboxes.

use pasc_vm::Value;
use pasc_vm::frame::MAX_ADDRESS_BYTES;
use pasc_vm::program::marks::Marks;

use super::checker::Checker;
use crate::diagnostics::{Diagnostic, codes};
use crate::source::Span;
use crate::syntax::ast;
use crate::syntax::shorthands::MAILBOX;
use crate::typed::constant::Constant;

/// A response with one of these has no body, or needs a header that a program cannot set. 503 and 507 tell callers to try again.
const UNUSABLE_STATUSES: [u16; 9] = [204, 205, 206, 401, 405, 407, 426, 503, 507];

impl Checker<'_> {
    pub(super) fn marks(&mut self) {
        let mut marks = Marks::default();
        for (_, item) in self.names.items() {
            if let ast::ItemKind::Message(ast::Fields {
                name,
                byte_order: Some(mark),
                ..
            }) = &item.kind
            {
                self.mark_message(name.text.clone(), mark, &mut marks);
            }
        }
        (0..self.names.constants.len()).for_each(|index| self.mark_mailbox(index, &mut marks));
        if let Some(ty) = marks.to_type(self.names.basic.bool) {
            self.names.intern(ty, Span::default());
        }
    }

    fn mark_message(&mut self, name: String, mark: &ast::Name, marks: &mut Marks) {
        let problem = match mark.text.strip_prefix("status ").map(str::parse) {
            None if mark.text == "internal" => {
                marks.internal.insert(name);
                return;
            }
            None => "expected `{`, `internal` or a status, such as `status 404`",
            Some(Ok(status @ (200..300 | 400..600))) if !UNUSABLE_STATUSES.contains(&status) => {
                marks.statuses.insert(name, status);
                return;
            }
            Some(_) => "a reply cannot have this status",
        };
        self.report(Diagnostic::new(&codes::BAD_MARK, mark.span, problem));
    }

    fn mark_mailbox(&mut self, index: usize, marks: &mut Marks) {
        let row = &self.names.constants[index];
        let (Some(owner), Constant::Known(Value::Int(size))) =
            (row.declared.name.text.strip_prefix(MAILBOX), &row.value)
        else {
            return;
        };
        self.functions.used_constants.insert(index);
        let problem = if !(1..=MAX_ADDRESS_BYTES).contains(&owner.len())
            || owner.starts_with(['#', '~'])
        {
            format!(
                "the name of a caller has 1 to {MAX_ADDRESS_BYTES} bytes, and does not begin with `#` or `~`"
            )
        } else if *size < 1 {
            "a mailbox must have room for at least one letter".to_owned()
        } else {
            marks.mailboxes.insert(owner.to_owned(), *size as u64);
            return;
        };
        self.report(Diagnostic::new(
            &codes::BAD_MARK,
            row.declared.name.span,
            problem,
        ));
    }
}
