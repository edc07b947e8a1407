//! `pasc compare`: which of several backups and directories to restore from.

use super::logging::escaped;
use clap::Args;
use pasc_backup::compare::{Candidate, choose};
use pasc_backup::environment::{Environment, ThisMachine};
use pasc_console::exit::{Code, Failed};
use pasc_console::output::print;
use pasc_console::report::aligned;
use std::collections::BTreeSet;
use std::path::PathBuf;

const EXAMPLES: &str = "\
Examples:
  Choose between the directory of a surviving member and the last backup:
    pasc compare shop-data/n1 monday.backup";

#[derive(Args)]
#[command(after_help = EXAMPLES)]
pub(crate) struct CompareArgs {
    /// Backups, or directories of stopped nodes
    #[arg(required = true, num_args = 2.., value_name = "SOURCE")]
    sources: Vec<PathBuf>,
}

/// Exits 6 if it cannot tell.
pub(crate) fn compare(args: &CompareArgs) -> Result<Code, Failed> {
    let machine = ThisMachine::default();
    let open = |path: &PathBuf| Candidate::open(&machine.locate(path));
    let candidates = args
        .sources
        .iter()
        .map(open)
        .collect::<Result<Vec<_>, _>>()?;
    let name = |index: usize| escaped(&args.sources[index].to_string_lossy()).to_string();
    let mut rows = vec![["SOURCE", "CLUSTER", "POSITION"].map(str::to_owned)];
    for (index, candidate) in candidates.iter().enumerate() {
        let cluster = escaped(candidate.cluster().unwrap_or("unknown")).to_string();
        let position = candidate.position().map(|slots| slots.to_string());
        rows.push([
            name(index),
            cluster,
            position.unwrap_or_else(|| "unknown".to_owned()),
        ]);
    }
    print(aligned(&rows, ..0) + "\n")?;
    let Some(chosen) = choose(&candidates) else {
        let text = format!(
            "cannot tell which holds all writes of the others: {}",
            obstacle(&candidates)
        );
        return Err(Failed::new(Code::Undecided, text));
    };
    print(format!("{} holds all writes of the others\n", name(chosen)))?;
    Ok(Code::Done)
}

fn obstacle(candidates: &[Candidate]) -> &'static str {
    if candidates
        .iter()
        .any(|candidate| candidate.position().is_none())
    {
        return "only a backup or directory of a service, an ensemble or another Paxos cluster has a position in a log";
    }
    let with_data = candidates
        .iter()
        .filter(|candidate| candidate.position() > Some(0));
    if BTreeSet::from_iter(with_data.map(Candidate::cluster)).len() > 1 {
        return "they belong to different clusters, whose positions cannot be compared";
    }
    "nothing shows that they share one history. The highest position has all writes, unless a member has run on an old copy of its directory"
}
