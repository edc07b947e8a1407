//! What the library had in earlier releases. The files beside this one never change.

/// The text of a module with the code that it had in 0.1.3. The listings of that release show this code.
pub fn module(name: &str) -> Option<&'static str> {
    match name {
        "decimal" => Some(include_str!("decimal.txt")),
        _ => crate::module(name),
    }
}
