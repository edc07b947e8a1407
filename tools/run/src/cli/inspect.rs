//! The options that look for the cause of an output.

use crate::run::{Question, Selector};
use clap::Args;

const HEADING: &str = "Debugging options";

#[derive(Args, Clone, Default, PartialEq)]
#[group(multiple = false)]
pub(crate) struct InspectArgs {
    /// Show what the input on this line of the trace did: its handler, the source lines that ran, what changed and what was sent
    ///
    /// With several files, write FILE:LINE. If inputs share a line, `input:NUMBER` names one by its number in the run. `end` names `on end`.
    #[arg(long, value_name = "LINE", help_heading = HEADING)]
    explain: Option<Selector>,
    /// List the inputs that changed this part of the state, such as `accounts["ann"].cents`
    ///
    /// Any expression that an invariant could contain works, and so does `timer NAME(KEY)`. If you run several processes, write ADDRESS/PATH.
    #[arg(long, value_name = "PATH", help_heading = HEADING)]
    changes: Option<String>,
}

impl InspectArgs {
    pub(crate) fn is_given(&self) -> bool {
        self.explain.is_some() || self.changes.is_some()
    }

    /// `addresses` are those of the processes.
    pub(crate) fn question(&self, addresses: &[&str]) -> Option<Question> {
        let Some(path) = &self.changes else {
            return self.explain.clone().map(Question::Explain);
        };
        let named = addresses.iter().enumerate().filter(|_| addresses.len() > 1);
        let mut named = named.filter_map(|(process, address)| {
            Some((process, path.strip_prefix(address)?.strip_prefix('/')?))
        });
        let (process, path) = named.next().unwrap_or((0, path));
        Some(Question::Changes(process, path.to_owned()))
    }
}
