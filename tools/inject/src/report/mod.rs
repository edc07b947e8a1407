//! The results of campaigns, as data. `--report` writes these structs, so their field names are a format.

mod messages;

pub use messages::MessageReport;

use crate::framework::numbers::{several, share};
use crate::framework::outcome::{Counts, Outcome, Sparse};
use crate::setup::presets::{GROWTH, PRESETS};
use crate::setup::settings::Happening;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};

/// The version of the report's format.
pub const FORMAT: u32 = 1;

/// A silent corruption, as it is shown.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
pub struct Shown {
    /// The number of the input, 1 for the first.
    pub input: u32,
    /// The step within the input.
    pub step: u32,
    /// The name of the machine's site.
    pub site: String,
    /// The line of the source, 0 for none.
    pub line: u32,
    /// The fault, as `--replay` takes it.
    pub fault: String,
    /// How many faults it stands for.
    pub weight: u64,
    /// The check that was taken out of the machine, if one was.
    pub without: Option<String>,
}

/// Separates type and site in [`Report::strangers`].
const AFTER: &str = " after ";

/// An entry of [`Report::strangers`].
pub(crate) fn stranger(ty: &str, site: &str) -> String {
    format!("{ty}{AFTER}{site}")
}

/// What a campaign found.
#[derive(Clone, PartialEq, Debug, Default, Serialize, Deserialize)]
pub struct Report {
    /// The version of this format.
    pub format: u32,
    /// `machine` or `message`.
    pub level: String,
    /// The mode.
    pub mode: String,
    /// The program's source file.
    pub program: String,
    /// How many inputs the trace has.
    pub inputs: u64,
    /// Whether all faults were counted, or a sample.
    pub exhaustive: bool,
    /// The check that was taken out, if one was.
    pub without: Option<String>,
    /// How many faults were drawn; none if it was no sample.
    #[serde(default)]
    pub samples: Option<u64>,
    /// Whether the run was too large to list all faults. Each input, and each name of a place at a step, was then
    /// equally likely, instead of each fault.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub stratified: bool,
    /// At the level of the processor: the inputs that ran without faults, 1 for the first.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub skipped_inputs: Vec<u32>,
    /// What the names of the places had to contain, one of these; all places were taken if empty.
    #[serde(default)]
    pub only: Vec<String>,
    /// Whether only messages were taken that make the state take more memory.
    #[serde(default)]
    pub growing: bool,
    /// How faults happened.
    #[serde(default)]
    pub happening: Happening,
    /// At the level of the processor: what was drawn, as options of the command.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub part: String,
    /// At the level of the processor: silent corruptions weighted by run time, that is those to be
    /// expected if each instruction of the run without a fault were hit by one fault.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub weighted: Option<f64>,
    /// The seed of the sample.
    pub seed: u64,
    /// Points between two writes, over all inputs.
    pub steps: u64,
    /// Different places.
    pub locations: u64,
    /// Faults that were stood for.
    pub injected: u64,
    /// Runs.
    pub performed: u64,
    /// Faults in places that cannot be changed between the two touches in question.
    pub unreachable: u64,
    /// The same by place and the machine's site before it.
    pub unreachable_by_place: BTreeMap<String, u64>,
    /// Faults that had no place when they were to happen; a defect of the campaign if not 0.
    pub missed: u64,
    /// Outcomes; `omitted` contains `runtime_error`.
    #[serde(flatten)]
    pub counts: Counts,
    /// Outcomes by line of the source; 0 stands for the machine between instructions. The lines of modules follow
    /// those of the main file.
    pub by_line: BTreeMap<u32, Counts>,
    /// Outcomes by name of the place.
    pub by_place: BTreeMap<String, Counts>,
    /// Outcomes by site of the machine.
    pub by_site: BTreeMap<String, Counts>,
    /// Outcomes by bit that was flipped.
    pub by_bit: BTreeMap<u8, Counts>,
    /// Outcomes by name of the place and bit that was flipped.
    #[serde(default)]
    pub by_place_bit: BTreeMap<String, BTreeMap<u8, Sparse>>,
    /// Silent corruptions, the first ones.
    pub sdc_list: Vec<Shown>,
    /// Memory that was touched and that no place names, by site; a defect of the campaign if any.
    pub strangers: Vec<String>,
}

