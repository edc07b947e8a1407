//! Makes a workbook of a result, whose messages arrive as lines of JSON.
//!
//! A value becomes a number or a date only if the cell holds it exactly. Any other is text.

use super::packing::{SheetLayout, Values};
use pasc_traces::records::members::{Members, Raw};
use pasc_traces::spelling::cited;
use rust_xlsxwriter::{DocProperties, ExcelDateTime, Format, Workbook, Worksheet, XlsxError};
use std::collections::BTreeMap;

const MAX_ROWS: u32 = 1 << 20;
const MAX_NAME_CHARS: usize = 31;
/// Spreadsheets disagree on the days before this one.
const FIRST_DAY: &str = "1900-03-01";
/// The widths of the columns are chosen to fit this many rows.
const FITTED_ROWS: u32 = 500;

pub(super) struct Writer {
    layout: SheetLayout,
    sheet: Worksheet,
    rows: u32,
    /// By their codes, such as `0.00`.
    formats: BTreeMap<String, Format>,
}

impl Writer {
    pub(super) fn new(layout: &SheetLayout) -> Writer {
        Writer {
            layout: layout.clone(),
            sheet: Worksheet::new(),
            rows: (!layout.table.has_no_header).into(),
            formats: BTreeMap::new(),
        }
    }

    pub(super) fn push(&mut self, lines: &[u8]) -> Result<(), String> {
        let columns = self.layout.table.columns.clone();
        for line in String::from_utf8_lossy(lines).lines() {
            if self.rows == MAX_ROWS {
                return Err("a sheet has at most 1,048,576 rows; write CSV instead".to_owned());
            }
            let members = Members::parse(line)?.0;
            for (index, column) in (0..).zip(&columns) {
                let value = members.get(column.field).ok_or("a field is missing")?.value;
                self.cell(
                    index,
                    self.layout.values[column.field],
                    value,
                    &value.text()?,
                )
                .map_err(|error| format!("the column {}: {error}", cited(&column.name)))?;
            }
            self.rows += 1;
        }
        Ok(())
    }

    fn cell(
        &mut self,
        index: u16,
        values: Values,
        value: Raw,
        text: &str,
    ) -> Result<(), XlsxError> {
        let (row, sheet) = (self.rows, &mut self.sheet);
        let mut format = |code: &str| match self.formats.get(code) {
            Some(known) => known.clone(),
            None => {
                let new = Format::new().set_num_format(code);
                self.formats.entry(code.to_owned()).or_insert(new).clone()
            }
        };
        let number = text.parse::<f64>().ok().filter(|_| !value.is_text());
        match (values, number) {
            _ if value.is_null() => sheet,
            (Values::Times, None) if let Some((time, code)) = exact_time(text) => {
                sheet.write_datetime_with_format(row, index, time, &format(code))?
            }
            (Values::Floats, Some(number)) => sheet.write_number(row, index, number)?,
            (_, Some(number)) if let Some(code) = exact_number(text) => {
                sheet.write_number_with_format(row, index, number, &format(code))?
            }
            _ if let Raw::Json("true" | "false") = value => {
                sheet.write_boolean(row, index, text == "true")?
            }
            _ => sheet.write_string(row, index, text)?,
        };
        Ok(())
    }

    pub(super) fn finish(mut self) -> Result<Vec<u8>, XlsxError> {
        let name = String::from_iter(self.layout.name.chars().take(MAX_NAME_CHARS));
        // Excel keeps the name `History` for itself.
        if self.sheet.set_name(name).is_err() || self.sheet.name() == "History" {
            self.sheet.set_name("Results")?;
        }
        if !self.layout.table.has_no_header {
            let bold = Format::new().set_bold();
            for (index, column) in (0..).zip(&self.layout.table.columns) {
                self.sheet
                    .write_string_with_format(0, index, &column.name, &bold)?;
            }
            self.sheet.set_freeze_panes(1, 0)?;
        }
        self.sheet.set_autofit_max_row(FITTED_ROWS).autofit();
        let mut workbook = Workbook::new();
        // Both sides, and every replay, must get the same bytes.
        let created = ExcelDateTime::from_ymd(2000, 1, 1)?;
        workbook.set_properties(&DocProperties::new().set_creation_datetime(&created));
        workbook.push_worksheet(self.sheet);
        workbook.save_to_buffer()
    }
}

/// The code of the format that shows all its places. `None` if a spreadsheet would round it.
fn exact_number(text: &str) -> Option<&'static str> {
    const LONGEST: &str = "0.000000000000000000";
    let digits = text.trim_matches(['-', '0', '.']).replace('.', "");
    let (whole, fraction) = text.split_once('.').unwrap_or((text, ""));
    let most = f64::DIGITS as usize;
    let length = 1 + usize::from(!fraction.is_empty()) + fraction.len();
    let is_exact = digits.len() <= most && whole.trim_start_matches('-').len() <= most;
    LONGEST.get(..length).filter(|_| is_exact)
}

/// A date, or a time in whole milliseconds, with the code of its format.
fn exact_time(text: &str) -> Option<(ExcelDateTime, &'static str)> {
    let code = match text.as_bytes() {
        [_, _, _, _, b'-', _, _, b'-', _, _, rest @ ..] if text >= FIRST_DAY => match rest.len() {
            0 => "yyyy-mm-dd",
            10 => "yyyy-mm-dd hh:mm:ss",
            14 => "yyyy-mm-dd hh:mm:ss.000",
            _ => return None,
        },
        _ => return None,
    };
    Some((ExcelDateTime::parse_from_str(text).ok()?, code))
}
