//! Which letters a state's program converts to upper or lower case.
//!
//! Keys often pass through `to_lower`. If a program that converts all letters took over from one that converts only ASCII, it would
//! look for `büro` where the state has `bÜro`. So the state remembers what its program does.

use crate::program::Program;
use crate::program::migrations::Step;
use crate::program::natives::Native;
use serde::{Deserialize, Serialize};

/// The name of the migration with which a program accepts such a state.
const CHOICE: &str = "unicode_case";

/// Stored in the lineage, so the order of the variants never changes.
#[derive(Clone, Copy, Default, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(super) enum LetterCase {
    /// A release before 0.2.0 has saved the state. There, `to_lower` converted only ASCII.
    #[default]
    Unknown,
    Unused,
    Ascii,
    Unicode,
}

impl LetterCase {
    pub(super) fn of(program: &Program) -> LetterCase {
        if program.calls(Native::UnicodeLower) || program.calls(Native::UnicodeUpper) {
            LetterCase::Unicode
        } else if program.calls(Native::ToLower) || program.calls(Native::ToUpper) {
            LetterCase::Ascii
        } else {
            LetterCase::Unused
        }
    }

    pub(super) fn may_split_keys(self, next: &Program) -> bool {
        matches!(self, LetterCase::Unknown | LetterCase::Ascii)
            && LetterCase::of(next) == LetterCase::Unicode
    }
}

pub(super) fn is_choice(step: &Step) -> bool {
    step.name.split(' ').nth(2) == Some(CHOICE)
}

/// Why a program cannot take the state over. `number` is that of its next migration.
pub(super) fn refusal(number: u32) -> String {
    format!(
        "`to_lower` and `to_upper` convert all letters, but this state may have keys in which only ASCII letters were converted, \
         such as `bÜro` for `büro`. To go on as before, call `to_ascii_lower` and `to_ascii_upper` instead. \
         To switch, add `migration {number} {CHOICE} {{ … }}`, which merges such keys; its body can be empty if there are none"
    )
}
