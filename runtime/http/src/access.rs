//! Who is calling, and whether they may.

use crate::problem::Problem;
use crate::tokens::Tokens;
use hyper::header::{AUTHORIZATION, CONTENT_TYPE, HOST, ORIGIN};
use hyper::http::uri::Authority;
use hyper::{HeaderMap, StatusCode};
use pasc_host::guard::Guarded;
use pasc_vm::frame::MAX_ADDRESS_BYTES;
use std::hash::{BuildHasher, RandomState};
use std::net::IpAddr;
use std::sync::Arc;

/// The name of a caller. It becomes `sender`, so a flipped bit in it would be stored.
pub(crate) type Name = Arc<Guarded<String>>;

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
        Ok(guarded(name.to_owned()))
    }
}

fn guarded(name: String) -> Name {
    Arc::new(Guarded::new("the name of a caller", name))
}

/// A name that no other request has, on any member.
pub(crate) fn anonymous() -> Name {
    let bits = u128::from(random()) << 64 | u128::from(random());
    let digit = |place: u32| char::from(b"0123456789abcdef"[(bits >> (4 * place)) as usize % 16]);
    guarded(std::iter::once('~').chain((0..32).map(digit)).collect())
}

/// The standard library seeds its hashers from the system's random numbers, and gives each one another key.
pub(crate) fn random() -> u64 {
    RandomState::new().hash_one(())
}

pub(crate) struct Access {
    pub(crate) tokens: Option<Arc<Tokens>>,
    /// A web page can point its own host name at a loopback port. Without TLS, only `Host` gives that away.
    pub(crate) checks_host: bool,
}

impl Access {
    /// The caller's name; `None` if it is anonymous. `certified` is the name in its certificate.
    pub(crate) fn admit(
        &self,
        headers: &HeaderMap,
        certified: Option<Name>,
    ) -> Result<Option<Name>, Problem> {
        self.check_site(headers)?;
        let Some(tokens) = &self.tokens else {
            return Ok(certified);
        };
        let (name, detail) = match headers.get(AUTHORIZATION) {
            None => (certified, "send the header `Authorization: Bearer TOKEN`"),
            Some(value) => {
                let parts = value.to_str().ok().and_then(|it| it.split_once(' '));
                let bearer = parts.filter(|(scheme, _)| scheme.eq_ignore_ascii_case("bearer"));
                let name = bearer.and_then(|(_, token)| tokens.name(token.trim()));
                (name, "Authorization: this is not a known bearer token")
            }
        };
        name.map(Some).ok_or_else(|| unauthorized(detail))
    }

    /// Refuses what a page of another site makes a browser send.
    fn check_site(&self, headers: &HeaderMap) -> Result<(), Problem> {
        let text = |name| Some(headers.get(name)?.to_str().unwrap_or_default());
        let host = text(HOST);
        let is_foreign =
            |origin: &str| origin.split_once("://").is_none_or(|it| Some(it.1) != host);
        let detail = if text(ORIGIN).is_some_and(is_foreign) {
            "Origin: requests from other sites are refused"
        } else if self.checks_host && !host.is_none_or(is_loopback) {
            "Host: this port serves only `localhost` and loopback addresses"
        } else {
            return Ok(());
        };
        Err(Problem::new(StatusCode::FORBIDDEN, "cross-site", detail))
    }
}

pub(crate) fn unauthorized(detail: &str) -> Problem {
    Problem::new(StatusCode::UNAUTHORIZED, "unauthorized", detail)
}

fn is_loopback(authority: &str) -> bool {
    authority.parse::<Authority>().is_ok_and(|authority| {
        let host = authority.host().trim_matches(['[', ']']);
        let ip = host.parse::<IpAddr>().map(|ip| ip.to_canonical());
        host.eq_ignore_ascii_case("localhost") || ip.is_ok_and(|ip| ip.is_loopback())
    })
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
