//! What `pasc backup`, `pasc dump` and `pasc restore` do with their arguments. The commands themselves only print.

use crate::{Archive, Figures, Restore, Restored, Take, data};
use pasc_cluster::Plan;
use pasc_console::exit::Failed;
use std::collections::BTreeSet;
use std::path::Path;

/// A backup, and the figures of each of its parts.
pub type Checked = (Archive, Vec<Vec<Figures>>);

/// Takes a backup. An existing file is replaced only if `replaces` is set.
pub fn take(take: &Take, file: &Path, replaces: bool) -> Result<Checked, Failed> {
    let problem = match file.metadata() {
        Ok(found) if !found.is_file() => "a backup must be a regular file",
        Ok(_) if !replaces => "the file exists; add `--check` to check it, or `--replace`",
        _ if file == Path::new("-") => "a backup cannot be written to stdout",
        _ => return take.run(file),
    };
    Err(Failed::in_file(file, problem))
}

/// Verifies a backup, loads its state, and checks that the cluster file's programs can take it over.
pub fn check(plan: &Plan, file: &Path) -> Result<Checked, Failed> {
    let archive = Archive::open(plan, file)?;
    let check = |saved| crate::check(plan, &archive, saved);
    let figures = archive.parts.iter().map(check).collect::<Result<_, _>>()?;
    data::check_services(plan, &archive)?;
    Ok((archive, figures))
}

/// Writes the data of a process as JSON Lines. Returns where the data came from, and the number of lines.
pub fn dump(
    source: &Path,
    address: Option<&str>,
    output: &Path,
    replaces: bool,
) -> Result<(data::Source, u64), Failed> {
    if output.is_file() && data::is_source(output) {
        return Err(Failed::in_file(
            output,
            "this is a backup, which a dump must not replace",
        ));
    } else if output.is_file() && !replaces {
        return Err(Failed::in_file(output, "the file exists; add `--replace`"));
    }
    let source = data::Source::open(source, address)?;
    data::dump(&source, output).map(|lines| (source, lines))
}

/// The arguments of `pasc restore`.
pub struct RestoreRequest<'r> {
    /// A backup, the directory of a stopped node, or a dump.
    pub source: &'r Path,
    /// The nodes to restore. If there are none, the cluster file decides.
    pub names: &'r [String],
    pub rejoins: bool,
    pub salvages: bool,
    pub replaces: bool,
}

/// What the operator must know after a restore.
pub struct RestoreSummary {
    pub is_dump: bool,
    /// Whether the cluster has nodes that this command has not restored.
    pub has_other_nodes: bool,
    /// The reasons why acknowledged writes may be missing.
    pub gaps: Vec<String>,
}

/// Writes the directories of nodes, and calls `report` after each.
pub fn restore(
    plan: &Plan,
    request: &RestoreRequest,
    mut report: impl FnMut(Restored),
) -> Result<RestoreSummary, Failed> {
    let (source, nodes) = (request.source, &chosen_nodes(plan, request)?);
    let mut summary = RestoreSummary {
        is_dump: data::is_dump(source),
        has_other_nodes: nodes.len() < plan.members.nodes.len(),
        gaps: Vec::new(),
    };
    if summary.is_dump {
        if request.rejoins || request.salvages {
            let problem = "a dump founds a new cluster; `--rejoin` and `--salvage` need a backup";
            return Err(Failed::in_file(source, problem));
        }
        data::restore(plan, source, nodes, request.replaces, report)?;
        return Ok(summary);
    }
    let archive = match request.salvages {
        true => Archive::salvage(plan, source)?,
        false => Archive::open(plan, source)?,
    };
    let restore = Restore {
        plan,
        archive: &archive,
        nodes,
        rejoins: request.rejoins,
        replaces: request.replaces,
    };
    restore.run(&mut report)?;
    summary.gaps = archive.gaps;
    Ok(summary)
}

fn chosen_nodes(plan: &Plan, request: &RestoreRequest) -> Result<Vec<usize>, Failed> {
    let is_local = plan.config.nodes.listen.is_empty();
    match request.names {
        [] if is_local && !request.rejoins => Ok((0..plan.members.nodes.len()).collect()),
        [] => Ok(vec![plan.choose(None)?]),
        names => {
            let nodes = names.iter().map(|name| plan.choose(Some(name)));
            Ok(Vec::from_iter(nodes.collect::<Result<BTreeSet<_>, _>>()?))
        }
    }
}
