//! The second copy of a connection's responses, and its comparison with the bytes that hyper wants to write.

use hyper::StatusCode;
use hyper::header::{HeaderName, HeaderValue};
use std::collections::VecDeque;
use std::mem::MaybeUninit;

/// hyper sends this by itself, when a body is first read after `Expect: 100-continue`.
const CONTINUE: &[u8] = b"HTTP/1.1 100 Continue\r\n\r\n";
const END_OF_HEAD: &[u8] = b"\r\n\r\n";
const DATE_BYTES: usize = "Sun, 06 Nov 1994 08:49:37 GMT".len();
/// The statuses with which hyper refuses a request by itself.
const REFUSALS: [StatusCode; 3] = [
    StatusCode::BAD_REQUEST,
    StatusCode::URI_TOO_LONG,
    StatusCode::REQUEST_HEADER_FIELDS_TOO_LARGE,
];
/// The response to a preflight can repeat each of the request's 100 headers.
const MAX_HEADERS: usize = 128;
/// Each write is compared again, and a slow client takes only a part of it.
const MAX_WRITE_BYTES: usize = 256 << 10;
/// How much memory the copy keeps between responses.
const KEPT_BYTES: usize = 4 << 10;

/// A response, without what hyper adds: the version of HTTP, `Content-Length`, `Connection` and `Date`.
pub(crate) struct Expected {
    pub(crate) status: StatusCode,
    pub(crate) headers: Vec<(HeaderName, HeaderValue)>,
    pub(crate) body: String,
    /// Whether the request has the method `HEAD`, so that the body is left out.
    pub(crate) is_head: bool,
}

#[derive(Default)]
pub(super) struct Responses {
    waiting: VecDeque<Expected>,
    /// The response that is being written.
    current: Vec<u8>,
    written_bytes: usize,
    /// The length of `current` again. A damaged length could let part of a head through, which some clients take for a response.
    total_bytes: usize,
}

impl Responses {
    pub(super) fn expect(&mut self, response: Expected) {
        self.waiting.push_back(response);
    }

    /// The part of `offered` to write now, unless it differs. `is_malformed` confirms a refusal that hyper has made by itself.
    pub(super) fn approve<'o>(
        &mut self,
        offered: &'o [u8],
        is_malformed: impl FnOnce() -> bool,
    ) -> Option<&'o [u8]> {
        if self.current.is_empty() {
            self.total_bytes += self.begin(offered, is_malformed)?;
        }
        if self.current.len() != self.total_bytes {
            return None;
        }
        let rest = self.current.get(self.written_bytes..)?;
        let count = offered.len().min(rest.len()).min(MAX_WRITE_BYTES);
        Some(&offered[..count]).filter(|part| **part == rest[..count])
    }

    pub(super) fn note_written(&mut self, count: usize) {
        self.written_bytes += count;
        if self.written_bytes == self.total_bytes {
            (self.written_bytes, self.total_bytes) = (0, 0);
            self.current.clear();
            self.current.shrink_to(KEPT_BYTES);
        }
    }

    /// hyper always offers a whole head. It is copied before it is checked, so that no flip fits in between. Returns the length of the
    /// response.
    fn begin(&mut self, offered: &[u8], is_malformed: impl FnOnce() -> bool) -> Option<usize> {
        let mut line_ends = memchr::memchr_iter(b'\n', offered).map(|at| at + 1);
        let head_bytes = line_ends.find(|end| offered[..*end].ends_with(END_OF_HEAD))?;
        self.current.extend_from_slice(&offered[..head_bytes]);
        if self.current == CONTINUE {
            return Some(head_bytes);
        }
        let Some(mut expected) = self.waiting.pop_front() else {
            let mut refusals = REFUSALS.into_iter().map(Expected::refusal);
            let is_refusal =
                refusals.any(|mut refusal| refusal.match_head(&self.current).is_some());
            return (is_refusal && is_malformed()).then_some(head_bytes);
        };
        let usual = expected.match_usual_head(&self.current);
        usual.or_else(|| expected.match_head(&self.current))?;
        if expected.is_head || expected.status == StatusCode::NO_CONTENT {
            return Some(head_bytes);
        }
        self.current.extend_from_slice(expected.body.as_bytes());
        Some(head_bytes + expected.body.len())
    }
}

