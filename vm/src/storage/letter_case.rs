//! Which letters a state's program converts to upper or lower case.
//!
//! Keys often pass through `to_lower`. If a program that converts all letters took over from one that converts only ASCII, it would
//! look for `büro` where the state has `bÜro`, and the other way round. So the state remembers what its program does.

use super::schema::Schema;
use crate::codec::frame::CRC_BYTES;
use crate::gate::record::{pages_start, version_of};
use crate::program::Program;
use crate::program::migrations::Step;
use crate::program::natives::Native;
use serde::{Deserialize, Serialize};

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
        matches!(
            (self, LetterCase::of(next)),
            (LetterCase::Unknown | LetterCase::Ascii, LetterCase::Unicode)
                | (LetterCase::Unicode, LetterCase::Ascii)
        )
    }

    /// Whether a step is the migration with which a program leaves this case.
    pub(super) fn is_left_by(self, step: &Step) -> bool {
        let name = if self == LetterCase::Unicode {
            "ascii_case"
        } else {
            "unicode_case"
        };
        step.name.split(' ').nth(2) == Some(name)
    }

    /// Why a program cannot take the state over. `number` is that of its next migration.
    pub(super) fn refusal(self, number: u32) -> String {
        if self == LetterCase::Unicode {
            return format!(
                "this program converts the case of only ASCII letters, but the state may have keys in which all letters were converted. \
                 Call `to_lower` and `to_upper` as before, or add `migration {number} ascii_case {{ … }}`, whose body can be empty"
            );
        }
        format!(
            "`to_lower` and `to_upper` convert all letters, but this state may have keys in which only ASCII letters were converted, \
             such as `bÜro` for `büro`. To go on as before, or to load a dump, call `to_ascii_lower` and `to_ascii_upper` instead. \
             To switch, add `migration {number} unicode_case {{ … }}`, which merges such keys; its body can be empty if there are none"
        )
    }
}

/// A version record without its header and its CRC, as a release before 0.2.0 writes it.
///
/// The members of a service compare a digest of these bytes, and the log keeps it, so all releases must agree on them.
/// The letter case follows from the program, which the members compare too.
pub fn version_without_case(record: &[u8]) -> Option<Vec<u8>> {
    let (schema, types) = version_of(record)?;
    let case_bytes = Schema::from_bytes(types)?.lineage().bytes_for_case();
    let types = types.get(..types.len().checked_sub(case_bytes)?)?;
    let pages = record.get(pages_start(record)..record.len().checked_sub(CRC_BYTES)?)?;
    let words = [u64::MAX, 8 + types.len() as u64, schema].map(u64::to_le_bytes);
    Some([words.as_flattened(), types, pages].concat())
}
