//! Hands the data of a server from ZooKeeper to pasc and back.
//!
//! Both keep their files, so one set is always out of date. A note in `dataDir` says which, and how far ZooKeeper's files
//! went at the handover. If the files contradict the note, nothing starts until the operator has chosen.

use crate::config::{Directories, NOTE};
use crate::directories::{remove_unfinished, rename, set_aside};
use crate::export::{Draft, Report};
use crate::files::{DataFiles, VERSION};
use crate::import::{build_state, import};
use crate::source::{Source, Wish};
use pasc_cluster::{Plan, check_writable};
use pasc_console::exit::Failed;
use pasc_traces::bounded::read_text;
use std::fs;
use std::io::ErrorKind;
use std::net::TcpListener;
use std::os::unix::fs::{MetadataExt, lchown};
use std::path::{Path, PathBuf};

/// Who has the current data.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Owner {
    /// ZooKeeper, until our node has a directory.
    Importing,
    Pasc,
    Zookeeper,
}

const OWNERS: [(Owner, &str); 3] = [
    (Owner::Importing, "importing"),
    (Owner::Pasc, "pasc"),
    (Owner::Zookeeper, "zookeeper"),
];

/// Where our node gets its data from.
enum Start {
    OwnState,
    Import,
    Empty,
}

/// The files of ZooKeeper and of our node, on one server.
pub struct Handover<'h> {
    directories: &'h Directories,
    /// The directory of our node.
    state: PathBuf,
    files: DataFiles,
    /// How far ZooKeeper's files go now.
    zxid: Option<i64>,
    /// The owner, and how far ZooKeeper's files went when it took over.
    note: Option<(Owner, Option<i64>)>,
}

