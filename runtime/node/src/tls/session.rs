//! One TLS connection, on a socket that may or may not block.
//!
//! Reading and writing finish the handshake first, so no byte passes before the other side has been checked.
//! No decrypted byte stays in rustls, where nothing would protect it.

use super::certificate::{Certificate, NodeName};
use super::flaw::Purpose;
use super::outcome::refusal;
use super::plaintext::Plaintext;
use super::refusal::{own_refused, to_io};
use super::verifier::Verifier;
use rustls::pki_types::CertificateDer;
use rustls::{AlertDescription, ClientConnection, Connection, Error, ServerConnection};
use std::io::{self, BufRead, ErrorKind, IoSlice, Read, Write};
use std::sync::Arc;

pub(crate) trait Transport: Read + Write {}
impl<T: Read + Write> Transport for T {}

pub(crate) struct Session {
    tls: Box<Connection>,
    received: Box<Plaintext>,
    /// The node that has to answer, until its certificate has been checked.
    expected: Option<Box<NodeName>>,
    /// Finds out why the node refuses the own certificate, which an alert does not say.
    verifier: Option<Arc<Verifier>>,
}

impl Session {
    pub(super) fn accepted(tls: ServerConnection) -> Session {
        Session::new(tls.into())
    }

    pub(super) fn connected(
        tls: ClientConnection,
        to: NodeName,
        verifier: Arc<Verifier>,
    ) -> Session {
        Session {
            expected: Some(Box::new(to)),
            verifier: Some(verifier),
            ..Session::new(tls.into())
        }
    }

    fn new(tls: Connection) -> Session {
        Session {
            tls: Box::new(tls),
            received: Box::new(Plaintext::new()),
            expected: None,
            verifier: None,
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

    /// Copies bytes that have arrived without taking them, or none at the end. If they have changed since they were
    /// decrypted, the error holds a [`Damaged`](pasc_host::guard::Damaged).
    pub(crate) fn peek(
        &mut self,
        socket: &mut impl Transport,
        into: &mut [u8],
    ) -> io::Result<usize> {
        self.handshake(socket)?;
        while self.received.is_empty() {
            match self.tls.reader().into_first_chunk() {
                Err(error) if error.kind() == ErrorKind::WouldBlock => self.receive(socket)?,
                end => return end.map(|_| 0),
            }
        }
        Ok(self.received.peek(into)?)
    }

    pub(crate) fn read(
        &mut self,
        socket: &mut impl Transport,
        into: &mut [u8],
    ) -> io::Result<usize> {
        let count = self.peek(socket, into)?;
        self.received.consume(count)?;
        Ok(count)
    }

    /// Encrypts more bytes once the earlier ones have left. They leave only with the next write or [`Session::flush`].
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
        earlier.map_err(|error| self.explain(&error))?;
        if self.tls.read_tls(socket)? == 0 {
            let text = "it closed the connection";
            return Err(io::Error::new(ErrorKind::UnexpectedEof, text));
        }
        let processed = self.tls.process_new_packets();
        let mut reader = self.tls.reader();
        while let Ok(bytes @ [_, ..]) = reader.fill_buf() {
            self.received.push(bytes);
            let count = bytes.len();
            reader.consume(count);
        }
        // This sends the next step of the handshake, or the reason for a refusal. The next write repeats a failure.
        let _ = self.flush(socket);
        processed.map(drop).map_err(|error| self.explain(&error))
    }

    fn explain(&self, error: &Error) -> io::Error {
        if let Error::AlertReceived(AlertDescription::CertificateUnknown) = error
            && let Some(verifier) = &self.verifier
            && let Err(flaw) = verifier.check_own(Purpose::Client)
        {
            return refusal(own_refused(&flaw));
        }
        to_io(error)
    }
}
