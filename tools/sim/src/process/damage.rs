//! What a power cut or a bad block does to the files of a process that is down, and what can be salvaged from them.

use super::Process;
use super::disk::Disk;
use crate::random::Random;
use pasc_host::compact::{Lost, Origin, load};
use pasc_host::disk::Disk as _;
use pasc_host::log::{Log, MARK, mark};
use pasc_host::mark::is_end_certain;
use pasc_host::memory::Memory;
use pasc_host::salvage::{Salvage, is_damage};

const BLOCK_BYTES: usize = 512;
/// How far a power cut can set the mark back.
const UNSYNCED_BATCHES: u64 = 40;

impl Disk {
    pub(crate) fn lose_mark(&mut self, random: &mut Random) {
        if let Ok(log) = Log::read(&self.files) {
            let synced = log.last().saturating_sub(random.below(UNSYNCED_BATCHES));
            // The disk works again after a crash, so this cannot fail.
            let _ = self.files.replace(MARK, &mark(synced));
        }
    }

    pub(crate) fn has_mark(&self) -> bool {
        Log::read(&self.files).is_ok_and(|log| is_end_certain(&self.files, &log, None))
    }

    /// Damages a block of a file, and says which. Half of the time it is one of the last, where damage can hide.
    pub(crate) fn damage(&mut self, random: &mut Random) -> String {
        let mut files = self.files.files();
        let chosen = random.below(files.len() as u64) as usize;
        let Some((name, bytes)) = files.iter_mut().nth(chosen).filter(|it| !it.1.is_empty()) else {
            return "it has no data to damage".to_owned();
        };
        let blocks = bytes.len().div_ceil(BLOCK_BYTES) as u64;
        let among = if random.chance(0.5) {
            blocks.min(3)
        } else {
            blocks
        };
        let start = (blocks - 1 - random.below(among)) as usize * BLOCK_BYTES;
        let end = bytes.len().min(start + BLOCK_BYTES);
        let how = match random.below(4) {
            0 => {
                bytes[start + random.below((end - start) as u64) as usize] ^= 1 << random.below(8);
                "has a flipped bit in the block at"
            }
            1 => {
                bytes[start..end].fill(0);
                "has zeros in the block at"
            }
            2 => {
                bytes[start..].fill(0);
                "has only zeros from"
            }
            _ => {
                bytes.truncate(start);
                "is cut off at"
            }
        };
        let text = format!("`{name}` {how} byte {start}");
        self.files = Memory::of(files);
        text
    }
}

impl Process<'_> {
    pub(super) fn origin(&self) -> Origin {
        Origin {
            program: self.kind.program.clone(),
            mode: self.kind.mode,
            options: self.options.clone(),
        }
    }

    pub(crate) fn has_damaged_files(&self) -> bool {
        let log = Log::read(&self.disk.files).map_err(Lost::from);
        let loaded = log.and_then(|log| load(&self.disk.files, &log, &self.origin()));
        loaded.is_err_and(|lost| is_damage(&lost))
    }

    /// A snapshot of its state before the damage.
    pub(crate) fn salvage(&self) -> Option<Vec<u8>> {
        let (files, address) = (&self.disk.files, &self.options.own_address);
        let mut salvage = Salvage::read(files).ok()?;
        let mut machines = salvage.load(files, &[(address, self.origin())]).ok()?;
        machines.pop()?.snapshot().ok()
    }
}
