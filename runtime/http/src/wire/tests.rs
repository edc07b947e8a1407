//! Serves requests through a tap, and flips each bit of what hyper reads and of what it writes.

use super::reread::{self, Reread};
use super::{Expected, Tap, Transcript, Transport};
use http_body_util::{BodyExt, Full};
use hyper::body::{Bytes, Incoming};
use hyper::header::{CONTENT_TYPE, HeaderValue};
use hyper::server::conn::http1;
use hyper::service::service_fn;
use hyper::{Method, Request, Response, StatusCode};
use hyper_util::rt::TokioIo;
use std::io;
use std::pin::{Pin, pin};
use std::task::{Context, Poll, Waker};
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};

const USUAL: &str =
    "POST /Set?a=1 HTTP/1.1\r\nIdempotency-Key: k7\r\nContent-Length: 5\r\n\r\nagent";
const CHUNKED: &str = "POST /Set HTTP/1.1\r\nTransfer-Encoding: chunked\r\n\r\n2;x\r\nag\r\n3\r\nent\r\n0\r\nSum: 9\r\n\r\n";
const REPEATED: &str = "DELETE http://a/b HTTP/1.1\r\nVia: 1\r\nVia: 2\r\n\r\n";
const HEAD: &str = "HEAD /a HTTP/1.0\r\nConnection: keep-alive\r\n\r\n";
const CONTINUED: &str = "POST /Set HTTP/1.1\r\nExpect: 100-continue\r\nContent-Length: 2\r\n\r\n{}";
/// Their bodies are not read.
const REFUSED: [&str; 2] = [
    "PUT /a HTTP/1.1\r\nContent-Length: 2\r\n\r\n{}",
    "PUT /a HTTP/1.1\r\nTransfer-Encoding: chunked\r\n\r\n0\r\n\r\n",
];
const MALFORMED: &str = "POST /Set HTTP/1.1\r\nContent-Length: x\r\n\r\n";

#[derive(Clone, Copy)]
enum Fault {
    None,
    /// The number of a bit in all that hyper reads.
    Read(usize),
    /// The same in all that it writes.
    Write(usize),
}

/// Flips the bit if it is in `bytes`, which come after `offset` others.
fn flip(bytes: &mut [u8], offset: usize, bit: usize) {
    if let Some(byte) = (bit / 8)
        .checked_sub(offset)
        .and_then(|at| bytes.get_mut(at))
    {
        *byte ^= 1 << (bit % 8);
    }
}

struct Socket<'s> {
    input: &'s [u8],
    position: usize,
    output: Vec<u8>,
    /// The most that one call reads or writes.
    step: usize,
    fault: Fault,
}

impl Transport for Socket<'_> {
    fn poll_read_twice(
        &mut self,
        _: &mut Context,
        buffer: &mut ReadBuf,
        copy: &mut Vec<u8>,
    ) -> Poll<io::Result<()>> {
        let rest = &self.input[self.position..];
        let mut bytes = rest[..rest.len().min(self.step).min(buffer.remaining())].to_vec();
        copy.extend_from_slice(&bytes);
        if let Fault::Read(bit) = self.fault {
            flip(&mut bytes, self.position, bit);
        }
        buffer.put_slice(&bytes);
        self.position += bytes.len();
        Poll::Ready(Ok(()))
    }
}

impl AsyncWrite for Socket<'_> {
    fn poll_write(
        mut self: Pin<&mut Self>,
        _: &mut Context,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        let count = bytes.len().min(self.step);
        self.output.extend_from_slice(&bytes[..count]);
        Poll::Ready(Ok(count))
    }

    fn poll_flush(self: Pin<&mut Self>, _: &mut Context) -> Poll<io::Result<()>> {
        Poll::Ready(Ok(()))
    }

    fn poll_shutdown(self: Pin<&mut Self>, _: &mut Context) -> Poll<io::Result<()>> {
        Poll::Ready(Ok(()))
    }
}

/// Damages hyper's output before the tap sees it.
struct FaultyBuffer<'t, 's>(Tap<'t, Socket<'s>>);

