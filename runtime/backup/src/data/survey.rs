//! A first reading of a dump: whether it is whole, and whether a program can take its data as it is.

use super::header::{END, HEADER, Header, NEEDS_HEADER, OwnLines};
use super::invalid::Invalid;
use super::line;
use super::source::is_source_at;
use crate::environment::{Environment, Place, ThisMachine};
use pasc_console::exit::Failed;
use pasc_console::progress::Progress;
use pasc_core::service::{is_replicated, module};
use pasc_traces::{Objects, brief};
use pasc_vm::Program;
use pasc_vm::upgrade::Schema;
use serde_json::{Value as Json, json};
use sha2::{Digest, Sha256};
use std::collections::BTreeSet;
use std::io::BufReader;
use std::path::Path;

/// A file with more names, or more types of messages, is no dump of any program.
const MAX_NAMES: usize = 100_000;

/// Whether a file holds JSON, or is named so.
pub fn is_dump(path: &Path) -> bool {
    is_dump_at(&ThisMachine::default().locate(path))
}

pub(crate) fn is_dump_at(place: &Place) -> bool {
    let is_named_so = place
        .path
        .extension()
        .is_some_and(|it| it == "jsonl" || it == "json");
    let has_object = || {
        let first = place
            .open()
            .map(|file| Objects::new("").read(&mut BufReader::new(file)));
        matches!(first, Ok(Ok(Some(Json::Object(_)))))
    };
    place.is_file() && !is_source_at(place) && (is_named_so || has_object())
}

pub(super) fn each_object(
    place: &Place,
    noun: &'static str,
    mut visit: impl FnMut(Json) -> Result<(), Invalid>,
) -> Result<(), Failed> {
    let name = place.path.display().to_string();
    let file = place.open().map_err(|error| Failed::read(&name, &error))?;
    let mut input = BufReader::with_capacity(1 << 20, file);
    let (mut objects, mut progress) = (Objects::new(&name), Progress::of(noun));
    while let Some(object) = objects.read(&mut input)? {
        visit(object).map_err(|problem| {
            Failed::file(format!("{name}:{}", objects.line()), refusal(problem))
        })?;
        progress.step();
    }
    Ok(())
}

fn refusal(problem: impl std::fmt::Display) -> String {
    let problem = problem.to_string();
    format!(
        "{problem}{} Nothing was written",
        if problem.ends_with('?') { "" } else { "." }
    )
}

pub(super) struct Survey {
    pub(super) place: Place,
    pub(super) header: Option<Header>,
    /// The variables and timers that have lines.
    pub(super) names: BTreeSet<String>,
    /// Of all content.
    pub(super) hash: [u64; 4],
    /// Those of the letters, answers and messages to `self`.
    fingerprints: BTreeSet<i64>,
}

impl Survey {
    pub(super) fn of(place: &Place) -> Result<Survey, Failed> {
        let mut survey = Survey {
            place: place.clone(),
            header: None,
            names: BTreeSet::new(),
            hash: [0; 4],
            fingerprints: BTreeSet::new(),
        };
        let (mut hash, mut own_lines) = (Sha256::new(), OwnLines::default());
        let (mut first, mut last) = (None, None);
        each_object(place, "read line", |object| {
            hash.update(object.to_string());
            match (object.get(HEADER), object.get(END)) {
                (Some(_), _) if first.is_some() || !survey.names.is_empty() => {
                    return Err(Invalid::SecondHeader);
                }
                (Some(_), _) => {
                    (survey.header, first) = (Some(Header::read(&object)?), Some(object))
                }
                (_, Some(_)) => last = Some(object),
                _ => survey.add_line(&object, &mut own_lines)?,
            }
            Ok(())
        })?;
        survey.check_whole(first, last, own_lines)?;
        let hash = hash.finalize();
        survey.hash = std::array::from_fn(|index| u64::from_le_bytes(hash.as_chunks().0[index]));
        Ok(survey)
    }

    fn add_line(&mut self, line: &Json, own_lines: &mut OwnLines) -> Result<(), Invalid> {
        if self.names.len().max(self.fingerprints.len()) > MAX_NAMES {
            return Err(Invalid::TooManyVariables);
        }
        let name = line::subject(line)?;
        match &self.header {
            _ if !name.starts_with(module::PREFIX) => {}
            Some(header) if header.is_service => own_lines.add(line),
            _ => collect_fingerprints(line, &mut self.fingerprints),
        }
        self.names.insert(name);
        Ok(())
    }

