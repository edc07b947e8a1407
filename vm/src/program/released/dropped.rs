//! Encodes and decodes the entries of `Lifetime::dropped`.
//!
//! That list holds flags and the compiler's field marks beside the names of dropped variables. Built programs and states store it, and a
//! version's id covers it, so a new field of `Program` would change the id of every stored version. The tokens below are part of a format, and never change. Each has
//! a space, which no variable can have in its name.

use crate::program::Lifetime;
use crate::program::migrations::FieldMark;

const FORCES_ROLLBACK: &str = "later versions ";
const RELEASED_RULES: &str = "released rules ";
const RELEASED_LAYOUT: &str = "short lists";
const NO_DATA: &str = "all data";
const TIMER: &str = "timer ";

/// An option that a host sets on a compiled program. A `digest` is the one that the program had before.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Flag {
    /// The program may go back at any cost.
    ForcesRollback { digest: u64 },
    /// The program takes a state over exactly as 0.1.1 did.
    ReleasedRules { digest: u64 },
    /// The program uses memory exactly as 0.1.0-d did.
    ReleasedLayout,
    /// The service has no data yet, so only the variables of pasc itself are kept.
    NoData,
}

impl Flag {
    pub(crate) fn encode(self) -> String {
        match self {
            Flag::ForcesRollback { digest } => format!("{FORCES_ROLLBACK}{digest}"),
            Flag::ReleasedRules { digest } => format!("{RELEASED_RULES}{digest}"),
            Flag::ReleasedLayout => RELEASED_LAYOUT.to_owned(),
            Flag::NoData => NO_DATA.to_owned(),
        }
    }

    pub(crate) fn decode(entry: &str) -> Option<Flag> {
        let digest_after = |token: &str| entry.strip_prefix(token)?.parse().ok();
        match entry {
            RELEASED_LAYOUT => Some(Flag::ReleasedLayout),
            NO_DATA => Some(Flag::NoData),
            _ => digest_after(FORCES_ROLLBACK)
                .map(|digest| Flag::ForcesRollback { digest })
                .or_else(|| {
                    digest_after(RELEASED_RULES).map(|digest| Flag::ReleasedRules { digest })
                }),
        }
    }
}

impl FieldMark {
    fn token(self) -> &'static str {
        match self {
            FieldMark::Unset => " does not set ",
            FieldMark::Defaulted => " does not fill in ",
            FieldMark::Unread => " does not read ",
        }
    }

    /// The entry that gives a field this mark, for one step.
    pub fn entry(self, step: &str, record: &str, field: &str) -> String {
        format!("{step}{}{record}.{field}", self.token())
    }

    /// Whether an entry is a field mark.
    pub fn is_entry(dropped: &str) -> bool {
        [FieldMark::Unset, FieldMark::Defaulted, FieldMark::Unread]
            .iter()
            .any(|mark| dropped.contains(mark.token()))
    }
}

impl Lifetime {
    /// In the order in which they were set.
    pub(crate) fn flags(&self) -> impl Iterator<Item = Flag> {
        self.dropped.iter().filter_map(|entry| Flag::decode(entry))
    }

    pub(crate) fn has_flag(&self, wanted: Flag) -> bool {
        self.flags().any(|flag| flag == wanted)
    }

    /// The entries that name a variable or a timer.
    pub(crate) fn dropped_variables(&self) -> impl Iterator<Item = &String> {
        self.dropped
            .iter()
            .filter(|entry| !entry.trim_start_matches(TIMER).contains(' '))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_entries_of_releases_keep_their_meaning() {
        let flags = [
            ("later versions 17", Flag::ForcesRollback { digest: 17 }),
            ("released rules 0", Flag::ReleasedRules { digest: 0 }),
            ("short lists", Flag::ReleasedLayout),
            ("all data", Flag::NoData),
        ];
        let marks = [
            ("migration 1 a does not set R.f", FieldMark::Unset),
            ("migration 1 a does not fill in R.f", FieldMark::Defaulted),
            ("migration 1 a does not read R.f", FieldMark::Unread),
        ];
        let variables = ["total", "timer later"];
        let mut lifetime = Lifetime::default();
        for (entry, flag) in flags {
            assert_eq!(flag.encode(), entry);
            lifetime.dropped.push(entry.to_owned());
        }
        for (entry, mark) in marks {
            assert_eq!(mark.entry("migration 1 a", "R", "f"), entry);
            assert!(FieldMark::is_entry(entry));
            lifetime.dropped.push(entry.to_owned());
        }
        lifetime.dropped.extend(variables.map(str::to_owned));
        assert!(lifetime.flags().eq(flags.map(|(_, flag)| flag)));
        assert!(lifetime.dropped_variables().eq(variables));
    }
}
