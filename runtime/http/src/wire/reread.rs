//! Has a new instance of hyper read a request from memory.

use super::requests::Input;
use http_body_util::Empty;
use hyper::body::{Body as _, Bytes, Incoming};
use hyper::http::request::Parts;
use hyper::server::conn::http1;
use hyper::service::service_fn;
use hyper::{HeaderMap, Request, Response};
use hyper_util::rt::TokioIo;
use std::cell::Cell;
use std::convert::Infallible;
use std::future::pending;
use std::io;
use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};
use std::task::{Context, Poll, Wake, Waker};
use tokio::io::{AsyncRead, ReadBuf};

pub(super) enum Reread {
    Request(Box<Parts>),
    Malformed,
    Incomplete,
}

#[derive(Clone, Copy, PartialEq, Debug, Default)]
pub(crate) enum BodyEnd {
    /// The rest has not arrived yet.
    #[default]
    Awaited,
    Complete,
    /// A chunk is malformed, or the client has closed the connection early.
    Broken,
    /// Reading from the connection has failed.
    Lost,
}

#[derive(Default)]
pub(crate) struct RereadBody {
    /// Its `Content-Length`, or 0.
    pub(crate) declared_bytes: u64,
    pub(crate) bytes: Vec<u8>,
    pub(crate) end: BodyEnd,
    pub(super) trailers: Option<HeaderMap>,
    consumed_bytes: usize,
}

impl RereadBody {
    /// The length of the whole request, if it is complete.
    pub(super) fn request_length(&self) -> Option<usize> {
        (self.end == BodyEnd::Complete).then_some(self.consumed_bytes)
    }

    /// Takes the frames that are ready.
    fn take_frames(&mut self, incoming: &mut Incoming, context: &mut Context) {
        while self.end == BodyEnd::Awaited
            && let Poll::Ready(frame) = Pin::new(&mut *incoming).poll_frame(context)
        {
            match frame.map(|frame| frame.map(|frame| frame.into_data())) {
                Some(Ok(Ok(data))) => self.bytes.extend_from_slice(&data),
                Some(Ok(Err(other))) => self.trailers = other.into_trailers().ok(),
                Some(Err(_)) => self.end = BodyEnd::Broken,
                None => self.end = BodyEnd::Complete,
            }
        }
    }
}

/// Reads only the head of the first request.
pub(super) fn head(bytes: &[u8]) -> Reread {
    read(bytes, Input::Open, None)
}

pub(super) fn request(bytes: &[u8], input: Input) -> Option<(Box<Parts>, RereadBody)> {
    let mut body = RereadBody::default();
    match read(bytes, input, Some(&mut body)) {
        Reread::Request(head) => Some((head, body)),
        Reread::Malformed | Reread::Incomplete => None,
    }
}

/// The request never gets a response, so hyper stops at its end.
fn read(bytes: &[u8], input: Input, mut body: Option<&mut RereadBody>) -> Reread {
    let arrived = Cell::new(None);
    let service = service_fn(|request: Request<Incoming>| {
        arrived.set(Some(request.into_parts()));
        pending::<Result<Response<Empty<Bytes>>, Infallible>>()
    });
    let mut source = Source { rest: bytes, input };
    let stream = TokioIo::new(tokio::io::join(&mut source, Vec::new()));
    let mut connection = http1::Builder::new()
        .header_read_timeout(None)
        .half_close(true)
        .serve_connection(stream, service);
    let woken = Arc::new(Woken(AtomicBool::new(true)));
    let waker = Waker::from(woken.clone());
    let context = &mut Context::from_waker(&waker);
    let (mut request, mut ended) = (None, Poll::Pending);
    while ended.is_pending() && woken.0.swap(false, Relaxed) {
        pasc_node::watchdog::beat();
        ended = Pin::new(&mut connection).poll(context);
        if let Some((head, incoming)) = arrived.take() {
            if let Some(body) = &mut body {
                body.declared_bytes = incoming.size_hint().lower();
            }
            request = Some((head, incoming));
        }
        if let (Some((_, incoming)), Some(body)) = (&mut request, &mut body) {
            body.take_frames(incoming, context);
        }
    }
    let buffered_bytes = connection.into_parts().read_buf.len();
    if let Some(body) = body {
        body.consumed_bytes = bytes.len() - source.rest.len() - buffered_bytes;
    }
    match (request, ended) {
        (Some((head, _)), _) => Reread::Request(Box::new(head)),
        (None, Poll::Ready(Err(error))) if error.is_parse() => Reread::Malformed,
        (None, _) => Reread::Incomplete,
    }
}

struct Woken(AtomicBool);

impl Wake for Woken {
    fn wake(self: Arc<Self>) {
        self.0.store(true, Relaxed);
    }
}

struct Source<'b> {
    rest: &'b [u8],
    input: Input,
}

impl AsyncRead for Source<'_> {
    fn poll_read(
        mut self: Pin<&mut Self>,
        context: &mut Context,
        buffer: &mut ReadBuf,
    ) -> Poll<io::Result<()>> {
        if self.rest.is_empty() && self.input != Input::Ended {
            return Poll::Pending;
        }
        Pin::new(&mut self.rest).poll_read(context, buffer)
    }
}