impl AsyncRead for FaultyBuffer<'_, '_> {
    fn poll_read(
        mut self: Pin<&mut Self>,
        context: &mut Context,
        buffer: &mut ReadBuf,
    ) -> Poll<io::Result<()>> {
        Pin::new(&mut self.0).poll_read(context, buffer)
    }
}

impl AsyncWrite for FaultyBuffer<'_, '_> {
    fn poll_write(
        mut self: Pin<&mut Self>,
        context: &mut Context,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        let mut bytes = bytes.to_vec();
        if let Fault::Write(bit) = self.0.stream.fault {
            flip(&mut bytes, self.0.stream.output.len(), bit);
        }
        Pin::new(&mut self.0).poll_write(context, &bytes)
    }

    fn poll_flush(mut self: Pin<&mut Self>, context: &mut Context) -> Poll<io::Result<()>> {
        Pin::new(&mut self.0).poll_flush(context)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, context: &mut Context) -> Poll<io::Result<()>> {
        Pin::new(&mut self.0).poll_shutdown(context)
    }
}

/// Responds with everything that hyper has read.
async fn echo(
    request: Request<Incoming>,
    transcript: &Transcript,
) -> io::Result<Response<Full<Bytes>>> {
    transcript.begin_request()?;
    let (head, body) = request.into_parts();
    let mut status = StatusCode::METHOD_NOT_ALLOWED;
    let mut text = format!("{} {} {:?}", head.method, head.uri, head.headers);
    if head.method != Method::PUT {
        let body = body.collect().await.map_err(io::Error::other)?;
        let trailers = body.trailers().cloned();
        let body = body.to_bytes();
        transcript.check_request(&head, &body, trailers.as_ref())?;
        status = StatusCode::OK;
        text += &format!(" {body:?} {trailers:?}");
    }
    transcript.check_head(&head)?;
    let content_type = HeaderValue::from_static("text/plain");
    transcript.expect(Expected {
        status,
        headers: vec![(CONTENT_TYPE, content_type.clone())],
        body: text.clone(),
        is_head: head.method == Method::HEAD,
    });
    let response = Response::builder()
        .status(status)
        .header(CONTENT_TYPE, content_type);
    response.body(Full::from(text)).map_err(io::Error::other)
}

/// Returns what the client gets, and whether the connection counts as damaged.
fn serve(input: &str, step: usize, fault: Fault) -> (String, bool) {
    let transcript = &Transcript::default();
    let mut socket = Socket {
        input: input.as_bytes(),
        position: 0,
        output: Vec::new(),
        step,
        fault,
    };
    {
        let stream = &mut socket;
        let stream = TokioIo::new(FaultyBuffer(Tap { stream, transcript }));
        let connection = http1::Builder::new()
            .header_read_timeout(None)
            .half_close(true)
            .writev(false)
            .auto_date_header(false)
            .max_buf_size(32 << 10)
            .serve_connection(stream, service_fn(|request| echo(request, transcript)));
        let mut connection = pin!(connection);
        let context = &mut Context::from_waker(Waker::noop());
        // The socket never blocks, so each poll makes progress.
        let has_ended =
            (0..100 + input.len()).any(|_| connection.as_mut().poll(context).is_ready());
        assert!(has_ended);
    }
    let output = String::from_utf8_lossy(&socket.output);
    (output.into_owned(), transcript.is_damaged())
}

fn statuses(output: &str) -> Vec<&str> {
    let responses = output.split("HTTP/1.").skip(1);
    responses.map(|response| &response[2..5]).collect()
}

#[test]
fn intact_requests_are_answered_however_their_bytes_arrive() {
    let input = [
        USUAL, CHUNKED, "\r\n", REPEATED, HEAD, CONTINUED, USUAL, MALFORMED,
    ]
    .concat();
    for step in [1, 2, 7, 64, usize::MAX] {
        let (output, is_damaged) = serve(&input, step, Fault::None);
        let expected = ["200", "200", "200", "200", "100", "200", "200", "400"];
        assert_eq!((statuses(&output), is_damaged), (expected.into(), false));
    }
}

