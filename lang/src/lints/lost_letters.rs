//! Reports letters that may never reach their reliable mailbox.
//!
//! A handler's first message to its caller is the answer to the call. So if the owner of a mailbox makes the call, a letter that the
//! handler sends before its reply leaves as that answer, and is not stored.

use std::collections::{BTreeMap, BTreeSet};

use pasc_vm::Value;
use pasc_vm::natives::Native;
use pasc_vm::program::marks::Marks;
use pasc_vm::types::TypeTable;

use crate::diagnostics::{Diagnostic, codes, is_one_slip_from};
use crate::source::Span;
use crate::typed::walk::{self, Visitor};
use crate::typed::*;

/// The addresses that an expression is known to stand for. For a parameter, that is its default.
fn known_addresses(expr: &Expr, module: &Module) -> Vec<String> {
    match &expr.kind {
        ExprKind::Blob(bytes) => vec![String::from_utf8_lossy(bytes).into_owned()],
        ExprKind::List(items) | ExprKind::Set(items) => items
            .iter()
            .flat_map(|it| known_addresses(it, module))
            .collect(),
        ExprKind::Prebuilt(_, Some(literal)) => known_addresses(literal, module),
        ExprKind::Param(param) => match module.params.get(param.0).map(|it| &it.default) {
            Some(Some(Value::Address(address))) => vec![address.clone()],
            _ => Vec::new(),
        },
        _ => Vec::new(),
    }
}

/// Follows a handler whose caller is `owner`, for as long as that caller has no answer.
struct Unanswered<'m> {
    module: &'m Module,
    owner: &'m str,
    /// The receivers of the letters that can be the answer.
    letters: BTreeSet<Span>,
    /// For each function that has been visited, whether it can return without having answered.
    functions: BTreeMap<FunctionId, bool>,
    /// Whether the current function can do so by `return`.
    has_returned: bool,
}

/// The functions that the head of a statement calls.
#[derive(Default)]
struct Calls(Vec<FunctionId>);

impl Visitor for Calls {
    fn call(&mut self, function: FunctionId) {
        self.0.push(function);
    }
}

/// These methods return whether the code can reach its end without having answered.
impl Unanswered<'_> {
    fn block(&mut self, block: &Block) -> bool {
        block.statements.iter().all(|it| self.statement(it))
            && block.value.iter().all(|it| self.value(it))
    }

    fn function(&mut self, id: FunctionId) -> bool {
        if let Some(goes_on) = self.functions.get(&id) {
            return *goes_on;
        }
        let function = &self.module.functions[id.0];
        self.functions.insert(id, true);
        if !function.effects.messages {
            return true;
        }
        let outer = std::mem::take(&mut self.has_returned);
        let goes_on = self.block(&function.body.block) || self.has_returned;
        self.has_returned = outer;
        self.functions.insert(id, goes_on);
        goes_on
    }

    fn value(&mut self, expr: &Expr) -> bool {
        match &expr.kind {
            ExprKind::Native(Native::Fail | Native::FailWith, _) => false,
            ExprKind::Block(block) => self.block(block),
            ExprKind::If { arms, otherwise } => self.arms(arms, Some(otherwise)),
            ExprKind::Call(function, _) => self.function(*function),
            _ => self.may_call(|calls| walk::expr(calls, expr)),
        }
    }

    /// Visits functions that need not be called.
    fn may_call(&mut self, find: impl FnOnce(&mut Calls)) -> bool {
        let mut calls = Calls::default();
        find(&mut calls);
        calls.0.into_iter().for_each(|it| _ = self.function(it));
        true
    }

    fn arms(&mut self, arms: &[Arm], otherwise: Option<&Block>) -> bool {
        let mut goes_on = false;
        for arm in arms {
            let holds = Vec::from_iter(arm.conditions.iter().map(|it| self.truth(&it.holds)));
            for condition in &arm.conditions {
                self.value(&condition.holds);
            }
            goes_on |= !holds.contains(&Some(false)) && self.block(&arm.block);
            if holds.iter().all(|it| *it == Some(true)) {
                return goes_on;
            }
        }
        otherwise.is_none_or(|it| self.block(it)) || goes_on
    }

    fn statement(&mut self, statement: &Statement) -> bool {
        match &statement.kind {
            StatementKind::Send { to, .. } | StatementKind::Broadcast { to, .. } => {
                let is_letter = known_addresses(to, self.module).contains(&self.owner.to_owned());
                if is_letter {
                    self.letters.insert(to.span);
                }
                !is_letter && !matches!(to.kind, ExprKind::Sender)
            }
            StatementKind::If { arms, otherwise } => self.arms(arms, otherwise.as_ref()),
            StatementKind::Block(block) => self.block(block),
            StatementKind::For { body, .. } | StatementKind::While { body, .. } => {
                self.block(body);
                true
            }
            StatementKind::Attempt(it) => self.block(&it.body) | self.block(&it.otherwise),
            StatementKind::Call(function, _) => self.function(*function),
            StatementKind::Let { value, .. } | StatementKind::Expr(value) => self.value(value),
            StatementKind::Return(value) => {
                self.has_returned |= value.iter().all(|it| self.value(it));
                false
            }
            StatementKind::Break | StatementKind::Continue | StatementKind::Undo => false,
            _ => self.may_call(|calls| walk::head(calls, statement)),
        }
    }
}

