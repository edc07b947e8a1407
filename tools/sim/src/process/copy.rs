//! A simulated process as the source or the receiver of a copy.

use super::disk::Disk;
use super::{Body, Process};
use pasc_host::copy::{CopyRequest, Receiver, SourceState};
use pasc_host::machine::Machine;
use pasc_inject::catch_quietly;

/// A copy that may be adopted, with its snapshot.
pub(crate) struct Prepared(Machine, Vec<u8>);

impl Process<'_> {
    /// A snapshot as its disk would hold it, with any damage that nobody has noticed.
    pub(crate) fn image(&mut self) -> Option<Vec<u8>> {
        match (&mut self.body, &mut self.pair) {
            (Body::Shipped(shipped), _) => shipped.snapshot().ok(),
            (Body::Probed(_), Some(pair)) => pair.subject.snapshot(),
            _ => None,
        }
    }

    /// Checks and loads the state of a source, at a time and with a wall offset. The error is a sentence.
    pub(crate) fn prepare_copy(
        &self,
        request: &CopyRequest,
        source: SourceState,
        (now, wall_offset): (u64, i64),
        entropy: [u64; 4],
    ) -> Result<Prepared, String> {
        let receiver = Receiver {
            mode: self.kind.mode,
            program: self.program,
            options: &self.options,
            request,
            epoch: match &self.body {
                Body::Shipped(shipped) => shipped.epoch(),
                _ => self.epoch,
            },
            now,
            wall_offset,
            entropy,
        };
        let snapshot =
            catch_quietly(|| receiver.prepare(source)).ok_or("the copy is damaged")??;
        Ok(Prepared(receiver.load(&snapshot)?, snapshot))
    }

    /// Continues with a copy, which is on its disk from now on. The error is a sentence.
    pub(crate) fn adopt(&mut self, copy: Prepared, is_touched: bool) -> Result<(), String> {
        let Prepared(mut machine, snapshot) = copy;
        self.disk = Disk::new(&self.options.own_address, &snapshot)?;
        self.ordinal = machine.last_input().0;
        self.body = Body::Shipped(machine);
        self.replica = None;
        self.wary |= is_touched;
        self.timers.clear();
        Ok(())
    }
}
