//! Checks hyper's work on a connection, so that a flipped bit in its buffers cannot change a request or a response.
//!
//! The [`Tap`] sits between hyper and the socket. It gives hyper one copy of the bytes that arrive, and keeps a second in the
//! [`Transcript`]. Once the routes have turned a request into a frame or a response, they check hyper's version of the request
//! against that copy. They also give the transcript a second copy of the response, and the tap writes only bytes that match it.
//! After any mismatch, the connection writes nothing more.

mod requests;
mod reread;
mod responses;
mod tap;
#[cfg(test)]
mod tests;

pub(crate) use reread::{BodyEnd, RereadBody};
pub(crate) use responses::Expected;
pub(crate) use tap::{Tap, Transport};

use hyper::HeaderMap;
use hyper::http::request::Parts;
use requests::Requests;
use responses::Responses;
use std::cell::{Cell, RefCell};
use std::io;

/// A request or a response differs from its second copy.
#[derive(Debug)]
pub(crate) struct Mismatch;

impl From<Mismatch> for io::Error {
    fn from(_: Mismatch) -> io::Error {
        io::ErrorKind::ConnectionAborted.into()
    }
}

/// The second copy of what a connection has received, and of what it has to send.
#[derive(Default)]
pub(crate) struct Transcript {
    requests: RefCell<Requests>,
    responses: RefCell<Responses>,
    is_damaged: Cell<bool>,
    /// Whether the current request has sent a call that may have run.
    has_called: Cell<bool>,
}

impl Transcript {
    /// Call this first for each request.
    pub(crate) fn begin_request(&self) -> Result<(), Mismatch> {
        self.require(self.requests.borrow_mut().drop_answered())
    }

    /// Checks the method, the target and the headers.
    pub(crate) fn check_head(&self, head: &Parts) -> Result<(), Mismatch> {
        self.require(self.requests.borrow_mut().has_head(head))
    }

    pub(crate) fn check_request(
        &self,
        head: &Parts,
        body: &[u8],
        trailers: Option<&HeaderMap>,
    ) -> Result<(), Mismatch> {
        self.require(self.requests.borrow_mut().has_request(head, body, trailers))
    }

    /// Returns the size of the copy, for which the caller must find room. The copy grows only a little beyond the last claim.
    pub(crate) fn claim_bytes(&self) -> usize {
        self.requests.borrow_mut().claim_bytes()
    }

    /// What the copy has of the body, for a second opinion on a body that could not be read.
    pub(crate) fn reread_body(&self) -> Result<RereadBody, Mismatch> {
        let body = self.requests.borrow().reread_body();
        body.ok_or_else(|| self.mismatch())
    }

    /// Call this before a request sends its call. A flipped bit can make the request's future start again, and the call would then run twice.
    pub(crate) fn begin_call(&self) -> Result<(), Mismatch> {
        self.require(!self.has_called.replace(true))
    }

    /// If so, the request has been checked.
    pub(crate) fn has_called(&self) -> bool {
        self.has_called.get()
    }

    /// The service has said that the call did not run.
    pub(crate) fn allow_another_call(&self) {
        self.has_called.set(false);
    }

    /// Call this last for each request.
    pub(crate) fn expect(&self, response: Expected) {
        self.has_called.set(false);
        self.requests.borrow_mut().note_answered();
        self.responses.borrow_mut().expect(response);
    }

    pub(crate) fn is_damaged(&self) -> bool {
        self.is_damaged.get()
    }

    /// Marks the connection as damaged.
    pub(crate) fn mismatch(&self) -> Mismatch {
        self.is_damaged.set(true);
        Mismatch
    }

    fn require(&self, is_equal: bool) -> Result<(), Mismatch> {
        if is_equal && !self.is_damaged() {
            Ok(())
        } else {
            Err(self.mismatch())
        }
    }
}
