//! Writes traces in either form.

use pasc_console::exit::{Code, Failed};
use pasc_console::report::{count, say};
use pasc_console::target::Target;
use pasc_host::sides::both;
use pasc_job::read::Form;
use pasc_traces::{Record, Whose, frames, jsonl, shown};
use std::path::Path;

/// A trace that is being written; the file is whole or as before.
pub(crate) struct Writer<'p> {
    out: Target,
    /// One for each side.
    encoders: [Encoder<'p>; 2],
    /// Records so far.
    records: usize,
}

struct Encoder<'p> {
    form: Form,
    codec: jsonl::Codec<'p>,
    buffer: Vec<u8>,
}

impl Encoder<'_> {
    fn header(&self) -> Vec<u8> {
        match self.form {
            Form::Jsonl => Vec::new(),
            Form::Frames => frames::header().to_vec(),
        }
    }

    fn encode(&mut self, record: &Record) -> &[u8] {
        match self.form {
            Form::Jsonl => self.buffer = self.codec.write(record).into_bytes(),
            Form::Frames => {
                self.buffer.clear();
                frames::write_record(record, &mut self.buffer);
            }
        }
        &self.buffer
    }
}

impl<'p> Writer<'p> {
    /// The form is the one that the name of the file tells, else this one.
    pub(crate) fn create(path: &Path, whose: Whose<'p>, form: Form) -> Result<Writer<'p>, Failed> {
        let encoders = both(|_| Encoder {
            form: Form::of_name(path).unwrap_or(form),
            codec: jsonl::Codec::new(whose),
            buffer: Vec::new(),
        });
        let mut out = Target::create(path)?;
        out.write_both([&encoders[0].header(), &encoders[1].header()])?;
        Ok(Writer {
            out,
            encoders,
            records: 0,
        })
    }

    pub(crate) fn write(&mut self, record: &Record) -> Result<(), Failed> {
        self.records += 1;
        self.out.write(self.encoders[0].encode(record))
    }

    /// Like [`Writer::write`], for a record that two sides have read. Each encodes its own copy.
    pub(crate) fn write_both(&mut self, records: &[Record; 2]) -> Result<(), Failed> {
        self.records += 1;
        let [first, second] = &mut self.encoders;
        self.out
            .write_both([first.encode(&records[0]), second.encode(&records[1])])
    }

    /// Whether nobody reads any more.
    pub(crate) fn is_closed(&self) -> bool {
        self.out.is_closed()
    }

    /// Completes the file, and says how many records it has.
    pub(crate) fn finish_and_report(self, path: &Path) -> Result<Code, Failed> {
        let records = count(self.records, "record");
        self.finish()?;
        say(format!("wrote {records} to {}", shown(path, "stdout")));
        Ok(Code::Done)
    }

    /// Completes the file.
    pub(crate) fn finish(self) -> Result<(), Failed> {
        self.out.finish()
    }
}
