//! The `pasc` command: arguments in, text out. The crates that it calls do the work.

mod cli;
#[cfg(feature = "demo")]
mod demo;
mod extensions;
#[cfg(feature = "inject")]
mod inject;
mod load;
#[cfg(feature = "lsp")]
mod lsp;
mod manual;
mod node;
mod run;
#[cfg(feature = "sim")]
mod sim;
mod source;
#[cfg(all(test, feature = "sim"))]
mod tests;

use clap::builder::styling::Styles;
use clap::error::{ContextKind, ContextValue};
use clap::{ArgMatches, CommandFactory, FromArgMatches, Parser, Subcommand};
use pasc_console::exit::{Code, Failed};
use pasc_console::{output, report};
use pasc_host::guard::Damaged;
use pasc_run::cli::global::Global;
use pasc_run::cli::outputs;
use pasc_run::cli::run::RunArgs;
use pasc_run::commands;
use std::process::ExitCode;

/// The commands that a build can leave out, with their Cargo features.
const OPTIONAL: [(&str, &str); 6] = [
    ("demo", "demo"),
    ("inject", "inject"),
    ("lsp", "lsp"),
    ("model", "sim"),
    ("profile", "inject"),
    ("sim", "sim"),
];

const DAMAGED: Damaged = Damaged("an argument");

/// Write servers that stop instead of silently corrupting data
#[derive(Parser)]
#[command(name = "pasc", version = env!("PASC_VERSION"), styles = Styles::plain(), after_help = cli::EXIT_CODES)]
#[command(arg_required_else_help = true, subcommand_required = true)]
struct Cli {
    #[command(subcommand)]
    command: Command,
    #[command(flatten)]
    global: Global,
}

/// In the order of the groups in `cli/help.rs`.
// A run parses its command line once for each side, so only the chosen command builds its options.
// The doc comment of those options, or of a struct that they flatten, then replaces the one here.
#[derive(Subcommand)]
#[command(defer = true)]
enum Command {
    New(commands::new::NewArgs),
    Check(source::check::CheckArgs),
    Run(Box<RunArgs>),
    History(commands::history::HistoryArgs),
    Verify(commands::verify::VerifyArgs),
    Explain(commands::explain::ExplainArgs),
    Fmt(commands::fmt::FmtArgs),
    /// Compile a program into a file that `pasc` can run without the source code
    Build(source::build::BuildArgs),
    Disasm(commands::disasm::DisasmArgs),
    /// Run the language server for an editor, on stdin and stdout
    #[cfg(feature = "lsp")]
    Lsp(lsp::command::LspArgs),
    Test(commands::test::TestArgs),
    Explore(run::explore::ExploreArgs),
    /// Generate, convert, check, compare and shrink traces
    #[command(subcommand)]
    Trace(run::trace::TraceCommand),
    #[cfg(feature = "sim")]
    Sim(sim::SimArgs),
    /// Test a small cluster with every order in which messages can arrive
    #[cfg(feature = "sim")]
    Model(sim::model::ModelArgs),
    #[cfg(feature = "inject")]
    Inject(Box<cli::inject::InjectArgs>),
    /// Show which handlers and source lines take the most time
    #[cfg(feature = "inject")]
    Profile(run::profile::ProfileArgs),
    Listing(commands::listing::ListingArgs),
    /// Serve a program over HTTP, or run a built-in server for ZooKeeper or Redis clients
    Serve(node::serve::ServeArgs),
    /// Show in your terminal what a flipped bit does to servers with and without protection
    #[cfg(feature = "demo")]
    Demo(demo::command::DemoArgs),
    /// Run all nodes of a cluster on this machine
    Up(node::up::UpArgs),
    /// Run one node of a cluster as a real server, with sockets and a log on disk
    Node(node::NodeArgs),
    /// Create an authority, and certificates for nodes and administrators
    Cert(node::cert::CertArgs),
    /// Show the current status of a running cluster and exit
    Status(node::status::StatusArgs),
    /// Show the status of a running cluster, updated every second
    Watch(node::status::WatchArgs),
    /// Send a message to a running process and print the answer
    Send(node::send::SendArgs),
    /// Add a member to a replicated service, or remove one
    Members(node::members::MembersArgs),
    /// Set a replicated service's time to its members' clocks; timers and keys keep their remaining time
    ResetTime(node::members::ResetTimeArgs),
    /// Measure how fast a running cluster answers, and check that the answers are correct
    Bench(node::bench::BenchArgs),
    /// Back up a running node, or check a backup
    Backup(node::backup::BackupArgs),
    /// Restore the data directory of a node from a backup or a dump
    Restore(node::backup::RestoreArgs),
    /// Say which of several backups and directories holds all writes of the others
    Compare(node::compare::CompareArgs),
    /// Write the data of a backup, a stopped node or a job as JSON Lines
    Dump(node::backup::DumpArgs),
    /// Check the files of Apache ZooKeeper, export data for it, or confirm fewer members
    Zookeeper(node::zookeeper::ZookeeperArgs),
    /// Copy all data from Redis to SimpleKV, or back
    #[cfg(feature = "redis")]
    Simplekv(node::simplekv::SimplekvArgs),
    /// Print a completion script for your shell
    Completions(manual::CompletionsArgs),
    /// Print the manual page of `pasc`, or write the manual pages of all commands to a directory
    Man(manual::ManArgs),
}

