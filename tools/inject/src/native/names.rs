//! The names of functions in machine code.

/// The only functions that are named after a type argument.
const DROP: &str = "core::ptr::drop";

/// The path of a function, as it stands in the source. Type arguments are left out, because they name the crate that calls the function.
pub(crate) fn function_name(symbol: &str) -> String {
    let name = addr2line::demangle_auto(symbol.into(), None);
    match name.starts_with(DROP) {
        true => name.into_owned(),
        false => without_arguments(&name),
    }
}

fn without_arguments(name: &str) -> String {
    let mut path = String::new();
    // Where each open bracket stands in `path`.
    let mut open = Vec::new();
    for letter in name.chars() {
        if letter == '<' {
            open.push(path.len());
        }
        let is_closing = letter == '>' && !path.ends_with('-');
        path.push(letter);
        let Some(start) = open.pop_if(|_| is_closing) else {
            continue;
        };
        let (before, brackets) = path.split_at(start);
        if before.ends_with(|it: char| it.is_alphanumeric() || "_:".contains(it)) {
            path.truncate(before.trim_end_matches("::").len());
        } else if !brackets.contains(" as ") {
            path.pop();
            path.remove(start);
        }
    }
    path
}

#[cfg(test)]
mod tests {
    use super::without_arguments;

    #[test]
    fn a_name_has_no_type_arguments() {
        for (full, short) in [
            ("malloc", "malloc"),
            ("host::read::<sim::Disk, fn(u8) -> u8>", "host::read"),
            ("<host::Core>::swap::<sim::Wires>", "host::Core::swap"),
            (
                "<host::Log<sim::Disk>>::sync::<<sim::World>::run::{closure#1}>::{closure#0}",
                "host::Log::sync::{closure#0}",
            ),
            (
                "<vm::Hardened<vm::Threaded> as vm::Gate<u8>>::handle",
                "<vm::Hardened as vm::Gate>::handle",
            ),
        ] {
            assert_eq!(without_arguments(full), short);
        }
    }
}