impl Expected {
    fn refusal(status: StatusCode) -> Expected {
        Expected {
            status,
            headers: Vec::new(),
            body: String::new(),
            is_head: false,
        }
    }

    /// Compares the head with what hyper usually writes, which needs no parser. It can only prove a match.
    fn match_usual_head(&self, head: &[u8]) -> Option<()> {
        let mut rest = head.strip_prefix(b"HTTP/1.1 ")?;
        rest = rest
            .strip_prefix(self.status.as_str().as_bytes())?
            .strip_prefix(b" ")?;
        rest = rest.strip_prefix(self.status.canonical_reason()?.as_bytes())?;
        for (name, value) in &self.headers {
            rest = rest
                .strip_prefix(b"\r\n")?
                .strip_prefix(name.as_str().as_bytes())?;
            rest = rest.strip_prefix(b": ")?.strip_prefix(value.as_bytes())?;
        }
        rest = rest.strip_prefix(b"\r\ncontent-length: ")?;
        let mut length = 0_usize;
        rest.first().filter(|digit| (b'1'..=b'9').contains(digit))?;
        while let [digit @ b'0'..=b'9', after @ ..] = rest {
            length = length
                .checked_mul(10)?
                .checked_add(usize::from(digit - b'0'))?;
            rest = after;
        }
        if let Some(date) = rest.strip_prefix(b"\r\ndate: ") {
            let (date, after) = date.split_first_chunk::<DATE_BYTES>()?;
            let is_printable = date.iter().all(|byte| (b' '..=b'~').contains(byte));
            rest = is_printable.then_some(after)?;
        }
        let has_length = self.status != StatusCode::NO_CONTENT && length == self.body.len();
        (has_length && rest == END_OF_HEAD).then_some(())
    }

    /// Removes each header that it finds, so that none can count twice.
    fn match_head(&mut self, head: &[u8]) -> Option<()> {
        let mut headers = [const { MaybeUninit::uninit() }; MAX_HEADERS];
        let mut response = httparse::Response::new(&mut []);
        let parser = httparse::ParserConfig::default();
        let parsed = parser.parse_response_with_uninit_headers(&mut response, head, &mut headers);
        let mut length = None;
        for header in response.headers.iter() {
            match header.name {
                "connection" | "date" => {}
                // A flip can turn the space before a number into a zero.
                "content-length" if matches!(header.value, [b'0', _, ..]) => return None,
                "content-length" => length = Some(str::from_utf8(header.value).ok()?.parse().ok()?),
                _ => {
                    let is_same = |(name, value): &(HeaderName, HeaderValue)| {
                        name.as_str() == header.name && value == header.value
                    };
                    let index = self.headers.iter().position(is_same)?;
                    self.headers.swap_remove(index);
                }
            }
        }
        let needs_length =
            self.status != StatusCode::NO_CONTENT && !(self.is_head && self.body.is_empty());
        // The parser also accepts a line without a carriage return, which some clients do not.
        let returns = memchr::memchr_iter(b'\r', head).count();
        let is_same = parsed == Ok(httparse::Status::Complete(head.len()))
            && self
                .status
                .canonical_reason()
                .is_none_or(|reason| response.reason == Some(reason))
            && returns == response.headers.len() + 2
            && response.code == Some(self.status.as_u16())
            && self.headers.is_empty()
            && length == needs_length.then_some(self.body.len());
        is_same.then_some(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const RESPONSE: &[u8] = b"HTTP/1.1 200 OK\r\ncontent-length: 2\r\n\r\n{}";

    /// `stale_bytes` are left of an earlier, equal response, as after a flip in the length of the copy.
    fn approved(stale_bytes: usize) -> Option<&'static [u8]> {
        let mut responses = Responses::default();
        responses.current.extend(&RESPONSE[..stale_bytes]);
        responses.expect(Expected {
            body: "{}".to_owned(),
            ..Expected::refusal(StatusCode::OK)
        });
        responses.approve(RESPONSE, || false)
    }

    #[test]
    fn a_damaged_length_lets_no_part_of_a_head_through() {
        assert_eq!(approved(0), Some(RESPONSE));
        for stale_bytes in 1..=RESPONSE.len() {
            assert_eq!(approved(stale_bytes), None);
        }
    }
}
