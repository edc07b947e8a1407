//! The standard output.
//!
//! A reader that closes it early (`| head`) ends the command quietly; any other failed write ends it with code 5.

use crate::exit::Failed;
use crate::outlet::{BUFFER_BYTES, Outlet};
use crate::streams::stdout_is_closed;
use pasc_host::sides::on_second_core;
use pasc_traces::FAILURE_LINE;
use std::io::{self, ErrorKind};
use std::sync::atomic::{AtomicBool, Ordering};

/// Whether another run could take what is on stdout for a whole input.
static HAS_RECORDS: AtomicBool = AtomicBool::new(false);

const CLOSED: u64 = u64::from_le_bytes(*b"no pipe!");

/// The standard output.
pub struct Standard {
    out: Outlet,
    /// [`CLOSED`] if the reader has gone. That ends a command without an error, so it must not take just one bit.
    closed: u64,
    /// The bytes of each side that were dropped. Later ones would follow a gap.
    dropped: [usize; 2],
}

impl Standard {
    /// Locks stdout while it flushes.
    #[allow(clippy::new_without_default, reason = "it takes a lock")]
    pub fn new() -> Standard {
        Standard {
            out: Outlet::new(Some(io::stdout())),
            closed: 0,
            dropped: [0; 2],
        }
    }

    /// Locking creates the standard library's buffer, and a flipped bit in its length would print garbage. This does without it.
    pub fn unlocked() -> Standard {
        Standard {
            out: Outlet::new(None),
            closed: 0,
            dropped: [0; 2],
        }
    }

    /// Whether the reader has gone, so that further results are of no use.
    pub fn is_closed(&self) -> bool {
        self.closed == CLOSED
    }

    /// Writes through a buffer.
    pub fn write(&mut self, bytes: &[u8]) -> Result<(), Failed> {
        for piece in bytes.chunks(BUFFER_BYTES) {
            (0..2).for_each(|side| self.out.buffer(side).extend_from_slice(piece));
            self.flush_if_full()?;
        }
        Ok(())
    }

    /// Empties one side's copy of a result. It is written only once the other side has given the same bytes.
    pub fn take_one(&mut self, side: usize, bytes: &mut Vec<u8>) {
        self.out.buffer(side).append(bytes);
    }

    /// For a command that has only the first side.
    pub fn mirror(&mut self) {
        let known = self.out.buffer(1).len();
        let new = self.out.buffer(0).get(known..).unwrap_or_default().to_vec();
        self.out.buffer(1).extend(new);
    }

    /// Whether all that this side has given has left.
    pub fn has_written_all(&mut self, side: usize) -> bool {
        self.out.buffer(side).is_empty() && self.dropped[side] == 0
    }

    /// Whether neither side is ahead.
    pub fn is_even(&mut self) -> bool {
        self.out.buffer(0).len() == self.out.buffer(1).len()
    }

    /// Takes two copies of a result that were made independently. They are written only if they are the same.
    #[inline]
    pub fn write_both(&mut self, [first, second]: [&[u8]; 2]) -> Result<(), Failed> {
        self.out.buffer(0).extend_from_slice(first);
        on_second_core(|| self.out.buffer(1).extend_from_slice(second));
        self.flush_if_full()
    }

    /// Drops the results that have not left yet, and all later ones.
    pub fn discard(&mut self) {
        for (side, dropped) in self.dropped.iter_mut().enumerate() {
            *dropped = dropped.saturating_add(self.out.buffer(side).len());
        }
        self.out.discard();
    }

    pub fn flush_if_full(&mut self) -> Result<(), Failed> {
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
        if self.dropped != [0; 2] {
            self.discard();
        }
        let flushed = self.out.flush();
        self.check(flushed)
    }

    fn check(&mut self, result: io::Result<()>) -> Result<(), Failed> {
        match result {
            Err(error) if error.kind() == ErrorKind::BrokenPipe => {
                self.closed = CLOSED;
                self.out.discard();
                Ok(())
            }
            result => result.map_err(|error| Failed::write("stdout", &error)),
        }
    }
}

impl Drop for Standard {
    fn drop(&mut self) {
        // A command that has not flushed is failing already.
        let _ = self.flush();
    }
}

/// Writes a whole result to stdout.
pub fn print(result: impl AsRef<[u8]>) -> Result<(), Failed> {
    let mut out = Standard::new();
    out.write(result.as_ref())?;
    out.flush()
}

/// From now on, a failure of the command ends stdout with [`FAILURE_LINE`].
pub fn begin_records() {
    HAS_RECORDS.store(!crate::outlet::is_terminal(), Ordering::Relaxed);
}

/// Call this when the command ends without success. After a signal, it does not wait long for a reader, and is safe in a handler.
pub(crate) fn mark_failure(is_after_signal: bool) {
    if HAS_RECORDS.swap(false, Ordering::Relaxed) {
        crate::outlet::write_last(FAILURE_LINE.as_bytes(), is_after_signal);
    }
}
