//! The resume file, from which an interrupted campaign continues.
//!
//! The first line names the campaign, so that no other campaign reads the file. Every other line is the
//! JSON of some finished work. A line that an interruption cut short is ignored, and its work is repeated.

use serde::Serialize;
use serde::de::DeserializeOwned;
use std::fs::{File, OpenOptions};
use std::io::{self, BufRead, BufReader, Read, Write};
use std::path::Path;
use std::sync::{Mutex, PoisonError};

/// The longest line. The file has no limit, because it grows with the campaign that writes it.
const MAX_LINE_BYTES: u64 = 64 << 20;

/// Saves finished work. All workers can append at the same time.
#[derive(Debug)]
pub(crate) struct ResumeFile(Option<Mutex<File>>);

impl ResumeFile {
    /// Opens or creates the file of the campaign called `name`, and returns the work that it holds.
    /// Without a path, nothing is saved.
    pub(crate) fn open<L: DeserializeOwned>(
        path: Option<&Path>,
        name: impl FnOnce() -> String,
    ) -> Result<(ResumeFile, Vec<L>), String> {
        let Some(path) = path else {
            return Ok((ResumeFile(None), Vec::new()));
        };
        let (file, lines) = open_lines(path, &name())?;
        let parsed = lines.iter().flat_map(|line| serde_json::from_str(line));
        Ok((ResumeFile(Some(Mutex::new(file))), parsed.collect()))
    }

    /// Appends one line.
    pub(crate) fn append(&self, line: &impl Serialize) -> Result<(), String> {
        let Some(file) = &self.0 else {
            return Ok(());
        };
        let line = serde_json::to_string(line).map_err(cannot_save)? + "\n";
        let mut file = file.lock().unwrap_or_else(PoisonError::into_inner);
        file.write_all(line.as_bytes()).map_err(cannot_save)
    }
}

/// The message for a resume file that cannot be written.
pub(crate) fn cannot_save(why: impl std::fmt::Display) -> String {
    format!("cannot save progress: {why}")
}

/// Opens or creates the file of the campaign called `name`. Returns it, ready for appending, and the lines
/// after the first.
pub(crate) fn open_lines(path: &Path, name: &str) -> Result<(File, Vec<String>), String> {
    let failed = |why: &dyn std::fmt::Display| format!("{}: {why}", path.display());
    let opened = OpenOptions::new()
        .read(true)
        .append(true)
        .create(true)
        .open(path);
    let mut file = opened.map_err(|why| failed(&why))?;
    if !file.metadata().map_err(|why| failed(&why))?.is_file() {
        return Err(failed(&"this is not a regular file"));
    }
    let (mut input, mut lines) = (BufReader::new(&file), Vec::new());
    let mut is_cut = false;
    while let Some(line) = read_line(&mut input).map_err(|why| failed(&why))? {
        is_cut = !line.ends_with('\n');
        let line = line.trim_end_matches(['\r', '\n']);
        if lines.is_empty() && line != name {
            let why =
                "it belongs to another campaign or another version; use another file, or remove it";
            return Err(failed(&why));
        }
        lines.push(line.to_owned());
    }
    if lines.is_empty() {
        writeln!(file, "{name}").map_err(|why| failed(&why))?;
    } else if is_cut {
        writeln!(file).map_err(|why| failed(&why))?;
    }
    Ok((file, lines.into_iter().skip(1).collect()))
}

/// The next line with its ending; `None` at the end of the file.
fn read_line(input: &mut impl BufRead) -> io::Result<Option<String>> {
    let mut line = Vec::new();
    let length = input
        .take(MAX_LINE_BYTES + 1)
        .read_until(b'\n', &mut line)?;
    if length as u64 > MAX_LINE_BYTES {
        let why = format!(
            "too large; a line of a resume file has at most {MAX_LINE_BYTES} bytes (64 MiB)"
        );
        return Err(io::Error::other(why));
    }
    let line = String::from_utf8(line).map_err(|_| io::Error::other("this is not UTF-8 text"))?;
    Ok((length > 0).then_some(line))
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    #[test]
    fn a_file_goes_on_where_it_was_and_only_for_its_campaign() {
        let path = std::env::temp_dir().join(format!("pasc-kept-{}", std::process::id()));
        let (mut file, lines) = open_lines(&path, "one").unwrap();
        assert!(lines.is_empty());
        write!(file, "1\n2").unwrap();
        let (mut file, lines) = open_lines(&path, "one").unwrap();
        assert_eq!(lines, ["1", "2"]);
        writeln!(file, "3").unwrap();
        assert_eq!(open_lines(&path, "one").unwrap().1, ["1", "2", "3"]);
        let other = open_lines(&path, "two").unwrap_err();
        assert!(other.contains("to another campaign"), "{other}");
        file.set_len(2 * MAX_LINE_BYTES).unwrap();
        let large = open_lines(&path, "one").unwrap_err();
        assert!(large.contains("at most 67108864 bytes"), "{large}");
        std::fs::remove_file(&path).unwrap();
        if cfg!(unix) {
            let endless = open_lines(Path::new("/dev/zero"), "one").unwrap_err();
            assert!(endless.contains("not a regular file"), "{endless}");
        }
    }
}
