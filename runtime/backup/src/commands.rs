//! What `pasc backup`, `pasc dump` and `pasc restore` do with their arguments. The commands themselves only print.

use crate::data::{self, Dump};
use crate::environment::Environment;
use crate::guard::check_whole;
use crate::install::Installer;
use crate::load::load_part;
use crate::restore::FromArchive;
use crate::{Archive, Figures, Restored, Take};
use pasc_cluster::Plan;
use pasc_console::exit::Failed;
use pasc_core::recovery::Error;
use std::collections::BTreeSet;
use std::path::Path;

pub use crate::install::{Choices, Findings, Stopped};

/// A backup, and the figures of each of its parts.
pub type Checked = (Archive, Vec<Vec<Figures>>);

/// Takes a backup. An existing file is replaced only if `replaces` is set.
pub fn take(
    environment: &dyn Environment,
    take: &Take,
    file: &Path,
    replaces: bool,
) -> Result<Checked, Failed> {
    let problem = match environment.locate(file).metadata() {
        Ok(found) if !found.is_file => "a backup must be a regular file",
        Ok(_) if !replaces => "the file exists; add `--verify` to check it, or `--replace`",
        _ if file == Path::new("-") => "a backup cannot be written to stdout",
        _ => return take.run_in(environment, file),
    };
    Err(Failed::in_file(file, problem))
}

/// Verifies a backup, loads its state, and checks that the cluster file's programs can take it over.
pub fn check(plan: &Plan, file: &Path) -> Result<Checked, Failed> {
    let archive = Archive::open(plan, file)?;
    let check = |saved| crate::check(plan, &archive, saved);
    let figures = archive.parts.iter().map(check).collect::<Result<_, _>>()?;
    let has_service = plan.programs.iter().any(pasc_core::service::is_replicated);
    for saved in archive.parts.iter().filter(|_| has_service) {
        let completed = load_part(plan, saved).and_then(|mut it| it.complete_services(false));
        completed.map_err(|error| match error {
            Error::Conversion(_, why) => archive.error(format!(
                "it is intact, but the cluster file's program cannot take over its state: {why}"
            )),
            error => archive.error(error),
        })?;
    }
    Ok((archive, figures))
}

/// The arguments of `pasc dump`.
pub struct DumpRequest<'r> {
    /// A backup, or the directory of a stopped node.
    pub source: &'r Path,
    pub address: Option<&'r str>,
    pub output: &'r Path,
    pub replaces: bool,
}

pub struct DumpSummary {
    /// That of the process whose data it holds.
    pub address: String,
    pub lines: u64,
    /// The reasons why acknowledged writes may be missing.
    pub gaps: Vec<String>,
}

/// Writes the data of a process as JSON Lines.
pub fn dump(environment: &dyn Environment, request: &DumpRequest) -> Result<DumpSummary, Failed> {
    let (output, place) = (request.output, environment.locate(request.output));
    if place.is_file() && data::is_source_at(&place) {
        return Err(Failed::in_file(
            output,
            "this is a backup, which a dump must not replace",
        ));
    } else if place.is_file() && !request.replaces {
        return Err(Failed::in_file(output, "the file exists; add `--replace`"));
    }
    let source = data::Source::open_at(&environment.locate(request.source), request.address)?;
    let lines = data::dump(environment, &source, output)?;
    Ok(DumpSummary {
        gaps: source.gaps(),
        address: source.address,
        lines,
    })
}

/// The arguments of `pasc restore`.
pub struct RestoreRequest<'r> {
    /// A backup, the directory of a stopped node, or a dump.
    pub source: &'r Path,
    /// The nodes to restore. If there are none, the cluster file decides.
    pub names: &'r [String],
    pub salvages: bool,
    pub choices: Choices,
    /// Is called once all checks have passed, before the first directory changes.
    pub before_change: &'r dyn Fn() -> Result<(), Failed>,
}

/// What the operator must know after a restore.
pub struct RestoreSummary {
    pub is_dump: bool,
    /// Whether the cluster has nodes that this command has not restored.
    pub has_other_nodes: bool,
    pub findings: Findings,
    /// The reasons why acknowledged writes may be missing.
    pub gaps: Vec<String>,
}

/// Writes the directories of nodes, and calls `report` after each.
pub fn restore(
    environment: &dyn Environment,
    plan: &Plan,
    request: &RestoreRequest,
    mut report: impl FnMut(Restored),
) -> Result<RestoreSummary, Stopped> {
    let (place, nodes) = (
        environment.locate(request.source),
        chosen_nodes(plan, request)?,
    );
    let (choices, is_dump) = (request.choices, data::is_dump_at(&place));
    if is_dump && (choices.rejoins || choices.keeps_program || request.salvages) {
        let problem = "a dump founds a new cluster with the given program; `--rejoin`, `--salvage` and `--keep-program` need a backup";
        return Err(Failed::in_file(request.source, problem).into());
    }
    Installer::run(environment, plan, &nodes, choices, |installer| {
        let (findings, mut gaps) = if is_dump {
            let dump = Dump::new(plan, &place, &installer.nodes())?;
            (
                installer.install(&dump, request.before_change, &mut report)?,
                Vec::new(),
            )
        } else {
            let archive = Archive::open_at(plan, &place, request.salvages)?;
            let source = FromArchive::new(installer, &archive)?;
            if !choices.forces && !choices.rejoins {
                check_whole(plan, &archive)?;
            }
            (
                installer.install(&source, request.before_change, &mut report)?,
                archive.gaps.clone(),
            )
        };
        gaps.extend(findings.is_behind.then(|| data::BEHIND.to_owned()));
        Ok(RestoreSummary {
            is_dump,
            has_other_nodes: nodes.len() < plan.members.nodes.len(),
            findings,
            gaps,
        })
    })
}

fn chosen_nodes(plan: &Plan, request: &RestoreRequest) -> Result<Vec<usize>, Failed> {
    let is_local = plan.config.nodes.listen.is_empty();
    match request.names {
        [] if is_local && !request.choices.rejoins => Ok((0..plan.members.nodes.len()).collect()),
        [] => Ok(vec![plan.choose(None)?]),
        names => {
            let nodes = names.iter().map(|name| plan.choose(Some(name)));
            Ok(Vec::from_iter(nodes.collect::<Result<BTreeSet<_>, _>>()?))
        }
    }
}
