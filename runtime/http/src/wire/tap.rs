//! The stream that hyper sees: it copies what is read, and checks what is written.

use super::requests::Input;
use super::{Mismatch, Transcript};
use nix::sys::socket::{MsgFlags, recv};
use std::cell::RefCell;
use std::io;
use std::os::fd::{AsRawFd, RawFd};
use std::pin::Pin;
use std::task::{Context, Poll, ready};
use tokio::io::{AsyncBufRead, AsyncRead, AsyncWrite, Interest, ReadBuf};
use tokio::net::TcpStream;
use tokio_rustls::server::TlsStream;

const MAX_READ_BYTES: usize = 32 << 10;

/// A connection that can deliver its bytes twice.
pub(crate) trait Transport: AsyncWrite + Unpin {
    /// Appends the same number of bytes to `buffer` and to `copy`, unless a fault interferes.
    fn poll_read_twice(
        &mut self,
        context: &mut Context,
        buffer: &mut ReadBuf,
        copy: &mut Vec<u8>,
    ) -> Poll<io::Result<()>>;
}

/// The kernel delivers the bytes twice: to the copy by a peek, and to the buffer by the read.
impl Transport for TcpStream {
    fn poll_read_twice(
        &mut self,
        context: &mut Context,
        buffer: &mut ReadBuf,
        copy: &mut Vec<u8>,
    ) -> Poll<io::Result<()>> {
        let wanted = buffer.remaining().min(MAX_READ_BYTES);
        let mut has_read = false;
        while !has_read {
            ready!(self.poll_read_ready(context))?;
            let tried = self.try_io(Interest::READABLE, || {
                let peeked = peek(self.as_raw_fd(), wanted, copy)?;
                // Asking for at least one byte confirms the end of the input.
                let room = buffer.initialize_unfilled_to(peeked.max(1));
                let count = recv(self.as_raw_fd(), room, MsgFlags::empty())?;
                buffer.advance(count);
                has_read = true;
                // A short read has emptied the socket. Telling tokio so saves a system call.
                if (1..wanted).contains(&count) {
                    return Err(io::ErrorKind::WouldBlock.into());
                }
                Ok(())
            });
            match tried {
                Err(error) if error.kind() != io::ErrorKind::WouldBlock => {
                    return Poll::Ready(Err(error));
                }
                _ => {}
            }
        }
        Poll::Ready(Ok(()))
    }
}

fn peek(socket: RawFd, wanted: usize, copy: &mut Vec<u8>) -> io::Result<usize> {
    thread_local!(static SCRATCH: RefCell<Vec<u8>> = RefCell::new(vec![0; MAX_READ_BYTES]));
    SCRATCH.with_borrow_mut(|scratch| {
        let count = recv(socket, &mut scratch[..wanted], MsgFlags::MSG_PEEK)?;
        copy.extend_from_slice(&scratch[..count]);
        Ok(count)
    })
}

/// Both copies come from the record that the TLS library has just decrypted.
impl Transport for TlsStream<&mut TcpStream> {
    fn poll_read_twice(
        &mut self,
        context: &mut Context,
        buffer: &mut ReadBuf,
        copy: &mut Vec<u8>,
    ) -> Poll<io::Result<()>> {
        let record = ready!(Pin::new(&mut *self).poll_fill_buf(context))?;
        let count = record.len().min(buffer.remaining());
        copy.extend_from_slice(&record[..count]);
        buffer.put_slice(&record[..count]);
        Pin::new(self).consume(count);
        Poll::Ready(Ok(()))
    }
}

pub(crate) struct Tap<'t, T> {
    pub(crate) stream: &'t mut T,
    pub(crate) transcript: &'t Transcript,
}

impl<T: Transport> AsyncRead for Tap<'_, T> {
    fn poll_read(
        mut self: Pin<&mut Self>,
        context: &mut Context,
        buffer: &mut ReadBuf,
    ) -> Poll<io::Result<()>> {
        let transcript = self.transcript;
        let mut requests = transcript.requests.borrow_mut();
        let (filled, copied) = (buffer.filled().len(), requests.bytes.len());
        let read = if requests.is_full() {
            Err(io::ErrorKind::OutOfMemory.into())
        } else {
            ready!((self.stream).poll_read_twice(context, buffer, &mut requests.bytes))
        };
        let count = buffer.filled().len() - filled;
        if let Err(error) = &read {
            // A client that gives up often resets the connection, or does not end TLS properly.
            requests.input = match error.kind() {
                io::ErrorKind::ConnectionReset | io::ErrorKind::UnexpectedEof => Input::Ended,
                _ => Input::Failed,
            };
        } else if copied + count != requests.bytes.len() {
            return Poll::Ready(Err(transcript.mismatch().into()));
        } else if count == 0 {
            requests.input = Input::Ended;
        }
        Poll::Ready(read)
    }
}

impl<T: Transport> AsyncWrite for Tap<'_, T> {
    fn poll_write(
        mut self: Pin<&mut Self>,
        context: &mut Context,
        offered: &[u8],
    ) -> Poll<io::Result<usize>> {
        let transcript = self.transcript;
        if transcript.is_damaged() {
            return Poll::Ready(Err(Mismatch.into()));
        }
        let mut responses = transcript.responses.borrow_mut();
        let is_malformed = || transcript.requests.borrow_mut().is_malformed();
        let approved = responses.approve(offered, is_malformed);
        let approved = approved.ok_or_else(|| transcript.mismatch())?;
        let count = ready!(Pin::new(&mut *self.stream).poll_write(context, approved))?;
        responses.note_written(count);
        Poll::Ready(Ok(count))
    }

    fn poll_flush(mut self: Pin<&mut Self>, context: &mut Context) -> Poll<io::Result<()>> {
        Pin::new(&mut *self.stream).poll_flush(context)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, context: &mut Context) -> Poll<io::Result<()>> {
        Pin::new(&mut *self.stream).poll_shutdown(context)
    }
}
