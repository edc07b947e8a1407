//! Where results go: the standard output, or a file that is complete or not there.
//!
//! A reader that closes the standard output early (`| head`) ends the command quietly; any other
//! failed write ends it with code 5. Nothing counts as written before `finish` has returned.

use crate::exit::{Code, Failed};
use crate::streams::stdout_is_closed;
use crate::unfinished::Unfinished;
use pasc_traces::Output;
use std::fs::File;
use std::io::{self, ErrorKind, StdoutLock, Write};
use std::path::{Path, PathBuf};

/// The standard output.
pub struct Standard {
    out: Output<StdoutLock<'static>>,
    closed: bool,
}

impl Standard {
    /// Locks stdout.
    #[allow(clippy::new_without_default, reason = "it takes a lock")]
    pub fn new() -> Standard {
        let out = Output::new(io::stdout().lock());
        Standard { out, closed: false }
    }

    /// Whether the reader has gone, so that further results are of no use.
    pub fn is_closed(&self) -> bool {
        self.closed
    }

    /// Writes through a buffer.
    pub fn write(&mut self, bytes: &[u8]) -> Result<(), Failed> {
        if self.closed || bytes.is_empty() {
            return Ok(());
        }
        if stdout_is_closed() {
            let text = "stdout is closed; send it to a file, or to /dev/null if you do not need it";
            return Err(Failed::new(Code::Io, text));
        }
        let written = self.out.write_all(bytes);
        self.check(written)
    }

    /// Hands everything over to the reader.
    pub fn flush(&mut self) -> Result<(), Failed> {
        if self.closed {
            return Ok(());
        }
        let flushed = self.out.flush();
        self.check(flushed)
    }

    fn check(&mut self, result: io::Result<()>) -> Result<(), Failed> {
        match result {
            Err(error) if error.kind() == ErrorKind::BrokenPipe => {
                self.closed = true;
                Ok(())
            }
            result => result.map_err(|error| Failed::write("stdout", &error)),
        }
    }
}

/// Refuses an output that would overwrite the program.
pub fn protect_program(program: &Path, output: &Path) -> Result<(), Failed> {
    match (program.canonicalize(), output.canonicalize()) {
        (Ok(program), Ok(same)) if program == same => {
            let name = output.display();
            Err(Failed::usage(format!(
                "{name} is the program itself, and would be overwritten; choose another output"
            )))
        }
        _ => Ok(()),
    }
}

/// A file to be written, or stdout for `-`.
pub struct Target(Destination);

enum Destination {
    Standard(Standard),
    File {
        out: Output<File>,
        /// The file as messages name it.
        name: PathBuf,
        /// The file under its temporary name; `None` for devices and pipes.
        unfinished: Option<Unfinished>,
    },
}

impl Target {
    /// Opens a target. A regular file keeps its old content until `finish`; devices and pipes are
    /// written to at once.
    pub fn create(path: &Path) -> Result<Target, Failed> {
        if path.as_os_str() == "-" {
            return Ok(Target(Destination::Standard(Standard::new())));
        }
        let is_special = path.metadata().is_ok_and(|found| !found.is_file());
        let created = match is_special {
            true => File::create(path).map(|file| (file, None)),
            false => Unfinished::create(path, |path| File::create(path))
                .map(|(file, unfinished)| (file, Some(unfinished))),
        };
        let (file, unfinished) = created.map_err(|error| Failed::write(path.display(), &error))?;
        Ok(Target(Destination::File {
            out: Output::new(file),
            name: path.to_owned(),
            unfinished,
        }))
    }

    /// Writes through a buffer.
    pub fn write(&mut self, bytes: &[u8]) -> Result<(), Failed> {
        match &mut self.0 {
            Destination::Standard(standard) => standard.write(bytes),
            Destination::File { out, name, .. } => out
                .write_all(bytes)
                .map_err(|error| Failed::write(name.display(), &error)),
        }
    }

    /// Whether the reader has gone.
    pub fn is_closed(&self) -> bool {
        matches!(&self.0, Destination::Standard(standard) if standard.is_closed())
    }

    /// Completes the file.
    pub fn finish(self) -> Result<(), Failed> {
        match self.0 {
            Destination::Standard(mut standard) => standard.flush(),
            Destination::File {
                mut out,
                name,
                unfinished,
            } => {
                let done = out.flush();
                let done = done.and_then(|()| unfinished.map_or(Ok(()), Unfinished::finish));
                done.map_err(|error| Failed::write(name.display(), &error))
            }
        }
    }
}

/// Writes a whole result to stdout.
pub fn print(result: impl AsRef<[u8]>) -> Result<(), Failed> {
    whole_file(Path::new("-"), result.as_ref())
}

/// Writes a file completely or not at all; `-` is stdout.
pub fn whole_file(path: &Path, bytes: &[u8]) -> Result<(), Failed> {
    let mut target = Target::create(path)?;
    target.write(bytes)?;
    target.finish()
}
