//! Finds the state of one process in a backup or a directory.

use crate::archive::{Files, directory_gap, no_node, open_file};
use crate::environment::{Environment, Place, ThisMachine};
use crate::stored::{entries, is_paxos_server, number};
use pasc_console::exit::Failed;
use pasc_core::recovery::{had_peers, saved_contents, saved_node, saved_processes};
use pasc_core::service::addresses::{replica_of_server, server_of};
use pasc_core::service::saved::{self, SavedLog};
use pasc_core::service::{Version, mail, module};
use pasc_host::compact::Origin;
use pasc_host::config::ModeName;
use pasc_host::log::MARK;
use pasc_host::machine::Machine;
use pasc_node::backup::format;
use pasc_vm::Program;
use pasc_vm::record::contents::Contents;
use pasc_vm::upgrade::{Schema, drop_variables, is_own_variable};
use std::cell::Cell;
use std::io::{self, Read};
use std::path::Path;

/// Why acknowledged writes may be missing.
pub(crate) const BEHIND: &str =
    "its member was far behind, and had not finished copying the state of another";
const WITHOUT_MAIL: &str =
    "the embedded program has letters or messages to `self` waiting, which a dump leaves out";
const UNEXECUTED: &str = "its Paxos server may hold writes that the program had not saved. To include them, start the node and take a backup";

pub struct Source {
    place: Place,
    files: Files,
    pub address: String,
    gaps: Vec<String>,
    /// Reading finds this out.
    is_behind: Cell<bool>,
}

/// Whether a path is a directory or a backup.
pub fn is_source(path: &Path) -> bool {
    is_source_at(&ThisMachine::default().locate(path))
}

