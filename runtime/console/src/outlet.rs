//! The way out: stdout behind two buffers, each with its own position. Bytes leave only while both buffers have them.
//!
//! The buffers are compared right before each system call. A pipe gets only what it can take at once, so that no bytes wait inside a
//! blocked call, where nothing could check them.

use crate::report::printable;
use pasc_host::guard::both;
use std::hint::black_box;
use std::io::{self, ErrorKind, IoSlice, Stdout, Write};
use system::Device;
pub(crate) use system::is_terminal;

pub(crate) const BUFFER_BYTES: usize = 1 << 16;

/// As a timeout of `poll`.
const FOR_EVER: i32 = -1;

pub(crate) struct Outlet {
    /// If it is there, a flush takes its lock and empties its buffer first.
    stdout: Option<Stdout>,
    buffers: [Buffer; 2],
    state: State,
}

/// After a write with an unknown outcome, another one could repeat bytes.
#[derive(Clone, Copy, PartialEq)]
enum State {
    Ready,
    /// The buffers do not yet know what the system has taken. Only a fault leaves this state behind.
    Writing,
    /// With the system's error number.
    Failed(i32),
}

struct Buffer {
    bytes: Vec<u8>,
    /// The bytes before this have left.
    start: usize,
    /// The next system call takes the bytes up to here.
    end: usize,
    is_terminal: bool,
}

impl Buffer {
    fn new() -> Buffer {
        Buffer {
            bytes: Vec::new(),
            start: 0,
            end: 0,
            is_terminal: is_terminal(),
        }
    }

    fn waiting(&self) -> &[u8] {
        self.bytes.get(self.start..).unwrap_or_default()
    }

    fn piece(&self) -> &[u8] {
        self.bytes.get(self.start..self.end).unwrap_or_default()
    }

    #[cold]
    fn escape_controls(&mut self) {
        let mut shown = Vec::new();
        for chunk in self.waiting().utf8_chunks() {
            shown.extend(printable(chunk.valid(), false).as_bytes());
            shown.extend(chunk.invalid());
        }
        (self.bytes, self.start) = (shown, 0);
    }

    /// A piece ends with a line if it can, so that a run that stops leaves whole lines.
    #[inline(never)]
    fn choose_piece(&mut self, max_bytes: usize) {
        self.end = match self.waiting().get(..max_bytes) {
            Some(piece) => {
                self.start
                    + piece
                        .iter()
                        .rposition(|byte| *byte == b'\n')
                        .map_or(max_bytes, |last| last + 1)
            }
            None => self.bytes.len(),
        };
    }

    #[inline(never)]
    fn finish_piece(&mut self) {
        self.start = self.end;
        if self.start == self.bytes.len() {
            self.bytes.clear();
            self.start = 0;
        }
    }
}

impl Outlet {
    pub(crate) fn new(stdout: Option<Stdout>) -> Outlet {
        Outlet {
            stdout,
            buffers: both(|_| Buffer::new()),
            state: State::Ready,
        }
    }

    pub(crate) fn buffer(&mut self, side: usize) -> &mut Vec<u8> {
        &mut self.buffers[side].bytes
    }

    pub(crate) fn discard(&mut self) {
        self.buffers = both(|_| Buffer::new());
        self.state = State::Ready;
    }

    /// Fails with [`ErrorKind::InvalidData`] if memory is damaged, and then never writes again.
    pub(crate) fn flush(&mut self) -> io::Result<()> {
        let mut lock = self.stdout.as_ref().map(Stdout::lock);
        lock.iter_mut().try_for_each(Write::flush)?;
        match self.state {
            State::Ready => self.compare()?,
            State::Writing => return Err(self.damaged()),
            State::Failed(number) => return Err(io::Error::from_raw_os_error(number)),
        }
        for buffer in self.buffers.iter_mut().filter(|buffer| buffer.is_terminal) {
            buffer.escape_controls();
        }
        let mut device = None;
        for side in 0..2 {
            while !black_box(&self.buffers[side]).bytes.is_empty() {
                match self.write_piece(device.get_or_insert_with(Device::new)) {
                    Err(error)
                        if matches!(
                            error.kind(),
                            ErrorKind::Interrupted | ErrorKind::WouldBlock
                        ) =>
                    {
                        self.state = State::Ready;
                        system::wait_up_to(FOR_EVER);
                    }
                    Err(error) => {
                        self.state = error.raw_os_error().map_or(State::Writing, State::Failed);
                        return Err(error);
                    }
                    Ok(()) => {}
                }
            }
        }
        Ok(())
    }

    #[inline(never)]
    fn write_piece(&mut self, device: &Device) -> io::Result<()> {
        let max_bytes = device.wait_for_room();
        let before = device.positions();
        self.buffers
            .iter_mut()
            .for_each(|buffer| buffer.choose_piece(max_bytes));
        if std::mem::replace(&mut self.state, State::Writing) != State::Ready {
            return Err(self.damaged());
        }
        // The system takes the address and the length from memory, where they can be checked before and after the call.
        let slices = [IoSlice::new(self.buffers[0].piece())];
        let is_right = || *black_box(&slices)[0] == *black_box(&self.buffers[1]).piece();
        if !is_right() {
            return Err(self.damaged());
        }
        let count = system::write(black_box(&slices))?;
        // Damage during the call cannot be taken back, but it must not end with exit code 0.
        if !is_right() {
            return Err(self.damaged());
        }
        if count == 0 || count != self.buffers[1].piece().len() {
            // A wrong count would repeat or skip bytes.
            if count == 0
                || count > self.buffers[1].piece().len()
                || !device.confirms_short_write(count, before)
            {
                return Err(self.damaged());
            }
            self.buffers
                .iter_mut()
                .for_each(|buffer| buffer.end = buffer.start + count);
        }
        self.buffers.iter_mut().for_each(Buffer::finish_piece);
        self.state = State::Ready;
        Ok(())
    }

