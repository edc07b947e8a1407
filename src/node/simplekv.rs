//! `pasc simplekv`: copies all data from Redis, or back to it.

use clap::{Args, Subcommand};
use pasc_console::exit::{Code, Failed};
use pasc_console::output::print;
use pasc_console::report::count;
use pasc_simplekv::transfer::Server;

const EXAMPLES: &str = "\
Examples:
  pasc simplekv import --source 127.0.0.1:6379 --target 127.0.0.1:6381
  pasc simplekv export --source 127.0.0.1:6381 --target redis://:PASSWORD@127.0.0.1:6379 --replace";

#[derive(Args)]
#[command(after_help = EXAMPLES)]
pub(crate) struct SimplekvArgs {
    #[command(subcommand)]
    action: Action,
}

#[derive(Subcommand)]
enum Action {
    /// Copy all data from a running Redis to SimpleKV, and verify it
    Import(CopyArgs),
    /// Copy all data from SimpleKV to a running Redis, and verify it
    Export(CopyArgs),
}

#[derive(Args)]
struct CopyArgs {
    /// The source, as HOST:PORT or a `redis://` or `rediss://` URL; repeat it if no node has all keys
    #[arg(long = "source", value_name = "ADDRESS", required = true)]
    from: Vec<String>,
    /// The target
    #[arg(long = "target", value_name = "ADDRESS")]
    to: String,
    /// Delete all keys of the target first
    #[arg(long)]
    replace: bool,
}

pub(crate) fn simplekv(args: &SimplekvArgs) -> Result<Code, Failed> {
    let (Action::Import(copy) | Action::Export(copy)) = &args.action;
    let is_import = matches!(args.action, Action::Import(_));
    let sources = copy.from.iter().map(|address| Server::connect(address));
    let mut sources = sources.collect::<Result<Vec<_>, _>>()?;
    let mut target = Server::connect(&copy.to)?;
    // This also keeps `--replace` from emptying the source.
    if target.is_simplekv() != is_import || sources.iter().any(|it| it.is_simplekv() == is_import) {
        return Err(Failed::usage(match is_import {
            true => "for an import, `--source` must be Redis and `--target` must be SimpleKV",
            false => "for an export, `--source` must be SimpleKV and `--target` must be Redis",
        }));
    }
    let outcome = pasc_simplekv::transfer::copy(&mut sources, &mut target, copy.replace)?;
    print(format!(
        "copied and verified {}\n",
        count(outcome.verified, "key")
    ))?;
    let problem = if outcome.differing > 0 {
        let keys = count(outcome.differing, "key");
        format!(
            "the servers differ in {keys}; stop all writers, check that the target evicts nothing, and copy again with `--replace`, which deletes all keys of the target"
        )
    } else if outcome.lost > 0 {
        "not everything could be carried; see the warnings".to_owned()
    } else {
        return Ok(Code::Done);
    };
    Err(Failed::new(Code::Found, problem))
}
