//! The data files of a ZooKeeper server: snapshots, transaction logs and epochs.
//!
//! Loading gives the tree that ZooKeeper would have after a restart, or fails. It never opens a file for writing.

pub(crate) mod jute;
mod log;
pub(crate) mod node;
mod replay;
mod snappy;
mod snapshot;
pub(crate) mod tree;

use jute::malformed;
use pasc_console::exit::Failed;
use replay::Replay;
use std::fs::{self, File};
use std::io::{self, BufWriter, ErrorKind};
use std::path::{Path, PathBuf};
use tree::Tree;

/// The folder in which ZooKeeper keeps its files.
pub(crate) const VERSION: &str = "version-2";
const CURRENT_EPOCH: &str = "currentEpoch";
const ACCEPTED_EPOCH: &str = "acceptedEpoch";

/// Files with the zxid in their names, the oldest first.
type Numbered = Vec<(i64, PathBuf)>;

/// The files of one server.
pub struct DataFiles {
    directory: PathBuf,
    snapshots: Numbered,
    logs: Numbered,
}

/// What the files hold.
pub struct Loaded {
    /// The nodes and sessions after the last transaction.
    pub(crate) tree: Tree,
    /// The epoch of the last leader that the server followed; `None` for a standalone server.
    pub(crate) epoch: Option<i64>,
    /// What the operator should know.
    pub warnings: Vec<String>,
}

/// The upper half of a zxid. It grows with each election.
pub(crate) fn epoch_of(zxid: i64) -> i64 {
    zxid >> 32
}

impl DataFiles {
    /// Lists the files in `dataDir` and `dataLogDir`. There may be none.
    pub(crate) fn find(data_dir: &Path, data_log_dir: &Path) -> Result<DataFiles, Failed> {
        let (directory, log_directory) = (data_dir.join(VERSION), data_log_dir.join(VERSION));
        let logs = list(&log_directory, "log.")?;
        // Without them, the latest writes would be missing unnoticed.
        if let Some(misplaced) = list(&directory, "log.")?.pop()
            && logs.last().is_none_or(|last| last.0 < misplaced.0)
        {
            let text = format!("this log is not in `dataLogDir`, which is {data_log_dir:?}");
            return Err(Failed::file(misplaced.1.display(), text));
        }
        Ok(DataFiles {
            snapshots: list(&directory, "snapshot.")?,
            logs,
            directory,
        })
    }

    /// Whether there is neither a snapshot nor a log.
    pub fn is_empty(&self) -> bool {
        self.snapshots.is_empty() && self.logs.is_empty()
    }

    /// The last zxid in any file, or `None` if there are no files. It changes whenever ZooKeeper takes a write.
    pub(crate) fn last_zxid(&self) -> Option<i64> {
        let snapshot = self.snapshots.last().map(|(zxid, _)| *zxid);
        let logged = self.logs.last().map(|(first, path)| {
            let mut last = *first;
            // Damage is for `load` to report.
            let _ = log::read(path, |zxid, _| {
                last = zxid;
                Ok(())
            });
            last
        });
        snapshot.max(logged)
    }

    /// Reads the latest snapshot that is intact, and the transactions after it.
    pub fn load(&self) -> Result<Loaded, Failed> {
        let mut warnings = Vec::new();
        let start = self.latest_snapshot(&mut warnings)?;
        let has_skipped = !warnings.is_empty();
        let Replay {
            mut tree, digest, ..
        } = self.replay(start)?;
        let incomplete = |problem: String| Failed::file(self.directory.display(), problem);
        if let Some((zxid, _)) = self.snapshots.last().filter(|(zxid, _)| *zxid > tree.zxid) {
            let (damage, end) = (warnings.join("; "), tree.zxid);
            let text = format!("{damage}, and the logs end at {end:#x}, before {zxid:#x}");
            return Err(incomplete(text));
        }
        tree.check().map_err(|it| incomplete(it.to_string()))?;
        if digest.is_some_and(|digest| !tree.has_digest(digest)) {
            warnings.push("the tree does not match the digest that ZooKeeper logged".to_owned());
            if tree.nodes.keys().any(|path| !path.is_ascii()) {
                warnings.push(
                    "that is harmless if its locale used neither UTF-8, ASCII nor ISO 8859-1"
                        .to_owned(),
                );
            } else if has_skipped {
                // ZooKeeper carries on with a wrong digest. But after an older snapshot, a gap in the logs is the likely cause.
                return Err(incomplete(warnings.join("; ")));
            }
        }
        if self.logs.is_empty() && tree.zxid > 0 {
            let text = "there are no transaction logs. Unless the snapshot is from an export or a backup, \
                        check `dataLogDir`, because later writes may be missing";
            warnings.push(text.to_owned());
        }
        tree.tidy();
        warnings.extend(tree.unknown_schemes());
        let epoch = self.epoch()?.map(|epoch| epoch.max(epoch_of(tree.zxid)));
        Ok(Loaded {
            tree,
            epoch,
            warnings,
        })
    }

