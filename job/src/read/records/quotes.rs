//! Notices quotes that a table's author may not have meant as such.
//!
//! Text after a closing quote shows that the file does not follow RFC 4180. And two stray quotes, as in `"5 nail` and `pipe 7"`, form a
//! valid cell that swallows the rows between them.

use super::cells::Cells;
use super::header::Kind;
use pasc_traces::doubt::{Cause, Doubt, Place};
use pasc_traces::spelling::cited;

/// A file raises each doubt only once.
#[derive(Default)]
pub(super) struct Quotes {
    broken: Option<Doubt>,
    swallowed: Option<Doubt>,
}

/// How a table separates its cells.
#[derive(Clone, Copy)]
pub(super) struct Separator {
    pub(super) delimiter: char,
    /// Whether a space follows the delimiter, as it otherwise does only in prose.
    pub(super) has_space: bool,
}

impl Quotes {
    #[cold]
    pub(super) fn note_misquoted(&mut self, cells: &Cells, index: usize, file: &str, line: u64) {
        self.broken.get_or_insert_with(|| {
            let cell = cited(cells.get(index));
            let finding = format!(
                "the cell {cell} goes on after its closing quote, so it was read with its quotes"
            );
            Doubt::at(Cause::BrokenQuotes, Place::line(file, line), finding)
                .with_advice(cells.advice_on_quotes())
        });
    }

    /// Examines a row that has several lines.
    pub(super) fn note_lines(
        &mut self,
        cells: &Cells,
        separator: Separator,
        file: &str,
        line: u64,
    ) {
        if self.swallowed.is_some() {
            return;
        }
        let candidates = cells.iter().enumerate();
        let mut candidates = candidates.filter(|(_, cell)| cell.contains(separator.delimiter));
        if let Some((_, cell)) = candidates.find(|(index, _)| holds_rows(cells, *index, separator))
        {
            let cell = cited(cell);
            let finding = format!(
                "the lines of the quoted cell {cell} look like rows, but were read as one value"
            );
            let doubt = Doubt::at(Cause::RowsInCell, Place::line(file, line), finding);
            self.swallowed = Some(doubt.with_advice(cells.advice_on_quotes()));
        }
    }

    pub(super) fn doubts(&self) -> impl Iterator<Item = Doubt> {
        self.broken.iter().chain(&self.swallowed).cloned()
    }
}

/// Whether most inner lines of a cell look like rows, or its first and last line would each complete one.
fn holds_rows(cells: &Cells, index: usize, separator: Separator) -> bool {
    let width = cells.iter().len();
    let fits = |line: &str, columns: std::ops::Range<usize>| {
        let parts = line.split(separator.delimiter);
        let is_prose = || parts.clone().skip(1).any(|part| part.starts_with(' '));
        let is_text_for_value = |(column, part): (usize, &str)| {
            column != index
                && matches!(Kind::of(cells.get(column)), Kind::Value | Kind::Year)
                && Kind::of(part.trim()) == Kind::Text
        };
        parts.clone().count() == columns.len()
            && (separator.has_space || !is_prose())
            && !columns.zip(parts.clone()).any(is_text_for_value)
    };
    let mut lines = cells.get(index).split('\n');
    let (Some(first), Some(last)) = (lines.next(), lines.next_back()) else {
        return false;
    };
    let inner = lines.filter(|line| !line.is_empty());
    let rows = inner.clone().filter(|line| fits(line, 0..width)).count();
    let others = inner.count() - rows;
    rows > others || others == 0 && fits(first, index..width) && fits(last, 0..index + 1)
}
