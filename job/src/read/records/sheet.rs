//! How a table differs if it is a sheet of a workbook.

use crate::read::stream::Stream;
use pasc_traces::options::{Options, TableOptions};
use pasc_traces::phrase;
use pasc_traces::phrase::{Phrase, option, setting};
use pasc_traces::records::fields::Row;
use pasc_traces::spelling::{Setting, cited};
use std::io;

/// The error that stands for a formula without a saved result.
pub(crate) const UNCOMPUTED: &str = "#UNCOMPUTED!";

/// Replaces the bytes of a workbook by the text of its sheet, and returns the options that read that text.
pub(super) fn open(stream: &mut Stream, options: &Options) -> io::Result<Options> {
    if options.text.is_some() {
        let text = phrase!("it is a workbook, so it cannot have a {}", option("layout"));
        return Err(pasc_traces::Unusable::io_error(
            io::ErrorKind::InvalidData,
            text,
        ));
    }
    let text = table_text(stream.take_input(), options)?;
    stream.input = io::BufReader::new(Box::new(io::Cursor::new(text)));
    Ok(Options {
        encoding: None,
        table: TableOptions {
            is_sheet: true,
            delimiter: Some(b';'),
            has_no_quotes: false,
            has_backslash_escapes: true,
            keeps_spaces: true,
            unescapes: false,
            ..options.table.clone()
        },
        ..options.clone()
    })
}

#[cfg(feature = "workbooks")]
use crate::read::workbook::table_text;

#[cfg(not(feature = "workbooks"))]
fn table_text(_: impl io::Read, _: &Options) -> io::Result<Vec<u8>> {
    Err(io::Error::other(crate::NO_WORKBOOKS))
}

/// Refuses the rows that have a cell such as `#DIV/0!`.
pub(super) struct Errors {
    /// Those that stand for a missing value in any column.
    nulls: Vec<String>,
}

impl Errors {
    pub(super) fn of(options: &Options) -> Option<Errors> {
        let nulls = options.fields.settings.iter().filter_map(|it| match it {
            (None, Setting::Null(text)) => Some(text.clone()),
            _ => None,
        });
        options.table.is_sheet.then(|| Errors {
            nulls: nulls.collect(),
        })
    }

    #[inline(never)]
    pub(super) fn find(&self, row: &Row) -> Option<Phrase> {
        let is_error =
            |text: &&str| text.starts_with('#') && self.nulls.iter().all(|it| it != text);
        let (column, error) = (0..row.names.len())
            .find_map(|index| Some((&row.names[index], row.bare(index).filter(is_error)?)))?;
        let column = cited(column);
        Some(match error {
            UNCOMPUTED => phrase!(
                "the formula in {column} has no saved result; open the workbook in a spreadsheet, and save it again"
            ),
            _ => phrase!(
                "the cell in {column} has the error `{error}`; correct it, or read it as a missing value with {}",
                setting("null", error)
            ),
        })
    }
}
