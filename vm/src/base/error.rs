//! Runtime errors of handlers, and reasons to refuse an input. Two tables.
//!
//! After a runtime error the state is unchanged, nothing was sent and the process continues. After a
//! refusal no handler has run. Programs can read the text of a runtime error, and replicas must agree on it, so it never changes.

use super::trap::Trap;
use std::num::NonZeroU64;

macro_rules! codes {
    ($(#[doc = $doc:literal])* $type:ident $prefix:literal: $($code:literal $name:ident $text:literal;)+) => {
        $(#[doc = $doc])*
        #[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
        #[repr(u8)]
        pub enum $type { $(#[doc = $text] $name = $code,)+ }

        impl $type {
            /// Every row of the table.
            pub const ALL: &[$type] = &[$($type::$name),+];

            /// The stable code, for example `R03`.
            pub fn code(self) -> String {
                format!("{}{:02}", $prefix, self as u8)
            }

            /// One phrase for people.
            pub fn text(self) -> &'static str {
                match self { $($type::$name => $text,)+ }
            }
        }

        impl std::fmt::Display for $type {
            fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
                f.write_str(self.text())
            }
        }
    };
}

codes! {
    /// What a handler did wrong.
    ErrorCode "R":
    1 Overflow "integer overflow";
    2 DivisionByZero "division by zero";
    3 MissingKey "key not found in map";
    4 OutOfFuel "the limit `instructions` was reached";
    5 ArenaFull "the limit `temporary_words` was reached";
    6 StateFull "the limit `state_words` was reached";
    7 MessageTooLarge "the limit `message_bytes` was reached";
    8 TooManyOutputs "the limit `outputs` was reached";
    9 BadAddress "invalid address: an address must have 1 to 63 bytes";
    10 OutOfMemory "the host is out of memory";
    11 IndexOutOfRange "index out of range";
    12 BadBound "`random(n)` needs a positive n";
    13 BadDelay "a timer delay cannot be negative";
    15 BadArgument "argument out of range";
    16 DoesNotFit "the value does not fit into this many bytes";
    17 NotText "the bytes are not valid UTF-8, or the index is inside a character";
    14 CallDepth "the limit `call_depth` was reached";
    18 Assertion "assertion failed";
    19 NotANumber "the result is not a number";
}

impl ErrorCode {
    /// Whether the handler has run out of a resource, and might succeed with more of it.
    pub fn is_limit(self) -> bool {
        use ErrorCode::*;
        matches!(
            self,
            OutOfFuel
                | ArenaFull
                | StateFull
                | MessageTooLarge
                | TooManyOutputs
                | OutOfMemory
                | CallDepth
        )
    }
}

codes! {
    /// Why an input was refused.
    Refusal "F":
    1 Record "the input record's CRC does not match";
    2 Stale "the input is out of order: its number or time is not after the previous one";
    3 Length "the frame's length field does not match its size";
    4 Magic "this is not a frame, or one of another version";
    5 Crc "the frame's CRC does not match";
    6 Header "the frame's header is malformed";
    7 Destination "the frame is addressed to another process";
    8 UnknownMessage "the program has no message with this fingerprint";
    9 Body "the frame's body is not a valid encoding of its message";
    10 TooLarge "the frame is larger than the limit `message_bytes`";
    12 Timer "the timer is not set, or not due yet";
    13 Started "the process was already started";
    11 Fuel "decoding the frame reached the limit `instructions` or `temporary_words`";
}

/// Why one lane stopped: a [`Cause`] as one word, so that a result that carries it is returned in registers.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) struct Stop(NonZeroU64);

/// The bits of a [`Stop`] that say which table its code is from.
const TRAP: u64 = 0x100;
const ERROR: u64 = 0x200;
const REFUSED: u64 = 0x400;

impl Stop {
    pub(crate) const fn trap(trap: Trap) -> Stop {
        Stop::from_word(TRAP | trap as u64)
    }

    pub(crate) const fn error(code: ErrorCode) -> Stop {
        Stop::from_word(ERROR | code as u64)
    }

    pub(crate) const fn refused(refusal: Refusal) -> Stop {
        Stop::from_word(REFUSED | refusal as u64)
    }

    /// Any word gives a stop. One that has no cause is a trap.
    pub(crate) const fn from_word(word: u64) -> Stop {
        match NonZeroU64::new(word) {
            Some(word) => Stop(word),
            None => Stop(NonZeroU64::MAX),
        }
    }

    pub(crate) const fn word(self) -> u64 {
        self.0.get()
    }

    #[cold]
    pub(crate) fn cause(self) -> Cause {
        let is_it = |table: u64, code: u8| self.word() == table | u64::from(code);
        let trap = || {
            Trap::ALL
                .iter()
                .copied()
                .find(|trap| is_it(TRAP, *trap as u8))
        };
        let error = || {
            ErrorCode::ALL
                .iter()
                .copied()
                .find(|code| is_it(ERROR, *code as u8))
        };
        let refusal = || {
            Refusal::ALL
                .iter()
                .copied()
                .find(|refusal| is_it(REFUSED, *refusal as u8))
        };
        (error().map(Cause::Error))
            .or_else(|| refusal().map(Cause::Refused))
            .unwrap_or_else(|| Cause::Trap(trap().unwrap_or(Trap::ControlFlow)))
    }

    /// Whether it is an error of the handler.
    pub(crate) fn is_error(self) -> bool {
        matches!(self.cause(), Cause::Error(_))
    }

    /// Whether it is detected corruption.
    pub(crate) fn is_trap(self) -> bool {
        matches!(self.cause(), Cause::Trap(_))
    }
}

impl std::fmt::Debug for Stop {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        self.cause().fmt(f)
    }
}

/// What a [`Stop`] stands for.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Cause {
    /// Detected corruption.
    Trap(Trap),
    /// An error of the handler; [`ErrorPlace`] tells where.
    Error(ErrorCode),
    /// The input is not acceptable.
    Refused(Refusal),
}

