//! Where results go: the standard output, or a file that is complete or not there.
//!
//! A reader that closes the standard output early (`| head`) ends the command quietly; any other
//! failed write ends it with code 5. Nothing counts as written before `finish` has returned.

use crate::exit::Failed;
use crate::links;
use crate::outlet::{BUFFER_BYTES, Outlet};
use crate::streams::stdout_is_closed;
use crate::sum::Sum;
use crate::unfinished::Unfinished;
use pasc_host::guard::Damaged;
use pasc_host::sides::on_second_core;
use pasc_traces::{Output, inputs};
use std::fs::{File, Metadata};
use std::io::{self, ErrorKind, Seek, Write};
#[cfg(unix)]
use std::os::unix::fs::{MetadataExt, OpenOptionsExt, fchown};
use std::path::{Path, PathBuf};

/// The standard output.
pub struct Standard {
    out: Outlet,
    /// Two copies, because a closed stdout ends a command without an error.
    closed: [bool; 2],
}

impl Standard {
    /// Locks stdout while it flushes.
    #[allow(clippy::new_without_default, reason = "it takes a lock")]
    pub fn new() -> Standard {
        Standard {
            out: Outlet::new(Some(io::stdout())),
            closed: [false; 2],
        }
    }

    /// Locking creates the standard library's buffer, and a flipped bit in its length would print garbage. This does without it.
    pub fn unlocked() -> Standard {
        Standard {
            out: Outlet::new(None),
            closed: [false; 2],
        }
    }

    /// Whether the reader has gone, so that further results are of no use.
    pub fn is_closed(&self) -> bool {
        self.closed == [true; 2]
    }

    /// Writes through a buffer.
    pub fn write(&mut self, bytes: &[u8]) -> Result<(), Failed> {
        for piece in bytes.chunks(BUFFER_BYTES) {
            (0..2).for_each(|side| self.out.buffer(side).extend_from_slice(piece));
            self.flush_if_full()?;
        }
        Ok(())
    }

    /// Empties two copies of a result that were made independently. They are written only if they are the same.
    pub fn take_both(&mut self, [first, second]: [&mut Vec<u8>; 2]) -> Result<(), Failed> {
        self.write_both([first, second])?;
        first.clear();
        second.clear();
        Ok(())
    }

    /// Like [`Standard::take_both`], but leaves the copies as they are.
    #[inline]
    pub fn write_both(&mut self, [first, second]: [&[u8]; 2]) -> Result<(), Failed> {
        self.out.buffer(0).extend_from_slice(first);
        on_second_core(|| self.out.buffer(1).extend_from_slice(second));
        self.flush_if_full()
    }

    /// Drops the results that have not left yet.
    pub fn discard(&mut self) {
        self.out.discard();
    }

    fn flush_if_full(&mut self) -> Result<(), Failed> {
        match self.out.buffer(0).len() {
            1.. if stdout_is_closed() => Err(Failed::io(
                "stdout is closed; send it to a file, or to /dev/null if you do not need it",
            )),
            BUFFER_BYTES.. => self.flush(),
            _ => Ok(()),
        }
    }

    /// Hands everything over to the reader.
    pub fn flush(&mut self) -> Result<(), Failed> {
        let flushed = self.out.flush();
        self.check(flushed)
    }

