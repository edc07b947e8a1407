//! The part of a listing that says what the callers of a service can see.

use pasc_host::control::Control;
use pasc_vm::Program;
use pasc_vm::program::HandlerKind;
use pasc_vm::program::marks::Marks;
use std::collections::BTreeSet;

/// The routes, and then the marks. Each message that has a handler and is not internal has a route.
pub(super) fn lines(program: &Program) -> Vec<String> {
    let mut marks = Marks::of(program);
    let from_node = Control::of(program).harmless_inputs().into_iter().flatten();
    let from_node = from_node.filter_map(|fingerprint| program.find_fingerprint(fingerprint));
    marks
        .internal
        .extend(from_node.map(|message| program.message_name(message)));
    let handlers = program.handlers.iter();
    let handled = handlers.filter(|handler| matches!(handler.kind, HandlerKind::Message(_)));
    let public = handled
        .map(|handler| &handler.name)
        .filter(|name| name.starts_with(char::is_uppercase) && !marks.internal.contains(*name));
    let routes = BTreeSet::from_iter(public.map(|name| format!("route POST /{name}")));
    let internal = marks.internal.iter().map(|name| format!("internal {name}"));
    let open = marks.open.iter().map(|name| format!("open {name}"));
    let statuses = marks
        .statuses
        .iter()
        .map(|(name, status)| format!("status {status} for {name}"));
    let mailboxes = marks
        .mailboxes
        .iter()
        .map(|(owner, size)| format!("reliable mailbox {owner:?} for {size}"));
    routes
        .into_iter()
        .chain(internal)
        .chain(open)
        .chain(statuses)
        .chain(mailboxes)
        .chain(marks.quotes_decimals.then(|| "decimals as text".to_owned()))
        .chain(marks.quotes_dates.then(|| "dates as text".to_owned()))
        .collect()
}
