//! `pasc run` as a command of its own. It leaves out the node, so it builds in a fraction of the time.

use clap::builder::styling::Styles;
use clap::{Arg, Parser};
use pasc_console::exit::{self, Code, Failed};
use pasc_console::report;
use pasc_run::cli::run::{NodeSupport, RunArgs, SavedState, run};
use pasc_run::process::Subject;
use pasc_vm::record::contents::Contents;
use std::path::Path;

/// Run a program on recorded messages, and print the messages that it sends
///
/// This is a quick build of `pasc run`. Saved states, two cores, the built-in programs and Lua need the full `pasc` command.
#[derive(Parser)]
#[command(name = "pasc-run", version, styles = Styles::plain(), arg_required_else_help = true)]
#[command(mut_args = hide_if_missing)]
struct Cli {
    #[command(flatten)]
    args: RunArgs,
}

fn hide_if_missing(option: Arg) -> Arg {
    match option.get_long() {
        Some("from" | "of" | "force-rollback" | "two-cores") => option.hide(true),
        _ => option,
    }
}

struct NoNode;

impl NodeSupport for NoNode {
    fn use_two_cores(&self) -> Result<(), Failed> {
        Err(needs_pasc("--two-cores"))
    }

    fn read_state(&self, _: &SavedState, _: &mut Subject) -> Result<Contents, Failed> {
        Err(needs_pasc("--from"))
    }

    fn check_cluster_file(&self, _: &Path) -> Result<(), Failed> {
        Err(needs_pasc("check"))
    }
}

fn needs_pasc(missing: &str) -> Failed {
    Failed::usage(format!(
        "`pasc-run` has no `{missing}`; install the full `pasc` command with `cargo install --locked --path .`"
    ))
}

/// People type commands of `pasc` here too. `run` is accepted, and any other is refused.
fn parse_arguments() -> Result<RunArgs, Failed> {
    let mut arguments: Vec<_> = std::env::args_os().collect();
    let is_command =
        |word: &&str| word.bytes().all(|it| it.is_ascii_lowercase()) && !Path::new(word).is_file();
    let is_followed_by_option = arguments
        .get(2)
        .is_some_and(|it| it.as_encoded_bytes().starts_with(b"--"));
    match arguments
        .get(1)
        .and_then(|it| it.to_str())
        .filter(is_command)
    {
        Some("run") => drop(arguments.remove(1)),
        Some("help") => arguments[1] = "--help".into(),
        Some(command) if !is_followed_by_option => return Err(needs_pasc(command)),
        _ => {}
    }
    Ok(Cli::parse_from(arguments).args)
}

fn main() {
    report::choose_colours(None);
    pasc_traces::inputs::track();
    pasc_traces::numbers::on_damage(exit::trap);
    let code = match parse_arguments().and_then(|first| run([&first, &parse_arguments()?], &NoNode))
    {
        Ok(code) => code,
        // A flipped bit can make up a failure with any code.
        Err(failed) => failed.report().max(Code::Found),
    };
    // A damaged return address could start the run again.
    std::process::exit(code as i32)
}
