//! The output that a user has named: a file that is complete or as before, a device, or stdout for `-`.

use crate::draft::{self, Draft, real_disk};
use crate::exit::Failed;
use crate::links;
use crate::outlet::BUFFER_BYTES;
use crate::output::Standard;
use crate::sum::Sum;
use crate::unfinished::Watched;
use pasc_host::guard::Damaged;
use pasc_host::sides::on_second_core;
use pasc_traces::{Output, inputs};
use std::fs::File;
use std::io::Write;
use std::path::{Path, PathBuf};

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

pub struct Target {
    destination: Destination,
    /// The file as messages name it.
    name: PathBuf,
}

enum Destination {
    Standard(Standard),
    /// Also a pipe or a descriptor.
    Device(Output<File>),
    File(Box<Replacement>),
}

struct Replacement {
    /// It goes first, while the draft's name is still this run's.
    _watched: Watched,
    draft: Draft,
    buffer: Vec<u8>,
    expected: Sum,
}

impl Replacement {
    fn flush(&mut self) -> std::io::Result<()> {
        self.draft.write_all(self.buffer.drain(..).as_slice())
    }
}

impl Target {
    /// A regular file keeps its old content until `finish`; devices, pipes and descriptors are written to at once.
    pub fn create(path: &Path) -> Result<Target, Failed> {
        protect_inputs(path)?;
        Target::replace(path)
    }

    /// Like [`Target::create`], for a file that the command has read and is meant to update.
    pub fn replace(path: &Path) -> Result<Target, Failed> {
        inputs::release(path);
        let device = |opened: std::io::Result<File>| match opened {
            Ok(file) => Ok(Destination::Device(Output::new(file))),
            Err(error) => Err(Failed::write(path.display(), &error)),
        };
        let destination = if path.as_os_str() == "-" {
            Destination::Standard(Standard::new())
        } else if let Some(name) = links::descriptor(path) {
            device(links::open_descriptor(&name))?
        } else if path.metadata().is_ok_and(|found| !found.is_file()) {
            device(File::create(path))?
        } else {
            let create = || Draft::create(&real_disk()?, [&draft::Destination::new(path); 2]);
            let (draft, watched) = Watched::create(create, Draft::hidden_path)?;
            Destination::File(Box::new(Replacement {
                _watched: watched,
                draft,
                buffer: Vec::new(),
                expected: Sum::default(),
            }))
        };
        Ok(Target {
            destination,
            name: path.to_owned(),
        })
    }

    /// Writes through a buffer.
    pub fn write(&mut self, bytes: &[u8]) -> Result<(), Failed> {
        match &mut self.destination {
            Destination::Standard(standard) => standard.write(bytes),
            _ => (bytes.chunks(BUFFER_BYTES)).try_for_each(|piece| self.write_both([piece; 2])),
        }
    }

    /// Writes the first of two copies that were made independently. A regular file is complete only if it then holds the second.
    pub fn write_both(&mut self, [first, second]: [&[u8]; 2]) -> Result<(), Failed> {
        let written = match &mut self.destination {
            Destination::Standard(standard) => return standard.write_both([first, second]),
            Destination::Device(_) if first != second => return Err(Damaged("a result").into()),
            Destination::Device(out) => out.write_all(first),
            Destination::File(file) => {
                on_second_core(|| file.expected.add(second));
                file.buffer.extend_from_slice(first);
                if file.buffer.len() < BUFFER_BYTES {
                    return Ok(());
                }
                file.flush()
            }
        };
        written.map_err(|error| Failed::write(self.name.display(), &error))
    }

    /// Whether the reader has gone.
    pub fn is_closed(&self) -> bool {
        matches!(&self.destination, Destination::Standard(standard) if standard.is_closed())
    }

    /// Completes the file.
    pub fn finish(self) -> Result<(), Failed> {
        // The command may have read the file since it opened this target.
        protect_inputs(&self.name)?;
        let failed = |error| Failed::write(self.name.display(), &error);
        match self.destination {
            Destination::Standard(mut standard) => standard.flush(),
            Destination::Device(mut out) => out.flush().map_err(failed),
            Destination::File(mut file) => {
                file.flush().map_err(failed)?;
                file.draft.seal(&file.expected)?;
                file.draft.install()
            }
        }
    }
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
