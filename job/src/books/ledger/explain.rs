//! What a ledger tells the user.

use super::{Ledger, Relation};
use crate::books::identity::entries::Earlier;
use crate::books::identity::{Identity, Origin};
use crate::describe::doubts::some_of;
use pasc_console::report::{count_grouped, quoted};
use pasc_traces::doubt::{Cause, Doubt, Place};
use pasc_traces::literal::literal;
use pasc_traces::phrase::{Phrase, setting};
use pasc_traces::{Problem, Unusable, brief, phrase};
use pasc_vm::Program;
use pasc_vm::frame::Frame;
use pasc_vm::wire::decode_value;

impl Ledger<'_> {
    fn place(&self, Earlier { file, line }: Earlier) -> String {
        let file = &self.files[file as usize];
        let before = if file.is_retracted {
            ", before its correction"
        } else {
            ""
        };
        match file.origin {
            Origin::EarlierRun(run) => format!("{} in run {run}{before}", file.name),
            _ if line == 0 => format!("{}{before}", file.name),
            _ => format!("{}:{line}", file.name),
        }
    }

    fn whole(&self, file: usize) -> String {
        let file = file as u32;
        self.place(Earlier { file, line: 0 })
    }

    pub(super) fn present_name(&self) -> &str {
        self.files.get(self.own).map_or("", |file| &file.name)
    }

    /// The advice for a record that is known from another input or folder.
    fn on_sources(&self, identity: &Identity, [earlier, own]: [Earlier; 2]) -> Option<Phrase> {
        let files = [earlier, own].map(|it| it.file as usize);
        if self.relation(identity, files[0], files[1]) != Relation::Unclear {
            return None;
        }
        if identity.scope.is_some() {
            return Some(format!(
                "one of the two files is outside the job's present inputs and folders, so its source is unclear; if all records of this file are new, add {}",
                self.count_option(files[1])
            ).into());
        }
        let (part, separate, shared) = match self.files[files[0]].learned.input == identity.input {
            true => ("folder", "folder", "input"),
            false => ("input", "input", "job"),
        };
        Some(phrase!(
            "if each {part} has its own records, as two accounts do, set {}; if both have exports of the same records, set {}",
            setting("source", separate),
            setting("source", shared)
        ))
    }

    /// A doubt about the second of two records.
    fn doubt(
        &self,
        cause: Cause,
        [earlier, own]: [Earlier; 2],
        finding: &str,
        record: &str,
    ) -> Doubt {
        let place = Place {
            file: self.files[own.file as usize].name.clone(),
            line: (own.line != 0).then_some(own.line.into()),
        };
        let [earlier, own] = [earlier, own].map(|place| self.place(place));
        Doubt::new(
            cause,
            place,
            format!("{own}: {finding}, from {earlier}{record}"),
        )
    }

    /// `places` are those of the earlier record and of this one, and `record` describes it.
    pub(crate) fn overlap(&self, identity: &Identity, places: [Earlier; 2], record: &str) -> Doubt {
        let mut doubt = self.doubt(
            Cause::Overlap,
            places,
            "this record was already counted",
            record,
        );
        if self.files[places[0].file as usize].is_retracted {
            let option = self.count_option(places[1].file as usize);
            doubt.hints.push(phrase!(
                "if that file had this file's records by mistake, add {option} once"
            ));
        }
        if let Some(hint) = self.on_sources(identity, places) {
            return doubt.with_hints([hint]);
        }
        doubt.with_hints([
            phrase!(
                "if the files overlap, {} leaves out the known records; if a column identifies them, {} also notices a change",
                setting("overlap", "skip"),
                setting("key", "COLUMN")
            ),
            phrase!("if equal records are separate, such as two equal purchases, set {}", setting("overlap", "count")),
        ])
    }

    pub(crate) fn changed(&self, identity: &Identity, places: [Earlier; 2], record: &str) -> Doubt {
        let finding = "another record with this key was already counted";
        let option = self.count_option(places[1].file as usize);
        self.doubt(Cause::ChangedRecord, places, finding, record)
            .with_hints(["the two may also differ in a column that the program does not read"])
            .with_hints(self.on_sources(identity, places))
            .with_hints([
                phrase!("if this corrects that record, correct or remove it in the earlier file, and add `--recount`"),
                phrase!(
                    "if they are separate, add a column to {}; or if all records of this file are new, add {option}",
                    pasc_traces::phrase::option("key")
                ),
            ])
    }

    fn count_option(&self, file: usize) -> String {
        let name = self
            .files
            .get(file)
            .and_then(|it| it.place.as_ref().map(|_| &*it.name));
        format!("`--count {}`", quoted(name.unwrap_or("-")))
    }

    pub(super) fn duplicate(&self, first: usize) -> Doubt {
        let finding = format!("this is the same file as {}", self.whole(first));
        Doubt::at(
            Cause::DuplicateFile,
            Place::file(self.present_name()),
            finding,
        )
        .with_advice("let the job name it only once")
    }

    pub(super) fn copy(&self, earlier: usize) -> Doubt {
        let (name, earlier, option) = (
            self.present_name(),
            self.whole(earlier),
            self.count_option(self.own),
        );
        let text = format!("{name} has all records of {earlier}, which must not count again");
        Doubt::new(Cause::CopiedFile, Place::file(name), text)
            .with_advice(format!("if they are only equal by chance, add {option}"))
    }

    pub(super) fn still_counts(&self, corrected: usize, earlier: Earlier) -> Doubt {
        let name = &self.files[corrected].name;
        let earlier = self.place(earlier);
        let text = format!("{name} has lost a record that still counts, from {earlier}");
        Doubt::new(Cause::ChangedFile, Place::file(name), text)
            .with_advice("if that record is wrong, correct it there too")
    }

    pub(super) fn copy_in_pipe(&self, earlier: usize) -> Problem {
        let earlier = self.whole(earlier);
        let text =
            format!("it has all records of {earlier}; to leave them out, save it as a file first");
        Problem::Broken(Unusable::file(self.present_name(), text))
    }

    pub(super) fn unlike_columns(&self, own: Earlier, earlier: Earlier) -> Problem {
        let (earlier, option) = (self.place(earlier), self.count_option(self.own));
        let text = phrase!(
            "this record may also be in {earlier}, but the two files have different columns\
             \n   = name the columns that identify a record, as in {}; or if all records of this file are new, add {option}",
            setting("key", "COLUMN")
        );
        Problem::Broken(Unusable::file(self.place(own), text))
    }

    pub(crate) fn skipped_records(&self) -> u64 {
        self.skipped.iter().map(|(_, count)| count).sum()
    }

    pub(crate) fn note(&self) -> Option<Phrase> {
        let names = Vec::from_iter(
            self.skipped
                .iter()
                .map(|(file, _)| &*self.files[*file].name),
        );
        let records = count_grouped(self.skipped_records(), "known record");
        let mut note = format!("note: skipped {records} in {}", some_of(&names)?);
        if let Some(first) = self.retracted.first() {
            note += &format!(
                "; a recount has corrected or removed {} of them, first {}\n   \
                 = if all records of that file must count, take this run back with `pasc history undo`, and add {}",
                self.retracted.len(),
                self.place(*first),
                self.count_option(first.file as usize)
            );
        }
        Some(note.into())
    }
}

/// A line that shows the message in a frame.
pub(crate) fn shown_record(program: &Program, frame: &[u8]) -> Option<String> {
    let frame = Frame::parse_trusted(frame).ok()?;
    let record = program.message_record(program.find_fingerprint(frame.fingerprint)?)?;
    let value = decode_value(&program.types, record, frame.body)?;
    Some(format!(
        "\n   | {}",
        brief(&literal(&program.types, record, &value))
    ))
}
