//! The part of a listing that says what the callers of a service can see.

use super::types;
use pasc_host::control::Control;
use pasc_vm::Program;
use pasc_vm::program::marks::Marks;

const TITLE: &str = "interface";
const INTERNAL: &str = "internal ";

pub(super) fn is_section(part: &str) -> bool {
    part.lines().next() == Some(TITLE)
}

/// The marks of a program, followed by a blank line. It is empty if there are none.
pub(super) fn section(program: &Program) -> String {
    let mut marks = Marks::of(program);
    let from_node = Control::of(program).harmless_inputs().into_iter().flatten();
    let from_node = from_node.filter_map(|it| program.find_fingerprint(it));
    marks
        .internal
        .extend(from_node.map(|it| program.message_name(it)));
    let internal = marks
        .internal
        .iter()
        .map(|name| format!("{INTERNAL}{name}"));
    let statuses = marks
        .statuses
        .iter()
        .map(|(name, status)| format!("status {status} for {name}"));
    let mailboxes = marks
        .mailboxes
        .iter()
        .map(|(owner, size)| format!("reliable mailbox {owner:?} for {size}"));
    let open = marks.open.iter().map(|name| format!("open {name}"));
    match Vec::from_iter(internal.chain(open).chain(statuses).chain(mailboxes)) {
        lines if lines.is_empty() => String::new(),
        lines => types::section(TITLE, lines),
    }
}

/// The whole part, from the other parts of a listing: each message that has a handler and is not internal has a route.
pub(super) fn with_routes(parts: &[&str]) -> Option<String> {
    let marks = parts
        .iter()
        .filter(|it| is_section(it))
        .flat_map(|it| it.lines().skip(1));
    let marks = Vec::from_iter(marks.map(str::trim));
    let handled = parts
        .iter()
        .filter_map(|it| it.strip_prefix("on ")?.split([' ', ',']).next());
    let public = handled.filter(|name| {
        name.starts_with(char::is_uppercase)
            && !marks
                .iter()
                .any(|it| it.strip_prefix(INTERNAL) == Some(name))
    });
    let routes =
        std::collections::BTreeSet::from_iter(public.map(|name| format!("route POST /{name}")));
    let lines = Vec::from_iter(
        routes
            .into_iter()
            .chain(marks.iter().map(|it| it.to_string())),
    );
    (!lines.is_empty()).then(|| types::section(TITLE, lines).trim_end().to_owned())
}
