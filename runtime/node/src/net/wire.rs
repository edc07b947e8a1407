//! A non-blocking connection, with or without TLS.
//!
//! Both kinds behave alike: a read that does not fill its buffer has taken all that had arrived. The one difference is that
//! TLS holds the last bytes back until a flush succeeds.

use super::stream::{peek, receive, send};
use crate::claims::Claim;
use crate::tls::{Certificate, Session};
use mio::net::TcpStream;
use pasc_host::guard::{Damaged, both};
use std::io::{self, ErrorKind, IoSlice, Read, Write};
use std::net::{IpAddr, Shutdown};

pub(crate) struct Wire {
    /// `None` if the descriptor already had an owner.
    claim: Option<Claim>,
    tcp: TcpStream,
    session: Option<Session>,
    /// Whether a read has stopped at an error or at the end, which only the next read can return.
    has_ended: bool,
}

impl Wire {
    pub(crate) fn new(tcp: TcpStream, session: Option<Session>) -> Wire {
        Wire {
            claim: Claim::of_socket(&tcp).ok(),
            tcp,
            session,
            has_ended: false,
        }
    }

    pub(crate) fn into_parts(self) -> (TcpStream, Option<Session>) {
        (self.tcp, self.session)
    }

    pub(super) fn owns_descriptor(&self) -> bool {
        self.claim.is_some()
    }

    pub(crate) fn tcp(&self) -> &TcpStream {
        &self.tcp
    }

    pub(super) fn tcp_mut(&mut self) -> &mut TcpStream {
        &mut self.tcp
    }

    pub(crate) fn session(&self) -> Option<&Session> {
        self.session.as_ref()
    }

    pub(crate) fn certificate(&self) -> Option<Certificate> {
        self.session()?.certificate()
    }

    /// The other side's address, unless it has already left.
    pub(crate) fn ip(&self) -> Option<IpAddr> {
        Some(self.tcp.peer_addr().ok()?.ip().to_canonical())
    }

    pub(super) fn has_ended(&self) -> bool {
        self.has_ended
    }

    pub(crate) fn has_unsent(&self) -> bool {
        self.session().is_some_and(Session::has_unsent)
    }

    pub(crate) fn handshake(&mut self) -> io::Result<()> {
        let session = self.session.as_mut();
        session.map_or(Ok(()), |session| session.handshake(&mut self.tcp))
    }

    pub(crate) fn peek(&mut self, into: &mut [u8]) -> io::Result<usize> {
        match &mut self.session {
            Some(session) => session.peek(&mut self.tcp, into),
            None => self.tcp.peek(into),
        }
    }

    /// Reads the same bytes into two buffers of equal size, and returns both counts. Each copy comes from the kernel, or
    /// with TLS from the checked plaintext.
    pub(crate) fn read_with_witness(
        &mut self,
        into: &mut [u8],
        witness: &mut [u8],
    ) -> io::Result<[usize; 2]> {
        if let Some(session) = &mut self.session {
            let mut witnessed = 0;
            let count = gather(into, &mut self.has_ended, |into| {
                witnessed += session.peek(&mut self.tcp, &mut witness[witnessed..])?;
                session.read(&mut self.tcp, into)
            })?;
            return Ok([count, witnessed]);
        }
        match peek(&mut self.tcp, witness)? {
            0 => Ok([0; 2]),
            count => Ok([receive(&mut self.tcp, &mut into[..count])?, count]),
        }
    }

    /// Returns two copies of the number of bytes that were written, so that one fault cannot repeat or skip any.
    pub(crate) fn write_counted(&mut self, pieces: &[IoSlice]) -> io::Result<[usize; 2]> {
        match &mut self.session {
            Some(session) => session
                .write(&mut self.tcp, pieces)
                .map(|count| both(|_| count)),
            None => send(&mut self.tcp, pieces),
        }
    }

    /// Ends the sending direction.
    pub(crate) fn finish(&mut self) -> io::Result<()> {
        if let Some(session) = &mut self.session {
            session.finish(&mut self.tcp);
        }
        self.tcp.shutdown(Shutdown::Write)
    }
}

impl Read for Wire {
    fn read(&mut self, into: &mut [u8]) -> io::Result<usize> {
        let Some(session) = &mut self.session else {
            return receive(&mut self.tcp, into);
        };
        gather(into, &mut self.has_ended, |into| {
            session.read(&mut self.tcp, into)
        })
    }
}

/// Whether a read has failed because decrypted bytes have changed in memory.
pub(crate) fn is_damaged(error: &io::Error) -> bool {
    error.get_ref().is_some_and(|inner| inner.is::<Damaged>())
}

/// Reads until the buffer is full or nothing more has arrived. If that ends with an error, only the next call returns it.
fn gather(
    into: &mut [u8],
    has_ended: &mut bool,
    mut read: impl FnMut(&mut [u8]) -> io::Result<usize>,
) -> io::Result<usize> {
    let mut count = read(into)?;
    while count < into.len() && !*has_ended {
        match read(&mut into[count..]) {
            Ok(more @ 1..) => count += more,
            Err(error) if error.kind() == ErrorKind::WouldBlock => break,
            _ => *has_ended = true,
        }
    }
    Ok(count)
}

impl Write for Wire {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.write_vectored(&[IoSlice::new(bytes)])
    }

    fn write_vectored(&mut self, pieces: &[IoSlice]) -> io::Result<usize> {
        self.write_counted(pieces).map(|[count, _]| count)
    }

    fn flush(&mut self) -> io::Result<()> {
        let session = self.session.as_mut();
        session.map_or(Ok(()), |session| session.flush(&mut self.tcp))
    }
}
