//! What the library had in earlier releases. The files beside this one never change.

/// The functions and constants of 0.1.2: each module's name with a colon, followed by its members.
const MEMBERS: &str = include_str!("members.txt");

/// The text of a module with the code that it had in 0.1.3. The listings of that release show this code.
pub fn module(name: &str) -> Option<&'static str> {
    match name {
        "decimal" => Some(include_str!("decimal.txt")),
        _ => crate::module(name),
    }
}

/// Whether `module.name` means the module's member even if the program has a value named `module` with such a field or method. It does
/// for the members of 0.1.2, because programs may rely on that. Later members give way.
pub fn hides_members(module: &str, name: &str) -> bool {
    let words = MEMBERS
        .split_whitespace()
        .skip_while(|word| word.strip_suffix(':') != Some(module));
    words
        .skip(1)
        .take_while(|word| !word.ends_with(':'))
        .any(|word| word == name)
}
