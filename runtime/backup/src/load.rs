//! Loads the processes of a backup with the programs of a cluster file. They are matched by their `name` in that file.
//!
//! A plan that only asks running nodes lacks the user's programs. A service then runs the program that its state holds. Any other state is
//! rebuilt from its snapshot and its log without a program, as for a dump.

use crate::archive::{Archive, Saved};
use pasc_cluster::Plan;
use pasc_console::exit::Failed;
use pasc_console::report::say;
use pasc_core::recovery::{Error, Offline, saved_contents};
use pasc_core::service::{Version, mail, module};
use pasc_core::system::System;
use pasc_host::compact::{Lost, Origin, snapshot_name};
use pasc_host::config::Durability;
use pasc_host::control::{Control, HOST};
use pasc_host::disk::Disk;
use pasc_host::members::Member;
use pasc_traces::{Whose, jsonl};
use pasc_vm::process::Outputs;
use pasc_vm::recovery::{RecoverError, RecoveryError};
use std::collections::BTreeMap;
use std::io;
use std::path::Path;
use std::sync::Arc;

/// The address of a process, and its replies to `Observe` as JSON.
pub type Figures = (String, Vec<serde_json::Value>);

/// For the address of each process of a node that keeps its state, its name in the cluster file.
pub(crate) fn kinds_on(plan: &Plan, node: usize) -> BTreeMap<String, String> {
    plan.on(node)
        .filter(|(_, kind)| kind.durability != Durability::None)
        .map(|(member, kind)| (member.address.clone(), kind.name.clone()))
        .collect()
}

/// Whether all these kinds of processes are among those.
pub(crate) fn is_subset(some: &BTreeMap<String, String>, all: &BTreeMap<String, String>) -> bool {
    some.values().all(|kind| all.values().any(|it| it == kind))
}

/// Loads the node of a data directory under its own addresses.
pub fn load(plan: &Plan, directory: &Path) -> Result<Offline, Failed> {
    let archive = Archive::open(plan, directory)?;
    let loaded = match archive.parts.last() {
        Some(saved) => load_part(plan, saved),
        None => Ok(Offline::empty(&pasc_node::offline_system())),
    };
    loaded.map_err(|error| archive.error(error))
}

/// Loads one node of a backup as a restore would, and asks its processes for their figures.
pub fn check(plan: &Plan, archive: &Archive, saved: &Saved) -> Result<Vec<Figures>, Failed> {
    let figures = || {
        let heirs = heirs(plan, saved)?;
        let (mut offline, _) = load_heirs(&saved.system, saved, &heirs)?;
        let mut figures = Vec::new();
        for address in saved.part.kinds.keys() {
            let Some((_, Origin { program, .. })) = heirs.iter().find(|(heir, _)| heir == address)
            else {
                figures.push((address.clone(), Vec::new()));
                continue;
            };
            let outputs = match Control::of(program).observe(address) {
                Some(input) => offline.deliver(address, &input)?,
                None => &[],
            };
            let whose = Whose {
                program,
                own: address,
            };
            let lines = Outputs::new(outputs).map(|it| jsonl::output_line(whose, it, false));
            let lines = lines.filter_map(|line| serde_json::from_str(&line).ok());
            let replies = lines.filter(|line: &serde_json::Value| line["to"] == HOST);
            let bodies = replies.map(|mut line| line["body"].take());
            figures.push((address.clone(), bodies.collect()));
        }
        offline.restore(true)?;
        Ok(figures)
    };
    figures().map_err(|error: io::Error| archive.error(error))
}

pub(crate) fn load_part(plan: &Plan, saved: &Saved) -> Result<Offline, Error> {
    load_with_loss(plan, saved).map(|(offline, _)| offline)
}

/// Also returns what is lost, if the part is salvaged.
pub(crate) fn load_with_loss(plan: &Plan, saved: &Saved) -> Result<(Offline, String), Error> {
    load_heirs(&saved.system, saved, &heirs(plan, saved)?)
}

/// The address of each saved process that has a program, and what takes its state over.
fn heirs<'s>(plan: &Plan, saved: &'s Saved) -> Result<Vec<(&'s str, Origin)>, Error> {
    let mut heirs = Vec::new();
    for (address, kind) in &saved.part.kinds {
        let member = member_for(plan, address, kind)?;
        let (program, mut options) = if plan.has_program(member.kind) {
            (plan.programs[member.kind].clone(), member.options.clone())
        } else if let Some(version) = stored_version(saved, address)? {
            let options = version.options();
            (version.program, options)
        } else {
            continue;
        };
        options.own_address = address.clone();
        let origin = Origin {
            program,
            mode: plan.config.process[member.kind].mode,
            options: options.sealed(),
        };
        heirs.push((address.as_str(), origin));
    }
    Ok(heirs)
}

/// Rebuilds the state of a process without a program, which checks it. Returns the active version, if it is a service that has one.
fn stored_version(saved: &Saved, address: &str) -> Result<Option<Version>, Error> {
    let contents = match saved_contents(&saved.files, address) {
        // Only the program that wrote a snapshot of format 1 can read it.
        Err(Error::Files(Lost::Process(_, RecoverError::Data(RecoveryError::Version)))) => {
            say(format!(
                "warning: only the checksums of `{address}` are verified, because its snapshot has another format; `pasc backup --verify` loads it"
            ));
            return Ok(None);
        }
        contents => contents?,
    };
    let stored = contents.bytes_variable(module::VERSION);
    let Some(bytes) = stored.filter(|bytes| !bytes.is_empty()) else {
        return Ok(None);
    };
    let unknown = || io::Error::other(pasc_core::service::Error::UnknownActiveVersion.to_string());
    Ok(Some(Version::from_bytes(bytes).ok_or_else(unknown)?))
}

pub(crate) fn load_heirs(
    system: &Arc<dyn System>,
    saved: &Saved,
    heirs: &[(&str, Origin)],
) -> Result<(Offline, String), Error> {
    let (files, node) = (&saved.files, &saved.part.node);
    let heirs = &with_mail(saved, heirs)?;
    match saved.salvages {
        true => Offline::salvage(system, files, node, heirs),
        false => Ok((Offline::load(system, files, node, heirs)?, String::new())),
    }
}

/// Adds the mail process of an embedded program, which no cluster file names.
fn with_mail<'h>(saved: &Saved, heirs: &[(&'h str, Origin)]) -> io::Result<Vec<(&'h str, Origin)>> {
    let mut all = heirs.to_vec();
    if let [(mail::PROGRAM_ADDRESS, program)] = heirs
        && saved.files.list()?.contains(&snapshot_name(mail::ADDRESS))
    {
        all.push((mail::ADDRESS, mail::origin(program.mode)?));
    }
    Ok(all)
}

/// The process of this kind that has this address, or else any other.
fn member_for<'p>(plan: &'p Plan, address: &str, kind: &str) -> io::Result<&'p Member> {
    let members = plan.members.all.iter();
    members
        .filter(|member| plan.config.process[member.kind].name == kind)
        .min_by_key(|member| member.address != address)
        .ok_or_else(|| {
            io::Error::other(format!(
                "it holds a process `{kind}`, which the cluster file does not have"
            ))
        })
}
