//! Checks the ZIP archive of a workbook first, because calamine stops reading before the CRC, and has no limit on memory.

use super::{MAX_UNPACKED_BYTES, damaged};
use pasc_traces::bounded::too_large;
use quick_xml::events::{BytesStart, Event};
use std::io::{self, BufReader, Cursor, Read};

/// Spreadsheets reach about a fifth of this ratio. It applies from [`SMALL_BYTES`] on.
const MAX_PACKING_RATIO: usize = 200;
const SMALL_BYTES: usize = 1 << 26;
/// The part with the cells of OpenDocument.
pub(super) const CONTENT: &str = "content.xml";
/// The memory that the library takes for each of its cells, empty or not.
const CELL_BYTES: u64 = 32;

/// Returns the names of the parts, in lower case.
pub(super) fn checked_parts(bytes: &[u8]) -> io::Result<Vec<String>> {
    let mut archive = zip::ZipArchive::new(Cursor::new(bytes)).map_err(damaged)?;
    let most =
        (MAX_PACKING_RATIO.saturating_mul(bytes.len())).clamp(SMALL_BYTES, MAX_UNPACKED_BYTES);
    let excess = || too_large("the unpacked content of a workbook of this size", most);
    let mut left = most as u64;
    let mut names = Vec::new();
    for index in 0..archive.len() {
        let part = archive.by_index(index).map_err(damaged)?;
        let name = part
            .enclosed_name()
            .unwrap_or_default()
            .to_string_lossy()
            .to_lowercase();
        left = left.checked_sub(part.size()).ok_or_else(excess)?;
        // Reading fails at the stated size, or with a wrong CRC.
        let mut part = BufReader::new(part);
        if name == CONTENT && expanded_bytes(&mut part).map_err(damaged)? > most as u64 {
            return Err(excess());
        }
        io::copy(&mut part, &mut io::sink()).map_err(damaged)?;
        names.push(name);
    }
    Ok(names)
}

/// What the sheets of OpenDocument take in memory. A few bytes there can repeat a cell or a row a million times.
fn expanded_bytes(content: &mut BufReader<impl Read>) -> Result<u64, quick_xml::Error> {
    let number = |tag: &BytesStart, name: &str| -> u64 {
        let value = tag.try_get_attribute(name).ok().flatten();
        value
            .and_then(|it| it.value.parse::<u32>().ok())
            .unwrap_or(1)
            .into()
    };
    let mut reader = quick_xml::Reader::from_reader(content);
    let mut buffer = Vec::new();
    // The present row and cell: where each ends, and how often it is repeated.
    let (mut row, mut rows, mut column, mut columns) = (0_u64, 1, 0_u64, 1);
    // Up to the last value of the present sheet.
    let (mut height, mut width) = (0, 0);
    let mut bytes = 0_u64;
    loop {
        buffer.clear();
        let text_bytes = match reader.read_event_into(&mut buffer)? {
            Event::Eof => return Ok(bytes),
            Event::Text(text) => text.trim_ascii().len() as u64,
            Event::Start(tag) | Event::Empty(tag) => match tag.local_name().into_inner() {
                "table-row" => {
                    rows = number(&tag, "table:number-rows-repeated");
                    (row, column) = (row + rows, 0);
                    continue;
                }
                "table-cell" | "covered-table-cell" => {
                    columns = number(&tag, "table:number-columns-repeated");
                    column += columns;
                    if !tag.contains("value") && !tag.contains("formula") {
                        continue;
                    }
                    (height, width) = (row, column.max(width));
                    tag.len() as u64 * u64::from(rows * columns > 1)
                }
                "s" => number(&tag, "text:c"),
                _ => continue,
            },
            Event::End(tag) if tag.local_name().into_inner() == "table" => {
                bytes =
                    bytes.saturating_add(height.saturating_mul(width).saturating_mul(CELL_BYTES));
                (row, height, width) = (0, 0, 0);
                continue;
            }
            _ => continue,
        };
        bytes = bytes.saturating_add(text_bytes.saturating_mul(rows * columns));
    }
}
