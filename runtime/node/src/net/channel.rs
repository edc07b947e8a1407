//! A blocking connection, with or without TLS, for tools and for the threads that answer HTTP.

use super::Wire;
use crate::claims::Claim;
use crate::tls::{Certificate, Session};
use std::io::{self, IoSlice, Read, Write};
use std::net::{Shutdown, TcpStream};
use std::sync::Arc;

/// A connection between a tool and a node.
pub struct Channel {
    _claim: Option<Claim>,
    socket: Arc<TcpStream>,
    session: Option<Session>,
}

impl Channel {
    pub(crate) fn new(socket: TcpStream, session: Option<Session>) -> Channel {
        let (claim, socket) = (Claim::of_socket(&socket).ok(), Arc::new(socket));
        if claim.is_none() {
            // If it were closed, every later connection would get the same number, and be shut down too.
            std::mem::forget(socket.clone());
        }
        Channel {
            _claim: claim,
            socket,
            session,
        }
    }

    pub(crate) fn from_wire(wire: Wire) -> io::Result<Channel> {
        let (socket, session) = wire.into_parts();
        let socket = TcpStream::from(socket);
        socket.set_nonblocking(false)?;
        Ok(Channel::new(socket, session))
    }

    /// The socket, to set its timeouts.
    pub fn socket(&self) -> &Arc<TcpStream> {
        &self.socket
    }

    /// Whether it uses TLS.
    pub fn is_encrypted(&self) -> bool {
        self.session.is_some()
    }

    pub(crate) fn certificate(&self) -> Option<Certificate> {
        self.session.as_ref()?.certificate()
    }

    /// Tells the other side that nothing more follows.
    pub fn finish(&mut self) -> io::Result<()> {
        if let Some(session) = &mut self.session {
            session.finish(&mut &*self.socket);
        }
        self.socket.shutdown(Shutdown::Write)
    }
}

impl Read for Channel {
    fn read(&mut self, into: &mut [u8]) -> io::Result<usize> {
        let mut socket = &*self.socket;
        match &mut self.session {
            Some(session) => session.read(&mut socket, into),
            None => socket.read(into),
        }
    }
}

impl Write for Channel {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        let mut socket = &*self.socket;
        let Some(session) = &mut self.session else {
            return socket.write(bytes);
        };
        let count = session.write(&mut socket, &[IoSlice::new(bytes)])?;
        loop {
            match session.flush(&mut socket) {
                // The caller would write the same bytes again.
                Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
                flushed => return flushed.map(|()| count),
            }
        }
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}
