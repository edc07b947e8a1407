//! `Content-Digest` (RFC 9530), which protects a body all the way between the client and the checksum of a frame.

use crate::headers::{first, values};
use crate::problem::Problem;
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use hyper::header::TRAILER;
use hyper::{HeaderMap, StatusCode};
use sha2::{Digest, Sha256, Sha512};

pub(crate) const HEADER: &str = "content-digest";
const WANT_HEADER: &str = "want-content-digest";

#[derive(Clone, Copy)]
pub(crate) enum Algorithm {
    Sha256,
    Sha512,
}

impl Algorithm {
    /// The value of the header for a body.
    pub(crate) fn field(self, body: &[u8]) -> String {
        let name = match self {
            Algorithm::Sha256 => "sha-256",
            Algorithm::Sha512 => "sha-512",
        };
        format!("{name}=:{}:", self.encode(body))
    }

    fn encode(self, body: &[u8]) -> String {
        match self {
            Algorithm::Sha256 => STANDARD.encode(Sha256::digest(body)),
            Algorithm::Sha512 => STANDARD.encode(Sha512::digest(body)),
        }
    }
}

/// The members of a header that name a known algorithm, with their values.
fn members<'h>(
    headers: &'h HeaderMap,
    name: &'static str,
) -> impl Iterator<Item = (Algorithm, &'h str)> {
    let lines = values(headers, name);
    let members = lines.flat_map(|line| line.to_str().unwrap_or_default().split(','));
    members.filter_map(|member| {
        let (name, value) = member.split(';').next()?.trim().split_once('=')?;
        match name {
            "sha-256" => Some((Algorithm::Sha256, value)),
            "sha-512" => Some((Algorithm::Sha512, value)),
            _ => None,
        }
    })
}

/// The algorithm for the response, if the client uses digests.
pub(crate) fn wanted(headers: &HeaderMap) -> Option<Algorithm> {
    let weighted = members(headers, WANT_HEADER)
        .filter_map(|(algorithm, weight)| Some((algorithm, weight.parse::<u8>().ok()?)));
    let preferred = weighted.filter(|it| it.1 > 0).max_by_key(|it| it.1);
    let used = || members(headers, HEADER).next().map(|it| it.0);
    preferred.map(|it| it.0).or_else(used)
}

/// A header without a known algorithm is refused, because its sender relies on the check.
pub(crate) fn check(headers: &HeaderMap, body: &[u8]) -> Result<(), Problem> {
    if first(headers, HEADER).is_none() {
        return Ok(());
    }
    if members(headers, HEADER).next().is_none() {
        return Err(Problem::invalid(
            "Content-Digest: expected `sha-256=:BASE64:` or `sha-512=:BASE64:`",
        ));
    }
    for (algorithm, value) in members(headers, HEADER) {
        let given = value.strip_prefix(':').and_then(|it| it.strip_suffix(':'));
        let given = given.map(|it| it.trim_end_matches('='));
        if given != Some(algorithm.encode(body).trim_end_matches('=')) {
            let detail = "Content-Digest: it does not match the body; the call did not run";
            return Err(Problem::new(
                StatusCode::BAD_REQUEST,
                "wrong-digest",
                detail,
            ));
        }
    }
    Ok(())
}

/// A digest that was announced as a trailer must arrive, because a proxy may have dropped it.
pub(crate) fn check_trailers(
    headers: &HeaderMap,
    trailers: Option<&HeaderMap>,
    body: &[u8],
) -> Result<(), Problem> {
    let mut announced = headers
        .get_all(TRAILER)
        .into_iter()
        .flat_map(|it| it.to_str().unwrap_or_default().split(','));
    match trailers.filter(|it| first(it, HEADER).is_some()) {
        Some(trailers) => check(trailers, body),
        None if announced.any(|it| HEADER.eq_ignore_ascii_case(it.trim()))
            && first(headers, HEADER).is_none() =>
        {
            Err(Problem::invalid(
                "Trailer: it announces `Content-Digest`, but none has arrived",
            ))
        }
        None => Ok(()),
    }
}
