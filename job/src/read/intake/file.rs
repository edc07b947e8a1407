//! What the system gives: a regular file, or a stream. Linux can peek into a pipe or socket.

use super::command::{Running, is_command};
use super::{Source, twins};
use pasc_console::interrupt;
use std::fs::File;
use std::io::{self, Read};
use std::path::Path;

pub struct SystemFile {
    /// Two descriptors, so that a damaged one cannot spoil both the peek and the read.
    files: [File; 2],
    /// The size of a regular file when it was opened, and otherwise 0.
    size: u64,
    /// The command whose stdout this is.
    command: Option<Running>,
    #[cfg(target_os = "linux")]
    stream: Option<streams::Peeker>,
}

impl SystemFile {
    /// `-` is stdin.
    pub(crate) fn open(path: &Path) -> io::Result<SystemFile> {
        let is_stdin = path.as_os_str() == "-";
        pasc_traces::inputs::note(if is_stdin {
            Path::new("/dev/stdin")
        } else {
            path
        });
        let (command, file) = if is_stdin {
            (None, interrupt::stdin()?)
        } else if is_command(path) {
            Running::start(path).map(|(command, stdout)| (Some(command), stdout))?
        } else {
            (None, File::open(path)?)
        };
        let metadata = file.metadata()?;
        Ok(SystemFile {
            #[cfg(target_os = "linux")]
            stream: streams::Peeker::new(&file, metadata.file_type()),
            files: [file.try_clone()?, file],
            command,
            size: if metadata.is_file() {
                metadata.len()
            } else {
                0
            },
        })
    }

    /// A pipe that does not block would answer "try again".
    fn wait(&self) -> io::Result<()> {
        if self.can_block() {
            interrupt::wait_for(
                &self.files[0],
                self.command.as_ref().and_then(|it| it.deadline),
            );
        }
        // Ctrl-C also ends the program that feeds the pipe, and its half-written line must not count as a record.
        if interrupt::is_requested() {
            return Err(io::Error::other("interrupted"));
        }
        self.command.as_ref().map_or(Ok(()), Running::check_time)
    }

    fn confirm_end(&mut self) -> io::Result<()> {
        self.command
            .as_mut()
            .map_or(Ok(()), Running::confirm_success)
    }

    #[cfg_attr(not(target_os = "linux"), allow(unused_variables))]
    fn peek_once(&mut self, buffer: &mut [u8]) -> Option<io::Result<usize>> {
        #[cfg(target_os = "linux")]
        if let Some(stream) = &mut self.stream {
            return stream.peek(&self.files[0], buffer);
        }
        None
    }
}

impl Read for SystemFile {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        self.wait()?;
        let count = self.files[1].read(buffer)?;
        if count == 0 && !buffer.is_empty() {
            self.confirm_end()?;
            twins::refuse_early_end(&self.files[0], self.size)?;
        }
        Ok(count)
    }
}

impl Source for SystemFile {
    fn can_block(&self) -> bool {
        self.size == 0
    }

    fn twins(&self) -> Option<io::Result<[Box<dyn Source>; 2]>> {
        // The files of `/proc` have the size 0, and may give other bytes each time.
        (self.size > 0).then(|| twins::of(&self.files[0]))
    }

    fn peek(&mut self, buffer: &mut [u8]) -> Option<io::Result<usize>> {
        if let Err(error) = self.wait() {
            return Some(Err(error));
        }
        let peeked = self.peek_once(buffer)?;
        if !matches!(peeked, Ok(1..)) {
            // The other descriptor has to confirm the end.
            self.files.reverse();
        }
        Some(match peeked {
            Ok(0) => self.confirm_end().map(|()| 0),
            peeked => peeked,
        })
    }
}

#[cfg(target_os = "linux")]
#[allow(unsafe_code, reason = "the standard library cannot peek into a pipe")]
mod streams {
    use crate::read::intake::stream::PIECE_BYTES;
    use rustix::pipe::{fcntl_getpipe_size, fcntl_setpipe_size};
    use std::fs::{File, FileType};
    use std::io::{self, ErrorKind, PipeReader, PipeWriter, Read};
    use std::os::fd::{AsFd, AsRawFd};
    use std::os::unix::fs::FileTypeExt;

    pub(super) enum Peeker {
        /// `tee` copies the bytes into this spare pipe, which is empty between peeks.
        Pipe(PipeReader, PipeWriter),
        Socket,
    }

    impl Peeker {
        pub(super) fn new(file: &File, kind: FileType) -> Option<Peeker> {
            if !kind.is_fifo() {
                return kind.is_socket().then_some(Peeker::Socket);
            }
            let (reader, writer) = io::pipe().ok()?;
            for pipe in [file.as_fd(), writer.as_fd()] {
                if fcntl_getpipe_size(pipe).is_ok_and(|size| size < PIECE_BYTES) {
                    // A smaller pipe only costs time.
                    let _ = fcntl_setpipe_size(pipe, PIECE_BYTES);
                }
            }
            // SAFETY: the call takes only integers.
            let result =
                unsafe { libc::fcntl(reader.as_raw_fd(), libc::F_SETFL, libc::O_NONBLOCK) };
            (result == 0).then_some(Peeker::Pipe(reader, writer))
        }

        /// `None` if `tee` fails, as it does in some sandboxes.
        pub(super) fn peek(&mut self, file: &File, buffer: &mut [u8]) -> Option<io::Result<usize>> {
            let Peeker::Pipe(reader, writer) = self else {
                // SAFETY: the kernel writes at most as many bytes as the buffer has.
                let count = unsafe {
                    libc::recv(
                        file.as_raw_fd(),
                        buffer.as_mut_ptr().cast(),
                        buffer.len(),
                        libc::MSG_PEEK,
                    )
                };
                return Some(usize::try_from(count).map_err(|_| io::Error::last_os_error()));
            };
            // SAFETY: the call takes only integers.
            let copied =
                unsafe { libc::tee(file.as_raw_fd(), writer.as_raw_fd(), buffer.len(), 0) };
            match reader.read(buffer) {
                Err(error) if error.kind() == ErrorKind::WouldBlock => {
                    (copied >= 0).then_some(Ok(0))
                }
                read => Some(read),
            }
        }
    }
}
