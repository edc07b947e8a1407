//! Refuses a command that would overwrite one of its own inputs or a file of another kind, before it does any work.

use crate::folder::canonical;
use clap::{ArgMatches, Args};
use pasc_console::exit::Failed;
use pasc_console::file_kind::{FileKind, check_name, holds_trace};
use pasc_console::target::protect_inputs;
use pasc_traces::inputs;
use std::path::{Path, PathBuf};

// For a command that writes a trace. `protect` acts on it.
#[derive(Args, Clone, Default)]
pub struct ReplaceArgs {
    /// Replace the trace to write, if it exists
    #[arg(long)]
    replace: bool,
}

enum Role {
    Input,
    Output(FileKind<'static>),
    /// An output whose command refuses to replace any file of another kind.
    GuardedOutput,
}

fn replaces(matches: &ArgMatches) -> bool {
    matches!(matches.try_get_one("replace"), Ok(Some(&true)))
}

/// What a command does with the path in an argument.
fn role(command: &str, argument: &str, matches: &ArgMatches) -> Role {
    let replaces = replaces(matches);
    Role::Output(match (command, argument) {
        ("backup", "file") if replaces => FileKind::Backup,
        ("dump", "output") if replaces => FileKind::Dump,
        ("dump", "output") | (_, "resume") => return Role::GuardedOutput,
        ("build", "output") => FileKind::BuiltProgram,
        (_, "output") | ("sim", "record") => FileKind::Trace,
        (_, "chart") => FileKind::Chart,
        (_, "flame") => FileKind::FlameGraph,
        (_, "html") => FileKind::FaultPage,
        (_, "json") => FileKind::JsonReport,
        (_, "junit") => FileKind::Junit,
        (_, "lcov") => FileKind::Lcov,
        (_, "log") => FileKind::SimulationLog,
        (_, "outcome") => FileKind::Outcome,
        (_, "record_outputs") => FileKind::ExpectedOutputs,
        _ => return Role::Input,
    })
}

fn paths<'m>(matches: &'m ArgMatches, argument: &str) -> Vec<&'m Path> {
    if argument == "record"
        && let Ok(Some((_, file))) = matches.try_get_one::<(String, String)>(argument)
    {
        return vec![Path::new(file)];
    }
    let paths = matches.try_get_many::<PathBuf>(argument).ok().flatten();
    paths.into_iter().flatten().map(PathBuf::as_path).collect()
}

/// Files that the command finds later, such as modules, are protected when it writes.
pub fn protect(mut matches: &ArgMatches) -> Result<(), Failed> {
    inputs::track();
    let mut command = "";
    while let Some(inner) = matches.subcommand() {
        (command, matches) = inner;
    }
    // `pasc trace convert` decides itself whether it may replace its trace.
    let files = |argument| paths(matches, argument).into_iter().map(canonical);
    if command == "convert" && files("input").eq(files("output")) {
        return Ok(());
    }
    let mut outputs = Vec::new();
    for argument in matches.ids() {
        for path in paths(matches, argument.as_str()) {
            match role(command, argument.as_str(), matches) {
                Role::Input => inputs::note(path),
                Role::Output(kind) => outputs.push((path, Some(kind))),
                Role::GuardedOutput => outputs.push((path, None)),
            }
        }
    }
    outputs.into_iter().try_for_each(|(path, kind)| {
        protect_inputs(path)?;
        if kind == Some(FileKind::Trace) {
            protect_trace(path, replaces(matches))?;
        }
        kind.map_or(Ok(()), |kind| kind.protect(path))
    })
}

/// A trace may be a recording that nobody can make again.
fn protect_trace(path: &Path, replaces: bool) -> Result<(), Failed> {
    check_name(path).map_err(|problem| Failed::in_file(path, problem))?;
    if holds_trace(path) && !replaces {
        let problem = "this trace exists already; choose another output, or add `--replace`";
        return Err(Failed::in_file(path, problem));
    }
    Ok(())
}
