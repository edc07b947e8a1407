//! `pasc verify`: finds the first line of an output that is changed, missing or repeated.
//!
//! As in a run, two sides read and check the file, and only bytes that both have verified leave.

use pasc_console::exit::{Code, Failed};
use pasc_console::output::Standard;
use pasc_console::report::{count_grouped, say};
use pasc_host::sides::twice;
use pasc_job::read::Stream;
use pasc_job::read::intake::Opener;
use pasc_job::read::intake::way_in;
use pasc_job::run::code_check;
use pasc_traces::checksums::Verifier;
use pasc_traces::shown;
use std::io::{self, BufRead, BufReader, ErrorKind, Read};
use std::path::Path;

/// The line of `--state` holds a whole state.
const MAX_LINE_BYTES: usize = 2 << 30;
const PIECE_BYTES: usize = 1 << 16;

/// Checks a file, or stdin for `-`. With `prints`, it passes on each verified line without its check.
pub fn verify(path: &Path, prints: bool) -> Result<Code, Failed> {
    let open = way_in();
    let mut sides = Vec::new();
    twice("an input", |side| {
        Side::open(path, prints, &open[side]).map(|side| sides.push(side))
    })?;
    let mut out = Standard::unlocked();
    while let [Some(first), Some(second)] = twice("a line", |side| sides[side].next_line())? {
        out.write_both([&first, &second])?;
        if !sides[0].input.buffer().contains(&b'\n') {
            out.flush()?;
        }
    }
    out.flush()?;
    code_check::check()?;
    let [verdict, _] = twice("a line", |side| sides[side].verdict())?;
    say(verdict);
    Ok(Code::Done)
}

struct Side {
    name: String,
    prints: bool,
    input: BufReader<Box<dyn Read + Send>>,
    verifier: Verifier,
    line: Vec<u8>,
}

impl Side {
    fn open(path: &Path, prints: bool, open: &Opener) -> Result<Side, Failed> {
        let name = shown(path, "stdin");
        let stream = open(path).and_then(|source| Stream::new(source));
        Ok(Side {
            input: stream.map_err(|error| Failed::read(&name, &error))?.input,
            name,
            prints,
            verifier: Verifier::default(),
            line: Vec::new(),
        })
    }

    /// Verifies a line, and returns what to print for it; `None` at the end.
    fn next_line(&mut self) -> Result<Option<Vec<u8>>, Failed> {
        let has_line = read_line(&mut self.input, self.verifier.is_csv(), &mut self.line);
        if !has_line.map_err(|error| Failed::read(&self.name, &error))? {
            return Ok(None);
        }
        let content = self.verifier.take(&self.line);
        let content = content.map_err(|problem| self.found(&problem))?;
        Ok(Some(if self.prints { content } else { Vec::new() }))
    }

    /// Only a unique borrow of a side can go to the second core.
    fn verdict(&mut self) -> Result<String, Failed> {
        let verdict = verdict(&self.verifier).map_err(|problem| self.found(&problem))?;
        Ok(format!("{}: {verdict}", self.name))
    }

    fn found(&self, problem: &str) -> Failed {
        Failed::new(Code::Found, format!("{}: {problem}", self.name))
    }
}

/// Reads a line, or all lines of a row that has line breaks in quotes. Returns false at the end.
fn read_line(
    input: &mut BufReader<Box<dyn Read + Send>>,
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

fn verdict(verifier: &Verifier) -> Result<String, String> {
    let lines = count_grouped(verifier.lines(), "line");
    match verifier.finish()? {
        0 => Ok(format!("{lines}, complete and unchanged")),
        code => Err(format!(
            "{lines}, complete and unchanged, but the run failed with exit code {code}"
        )),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use pasc_traces::checksums::{Stamper, line_breaks};

    const JSON: [&str; 4] = ["{\"a\": 1}\n", "{}\n", "{}\n", "{\"a\": \"4:00000000\"}\n"];
    const CSV: [&str; 4] = ["a,b\n", "1,2\n", "1,2\n", "\"x,\"\"y\",\n"];

    fn stamped(texts: &[&str], is_csv: bool) -> Vec<u8> {
        let mut stamper = Stamper::new(is_csv.then_some(b','));
        let mut out = Vec::new();
        texts
            .iter()
            .for_each(|text| stamper.push(text.as_bytes(), &mut out));
        stamper.close(0, &mut out);
        out
    }

    fn verified(bytes: Vec<u8>) -> Result<Vec<u8>, String> {
        let mut input = BufReader::new(Box::new(io::Cursor::new(bytes)) as Box<dyn Read + Send>);
        let mut verifier = Verifier::default();
        let mut line = Vec::new();
        let mut content = Vec::new();
        while read_line(&mut input, verifier.is_csv(), &mut line).expect("memory is readable") {
            content.extend(verifier.take(&line)?);
        }
        verdict(&verifier).map(|_| content)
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
