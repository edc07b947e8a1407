//! Where and why a Rust type or value does not fit the program.

use pasc_traces::near::did_you_mean;
use std::fmt::{self, Display};

#[derive(Debug)]
pub(crate) struct Misfit {
    /// The message and its fields, from the outside in.
    path: Vec<String>,
    text: String,
}

impl Misfit {
    pub(super) fn new(text: impl Display) -> Misfit {
        Misfit {
            path: Vec::new(),
            text: text.to_string(),
        }
    }

    pub(super) fn missing(what: &str, name: &str) -> Misfit {
        Misfit::new(format!("Rust lacks the {what} `{name}`"))
    }

    pub(crate) fn within(mut self, name: impl Display) -> Misfit {
        self.path.insert(0, name.to_string());
        self
    }
}

/// The position of a message, field or variant among those that the program has.
pub(super) fn position<'n>(
    what: &str,
    name: &str,
    known: impl Iterator<Item = &'n String> + Clone,
) -> Result<usize, Misfit> {
    known.clone().position(|it| it == name).ok_or_else(|| {
        let hint = did_you_mean(name, known.map(String::as_str));
        Misfit::new(format!("the program has no {what} `{name}`{hint}"))
    })
}

impl Display for Misfit {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.path.is_empty() {
            true => f.write_str(&self.text),
            false => write!(f, "{}: {}", self.path.join("."), self.text),
        }
    }
}

impl std::error::Error for Misfit {}

impl serde::de::Error for Misfit {
    fn custom<T: Display>(text: T) -> Misfit {
        Misfit::new(text)
    }
}
