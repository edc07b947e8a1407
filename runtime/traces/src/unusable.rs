//! Files that cannot be used, in words for people.

use crate::doubt::{Cause, Doubt, Place};
use crate::phrase;
use crate::phrase::{Phrase, option};
use std::fmt::Display;
use std::io;
use std::path::Path;

/// Why a file, or a place in it, cannot be used: `NAME: PROBLEM`.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
#[error("{}", text.plain())]
pub struct Unusable {
    pub text: Phrase,
    is_from_system: bool,
}

impl Unusable {
    /// A file that cannot be used as it is.
    pub fn file(name: impl Display, problem: impl Into<Phrase>) -> Unusable {
        let problem = problem.into();
        Unusable {
            text: phrase!("{name}: {}", problem),
            is_from_system: false,
        }
    }

    /// A setting that does not fit the program.
    pub fn setting(name: &str, problem: impl Into<Phrase>) -> Unusable {
        let problem = problem.into();
        Unusable {
            text: phrase!("{}: {}", option(name), problem),
            is_from_system: false,
        }
    }

    /// A file that could not be read.
    pub fn read(name: impl Display, error: &io::Error) -> Unusable {
        if error.kind() == io::ErrorKind::FileTooLarge {
            return Unusable::file(name, described(error));
        }
        Unusable {
            is_from_system: is_from_system(error),
            ..Unusable::file(name, phrase!("cannot be read: {}", described(error)))
        }
    }

    /// An error of reading that keeps its phrase for [`Unusable::read`].
    pub fn io_error(kind: io::ErrorKind, text: Phrase) -> io::Error {
        let is_from_system = false;
        io::Error::new(
            kind,
            Unusable {
                text,
                is_from_system,
            },
        )
    }

    /// See [`is_from_system`].
    pub fn is_from_system(&self) -> bool {
        self.is_from_system
    }
}

/// Whether the system has refused a call or memory, or somebody has changed a file. That can happen to only one of two sides, so it is no sign of corruption.
pub fn is_from_system(error: &io::Error) -> bool {
    error.raw_os_error().is_some()
        || matches!(
            error.kind(),
            io::ErrorKind::OutOfMemory | io::ErrorKind::ResourceBusy
        )
}

/// The last line on the stdout of a run that has failed. Every reader of pasc refuses it.
pub const FAILURE_LINE: &str = "error: pasc has failed, so this output is incomplete\n";

/// The name of a file as messages show it; `-` stands for the standard streams.
pub fn shown(path: &Path, standard: &str) -> String {
    if path.as_os_str() == "-" {
        standard.to_owned()
    } else {
        path.display().to_string()
    }
}

/// The start of a text from a file, short enough for a message.
pub fn brief(text: &str) -> String {
    const MAX_CHARS: usize = 2000;
    match text.char_indices().nth(MAX_CHARS) {
        Some((end, _)) => format!("{}…", &text[..end]),
        None => text.to_owned(),
    }
}

/// The system's words without its error number.
pub fn reason(error: &io::Error) -> String {
    let text = error.to_string();
    match text.find(" (os error") {
        Some(end) => text[..end].to_lowercase(),
        None => text,
    }
}

/// Like [`reason`], for an error that may come from [`Unusable::io_error`].
fn described(error: &io::Error) -> Phrase {
    let own = error
        .get_ref()
        .and_then(|inner| inner.downcast_ref::<Unusable>())
        .map(|it| &it.text);
    own.cloned().unwrap_or_else(|| reason(error).into())
}

/// Why there is no next record.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
pub enum Problem {
    /// This one is malformed; the next may be read.
    #[error("{}", .0.text())]
    Malformed(Box<Doubt>),
    /// Nothing further can be read.
    #[error("{0}")]
    Broken(Unusable),
    /// A bit flipped while the trace was read.
    #[error("{0}")]
    Corrupted(String),
}

impl From<Doubt> for Problem {
    fn from(doubt: Doubt) -> Problem {
        Problem::Malformed(Box::new(doubt))
    }
}

impl Problem {
    pub fn malformed(place: Place, finding: impl Into<Phrase>) -> Problem {
        Doubt::at(Cause::Malformed, place, finding).into()
    }

    /// See [`is_from_system`].
    pub fn is_from_system(&self) -> bool {
        matches!(self, Problem::Broken(why) if why.is_from_system)
    }
}
