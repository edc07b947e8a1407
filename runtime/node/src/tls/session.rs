//! One TLS connection, on a socket that may or may not block.
//!
//! Reading and writing finish the handshake first, so no byte passes before the other side has been checked.

use super::certificate::{Certificate, NodeName};
use super::refusal::{refusal, to_io};
use rustls::Connection;
use rustls::pki_types::CertificateDer;
use std::io::{self, BufRead, ErrorKind, IoSlice, Read, Write};

pub(crate) trait Transport: Read + Write {}
impl<T: Read + Write> Transport for T {}

pub(crate) struct Session {
    tls: Box<Connection>,
    /// The node that has to answer, until its certificate has been checked.
    expected: Option<Box<NodeName>>,
}

impl Session {
    pub(super) fn new(tls: Connection, expected: Option<NodeName>) -> Session {
        Session {
            tls: Box::new(tls),
            expected: expected.map(Box::new),
        }
    }

    pub(super) fn peer_chain(&self) -> &[CertificateDer<'static>] {
        self.tls.peer_certificates().unwrap_or_default()
    }

    /// The certificate of the other side. It is trustworthy only after the handshake.
    pub(crate) fn certificate(&self) -> Option<Certificate> {
        Certificate::parse(self.peer_chain().first()?)
    }

    pub(crate) fn is_handshaking(&self) -> bool {
        self.tls.is_handshaking()
    }

    pub(crate) fn has_unsent(&self) -> bool {
        self.tls.wants_write()
    }

    pub(crate) fn handshake(&mut self, socket: &mut impl Transport) -> io::Result<()> {
        while self.tls.is_handshaking() {
            self.flush(socket)?;
            self.receive(socket)?;
        }
        if let Some(node) = &self.expected {
            let certificate = self.certificate().ok_or("is damaged".to_owned());
            let checked = certificate.and_then(|certificate| certificate.check_node(node));
            checked.map_err(|flaw| refusal(format!("its certificate {flaw}")))?;
            self.expected = None;
        }
        Ok(())
    }

    /// Returns bytes that have arrived without taking them, or none at the end.
    pub(crate) fn peek(&mut self, socket: &mut impl Transport) -> io::Result<&[u8]> {
        self.handshake(socket)?;
        let is_blocked = |error: io::Error| error.kind() == ErrorKind::WouldBlock;
        while self.tls.reader().fill_buf().is_err_and(is_blocked) {
            self.receive(socket)?;
        }
        self.tls.reader().into_first_chunk()
    }

    pub(crate) fn read(
        &mut self,
        socket: &mut impl Transport,
        into: &mut [u8],
    ) -> io::Result<usize> {
        self.peek(socket)?;
        self.tls.reader().read(into)
    }

    /// Takes more bytes only when the earlier ones have left. [`Session::flush`] must follow the last write.
    pub(crate) fn write(
        &mut self,
        socket: &mut impl Transport,
        pieces: &[IoSlice],
    ) -> io::Result<usize> {
        self.handshake(socket)?;
        self.flush(socket)?;
        self.tls.writer().write_vectored(pieces)
    }

    pub(crate) fn flush(&mut self, socket: &mut impl Transport) -> io::Result<()> {
        while self.tls.wants_write() {
            if self.tls.write_tls(socket)? == 0 {
                return Err(ErrorKind::WriteZero.into());
            }
        }
        Ok(())
    }

    /// Tells the other side that nothing more follows, if the socket has room for that.
    pub(crate) fn finish(&mut self, socket: &mut impl Transport) {
        self.tls.send_close_notify();
        let _ = self.flush(socket);
    }

    fn receive(&mut self, socket: &mut impl Transport) -> io::Result<()> {
        // This repeats an earlier error, which a socket that would block must not hide.
        let earlier = self.tls.process_new_packets();
        earlier.map_err(|error| to_io(&error))?;
        if self.tls.read_tls(socket)? == 0 {
            let text = "it closed the connection";
            return Err(io::Error::new(ErrorKind::UnexpectedEof, text));
        }
        let processed = self.tls.process_new_packets();
        // This sends the next step of the handshake, or the reason for a refusal. The next write repeats a failure.
        let _ = self.flush(socket);
        processed.map(drop).map_err(|error| to_io(&error))
    }
}
