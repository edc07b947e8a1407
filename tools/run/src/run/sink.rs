//! Where the outputs of a run go: to the standard output, or into a comparison with a file.

use super::settings::{OutputForm, Settings};
use pasc_console::exit::{Code, Failed};
use pasc_console::output::Standard;
use pasc_console::report::coloured;
use pasc_testing::Expected;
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
    /// The file of `--expect`, with its name.
    expected: Option<(String, Expected<'p>)>,
}

impl<'p> Sink<'p> {
    pub(super) fn open(settings: &Settings, processes: Vec<Whose<'p>>) -> Result<Sink<'p>, Failed> {
        let several = processes.len() > 1;
        let expected = settings.expect.map(|path| {
            let name = path.display().to_string();
            Expected::open(path, &name, processes).map(|expected| (name, expected))
        });
        Ok(Sink {
            out: Standard::new(),
            form: settings.output,
            several,
            taken: 0,
            expected: expected.transpose()?,
        })
    }

    /// Takes a message, unless a fault has damaged it.
    pub(super) fn output(&mut self, whose: Whose, bytes: &[u8]) -> Result<(), Failed> {
        Frame::parse(bytes).map_err(|refusal| {
            let text = format!("a message was damaged before it was written: {refusal}");
            Failed::new(Code::Trap, text)
        })?;
        self.taken += 1;
        if self.form == OutputForm::Frames {
            return self.out.write(bytes);
        }
        let line = jsonl::output_line(whose, bytes, self.several);
        match &mut self.expected {
            Some((_, expected)) => Ok(expected.take(line.trim_end())?),
            None => self.out.write(line.as_bytes()),
        }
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

    /// The end of the outputs. A difference from what was expected is a failure; of a run that was
    /// cut off nothing further is expected.
    pub(super) fn finish(&mut self, cut_off: bool) -> Result<(), Failed> {
        self.out.flush()?;
        let Some((name, expected)) = self.expected.take() else {
            return Ok(());
        };
        let Some(shown) = expected.finish(cut_off, coloured())? else {
            return Ok(());
        };
        let text = format!(
            "the outputs differ from {name} (- expected, + sent)\n{}",
            shown.trim_end()
        );
        Err(Failed::new(Code::Found, text))
    }
}
