//! Where a record came from. `--column FIELD=@line` and the like pass that on to a handler.

use crate::numbers::append_int;

/// What a reader knows about a record, besides its fields.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Fact {
    File,
    Line,
    Text,
    /// Why the record is malformed.
    Reason,
}

impl Fact {
    pub fn of_column(column: &str) -> Option<Fact> {
        match column {
            "@file" => Some(Fact::File),
            "@line" => Some(Fact::Line),
            "@text" => Some(Fact::Text),
            "@reason" => Some(Fact::Reason),
            _ => None,
        }
    }
}

/// The facts about the present record. They stay empty in a trace.
#[derive(Default)]
pub struct Provenance {
    pub file: String,
    line: String,
    text: String,
    pub reason: String,
}

impl Provenance {
    pub fn start_record(&mut self, line: u64, text: &[u8]) {
        self.line.clear();
        append_int(line.cast_signed(), &mut self.line);
        self.text.clear();
        self.text += &String::from_utf8_lossy(text);
    }

    pub fn get(&self, fact: Fact) -> Option<&str> {
        let value = match fact {
            Fact::File => &self.file,
            Fact::Line => &self.line,
            Fact::Text => &self.text,
            Fact::Reason => &self.reason,
        };
        (!value.is_empty()).then_some(value)
    }
}