impl<'h> Handover<'h> {
    /// Looks at the files. `state` is the directory of our node.
    pub fn new(directories: &'h Directories, state: PathBuf) -> Result<Handover<'h>, Failed> {
        let files = DataFiles::find(&directories.data, &directories.log)?;
        Ok(Handover {
            directories,
            state,
            zxid: files.last_zxid(),
            files,
            note: read_note(&directories.data.join(NOTE))?,
        })
    }

    /// Gets our node ready to start, and imports ZooKeeper's data if that is the current one.
    pub fn take_over(&self, plan: &Plan, node: usize) -> Result<(), Failed> {
        match self.choose_start(plan)? {
            Start::OwnState => self.keep_state(),
            Start::Import => self.import(plan, node),
            Start::Empty => {
                log::info!("found no data of ZooKeeper in {}", self.version().display());
                self.set_state_aside()?;
                self.keep_state()
            }
        }
    }

    /// Like [`Handover::take_over`], but only in memory.
    pub fn rehearse(&self, plan: &Plan, node: usize) -> Result<Report, Failed> {
        let (text, warnings) = match self.choose_start(plan)? {
            Start::OwnState => (
                format!(
                    "no data to import; pasc has its own in {}\n",
                    self.state.display()
                ),
                Vec::new(),
            ),
            Start::Empty => ("no data to import\n".to_owned(), Vec::new()),
            Start::Import => {
                let loaded = self.files.load()?;
                let found = (format!("{}\n", loaded.tree), loaded.warnings.clone());
                build_state(loaded, plan, node).map(|_| found)?
            }
        };
        Ok(Report { text, warnings })
    }

    /// Whether ZooKeeper's files have replaced our state.
    pub fn is_exported(&self) -> bool {
        matches!(self.note, Some((Owner::Zookeeper, _))) && self.zxid.is_some()
    }

    fn choose_start(&self, plan: &Plan) -> Result<Start, Failed> {
        let owner = self.note.map(|(owner, _)| owner);
        let has_state = pasc_node::has_state(&self.state);
        let has_state = has_state.map_err(|error| Failed::read(self.state.display(), &error))?;
        if has_state && owner != Some(Owner::Zookeeper) {
            self.check_zookeeper_has_not_run()?;
            return Ok(Start::OwnState);
        }
        let is_alone = plan.members.nodes.len() == 1;
        let noted = self.note.and_then(|(_, zxid)| zxid);
        // A member without files copies the tree from the others.
        let relies_on_files = self.zxid.is_some() || is_alone;
        if owner == Some(Owner::Pasc) && relies_on_files && noted.is_some() && self.zxid <= noted {
            return Err(self.state_is_lost(is_alone));
        }
        if let (Some(zxid), Some(noted)) = (self.zxid, noted)
            && zxid < noted
        {
            return Err(self.files_went_back(zxid, noted));
        }
        if self.zxid.is_some() {
            return Ok(Start::Import);
        }
        let version = self.version();
        if has_state && is_alone {
            let note = self.directories.data.join(NOTE);
            let text = format!(
                "the exported data is gone. To go on from before the export, delete {note:?}. \
                 If the server was running during the export, it is still frozen, so also export again"
            );
            return Err(Failed::file(version.display(), text));
        }
        Ok(Start::Empty)
    }

    /// Notes that our node has the current data, whatever ZooKeeper's files hold.
    pub fn keep_state(&self) -> Result<(), Failed> {
        match self.note == Some((Owner::Pasc, self.zxid)) {
            true => Ok(()),
            false => self.write_note(Owner::Pasc, self.zxid),
        }
    }

    fn import(&self, plan: &Plan, node: usize) -> Result<(), Failed> {
        check_ports_are_free(plan, node)?;
        let loaded = self.files.load()?;
        loaded.warnings.iter().for_each(|text| log::warn!("{text}"));
        log::info!("importing {}: {}", self.version().display(), loaded.tree);
        self.set_state_aside()?;
        self.write_note(Owner::Importing, self.zxid)?;
        let unfinished = self.state.with_added_extension("importing");
        let failed = |error| Failed::write(unfinished.display(), &error);
        remove_unfinished(&unfinished).map_err(failed)?;
        import(loaded, self.directories, plan, node, &unfinished)?;
        rename(&unfinished, &self.state).map_err(failed)?;
        log::info!("imported; ZooKeeper's files are unchanged");
        self.write_note(Owner::Pasc, self.zxid)
    }

    /// Renames the directory of our node, if it exists.
    pub fn set_state_aside(&self) -> Result<(), Failed> {
        let aside = set_aside(&self.state);
        if let Some(aside) = aside.map_err(|error| Failed::write(self.state.display(), &error))? {
            log::info!("moved the earlier state to {}", aside.display());
        }
        Ok(())
    }

    /// Gives ZooKeeper a new `version-2` with the tree of our server.
    pub fn hand_back(&self, source: &mut Source) -> Result<Report, Failed> {
        self.check_zookeeper_has_not_run()?;
        let summary = source.summary(Wish::Nothing, 0)?;
        if !source.is_running() && !summary.is_frozen && !summary.is_alone {
            return Err(Failed::usage(
                "a stopped member may lack the last writes. Start the ensemble, and export while it runs. \
                 If it cannot run, export each member with `--to`. Then, on every member, \
                 move `version-2` out of `dataDir` and `dataLogDir`, and copy the `version-2` with the highest zxid into `dataDir`",
            ));
        }
        let Directories { data, log } = self.directories;
        check_writable(log)?;
        let draft = Draft::prepare(source, data)?;
        let (zxid, mut moves) = (draft.summary.zxid, String::new());
        // ZooKeeper would bring other members up to date from its old logs, which lack all our writes.
        for old in [data, log].map(|directory| directory.join(VERSION)) {
            if let Some(aside) = set_aside(&old).map_err(|it| Failed::write(old.display(), &it))? {
                moves += &format!("moved {} to {}\n", old.display(), aside.display());
            }
        }
        let mut report = draft.install()?;
        let logs = log.join(VERSION);
        fs::create_dir_all(&logs).map_err(|error| Failed::write(logs.display(), &error))?;
        self.write_note(Owner::Zookeeper, Some(zxid))?;
        self.give_files_to_owner(&logs);
        report.text.insert_str(0, &moves);
        Ok(report)
    }

    /// An export as root must not leave files that neither server can open. For other users, this changes nothing.
    fn give_files_to_owner(&self, logs: &Path) {
        let Ok(state) = fs::metadata(&self.state) else {
            return;
        };
        let files = fs::read_dir(self.version()).into_iter().flatten().flatten();
        let others = [
            self.version(),
            logs.to_owned(),
            self.directories.data.join(NOTE),
        ];
        for path in files.map(|file| file.path()).chain(others) {
            let _ = lchown(path, Some(state.uid()), Some(state.gid()));
        }
    }

    fn version(&self) -> PathBuf {
        self.directories.data.join(VERSION)
    }

    fn check_zookeeper_has_not_run(&self) -> Result<(), Failed> {
        let noted = self.note.and_then(|(_, zxid)| zxid);
        let Some(zxid) = self.zxid.filter(|zxid| Some(*zxid) != noted) else {
            return Ok(());
        };
        let (version, state) = (self.version(), self.state.display());
        let since = noted.map_or("no import is on record".to_owned(), |it| {
            format!("{it:#x} at the handover")
        });
        Err(Failed::usage(format!(
            "ZooKeeper's files are at zxid {zxid:#x} ({since}), so both they and {state} may hold writes that the other lacks. \
             Nothing was changed. To keep pasc's tree, move `{VERSION}` out of `dataDir` and `dataLogDir` on this member, such as {}. \
             To discard pasc's tree and import ZooKeeper's, stop all members, and move {state} and any {} away; do the same on the others",
            version.display(),
            self.directories.data.join(NOTE).display()
        )))
    }

    fn state_is_lost(&self, is_alone: bool) -> Failed {
        let from_peers = match is_alone {
            true => String::new(),
            false => format!(
                "To copy the tree from the other members, move `{VERSION}` out of `dataDir` and `dataLogDir`. "
            ),
        };
        Failed::usage(format!(
            "{} has no state, and ZooKeeper's files are from before pasc took over. Nothing was changed. \
             Check which disk is mounted there, or restore a backup. \
             {from_peers}To import the old data again, without any later write, delete {}",
            self.state.display(),
            self.directories.data.join(NOTE).display()
        ))
    }

    fn files_went_back(&self, zxid: i64, noted: i64) -> Failed {
        Failed::usage(format!(
            "ZooKeeper's files end at zxid {zxid:#x}, but they had reached {noted:#x}. Nothing was changed. \
             Check which disks are mounted at `dataDir` and `dataLogDir`. \
             To import the files anyway, without any later write, move {} away if it exists, and delete {}",
            self.state.display(),
            self.directories.data.join(NOTE).display()
        ))
    }

    fn write_note(&self, owner: Owner, zxid: Option<i64>) -> Result<(), Failed> {
        let directory = &self.directories.data;
        let names = OWNERS
            .iter()
            .filter(|(it, _)| *it == owner)
            .map(|it| it.1.to_owned());
        let words: Vec<String> = names.chain(zxid.map(|zxid| format!("{zxid:#x}"))).collect();
        let text = words.join(" ") + "\n";
        let written = pasc_node::create_directory(directory)
            .and_then(|()| pasc_node::replace_file(directory, NOTE, text.as_bytes()));
        written.map_err(|error| Failed::write(directory.join(NOTE).display(), &error))
    }
}

fn read_note(path: &Path) -> Result<Option<(Owner, Option<i64>)>, Failed> {
    let text = match read_text(path, 100, "the note") {
        Err(error) if error.kind() == ErrorKind::NotFound => return Ok(None),
        text => text.map_err(|error| Failed::read(path.display(), &error))?,
    };
    let damaged = || Failed::file(path.display(), "it is damaged; delete it");
    let mut words = text.split_whitespace();
    let name = words.next();
    let owner = OWNERS
        .iter()
        .find(|it| Some(it.1) == name)
        .ok_or_else(damaged)?;
    let zxid = words
        .next()
        .map(|it| i64::from_str_radix(it.trim_start_matches("0x"), 16));
    Ok(Some((owner.0, zxid.transpose().map_err(|_| damaged())?)))
}

/// ZooKeeper locks no files, so only its ports show that it is still writing.
fn check_ports_are_free(plan: &Plan, node: usize) -> Result<(), Failed> {
    let ports = plan.config.port.iter().map(|port| port.listen.clone());
    for address in ports.chain([plan.place(node)?]) {
        if TcpListener::bind(&address).is_err_and(|it| it.kind() == ErrorKind::AddrInUse) {
            let text = format!("{address} is in use. Stop ZooKeeper before its data is imported");
            return Err(Failed::io(text));
        }
    }
    Ok(())
}
