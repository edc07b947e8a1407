//! Makes each response twice: hyper gets the first, and the connection's transcript the second.

use super::{Exchange, Front, quotes_integers};
use crate::catalog::Catalog;
use crate::digest::{self, Algorithm};
use crate::gateway::{CALL_TIME, Received};
use crate::problem::{Page, Problem};
use crate::wire::{Expected, Mismatch, Transcript};
use http_body_util::Full;
use hyper::body::Bytes;
use hyper::header::{CACHE_CONTROL, CONTENT_TYPE, HeaderName, HeaderValue};
use hyper::http::request::Parts;
use hyper::{Method, Response, StatusCode};
use pasc_core::service::calls::{Answer, Outcome};
use pasc_host::guard::both;

/// All that a response takes from the head of its request. Each side reads it before the head is checked, so one check is enough.
pub(super) struct Wishes {
    /// The number of the request.
    request: u64,
    pub(super) quotes_integers: bool,
    digest: Option<Algorithm>,
    /// The headers for a browser.
    grants: Vec<(HeaderName, HeaderValue)>,
    is_preflight: bool,
    is_post: bool,
    is_head: bool,
}

/// The response, as each side has made it.
pub(super) struct Pages {
    /// The number of the request. Several functions return both pages through one pointer. If that is damaged, the pages of an
    /// earlier request stay in their place, and only this number tells them apart.
    request: u64,
    sides: [Page; 2],
}

impl Pages {
    pub(super) fn first(&self) -> &Page {
        &self.sides[0]
    }

    fn of_request(self, request: u64) -> Option<[Page; 2]> {
        if self.request == request {
            return Some(self.sides);
        }
        // The earlier request has already freed their memory.
        std::mem::forget(self);
        None
    }
}

impl Front {
    pub(super) fn wishes(&self, side: usize, head: &Parts) -> Wishes {
        let sites = &self.access[side].sites;
        Wishes {
            request: self.requests.get(),
            // A request with a wrong value is not admitted.
            quotes_integers: quotes_integers(head).unwrap_or(false),
            digest: digest::wanted(&head.headers),
            grants: sites.grants(head),
            is_preflight: sites.is_preflight(head),
            is_post: head.method == Method::POST,
            is_head: head.method == Method::HEAD,
        }
    }

    pub(super) fn pages(
        &self,
        wishes: &[Wishes; 2],
        page: impl Fn(usize) -> Result<Page, Problem>,
    ) -> Result<Pages, Problem> {
        let sides = self.gateway.agree(page)?;
        let request = wishes[0].request;
        Ok(Pages { request, sides })
    }

    /// Renders an answer with the types of the version that gave it.
    pub(super) async fn render(
        &self,
        exchange: &Exchange<'_>,
        received: &Received,
        answer: &Answer<'_>,
        page: impl Fn(&Catalog, &Answer, bool) -> Page,
    ) -> Result<Pages, Problem> {
        let fits =
            |catalog: &Catalog| answer.outcome != Outcome::Replied || catalog.knows(answer.version);
        let catalogs = self.gateway.catalogs(CALL_TIME, fits).await;
        let catalogs = catalogs.ok_or_else(Problem::unanswered)?;
        self.pages(exchange.wishes, |side| {
            let answer = self.intact(received.answer())?;
            Ok(page(
                &catalogs[side],
                &answer,
                exchange.wishes[side].quotes_integers,
            ))
        })
    }

    pub(super) fn response(
        &self,
        head: Parts,
        pages: Pages,
        wishes: &[Wishes; 2],
        transcript: &Transcript,
    ) -> Result<Response<Full<Bytes>>, Mismatch> {
        let pages = pages.of_request(wishes[1].request);
        let pages = pages.ok_or_else(|| transcript.mismatch())?;
        let [headers, headers_again] = both(|side| wishes[side].headers(&pages[side]));
        // A refusal may rest on the head as it was after the check of a call.
        if pages[0].is_problem || !transcript.has_called() {
            transcript.check_head(&head)?;
        }
        let [page, page_again] = pages;
        transcript.expect(Expected {
            status: page_again.status,
            headers: headers_again,
            body: page_again.body,
            is_head: wishes[1].is_head,
        });
        let mut response = Response::new(Full::from(page.body));
        *response.status_mut() = page.status;
        // hyper parses the next request into this map, so one allocation serves the whole connection.
        let map = response.headers_mut();
        *map = head.headers;
        map.clear();
        for (name, value) in headers {
            map.append(name, value);
        }
        Ok(response)
    }
}

impl Wishes {
    fn headers(&self, page: &Page) -> Vec<(HeaderName, HeaderValue)> {
        let content_type = match page.status {
            StatusCode::NO_CONTENT => None,
            _ if !page.is_problem => Some((CONTENT_TYPE, "application/json")),
            _ => Some((CONTENT_TYPE, "application/problem+json")),
        };
        let caching = (!self.is_post).then_some((CACHE_CONTROL, "no-store"));
        let mut headers = Vec::with_capacity(self.grants.len() + 2);
        headers.extend_from_slice(&self.grants);
        let fixed = [content_type, caching, page.header.clone()];
        for (name, value) in fixed.into_iter().flatten() {
            headers.push((name, HeaderValue::from_static(value)));
        }
        if let Some(algorithm) = self.digest
            && (page.is_problem || !self.is_preflight)
            && let Ok(digest) = algorithm.field(page.body.as_bytes()).try_into()
        {
            headers.push((HeaderName::from_static(digest::HEADER), digest));
        }
        headers
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_pages_of_an_earlier_request_are_not_sent() {
        let pages = |request| Pages {
            request,
            sides: both(|_| Page::new(StatusCode::NO_CONTENT, String::new())),
        };
        assert!(pages(7).of_request(7).is_some());
        assert!(pages(6).of_request(7).is_none());
    }
}
