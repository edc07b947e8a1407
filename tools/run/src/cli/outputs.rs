//! Refuses a command whose output is one of its own inputs, before it does any work.

use clap::ArgMatches;
use pasc_console::exit::Failed;
use pasc_console::output::protect_inputs;
use pasc_traces::inputs;
use std::path::PathBuf;

/// The arguments that name a file to write. Every other path is an input.
const OUTPUTS: [&str; 10] = [
    "chart",
    "flame",
    "html",
    "json",
    "junit",
    "lcov",
    "log",
    "output",
    "record_outputs",
    "resume",
];

/// Files that the command finds later, such as modules, are protected when it writes.
pub fn protect(mut matches: &ArgMatches) -> Result<(), Failed> {
    inputs::track();
    while let Some((command, inner)) = matches.subcommand() {
        // `pasc trace convert` loses nothing, so it may replace its trace.
        if command == "convert" {
            return Ok(());
        }
        matches = inner;
    }
    let paths = |id: &str| {
        matches
            .try_get_many::<PathBuf>(id)
            .ok()
            .flatten()
            .into_iter()
            .flatten()
    };
    let (outputs, others): (Vec<&str>, Vec<&str>) = matches
        .ids()
        .map(|it| it.as_str())
        .partition(|it| OUTPUTS.contains(it));
    others
        .into_iter()
        .flat_map(paths)
        .for_each(|it| inputs::note(it));
    outputs
        .into_iter()
        .flat_map(paths)
        .try_for_each(|it| protect_inputs(it))
}