impl Unanswered<'_> {
    /// The value of a condition, if the caller decides it.
    fn truth(&self, condition: &Expr) -> Option<bool> {
        let is_owner = |other: &Expr| match known_addresses(other, self.module) {
            _ if matches!(other.kind, ExprKind::SelfAddress) => Some(false),
            known if known.is_empty() => None,
            known => Some(known.iter().any(|it| it == self.owner)),
        };
        let is_caller = |left: &Expr, right: &Expr| match (&left.kind, &right.kind) {
            (ExprKind::Sender, _) => is_owner(right),
            (_, ExprKind::Sender) => is_owner(left),
            _ => None,
        };
        let either = |left, right, decides: bool| match [self.truth(left), self.truth(right)] {
            both if both.contains(&Some(decides)) => Some(decides),
            [left, right] => left.and(right),
        };
        match &condition.kind {
            ExprKind::Not(inner) => self.truth(inner).map(|it| !it),
            ExprKind::And(left, right) => either(left, right, false),
            ExprKind::Or(left, right) => either(left, right, true),
            ExprKind::Compare(Comparison::NotEqual, left, right) => {
                is_caller(left, right).map(|it| !it)
            }
            ExprKind::Compare(Comparison::Equal, left, right)
            | ExprKind::Contains(left, right)
            | ExprKind::ListContains(left, right) => is_caller(left, right),
            _ => None,
        }
    }
}

/// The known receivers of all messages.
struct Receivers<'m> {
    module: &'m Module,
    found: BTreeSet<(Span, String)>,
}

impl Visitor for Receivers<'_> {
    fn statement(&mut self, statement: &Statement) {
        if let StatementKind::Send { to, .. } | StatementKind::Broadcast { to, .. } =
            &statement.kind
        {
            let addresses = known_addresses(to, self.module).into_iter();
            self.found.extend(addresses.map(|it| (to.span, it)));
        }
    }
}

pub(super) fn check(module: &Module, marks: &Marks, types: &TypeTable) -> Vec<Diagnostic> {
    let mut found = Vec::new();
    for owner in marks.mailboxes.keys() {
        warn_of_answers(module, marks, types, owner, &mut found);
    }
    if !marks.mailboxes.is_empty() {
        warn_of_misspelt_receivers(module, marks, &mut found);
    }
    found
}

fn warn_of_answers(
    module: &Module,
    marks: &Marks,
    types: &TypeTable,
    owner: &str,
    out: &mut Vec<Diagnostic>,
) {
    let (mut callers, mut taken) = (BTreeMap::new(), BTreeSet::new());
    let mut search = Unanswered {
        module,
        owner,
        letters: BTreeSet::new(),
        functions: BTreeMap::new(),
        has_returned: false,
    };
    for handler in &module.handlers {
        let Event::Message(message) = handler.event else {
            continue;
        };
        let name = types.name(module.messages[message.0 as usize].record);
        let guard = handler
            .guard
            .as_ref()
            .and_then(|it| it.block.value.as_ref());
        let applies = guard.map_or(Some(true), |it| search.truth(it));
        if !marks.internal.contains(&name) && !taken.contains(&message) && applies != Some(false) {
            search.block(&handler.body.block);
        }
        // Later handlers never get this caller's message.
        taken.extend((applies == Some(true)).then_some(message));
        for letter in std::mem::take(&mut search.letters) {
            callers.entry(letter).or_insert_with(|| name.clone());
        }
    }
    for (letter, name) in callers {
        let message = format!(
            "if `{owner}` itself calls `{name}`, this letter becomes the answer, and never reaches its mailbox"
        );
        let hint = format!(
            "send the answer first, as in `reply Done` with `message Done`. If `{owner}` never makes this call, add `when sender != \"{owner}\"`"
        );
        out.push(Diagnostic::new(&codes::LETTER_AS_ANSWER, letter, message).hint(hint));
    }
}

fn warn_of_misspelt_receivers(module: &Module, marks: &Marks, out: &mut Vec<Diagnostic>) {
    let found = BTreeSet::new();
    let mut receivers = Receivers { module, found };
    let functions = module.functions.iter().map(|it| &it.body);
    for body in module.handlers.iter().map(|it| &it.body).chain(functions) {
        walk::block(&mut receivers, &body.block);
    }
    for (span, receiver) in receivers.found {
        let mut owners = marks.mailboxes.keys();
        if !marks.mailboxes.contains_key(&receiver)
            && let Some(owner) = owners.find(|it| is_one_slip_from(&receiver, it))
        {
            let message =
                format!("`{receiver}` has no reliable mailbox, so its letters can be dropped");
            let hint = format!(
                "did you mean `{owner}`? If not, declare `reliable mailbox \"{receiver}\"` too, or rename one of them"
            );
            out.push(Diagnostic::new(&codes::MISSPELT_RECEIVER, span, message).hint(hint));
        }
    }
}
