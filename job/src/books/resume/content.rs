//! Reads an input before the run does, to find out whether the state has it already.

use crate::books::history::copies::version_of;
use crate::books::identity::places::{is_pipe, name_of};
use crate::books::identity::versions::{KeptFile, Version};
use crate::books::state::format::CountedFile;
use crate::read::feed::Reading;
use crate::read::intake::way_in;
use crate::read::intake::{self, Opener};
use crate::read::{Files, Parser, Step, as_seen, unpack};
use pasc_console::exit::{Failed, twice_with_files};
use pasc_traces::bounded::Bounded;
use pasc_traces::{Whose, json, shown};
use sha2::{Digest, Sha256};
use std::cell::OnceCell;
use std::io::{self, BufRead, Read};
use std::path::{Path, PathBuf};
use std::sync::Arc;

const MAX_PIPE_BYTES: usize = 1 << 30;
const MAX_HEADER_BYTES: u64 = 1 << 20;
const PIECE_BYTES: u64 = 1 << 16;
const BYTE_ORDER_MARK: &[u8] = b"\xef\xbb\xbf";

/// A file of an input, or a copy of one in the history.
pub(crate) struct Found {
    /// The index of that input.
    pub(crate) source: usize,
    pub(crate) path: PathBuf,
    pub(crate) kept: KeptFile,
    pub(crate) place: Option<PathBuf>,
    pub(super) is_copy: bool,
    pub(crate) open: Opener,
    text_digest: OnceCell<String>,
}

/// Where a file has the records of an earlier one.
#[derive(Clone, Copy)]
pub(super) enum Part {
    Whole,
    Start,
    End,
}

impl Found {
    pub(crate) fn all(reading: &Reading) -> Result<Vec<Found>, Failed> {
        let mut all = Vec::new();
        for (index, source) in reading.sources.iter().enumerate() {
            let open = reading.opener(index, Arc::new(intake::open));
            for path in &source.files {
                let version = open(path)
                    .and_then(|file| unpack(file))
                    .and_then(version_of);
                let file = name_of(&reading.folder, path);
                let seen_as = as_seen(&reading.folder, path).display().to_string();
                all.push(Found {
                    source: index,
                    path: path.clone(),
                    place: reading.locator.place(&file),
                    kept: KeptFile {
                        seen_as: (seen_as != file).then_some(seen_as),
                        ..KeptFile::new(
                            file,
                            version.map_err(|error| Failed::read(shown(path, "stdin"), &error))?,
                        )
                    },
                    is_copy: false,
                    open: open.clone(),
                    text_digest: OnceCell::new(),
                });
            }
        }
        Ok(all)
    }

    pub(super) fn of_copy(reading: &Reading, source: usize, kept: &KeptFile) -> Found {
        Found {
            source,
            path: kept.path().to_owned(),
            place: reading.locator.place(&kept.file),
            kept: kept.clone(),
            is_copy: true,
            open: reading.opener_of_copy(&kept.version.sha256),
            text_digest: OnceCell::new(),
        }
    }

    pub(super) fn sha256(&self) -> &String {
        &self.kept.version.sha256
    }

    pub(super) fn unreadable(&self, error: &io::Error) -> Failed {
        Failed::read(shown(&self.path, "stdin"), error)
    }

    /// Looks for an earlier file whose records are unknown, saved in another way or with more lines.
    pub(super) fn part_of(
        &self,
        earlier: &CountedFile,
        may_have_grown: bool,
    ) -> Result<Option<Part>, Failed> {
        let find = || {
            if !earlier.text_sha256.is_empty() && self.text_digest.get().is_none() {
                _ = self.text_digest.set(text_digest(&self.open, &self.path)?);
            }
            match self.text_digest.get() == Some(&earlier.text_sha256) {
                true => Ok(Some(Part::Whole)),
                false if may_have_grown => {
                    extends(&self.kept.version, earlier, &self.open, &self.path)
                }
                false => Ok(None),
            }
        };
        find().map_err(|error| self.unreadable(&error))
    }
}

/// The digest without a byte order mark, carriage returns, quotes and the end of the last line.
fn text_digest(open: &Opener, path: &Path) -> io::Result<String> {
    let mut input = unpack(open(path)?)?;
    let mut hasher = Sha256::new();
    let mut text = Vec::new();
    input
        .by_ref()
        .take(BYTE_ORDER_MARK.len() as u64)
        .read_to_end(&mut text)?;
    if text == BYTE_ORDER_MARK {
        text.clear();
    }
    loop {
        let count = input.by_ref().take(PIECE_BYTES).read_to_end(&mut text)?;
        text.retain(|byte| !b"\r\"".contains(byte));
        // This may be the end of the last line.
        let line_end = text.pop_if(|byte| *byte == b'\n');
        hasher.update(&text);
        if count == 0 {
            return Ok(json::hex(&hasher.finalize()));
        }
        text.clear();
        text.extend(line_end);
    }
}

/// Whether a file is an earlier one with more records: at its end, or below its first line if the newest come first.
fn extends(
    version: &Version,
    earlier: &CountedFile,
    open: &Opener,
    path: &Path,
) -> io::Result<Option<Part>> {
    let Some(added @ 1..) = version.bytes.checked_sub(earlier.bytes) else {
        return Ok(None);
    };
    if version_of(unpack(open(path)?)?.take(earlier.bytes))?.sha256 == earlier.sha256 {
        return Ok(Some(Part::Start));
    }
    let mut input = unpack(open(path)?)?;
    let mut header = Vec::new();
    input
        .by_ref()
        .take(MAX_HEADER_BYTES)
        .read_until(b'\n', &mut header)?;
    io::copy(&mut input.by_ref().take(added), &mut io::sink())?;
    let rest = version_of(header.as_slice().chain(input))?;
    Ok((rest.sha256 == earlier.sha256).then_some(Part::End))
}

/// A file that cannot be read counts as one with records, so that the run reports the problem.
pub(super) fn has_records(reading: &Reading, file: &Found, whose: Whose) -> bool {
    let files = Files {
        open: file.open.clone(),
        ..Files::new(
            [file.path.clone()],
            reading.sources[file.source].options.clone(),
        )
    };
    let Ok(mut parser) = Parser::open(files, vec![whose]) else {
        return true;
    };
    loop {
        match parser.step() {
            Ok(Step::Skipped) => {}
            Ok(Step::End) => return false,
            Ok(Step::Record(..)) | Err(_) => return true,
        }
    }
}

/// A pipe can be read only once, so each side keeps its own copy in memory.
pub(crate) fn keep_pipes(readings: [&mut Reading; 2]) -> Result<(), Failed> {
    let pipes = twice_with_files("an input", |side| {
        let pipes = readings[side].files().filter(|path| is_pipe(path));
        Ok::<_, Failed>(Vec::from_iter(pipes.cloned()))
    })?;
    let open = way_in();
    for paths in pipes[0].iter().zip(&pipes[1]).map(<[_; 2]>::from) {
        twice_with_files("an input", |side| {
            let path = paths[side];
            let read = || {
                Bounded::stream(open[side](path)?)
                    .read(MAX_PIPE_BYTES, "a pipe into a job with a state")
            };
            let bytes = read().map_err(|error| Failed::read(shown(path, "stdin"), &error))?;
            readings[side].pipes.insert(path.clone(), bytes.into());
            Ok::<_, Failed>(())
        })?;
    }
    Ok(())
}
