//! The file of a campaign that can be interrupted: a first line that names the campaign, and a line for
//! each piece of work that is done.
//!
//! In: a path and the name. Out: the file, to be appended to, and the lines that it has. A line that was
//! cut by an interruption ends there, and what is appended begins a line of its own.

use std::fs::{File, OpenOptions};
use std::io::{self, BufRead, BufReader, Read, Write};
use std::path::Path;

/// The longest line. The file has no limit, because it grows with the campaign that writes it.
const MAX_LINE_BYTES: u64 = 64 << 20;

/// Opens the file of the campaign of this name, which is made if there is none. The error is a sentence.
pub fn open(path: &Path, name: &str) -> Result<(File, Vec<String>), String> {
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
        let (mut file, lines) = open(&path, "one").unwrap();
        assert!(lines.is_empty());
        write!(file, "1\n2").unwrap();
        let (mut file, lines) = open(&path, "one").unwrap();
        assert_eq!(lines, ["1", "2"]);
        writeln!(file, "3").unwrap();
        assert_eq!(open(&path, "one").unwrap().1, ["1", "2", "3"]);
        let other = open(&path, "two").unwrap_err();
        assert!(other.contains("to another campaign"), "{other}");
        file.set_len(2 * MAX_LINE_BYTES).unwrap();
        let large = open(&path, "one").unwrap_err();
        assert!(large.contains("at most 67108864 bytes"), "{large}");
        std::fs::remove_file(&path).unwrap();
        if cfg!(unix) {
            let endless = open(Path::new("/dev/zero"), "one").unwrap_err();
            assert!(endless.contains("not a regular file"), "{endless}");
        }
    }
}
