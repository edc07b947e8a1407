//! The text of a file, and the positions in it.
//!
//! The compiler counts bytes, in a text without a byte order mark and with `\n` after each line. Editors count lines and
//! UTF-16 code units, in the text as they have it.

use lsp_types::{Position, Range, TextEdit};
use pasc_run::snapshots::align::{Hunk, align};

const BYTE_ORDER_MARK: char = '\u{feff}';

/// A text as the compiler reads it.
#[derive(Clone)]
pub(crate) struct Text {
    pub(crate) content: String,
    line_starts: Vec<usize>,
    has_mark: bool,
    line_ending: &'static str,
}

impl Text {
    pub(crate) fn new(text: &str) -> Text {
        let first_line = text.split_once('\n').map_or("", |(line, _)| line);
        let content = text.strip_prefix(BYTE_ORDER_MARK).unwrap_or(text);
        let content = content.replace("\r\n", "\n").replace('\r', "\n");
        let later_starts = content.match_indices('\n').map(|(offset, _)| offset + 1);
        Text {
            line_starts: [0].into_iter().chain(later_starts).collect(),
            has_mark: text.starts_with(BYTE_ORDER_MARK),
            line_ending: if first_line.ends_with('\r') {
                "\r\n"
            } else {
                "\n"
            },
            content,
        }
    }

    /// The text after an editor has replaced a part of it.
    pub(crate) fn edited(&self, range: Range, new: &str) -> Text {
        let start = self.offset(range.start);
        let end = self.offset(range.end).max(start);
        Text {
            has_mark: self.has_mark,
            line_ending: self.line_ending,
            ..Text::new(&[&self.content[..start], new, &self.content[end..]].concat())
        }
    }

    /// The offset of a position. One that lies past the end of its line, or of the text, means that end.
    pub(crate) fn offset(&self, position: Position) -> usize {
        let line = position.line as usize;
        let start = self.line_start(line);
        let mut units = self.mark_units(line);
        let mut characters = self.content[start..].char_indices();
        let found = characters.find(|(_, character)| {
            units += character.len_utf16();
            *character == '\n' || units > position.character as usize
        });
        found.map_or(self.content.len(), |(offset, _)| start + offset)
    }

    pub(crate) fn range(&self, bytes: std::ops::Range<usize>) -> Range {
        Range::new(self.position(bytes.start), self.position(bytes.end))
    }

    /// Where a line starts; the end of the text if there is no such line.
    pub(crate) fn line_start(&self, line: usize) -> usize {
        self.line_starts
            .get(line)
            .copied()
            .unwrap_or(self.content.len())
    }

    /// The edits that turn this text into `new`. They replace whole lines, and keep this text's line endings.
    pub(crate) fn edits(&self, new: &str) -> Vec<TextEdit> {
        let [old_lines, new_lines] =
            [&self.content, new].map(|text| Vec::from_iter(text.split_inclusive('\n')));
        let edits = align(&old_lines, &new_lines)
            .into_iter()
            .map(|Hunk { old, new }| {
                let range = self.range(self.line_start(old.start)..self.line_start(old.end));
                TextEdit::new(
                    range,
                    new_lines[new].concat().replace('\n', self.line_ending),
                )
            });
        edits.collect()
    }

    fn position(&self, offset: usize) -> Position {
        let offset = self.content.floor_char_boundary(offset);
        let line = self.line_starts.partition_point(|start| *start <= offset) - 1;
        let units = self.content[self.line_starts[line]..offset]
            .encode_utf16()
            .count();
        Position::new(line as u32, (self.mark_units(line) + units) as u32)
    }

    /// How many code units the editor has before the content of a line.
    fn mark_units(&self, line: usize) -> usize {
        usize::from(self.has_mark && line == 0)
    }
}
