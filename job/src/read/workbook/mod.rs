//! Turns one sheet of a workbook into the text of a table, with a line for each row.
//!
//! Semicolons separate the cells. Without quotes, a cell that starts with a digit or a minus is a number, and one that starts with `#` is
//! an error. In quotes, a backslash escapes a quote, a backslash, `n` or `r`.

mod archive;
mod values;

use calamine::{Data, DataRef, Reader, SheetType, Sheets};
use pasc_traces::bounded::{Bounded, reserve, too_large};
use pasc_traces::options::Options;
use pasc_traces::phrase;
use pasc_traces::phrase::{Phrase, option, setting};
use pasc_traces::spelling::cited;
use pasc_traces::unusable::Unusable;
use std::collections::BTreeSet;
use std::fmt::Display;
use std::io::{self, Cursor, ErrorKind, Read};
use values::Kind;

const MAX_FILE_BYTES: usize = 1 << 28;
/// Limits both the unpacked archive and the table's text.
const MAX_UNPACKED_BYTES: usize = 1 << 30;
const MAX_ROWS: u32 = 1 << 20;

type Workbook<'b> = Sheets<Cursor<&'b [u8]>>;

/// The cells that are not empty.
#[derive(Default)]
struct Sheet {
    cells: Vec<Cell>,
    text: Vec<u8>,
    scratch: String,
    keeps_spaces: bool,
}

struct Cell {
    /// Row and column, from 0.
    place: (u32, u32),
    text: [u32; 2],
    kind: Kind,
}

pub(super) fn table_text(input: impl Read + 'static, options: &Options) -> io::Result<Vec<u8>> {
    let bytes = Bounded::stream(input).read(MAX_FILE_BYTES, "a workbook")?;
    let mut workbook = open(&bytes)?;
    let name = choose(&mut workbook, options.sheet.as_deref())?;
    let mut sheet = Sheet {
        keeps_spaces: options.table.keeps_spaces,
        ..Sheet::default()
    };
    visit(&mut workbook, &name, &mut |place, value| {
        sheet.add(place, value).map(|()| true)
    })?;
    drop(workbook);
    sheet.into_text()
}

fn unfit(problem: impl Into<Phrase>) -> io::Error {
    Unusable::io_error(ErrorKind::InvalidData, problem.into())
}

fn damaged(error: impl Display) -> io::Error {
    let text = error.to_string();
    if text.contains("password") {
        return unfit("the workbook is protected by a password; save it without one");
    }
    unfit(format!("the workbook is damaged or cut off: {text}"))
}

fn open(bytes: &[u8]) -> io::Result<Workbook<'_>> {
    let input = Cursor::new(bytes);
    if !bytes.starts_with(b"PK") {
        let opened = calamine::Xls::new(input.clone()).map(Sheets::Xls);
        // Excel keeps a newer workbook with a password in the older kind of container.
        return opened.map_err(|error| match calamine::Xlsx::new(input) {
            Err(protected @ calamine::XlsxError::Password) => damaged(protected),
            _ => damaged(error),
        });
    }
    let parts = archive::checked_parts(bytes)?;
    let has = |end: &str| parts.iter().any(|name| name.ends_with(end));
    if has("workbook.bin") {
        calamine::Xlsb::new(input)
            .map(Sheets::Xlsb)
            .map_err(damaged)
    } else if has("workbook.xml") {
        calamine::Xlsx::new(input)
            .map(Sheets::Xlsx)
            .map_err(damaged)
    } else if has(archive::CONTENT) {
        calamine::Ods::new(input).map(Sheets::Ods).map_err(damaged)
    } else {
        Err(unfit(
            "it is a ZIP archive, and no workbook; unpack it, or let a job read it with `command = [\"unzip\", \"-p\", \"FILE\"]`",
        ))
    }
}

/// Without a setting, this is the only sheet that has a value.
fn choose(workbook: &mut Workbook, wanted: Option<&str>) -> io::Result<String> {
    let all = workbook.sheets_metadata().iter();
    let all = all.filter(|sheet| sheet.typ == SheetType::WorkSheet);
    let names = Vec::from_iter(all.map(|sheet| sheet.name.clone()));
    let listed = |names: &[String]| Vec::from_iter(names.iter().map(|it| cited(it))).join(", ");
    if let Some(wanted) = wanted {
        let is_wanted = |name: &&String| name.trim().to_lowercase() == wanted.trim().to_lowercase();
        let exact = names.iter().find(|name| *name == wanted);
        return exact
            .or(names.iter().find(is_wanted))
            .cloned()
            .ok_or_else(|| {
                let (wanted, names) = (cited(wanted), listed(&names));
                unfit(phrase!(
                    "no sheet is named {wanted}, as {} says; it has {names}",
                    option("sheet")
                ))
            });
    }
    let mut used = Vec::new();
    for name in names.iter().filter(|_| names.len() > 1) {
        visit(workbook, name, &mut |_, _| {
            used.push(name.clone());
            Ok(false)
        })?;
    }
    if let [first, _, ..] = &used[..] {
        let names = listed(&used);
        return Err(unfit(phrase!(
            "it has the sheets {names}; choose one, as in {}",
            setting("sheet", first)
        )));
    }
    let only = used.first().or(names.first());
    only.cloned()
        .ok_or_else(|| unfit("it has no sheet with cells"))
}

/// Takes the place and the value of a cell, and returns whether to go on.
type Visitor<'v> = &'v mut dyn FnMut((u32, u32), &DataRef) -> io::Result<bool>;

