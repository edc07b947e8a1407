//! `pasc verify`: finds the first line of an output that is changed, missing or repeated.

use crc32fast::Hasher;
use pasc_console::exit::{Code, Failed};
use pasc_console::output::Standard;
use pasc_console::report::{count_grouped, say};
use pasc_traces::checksums::{EXIT, JSON_KEY, NAME, digits, line_breaks, line_end};
use pasc_traces::foreign::Stream;
use pasc_traces::{BYTE_ORDER_MARK, intake, shown};
use std::io::{self, BufRead, BufReader, ErrorKind, Read};
use std::path::Path;

/// The line of `--state` holds a whole state.
const MAX_LINE_BYTES: usize = 2 << 30;
const PIECE_BYTES: usize = 1 << 16;
const CRC_DIGITS: usize = 8;

/// Checks a file, or stdin for `-`. With `prints`, it passes on each verified line without its check.
pub fn verify(path: &Path, prints: bool) -> Result<Code, Failed> {
    let name = shown(path, "stdin");
    let unreadable = |error| Failed::read(&name, &error);
    let found = |problem| Failed::new(Code::Found, format!("{name}: {problem}"));
    let stream = intake::open(path).and_then(|source| Stream::new(source, None));
    let mut input = stream.map_err(unreadable)?.input;
    let mut out = Standard::new();
    let mut verifier = Verifier::default();
    let mut line = Vec::new();
    while read_line(&mut input, verifier.is_csv, &mut line).map_err(unreadable)? {
        let content = verifier
            .take(&line)
            .map_err(|problem| found(problem + conversion(&line)))?;
        if prints {
            out.write(&content)?;
            if !input.buffer().contains(&b'\n') {
                out.flush()?;
            }
        }
    }
    out.flush()?;
    say(format!("{name}: {}", verifier.finish().map_err(found)?));
    Ok(Code::Done)
}

/// Reads a line, or all lines of a row that has line breaks in quotes. Returns false at the end.
fn read_line(
    input: &mut BufReader<Box<dyn Read>>,
    is_csv: bool,
    line: &mut Vec<u8>,
) -> io::Result<bool> {
    line.clear();
    let mut quotes = 0;
    loop {
        let start = line.len();
        if start > MAX_LINE_BYTES {
            return Err(io::Error::new(
                ErrorKind::FileTooLarge,
                format!("too large; a line has at most {MAX_LINE_BYTES} bytes"),
            ));
        }
        line.try_reserve(PIECE_BYTES)?;
        let count = input.take(PIECE_BYTES as u64).read_until(b'\n', line)?;
        quotes += line[start..]
            .iter()
            .filter(|byte| is_csv && **byte == b'"')
            .count();
        // Only a row can hold a zero byte, so a binary file ends here.
        if count == 0
            || line.ends_with(b"\n") && quotes % 2 == 0
            || !is_csv && line[start..].contains(&0)
        {
            return Ok(!line.is_empty());
        }
    }
}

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
        let check = covered.rsplit(|byte| matches!(byte, b'"' | b',')).next()?;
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
        .strip_suffix(b",")
        .map_or_else(Vec::new, |cells| [cells, b"\n"].concat())
}

#[derive(Default)]
struct Verifier {
    is_csv: bool,
    /// The header of CSV, until the check of the next line has covered it.
    header: Option<Vec<u8>>,
    lines: i64,
    crc: Hasher,
    exit_code: Option<u8>,
}

impl Verifier {
    /// Returns the content that this line has verified.
    fn take(&mut self, line: &[u8]) -> Result<Vec<u8>, String> {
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
        self.lines += line_breaks(line);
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

    fn finish(&self) -> Result<String, String> {
        let lines = count_grouped(self.lines.cast_unsigned(), "line");
        match self.exit_code {
            Some(0) => Ok(format!("{lines}, complete and unchanged")),
            Some(code) => Err(format!(
                "{lines}, complete and unchanged, but the run failed with exit code {code}"
            )),
            None if self.lines == 0 => Err("line 1 is missing: the output is empty".to_owned()),
            None => Err(format!(
                "line {} is missing: there is no closing line, so the run did not finish, or the output is cut off",
                self.lines + 1
            )),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use pasc_traces::checksums::Stamper;

    const JSON: [&str; 4] = ["{\"a\": 1}\n", "{}\n", "{}\n", "{\"a\": \"4:00000000\"}\n"];
    const CSV: [&str; 4] = ["a,b\n", "1,2\n", "1,2\n", "\"x,\"\"y\",\n"];

    fn stamped(texts: &[&str], is_csv: bool) -> Vec<u8> {
        let mut stamper = Stamper::new(is_csv);
        let mut out = Vec::new();
        texts
            .iter()
            .for_each(|text| stamper.push(text.as_bytes(), &mut out));
        stamper.close(0, &mut out);
        out
    }

    fn verified(bytes: Vec<u8>) -> Result<Vec<u8>, String> {
        let mut input = BufReader::new(Box::new(io::Cursor::new(bytes)) as Box<dyn Read>);
        let mut verifier = Verifier::default();
        let mut line = Vec::new();
        let mut content = Vec::new();
        while read_line(&mut input, verifier.is_csv, &mut line).expect("memory is readable") {
            content.extend(verifier.take(&line)?);
        }
        verifier.finish().map(|_| content)
    }

    #[track_caller]
    fn assert_found(bytes: Vec<u8>, expected: &str) {
        let problem = verified(bytes).expect_err(expected);
        assert!(
            problem.contains(expected),
            "expected `{expected}` in `{problem}`"
        );
    }

    #[test]
    fn the_verified_content_is_what_was_stamped() {
        let broken_rows = ["a\n\"x,2:00000000\r\ny\"\n", "", "z\n"];
        for (texts, is_csv) in [
            (&JSON[..], false),
            (&CSV, true),
            (&broken_rows, true),
            (&[], false),
            (&[], true),
        ] {
            assert_eq!(
                verified(stamped(texts, is_csv)),
                Ok(texts.concat().into_bytes())
            );
        }
    }

    #[test]
    fn every_flipped_bit_and_every_cut_is_found_in_its_line() {
        for bytes in [stamped(&JSON, false), stamped(&CSV, true)] {
            for bit in 0..8 * bytes.len() {
                let line = format!("line {}", line_breaks(&bytes[..bit / 8]) + 1);
                let mut flipped = bytes.clone();
                flipped[bit / 8] ^= 1 << (bit % 8);
                assert_found(flipped, &line);
                assert_found(bytes[..bit / 8].to_vec(), &line);
            }
        }
    }

    #[test]
    fn every_missing_or_repeated_line_is_named() {
        for bytes in [stamped(&JSON, false), stamped(&CSV, true)] {
            let lines = Vec::from_iter(bytes.split_inclusive(|byte| *byte == b'\n'));
            let joined = |end, start| [&lines[..end], &lines[start..]].concat().concat();
            for number in 1..=lines.len() {
                assert_found(
                    joined(number - 1, number),
                    &format!("line {number} is missing"),
                );
                assert_found(
                    joined(number, number - 1),
                    &format!("line {} is repeated", number + 1),
                );
            }
            assert_found(bytes.repeat(2), "line 6 comes after the closing line");
        }
    }
}
