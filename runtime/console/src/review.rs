//! What a command does when a snapshot, such as a listing, no longer matches: report it, replace it, or ask.

use crate::exit::{Code, Failed};
use crate::report::{is_terminal, say};
use std::cell::Cell;
use std::io::{IsTerminal, Write};

#[derive(Clone, Copy, PartialEq, Eq)]
enum Choice {
    Report,
    Accept,
    Ask,
}

pub struct Review {
    choice: Cell<Choice>,
    /// Whether a long difference is shown in full.
    pub is_full: bool,
    /// The command that accepts all changes, if the review is of a whole project.
    pub project_command: Option<String>,
}

/// How a snapshot differs.
pub struct Change<'a> {
    /// One line, which names the file.
    pub summary: String,
    pub lines: &'a str,
    /// How to accept the change.
    pub advice: String,
}

impl Review {
    pub fn new(accepts: bool, is_full: bool) -> Review {
        Review {
            choice: Cell::new(if accepts {
                Choice::Accept
            } else {
                Choice::Report
            }),
            is_full,
            project_command: None,
        }
    }

    /// The review of a project, which asks before it accepts a change if somebody can answer.
    pub fn of_project(accepts: bool, is_full: bool, command: String) -> Review {
        let review = Review {
            project_command: Some(command),
            ..Review::new(accepts, is_full)
        };
        if accepts && is_terminal() && std::io::stdin().is_terminal() {
            review.choice.set(Choice::Ask);
        }
        review
    }

    pub fn may_accept(&self) -> bool {
        self.choice.get() != Choice::Report
    }

    /// Succeeds if the snapshot is to be replaced. Otherwise, the error reports the change.
    pub fn accept(
        &self,
        Change {
            summary,
            lines,
            advice,
        }: Change,
    ) -> Result<(), Failed> {
        let shown = format!("{summary}\n{lines}");
        let text = match (self.choice.get(), &self.project_command) {
            (Choice::Accept, _) => return Ok(()),
            (Choice::Ask, _) if self.ask(shown.trim_end()) => return Ok(()),
            (Choice::Ask, _) => format!("{summary}; not accepted"),
            (Choice::Report, Some(command)) => format!(
                "{}\n  if this is right, `{command}` saves it",
                shown.trim_end()
            ),
            (Choice::Report, None) => format!("{}\n  {advice}", shown.trim_end()),
        };
        Err(Failed::new(Code::Found, text))
    }

    fn ask(&self, change: &str) -> bool {
        say(format!("\n{change}"));
        loop {
            let _ = write!(
                std::io::stderr(),
                "Accept this change? [y]es, [n]o, [a]ll the rest too, [q]uit: "
            );
            let mut answer = String::new();
            let has_answered = std::io::stdin()
                .read_line(&mut answer)
                .is_ok_and(|bytes| bytes > 0);
            let answer = if has_answered {
                answer.trim().to_lowercase()
            } else {
                "q".to_owned()
            };
            match answer.as_str() {
                "y" | "yes" => return true,
                "n" | "no" => return false,
                "a" | "all" => self.choice.set(Choice::Accept),
                "q" | "quit" => self.choice.set(Choice::Report),
                _ => continue,
            }
            return self.may_accept();
        }
    }
}