/// Where a lane met an error; the other lane must meet it there too.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub(crate) struct ErrorPlace {
    /// The position of the instruction.
    pub(crate) position: u32,
    /// The values of its second and third operands, as far as these are registers.
    pub(crate) operands: [u64; 2],
    /// The number of the error's code; 0 if there was none.
    pub(crate) code: u8,
}

impl From<ErrorCode> for Stop {
    #[inline(always)]
    fn from(code: ErrorCode) -> Stop {
        std::hint::cold_path();
        Stop::error(code)
    }
}

impl From<Trap> for Stop {
    #[inline(always)]
    fn from(trap: Trap) -> Stop {
        std::hint::cold_path();
        Stop::trap(trap)
    }
}

impl From<Refusal> for Stop {
    #[inline(always)]
    fn from(refusal: Refusal) -> Stop {
        std::hint::cold_path();
        Stop::refused(refusal)
    }
}

/// A runtime error as the host sees it.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct RuntimeError {
    /// What went wrong.
    pub code: ErrorCode,
    /// The handler's name.
    pub handler: String,
    /// The place: file, line and column.
    pub place: String,
    /// The source line, without the white space around it. In a function, a line for each call follows.
    pub source_line: String,
    /// The values involved, for example `key 7`, or the message of an `assert`.
    pub values: Vec<String>,
    /// The message that was being handled, with its values as far as they are short; empty outside of
    /// messages.
    pub message: String,
    /// Whether it happened in an invariant or probe, which looks at what is committed already.
    pub in_probe: bool,
}

impl RuntimeError {
    /// What a caller may know: the message of a failed `assert`, or else the kind of error.
    pub fn cause(&self) -> &str {
        match (self.code, &self.values[..]) {
            (ErrorCode::Assertion, [message]) => message,
            _ => self.code.text(),
        }
    }
}

impl std::fmt::Display for RuntimeError {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "runtime error {}: {}", self.code.code(), self.code)?;
        if !self.values.is_empty() {
            write!(f, ": {}", self.values.join(", "))?;
        }
        write!(
            f,
            "\n  --> {} in handler {}\n   | {}",
            self.place, self.handler, self.source_line
        )?;
        if !self.message.is_empty() {
            write!(f, "\n   = while handling {}", self.message)?;
        }
        f.write_str(if self.in_probe {
            "\n   = the committed state is unchanged"
        } else {
            "\n   = the state is unchanged and nothing was sent"
        })
    }
}

impl std::error::Error for RuntimeError {}
