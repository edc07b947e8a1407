//! Finds the first line of an output that is changed, missing or repeated. `pasc verify` and the readers share it.

use super::{EXIT, JSON_KEY, NAME, digits, line_breaks, line_end};
use crate::text::BYTE_ORDER_MARK;
use crc32fast::Hasher;

const CRC_DIGITS: usize = 8;

/// A hint for a line that an editor, a shell or git seems to have converted.
fn conversion(line: &[u8]) -> &'static str {
    if [BYTE_ORDER_MARK, b"\xff\xfe", b"\xfe\xff"]
        .iter()
        .any(|mark| line.starts_with(mark))
    {
        "\n   = the file has a byte order mark or another encoding; the checksums cover the exact bytes, so save it as plain UTF-8"
    } else if line.ends_with(b"\r\n") || line.ends_with(b"\r") {
        "\n   = its line endings were converted; the checksums cover the exact bytes, so convert them back to LF"
    } else {
        ""
    }
}

/// Whether a cell is the check of a closing line, such as `3:exit-0:03a6456d`.
pub fn is_closing(cell: &str) -> bool {
    cell.contains(EXIT)
        && Checked::parse(format!("{cell}\n").as_bytes(), true)
            .is_some_and(|line| line.front.is_empty())
}

/// A line, taken apart.
struct Checked<'l> {
    /// The bytes before the check.
    front: &'l [u8],
    number: i64,
    exit_code: Option<u8>,
    /// The bytes before the digits of the CRC.
    covered: &'l [u8],
    crc: &'l [u8],
}

impl<'l> Checked<'l> {
    fn parse(line: &'l [u8], is_csv: bool) -> Option<Checked<'l>> {
        let line = line.strip_suffix(line_end(is_csv))?;
        let (covered, crc) = line.split_at(line.len().checked_sub(CRC_DIGITS)?);
        let check = covered.rsplit(|byte| b"\",;\t|".contains(byte)).next()?;
        let (number, ending) = str::from_utf8(check).ok()?.split_once(':')?;
        let exit_code = match ending {
            "" => None,
            _ => Some(ending.strip_prefix(EXIT)?.strip_suffix(':')?.parse().ok()?),
        };
        Some(Checked {
            front: covered.strip_suffix(check)?,
            number: number.parse().ok()?,
            exit_code,
            covered,
            crc,
        })
    }

    /// The line as a run without `--checksums` prints it.
    fn content(&self) -> Vec<u8> {
        match self.front.strip_suffix(JSON_KEY) {
            _ if self.exit_code.is_some() => Vec::new(),
            Some(members) => [members.strip_suffix(b", ").unwrap_or(members), b"}\n"].concat(),
            None => without_last_column(self.front),
        }
    }
}

fn without_last_column(front: &[u8]) -> Vec<u8> {
    front
        .split_last()
        .map_or_else(Vec::new, |(_, cells)| [cells, b"\n"].concat())
}

#[derive(Default)]
pub struct Verifier {
    is_csv: bool,
    /// The header of CSV, until the check of the next line has covered it.
    header: Option<Vec<u8>>,
    lines: i64,
    /// The line breaks in the part of the present row that was taken ahead.
    breaks_ahead: i64,
    crc: Hasher,
    exit_code: Option<u8>,
}

impl Verifier {
    pub fn is_csv(&self) -> bool {
        self.is_csv
    }

    /// The number of lines that have passed.
    pub fn lines(&self) -> u64 {
        self.lines.cast_unsigned()
    }

    /// Takes the start of a long line, for a caller that has no use for the content.
    pub(super) fn take_ahead(&mut self, start: &[u8]) {
        self.breaks_ahead += line_breaks(start);
        self.crc.update(start);
    }

    /// Takes a line, or all lines of a row that has line breaks in quotes. Returns the content that it has verified.
    pub fn take(&mut self, line: &[u8]) -> Result<Vec<u8>, String> {
        self.check(line)
            .map_err(|problem| problem + conversion(line))
    }

    fn check(&mut self, line: &[u8]) -> Result<Vec<u8>, String> {
        let number = self.lines + 1;
        let names = line
            .strip_suffix(b"\n")
            .and_then(|line| line.strip_suffix(NAME.as_bytes()));
        let content = match (Checked::parse(line, self.is_csv), names) {
            (Some(checked), _) if self.exit_code.is_none() || checked.number == self.lines => {
                self.judge(&checked)?;
                self.exit_code = checked.exit_code;
                [self.header.take().unwrap_or_default(), checked.content()].concat()
            }
            _ if self.exit_code.is_some() => {
                return Err(format!(
                    "line {number} comes after the closing line; the file must hold only the stdout of one run"
                ));
            }
            (_, Some(names)) if names.starts_with(BYTE_ORDER_MARK) => {
                return Err(format!("line {number} is changed"));
            }
            (_, Some(names)) if number == 1 => {
                self.is_csv = true;
                self.header = Some(without_last_column(names));
                Vec::new()
            }
            (_, Some(_)) => {
                return Err(format!("line {number} is repeated: it is the header again"));
            }
            _ if number == 1 && Checked::parse(line, true).is_some() => {
                return Err("line 1 is missing".to_owned());
            }
            _ if number == 1 => {
                return Err(
                    "line 1 has no check: the run had no `--checksums`, or the line is changed"
                        .to_owned(),
                );
            }
            _ if !line.ends_with(b"\n") => {
                return Err(format!("line {number} is cut off"));
            }
            _ => {
                return Err(format!(
                    "line {number} is changed or inserted: it does not end with a check"
                ));
            }
        };
        self.lines += std::mem::take(&mut self.breaks_ahead) + line_breaks(line);
        self.crc.update(line);
        Ok(content)
    }

    fn judge(&self, line: &Checked) -> Result<(), String> {
        let number = self.lines + 1;
        let fits = |covered: &[u8]| digits(&self.crc, covered).as_bytes() == line.crc;
        if line.number == number && fits(line.covered) {
            return Ok(());
        }
        let ending = line
            .exit_code
            .map(|code| format!("{EXIT}{code}:"))
            .unwrap_or_default();
        let is_number_changed =
            fits(&[line.front, format!("{number}:{ending}").as_bytes()].concat());
        Err(match line.number {
            _ if is_number_changed => format!("line {number} is changed"),
            found if found < number => {
                format!("line {number} is repeated: it is line {found} again")
            }
            found if found > number => {
                format!("line {number} is missing: line {found} is in its place")
            }
            _ if self.header.is_some() => {
                format!("line {number} is changed, or else the header in line 1 is")
            }
            _ => format!("line {number} is changed"),
        })
    }

    /// The exit code of the run, if its output is complete.
    pub fn finish(&self) -> Result<u8, String> {
        match self.exit_code {
            Some(code) => Ok(code),
            None if self.lines == 0 => Err("line 1 is missing: the output is empty".to_owned()),
            None => Err(format!(
                "line {} is missing: there is no closing line, so the run did not finish, or the output is cut off",
                self.lines + 1
            )),
        }
    }
}
