//! `pasc run` as a command of its own. It leaves out the node, so it builds in a fraction of the time.

use clap::Parser;
use clap::builder::styling::Styles;
use pasc_console::exit::Failed;
use pasc_console::report;
use pasc_run::cli::run::{NodeSupport, RunArgs, SavedState, run};
use pasc_run::process::Subject;
use pasc_vm::record::contents::Contents;
use std::process::ExitCode;

/// Run a program on recorded messages, and print the messages that it sends
///
/// This is `pasc run` without `--from`, `--two-cores`, the built-in programs and Lua.
#[derive(Parser)]
#[command(name = "pasc-run", version, styles = Styles::plain(), arg_required_else_help = true)]
struct Cli {
    #[command(flatten)]
    args: RunArgs,
}

struct NoNode;

impl NodeSupport for NoNode {
    fn use_two_cores(&self) -> Result<(), Failed> {
        Err(needs_pasc("--two-cores"))
    }

    fn read_state(&self, _: &SavedState, _: &mut Subject) -> Result<Contents, Failed> {
        Err(needs_pasc("--from"))
    }
}

fn needs_pasc(option: &str) -> Failed {
    Failed::usage(format!(
        "`pasc-run` has no `{option}`; install the full command with `cargo install --locked --path .`, and use `pasc run`"
    ))
}

fn main() -> ExitCode {
    report::choose_colours(None);
    let ended = run(&Cli::parse().args, &NoNode);
    ended.unwrap_or_else(|failed| failed.report()).into()
}
