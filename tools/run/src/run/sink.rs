//! Where the outputs of a run go: to the standard output, or into a comparison with a file.

use super::printer::{Printer, Shared};
use super::snapshot::{Snapshot, Snapshots};
use pasc_console::exit::Failed;
use pasc_testing::expected::Failure;
use pasc_traces::Whose;
use pasc_vm::frame::Frame;
use std::path::Path;

/// Takes outputs.
pub(super) struct Sink<'p> {
    out: Shared,
    pub(super) printer: Printer,
    /// The messages taken so far.
    pub(super) taken: u64,
    snapshot: Option<Snapshot<'p>>,
}

impl<'p> Sink<'p> {
    pub(super) fn open(
        out: Shared,
        printer: Printer,
        expect: Option<&Path>,
        processes: Vec<Whose<'p>>,
        snapshots: &Snapshots<'p>,
    ) -> Result<Sink<'p>, Failed> {
        let snapshot = expect
            .map(|path| Snapshot::open(path, processes, snapshots))
            .transpose()?;
        out.borrow_mut().write(printer.text.as_bytes())?;
        Ok(Sink {
            out,
            printer,
            taken: 0,
            snapshot,
        })
    }

    /// Takes a frame with these bytes.
    pub(super) fn output(
        &mut self,
        whose: Whose,
        frame: &Frame,
        bytes: &[u8],
    ) -> Result<(), Failed> {
        self.taken += 1;
        let printed = self.printer.print(whose, frame, bytes)?;
        match &mut self.snapshot {
            _ if printed.is_empty() => Ok(()),
            Some(snapshot) => snapshot.output(self.printer.text.trim_end()),
            None => self.out.borrow_mut().write(printed),
        }
    }

    /// Takes an input that failed, and returns whether that was expected.
    pub(super) fn failure(&mut self, failure: impl FnOnce() -> Failure) -> Result<bool, Failed> {
        self.snapshot
            .as_mut()
            .map_or(Ok(false), |it| it.failure(&failure()))
    }

    pub(super) fn may_accept(&self) -> bool {
        self.snapshot.as_ref().is_some_and(Snapshot::may_accept)
    }

    /// Writes a line that is no message.
    pub(super) fn note(&mut self, line: &str) -> Result<(), Failed> {
        self.out.borrow_mut().write(line.as_bytes())
    }

    pub(super) fn flush(&mut self) -> Result<(), Failed> {
        self.out.borrow_mut().flush()
    }

    /// Whether nobody reads any more.
    pub(super) fn is_closed(&self) -> bool {
        self.out.borrow().is_closed()
    }

    /// Ends the outputs, and returns whether they were saved as the expected ones. A difference that is not accepted is a failure.
    pub(super) fn finish(&mut self, cut_off: bool) -> Result<bool, Failed> {
        self.out.borrow_mut().flush()?;
        self.snapshot
            .take()
            .map_or(Ok(false), |it| it.finish(cut_off))
    }
}