    fn compare(&mut self) -> io::Result<()> {
        let [first, second] = black_box(&self.buffers);
        if first.start == second.start && first.waiting() == second.waiting() {
            Ok(())
        } else {
            Err(self.damaged())
        }
    }

    #[cold]
    fn damaged(&mut self) -> io::Error {
        // The positions now differ for good.
        self.buffers[1].start = !self.buffers[0].start;
        io::Error::new(
            ErrorKind::InvalidData,
            "corruption detected: a bit flipped in memory, so the rest of the output was not written; run it again",
        )
    }
}

/// Writes a short line without any buffer. The command is failing already, so an error changes nothing.
pub(crate) fn write_last(line: &[u8], is_urgent: bool) {
    const URGENT_MS: i32 = 200;
    if system::wait_up_to(if is_urgent { URGENT_MS } else { FOR_EVER }) {
        let _ = system::write(&[IoSlice::new(line)]);
    }
}

#[cfg(unix)]
#[allow(
    unsafe_code,
    reason = "the standard library buffers stdout, and has no `poll`"
)]
mod system {
    use std::fs::File;
    use std::io::{self, IoSlice, Seek, Write};
    use std::mem::ManuallyDrop;
    use std::os::fd::FromRawFd;
    use std::os::unix::fs::FileTypeExt;

    /// What stdout is.
    #[derive(PartialEq, Eq)]
    pub(super) enum Device {
        File,
        Pipe,
        Socket,
        Other,
    }

    /// The descriptor is a constant, so no stored copy of it can flip.
    fn stdout() -> ManuallyDrop<File> {
        // SAFETY: stdout stays open for the whole process, and this file never closes it.
        ManuallyDrop::new(unsafe { File::from_raw_fd(libc::STDOUT_FILENO) })
    }

    pub(super) fn write(slices: &[IoSlice; 1]) -> io::Result<usize> {
        stdout().write_vectored(slices)
    }

    pub(crate) fn is_terminal() -> bool {
        io::IsTerminal::is_terminal(&*stdout())
    }

    /// Waits until stdout has room, and returns whether it has. After an error, the write reports the cause.
    pub(super) fn wait_up_to(millis: i32) -> bool {
        let mut entry = libc::pollfd {
            fd: libc::STDOUT_FILENO,
            events: libc::POLLOUT,
            revents: 0,
        };
        // SAFETY: the pointer is to one valid entry.
        unsafe { libc::poll(&raw mut entry, 1, millis) != 0 }
    }

    impl Device {
        pub(super) fn new() -> Device {
            match stdout().metadata().map(|found| found.file_type()) {
                Ok(kind) if kind.is_file() => Device::File,
                Ok(kind) if kind.is_fifo() => Device::Pipe,
                Ok(kind) if kind.is_socket() => Device::Socket,
                _ => Device::Other,
            }
        }

        /// Returns how many bytes the next write may have.
        pub(super) fn wait_for_room(&self) -> usize {
            if matches!(self, Device::File | Device::Other) {
                return usize::MAX;
            }
            wait_up_to(super::FOR_EVER);
            libc::PIPE_BUF
        }

        /// The offset and the size of a file. A write starts at one of them, depending on whether the file was opened for appending.
        pub(super) fn positions(&self) -> Option<[u64; 2]> {
            let mut file = (*self == Device::File).then(stdout)?;
            Some([file.stream_position().ok()?, file.metadata().ok()?.len()])
        }

        /// A pipe takes up to `PIPE_BUF` bytes whole. Sockets and terminals have no second count.
        pub(super) fn confirms_short_write(&self, count: usize, before: Option<[u64; 2]>) -> bool {
            match before.zip(self.positions()) {
                Some((starts, [offset, _])) => starts.contains(&offset.wrapping_sub(count as u64)),
                None => *self != Device::Pipe,
            }
        }
    }
}

#[cfg(not(unix))]
mod system {
    use std::io::{self, IoSlice, Write};

    pub(super) struct Device;

    pub(super) fn write([bytes]: &[IoSlice; 1]) -> io::Result<usize> {
        io::stdout().write_all(bytes)?;
        io::stdout().flush().map(|()| bytes.len())
    }

    pub(crate) fn is_terminal() -> bool {
        false
    }

    pub(super) fn wait_up_to(_: i32) -> bool {
        true
    }

    impl Device {
        pub(super) fn new() -> Device {
            Device
        }

        pub(super) fn wait_for_room(&self) -> usize {
            usize::MAX
        }

        pub(super) fn positions(&self) -> Option<[u64; 2]> {
            None
        }

        pub(super) fn confirms_short_write(&self, _: usize, _: Option<[u64; 2]>) -> bool {
            false
        }
    }
}
