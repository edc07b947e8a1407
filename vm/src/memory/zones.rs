//! The time zones that a lane has used. Lanes share none, so a flipped bit in one shows as a difference.

use jiff::tz::TimeZone;

/// A lane forgets its zones once it has this many.
const MAX_ZONES: usize = 512;

/// Each zone after its rules, in the order of those.
#[derive(Clone, Default, Debug)]
pub(crate) struct Zones(Vec<(Box<[u8]>, TimeZone)>);

impl Zones {
    /// `None` unless the bytes are a POSIX rule or a TZif file.
    pub(crate) fn get(&mut self, rules: &[u8]) -> Option<&TimeZone> {
        if self.0.len() > MAX_ZONES {
            self.0.clear();
        }
        let index = match self.0.binary_search_by(|(known, _)| (**known).cmp(rules)) {
            Ok(index) => index,
            Err(index) => {
                self.0.insert(index, (rules.into(), parse(rules)?));
                index
            }
        };
        self.0.get(index).map(|(_, zone)| zone)
    }
}

fn parse(rules: &[u8]) -> Option<TimeZone> {
    // Only a file contains zeros.
    if rules.contains(&0) {
        return TimeZone::tzif("", rules).ok();
    }
    TimeZone::posix(str::from_utf8(rules).ok()?).ok()
}
