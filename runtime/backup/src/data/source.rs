//! Finds the state of one process in a backup or a directory.

use crate::archive::{Files, open_file};
use pasc_console::exit::Failed;
use pasc_core::recovery::{saved_contents, saved_processes};
use pasc_host::log::MARK;
use pasc_node::backup::format;
use pasc_service::addresses::replica_of_server;
use pasc_service::{Version, module};
use pasc_vm::Program;
use pasc_vm::record::contents::Contents;
use pasc_vm::upgrade::{Schema, drop_variables, is_own_variable};
use std::fs::File;
use std::io::{self, Read};
use std::path::{Path, PathBuf};

pub struct Source {
    pub(super) path: PathBuf,
    files: Files,
    pub address: String,
    /// The reasons why acknowledged writes may be missing.
    pub gaps: Vec<String>,
}

/// Whether a path is a directory or a backup.
pub fn is_source(path: &Path) -> bool {
    let mut magic = [0; 4];
    path.is_dir()
        || path.is_file()
            && File::open(path)
                .and_then(|mut file| file.read_exact(&mut magic))
                .is_ok()
            && magic == format::MAGIC
}

/// The version of a replicated service that a state belongs to.
pub fn active_version(contents: &Contents) -> Option<Version> {
    Version::from_bytes(contents.bytes_variable(module::VERSION)?)
}

/// Lets a program that runs alone take over the state of a service.
pub fn without_service(program: &mut Program, state: &Schema) {
    let names = state.variables().iter().map(|it| it.name.clone());
    let own = Vec::from_iter(names.filter(|it| is_own_variable(state.variables(), it)));
    if !own.is_empty() {
        drop_variables(program, own);
    }
}

/// The directory of a node, which may be the only one in the given directory.
fn node_directory(path: &Path) -> io::Result<PathBuf> {
    let is_node = |path: &Path| path.join(MARK).is_file();
    let inside = path.read_dir()?.flatten().map(|it| it.path());
    let mut nodes = Vec::from_iter(inside.filter(|it| is_node(it) && it.extension().is_none()));
    nodes.sort();
    match &nodes[..] {
        _ if is_node(path) => Ok(path.to_owned()),
        [only] => Ok(only.clone()),
        [first, ..] => Err(io::Error::other(format!(
            "it holds several nodes, of which some may be behind; take a backup, or name one, such as {}",
            first.display()
        ))),
        [] => Err(io::Error::other(format!(
            "this is not the directory of a node, which has the files `{MARK}` and `snapshot-…`"
        ))),
    }
}

impl Source {
    /// Without an address, it takes the only process that is no Paxos server.
    pub fn open(path: &Path, address: Option<&str>) -> Result<Source, Failed> {
        let failed = |error| Failed::file(path.display(), pasc_traces::reason(&error));
        let (nodes, gaps) = match path.is_dir() {
            true => (
                vec![
                    node_directory(path)
                        .and_then(|it| Files::of_directory(&it))
                        .map_err(failed)?,
                ],
                Vec::new(),
            ),
            false => open_file(path, false)
                .map(|it| (it.parts.into_iter().map(|it| it.files).collect(), it.gaps))
                .map_err(failed)?,
        };
        let mut all = Vec::new();
        for files in nodes {
            let source = |address| Source {
                path: path.to_owned(),
                files: files.clone(),
                address,
                gaps: gaps.clone(),
            };
            all.extend(
                saved_processes(&files)
                    .map_err(|error| failed(error.into()))?
                    .into_iter()
                    .map(source),
            );
        }
        let names = Vec::from_iter(all.iter().map(|it| format!("`{}`", it.address))).join(", ");
        all.retain(|it| {
            address.map_or(replica_of_server(&it.address).is_none(), |wanted| {
                it.address == wanted
            })
        });
        if all.len() > 1 {
            all.retain(|it| {
                !it.read()
                    .is_ok_and(|it| has_variables(&it.schema, &["promised", "log", "stable"]))
            });
        }
        all.pop().filter(|_| all.is_empty()).ok_or_else(|| {
            Failed::in_file(
                path,
                format!("choose one of its processes with `--of`: {names}"),
            )
        })
    }

    pub fn read(&self) -> Result<Contents, Failed> {
        saved_contents(&self.files, &self.address)
            .map_err(|error| self.error(pasc_traces::reason(&error.into())))
    }

    pub(super) fn error(&self, problem: impl std::fmt::Display) -> Failed {
        Failed::file(self.path.display(), problem)
    }
}

pub(super) fn has_variables(schema: &Schema, names: &[&str]) -> bool {
    names
        .iter()
        .all(|name| schema.variables().iter().any(|it| it.name == *name))
}
