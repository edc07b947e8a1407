//! The settings of a campaign: the mode of the machine, and which faults to inject.

pub use pasc_host::config::ModeName;
use pasc_vm_probed::probe::Check;
use serde::{Deserialize, Serialize};
use std::path::PathBuf;

/// Called during a campaign with the number of finished runs and the number of all runs.
pub type Progress<'p> = &'p (dyn Fn(u64, u64) + Sync);

/// How to run a campaign.
#[derive(Clone, Debug)]
pub struct Settings {
    /// How the machine is hardened.
    pub mode: ModeName,
    /// How many faults to draw; `None` injects all of them.
    pub samples: Option<u64>,
    /// The seed for drawing faults.
    pub seed: u64,
    /// How many threads to use.
    pub threads: usize,
    /// A check to remove from the machine.
    pub without: Option<Check>,
    /// The file that saves progress, so that the campaign can continue after an interruption.
    pub resume: Option<PathBuf>,
    /// Only places whose name contains one of these; all places if empty.
    pub only: Vec<String>,
    /// Only inputs that make the state grow.
    pub growing: bool,
    /// Stop at the first silent corruption.
    pub until_sdc: bool,
    /// How a fault happens.
    pub happening: Happening,
}

impl Default for Settings {
    fn default() -> Settings {
        Settings {
            mode: ModeName::Hardened,
            samples: None,
            seed: 0,
            threads: std::thread::available_parallelism().map_or(1, usize::from),
            without: None,
            resume: None,
            only: Vec::new(),
            growing: false,
            until_sdc: false,
            happening: Happening::Once,
        }
    }
}

impl Settings {
    /// Whether no place and no input is left out.
    pub(crate) fn takes_all_places(&self) -> bool {
        self.only.is_empty() && !self.growing
    }

    /// Whether faults may hit places with this name.
    pub(crate) fn takes_place(&self, name: &str) -> bool {
        self.only.is_empty() || self.only.iter().any(|part| name.contains(part))
    }
}

/// How a fault happens. Only `Once` is within the fault model; the others are for information.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Happening {
    /// Once, in one lane or copy.
    #[default]
    Once,
    /// Again at every later step of the message, like a stuck bit.
    Stuck,
    /// In both lanes or copies at once.
    Both,
    /// With a second, random fault in the same message.
    Twice,
}

impl Happening {
    /// The name on the command line.
    pub fn label(self) -> &'static str {
        match self {
            Happening::Once => "once",
            Happening::Stuck => "stuck",
            Happening::Both => "both",
            Happening::Twice => "twice",
        }
    }
}
