//! Gives records an identity, so that none counts twice. `docs/reference/overlaps.md` has the rules.
//!
//! A parser takes each record's digest. The feed's ledger compares it with the [`entries`] of the records that have counted, in this run
//! or in the job's state. Each side of a run has its own ledger, so a flipped bit in one makes the sides disagree.

pub(crate) mod entries;
pub(crate) mod places;
pub(crate) mod shapes;
pub mod versions;

use crate::books::digest::{Digest, Outline, stamp};
use crate::describe::options::files::{FileArgs, Overlap, Scope};
use crate::describe::options::settings::Settings;
use entries::Stored;
use pasc_console::links::resolved;
use pasc_traces::Whose;
use pasc_traces::literal::literal;
use pasc_vm::Program;
use serde::{Deserialize, Serialize};
use shapes::Shapes;
use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

/// The settings under which the same file gives other digests. The others only follow the way in which a file is written.
const RECIPE: [&str; 13] = [
    "key",
    "as",
    "type-field",
    "time-field",
    "sender-field",
    "body-field",
    "column",
    "keep-spaces",
    "percent",
    "time-unit",
    "zone",
    "clock-change",
    "utc-offset",
];

/// How the records of one input relate to others.
#[derive(Clone, Default)]
pub struct Identity {
    /// The name of the input.
    pub(crate) input: String,
    pub(crate) overlap: Option<Overlap>,
    pub(crate) scope: Option<Scope>,
    pub(crate) has_key: bool,
    /// In lower case.
    pub(crate) sheet: Option<String>,
    pub(crate) reuses_name: bool,
    /// Whether a job with a state reads it in every run.
    pub(crate) is_table: bool,
    /// Those of the job file.
    pub(crate) patterns: Vec<String>,
    /// The files of `--count`.
    forced: Vec<PathBuf>,
    /// Stands for the settings of [`RECIPE`].
    pub(crate) recipe: u64,
}

/// What the state of a job knows.
#[derive(Clone, Default)]
pub struct Known {
    pub(crate) files: Vec<Seen>,
    pub(crate) entries: Stored,
    pub(crate) shapes: Shapes,
}

/// A file that had records.
#[derive(Clone, PartialEq)]
pub(crate) struct Seen {
    /// For people.
    pub(crate) name: String,
    /// `None` for a pipe.
    pub(crate) place: Option<PathBuf>,
    pub(crate) sheet: Option<String>,
    /// See [`places::Locator::is_astray`].
    pub(crate) is_astray: bool,
    /// Whether it is a version that a recount has replaced. It has the entries of the records that no longer count.
    pub(crate) is_retracted: bool,
    pub(crate) origin: Origin,
    pub(crate) learned: Learned,
}

#[derive(Clone, Copy, PartialEq)]
pub(crate) enum Origin {
    EarlierRun(u64),
    /// The index of its input, and its own among the files of that.
    ThisRun(usize, usize),
    /// The same, and its index among the versions that this file replaces.
    Replaced(usize, usize, usize),
}

/// What is known about the records of a file, besides their entries.
#[derive(Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Learned {
    pub(crate) input: String,
    pub(crate) recipe: u64,
    /// The [`type_stamps`] of its messages.
    pub(crate) types: BTreeSet<u64>,
    /// Stands for the columns that the program does not read. `None` once the user has ruled out an overlap with other columns.
    pub(crate) columns: Option<u64>,
    /// All its records, and the sum of their digests.
    pub(crate) rows: u64,
    pub(crate) sum: u64,
    /// The records that have an entry.
    pub(crate) entries: u64,
}

impl Learned {
    /// Without the entries, and without what [`Learned::cover`] adds.
    pub(crate) fn of(identity: &Identity, digests: &[Digest]) -> Learned {
        Learned {
            input: identity.input.clone(),
            recipe: identity.recipe,
            rows: digests.len() as u64,
            sum: digests.iter().fold(0, Digest::add_to),
            ..Learned::default()
        }
    }

    pub(crate) fn cover(&mut self, outline: &Outline, whose: &[Whose]) {
        let stamps = whose.iter().flat_map(|whose| type_stamps(whose.program));
        let used = stamps.filter(|(fingerprint, _)| outline.fingerprints.contains(fingerprint));
        self.types = used.map(|(_, stamp)| stamp).collect();
        self.columns = Some(outline.columns());
    }
}

impl Identity {
    /// `--count` names a file relative to the working directory or to `folder`.
    pub fn new(args: &FileArgs, folder: &Path) -> Identity {
        let mut recipe = Vec::new();
        for setting in args.settings() {
            if RECIPE.contains(&&*setting.name) {
                recipe.push(setting.name);
                recipe.extend(setting.values);
            }
        }
        let has_key = !args.key.is_empty();
        let forced = args
            .count
            .iter()
            .flat_map(|name| [name.into(), folder.join(name)]);
        Identity {
            overlap: args.overlap.or(has_key.then_some(Overlap::Skip)),
            scope: args.source,
            has_key,
            sheet: args.sheet.as_ref().map(|it| it.trim().to_lowercase()),
            forced: forced.map(|path: PathBuf| resolved(&path)).collect(),
            recipe: stamp(recipe.join("\n").as_bytes()),
            ..Identity::default()
        }
    }

    /// Each sheet of a workbook counts like a file of its own. Without the setting, there was only one.
    pub(crate) fn reads_sheet(&self, sheet: &Option<String>) -> bool {
        self.sheet.is_none() || sheet.is_none() || self.sheet == *sheet
    }

    /// Whether the user has said that all records of this file are new.
    pub(crate) fn is_forced(&self, path: &Path) -> bool {
        !self.forced.is_empty() && self.forced.contains(&resolved(path))
    }
}

/// For each message's fingerprint: a number that also changes with the defaults of its fields, because those enter a digest.
pub(crate) fn type_stamps(program: &Program) -> impl Iterator<Item = (u64, u64)> {
    let types = &program.types;
    program.declared_messages().map(move |message| {
        let records = types.records_within([message]);
        let defaults = program.lifetime.defaults.iter();
        let defaults = defaults
            .filter(|it| records.contains(&it.record))
            .map(|it| {
                let field = &types.fields(it.record)[it.field as usize];
                format!("{}={}", field.name, literal(types, field.ty, &it.value))
            });
        let (fingerprint, defaults) = (types.fingerprint(message), BTreeSet::from_iter(defaults));
        let text = Vec::from_iter(defaults).join("\n");
        (fingerprint, fingerprint ^ stamp(text.as_bytes()))
    })
}
