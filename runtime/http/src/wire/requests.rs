//! The second copy of a connection's requests, and its comparison with what hyper has made of the first.
//!
//! A usual request is compared directly. That comparison can only prove a match: in any other case, a second instance of hyper
//! decides. So no request counts as damaged merely because two parsers read it differently.

use super::reread::{self, BodyEnd, Reread, RereadBody};
use hyper::header::{CONTENT_LENGTH, TRANSFER_ENCODING};
use hyper::http::request::Parts;
use hyper::{HeaderMap, Version};
use std::mem::MaybeUninit;

/// More than hyper reads ahead of the routes. Only a client that pads its chunks without end gets this far beyond a claim.
const MAX_UNCLAIMED_BYTES: usize = 256 << 10;
/// Enough for the largest body in chunks of one byte.
const MAX_BYTES: usize = 16 << 20;
/// How much memory the copy keeps between requests.
const KEPT_BYTES: usize = 4 << 10;
/// hyper's own limit.
const MAX_HEADERS: usize = 100;
/// The size of hyper's first read. Beyond it, what hyper says about an incomplete head depends on how the bytes arrived.
const FIRST_READ_BYTES: usize = 8 << 10;

/// Whether more bytes can arrive.
#[derive(Clone, Copy, Default, PartialEq)]
pub(super) enum Input {
    #[default]
    Open,
    Ended,
    Failed,
}

#[derive(Default)]
pub(super) struct Requests {
    /// Begins with the current request.
    pub(super) bytes: Vec<u8>,
    pub(super) input: Input,
    /// The length of the current request with its body, once a comparison has found it.
    length: Option<usize>,
    /// Whether the current request has its response. The rest of its body may still arrive.
    is_answered: bool,
    claimed_bytes: usize,
}

impl Requests {
    pub(super) fn is_full(&self) -> bool {
        self.bytes.len() > MAX_BYTES.min(self.claimed_bytes + MAX_UNCLAIMED_BYTES)
    }

    pub(super) fn claim_bytes(&mut self) -> usize {
        self.claimed_bytes = self.bytes.len();
        self.claimed_bytes
    }

    pub(super) fn has_head(&mut self, head: &Parts) -> bool {
        if let Some((head_bytes, body_bytes)) = match_usual_head(&self.bytes, head) {
            self.length = head_bytes.checked_add(body_bytes);
            return true;
        }
        matches!(reread::head(&self.bytes), Reread::Request(again) if is_same_head(head, &again))
    }

    pub(super) fn has_request(
        &mut self,
        head: &Parts,
        body: &[u8],
        trailers: Option<&HeaderMap>,
    ) -> bool {
        if let Some((head_bytes, body_bytes)) = match_usual_head(&self.bytes, head) {
            self.length = head_bytes.checked_add(body_bytes);
            return self.bytes[head_bytes..].get(..body_bytes) == Some(body) && trailers.is_none();
        }
        let Some((again, again_body)) = reread::request(&self.bytes, self.input) else {
            return false;
        };
        self.length = again_body.request_length();
        self.length.is_some()
            && is_same_head(head, &again)
            && again_body.bytes == body
            && match (trailers, &again_body.trailers) {
                (Some(first), Some(second)) => are_same_fields(first, second),
                (first, second) => first.is_none() && second.is_none(),
            }
    }

    pub(super) fn reread_body(&self) -> Option<RereadBody> {
        let (_, mut body) = reread::request(&self.bytes, self.input)?;
        if self.input == Input::Failed {
            body.end = BodyEnd::Lost;
        }
        Some(body)
    }

    /// Whether hyper is right to refuse the next request as malformed or too large.
    pub(super) fn is_malformed(&mut self) -> bool {
        self.drop_answered()
            && match reread::head(&self.bytes) {
                Reread::Request(_) => false,
                Reread::Malformed => true,
                Reread::Incomplete => self.bytes.len() > FIRST_READ_BYTES,
            }
    }

    pub(super) fn note_answered(&mut self) {
        self.is_answered = true;
        if self.length.is_some_and(|length| length <= self.bytes.len()) {
            self.drop_answered();
        }
    }

    /// Moves on to the next request. Returns `false` if the copy does not have the whole of the answered one.
    pub(super) fn drop_answered(&mut self) -> bool {
        if !std::mem::take(&mut self.is_answered) {
            return true;
        }
        let length = self.length.take();
        let length =
            length.or_else(|| reread::request(&self.bytes, self.input)?.1.request_length());
        let Some(length) = length.filter(|length| *length <= self.bytes.len()) else {
            return false;
        };
        self.bytes.drain(..length);
        self.bytes.shrink_to(KEPT_BYTES);
        self.claimed_bytes = 0;
        true
    }
}

fn is_same_head(first: &Parts, second: &Parts) -> bool {
    first.method == second.method
        && first.uri.to_string() == second.uri.to_string()
        && first.version == second.version
        && are_same_fields(&first.headers, &second.headers)
}

/// `==` looks up only the names of its left side. If one of those is damaged, neither map has a value for it, so they count as equal.
fn are_same_fields(first: &HeaderMap, second: &HeaderMap) -> bool {
    let is_in_both = |name| first.get_all(name) == second.get_all(name);
    first.len() == second.len() && first.keys().chain(second.keys()).all(is_in_both)
}

/// The lengths of the head and the body, if `bytes` begin with `head`, and have neither chunks, a repeated header nor an absolute URL.
fn match_usual_head(bytes: &[u8], head: &Parts) -> Option<(usize, usize)> {
    let mut headers = [const { MaybeUninit::uninit() }; MAX_HEADERS];
    let mut request = httparse::Request::new(&mut []);
    let parsed = request.parse_with_uninit_headers(bytes, &mut headers);
    let httparse::Status::Complete(head_bytes) = parsed.ok()? else {
        return None;
    };
    let target = request.path?;
    let (path, query) = match target.split_once('?') {
        Some((path, query)) => (path, Some(query)),
        None => (target, None),
    };
    let version = [Version::HTTP_10, Version::HTTP_11].get(usize::from(request.version?))?;
    let is_same = head.method == request.method?
        && head.version == *version
        && head.uri.authority().is_none()
        && head.uri.path() == path
        && head.uri.query() == query
        && head.headers.len() == request.headers.len()
        && head.headers.keys_len() == request.headers.len();
    if !is_same {
        return None;
    }
    let mut body_bytes = 0;
    for header in request.headers.iter() {
        // Looking up the written name also checks the map's index, and that hyper has recognised a standard name.
        let value = head.headers.get(header.name)?;
        if value != header.value || header.name.eq_ignore_ascii_case(TRANSFER_ENCODING.as_str()) {
            return None;
        }
        if header.name.eq_ignore_ascii_case(CONTENT_LENGTH.as_str()) {
            body_bytes = str::from_utf8(header.value).ok()?.parse().ok()?;
        }
    }
    Some((head_bytes, body_bytes))
}
