//! Reads an input before the run does, to find out whether the state has it already.

use crate::feed::{Reading, Source, way_in};
use crate::read::intake::Opener;
use crate::read::{Files, Parser, Step, unpack};
use crate::state::format::CountedFile;
use pasc_console::exit::{Failed, twice_with_files};
use pasc_traces::bounded::Bounded;
use pasc_traces::{Whose, json, shown};
use sha2::{Digest, Sha256};
use std::io::{self, BufRead, Read};
use std::path::Path;

const MAX_PIPE_BYTES: usize = 1 << 30;
const MAX_HEADER_BYTES: u64 = 1 << 20;
const PIECE_BYTES: u64 = 1 << 16;
const BYTE_ORDER_MARK: &[u8] = b"\xef\xbb\xbf";

/// The bytes of a file after unpacking.
#[derive(Clone, PartialEq)]
pub(super) struct Content {
    pub(super) bytes: u64,
    pub(super) sha256: String,
}

impl Content {
    fn of(mut input: impl BufRead) -> io::Result<Content> {
        let mut hasher = Sha256::new();
        let mut bytes = 0;
        while let piece @ [_, ..] = input.fill_buf()? {
            let length = piece.len();
            hasher.update(piece);
            bytes += length as u64;
            input.consume(length);
        }
        let sha256 = json::hex(&hasher.finalize());
        Ok(Content { bytes, sha256 })
    }

    pub(super) fn read(open: &Opener, path: &Path) -> io::Result<Content> {
        Content::of(unpack(open(path)?)?)
    }

    /// The digest without a byte order mark, carriage returns, quotes and the end of the last line.
    pub(super) fn text_digest(open: &Opener, path: &Path) -> io::Result<String> {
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

    /// Whether this is an earlier file with more records: at its end, or below its first line if the newest come first.
    pub(super) fn extends(
        &self,
        earlier: &CountedFile,
        open: &Opener,
        path: &Path,
    ) -> io::Result<bool> {
        let Some(added @ 1..) = self.bytes.checked_sub(earlier.bytes) else {
            return Ok(false);
        };
        if Content::of(unpack(open(path)?)?.take(earlier.bytes))?.sha256 == earlier.sha256 {
            return Ok(true);
        }
        let mut input = unpack(open(path)?)?;
        let mut header = Vec::new();
        input
            .by_ref()
            .take(MAX_HEADER_BYTES)
            .read_until(b'\n', &mut header)?;
        io::copy(&mut input.by_ref().take(added), &mut io::sink())?;
        Ok(Content::of(header.as_slice().chain(input))?.sha256 == earlier.sha256)
    }
}

/// A file that cannot be read counts as one with records, so that the run reports the problem.
pub(super) fn has_records(open: &Opener, path: &Path, source: &Source, whose: Whose) -> bool {
    let files = Files {
        open: open.clone(),
        ..Files::new([path.to_owned()], source.options.clone())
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

pub(super) fn is_pipe(path: &Path) -> bool {
    path.as_os_str() == "-" || path.metadata().is_ok_and(|found| !found.is_file())
}

/// A pipe can be read only once, so each side keeps its own copy in memory.
pub(super) fn keep_pipes(readings: [&mut Reading; 2]) -> Result<(), Failed> {
    let pipes = twice_with_files("an input", |side| {
        let pipes = readings[side].files().filter(|path| is_pipe(path));
        Ok::<_, Failed>(Vec::from_iter(pipes.cloned()))
    })?;
    let open = way_in();
    for paths in pipes[0].iter().zip(&pipes[1]).map(<[_; 2]>::from) {
        twice_with_files("an input", |side| {
            let path = paths[side];
            let read = || {
                Bounded::stream(open(path)?).read(MAX_PIPE_BYTES, "a pipe into a job with a state")
            };
            let bytes = read().map_err(|error| Failed::read(shown(path, "stdin"), &error))?;
            readings[side].pipes.insert(path.clone(), bytes.into());
            Ok::<_, Failed>(())
        })?;
    }
    Ok(())
}