impl Report {
    /// The result in one sentence.
    pub fn verdict(&self) -> String {
        let faults = match self.samples {
            Some(_) => ("random fault", "random faults"),
            None => ("fault", "faults"),
        };
        let faults = several(self.injected, faults.0, faults.1);
        match self.counts.sdc {
            0 if self.injected == 0 => "No fault was injected, so this shows nothing".to_owned(),
            0 => format!("No silent corruption in {faults}"),
            found => {
                let found = several(found, "silent corruption", "silent corruptions");
                format!("{found} in {faults}")
            }
        }
    }

    /// Why the campaign is incomplete, and its verdict no proof: a sentence for each reason.
    pub fn gaps(&self) -> Vec<String> {
        let mut gaps = Vec::new();
        if self.missed > 0 {
            let missed = several(self.missed, "fault", "faults");
            gaps.push(format!("{missed} could not be injected."));
        }
        // The types are for whoever gives the memory a name.
        let sites = self.strangers.iter();
        let sites = sites.filter_map(|stranger| Some(stranger.rsplit_once(AFTER)?.1));
        let sites: BTreeSet<&str> = sites.collect();
        if !sites.is_empty() {
            let sites: Vec<&str> = sites.into_iter().collect();
            gaps.push(format!(
                "the program uses memory into which no faults were injected, after these steps: {}.",
                sites.join("; ")
            ));
        }
        gaps
    }

    /// The share of an outcome among faults that had any effect: neither masked nor latent.
    pub fn share(&self, outcome: Outcome) -> f64 {
        let effective = self.injected - self.counts.masked - self.counts.latent;
        share(self.counts.of(outcome), effective)
    }

    /// The command that repeats the campaign. `base` names the program and the trace.
    pub(crate) fn command(&self, base: &str) -> String {
        let mut selection = preset_options(&self.only);
        if !self.part.is_empty() {
            selection.insert_str(0, &format!(" {}", self.part));
        }
        if self.growing {
            selection += &format!(" --campaign {GROWTH}");
        }
        let command = self.command_with(base, &selection);
        match self.samples {
            Some(samples) => format!("{command} --samples {samples} --seed {}", self.seed),
            None => command,
        }
    }

    /// The command that repeats one fault. `base` names the program and the trace.
    pub fn replay_command(&self, base: &str, fault: &str) -> String {
        format!("{} --replay '{fault}'", self.command_with(base, ""))
    }

    fn command_with(&self, base: &str, selection: &str) -> String {
        let mut command = format!("{base} --mode {}", self.mode);
        if let Some(check) = &self.without {
            command += &format!(" --without {check}");
        }
        command += selection;
        if self.happening != Happening::Once {
            command += &format!(" --happening {}", self.happening.label());
        }
        command
    }
}

/// The options that give this list of [`Report::only`]: `--only` for each entry, or `--campaign` for the
/// last ones if they are those of a named campaign.
fn preset_options(only: &[String]) -> String {
    let only: Vec<&str> = only.iter().map(String::as_str).collect();
    let mut presets = PRESETS.iter().filter(|(_, parts, _)| !parts.is_empty());
    let preset = presets.find_map(|(name, parts, _)| Some((only.strip_suffix(*parts)?, name)));
    let (given, name) = preset.unzip();
    let given = given.unwrap_or(&only).iter();
    let options = given.map(|part| format!(" --only {part}"));
    let campaign = name.map(|name| format!(" --campaign {name}"));
    options.chain(campaign).collect()
}
