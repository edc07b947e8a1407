//! Where the outputs of a run go: to the standard output, or into a comparison with a file.

use super::settings::{OutputForm, Settings};
use super::snapshot::{Snapshot, Snapshots};
use pasc_console::exit::{Code, Failed};
use pasc_console::output::Standard;
use pasc_testing::expected::Failure;
use pasc_traces::{Whose, jsonl};
use pasc_vm::frame::Frame;

/// Takes outputs.
pub(super) struct Sink<'p> {
    out: Standard,
    form: OutputForm,
    /// Whether lines say who sent them.
    several: bool,
    /// The messages taken so far.
    pub(super) taken: u64,
    /// The line of the last message.
    line: String,
    snapshot: Option<Snapshot<'p>>,
}

impl<'p> Sink<'p> {
    pub(super) fn open(
        settings: &Settings,
        processes: Vec<Whose<'p>>,
        snapshots: &Snapshots<'p>,
    ) -> Result<Sink<'p>, Failed> {
        Ok(Sink {
            out: Standard::new(),
            form: settings.output,
            several: processes.len() > 1,
            taken: 0,
            line: String::new(),
            snapshot: settings
                .expect
                .map(|it| Snapshot::open(it, processes, snapshots))
                .transpose()?,
        })
    }

    /// Takes a message, unless a fault has damaged it.
    pub(super) fn output(&mut self, whose: Whose, bytes: &[u8]) -> Result<(), Failed> {
        let frame = Frame::parse(bytes).map_err(|refusal| {
            let text = format!("a message was damaged before it was written: {refusal}");
            Failed::new(Code::Trap, text)
        })?;
        self.taken += 1;
        if self.form == OutputForm::Frames {
            return self.out.write(bytes);
        }
        self.line.clear();
        jsonl::push_output_line(whose, &frame, bytes, self.several, &mut self.line);
        match &mut self.snapshot {
            Some(snapshot) => snapshot.output(self.line.trim_end()),
            None => self.out.write(self.line.as_bytes()),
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
        self.out.write(line.as_bytes())
    }

    pub(super) fn flush(&mut self) -> Result<(), Failed> {
        self.out.flush()
    }

    /// Whether nobody reads any more.
    pub(super) fn is_closed(&self) -> bool {
        self.out.is_closed()
    }

    /// Ends the outputs, and returns whether they were saved as the expected ones. A difference that is not accepted is a failure.
    pub(super) fn finish(&mut self, cut_off: bool) -> Result<bool, Failed> {
        self.out.flush()?;
        self.snapshot
            .take()
            .map_or(Ok(false), |it| it.finish(cut_off))
    }
}
