//! How a command ends: the exit codes, and the failure that carries one.

pub use pasc_traces::Code;

use crate::duties;
use crate::report::say;
use pasc_host::guard::Damaged;
use pasc_host::sides::twice;
use pasc_traces::phrase::{Phrase, Wording};
use pasc_traces::{Problem, Unusable, is_from_system, reason};
use std::fmt::Display;
use std::io;
use std::path::Path;

/// Why a command ended early.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Failed {
    /// The exit code.
    pub code: Code,
    /// The message, without the prefix `error: `.
    pub text: Phrase,
    /// See [`is_from_system`].
    is_from_system: bool,
    /// What is wrong in the description of a job, so that its file can name the line.
    pub blame: Option<Box<Blame>>,
}

/// A setting of a job, one of its tables, or a setting in that table.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Blame {
    /// The line that starts the table.
    pub table: Option<usize>,
    /// The name of the option, and the start of its value.
    pub setting: Option<(String, String)>,
}

impl Failed {
    /// Blames the option whose value starts in this way.
    pub fn about(mut self, option: &str, value: &str) -> Failed {
        self.blame.get_or_insert_default().setting = Some((option.to_owned(), value.to_owned()));
        self
    }

    /// Blames the table that starts in this line.
    pub fn in_table(mut self, line: Option<usize>) -> Failed {
        self.blame.get_or_insert_default().table = line;
        self
    }

    /// A failure with any code.
    pub fn new(code: Code, text: impl Into<Phrase>) -> Failed {
        Failed {
            code,
            text: text.into(),
            is_from_system: false,
            blame: None,
        }
    }

    /// Prints the failure and returns its code.
    pub fn report(&self) -> Code {
        self.report_in(Wording::Options)
    }

    /// Like [`Failed::report`], but names settings in the given wording.
    pub fn report_in(&self, wording: Wording) -> Code {
        say(format!("error: {}", self.text.worded(wording)));
        self.code
    }

    /// A failure of a socket, a process or the terminal.
    pub fn io(problem: impl Display) -> Failed {
        Failed::new(Code::Io, problem.to_string())
    }

    /// Wrong arguments.
    pub fn usage(text: impl Into<Phrase>) -> Failed {
        Failed::new(Code::Usage, text)
    }

    /// A mistake in a file of settings, such as a cluster file.
    pub fn in_file(path: &Path, problem: impl Display) -> Failed {
        Failed::usage(format!("{}: {problem}", path.display()))
    }

    /// A file that cannot be used as it is.
    pub fn file(name: impl Display, problem: impl Display) -> Failed {
        Failed::new(Code::Io, format!("{name}: {problem}"))
    }

    /// A file that could not be read.
    pub fn read(name: impl Display, error: &io::Error) -> Failed {
        Unusable::read(name, error).into()
    }

    /// A file that could not be written.
    pub fn write(name: impl Display, error: &io::Error) -> Failed {
        if error.kind() == io::ErrorKind::InvalidData {
            // What was written is not what was given.
            return Failed::new(Code::Trap, format!("{name}: {error}"));
        }
        Failed {
            is_from_system: is_from_system(error),
            ..Failed::file(name, format_args!("cannot be written: {}", reason(error)))
        }
    }
}

impl From<Unusable> for Failed {
    fn from(unusable: Unusable) -> Failed {
        Failed {
            is_from_system: unusable.is_from_system(),
            ..Failed::new(Code::Io, unusable.text)
        }
    }
}

impl From<Problem> for Failed {
    fn from(problem: Problem) -> Failed {
        match problem {
            Problem::Malformed(doubt) => Failed::new(doubt.cause.code(), doubt.text()),
            Problem::Broken(unusable) => unusable.into(),
            Problem::Corrupted(text) => Failed::new(Code::Trap, text),
        }
    }
}

impl From<Damaged> for Failed {
    #[cold]
    fn from(damaged: Damaged) -> Failed {
        Failed::new(
            Code::Trap,
            format!("corruption detected: {damaged}; run the command again"),
        )
    }
}

/// Like [`twice`], for work that calls the system. A call that fails for only one side is reported as what it is.
pub fn twice_with_files<T: PartialEq + Send>(
    name: &'static str,
    mut compute: impl FnMut(usize) -> Result<T, Failed> + Send,
) -> Result<[T; 2], Failed> {
    let mut refusal = None;
    let agreed = twice(name, |side| {
        compute(side).inspect_err(|failed| {
            refusal = refusal
                .take()
                .or(failed.is_from_system.then(|| failed.clone()));
        })
    });
    agreed.map_err(|failed| refusal.unwrap_or(failed))
}

/// Ends the process at once, from any thread, because its code or constants are damaged. Buffered results are not written.
pub fn trap(text: &str) -> ! {
    abort(&Failed::new(Code::Trap, text))
}

/// Like [`trap`], with any code.
pub fn abort(failed: &Failed) -> ! {
    let _unfinished = crate::unfinished::remove_all();
    end(failed.report())
}

/// Ends the process without returning, because a damaged return address could start the command again.
pub fn end(code: Code) -> ! {
    if code == Code::Done && duties::are_done(0) {
        succeed();
    }
    fail(code)
}

#[inline(never)]
fn succeed() -> ! {
    if duties::are_done(1) {
        std::process::exit(0);
    }
    fail(Code::Done)
}

/// One flipped bit turns 1, 2 and 4 into 0, so the status reaches the system as a constant.
#[inline(never)]
fn fail(code: Code) -> ! {
    if code == Code::Done {
        duties::neglected().report();
    }
    crate::output::mark_failure(false);
    match code {
        Code::Found => exit_with::<{ Code::Found as i32 }>(),
        Code::Usage => exit_with::<{ Code::Usage as i32 }>(),
        Code::Runtime => exit_with::<{ Code::Runtime as i32 }>(),
        Code::Trap | Code::Done => exit_with::<{ Code::Trap as i32 }>(),
        Code::Io => exit_with::<{ Code::Io as i32 }>(),
        Code::Undecided => exit_with::<{ Code::Undecided as i32 }>(),
    }
}

#[inline(never)]
fn exit_with<const STATUS: i32>() -> ! {
    #[cfg(unix)]
    signal_hook::low_level::exit(STATUS);
    #[cfg(not(unix))]
    std::process::exit(STATUS);
}
