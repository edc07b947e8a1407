//! The files of a run, as the system gives them. Finished outputs leave before every call that can block, whichever stage above makes it.

use super::printer::Shared;
use pasc_console::interrupt;
use std::fs::File;
use std::io::{self, Read};
use std::path::Path;

struct Prompt {
    file: File,
    can_block: bool,
    out: Shared,
}

/// Opens a file, or stdin for `-`.
pub(super) fn open(path: &Path, out: &Shared) -> io::Result<Box<dyn Read>> {
    // Opening a named pipe blocks too.
    flush(out)?;
    let file = if path.as_os_str() == "-" {
        interrupt::stdin()?
    } else {
        pasc_traces::inputs::note(path);
        File::open(path)?
    };
    let can_block = !file.metadata()?.is_file();
    Ok(Box::new(Prompt {
        file,
        can_block,
        out: out.clone(),
    }))
}

/// The error only stops the reader. The run then flushes again, and reports the real cause.
fn flush(out: &Shared) -> io::Result<()> {
    let mut out = out.borrow_mut();
    if out.flush().is_err() || out.is_closed() {
        return Err(io::Error::other("the outputs cannot be written"));
    }
    Ok(())
}

impl Read for Prompt {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        if self.can_block {
            flush(&self.out)?;
            interrupt::wait_for(&self.file);
        }
        // Ctrl-C also ends the program that feeds the pipe, and its half-written line must not count as a record.
        if interrupt::is_requested() {
            return Err(io::Error::other("interrupted"));
        }
        self.file.read(buffer)
    }
}
