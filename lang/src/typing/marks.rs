//! What a program says about its interface as a service: internal and open messages, the statuses of replies, and reliable mailboxes.

use std::collections::BTreeMap;

use pasc_vm::Value;
use pasc_vm::frame::MAX_ADDRESS_BYTES;
use pasc_vm::program::marks::Marks;

use super::checker::Checker;
use crate::diagnostics::{Diagnostic, codes};
use crate::resolve::declared_twice;
use crate::source::Span;
use crate::syntax::ast;

/// A response with one of these has no body, or needs a header that a program cannot set. 503 and 507 tell callers to try again.
const UNUSABLE_STATUSES: [u16; 9] = [204, 205, 206, 401, 405, 407, 426, 503, 507];

impl Checker<'_> {
    /// The size of each reliable mailbox, by its owner.
    pub(super) fn mailboxes(&mut self) -> BTreeMap<String, u64> {
        let (mut sizes, mut declared) = (BTreeMap::new(), BTreeMap::new());
        for (module, item) in self.names.items() {
            let ast::ItemKind::Mailbox(mailbox) = &item.kind else {
                continue;
            };
            let owner = &mailbox.owner;
            let first = *declared.entry((module, &owner.text)).or_insert(owner.span);
            if first != owner.span {
                self.report(declared_twice(&mailbox.title(), first));
            } else if let Some(size) = self.in_module(module, |it| it.mailbox_size(mailbox)) {
                sizes.insert(owner.text.clone(), size);
            }
        }
        sizes
    }

    pub(super) fn marks(&mut self, mailboxes: BTreeMap<String, u64>) -> Marks {
        let mut marks = Marks {
            mailboxes,
            quotes_by_default: self.is_service() && self.has_decimal_or_date(),
            ..Marks::default()
        };
        for (_, item) in self.names.items() {
            if let ast::ItemKind::Message(message) = &item.kind
                && let Some(mark) = &message.mark
            {
                self.mark_message(message.name.text.clone(), mark, &mut marks);
            }
        }
        if let Some(ty) = marks.to_type(self.names.basic.bool) {
            self.names.intern(ty, Span::default());
        }
        marks
    }

    /// The module that makes a program a service declares this variable.
    fn is_service(&self) -> bool {
        self.names.items().iter().any(|(_, item)| {
            matches!(&item.kind, ast::ItemKind::State(variables) if variables.iter().any(|it| it.name.text == "pasc_version"))
        })
    }

    fn has_decimal_or_date(&self) -> bool {
        let is_declared = |name| self.names.record(name).is_some();
        self.names.decimal.or(self.names.date).is_some()
            || is_declared("Decimal")
            || is_declared("Date")
    }

    fn mark_message(&mut self, name: String, mark: &ast::Mark, marks: &mut Marks) {
        let problem = match (mark.word.as_str(), mark.number.as_deref().map(str::parse)) {
            ("internal", None) => {
                marks.internal.insert(name);
                return;
            }
            ("open", None) => {
                marks.open.insert(name);
                return;
            }
            ("status", Some(Ok(status @ (200..300 | 400..600))))
                if !UNUSABLE_STATUSES.contains(&status) =>
            {
                marks.statuses.insert(name, status);
                return;
            }
            ("status", Some(_)) => "a reply cannot have this status",
            _ => "expected `{`, `internal`, `open` or a status, such as `status 404`",
        };
        self.report(Diagnostic::new(&codes::BAD_MARK, mark.span, problem));
    }

    fn mailbox_size(&mut self, mailbox: &ast::Mailbox) -> Option<u64> {
        let size = match &mailbox.size {
            Some(size) => self.constant(size, Some(self.names.basic.int)),
            None => Some(Value::Int(ast::Mailbox::DEFAULT_SIZE as i64)),
        };
        let (owner, Some(Value::Int(size))) = (&mailbox.owner.text, size) else {
            return None;
        };
        let problem = if !(1..=MAX_ADDRESS_BYTES).contains(&owner.len())
            || owner.starts_with(['#', '~'])
        {
            format!(
                "the name of a caller has 1 to {MAX_ADDRESS_BYTES} bytes, and does not begin with `#` or `~`"
            )
        } else if size < 1 {
            "a mailbox must have room for at least one letter".to_owned()
        } else {
            return Some(size as u64);
        };
        self.reject(Diagnostic::new(
            &codes::BAD_MARK,
            mailbox.owner.span,
            problem,
        ))
    }
}
