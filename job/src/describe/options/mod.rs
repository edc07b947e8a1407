//! The options of a run. One field declares an option for the command line, for job files and for snapshots.
//!
//! No option has a default here, so that an option that was not given leaves the job file's setting alone.

pub mod files;
pub mod mode;
pub mod params;
pub mod printing;
pub mod released;
pub mod schedule;
pub mod settings;
pub(crate) mod table;
pub mod values;
pub mod words;

use crate::describe::allowance::Allowance;
use clap::Args;
use files::FileArgs;
use mode::ModeName;
use pasc_console::exit::Failed;
use pasc_traces::phrase;
use pasc_traces::phrase::option;
use printing::{Format, PrintArgs};
use schedule::ScheduleArgs;
use settings::{Settings, settings};

/// Headings in the help.
pub const PROGRAM: &str = "Program options";
pub const FAULTS: &str = "Fault options";

// All options that a job file can set. A doc comment here would replace the description of the command.
settings! {
    #[derive(Args, Clone, Default, PartialEq)]
    pub struct JobArgs {
        /// Format for printing the messages that the program sends [default: jsonl]
        #[arg(long, value_enum, value_name = "FORMAT")]
        pub output: Option<Format>,
        #[command(flatten)]
        pub print: PrintArgs,
        #[command(flatten)]
        pub recorded: RecordedArgs,
        #[command(flatten)]
        pub protection: ProtectionArgs,
    }
}

// The options that can change the verdict of a test. A snapshot records them, in this order.
settings! {
    #[derive(Args, Clone, Default, PartialEq)]
    pub struct RecordedArgs {
        #[command(flatten)]
        pub program: ProgramArgs,
        /// Run an additional process, which can exchange messages with the others; can be repeated
        #[arg(long, value_name = "ADDRESS=PROGRAM", value_parser = placement, help_heading = PROGRAM)]
        pub process: Vec<(String, String)> => Pairs,
        /// Seed for the program's random numbers [default: 0]
        #[arg(long, value_name = "NUMBER", help_heading = PROGRAM)]
        pub seed: Option<u64>,
        /// Pretend that the process has lost its state and restarted this many times; its messages contain this number [default: 0]
        #[arg(long, value_name = "COUNT", help_heading = PROGRAM)]
        pub incarnation: Option<u64>,
        #[command(flatten)]
        pub schedule: ScheduleArgs,
        /// Check the invariants after every message and stop at the first violation
        #[arg(long = "invariants", overrides_with = "check")]
        pub check: bool,
        /// With `--expect`: check the invariants only at the end, instead of after every message
        #[arg(long)]
        pub final_invariants: bool,
        #[command(flatten)]
        pub doubts: DoubtArgs,
        #[command(flatten)]
        pub files: FileArgs,
        /// Print only the messages of this type; can be repeated
        #[arg(long, value_name = "MESSAGE")]
        pub only: Vec<String>,
    }
}

settings! {
    #[derive(Args, Clone, Default, PartialEq)]
    pub struct DoubtArgs {
        /// Skip malformed records with a warning, instead of stopping
        #[arg(long)]
        pub skip_malformed: bool => ForRealRuns,
        /// Accept the doubts that have this cause, everywhere or in one place; can be repeated
        #[arg(long, value_name = "CAUSE[:FILE[:LINE]]", value_delimiter = ',', value_parser = Allowance::parse)]
        pub allow: Vec<Allowance> => Commas + ForRealRuns,
    }
}

settings! {
    #[derive(Args, Clone, Default, PartialEq)]
    pub struct ProgramArgs {
        /// Address of the process [default: the program's file name without its extension]
        #[arg(long = "self", value_name = "ADDRESS", help_heading = PROGRAM)]
        pub own as "self": Option<String>,
        /// Set a parameter of the program
        ///
        /// Write a duration as `3d`, `bytes` as text or as `hex:00ff`, and collections and records as JSON. If you run several
        /// processes, ADDRESS/NAME=VALUE sets the parameter only for the process with this address.
        #[arg(long, verbatim_doc_comment, value_name = "NAME=VALUE", value_parser = assignment, help_heading = PROGRAM)]
        pub param: Vec<(String, String)> => Params + ForRealRuns,
        /// Set a limit of the virtual machine, such as `outputs=100`
        ///
        /// The limits are instructions, call_depth, message_bytes, outputs, temporary_words and state_words.
        #[arg(long, value_name = "NAME=VALUE", value_parser = assignment, help_heading = PROGRAM)]
        pub limit: Vec<(String, String)> => Pairs + ForRealRuns,
    }
}

