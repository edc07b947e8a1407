//! The exit codes of all commands.

/// How a command ended. When several codes apply, the greatest wins.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
#[repr(u8)]
pub enum Code {
    /// Success.
    Done = 0,
    /// A problem was found: an error in a program, a failed test, a violated invariant.
    Found = 1,
    /// Wrong arguments.
    Usage = 2,
    /// A runtime error in a handler.
    Runtime = 3,
    /// Corruption was detected.
    Trap = 4,
    /// A file cannot be read or written, or is malformed.
    Io = 5,
    /// A limit was reached before the result was known.
    Undecided = 6,
}

impl From<Code> for std::process::ExitCode {
    fn from(code: Code) -> std::process::ExitCode {
        std::process::ExitCode::from(code as u8)
    }
}
