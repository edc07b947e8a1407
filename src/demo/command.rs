//! `pasc demo`: shows what a flipped bit does to servers with and without protection.

use crate::load::cluster;
use clap::Args;
use pasc_console::exit::{Code, Failed};

#[derive(Args)]
pub(crate) struct DemoArgs {
    /// Press these keys one after another, then quit; if stdout is no terminal, print what happens as text
    #[arg(long, value_name = "KEYS", value_parser = script)]
    script: Option<String>,
}

fn script(keys: &str) -> Result<String, String> {
    match keys.chars().all(|key| "fkcr".contains(key)) {
        true => Ok(format!("{keys}q")),
        false => Err("expected the keys f, k, c and r, for example `kf`".to_owned()),
    }
}

pub(crate) fn demo(args: &DemoArgs) -> Result<Code, Failed> {
    crate::demo::run(args.script.as_deref(), |file| cluster::plan(file, &[]))
}