fn main() -> ExitCode {
    pasc_traces::numbers::on_damage(pasc_console::exit::trap);
    extensions::register();
    pasc_run::load::builtin::register(&load::builtin::Embedded);
    // The process under test of `pasc inject --level native` is this same executable.
    #[cfg(feature = "inject")]
    if std::env::args_os().nth(1).as_deref() == Some(pasc_inject::native::PROCESS.as_ref()) {
        return pasc_inject::native::serve();
    }
    pasc_job::run::code_check::refuse_damaged_binary();
    let ended = match parse() {
        Ok((Cli { command, global }, matches)) => {
            global.apply();
            let ended = outputs::protect(&matches).and_then(|()| dispatch(&command));
            match ended {
                // A run that succeeds ends the process itself, so a flipped bit has made this up.
                Ok(Code::Done)
                | Err(Failed {
                    code: Code::Done, ..
                }) if matches!(matches.subcommand_name(), Some("run" | "history")) => {
                    Err(Damaged("the exit code").into())
                }
                ended => ended,
            }
        }
        Err(_) => match cli::help::with_groups(Cli::command()).try_get_matches() {
            Ok(_) => Err(DAMAGED.into()),
            Err(error) if error.use_stderr() => refuse(&error),
            Err(help) => output::print(help.to_string()).map(|()| Code::Done),
        },
    };
    pasc_console::exit::end(ended.unwrap_or_else(|failed| failed.report()))
}

fn parse() -> Result<(Cli, ArgMatches), clap::Error> {
    let matches = Cli::command().try_get_matches()?;
    Ok((Cli::from_arg_matches(&matches)?, matches))
}

/// Reports wrong arguments.
fn refuse(error: &clap::Error) -> Result<Code, Failed> {
    if let Some(ContextValue::String(name)) = error.get(ContextKind::InvalidSubcommand)
        && let Some((_, feature)) = OPTIONAL.iter().find(|(command, _)| command == name)
        && Cli::command().find_subcommand(name).is_none()
    {
        return Err(cli::left_out(name, feature));
    }
    report::say(error.to_string().trim_end());
    Ok(Code::Usage)
}

fn dispatch(command: &Command) -> Result<Code, Failed> {
    match command {
        #[cfg(feature = "demo")]
        Command::Demo(args) => demo::command::demo(args),
        Command::Serve(args) => node::serve::serve(args),
        Command::New(args) => commands::new::new(args),
        Command::Check(args) => source::check::check(args),
        Command::Test(args) => commands::test::test(args),
        Command::Explore(args) => run::explore::explore(args),
        Command::Run(args) => run::replay::run(args, &|| match parse() {
            Ok((
                Cli {
                    command: Command::Run(again),
                    ..
                },
                _,
            )) => Ok(*again),
            _ => Err(DAMAGED.into()),
        }),
        Command::History(args) => match parse().map(|(cli, _)| cli.command) {
            Ok(Command::History(again)) => {
                pasc_console::exit::end(commands::history::history(args, &again)?)
            }
            _ => Err(DAMAGED.into()),
        },
        Command::Verify(args) => commands::verify::verify(args),
        Command::Explain(args) => commands::explain::explain(args),
        Command::Fmt(args) => commands::fmt::fmt(args),
        #[cfg(feature = "lsp")]
        Command::Lsp(_) => lsp::command::lsp(),
        Command::Build(args) => source::build::build(args),
        #[cfg(feature = "inject")]
        Command::Inject(args) => inject::inject(args),
        #[cfg(feature = "sim")]
        Command::Sim(args) => sim::sim(args),
        #[cfg(feature = "sim")]
        Command::Model(args) => sim::model::model(args),
        Command::Node(args) => node::node(args),
        Command::Up(args) => node::up::up(args),
        Command::Send(args) => node::send::send(args),
        Command::Members(args) => node::members::members(args),
        Command::ResetTime(args) => node::members::reset_time(args),
        Command::Status(args) => node::status::status(args),
        Command::Bench(args) => node::bench::bench(args),
        Command::Watch(args) => node::status::watch(args),
        Command::Cert(args) => node::cert::cert(args),
        Command::Backup(args) => node::backup::backup(args),
        Command::Compare(args) => node::compare::compare(args),
        Command::Dump(args) => node::backup::dump(args),
        Command::Restore(args) => node::backup::restore(args),
        #[cfg(feature = "redis")]
        Command::Simplekv(args) => node::simplekv::simplekv(args),
        Command::Zookeeper(args) => node::zookeeper::zookeeper(args),
        #[cfg(feature = "inject")]
        Command::Profile(args) => run::profile::profile(args),
        Command::Trace(command) => run::trace::trace(command),
        Command::Listing(args) => commands::listing::listing(args),
        Command::Disasm(args) => commands::disasm::disasm(args),
        Command::Completions(args) => manual::completions(args, Cli::command()),
        Command::Man(args) => manual::man(args, Cli::command()),
    }
}