    fn check(&mut self, result: io::Result<()>) -> Result<(), Failed> {
        match result {
            Err(error) if error.kind() == ErrorKind::BrokenPipe => {
                self.closed = [true; 2];
                self.out.discard();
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

/// Refuses an output that the command has read, or is going to read.
pub fn protect_inputs(output: &Path) -> Result<(), Failed> {
    match output.as_os_str() != "-" && inputs::contains(output) {
        true => Err(Failed::usage(format!(
            "{} is an input of this command, and would be overwritten; choose another output",
            output.display()
        ))),
        false => Ok(()),
    }
}

/// Whether a path such as `/dev/stdout` stands for a file that the shell has opened.
pub fn names_descriptor(path: &Path) -> bool {
    links::descriptor(path).is_some()
}

/// Creates a file with the permissions of the one that it will replace, and with its owner if that is allowed.
fn create_like(path: &Path, replaced: Option<&Metadata>) -> io::Result<File> {
    let mut options = File::options();
    options.read(true).write(true).create(true).truncate(true);
    let Some(replaced) = replaced else {
        return options.open(path);
    };
    #[cfg(unix)]
    options.mode(0o600);
    let file = options.open(path)?;
    #[cfg(unix)]
    let _ = fchown(&file, Some(replaced.uid()), Some(replaced.gid()))
        .or_else(|_| fchown(&file, None, Some(replaced.gid())));
    // Some file systems have no permissions, and refuse this.
    let _ = file.set_permissions(replaced.permissions());
    Ok(file)
}

/// A regular file under its temporary name. It gets its real name only if it holds what was written to it.
struct Replacement {
    unfinished: Unfinished,
    /// A second descriptor, because the permissions may not allow opening the file for reading later.
    reader: File,
    expected: Sum,
}

impl Replacement {
    fn create(path: &Path, replaced: Option<&Metadata>) -> io::Result<(File, Option<Replacement>)> {
        let (file, unfinished) = Unfinished::create(path, |path| create_like(path, replaced))?;
        let replacement = Replacement {
            unfinished,
            reader: file.try_clone()?,
            expected: Sum::default(),
        };
        Ok((file, Some(replacement)))
    }

    fn finish(mut self) -> io::Result<()> {
        let mut found = Sum::default();
        self.reader.rewind()?;
        on_second_core(|| io::copy(&mut self.reader, &mut found))?;
        if found.value() != self.expected.value() {
            return Err(Damaged("a result").into());
        }
        self.unfinished.finish()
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
        /// `None` for devices, pipes and descriptors.
        replacement: Option<Replacement>,
    },
}

impl Target {
    /// Opens a target. A regular file keeps its old content until `finish`; devices, pipes and descriptors are
    /// written to at once.
    pub fn create(path: &Path) -> Result<Target, Failed> {
        if path.as_os_str() == "-" {
            return Ok(Target(Destination::Standard(Standard::new())));
        }
        protect_inputs(path)?;
        Target::replace(path)
    }

    /// Like [`Target::create`], for a file that the command has read and is meant to update.
    pub fn replace(path: &Path) -> Result<Target, Failed> {
        inputs::release(path);
        let replaced = path.metadata().ok();
        let in_place = |file| (file, None);
        let created = match (links::descriptor(path), &replaced) {
            (Some(name), _) => links::open_descriptor(&name).map(in_place),
            (None, Some(found)) if !found.is_file() => File::create(path).map(in_place),
            (None, _) => Replacement::create(path, replaced.as_ref()),
        };
        let (file, replacement) = created.map_err(|error| Failed::write(path.display(), &error))?;
        Ok(Target(Destination::File {
            out: Output::new(file),
            name: path.to_owned(),
            replacement,
        }))
    }

    /// Writes through a buffer.
    pub fn write(&mut self, bytes: &[u8]) -> Result<(), Failed> {
        match &mut self.0 {
            Destination::Standard(standard) => standard.write(bytes),
            Destination::File { .. } => self.write_both([bytes, bytes]),
        }
    }

    /// Writes the first of two copies that were made independently. A regular file is complete only if it then holds the second.
    pub fn write_both(&mut self, [first, second]: [&[u8]; 2]) -> Result<(), Failed> {
        match &mut self.0 {
            Destination::Standard(standard) => standard.write_both([first, second]),
            Destination::File {
                out,
                name,
                replacement,
            } => {
                match replacement {
                    Some(replacement) => on_second_core(|| replacement.expected.add(second)),
                    None if first != second => return Err(Damaged("a result").into()),
                    None => {}
                }
                out.write_all(first)
                    .map_err(|error| Failed::write(name.display(), &error))
            }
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
                replacement,
            } => {
                // The command may have read the file since it opened this target.
                protect_inputs(&name)?;
                let done = out.flush();
                let done = done.and_then(|()| replacement.map_or(Ok(()), Replacement::finish));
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

/// Like [`whole_file`], for a file that the command has read and is meant to update.
pub fn replace_file(path: &Path, bytes: &[u8]) -> Result<(), Failed> {
    let mut target = Target::replace(path)?;
    target.write(bytes)?;
    target.finish()
}
