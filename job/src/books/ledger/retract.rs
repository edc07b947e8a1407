//! Keeps the records known that a correction has removed, so that a later export does not bring them back.

use super::{Ledger, Relation};
use crate::books::digest::{Digest, counts};
use crate::books::identity::entries::Earlier;
use crate::books::identity::{Learned, Origin};
use pasc_traces::doubt::Doubt;
use pasc_traces::{Problem, Whose};

impl Ledger<'_> {
    /// Adds the versions that a file replaces, once it has ended. It is a doubt if a record that it has lost still counts from a
    /// file that nobody has corrected.
    #[cold]
    pub(crate) fn retract(
        &mut self,
        [source, file]: [usize; 2],
        whose: &[Whose],
    ) -> Result<Option<Doubt>, Problem> {
        let reading = self.reading;
        let input = &reading.sources[source];
        let path = &input.files[file];
        let Some(kept) = input.kept.get(path).filter(|it| !it.replaces.is_empty()) else {
            return Ok(None);
        };
        let read = |version| reading.digests(source, path, Some(version), whose);
        let present = counts(&read(&kept.version)?.0);
        let mut doubt = None;
        for (index, version) in kept.replaces.iter().enumerate() {
            let (digests, finished) = read(version)?;
            let own = self.files.len();
            let mut seen = self.seen(source, path, Origin::Replaced(source, file, index));
            seen.is_retracted = true;
            seen.learned = Learned::of(&input.identity, &digests);
            seen.learned.cover(&finished.outline, whose);
            self.files.push(seen);
            self.entries.index_recent();
            let mut all = Vec::from_iter(counts(&digests));
            all.sort_unstable();
            for (digest, count) in all {
                let left = present.get(&digest).copied().unwrap_or(0);
                if count <= left {
                    continue;
                }
                let known = self.known_copies(digest, [source, file], own);
                let mut counting =
                    (known.iter()).filter(|at| !self.files[at.file as usize].is_retracted);
                if let Some(earlier) = counting.nth(left).filter(|at| !self.is_corrected(at)) {
                    doubt = doubt.or_else(|| Some(self.still_counts(own, *earlier)));
                }
                for _ in known.len()..count {
                    self.entries.push(digest, own, 0);
                    self.files[own].learned.entries += 1;
                }
            }
        }
        Ok(doubt)
    }

    fn is_corrected(&self, at: &Earlier) -> bool {
        let place = &self.files[at.file as usize].place;
        self.files
            .iter()
            .any(|file| file.is_retracted && file.place == *place)
    }

    /// The entries that would keep a record of the replaced version `own` from counting.
    fn known_copies(&self, digest: Digest, [source, file]: [usize; 2], own: usize) -> Vec<Earlier> {
        let input = &self.reading.sources[source];
        let identity = &input.identity;
        let is_forced = identity.is_forced(&input.files[file]);
        let is_related = |other: usize| match self.files[other].origin {
            Origin::ThisRun(a, b) | Origin::Replaced(a, b, _) if [a, b] == [source, file] => true,
            _ => !is_forced && self.relation(identity, other, own) >= Relation::least_for(identity),
        };
        let equal = self.entries.with_id(digest);
        let equal = equal.filter(|(other, at)| *other == digest && is_related(at.file as usize));
        equal.map(|(_, at)| at).collect()
    }
}