fn visit(workbook: &mut Workbook, sheet: &str, take: Visitor) -> io::Result<()> {
    if let Sheets::Xlsx(workbook) = workbook {
        let mut cells = workbook.worksheet_cells_reader(sheet).map_err(damaged)?;
        while let Some(cell) = cells.next_cell_with_formula_metadata().map_err(damaged)? {
            let value = match cell.value {
                DataRef::Empty if cell.formula.is_none() => continue,
                DataRef::Empty => values::uncomputed(),
                value => value,
            };
            if !take(cell.pos, &value)? {
                break;
            }
        }
        return Ok(());
    }
    if let Sheets::Xlsb(workbook) = workbook {
        let mut cells = workbook.worksheet_cells_reader(sheet).map_err(damaged)?;
        while let Some(cell) = cells.next_cell().map_err(damaged)? {
            if *cell.get_value() != DataRef::Empty && !take(cell.get_position(), cell.get_value())?
            {
                break;
            }
        }
        return Ok(());
    }
    let range = workbook.worksheet_range(sheet).map_err(damaged)?;
    let (top, left) = range.start().unwrap_or_default();
    for (row, column, value) in range.used_cells() {
        let value = match value {
            Data::Int(int) => DataRef::Int(*int),
            Data::Float(float) => DataRef::Float(*float),
            Data::String(text) => DataRef::SharedString(text),
            Data::Bool(truth) => DataRef::Bool(*truth),
            Data::DateTime(time) => DataRef::DateTime(*time),
            Data::DateTimeIso(text) => DataRef::DateTimeIso(text.clone()),
            Data::DurationIso(text) => DataRef::DurationIso(text.clone()),
            Data::Error(error) => DataRef::Error(error.clone()),
            Data::Empty => continue,
        };
        if !take((top + row as u32, left + column as u32), &value)? {
            break;
        }
    }
    Ok(())
}

/// Makes room in a text that must stay within the limit.
fn make_room(text: &mut Vec<u8>, bytes: usize) -> io::Result<()> {
    if text.len() + bytes > MAX_UNPACKED_BYTES {
        return Err(too_large("the text of a sheet", MAX_UNPACKED_BYTES));
    }
    if text.capacity() - text.len() < bytes {
        reserve(text, bytes.max(text.len() / 2))?;
    }
    Ok(())
}

impl Sheet {
    fn add(&mut self, place: (u32, u32), value: &DataRef) -> io::Result<()> {
        if place.0 >= MAX_ROWS {
            return Err(damaged("a cell is below the last row"));
        }
        self.scratch.clear();
        let kind = values::write(value, &mut self.scratch);
        let text = match self.keeps_spaces {
            true => &self.scratch,
            false => self.scratch.trim_matches(' '),
        };
        if text.is_empty() {
            return Ok(());
        }
        make_room(&mut self.text, text.len())?;
        let start = self.text.len() as u32;
        self.text.extend(text.as_bytes());
        self.cells.try_reserve(1)?;
        self.cells.push(Cell {
            place,
            text: [start, self.text.len() as u32],
            kind,
        });
        Ok(())
    }

    /// Pads every nonempty row to the same number of cells.
    fn into_text(mut self) -> io::Result<Vec<u8>> {
        self.cells.sort_unstable_by_key(|cell| cell.place);
        if self.cells.array_windows().any(|[a, b]| a.place == b.place) {
            return Err(damaged("a cell has two values"));
        }
        let columns = self.cells.iter().map(|cell| cell.place.1);
        let last_column = columns.max().unwrap_or(0);
        let columns_with = |kind: Kind| {
            let mut columns = BTreeSet::new();
            columns.extend(
                self.cells
                    .iter()
                    .filter(|it| it.kind == kind)
                    .map(|it| it.place.1),
            );
            columns
        };
        let (with_times, with_clocks) = (columns_with(Kind::Time), columns_with(Kind::Clock));
        let (mut out, mut line) = (Vec::new(), 0);
        let repeat = |out: &mut Vec<u8>, byte, count: u32| {
            make_room(out, count as usize).map(|()| out.resize(out.len() + count as usize, byte))
        };
        for row in self.cells.chunk_by(|a, b| a.place.0 == b.place.0) {
            repeat(&mut out, b'\n', row[0].place.0 - line)?;
            line = row[0].place.0;
            let mut column = 0;
            for Cell { place, text, kind } in row {
                repeat(&mut out, b';', place.1 - column)?;
                column = place.1;
                let text = &self.text[text[0] as usize..text[1] as usize];
                make_room(&mut out, 2 * text.len() + MIDNIGHT.len() + 2)?;
                match kind {
                    Kind::Bare => out.extend(text),
                    Kind::Early(millis) if with_clocks.contains(&column) => {
                        self.scratch.clear();
                        values::clock((*millis).into(), &mut self.scratch);
                        push_text(self.scratch.as_bytes(), &mut out);
                    }
                    Kind::Date | Kind::Early(_)
                        if with_times.contains(&column) && !text.contains(&b' ') =>
                    {
                        push_text(&[text, MIDNIGHT].concat(), &mut out);
                    }
                    _ => push_text(text, &mut out),
                }
            }
            repeat(&mut out, b';', last_column - column)?;
        }
        repeat(&mut out, b'\n', 1)?;
        Ok(out)
    }
}

const MIDNIGHT: &[u8] = b" 00:00:00";

fn push_text(text: &[u8], out: &mut Vec<u8>) {
    let looks_like_more = matches!(text, [b'-' | b'#' | b'0'..=b'9' | 0xef, ..]);
    if !looks_like_more && !text.iter().any(|byte| b";\"\n\r".contains(byte)) {
        return out.extend(text);
    }
    out.push(b'"');
    for &byte in text {
        match byte {
            b'"' | b'\\' => out.extend([b'\\', byte]),
            b'\n' => out.extend(b"\\n"),
            b'\r' => out.extend(b"\\r"),
            _ => out.push(byte),
        }
    }
    out.push(b'"');
}
