//! Who is calling, and whether they may.

use crate::problem::Problem;
use crate::sites::Sites;
use crate::tokens::Table;
use hyper::header::{AUTHORIZATION, CONTENT_ENCODING, CONTENT_TYPE, HeaderName, TRANSFER_ENCODING};
use hyper::{HeaderMap, StatusCode};
use pasc_vm::frame::MAX_ADDRESS_BYTES;
use std::hash::{BuildHasher, RandomState};
use std::sync::Arc;

/// The name of a caller, which becomes `sender`. Each side has its own copy.
pub(crate) type Name = Arc<str>;

/// For each side: the name in the client's certificate if it has one, or why the certificate is refused.
pub(crate) type Certified = [Result<Option<Name>, String>; 2];

/// Refuses a name that could be mistaken for an anonymous caller, a connection or the service itself.
pub(crate) fn caller_name(name: &str, service: &str) -> Result<Name, String> {
    if !(1..=MAX_ADDRESS_BYTES).contains(&name.len()) {
        Err(format!(
            "a caller's name has 1 to {MAX_ADDRESS_BYTES} bytes"
        ))
    } else if name.starts_with(['#', '~']) {
        Err("a caller's name cannot begin with `#` or `~`".to_owned())
    } else if name == service {
        Err(format!("`{service}` is the name of the service itself"))
    } else {
        Ok(name.into())
    }
}

/// With [`random_bits`], a name that no other request has, on any member.
pub(crate) fn anonymous(bits: u128) -> Name {
    let name: [u8; 33] = std::array::from_fn(|index| match index {
        0 => b'~',
        _ => b"0123456789abcdef"[(bits >> (4 * (index - 1))) as usize % 16],
    });
    str::from_utf8(&name).unwrap_or_default().into()
}

pub(crate) fn random_bits() -> u128 {
    u128::from(random()) << 64 | u128::from(random())
}

/// The standard library seeds its hashers from the system's random numbers, and gives each one another key.
pub(crate) fn random() -> u64 {
    RandomState::new().hash_one(())
}

#[derive(Clone)]
pub(crate) struct Access {
    pub(crate) needs_token: bool,
    /// A web page can point its own host name at a loopback port. Without TLS or tokens, only `Host` gives that away.
    pub(crate) checks_host: bool,
    pub(crate) sites: Sites,
}

impl Access {
    /// The caller's name; `None` if it is anonymous. `certified` is the name in its certificate.
    pub(crate) fn admit(
        &self,
        headers: &HeaderMap,
        certified: Option<Name>,
        tokens: Option<&Table>,
    ) -> Result<Option<Name>, Problem> {
        if !self.needs_token {
            return Ok(certified);
        }
        let (name, detail) = match headers.get(AUTHORIZATION) {
            None => (certified, "send the header `Authorization: Bearer TOKEN`"),
            Some(value) => {
                let parts = value.to_str().ok().and_then(|it| it.split_once(' '));
                let bearer = parts.filter(|(scheme, _)| scheme.eq_ignore_ascii_case("bearer"));
                let name = bearer.and_then(|(_, token)| tokens?.name(token.trim()));
                (name, "Authorization: this is not a known bearer token")
            }
        };
        name.map(Some).ok_or_else(|| unauthorized(detail))
    }
}

pub(crate) fn unauthorized(detail: &str) -> Problem {
    Problem::new(StatusCode::UNAUTHORIZED, "unauthorized", detail)
}

/// A form on any web page can post the other types.
pub(crate) fn check_is_json(headers: &HeaderMap) -> Result<(), Problem> {
    let is_json = headers.get(CONTENT_TYPE).is_none_or(|value| {
        let essence = value.to_str().unwrap_or_default().split(';').next();
        essence.is_some_and(|it| it.trim().eq_ignore_ascii_case("application/json"))
    });
    let detail =
        "Content-Type: expected application/json; with curl, use `--json` in place of `-d`";
    is_json
        .then_some(())
        .ok_or_else(|| Problem::new(StatusCode::UNSUPPORTED_MEDIA_TYPE, "not-json", detail))
}

/// Refuses a body that is compressed.
pub(crate) fn check_codings(headers: &HeaderMap) -> Result<(), Problem> {
    let has_other = |name: HeaderName, known: &[u8]| {
        let mut codings = headers
            .get_all(name)
            .into_iter()
            .flat_map(|it| it.as_bytes().split(|byte| *byte == b','));
        codings
            .any(|it| !it.trim_ascii().is_empty() && !it.trim_ascii().eq_ignore_ascii_case(known))
    };
    if has_other(TRANSFER_ENCODING, b"chunked") {
        return Err(Problem::new(
            StatusCode::NOT_IMPLEMENTED,
            "encoded",
            "Transfer-Encoding: only `chunked` is supported",
        ));
    }
    if has_other(CONTENT_ENCODING, b"identity") {
        Err(Problem::encoded())
    } else {
        Ok(())
    }
}
