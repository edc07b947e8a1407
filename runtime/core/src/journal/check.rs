//! Slowly rereads a running node's files, so that damaged ones are found and replaced.

use super::Journal;
use super::writer::Shared;
use crate::error::{is_wrong_content, lacks_descriptors};
use crate::storage::cut::Cut;
use crate::storage::files::Files;
use crate::storage::notes::MANIFEST;
use crate::system::{Bell, Level, Next, Pending, System, Task};
use pasc_host::guard::Damaged;
use pasc_host::log::Unusable;
use std::io::{self, ErrorKind};
use std::sync::mpsc::{Sender, channel};
use std::sync::{Arc, Weak};
use std::time::Duration;

/// Reading takes this long for each byte, which leaves the disk to the log: about 30 MB/s.
const TIME_PER_BYTE: Duration = Duration::from_nanos(32);

pub(crate) struct FileChecker {
    system: Arc<dyn System>,
    period: Duration,
    /// The uptime at which the latest check began.
    began: u64,
    is_running: bool,
    cuts: Sender<io::Result<Cut>>,
    bell: Arc<Bell>,
    /// For each check, the wall time at which it came to a result, if it did.
    results: Pending<Option<u64>>,
    last_pass: Option<u64>,
}

impl FileChecker {
    /// Returns `None` if there is nothing to check.
    pub(crate) fn start(journal: &Journal, period: Duration) -> io::Result<Option<FileChecker>> {
        let Some(disk) = journal.disk.as_ref().filter(|_| !period.is_zero()) else {
            return Ok(None);
        };
        let (shared, files) = (disk.writer.shared(), disk.writer.volume().files.clone());
        let ((cuts, to_check), (checked, results)) = (channel(), Pending::promised());
        let system = files.system().clone();
        let work = move || {
            for cut in to_check.try_iter() {
                // A node that has stopped needs no result.
                checked.deliver(check(&shared, &files, cut).then(|| files.system().wall_time()));
            }
            Next::AtBell
        };
        Ok(Some(FileChecker {
            bell: Arc::new(system.spawn(Task::FileCheck, Box::new(work))?),
            // The start has just read them all.
            began: system.uptime(),
            system,
            period,
            is_running: false,
            cuts,
            results,
            last_pass: None,
        }))
    }

    /// Begins a check if one is due.
    pub(crate) fn tick(&mut self, journal: &mut Journal) -> Result<(), Damaged> {
        if let Some(result) = self.results.poll()? {
            (self.is_running, self.last_pass) = (false, result.or(self.last_pass));
        }
        if !self.is_running && self.system.elapsed(self.began) >= self.period {
            (self.is_running, self.began) = (true, self.system.uptime());
            journal.notes().inspect(|notes| notes.check());
            let (cuts, bell) = (self.cuts.clone(), self.bell.clone());
            journal.cut(Box::new(move |cut| _ = cuts.send(cut).map(|()| bell())));
        }
        Ok(())
    }

    /// The wall time at which the last complete check ended.
    pub(crate) fn last_pass(&self) -> Option<u64> {
        self.last_pass
    }
}

/// Returns whether the check came to a result. It must not keep the directory of a node that has stopped.
fn check(shared: &Weak<Shared>, files: &Files, cut: io::Result<Cut>) -> bool {
    let system = &**files.system();
    let names = Vec::from_iter(
        cut.iter()
            .flat_map(|cut| &cut.0)
            .map(|(name, ..)| name.clone()),
    );
    for name in &names {
        system.drop_from_cache(&files.path().join(name));
    }
    let pace = |bytes| system.sleep(TIME_PER_BYTE * bytes as u32);
    let verified = match cut {
        Ok(mut cut) => cut.verify(&pace).or_else(|problem| {
            if is_wrong_content(&problem) && cut.verify(&pace).is_ok() {
                let shared = shared.upgrade();
                shared.inspect(|it| it.needs.logbook.blame_memory(&problem.to_string()));
                return Ok(());
            }
            Err(problem)
        }),
        Err(error) => Err(Unusable::Io("the data directory".to_owned(), error)),
    };
    let shared = shared.upgrade();
    let verified = verified.and_then(|()| {
        shared
            .iter()
            .try_for_each(|shared| check_manifest(shared, &names))
    });
    match (verified, shared) {
        (Err(Unusable::Io(_, error)), _)
            if lacks_descriptors(&error) || error.kind() == ErrorKind::OutOfMemory =>
        {
            return false;
        }
        (Err(problem), Some(shared)) => {
            shared.found_damage(&format!("found damaged files: {problem}"))
        }
        _ => {}
    }
    true
}

fn check_manifest(shared: &Shared, names: &[String]) -> Result<(), Unusable> {
    if shared
        .needs
        .volume
        .check(names)
        .map_err(|error| Unusable::Io(MANIFEST.to_owned(), error))?
    {
        shared.needs.logbook.write(
            Level::Error,
            &format!("`{MANIFEST}` or its copy was damaged or deleted; it has been written again"),
        );
    }
    Ok(())
}
