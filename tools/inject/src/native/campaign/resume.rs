//! What a campaign on the processor saves in its resume file: the outcome of each fault, and the time taken.

use super::fault::Fault;
use super::reference::Steps;
use crate::Outcome;
use crate::framework::resume::{ResumeFile, cannot_save};
use crate::native::error::NativeError;
use crate::native::settings::Settings;
use serde::{Deserialize, Serialize};

/// The outcomes of some faults; `None` if a fault did not happen, such as in a register that is missing.
pub(crate) type Outcomes = Vec<Option<Outcome>>;

#[derive(Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
enum Line {
    /// A part, a block of it, and the name and outcome of each fault.
    Block(usize, usize, Vec<(String, String)>),
    /// A part, and how long one session worked on it.
    Seconds(usize, f64),
}

/// The resume file, and the lines that earlier sessions wrote.
pub(crate) struct Saved {
    file: ResumeFile,
    lines: Vec<Line>,
}

impl Saved {
    pub(crate) fn open(
        settings: &Settings,
        given: &[u8],
        reference: &[Steps],
    ) -> Result<Saved, NativeError> {
        let name = || name(settings, given, reference);
        let (file, lines) = ResumeFile::open(settings.resume.as_deref(), name).map_err(failed)?;
        Ok(Saved { file, lines })
    }

    /// The outcomes of each block of a part, if an earlier session finished it.
    pub(crate) fn outcomes(
        &self,
        part: usize,
        blocks: &[&[Fault]],
    ) -> Result<Vec<Option<Outcomes>>, NativeError> {
        let labelled = |label: &str| Outcome::ALL.iter().copied().find(|o| o.label() == label);
        let mut outcomes = vec![None; blocks.len()];
        for line in &self.lines {
            if let Line::Block(of_part, block, saved) = line
                && *of_part == part
                && let Some(faults) = blocks.get(*block)
            {
                if saved.len() != faults.len() {
                    return Err(failed("it does not hold what it should"));
                }
                outcomes[*block] = Some(saved.iter().map(|(_, label)| labelled(label)).collect());
            }
        }
        Ok(outcomes)
    }

    /// How long earlier sessions worked on a part.
    pub(crate) fn seconds(&self, part: usize) -> f64 {
        self.lines.iter().fold(0.0, |sum, line| match line {
            Line::Seconds(of_part, seconds) if *of_part == part => sum + seconds,
            _ => sum,
        })
    }

    pub(crate) fn save_block(
        &self,
        part: usize,
        block: usize,
        faults: &[Fault],
        outcomes: &[Option<Outcome>],
    ) -> Result<(), NativeError> {
        let labels = outcomes.iter().map(|o| o.map_or("none", Outcome::label));
        let names = faults.iter().map(Fault::to_string);
        let line = Line::Block(part, block, names.zip(labels.map(String::from)).collect());
        self.file.append(&line).map_err(NativeError::Resume)
    }

    pub(crate) fn save_seconds(&self, part: usize, seconds: f64) -> Result<(), NativeError> {
        let line = Line::Seconds(part, seconds);
        self.file.append(&line).map_err(NativeError::Resume)
    }
}

fn failed(why: impl std::fmt::Display) -> NativeError {
    NativeError::Resume(cannot_save(why))
}

/// Tells this campaign from others. It covers every instruction of the reference run, so another build of
/// the executable cannot use the file.
fn name(settings: &Settings, given: &[u8], reference: &[Steps]) -> String {
    let mut crc = crc32fast::Hasher::new();
    crc.update(given);
    for steps in reference {
        for (address, hash) in steps.addresses.iter().zip(&steps.hashes) {
            crc.update(&address.to_le_bytes());
            crc.update(&hash.to_le_bytes());
        }
    }
    crc.update(format!("{:?}", settings.parts).as_bytes());
    format!(
        "pasc-inject-native {} {} {:08x}",
        env!("CARGO_PKG_VERSION"),
        settings.mode.label(),
        crc.finalize()
    )
}