settings! {
    #[derive(Args, Clone, Default, PartialEq)]
    pub struct ProtectionArgs {
        /// Whether to detect corruption; repeat the option to run the trace in each mode [default: hardened]
        #[arg(long, value_parser = mode::parser())]
        pub mode: Vec<ModeName> => ForRealRuns,
        /// Repair a damaged copy of the state, as a node does, instead of trapping
        #[arg(long, help_heading = FAULTS)]
        pub repair: bool => ForRealRuns,
        /// Fail unless the run has two physical cores, which catch a core that miscalculates; `=false` uses one [default: two if possible]
        #[arg(long, value_name = "BOOL", num_args = 0..=1, require_equals = true, default_missing_value = "true", help_heading = FAULTS)]
        pub two_cores: Option<bool> => ForRealRuns,
    }
}

// The keys of an `[input]` table, besides `file`.
settings! {
    #[derive(Args, Clone, Default)]
    pub struct InputArgs {
        #[command(flatten)]
        pub files: FileArgs,
        #[command(flatten)]
        pub history: HistoryArgs,
    }
}

// How an input relates to the files that the job's state has counted.
settings! {
    #[derive(Args, Clone, Default, PartialEq)]
    pub struct HistoryArgs {
        /// Every run reads this table, so the state does not remember it
        #[arg(long)]
        pub(crate) repeats: bool,
        /// Each new export has the same name
        #[arg(long)]
        pub(crate) reuses_name: bool,
        /// Each run needs a new file for each of its patterns
        #[arg(long)]
        pub(crate) required: bool,
    }
}

impl ProtectionArgs {
    pub fn modes(&self) -> &[ModeName] {
        match &self.mode[..] {
            [] => &[ModeName::Hardened],
            given => given,
        }
    }
}

/// A job file says `stdout`, because its tables are named `output`. Snapshots store `--invariants` as `--check`.
pub(crate) fn name_in_files(name: &str) -> &str {
    match name {
        "stdout" => "output",
        "invariants" => "check",
        name => name,
    }
}

/// The name of a setting on the command line.
pub fn name_for_users(name: &str) -> &str {
    if name == "check" { "invariants" } else { name }
}

/// Refuses options that exclude each other, wherever each of them was set.
pub(crate) fn refuse_rivals(options: &impl Settings, rivals: &[[&str; 2]]) -> Result<(), Failed> {
    let settings = options.settings();
    let is_set = |name: &&str| settings.iter().any(|setting| setting.name == *name);
    let Some([first, second]) = rivals.iter().find(|pair| pair.iter().all(is_set)) else {
        return Ok(());
    };
    let text = phrase!(
        "{} cannot be used with {}; keep one of them",
        option(second),
        option(first)
    );
    Err(Failed::usage(text).about(second, ""))
}

/// Splits `[FIELD=]VALUE`.
fn by_field(text: &str) -> (Option<String>, String) {
    match assignment(text) {
        Ok((field, value)) => (Some(field), value),
        Err(_) => (None, text.to_owned()),
    }
}

/// Splits `name=value`.
pub fn assignment(text: &str) -> Result<(String, String), String> {
    match text.split_once('=') {
        Some((name, value)) if !name.is_empty() => Ok((name.to_owned(), value.to_owned())),
        _ => Err("expected NAME=VALUE".to_owned()),
    }
}

/// Splits `address=program`.
pub fn placement(text: &str) -> Result<(String, String), String> {
    match assignment(text) {
        Ok((address, file)) if !file.is_empty() => Ok((address, file)),
        _ => Err("expected ADDRESS=PROGRAM".to_owned()),
    }
}
