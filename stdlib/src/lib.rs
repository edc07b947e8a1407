//! The standard library: modules in the language, which programs use as `std.name`.
//!
//! In: a name. Out: the text of the module. The native functions of the language are in the machine's
//! own registry, `pasc_vm::natives`.
//!
//! This crate is internal to pasc, and has no stable API.

macro_rules! modules {
    ($($name:literal)+) => {
        /// Every module, by name.
        const MODULES: &[(&str, &str)] = &[$(($name, include_str!(concat!("../", $name, ".pasc")))),+];
    };
}
modules! {
    "ballot" "bytes" "checkpoint" "clock" "date" "decimal" "list" "lww" "map" "math" "merkle" "port" "quorum" "random" "ring" "text" "window"
}

/// The text of a module.
pub fn module(name: &str) -> Option<&'static str> {
    let found = MODULES.iter().find(|module| module.0 == name)?;
    Some(found.1)
}

/// Whether `module.name` means the module's member even if the program has a value named `module` with such a field or method.
///
/// It does for the members in `prevailing.txt`, because programs rely on that. Never add to that list: a new member must give
/// way, or it would change what an existing program means.
pub fn prevails(module: &str, name: &str) -> bool {
    let words = include_str!("prevailing.txt")
        .split_whitespace()
        .skip_while(|word| word.strip_suffix(':') != Some(module));
    words
        .skip(1)
        .take_while(|word| !word.ends_with(':'))
        .any(|word| word == name)
}

/// The module that declares a record or enum.
pub fn module_of_type(name: &str) -> Option<&'static str> {
    let declares = |line: &str| {
        let rest = line.strip_prefix("record ").or(line.strip_prefix("enum "));
        rest.and_then(|rest| rest.split([' ', '<']).next()) == Some(name)
    };
    Some(
        MODULES
            .iter()
            .find(|(_, text)| text.lines().any(declares))?
            .0,
    )
}

/// The names of all modules.
pub fn names() -> impl Iterator<Item = &'static str> {
    MODULES.iter().map(|module| module.0)
}

#[cfg(test)]
mod tests {
    use super::{module, names};

    #[test]
    fn every_module_says_what_it_is_for_and_tests_itself() {
        assert!(names().count() >= 11);
        for name in names() {
            let text = module(name).unwrap_or_default();
            assert!(text.starts_with("//! "), "{name}");
            // Only a part of a program may call native functions, so `tests/stdlib/mod.rs` knows where those modules have their tests.
            assert!(
                text.contains("\ntest \"") || text.contains("native_"),
                "{name}"
            );
        }
        assert_eq!(module("quorums"), None);
    }
}
