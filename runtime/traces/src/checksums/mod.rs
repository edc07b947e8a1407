//! The running checksum of `pasc run --checksums`. `docs/reference/checksums.md` describes it.
//!
//! Each line ends with a *check* such as `17:9a0364b9`: the number of the line, and the CRC-32 of all bytes of the output before these
//! eight digits. The closing line has only a check, with the exit code in its middle: `18:exit-0:5c1e77d2`.

mod follower;
mod verifier;

pub use follower::Follower;
pub use verifier::Verifier;
pub use verifier::is_closing;

use crate::notation::write::hex;
use crate::numbers;
use crc32fast::Hasher;

/// The name of the last key or column.
pub const NAME: &str = "pasc_check";
const JSON_KEY: &[u8] = b"\"pasc_check\": \"";
const EXIT: &str = "exit-";

/// What follows the digits of a check.
fn line_end(is_csv: bool) -> &'static [u8] {
    if is_csv { b"\n" } else { b"\"}\n" }
}

pub fn line_breaks(bytes: &[u8]) -> i64 {
    bytes.iter().filter(|byte| **byte == b'\n').count() as i64
}

/// The digits of a check, after the earlier lines and the first bytes of its own.
fn digits(earlier: &Hasher, own: &[u8]) -> String {
    let mut crc = earlier.clone();
    crc.update(own);
    hex(&crc.finalize().to_be_bytes())
}

/// Adds the checks to the lines of one output.
#[derive(Default)]
pub struct Stamper {
    /// `None` for JSON.
    delimiter: Option<u8>,
    /// The number of columns before that of the checks.
    columns: usize,
    lines: i64,
    crc: Hasher,
}

impl Stamper {
    pub fn new(delimiter: Option<u8>) -> Stamper {
        Stamper {
            delimiter,
            ..Stamper::default()
        }
    }

    /// Takes a JSON object or a row with its line break, or nothing. The header of CSV may come before the first row.
    pub fn push(&mut self, mut text: &[u8], out: &mut Vec<u8>) {
        if self.lacks_header()
            && let Some(end) = text.iter().position(|byte| *byte == b'\n')
        {
            self.push_header(&[&text[..end], self.delimiter.as_slice()].concat(), out);
            text = &text[end + 1..];
        }
        match text {
            [row @ .., b'\n'] if let Some(delimiter) = self.delimiter => {
                self.push_line(&[row, &[delimiter]], "", out)
            }
            b"{}\n" => self.push_line(&[b"{", JSON_KEY], "", out),
            [members @ .., b'}', b'\n'] => self.push_line(&[members, b", ", JSON_KEY], "", out),
            other => out.extend_from_slice(other),
        }
    }

    pub fn close(mut self, exit_code: u8, out: &mut Vec<u8>) {
        if self.lacks_header() {
            self.push_header(b"", out);
        }
        let start = match self.delimiter {
            Some(delimiter) => vec![delimiter; self.columns],
            None => [b"{", JSON_KEY].concat(),
        };
        self.push_line(&[&start], &format!("{EXIT}{exit_code}:"), out);
    }

    fn lacks_header(&self) -> bool {
        self.delimiter.is_some() && self.lines == 0
    }

    /// Each of the `names` has the delimiter after it.
    fn push_header(&mut self, names: &[u8], out: &mut Vec<u8>) {
        let header = [names, NAME.as_bytes(), b"\n"].concat();
        let unquoted = names.split(|byte| *byte == b'"').step_by(2).flatten();
        self.columns = unquoted
            .filter(|byte| Some(**byte) == self.delimiter)
            .count();
        self.count(&header);
        out.extend(header);
    }

    fn push_line(&mut self, parts: &[&[u8]], ending: &str, out: &mut Vec<u8>) {
        let start = out.len();
        let mut number = String::new();
        numbers::append_int(self.lines + 1, &mut number);
        for part in parts
            .iter()
            .copied()
            .chain([number.as_bytes(), b":", ending.as_bytes()])
        {
            out.extend_from_slice(part);
        }
        out.extend(digits(&self.crc, &out[start..]).as_bytes());
        out.extend(line_end(self.delimiter.is_some()));
        self.count(&out[start..]);
    }

    fn count(&mut self, bytes: &[u8]) {
        self.lines += line_breaks(bytes);
        self.crc.update(bytes);
    }
}