    fn check_whole(
        &self,
        first: Option<Json>,
        last: Option<Json>,
        own_lines: OwnLines,
    ) -> Result<(), Failed> {
        let has_checksum = self.header.as_ref().is_some_and(|it| it.ancestry.is_some());
        let problem = match (first, last) {
            (Some(_), None) if has_checksum => {
                "the dump is incomplete: its last line is missing. Copy it or dump it again"
                    .to_owned()
            }
            (Some(_), None) => format!(
                "the dump is incomplete. If you have written it by hand, add the line {{\"{END}\": true}}. \
                 That is wrong if the file was cut off, because the rest of the data would be lost"
            ),
            (Some(header), _) if has_checksum && !own_lines.fit(header.clone()) => format!(
                "its first line, or the lines of the variables that begin with `{}`, were changed or removed. \
                 They belong to pasc. Dump again, and edit only the other lines",
                module::PREFIX
            ),
            (None, Some(last)) if last.get(NEEDS_HEADER).is_some() => {
                return Err(self.lost_header());
            }
            (None, _) if self.names.is_empty() => "the file has no data".to_owned(),
            _ => return Ok(()),
        };
        Err(self.error(problem))
    }

    fn lost_header(&self) -> Failed {
        self.error(format!(
            "it comes from a dump whose first line was removed, and its data depends on that. \
             Dump again, and keep the first line and those of the variables that begin with `{}`",
            module::PREFIX
        ))
    }

    pub(super) fn error(&self, problem: impl std::fmt::Display) -> Failed {
        Failed::file(self.place.path.display(), refusal(problem))
    }

    /// Loading converts nothing, so the data must be what the program expects.
    pub(super) fn check_fits(&self, program: &Program) -> Result<(), Failed> {
        match &self.header {
            Some(header) => self.check_migrations(header, program)?,
            None => self.check_needs_no_header(program)?,
        }
        self.check_not_rounded(program)
    }

    fn check_migrations(&self, header: &Header, program: &Program) -> Result<(), Failed> {
        let (had, ancestry) = (
            header.migrations.values().next_back(),
            header.ancestry.as_ref(),
        );
        let last = had.map_or("none".to_owned(), |it| format!("`{}`", brief(it)));
        let problem = match Schema::of(program).migrations().pop_last().map(|it| it.1) {
            wanted if wanted.as_ref() == had => return Ok(()),
            // A program may leave out the lines of old migrations.
            None if ancestry.is_some_and(|it| it.is_current(program)) => return Ok(()),
            Some(wanted) => format!(
                "the program expects data after `{wanted}`, but the dump's last migration is {last}; load it with the version that it came from, and then deploy this one"
            ),
            None if ancestry.is_some_and(|it| it.knows(program)) => format!(
                "the dump has had {last}, and this earlier version would misread it; load it with the version that it came from"
            ),
            None => format!(
                "the dump has had {last}, which the program does not mention. If the program's code expects what that migration did, add the line {last} to it. \
                 That is wrong for a version from before the migration, which would misread the data"
            ),
        };
        Err(self.error(problem))
    }

    /// A header says whether `on start` has run, and which migrations have.
    fn check_needs_no_header(&self, program: &Program) -> Result<(), Failed> {
        if is_replicated(program) && self.names.iter().any(|it| it.starts_with(module::PREFIX)) {
            return Err(self.lost_header());
        }
        let migrations = Vec::from_iter(Schema::of(program).migrations().into_values());
        let mut mistakes = Vec::from_iter(
            migrations
                .last()
                .map(|it| format!("the data is from before `{it}`, which would never convert it")),
        );
        if pasc_traces::jsonl::starts(program) {
            mistakes.push(
                "`on start` has to run on this data, in which case leave `time` out".to_owned(),
            );
        }
        if mistakes.is_empty() {
            return Ok(());
        }
        Err(self.error(format!(
            "the file has no header, which this program needs. If it comes from a dump, put the dump's first line back. \
             If you have written it by hand, add the first line {} and the last line {{\"{END}\": true}}. That first line is wrong if {}",
            json!({ HEADER: 1, "migrations": migrations, "time": 0 }),
            mistakes.join(", or if ")
        )))
    }

    /// Format 1 has no checksum, and its large numbers are not in quotes.
    fn check_not_rounded(&self, program: &Program) -> Result<(), Failed> {
        let known = program
            .messages
            .iter()
            .map(|it| program.types.fingerprint(it.record) as i64);
        let known = Vec::from_iter(known.filter(|_| is_replicated(program)));
        let is_rounded =
            |it: &i64| !known.contains(it) && known.iter().any(|own| *own as f64 == *it as f64);
        match self.fingerprints.iter().any(is_rounded) {
            true => Err(self.error(
                "a tool has rounded its large numbers, as jq and JavaScript do. Dump again with this release, whose dumps are safe from that",
            )),
            false => Ok(()),
        }
    }
}

fn collect_fingerprints(json: &Json, found: &mut BTreeSet<i64>) {
    match json {
        Json::Array(items) => items.iter().for_each(|it| collect_fingerprints(it, found)),
        Json::Object(fields) => {
            found.extend(fields.get("fingerprint").and_then(Json::as_i64));
            fields
                .values()
                .for_each(|it| collect_fingerprints(it, found));
        }
        _ => {}
    }
}