    fn latest_snapshot(&self, skipped: &mut Vec<String>) -> Result<Tree, Failed> {
        for (zxid, path) in self.snapshots.iter().rev() {
            match snapshot::read(path, *zxid) {
                Ok(tree) => return Ok(tree),
                Err(error) if error.kind() == ErrorKind::PermissionDenied => {
                    return Err(Failed::read(path.display(), &error));
                }
                Err(error) => skipped.push(format!("skipped {}: {}", path.display(), why(&error))),
            }
        }
        // ZooKeeper 3.4 writes its first snapshot only after many transactions. In an ensemble, the first of them can
        // have any epoch. But if there is a damaged snapshot, the logs of earlier epochs may have been purged.
        let is_first = |zxid: i64| zxid == 1 || zxid as u32 == 1 && self.snapshots.is_empty();
        if let Some((zxid, path)) = self.logs.first().filter(|(zxid, _)| is_first(*zxid)) {
            if epoch_of(*zxid) > 1 {
                let path = path.display();
                skipped.push(format!(
                    "there is no snapshot, so the tree is taken to be empty before {path}"
                ));
            }
            return Ok(Tree::new());
        }
        skipped.push("there is no intact snapshot".to_owned());
        Err(Failed::file(self.directory.display(), skipped.join("; ")))
    }

    fn replay(&self, tree: Tree) -> Result<Replay, Failed> {
        // The last log that begins within the snapshot can go on after it.
        let first = self.logs.iter().rposition(|(zxid, _)| *zxid <= tree.zxid);
        let mut replay = Replay::new(tree);
        for (_, path) in &self.logs[first.unwrap_or(0)..] {
            let read = log::read(path, |zxid, transaction| match replay.tree.zxid {
                last if zxid <= last => Ok(()),
                last if zxid == last + 1 || zxid as u32 == 1 => replay.apply(transaction),
                last => Err(malformed(format!(
                    "the transactions between {last:#x} and {zxid:#x} are missing"
                ))),
            });
            read.map_err(|error| Failed::file(path.display(), why(&error)))?;
        }
        Ok(replay)
    }

    fn epoch(&self) -> Result<Option<i64>, Failed> {
        let path = self.directory.join(CURRENT_EPOCH);
        match pasc_traces::bounded::read_text(&path, 100, "an epoch") {
            Ok(text) => match text.trim().parse::<i32>() {
                Ok(epoch) => Ok(Some(epoch.into())),
                Err(_) => Err(Failed::file(path.display(), "expected a number")),
            },
            Err(error) if error.kind() == ErrorKind::NotFound => Ok(None),
            Err(error) => Err(Failed::read(path.display(), &error)),
        }
    }
}

fn why(error: &io::Error) -> String {
    match error.kind() {
        ErrorKind::UnexpectedEof => "it is incomplete".to_owned(),
        _ => error.to_string(),
    }
}

fn list(directory: &Path, prefix: &str) -> Result<Numbered, Failed> {
    let failed = |error| Failed::read(directory.display(), &error);
    let entries = match fs::read_dir(directory) {
        Err(error) if error.kind() == ErrorKind::NotFound => return Ok(Vec::new()),
        entries => entries.map_err(failed)?,
    };
    let mut files = Vec::new();
    for entry in entries {
        let entry = entry.map_err(failed)?;
        let name = entry.file_name().to_string_lossy().into_owned();
        let number = name.trim_end_matches(".gz").trim_end_matches(".snappy");
        let number = number.strip_prefix(prefix);
        let zxid = number.and_then(|hex| i64::from_str_radix(hex, 16).ok());
        files.extend(zxid.map(|zxid| (zxid, entry.path())));
    }
    files.sort();
    Ok(files)
}

/// Fills an empty directory with all that ZooKeeper needs to start with this tree.
pub(crate) fn write(tree: &Tree, directory: &Path) -> io::Result<()> {
    let mut file = BufWriter::new(File::create_new(snapshot_path(directory, tree))?);
    snapshot::write(tree, &mut file)?;
    file.into_inner()?.sync_all()?;
    for name in [CURRENT_EPOCH, ACCEPTED_EPOCH] {
        let path = directory.join(name);
        fs::write(&path, epoch_of(tree.zxid).to_string())?;
        File::open(path)?.sync_all()?;
    }
    File::open(directory)?.sync_all()
}

/// Whether a directory has what [`write`] writes for this tree.
pub(crate) fn holds(directory: &Path, tree: &Tree) -> bool {
    let epoch = epoch_of(tree.zxid).to_string();
    let has_epoch = |name| fs::read_to_string(directory.join(name)).is_ok_and(|it| it == epoch);
    let read = snapshot::read(&snapshot_path(directory, tree), tree.zxid);
    read.is_ok_and(|it| it == *tree) && has_epoch(CURRENT_EPOCH) && has_epoch(ACCEPTED_EPOCH)
}

fn snapshot_path(directory: &Path, tree: &Tree) -> PathBuf {
    directory.join(format!("snapshot.{:x}", tree.zxid))
}

#[cfg(test)]
mod tests;
