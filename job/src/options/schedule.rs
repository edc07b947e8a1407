//! The options that decide which inputs a program gets besides the records, and when.

use clap::{Args, ValueEnum};
use serde::Serialize;

const HEADING: &str = "Trace options";

#[derive(Clone, Copy, PartialEq, Eq, Debug, ValueEnum, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum TimersBy {
    /// Fire a timer only where the trace contains a line for it
    Trace,
    /// Fire each timer at its deadline, according to the timestamps in the trace
    Auto,
}

#[derive(Args, Serialize, Clone, Default, PartialEq)]
#[serde(rename_all = "kebab-case")]
pub struct ScheduleArgs {
    /// Run as a service would: fire timers, handle messages to `self`, and run a late input at the latest time so far [default with `--as`, and in a job]
    #[arg(long, help_heading = HEADING)]
    pub as_service: bool,
    /// Let this much time pass after the last input, such as `1h`; implies `--as-service`
    #[arg(long, value_name = "DURATION", conflicts_with = "timers", help_heading = HEADING)]
    pub advance: Option<String>,
    /// When to fire timers [default: trace, or auto with `--as-service`]
    #[arg(long, value_enum, value_name = "WHEN", help_heading = HEADING)]
    pub timers: Option<TimersBy>,
    /// Stop after this many inputs; an input is a message, a timer that fires, or the start of a process
    #[arg(long, value_name = "COUNT", help_heading = HEADING)]
    pub until: Option<u64>,
    /// Skip malformed lines of the trace with a warning, instead of stopping
    #[arg(long, help_heading = HEADING)]
    pub skip_malformed: bool,
}
