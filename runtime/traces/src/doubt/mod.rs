//! Reasons why the result of a run may be incomplete or wrong. Readers and the driver raise them, and the run decides whether they fail it.

mod causes;

pub use causes::{Cause, Reach};

use crate::phrase;
use crate::phrase::Phrase;
use std::fmt::{self, Display};

/// A file, or a line in it.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Place {
    /// Its name as the run shows it.
    pub file: String,
    pub line: Option<u64>,
}

impl Place {
    pub fn file(file: &str) -> Place {
        Place {
            file: file.to_owned(),
            line: None,
        }
    }

    pub fn line(file: &str, line: u64) -> Place {
        Place {
            file: file.to_owned(),
            line: Some(line),
        }
    }
}

impl Display for Place {
    fn fmt(&self, f: &mut fmt::Formatter) -> fmt::Result {
        f.write_str(&self.file)?;
        self.line.iter().try_for_each(|line| write!(f, ":{line}"))
    }
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Doubt {
    pub cause: Cause,
    /// `None` if it is about the whole run.
    pub place: Option<Place>,
    /// What happened, as a sentence that names the place.
    pub finding: Phrase,
    /// What to do about it.
    pub advice: Option<Phrase>,
    /// Further advice, with a line for each case.
    pub hints: Vec<Phrase>,
}

impl Doubt {
    #[cold]
    pub fn new(cause: Cause, place: impl Into<Option<Place>>, finding: impl Into<Phrase>) -> Doubt {
        Doubt {
            cause,
            place: place.into(),
            finding: finding.into(),
            advice: None,
            hints: Vec::new(),
        }
    }

    /// Like [`Doubt::new`], but puts the place in front of the finding.
    pub fn at(cause: Cause, place: Place, finding: impl Into<Phrase>) -> Doubt {
        let finding = finding.into();
        let finding = phrase!("{place}: {}", finding);
        Doubt::new(cause, place, finding)
    }

    pub fn with_advice(mut self, advice: impl Into<Phrase>) -> Doubt {
        self.advice = Some(advice.into());
        self
    }

    pub fn with_hints(mut self, hints: impl IntoIterator<Item = impl Into<Phrase>>) -> Doubt {
        self.hints.extend(hints.into_iter().map(Into::into));
        self
    }

    /// The whole message.
    pub fn text(&self) -> Phrase {
        let mut text = self.finding.clone();
        if let Some(advice) = &self.advice {
            text += phrase!("; {}", advice);
        }
        for hint in &self.hints {
            text += phrase!("\n   = {}", hint);
        }
        text
    }
}
