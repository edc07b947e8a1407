//! Who is calling, and whether they may.

use crate::problem::Problem;
use crate::sites::Sites;
use crate::tokens::Table;
use hyper::header::{
    AUTHORIZATION, CONTENT_ENCODING, CONTENT_TYPE, HOST, HeaderName, ORIGIN, TRANSFER_ENCODING,
};
use hyper::http::request::Parts;
use hyper::{HeaderMap, StatusCode};
use pasc_vm::frame::MAX_ADDRESS_BYTES;
use std::cell::RefCell;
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
    let digit = |nibble: u8| nibble + if nibble < 10 { b'0' } else { b'a' - 10 };
    let mut name = [b'~'; 33];
    let (pairs, _) = name[1..].as_chunks_mut::<2>();
    for (pair, byte) in pairs.iter_mut().zip(bits.to_le_bytes()) {
        *pair = [digit(byte % 16), digit(byte / 16)];
    }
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
    /// See [`Sites::check`]. `usual` holds the last `Host` that was allowed: nearly all requests have the same, and parsing it is costly.
    pub(crate) fn check_site(&self, head: &Parts, usual: &RefCell<Vec<u8>>) -> Result<(), Problem> {
        let mut hosts = head.headers.get_all(HOST).iter();
        let host = hosts.next().filter(|host| {
            !host.is_empty()
                && hosts.next().is_none()
                && head.uri.authority().is_none()
                && !head.headers.contains_key(ORIGIN)
        });
        let mut usual = usual.borrow_mut();
        if host.is_some_and(|host| host.as_bytes() == *usual) {
            return Ok(());
        }
        self.sites.check(head, self.checks_host)?;
        if let Some(host) = host {
            host.as_bytes().clone_into(&mut usual);
        }
        Ok(())
    }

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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_allowed_host_lets_no_other_request_through() {
        let access = Access {
            needs_token: false,
            checks_host: true,
            sites: Sites::default(),
        };
        let usual = RefCell::default();
        let is_allowed = |target: &str, headers: &[(&str, &str)]| {
            let mut request = hyper::Request::post(target);
            for (name, value) in headers {
                request = request.header(*name, *value);
            }
            let (head, ()) = request.body(()).expect("a request").into_parts();
            access.check_site(&head, &usual).is_ok()
        };
        let (own, other) = (("host", "localhost:80"), ("host", "shop.example"));
        for _ in 0..2 {
            assert!(is_allowed("/", &[own]));
            assert!(!is_allowed("/", &[own, own]));
            assert!(!is_allowed("/", &[own, ("origin", "https://shop.example")]));
            assert!(!is_allowed("http://shop.example/", &[own]));
            assert!(is_allowed("http://localhost/", &[other]));
            assert!(!is_allowed("/", &[other]));
        }
    }
}