pub(crate) fn is_source_at(place: &Place) -> bool {
    let mut magic = [0; 4];
    let mut read_magic = || {
        place
            .open()
            .and_then(|mut file| file.read_exact(&mut magic))
    };
    place.is_directory() || place.is_file() && read_magic().is_ok() && magic == format::MAGIC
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
fn node_directory(place: &Place) -> io::Result<Place> {
    let is_node = |place: &Place| place.join(MARK).is_file();
    let mut names = place.system.list(&place.path)?;
    names.retain(|name| !name.contains('.') && is_node(&place.join(name)));
    names.sort();
    match &names[..] {
        _ if is_node(place) => Ok(place.clone()),
        [only] => Ok(place.join(only)),
        [first, ..] => Err(io::Error::other(format!(
            "it holds several nodes, of which some may be behind; take a backup, or name one, such as {}",
            place.path.join(first).display()
        ))),
        [] => Err(no_node()),
    }
}

/// The files of each node, and the reasons why acknowledged writes may be missing.
pub(crate) fn open_nodes(place: &Place) -> io::Result<(Vec<Files>, Vec<String>)> {
    if !place.is_directory() {
        let archive = open_file(place, false)?;
        return Ok((
            archive.parts.into_iter().map(|it| it.files).collect(),
            archive.gaps,
        ));
    }
    let files = Files::of_directory(&node_directory(place)?)?;
    let node = saved_node(&files)?.unwrap_or_else(|| "one node".to_owned());
    let gap = had_peers(&files)?.then(|| directory_gap(&node));
    Ok((vec![files], Vec::from_iter(gap)))
}

impl Source {
    /// Without an address, it takes the only process that is no Paxos server.
    pub fn open(path: &Path, address: Option<&str>) -> Result<Source, Failed> {
        Source::open_at(&ThisMachine::default().locate(path), address)
    }

    pub fn open_at(place: &Place, address: Option<&str>) -> Result<Source, Failed> {
        let failed = |error| Failed::file(place.path.display(), pasc_traces::reason(&error));
        let ((nodes, gaps), mut all) = (open_nodes(place).map_err(failed)?, Vec::new());
        for files in nodes {
            let addresses = saved_processes(&files).map_err(|error| failed(error.into()))?;
            all.extend(addresses.into_iter().map(|address| Source {
                place: place.clone(),
                files: files.clone(),
                address,
                gaps: gaps.clone(),
                is_behind: Cell::new(false),
            }));
        }
        let names = Vec::from_iter(all.iter().map(|it| format!("`{}`", it.address))).join(", ");
        let has_mail = all.iter().any(Source::is_mail_in_use);
        all.retain(|source| match address {
            Some(wanted) => source.address == wanted,
            None => replica_of_server(&source.address).is_none() && source.address != mail::ADDRESS,
        });
        let count = all.len();
        if count > 1 {
            let is_server = |state: Contents| is_paxos_server(&state);
            all.retain(|it| !it.read_process(&it.address).is_ok_and(is_server));
        }
        let Ok([mut source]) = <[Source; 1]>::try_from(all) else {
            let text = format!("choose one of its processes with `--of`: {names}");
            return Err(Failed::in_file(&place.path, text));
        };
        // Only a service has its program in its state, and so can execute the rest of the log here.
        if count > 1 && place.is_directory() {
            source.gaps.push(UNEXECUTED.to_owned());
        }
        if has_mail && source.address != mail::ADDRESS {
            source.gaps.push(WITHOUT_MAIL.to_owned());
        }
        Ok(source)
    }

    /// Whether this is the mail process of an embedded program, and may have messages.
    fn is_mail_in_use(&self) -> bool {
        let is_empty = |state: Contents| {
            number(&state, module::INBOX_BYTES) == Some(0)
                && entries(&state, module::MAILBOX_BYTES).is_empty()
        };
        self.address == mail::ADDRESS && !self.read_process(&self.address).is_ok_and(is_empty)
    }

    /// The reasons why the state that has been read may lack acknowledged writes.
    pub(crate) fn gaps(&self) -> Vec<String> {
        let behind = self.is_behind.get().then(|| BEHIND.to_owned());
        self.gaps.iter().cloned().chain(behind).collect()
    }

    /// The state of the process. That of a service includes all that its Paxos server has saved.
    pub fn read(&self) -> Result<Contents, Failed> {
        let state = self.read_process(&self.address)?;
        match state.bytes_variable(module::VERSION) {
            None => Ok(state),
            // The member was about to switch to its first version.
            Some([])
                if let Some(first) = state
                    .bytes_variable(module::NEXT_VERSION)
                    .and_then(Version::from_bytes) =>
            {
                self.complete(state, first)
            }
            Some([]) => Err(self.error(
                "its member had not saved any data of the service; use the files of another member",
            )),
            Some(_) => match active_version(&state) {
                Some(active) => self.complete(state, active),
                None => Err(self.error(pasc_core::service::Error::UnknownActiveVersion)),
            },
        }
    }

    fn read_process(&self, address: &str) -> Result<Contents, Failed> {
        saved_contents(&self.files, address)
            .map_err(|error| self.error(pasc_traces::reason(&error.into())))
    }

    /// One copy of the state is enough, because those who store the result read it twice.
    fn complete(&self, state: Contents, active: Version) -> Result<Contents, Failed> {
        let mut options = active.options();
        options.own_address = self.address.clone();
        let origin = Origin {
            options: options.sealed(),
            program: active.program,
            mode: ModeName::Plain,
        };
        let mut machine = origin
            .resume(state.into_image())
            .map_err(|why| self.error(why))?;
        let position = saved::position(&mut machine).map_err(|why| self.error(why))?;
        let log = SavedLog::read(&self.read_process(&server_of(&self.address))?, position);
        let observe =
            |advance, machine: &mut Machine| self.place.system.note_advance(advance, machine);
        let is_complete = log.and_then(|log| log.execute(&mut machine, &origin, &observe));
        self.is_behind
            .set(!is_complete.map_err(|why| self.error(why))?);
        let image = machine.into_image().map_err(|why| self.error(why))?;
        Contents::new(image).map_err(|why| self.error(why))
    }

    pub(super) fn error(&self, problem: impl std::fmt::Display) -> Failed {
        Failed::file(self.place.path.display(), problem)
    }
}
