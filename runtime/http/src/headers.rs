//! Finds the headers that hyper has no constant for.

use hyper::HeaderMap;
use hyper::header::HeaderValue;

/// The values of a header, whose name must be in lower case.
///
/// The map's own lookup checks and hashes the name each time, which takes longer than this search. A `static HeaderName` would lie in
/// writable memory, where one flip could hide a header from both sides.
pub(crate) fn values<'h>(
    headers: &'h HeaderMap,
    name: &'static str,
) -> impl Iterator<Item = &'h HeaderValue> {
    let found = headers.keys().find(|key| key.as_str() == name);
    found.into_iter().flat_map(|key| headers.get_all(key))
}

pub(crate) fn first<'h>(headers: &'h HeaderMap, name: &'static str) -> Option<&'h HeaderValue> {
    values(headers, name).next()
}
