//! What a run knows of the state that it continues, and what it adds to that state's header.

use super::format::{CountedFile, Header, Replaced};
use super::still_changing;
use crate::books::history::{History, Run};
use crate::books::identity::Origin;
use crate::read::feed::{Feed, Reading};
use pasc_console::exit::Failed;
use pasc_host::guard::Damaged;
use pasc_traces::json;
use pasc_vm::Program;

/// Each side has its own.
pub struct Carried {
    /// What messages call the state.
    pub(crate) name: String,
    /// `None` in a replay.
    pub(crate) history: Option<History>,
    pub(crate) old: Header,
    /// The new header, before the run has added to it.
    pub(crate) next: Header,
    /// The run as the history is to keep it, but without its outcome.
    pub(crate) run: Run,
    /// The indices of the variables that start from their initial values.
    pub(crate) table_variables: Vec<usize>,
}

impl Carried {
    /// The header with the files that the feed has read, which must be those that the survey saw. The caller adds the machine's part.
    pub(crate) fn header_after(&self, feed: &Feed, reading: &Reading) -> Result<Header, Failed> {
        let mut header = self.next.clone();
        for (source, input) in self.run.inputs.iter().enumerate() {
            let read = feed.finished_files(source);
            for (index, file) in input.files.iter().enumerate() {
                let found = read.get(index).ok_or(Damaged("an input"))?;
                if found
                    .digest
                    .is_none_or(|it| json::hex(&it) != file.version.sha256)
                {
                    return Err(still_changing(&reading.sources[source].files[index]));
                }
            }
        }
        let ledger = feed.ledger();
        for seen in &ledger.files[header.files.len()..] {
            let mut counted = self.counted(seen.origin).ok_or(Damaged("an input"))?;
            counted.sheet.clone_from(&seen.sheet);
            if counted.replaced.is_none() {
                counted.records = seen.learned.entries;
            }
            header.files.push(counted);
        }
        for (file, seen) in header.files.iter_mut().zip(&ledger.files) {
            file.learned = (seen.learned.rows > 0).then(|| seen.learned.clone());
        }
        header.setup.get_or_insert_default().shapes = feed.shapes.clone().unwrap_or_default();
        Ok(header)
    }

    fn counted(&self, origin: Origin) -> Option<CountedFile> {
        let (Origin::ThisRun(input, index) | Origin::Replaced(input, index, _)) = origin else {
            return None;
        };
        let kept = self.run.inputs.get(input)?.files.get(index)?;
        let Origin::Replaced(.., version) = origin else {
            return Some(CountedFile::new(&kept.file, self.run.number, &kept.version));
        };
        let mut counted =
            CountedFile::new(&kept.file, self.run.number, kept.replaces.get(version)?);
        counted.replaced = Some(match kept.corrected_from {
            Some(_) => Replaced::FromElsewhere,
            None => Replaced::InPlace,
        });
        Some(counted)
    }

    /// Whether the last run may have had another program.
    pub fn has_new_program(&self) -> bool {
        let [old, next] = [&self.old, &self.next].map(|it| it.setup.as_ref().map(|it| it.program));
        old != next
    }

    /// That of the last run, if the history still has it.
    pub fn old_program(&self) -> Option<Program> {
        let (_, sha256) = self.old.setup.as_ref()?.built.as_ref()?;
        self.history.as_ref()?.copies.program(sha256).ok()
    }

    /// The command that gives all runs the present program, unless this is a replay.
    pub fn recount_command(&self) -> Option<String> {
        let history = self.history.as_ref().filter(|it| it.last.is_some())?;
        Some(history.places.command("run --recount=all"))
    }

    /// The number of the run, if it is a replay.
    pub fn replayed_run(&self) -> Option<u64> {
        self.history.is_none().then_some(self.run.number)
    }
}
