//! Recovers a node from its directory, and queues what its processes must hear first.

use super::mail::Mail;
use super::memory::Memory;
use super::stop::Phase;
use super::{Audit, Core};
use crate::copy::Copies;
use crate::error::Failed;
use crate::header::closed;
use crate::journal::{FileChecker, Journal};
use crate::logbook::Logbook;
use crate::membership::Membership;
use crate::processes::Processes;
use crate::recovery::{Opener, Peers};
use crate::settings::{Resident, Settings};
use crate::storage::files::Files;
use crate::storage::notes::OPTIONS;
use crate::system::{Level, System};
use pasc_host::guard::Guarded;
use pasc_vm::process::Batch;
use std::sync::Arc;

/// A start is logged with a warning if wall time and elapsed time differ by more microseconds.
const NOTABLE_OFFSET: u64 = 60_000_000;

impl Core {
    /// Waits for the disk. It calls `ask_peers` only if files stay unreadable. `checksum` is [`Settings::checksum`], if possible of a
    /// second copy.
    pub fn start(
        system: Arc<dyn System>,
        settings: &Settings,
        residents: &mut [Resident],
        checksum: u64,
        log: Logbook,
        ask_peers: &dyn Fn() -> Peers,
    ) -> Result<Core, Failed> {
        // Recovery can take minutes, and the parts copy their settings only afterwards.
        let given = Audit::new(checksum);
        let check_settings = |residents: &[Resident]| {
            let checked = given.check_settings(settings.checksum(residents));
            checked.map_err(|damaged| Failed::Disk(damaged.into()))
        };
        let opener = Opener {
            settings,
            files: Files::new(&system, &settings.directory),
            residents,
            logbook: &log,
            ask_peers,
            check_settings: &check_settings,
        };
        let opened = opener.open()?;
        let mut processes =
            Processes::new(opened.processes, residents, &system, &opened.clock, &log)?;
        for process in (0..processes.count()).filter(|_| settings.repairs) {
            processes.machine(process).enable_repair();
        }
        let journal = Journal::new(opened.disk, &opened.connections, &settings.deferring);
        if let Some(notes) = journal.notes()
            && let Some(options) =
                (settings.options).update_of(&Files::new(&system, &settings.directory))
        {
            notes.save(OPTIONS, &options);
        }
        let links = settings.peers.iter().map(|peer| peer.name.clone());
        let mut core = Core {
            name: settings.node.clone(),
            processes,
            membership: Membership::new(opened.identity, settings, journal.notes(), &system, &log),
            links: Guarded::new("the list of links", links.collect()),
            known_peers: settings.peers.len(),
            addresses: Default::default(),
            copies: Copies::new(
                residents,
                journal.adopter(),
                settings.repairs,
                system.clone(),
            ),
            switches: Default::default(),
            memory: Memory::new(&*system, settings, residents),
            checker: None,
            journal,
            is_embedded: settings.is_embedded,
            mail: Mail::new(residents, settings.is_embedded),
            clock: opened.clock,
            system,
            log,
            audit: Audit::default(),
            phase: Phase::Starting,
            last_tick: 0,
            shortage: None,
            refusal: None,
            results: Batch::default(),
        };
        core.audit = Audit::new(core.settings_checksum());
        core.checker =
            FileChecker::start(&core.journal, settings.scrub_files).map_err(Failed::Disk)?;
        let checked = core.processes.check_settings(residents);
        checked.map_err(|damaged| Failed::Disk(damaged.into()))?;
        check_settings(residents)?;
        core.warn_of_clock_offset();
        if !opened.is_end_certain {
            core.announce_doubt();
        }
        core.close_earlier_connections(&opened.connections);
        Ok(core)
    }

    fn warn_of_clock_offset(&self) {
        if let Ok(offset) = self.clock.offset()
            && offset.unsigned_abs() > NOTABLE_OFFSET
        {
            let seconds = offset / 1_000_000;
            let text =
                format!("the wall clock has moved by {seconds:+} s since this node's first start");
            self.log.write(Level::Warning, &text);
        }
    }

    /// Queues `DataLost`, which thus gets into the first batch.
    fn announce_doubt(&mut self) {
        let text = "the end of the log is in doubt, as after a power cut. The log shows no damage, \
                    but if the disk has lost the writes of the last seconds, nothing on it would tell";
        self.log.write(Level::Warning, text);
        for index in 0..self.processes.count() {
            let process = &self.processes[index];
            if let Some(input) = process.control().data_lost(process.address(), false) {
                self.processes.enqueue(index, input, None);
            }
        }
    }

    /// Queues `Closed` for the connections that were open when the previous run ended.
    fn close_earlier_connections(&mut self, connections: &[(usize, u64)]) {
        for &(index, number) in connections {
            let (process, from) = (
                &self.processes[index],
                self.system.connection_address(&self.name, number),
            );
            if let Some(closed) = closed(process.program(), &from, process.address()) {
                self.processes.enqueue(index, closed, Some(number));
            }
        }
    }
}
