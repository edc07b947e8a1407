//! Notices when `105.070` is read as a fraction, although another cell of its file has a decimal comma.
//!
//! With commas between the columns, a point counts as a decimal mark. But quotes let a table have decimal commas as well.

use super::{Column, Rules};
use crate::doubt::{Cause, Doubt, Place};
use crate::phrase;
use crate::phrase::setting;
use crate::spelling::cited;

/// What the points in a field's numbers have shown.
#[derive(Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Points {
    #[default]
    Unseen,
    /// Each of them could mark thousands.
    Unclear,
    Decimal,
}

impl Column {
    /// Call this for a number with a point, if no option gives the decimal mark.
    #[inline]
    pub(super) fn note_point(&self, may_be_thousands: bool) {
        let shown = if may_be_thousands {
            Points::Unclear
        } else {
            Points::Decimal
        };
        self.points.update(|points| points.max(shown));
    }
}

impl Rules {
    /// The doubts at the end of a table in which `cell` has a decimal comma.
    pub fn unclear_points(&self, file: &str, cell: &str) -> Option<Doubt> {
        let mut columns = self.used().map(|(.., column)| column);
        let unclear = columns.find(|column| column.points.get() == Points::Unclear)?;
        let (name, cell) = (&unclear.name, cited(cell));
        let finding = format!(
            "every point in `{name}` could mark thousands, because {cell} has a decimal comma"
        );
        let advice = phrase!(
            "add {} or {}",
            setting("decimal-mark", "comma"),
            setting("decimal-mark", "point")
        );
        Some(Doubt::at(Cause::AmbiguousNumber, Place::file(file), finding).with_advice(advice))
    }
}
