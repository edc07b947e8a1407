//! What a start does about files that it cannot use.
//!
//! It first reads them again, because the fault may pass. A replica then gives up as little as it can: the state of one process if
//! that has promised nothing, or else everything after the damage. What the disk merely fails to read may be intact, so it is given up
//! only once the peers serve without this node.

use super::offline::Offline;
use super::open::{DIRECTORY, Loaded, Opener, is_kept, start};
use crate::error::{Failed, into_io, is_unreadable};
use crate::identity::{DiskState, Identity};
use crate::settings::Resident;
use crate::storage::aside::{self, Reason};
use crate::storage::change::{Change, Pace};
use crate::storage::files::Files;
use crate::storage::notes::{self, IDENTITY};
use crate::storage::view::View;
use crate::storage::volume::Volume;
use crate::system::Level;
use pasc_host::compact::{EPOCH_GAP, Lost, Origin};
use pasc_host::config::Durability;
use pasc_host::control::Control;
use pasc_host::disk::Disk;
use pasc_host::log::{Log, Unusable};
use pasc_host::machine::Machine;
use pasc_host::salvage::is_damage;
use std::io::{self};
use std::time::Duration;

/// The pauses between attempts after an error of the disk, in milliseconds.
const PAUSES_MS: [u64; 3] = [100, 1_500, 3_500];

/// The best answer that any other node gives.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Peers {
    Silent,
    Unready,
    Ready,
}

fn is_disk_error(lost: &Lost) -> bool {
    matches!(lost, Lost::Files(Unusable::Io(_, error)) if is_unreadable(error))
}

/// An `early` process sends before it saves, so nobody relies on its files. One that wants `DataLost` is healed with the whole node.
pub(super) fn may_start_empty(resident: &Resident) -> bool {
    resident.durability == Durability::Early && !Control::of(&resident.origin.program).heals()
}

/// Starts a process whose epoch is far ahead of its records in a log, so that recovery skips them.
pub(super) fn start_after(log: &Log, origin: &Origin) -> Result<Machine, Failed> {
    let (mut machine, address) = (start(origin)?, &origin.options.own_address);
    let reached = log.epochs(std::slice::from_ref(address), log.last())[0];
    let is_set = machine.set_epoch(reached + EPOCH_GAP);
    is_set.map_err(|damaged| Failed::Disk(damaged.into()))?;
    Ok(machine)
}

/// Makes one process of a stopped node forget its state.
pub fn empty_process(files: &Files, origin: &Origin) -> Result<(), Failed> {
    let unusable = |problem| Failed::Disk(into_io(problem));
    let view = View::open(files).map_err(unusable)?;
    let mut machine = start_after(&Log::outline(&view).map_err(unusable)?, origin)?;
    files.system().note_made(&mut machine);
    let mut change = Change::new(&Volume::open(files, &view).map_err(Failed::Disk)?);
    let staged = change.put_machine(&origin.options.own_address, &mut machine, Pace::Sync);
    staged.and_then(|()| change.commit()).map_err(Failed::Disk)
}

