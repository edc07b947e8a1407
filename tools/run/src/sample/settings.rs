//! Works out the options with which a run reads a file into its declarations.

use super::declare::{Declarations, Leaf};
use super::order::Trend;
use super::values::Verdict;
use crate::cli::files::FileArgs;
use pasc_job::describe::options::files::Order;
use pasc_traces::spelling::names::alike;
use std::collections::BTreeMap;

impl Declarations<'_> {
    /// A field as an option names it.
    fn path(&self, record: &str, field: &str) -> String {
        if self.messages.len() + self.records.len() == 1 {
            field.to_owned()
        } else {
            format!("{record}.{field}")
        }
    }

    /// Adds the options that the declarations need. An option names its fields only if it could be wrong for others.
    pub(super) fn add_options(&self, args: &mut FileArgs) {
        let for_field =
            |leaf: &Leaf, value: &str| format!("{}={value}", self.path(&leaf.record, &leaf.field));
        let values = |of: fn(&Verdict) -> Option<&'static str>, must_name: bool| {
            let needed = Vec::from_iter(
                self.leaves
                    .iter()
                    .filter_map(|leaf| Some((leaf, of(&leaf.verdict)?))),
            );
            match needed.first() {
                Some((_, first))
                    if !must_name && needed.iter().all(|(_, value)| value == first) =>
                {
                    vec![(*first).to_owned()]
                }
                _ => needed
                    .iter()
                    .map(|(leaf, value)| for_field(leaf, value))
                    .collect(),
            }
        };
        if self
            .leaves
            .iter()
            .any(|leaf| leaf.verdict.decimal_mark.is_some() && leaf.values.numbers.needs_mark())
        {
            args.decimal_mark
                .extend(values(|verdict| verdict.decimal_mark, false));
        }
        let has_other_dates = self
            .leaves
            .iter()
            .any(|leaf| leaf.verdict.steps.is_some() && leaf.verdict.date_order.is_none());
        args.date_order
            .extend(values(|verdict| verdict.date_order, has_other_dates));
        args.date_format
            .extend(values(|verdict| verdict.date_format, true));
        args.symbol.extend(values(|verdict| verdict.symbol, false));
        let percentages = self.leaves.iter().filter(|leaf| leaf.verdict.is_percent);
        args.percent
            .extend(percentages.map(|leaf| self.path(&leaf.record, &leaf.field)));
        args.rare.extend(
            self.rare
                .iter()
                .map(|[record, field]| self.path(record, field)),
        );
        let mut holders = BTreeMap::<&str, Vec<&Leaf>>::new();
        for leaf in &self.leaves {
            leaf.values
                .nulls
                .iter()
                .for_each(|null| holders.entry(null).or_default().push(leaf));
        }
        for (null, leaves) in holders {
            let typed = Vec::from_iter(
                leaves
                    .iter()
                    .filter(|leaf| leaf.verdict.ty != "text")
                    .map(|leaf| for_field(leaf, null)),
            );
            args.null
                .extend(if typed.len() == leaves.len() && self.records.is_empty() {
                    vec![null.to_owned()]
                } else {
                    typed
                });
        }
        args.column.extend(
            self.columns
                .iter()
                .map(|[record, field, source]| format!("{}={source}", self.path(record, field))),
        );
    }

    pub(super) fn spans_time(&self) -> bool {
        let mut steps = self.leaves.iter().filter_map(|leaf| leaf.verdict.steps);
        steps.any(|steps| steps.count() > 0)
    }

    pub(super) fn has_times_near_1970(&self) -> bool {
        let verdicts = self.leaves.iter().map(|leaf| &leaf.verdict);
        let mut times = verdicts.filter(|verdict| verdict.ty == "duration");
        times.any(|verdict| verdict.steps.is_some_and(|steps| steps.is_near_1970))
    }

    /// Takes `now` from the first field whose times rise or fall with the records, and puts the records in its order.
    pub(super) fn add_time(&self, args: &mut FileArgs) {
        if args.order.is_some() || args.type_field.is_some() || args.body_field.is_some() {
            return;
        }
        let is_candidate = |leaf: &&Leaf| {
            let is_renamed = self
                .columns
                .iter()
                .any(|[_, field, _]| *field == leaf.field)
                || self
                    .given
                    .columns
                    .iter()
                    .any(|(field, _)| *field == leaf.field);
            // An option for `Event.time` does not apply to `now`.
            let has_options = leaf
                .verdict
                .date_order
                .or(leaf.verdict.date_format)
                .is_some();
            let is_meant = match &args.time_field[..] {
                [] => !is_renamed && (self.records.is_empty() || !has_options),
                [first, ..] => alike(first, &leaf.field),
            };
            is_meant && leaf.is_always_there && leaf.record == self.messages[0].0
        };
        let mut candidates = self.leaves.iter().filter(is_candidate);
        // Times that the user has named must not go back, whatever their order in the file.
        let unordered = (!args.time_field.is_empty()).then_some(Trend::Needs(Order::Time));
        let Some((leaf, trend)) = candidates.find_map(|leaf| {
            let steps = leaf.verdict.steps?;
            Some((
                leaf,
                steps.trend().or(unordered.filter(|_| steps.count() > 0))?,
            ))
        }) else {
            return;
        };
        // A zone could move a plain date to the day before.
        let has_zone = !args.zone.is_empty() || !args.utc_offset.is_empty();
        if args.time_field.is_empty() && !(has_zone && leaf.verdict.ty == "Date") {
            args.time_field.push(leaf.field.clone());
        }
        args.order = match trend {
            Trend::Needs(Order::Time) if args.time_field.is_empty() => None,
            Trend::Needs(order) => Some(order),
            Trend::InOrder => None,
        };
    }
}
