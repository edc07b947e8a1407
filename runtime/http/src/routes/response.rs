//! Makes each response twice: hyper gets the first, and the connection's transcript the second.

use super::{Front, Pages, quotes_integers};
use crate::catalog::Catalog;
use crate::digest;
use crate::gateway::{CALL_TIME, Received};
use crate::problem::{Page, Problem};
use crate::wire::{Expected, Mismatch, Transcript};
use http_body_util::Full;
use hyper::body::Bytes;
use hyper::header::{CACHE_CONTROL, CONTENT_TYPE, HeaderName, HeaderValue};
use hyper::http::request::Parts;
use hyper::{Method, Response, StatusCode};
use pasc_host::guard::both;
use pasc_service::calls::{Answer, Outcome};

impl Front {
    /// Renders an answer with the types of the version that gave it.
    pub(super) async fn render(
        &self,
        head: &Parts,
        received: &Received,
        answer: &Answer<'_>,
        page: impl Fn(&Catalog, &Answer, bool) -> Page,
    ) -> Result<Pages, Problem> {
        let fits =
            |catalog: &Catalog| answer.outcome != Outcome::Replied || catalog.knows(answer.version);
        let catalogs = self.gateway.catalogs(CALL_TIME, fits).await;
        let catalogs = catalogs.ok_or_else(Problem::unanswered)?;
        self.gateway.agree(|side| {
            let answer = self.intact(received.answer())?;
            Ok(page(&catalogs[side], &answer, quotes_integers(head)?))
        })
    }

    pub(super) fn response(
        &self,
        head: Parts,
        pages: Pages,
        transcript: &Transcript,
    ) -> Result<Response<Full<Bytes>>, Mismatch> {
        let [headers, headers_again] = both(|side| self.headers(side, &head, &pages[side]));
        let is_head = head.method == Method::HEAD;
        transcript.check_head(&head)?;
        let [page, page_again] = pages;
        transcript.expect(Expected {
            status: page_again.status,
            headers: headers_again,
            body: page_again.body,
            is_head,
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

    fn headers(&self, side: usize, head: &Parts, page: &Page) -> Vec<(HeaderName, HeaderValue)> {
        let content_type = match page.status {
            StatusCode::NO_CONTENT => None,
            _ if !page.is_problem => Some((CONTENT_TYPE, "application/json")),
            _ => Some((CONTENT_TYPE, "application/problem+json")),
        };
        let caching = (head.method != Method::POST).then_some((CACHE_CONTROL, "no-store"));
        let sites = &self.access[side].sites;
        let mut headers = sites.grants(head);
        let fixed = [content_type, caching, page.header.clone()];
        for (name, value) in fixed.into_iter().flatten() {
            headers.push((name, HeaderValue::from_static(value)));
        }
        if let Some(algorithm) = digest::wanted(&head.headers)
            && (page.is_problem || !sites.is_preflight(head))
            && let Ok(digest) = algorithm.field(page.body.as_bytes()).try_into()
        {
            headers.push((HeaderName::from_static(digest::HEADER), digest));
        }
        headers
    }
}
