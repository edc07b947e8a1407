//! Peeks into what the system gives: a regular file on Unix, and a pipe or socket on Linux.

use super::Source;
use pasc_console::interrupt;
use std::fs::File;
use std::io::{self, Read};
use std::path::Path;
use std::time::SystemTime;

pub struct SystemFile {
    /// Two descriptors, so that a damaged one cannot spoil both the peek and the read.
    files: [File; 2],
    /// The size of a regular file when it was opened, and otherwise 0.
    size: u64,
    modified: Option<SystemTime>,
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
        let file = if is_stdin {
            interrupt::stdin()?
        } else {
            File::open(path)?
        };
        let metadata = file.metadata()?;
        Ok(SystemFile {
            files: [file.try_clone()?, file],
            modified: metadata.modified().ok(),
            size: if metadata.is_file() {
                metadata.len()
            } else {
                0
            },
            #[cfg(target_os = "linux")]
            stream: streams::Peeker::new(metadata.file_type()),
        })
    }

    pub(crate) fn can_block(&self) -> bool {
        self.size == 0
    }

    /// A pipe that does not block would answer "try again".
    fn wait(&self) -> io::Result<()> {
        if self.can_block() {
            interrupt::wait_for(&self.files[0]);
        }
        // Ctrl-C also ends the program that feeds the pipe, and its half-written line must not count as a record.
        if interrupt::is_requested() {
            return Err(io::Error::other("interrupted"));
        }
        Ok(())
    }

    fn refuse_early_end(&self, count: usize) -> io::Result<usize> {
        if count == 0 && self.files[0].metadata()?.len() < self.size {
            return Err(io::Error::other(
                "the file became shorter while it was read",
            ));
        }
        Ok(count)
    }

    #[cfg_attr(not(unix), allow(unused_variables))]
    fn peek_once(&mut self, buffer: &mut [u8]) -> Option<io::Result<usize>> {
        // The files of `/proc` have the size 0, and may give other bytes each time.
        #[cfg(unix)]
        if self.size > 0
            && let Ok(position) = io::Seek::stream_position(&mut self.files[0])
        {
            let count = std::os::unix::fs::FileExt::read_at(&self.files[0], buffer, position);
            return Some(count.and_then(|count| self.refuse_early_end(count)));
        }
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
        self.refuse_early_end(count)
    }
}

impl Source for SystemFile {
    fn peek(&mut self, buffer: &mut [u8]) -> Option<io::Result<usize>> {
        if let Err(error) = self.wait() {
            return Some(Err(error));
        }
        let peeked = self.peek_once(buffer)?;
        if !matches!(peeked, Ok(1..)) {
            // The other descriptor has to confirm the end.
            self.files.reverse();
        }
        Some(peeked)
    }

    fn was_modified(&self) -> bool {
        self.size > 0
            && self.files[0]
                .metadata()
                .is_ok_and(|now| now.modified().ok() != self.modified)
    }
}

#[cfg(target_os = "linux")]
#[allow(unsafe_code, reason = "the standard library cannot peek into a pipe")]
mod streams {
    use std::fs::{File, FileType};
    use std::io::{self, ErrorKind, PipeReader, PipeWriter, Read};
    use std::os::fd::AsRawFd;
    use std::os::unix::fs::FileTypeExt;

    pub(super) enum Peeker {
        /// `tee` copies the bytes into this spare pipe, which is empty between peeks.
        Pipe(PipeReader, PipeWriter),
        Socket,
    }

    impl Peeker {
        pub(super) fn new(kind: FileType) -> Option<Peeker> {
            if !kind.is_fifo() {
                return kind.is_socket().then_some(Peeker::Socket);
            }
            let (reader, writer) = io::pipe().ok()?;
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
