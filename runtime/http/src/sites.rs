//! The host names that the service answers to, and the web pages that may call it (CORS).

use crate::problem::Problem;
use hyper::header::{self, HOST, HeaderName, HeaderValue, ORIGIN};
use hyper::http::request::Parts;
use hyper::http::uri::Authority;
use hyper::{Method, StatusCode, Version};
use std::net::IpAddr;

/// Both in lower case.
#[derive(Clone, Default)]
pub struct Sites {
    hosts: Vec<String>,
    origins: Vec<String>,
}

/// Parses `host` or `host:port`.
fn authority(text: &str) -> Option<Authority> {
    let parsed: Authority = text.parse().ok()?;
    let rest = text.strip_prefix(parsed.host())?;
    (rest.is_empty()
        || rest
            .strip_prefix(':')?
            .bytes()
            .all(|it| it.is_ascii_digit()))
    .then_some(parsed)
}

/// An origin as a browser writes it.
fn origin(text: &str) -> Option<String> {
    let text = text.to_ascii_lowercase();
    let (scheme, rest) = text.strip_suffix('/').unwrap_or(&text).split_once("://")?;
    let place = authority(rest).filter(|_| !rest.contains('*'))?;
    let is_usual_port = matches!(
        (scheme, place.port_u16()),
        ("http", Some(80)) | ("https", Some(443))
    );
    Some(format!(
        "{scheme}://{}",
        if is_usual_port { place.host() } else { rest }
    ))
}

fn is_loopback(host: &str) -> bool {
    let ip = host.trim_matches(['[', ']']).parse::<IpAddr>();
    host.eq_ignore_ascii_case("localhost") || ip.is_ok_and(|ip| ip.to_canonical().is_loopback())
}

/// The host that a request is for, by RFC 9112, section 3.2.
fn target(head: &Parts) -> Result<Option<Authority>, Problem> {
    let wrong =
        || Problem::invalid("Host: expected one such header, with a host name and perhaps a port");
    let mut values = head.headers.get_all(HOST).iter();
    let host = match (values.next(), values.next()) {
        (None, _) if head.version < Version::HTTP_11 => None,
        (Some(value), None) if value.is_empty() => None,
        (Some(value), None) => Some(value.to_str().ok().and_then(authority).ok_or_else(wrong)?),
        _ => return Err(wrong()),
    };
    Ok(head.uri.authority().cloned().or(host))
}

impl Sites {
    /// The error is a sentence.
    pub fn new(hosts: &[String], origins: &[String]) -> Result<Sites, String> {
        let host = |text: &String| {
            let found = authority(text)
                .filter(|_| !text.contains('*'))
                .map(|it| it.host().to_ascii_lowercase());
            found.ok_or_else(|| {
                format!(
                    "`{}` is not a host name; write it like `shop.example`",
                    text.escape_debug()
                )
            })
        };
        let origin = |text: &String| {
            origin(text).ok_or_else(|| {
                format!(
                    "`{}` is not an origin; write it like `https://shop.example`",
                    text.escape_debug()
                )
            })
        };
        Ok(Sites {
            hosts: hosts.iter().map(host).collect::<Result<_, _>>()?,
            origins: origins.iter().map(origin).collect::<Result<_, _>>()?,
        })
    }

    /// Refuses what a page of another site makes a browser send. With `is_open`, neither TLS nor a token protects the port.
    pub(crate) fn check(&self, head: &Parts, is_open: bool) -> Result<(), Problem> {
        let target = target(head)?;
        let is_own = |origin: &HeaderValue| {
            let place = origin.to_str().ok().and_then(|it| it.split_once("://"));
            place
                .zip(target.as_ref())
                .is_some_and(|((_, place), target)| target == place)
        };
        let is_known = |host: &str| {
            is_loopback(host) || self.hosts.iter().any(|it| it.eq_ignore_ascii_case(host))
        };
        let detail = if !head
            .headers
            .get_all(ORIGIN)
            .iter()
            .all(|it| self.allows(it) || is_own(it))
        {
            "Origin: requests from other sites are refused, unless `--allow-origin` names them"
        } else if (is_open || !self.hosts.is_empty())
            && target.as_ref().is_some_and(|it| !is_known(it.host()))
        {
            "Host: this port serves only `localhost`, loopback addresses and the names in `--allow-host`"
        } else {
            return Ok(());
        };
        Err(Problem::new(StatusCode::FORBIDDEN, "cross-site", detail))
    }

    fn allows(&self, origin: &HeaderValue) -> bool {
        self.origins.iter().any(|it| it == origin)
    }

    pub(crate) fn is_preflight(&self, head: &Parts) -> bool {
        head.method == Method::OPTIONS
            && head
                .headers
                .contains_key(header::ACCESS_CONTROL_REQUEST_METHOD)
            && head.headers.get(ORIGIN).is_some_and(|it| self.allows(it))
    }

    /// The headers of the response that a browser looks at.
    pub(crate) fn grants(&self, head: &Parts) -> Vec<(HeaderName, HeaderValue)> {
        let (mut grants, fixed) = (Vec::new(), HeaderValue::from_static);
        if self.origins.is_empty() {
            return grants;
        }
        grants.push((header::VARY, fixed("Origin")));
        if let Some(origin) = head.headers.get(ORIGIN).filter(|it| self.allows(it)) {
            grants.push((header::ACCESS_CONTROL_ALLOW_ORIGIN, origin.clone()));
            grants.push((header::ACCESS_CONTROL_ALLOW_CREDENTIALS, fixed("true")));
            grants.push((
                header::ACCESS_CONTROL_EXPOSE_HEADERS,
                fixed("Retry-After, Content-Digest"),
            ));
        }
        if self.is_preflight(head) {
            grants.push((
                header::ACCESS_CONTROL_ALLOW_METHODS,
                fixed("GET, HEAD, POST, DELETE"),
            ));
            grants.push((header::ACCESS_CONTROL_MAX_AGE, fixed("600")));
            for wanted in head.headers.get_all(header::ACCESS_CONTROL_REQUEST_HEADERS) {
                grants.push((header::ACCESS_CONTROL_ALLOW_HEADERS, wanted.clone()));
            }
        }
        grants
    }
}
