//! Notices a plain date that is read as a time in a zone east of Greenwich. In UTC it is the day before, so rent moves into January.

use super::{Column, Rules};
use crate::doubt::{Cause, Doubt, Place};
use crate::phrase;
use crate::phrase::option;
use crate::spelling::cited;

impl Column {
    #[cold]
    pub(super) fn note_moved_date(&self, text: &str) {
        let mut first = self.moved_date.borrow_mut();
        first.get_or_insert_with(|| text.to_owned());
    }
}

impl Rules {
    /// The doubts at the end of a file. `clock` is the column for `now`.
    pub fn moved_dates(&self, clock: &Column, file: &str) -> Vec<Doubt> {
        let columns = self.used().map(|(.., column)| column).chain([clock]);
        let doubts = columns.filter_map(|column| {
            let date = cited(&column.moved_date.take()?);
            let (name, advice) = match &*column.name {
                "" => ("now", phrase!("remove {} if the program does not need `now`", option("time-field"))),
                name => (name, "declare the field as `Date`".into()),
            };
            let finding = format!("`{name}` takes the plain date {date} as midnight in the given zone, which is the day before in UTC");
            let advice = phrase!("{}, or give the zone only to other fields", advice);
            Some(Doubt::at(Cause::MovedDate, Place::file(file), finding).with_advice(advice))
        });
        doubts.collect()
    }
}
