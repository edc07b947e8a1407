//! The options that decide which inputs a program gets besides the records, and when.

use super::settings::settings;
use clap::{Args, ValueEnum};

const HEADING: &str = "Trace options";

#[derive(Clone, Copy, PartialEq, Eq, Debug, ValueEnum)]
pub enum TimersBy {
    /// Replay the trace exactly: only its lines fire timers and deliver messages to `self`
    Trace,
    /// Fire each timer at its deadline, according to the timestamps in the trace
    Auto,
}

settings! {
    #[derive(Args, Clone, Default, PartialEq)]
    pub struct ScheduleArgs {
        /// Let this much time pass after the last input, such as `1h`
        #[arg(long, value_name = "DURATION", help_heading = HEADING)]
        pub advance: Option<String>,
        /// When to fire timers [default: `trace` if the trace has lines for timers, and otherwise `auto`]
        #[arg(long, value_enum, value_name = "WHEN", help_heading = HEADING)]
        pub timers: Option<TimersBy>,
        /// Stop after this many inputs; an input is a message, a timer that fires, or the start of a process
        #[arg(long, value_name = "COUNT", help_heading = HEADING)]
        pub until: Option<u64>,
    }
}
