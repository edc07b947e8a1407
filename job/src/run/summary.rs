//! What a run has read, written and doubted, for `--outcome`. Each side makes its own summary.

use super::World;
use super::side::Side;
use crate::read::intake::command::is_command;
use pasc_traces::json::hex;
use pasc_traces::shown;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::path::Path;
use std::sync::{Mutex, PoisonError};

static LAST: Mutex<Vec<Summary>> = Mutex::new(Vec::new());

#[derive(Clone, Default, Serialize, Deserialize)]
pub struct Summary {
    /// Of the programs and the settings.
    pub job_sha256: Option<String>,
    /// Its number, if the run has saved a state.
    run: Option<u64>,
    pub inputs: Vec<InputFile>,
    pub results: Vec<ResultFile>,
    counts: BTreeMap<String, u64>,
    doubt_counts: BTreeMap<String, u64>,
    doubts: Vec<ShownDoubt>,
}

/// A file that the run has read to its end.
#[derive(Clone, Serialize, Deserialize)]
pub struct InputFile {
    pub input: String,
    pub file: String,
    pub sha256: String,
    pub records: u64,
}

/// A file that the run has written.
#[derive(Clone, Serialize, Deserialize)]
pub struct ResultFile {
    pub message: String,
    pub file: String,
    pub sha256: String,
}

#[derive(Clone, Serialize, Deserialize)]
struct ShownDoubt {
    cause: String,
    allowed: bool,
    #[serde(flatten)]
    remark: Remark,
}

/// A text for people, with the place that it names.
#[derive(Clone, Serialize, Deserialize)]
pub struct Remark {
    file: Option<String>,
    line: Option<u64>,
    message: String,
}

impl Remark {
    /// A place stands at the start of a text, or behind the arrow of a diagnostic.
    pub fn of(message: &str) -> Remark {
        let start = message.split_once(": ").map(|(start, _)| start);
        let word = message.split(' ').next();
        let arrow = message
            .lines()
            .find_map(|line| line.trim_start().strip_prefix("--> "));
        let arrow = arrow.and_then(|place| Some(place.rsplit_once(':')?.0));
        let is_file = |name: &str| {
            name == "stdin" || is_command(Path::new(name)) || Path::new(name).is_file()
        };
        let mut places = [start, word, arrow]
            .into_iter()
            .flatten()
            .filter_map(|place| match place.rsplit_once(':') {
                Some((file, line)) if let Ok(line) = line.parse() => Some((file, Some(line))),
                _ => is_file(place).then_some((place, None)),
            });
        let (file, line) = places.next().unzip();
        Remark {
            file: file.map(str::to_owned),
            line: line.flatten(),
            message: message.to_owned(),
        }
    }
}

/// Those of the last run, for each side. They are empty if no run has started.
pub fn take() -> [Summary; 2] {
    let all = std::mem::take(&mut *LAST.lock().unwrap_or_else(PoisonError::into_inner));
    [all.first(), all.last()].map(|it| it.cloned().unwrap_or_default())
}

impl World<'_> {
    pub(super) fn keep_summaries(&self) {
        let all = self.sides.iter().filter_map(|side| self.summary_of(side));
        *LAST.lock().unwrap_or_else(PoisonError::into_inner) = all.collect();
    }

    fn summary_of(&self, side: &Side) -> Option<Summary> {
        let plan = side.schedule.plan;
        let mut summary = Summary {
            job_sha256: Some(plan.job_sha256.clone()?),
            counts: side
                .counts()
                .into_iter()
                .map(|(name, count)| (name.to_owned(), count))
                .collect(),
            doubt_counts: side
                .tally
                .counts()
                .map(|(cause, count)| (cause.name().to_owned(), count))
                .collect(),
            ..Summary::default()
        };
        let is_saved = self
            .lock
            .as_ref()
            .is_some_and(|state| state.is_installed() == Ok(true));
        summary.run = plan
            .state
            .as_ref()
            .filter(|_| is_saved)
            .map(|state| state.run.number);
        for (index, source) in plan.reading.sources.iter().enumerate() {
            for (path, read) in source
                .files
                .iter()
                .zip(side.schedule.feed.finished_files(index))
            {
                summary.inputs.push(InputFile {
                    input: source.identity.input.clone(),
                    file: shown(path, "stdin"),
                    sha256: hex(&read.digest.unwrap_or_default()),
                    records: read.records,
                });
            }
        }
        for ((result, channel), draft) in plan.results.iter().zip(&side.results).zip(&self.drafts) {
            if draft
                .as_ref()
                .is_some_and(|it| it.is_installed() == Ok(true))
            {
                summary.results.push(ResultFile {
                    message: result.printing.only.concat(),
                    file: result.path.display().to_string(),
                    sha256: channel.packer.sha256().unwrap_or_default(),
                });
            }
        }
        summary
            .doubts
            .extend(side.shown_doubts.iter().map(|doubt| ShownDoubt {
                cause: doubt.cause.name().to_owned(),
                allowed: plan.policy.allows(doubt),
                remark: Remark {
                    file: doubt.place.as_ref().map(|place| place.file.clone()),
                    line: doubt.place.as_ref().and_then(|place| place.line),
                    message: doubt.text().worded(plan.policy.wording).to_owned(),
                },
            }));
        Some(summary)
    }
}
