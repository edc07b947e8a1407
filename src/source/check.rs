//! `pasc check`: adds `--upgrade`, which reads the data of a node, to the command in `pasc-run`.

use super::upgrade::{self, UpgradeArgs};
use crate::run::replay::Node;
use clap::Args;
use pasc_console::exit::{Code, Failed};
use pasc_run::commands::check;

#[derive(Args)]
#[group(skip)]
pub(crate) struct CheckArgs {
    #[command(flatten)]
    programs: check::CheckArgs,
    #[command(flatten)]
    upgrade: UpgradeArgs,
}

pub(crate) fn check(args: &CheckArgs) -> Result<Code, Failed> {
    match &args.upgrade.upgrade {
        Some(old) => upgrade::check(old, &args.programs.paths.all(), &args.upgrade),
        None => check::check(&args.programs, &Node),
    }
}
