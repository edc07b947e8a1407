//! Reads the inputs of the page: a trace, or CSV as `pasc run --as` reads it.

use pasc_traces::foreign::Options;
use pasc_traces::{Files, Reader, Record, Whose, jsonl};
use std::error::Error;
use std::io::Cursor;
use std::rc::Rc;

/// An error starts with this name and a line number, so that the page can mark the line.
const FILE_NAME: &str = "inputs";

#[derive(Default)]
pub(crate) struct Inputs {
    pub(crate) records: Vec<Record>,
    /// Each record as a line of a trace.
    pub(crate) lines: Vec<String>,
    /// What the reader has detected or skipped.
    pub(crate) notes: Vec<String>,
}

impl Inputs {
    pub(crate) fn from_trace(text: &str, whose: Whose) -> Result<Inputs, String> {
        let mut codec = jsonl::Codec::new(whose);
        let mut inputs = Inputs::default();
        for (number, line) in (1..).zip(text.lines()) {
            let record = codec.read(line.as_bytes());
            if let Some(record) = record.map_err(|why| format!("{FILE_NAME}:{number}: {why}"))? {
                inputs.records.push(record);
                inputs.lines.push(line.to_owned());
            }
        }
        Ok(inputs)
    }

    /// Reads each row as `message`.
    pub(crate) fn from_csv(
        text: &str,
        message: &str,
        whose: Whose,
    ) -> Result<Inputs, Box<dyn Error>> {
        let options = Options {
            message: Some(message.to_owned()),
            ..Options::default()
        };
        let bytes: Rc<[u8]> = text.as_bytes().into();
        let mut files = Files::new([FILE_NAME.into()], options);
        files.open = Rc::new(move |_| Ok(Box::new(Cursor::new(bytes.clone()))));
        let mut reader = Reader::open_files(files, vec![whose])?.kept_in_memory();
        let mut codec = jsonl::Codec::new(whose);
        let mut inputs = Inputs::default();
        while let Some(record) = reader.read()? {
            inputs.lines.push(codec.write(&record));
            inputs.records.push(record);
        }
        inputs.notes = reader.parser().remarks().lines;
        Ok(inputs)
    }
}