#[test]
fn a_body_that_was_not_read_is_skipped() {
    for refused in REFUSED {
        for (next, status) in [(USUAL, "200"), (MALFORMED, "400")] {
            let (output, is_damaged) = serve(&[refused, next].concat(), usize::MAX, Fault::None);
            assert_eq!(
                (statuses(&output), is_damaged),
                (vec!["405", status], false)
            );
        }
    }
}

#[test]
fn an_oversized_head_is_not_mistaken_for_damage() {
    let long = format!("GET / HTTP/1.1\r\nA: {}", "a".repeat(100 << 10));
    let many = format!("GET / HTTP/1.1\r\n{}\r\n", "A: a\r\n".repeat(101));
    for input in [long, many] {
        for step in [100, usize::MAX] {
            let (output, is_damaged) = serve(&input, step, Fault::None);
            assert_eq!((statuses(&output), is_damaged), (vec!["431"], false));
        }
    }
}

#[test]
fn endless_padding_in_a_chunk_cannot_fill_the_memory() {
    let head = "POST / HTTP/1.1\r\nTransfer-Encoding: chunked\r\n\r\n";
    let padded = |bytes| format!("{head}0{}\r\n\r\n", " ".repeat(bytes));
    assert_eq!(statuses(&serve(&padded(100), 4096, Fault::None).0), ["200"]);
    assert_eq!(
        serve(&padded(300 << 10), 4096, Fault::None),
        (String::new(), false)
    );
}

#[test]
fn no_flip_in_a_request_changes_or_invents_a_response() {
    for request in [USUAL, CHUNKED, REPEATED] {
        let (right, _) = serve(request, usize::MAX, Fault::None);
        let mut noticed = 0;
        for bit in 0..8 * request.len() {
            let (output, is_damaged) = serve(request, usize::MAX, Fault::Read(bit));
            assert!(output == right || output.is_empty(), "bit {bit}: {output}");
            noticed += usize::from(is_damaged);
        }
        assert!(noticed > 4 * request.len(), "{noticed}");
    }
}

#[test]
fn no_flip_in_a_response_reaches_the_client() {
    for (request, step) in [(USUAL, usize::MAX), (USUAL, 50), (REFUSED[0], usize::MAX)] {
        let (right, _) = serve(request, step, Fault::None);
        // This bit turns HTTP/1.1 into HTTP/1.0, which changes neither the status nor the body.
        let version_bit = 8 * "HTTP/1.".len();
        for bit in (0..8 * right.len()).filter(|bit| *bit != version_bit) {
            let (output, is_damaged) = serve(request, step, Fault::Write(bit));
            assert!(
                is_damaged && right.starts_with(&output),
                "bit {bit}: {output}"
            );
        }
    }
}

#[test]
#[cfg(target_os = "linux")]
#[ignore = "second tier: writes to read-only memory through /proc"]
fn a_flip_in_the_name_of_a_parsed_header_is_noticed() {
    use std::os::unix::fs::FileExt;
    let memory = std::fs::File::options()
        .write(true)
        .open("/proc/self/mem")
        .expect("this process's memory");
    let repeated = "POST / HTTP/1.1\r\nIdempotency-Key: k7\r\nVia: 1\r\nVia: 2\r\n\r\n";
    for (request, damaged) in [
        (USUAL, b"h"),
        (USUAL, b"I"),
        (repeated, b"h"),
        (repeated, b"I"),
    ] {
        let Reread::Request(head) = reread::head(request.as_bytes()) else {
            panic!("{request} is malformed");
        };
        let transcript = Transcript::default();
        transcript.requests.borrow_mut().bytes = request.into();
        assert!(transcript.check_head(&head).is_ok());
        let name = head.headers.keys().next().expect("a header").as_str();
        memory
            .write_all_at(damaged, name.as_ptr().addr() as u64)
            .expect("writable memory");
        assert!(
            transcript.check_head(std::hint::black_box(&head)).is_err(),
            "{request}"
        );
    }
}

#[test]
fn a_request_sends_another_call_only_if_the_first_did_not_run() {
    let transcript = Transcript::default();
    assert!(transcript.begin_call().is_ok());
    transcript.allow_another_call();
    assert!(transcript.begin_call().is_ok());
    assert!(transcript.begin_call().is_err() && transcript.is_damaged());
}
