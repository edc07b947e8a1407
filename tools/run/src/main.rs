//! The everyday commands as a binary of their own. It leaves out the node, so it builds in a fraction of the time.

use clap::builder::styling::Styles;
use clap::error::{ContextKind, ContextValue};
use clap::{Arg, ArgMatches, CommandFactory, FromArgMatches, Parser, Subcommand};
use pasc_console::exit::{self, Code, Failed};
use pasc_job::books::state::format::is_state;
use pasc_run::cli::global::Global;
use pasc_run::cli::outputs;
use pasc_run::cli::run::{NoNode, RunArgs, run};
use pasc_run::commands::{check, disasm, dump, explain, fmt, history, listing, new, test, verify};
use std::ffi::OsString;
use std::path::Path;

/// Write programs, run them on traces, and test them
///
/// This is a quick build of the everyday commands of `pasc`. You can leave out `run`, as in `pasc-run PROGRAM --trace FILE`.
/// Servers, cluster files, backups, the built-in programs and Lua need the full `pasc` command.
#[derive(Parser)]
#[command(name = "pasc-run", version, styles = Styles::plain(), arg_required_else_help = true)]
struct Cli {
    #[command(subcommand)]
    command: Command,
    #[command(flatten)]
    global: Global,
}

#[derive(Subcommand)]
enum Command {
    New(new::NewArgs),
    Check(check::CheckArgs),
    #[command(mut_args = hide_if_missing)]
    Run(Box<RunArgs>),
    History(history::HistoryArgs),
    Test(test::TestArgs),
    Listing(listing::ListingArgs),
    Disasm(disasm::DisasmArgs),
    Fmt(fmt::FmtArgs),
    Explain(explain::ExplainArgs),
    Verify(verify::VerifyArgs),
    Dump(dump::DumpArgs),
}

fn hide_if_missing(option: Arg) -> Arg {
    match option.get_long() {
        Some("of" | "force-rollback") => option.hide(true),
        _ => option,
    }
}

/// Whether the arguments are those of `run`, without that word. The name of a program can look like a command.
fn implies_run(arguments: &[OsString]) -> bool {
    let Some(first) = arguments.get(1).map(|first| first.to_string_lossy()) else {
        return false;
    };
    let starts_with = |word: &OsString, start: &str| word.to_string_lossy().starts_with(start);
    let has_trace = arguments.iter().any(|word| starts_with(word, "--trace"));
    let is_file = Path::new(&*first).is_file();
    if first.starts_with('-') {
        !["-h", "--help", "-V", "--version"].contains(&&*first) && !first.starts_with("--color")
    } else if Command::has_subcommand(&first) || first == "help" {
        has_trace && is_file && arguments.get(2).is_some_and(|word| starts_with(word, "-"))
    } else {
        let is_word = first
            .bytes()
            .all(|byte| byte.is_ascii_lowercase() || byte == b'-');
        is_file || !is_word || has_trace && starts_with(&arguments[2], "-")
    }
}

fn parse() -> Result<(Cli, ArgMatches), Failed> {
    let mut arguments = Vec::from_iter(std::env::args_os());
    if implies_run(&arguments) {
        arguments.insert(1, "run".into());
    }
    let parsed = Cli::command().try_get_matches_from(arguments);
    let parsed = parsed.and_then(|matches| Ok((Cli::from_arg_matches(&matches)?, matches)));
    parsed.map_err(|error| {
        let is_typo = error.get(ContextKind::SuggestedSubcommand).is_some();
        match (
            error.get(ContextKind::InvalidSubcommand),
            error.get(ContextKind::InvalidArg),
        ) {
            (Some(command), _) if !is_typo => NoNode::needs_pasc(&format!("has no `{command}`")),
            (_, Some(ContextValue::String(option))) if option == "--upgrade" => {
                NoNode::needs_pasc("has no `--upgrade`")
            }
            _ => error.exit(),
        }
    })
}

fn parse_run() -> Result<RunArgs, Failed> {
    match parse()?.0.command {
        Command::Run(args) => Ok(*args),
        _ => Err(pasc_host::guard::Damaged("an argument").into()),
    }
}

fn dispatch() -> Result<Code, Failed> {
    let (cli, matches) = parse()?;
    cli.global.apply();
    outputs::protect(&matches)?;
    match &cli.command {
        Command::New(args) => new::new(args),
        Command::Check(args) => check::check(args, &NoNode),
        Command::Run(args) => run(args, &parse_run, &NoNode),
        Command::History(args) => match parse()?.0.command {
            Command::History(again) => history::history(args, &again),
            _ => Err(pasc_host::guard::Damaged("an argument").into()),
        },
        Command::Test(args) => test::test(args),
        Command::Listing(args) => listing::listing(args),
        Command::Disasm(args) => disasm::disasm(args),
        Command::Fmt(args) => fmt::fmt(args),
        Command::Explain(args) => explain::explain(args),
        Command::Verify(args) => verify::verify(args),
        Command::Dump(args) if args.source.exists() && !is_state(&args.source) => {
            Err(NoNode::needs_pasc("dumps only the state of a job"))
        }
        Command::Dump(args) => dump::dump(args),
    }
}

fn main() {
    pasc_traces::numbers::on_damage(exit::trap);
    pasc_job::run::code_check::refuse_damaged_binary();
    let code = match dispatch() {
        Ok(code) => code,
        // A flipped bit can make up a failure with any code.
        Err(failed) => failed.report().max(Code::Found),
    };
    exit::end(code)
}