impl Opener<'_> {
    /// Repeats an attempt while the disk fails, and once after other damage: a bit may have flipped while the files were being read.
    pub(super) fn retrying<T>(&self, attempt: impl Fn() -> Result<T, Failed>) -> Result<T, Failed> {
        let mut doubt = None;
        for (round, pause_ms) in PAUSES_MS.into_iter().enumerate() {
            match attempt() {
                Err(Failed::Lost(_, lost)) if is_disk_error(&lost) => self
                    .logbook
                    .remind(Level::Warning, &format!("{lost}; trying again")),
                Err(Failed::Lost(_, lost)) if is_damage(&lost) && round == 0 => doubt = Some(lost),
                Ok(value) => {
                    doubt.inspect(|lost| self.logbook.blame_memory(&lost.to_string()));
                    return Ok(value);
                }
                result => return result,
            }
            for name in self.files.list().unwrap_or_default() {
                self.files
                    .system()
                    .drop_from_cache(&self.files.path().join(name));
            }
            self.files.system().sleep(Duration::from_millis(pause_ms));
        }
        attempt()
    }

    /// Also returns whether files had to be healed.
    pub(super) fn load_or_heal(&mut self) -> Result<(Loaded, bool), Failed> {
        loop {
            let lost = match self.retrying(|| self.load(false)) {
                Err(Failed::Lost(_, lost)) if !matches!(&lost, Lost::Files(Unusable::Io(name, _)) if name == DIRECTORY) => {
                    lost
                }
                loaded => return Ok((loaded?, false)),
            };
            if !is_damage(&lost) || !self.settings.heals {
                return Ok((self.start_anew(lost)?, false));
            }
            match self.heal(&lost)? {
                Ok(loaded) => return Ok((loaded, true)),
                Err(Peers::Silent) => return Err(self.lost(lost)),
                Err(_) => {
                    let text = format!(
                        "{lost}. Waiting until the disk recovers, or the other nodes are ready to replace the data"
                    );
                    self.logbook.remind(Level::Error, &text);
                    self.files.system().sleep(Duration::from_secs(1));
                }
            }
        }
    }

    /// Fails unless all processes may forget their state.
    fn start_anew(&mut self, lost: Lost) -> Result<Loaded, Failed> {
        let is_final = lost.is_final() || is_damage(&lost) && !is_disk_error(&lost);
        if !is_final || !self.residents.iter().all(Resident::may_forget) {
            return Err(self.lost(lost));
        }
        let aside = aside::move_away(&self.files, Reason::Damaged).map_err(Failed::Disk)?;
        let text = format!(
            "{lost}. The files are now in {}, and the processes start with empty state",
            aside.display()
        );
        self.logbook.write(Level::Warning, &text);
        for resident in self.residents.iter_mut() {
            let options = &mut resident.origin.options;
            options.incarnation += 1;
            *options = options.clone().sealed();
        }
        self.load(false)
    }

    /// The answer of the peers, if they are needed and cannot replace the data.
    fn objection(&self, needs_peers: bool) -> Option<Peers> {
        needs_peers
            .then(self.ask_peers)
            .filter(|peers| *peers != Peers::Ready)
    }

    /// The inner error means that nothing has been changed, because the peers are not ready.
    fn heal(&self, lost: &Lost) -> Result<Result<Loaded, Peers>, Failed> {
        if let Some(peers) = self.objection(is_disk_error(lost)) {
            return Ok(Err(peers));
        }
        let report = |outcome: String| {
            self.logbook.write(
                Level::Error,
                &format!("found damaged files: {lost}. {outcome}. Check the disk"),
            )
        };
        let needs_peers = match self.load(true) {
            Ok(loaded) => {
                if let Some(peers) = self.objection(loaded.view.has_failed()) {
                    return Ok(Err(peers));
                }
                for address in &loaded.emptied {
                    report(format!(
                        "`{address}` starts empty and gets its state from the peers; the other files are intact"
                    ));
                }
                return Ok(Ok(loaded));
            }
            Err(Failed::Lost(_, lost)) if is_damage(&lost) => is_disk_error(&lost),
            Err(failed) => return Err(failed),
        };
        let refused = |error: io::Error| {
            self.failed(io::Error::new(
                error.kind(),
                format!("{lost}, and the files cannot be replaced: {error}"),
            ))
        };
        let view = View::open_anyway(&self.files).map_err(|unusable| self.lost(unusable))?;
        let (offline, identity, loss) = self.salvage(&view).map_err(refused)?;
        if let Some(peers) = self.objection(needs_peers || view.has_failed()) {
            return Ok(Err(peers));
        }
        let aside = offline
            .write(&self.files, &view, &identity, Some(Reason::Damaged))
            .map_err(|error| refused(error.into()))?;
        report(format!(
            "They are now in {}. {loss} The node gets the rest from its peers; writes that no peer has are lost",
            aside.unwrap_or_default().display()
        ));
        self.retrying(|| self.load(false)).map(Ok)
    }

    /// Keeps the state before the damage, or else starts empty, and tells the processes. Also returns sentences about the loss.
    fn salvage(&self, view: &View<Files>) -> io::Result<(Offline, Identity, String)> {
        let (system, node) = (self.files.system(), &self.settings.node);
        let kept = self.residents.iter().filter(|it| is_kept(it));
        let heirs = Vec::from_iter(
            kept.map(|it| (it.origin.options.own_address.as_str(), it.origin.clone())),
        );
        let (mut offline, loss) = match Offline::salvage_view(system, view, node, &heirs) {
            Err(super::Error::NothingLeft(_)) => (
                Offline::start(system, self.residents)?,
                "Nothing could be salvaged.".to_owned(),
            ),
            salvaged => {
                let (mut offline, loss) = salvaged?;
                offline.restore(false)?;
                (offline, loss)
            }
        };
        offline.announce_loss()?;
        let saved = notes::read::<Identity>(view, IDENTITY).ok().flatten();
        let identity = saved.and_then(|saved| saved.after_damage(node, system.random()));
        // Without a token, it helps to found no new identity, and waits for that of its peers.
        Ok((
            offline,
            identity.unwrap_or_else(|| self.new_identity(DiskState::NoDisk)),
            loss,
        ))
    }
}
