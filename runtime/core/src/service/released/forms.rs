//! Finds the form of decimals and dates in the stored versions of a service that has run under 0.1.4 or earlier.
//!
//! Those releases answered with records, which the service's callers still expect. Under 0.2.0, each deployed program could ask for
//! text instead. Later versions inherit the choice of the last such program. So the state keeps the versions that tell the form.

use crate::service::rules::Rules;
use pasc_host::version::Version;
use pasc_traces::json::{is_date, is_decimal};
use pasc_vm::program::marks::Marks;
use pasc_vm::types::TypeId;

/// The types that a service's callers get as records instead of text.
#[derive(Clone, Copy, Default)]
pub struct RecordForms {
    pub decimals: bool,
    pub dates: bool,
}

impl RecordForms {
    /// `versions` has the latest first.
    pub fn of(versions: &[Version]) -> RecordForms {
        let Some(deciding) = deciding_version(versions) else {
            return RecordForms::default();
        };
        let marks = Marks::of(&deciding.program);
        RecordForms {
            decimals: !marks.quotes_decimals,
            dates: !marks.quotes_dates,
        }
    }
}

/// Whether the state must keep `version`, one of those `before` the switch to `next`, because it tells the form.
pub(crate) fn tells_form(version: &Version, before: &[Version], next: &Version) -> bool {
    let is_deciding = || deciding_version(before).is_some_and(|deciding| deciding.id == version.id);
    Marks::of(&next.program).quotes_by_default && has_records(version)
        || Rules::of(next.revision).inherits_forms && is_deciding()
}

/// The latest version that has chosen its own form; `None` if the service has never answered with records.
fn deciding_version(versions: &[Version]) -> Option<&Version> {
    if !versions.iter().any(has_records) {
        return None;
    }
    versions
        .iter()
        .find(|version| !Rules::of(version.revision).inherits_forms)
}

/// Whether a version was compiled before 0.2.0, and has a type that its callers have got as a record.
fn has_records(version: &Version) -> bool {
    let types = &version.program.types;
    let mut all = (0..).map_while(|id| types.get(TypeId(id)));
    !Marks::of(&version.program).quotes_by_default
        && all.any(|ty| is_decimal(types, ty) || is_date(types, ty))
}
