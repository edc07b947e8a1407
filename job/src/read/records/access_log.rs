//! Splits a line in the `common` or `combined` format of nginx and Apache:
//!
//! ```text
//! 192.0.2.7 - ann [31/Jan/2030:08:00:00 +0100] "GET /a?b=1 HTTP/1.1" 200 512 "https://example.com/" "tool/8.1"
//! ```
//!
//! Escapes such as `\x22` stay as they are written, because they may stand for bytes that are not text.

use pasc_traces::records::block::{BLOCK_BYTES, Block};

pub(super) const NAMES: [&str; 14] = [
    "ip",
    "ident",
    "user",
    "time",
    "request",
    "method",
    "path",
    "query",
    "protocol",
    "status",
    "bytes",
    "referer",
    "user_agent",
    "extra",
];

/// The values for [`NAMES`]. The error says what was expected.
pub(super) fn split(line: &str) -> Result<[&str; NAMES.len()], &'static str> {
    const CLIENT: &str = "an address, an identity and a user";
    let (client, rest) = cut(line, "] \"").ok_or("`[time] \"request\"`")?;
    let mut brackets = memchr::memrchr_iter(b'[', client.as_bytes());
    let around = |at: usize| Some((client[..at].strip_suffix(' ')?, &client[at + 1..]));
    let (client, time) = brackets.find_map(around).ok_or("a time in brackets")?;
    let (ip, client) = cut(client, " ").ok_or(CLIENT)?;
    let (ident, user) = cut(client, " ").ok_or(CLIENT)?;
    // A user's name can have spaces. But after a further column, such as the virtual host, the address would pass for the identity.
    if ident != "-" && user.contains(' ') || ip.is_empty() {
        return Err(CLIENT);
    }
    let (request, rest) = up_to_quote(rest).ok_or("a quote after the request")?;
    let (status, rest) = cut(rest, " ").ok_or("a status and a size")?;
    let (bytes, rest) = cut(rest, " ").unwrap_or((rest, ""));
    // Apache writes `-` for an empty body.
    let bytes = if bytes == "-" { "0" } else { bytes };
    if !is_number(status) || !is_number(bytes) {
        return Err("a status and a size");
    }
    let (referer, user_agent, extra) = match rest.strip_prefix('"') {
        None => ("", "", rest),
        Some(rest) => {
            let (referer, rest) = up_to_quote(rest).ok_or("a quote after the referer")?;
            let rest = rest.strip_prefix('"').and_then(up_to_quote);
            let (user_agent, extra) = rest.ok_or("a user agent in quotes")?;
            (referer, user_agent, extra)
        }
    };
    // If a line break is lost, the next request must not vanish with it.
    if cut(extra, "] \"").is_some() {
        return Err("one request, not two,");
    }
    let [method, target, protocol] = three_words(request).unwrap_or_default();
    let (path, query) = cut(target, "?").unwrap_or((target, ""));
    let [ident, user, request, referer, user_agent] = [ident, user, request, referer, user_agent]
        .map(|value| if value == "-" { "" } else { value });
    Ok([
        ip, ident, user, time, request, method, path, query, protocol, status, bytes, referer,
        user_agent, extra,
    ])
}

/// Like `str::split_once` for an ASCII separator. That takes longer to prepare its search than to scan a part of a line.
#[inline(always)]
fn cut<'t>(text: &'t str, separator: &str) -> Option<(&'t str, &'t str)> {
    let (bytes, separator) = (text.as_bytes(), separator.as_bytes());
    let mut at = 0;
    loop {
        at += find(&bytes[at..], separator[0], separator[0])?;
        if bytes[at..].starts_with(separator) {
            return Some((&text[..at], &text[at + separator.len()..]));
        }
        at += 1;
    }
}

/// The first of two bytes.
#[inline(always)]
fn find(bytes: &[u8], one: u8, other: u8) -> Option<usize> {
    let (blocks, rest) = bytes.as_chunks::<BLOCK_BYTES>();
    for (index, block) in blocks.iter().enumerate() {
        let found = Block::of(block).equal_to(one) | Block::of(block).equal_to(other);
        if found != 0 {
            return Some(index * BLOCK_BYTES + found.trailing_zeros() as usize);
        }
    }
    let last = rest
        .iter()
        .position(|byte| *byte == one || *byte == other)?;
    Some(bytes.len() - rest.len() + last)
}

/// The text before the first quote that is not escaped, and the columns after it.
fn up_to_quote(text: &str) -> Option<(&str, &str)> {
    let mut at = 0;
    loop {
        at += find(text.as_bytes().get(at..)?, b'"', b'\\')?;
        if text.as_bytes()[at] == b'"' {
            let rest = &text[at + 1..];
            let rest = if rest.is_empty() {
                rest
            } else {
                rest.strip_prefix(' ')?
            };
            return Some((&text[..at], rest));
        }
        at += 2;
    }
}

fn three_words(request: &str) -> Option<[&str; 3]> {
    let mut words = request.split_ascii_whitespace();
    let three = [words.next()?, words.next()?, words.next()?];
    words.next().is_none().then_some(three)
}

fn is_number(text: &str) -> bool {
    !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_digit())
}
