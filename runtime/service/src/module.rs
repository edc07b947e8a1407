//! The `.pasc` module that is compiled into every replicated program.

/// The folder of the module among the built-in files.
pub const FOLDER: &str = "builtin:paxos/service";
/// The file that the program uses, and the files that this one uses. Built programs hold these names.
pub const FILES: [&str; 3] = ["pasc_service.pasc", "pasc_calls.pasc", "pasc_mail.pasc"];

/// The text of a program that also uses this file. The `use` goes to the end, so that all lines keep their numbers.
pub fn with_use(text: &str, file: &str) -> String {
    format!("{text}\nuse \"./{file}\"\n")
}
