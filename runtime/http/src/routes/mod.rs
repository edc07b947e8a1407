//! The way of a request: who calls, which route, the call itself, and the response.

mod mailbox;

use crate::access::{self, Access, Name};
use crate::body::Room;
use crate::catalog::{Catalog, Request};
use crate::digest::{self, Algorithm};
use crate::failures::Failures;
use crate::gateway::{CALL_TIME, Catalogs, Gateway, Received};
use crate::health::Health;
use crate::metrics::Metrics;
use crate::openapi::{MAX_KEY_BYTES, MAX_WAIT_SECONDS};
use crate::problem::{Page, Problem};
use crate::{openapi, render};
use http_body_util::Full;
use hyper::body::{Bytes, Incoming};
use hyper::header::{CACHE_CONTROL, CONTENT_TYPE, HeaderName, HeaderValue};
use hyper::http::request::Parts;
use hyper::{HeaderMap, Method, Response, StatusCode};
use pasc_host::guard::{Damaged, both};
use pasc_service::calls::{Answer, Outcome};
use std::sync::Arc;
use std::sync::atomic::Ordering;
use tokio::time::Instant;

/// What all connections share.
pub(crate) struct Front {
    pub(crate) service: String,
    pub(crate) access: Access,
    pub(crate) gateway: Gateway,
    pub(crate) metrics: Metrics,
    pub(crate) health: Arc<Health>,
    pub(crate) failures: Failures,
    pub(crate) room: Room,
}

/// A page with its `Content-Digest`.
type Sealed = (Page, Option<String>);

fn seal(page: Page, algorithm: Option<Algorithm>) -> Sealed {
    let digest = algorithm.map(|it| it.field(page.body.as_bytes()));
    (page, digest)
}

impl Front {
    /// `certified` is the name in the client's certificate, and `is_waiting` says whether the client is still there. An error
    /// closes the connection without a response.
    pub(crate) async fn respond(
        &self,
        request: hyper::Request<Incoming>,
        certified: Result<Option<Name>, Problem>,
        is_waiting: &dyn Fn() -> bool,
    ) -> std::io::Result<Response<Full<Bytes>>> {
        let (head, body) = request.into_parts();
        let routed = self.route(&head, body, certified, is_waiting).await;
        let (page, digest) =
            routed.unwrap_or_else(|it| seal(it.into(), digest::wanted(&head.headers)));
        self.metrics.count(page.status);
        if self.must_hang_up(&head.headers, &page) {
            return Err(std::io::ErrorKind::ConnectionAborted.into());
        }
        let content_type = match page.status {
            StatusCode::NO_CONTENT => None,
            _ if !page.is_problem => Some((CONTENT_TYPE, "application/json")),
            _ => Some((CONTENT_TYPE, "application/problem+json")),
        };
        let caching = (head.method != Method::POST).then_some((CACHE_CONTROL, "no-store"));
        let grants = self.access.sites.grants(&head);
        let mut response = Response::new(Full::from(page.body));
        *response.status_mut() = page.status;
        // hyper parses the next request into this map, so one allocation serves the whole connection.
        let headers = response.headers_mut();
        *headers = head.headers;
        headers.clear();
        if !grants.is_empty() {
            headers.extend(grants);
        }
        for (name, value) in [content_type, caching, page.header].into_iter().flatten() {
            headers.insert(name, HeaderValue::from_static(value));
        }
        if let Some(Ok(digest)) = digest.map(HeaderValue::try_from) {
            headers.insert(&digest::HEADER, digest);
        }
        Ok(response)
    }

    /// nginx holds a 503 against a member only if it may resend the request, so never for a POST. It does count a closed connection.
    fn must_hang_up(&self, headers: &HeaderMap, page: &Page) -> bool {
        page.is_problem
            && page.status == StatusCode::SERVICE_UNAVAILABLE
            && !self.health.is_answered.load(Ordering::SeqCst)
            && headers
                .get("pasc-unready")
                .is_some_and(|value| value == "close")
    }

    async fn route(
        &self,
        head: &Parts,
        body: Incoming,
        certified: Result<Option<Name>, Problem>,
        is_waiting: &dyn Fn() -> bool,
    ) -> Result<Sealed, Problem> {
        self.access.sites.check(head, self.access.checks_host)?;
        if self.access.sites.is_preflight(head) {
            return Ok((Page::new(StatusCode::NO_CONTENT, String::new()), None));
        }
        let quotes_integers = quotes_integers(&head.headers)?;
        let caller = self.access.admit(&head.headers, certified?)?;
        let path = head.uri.path();
        let route = path.strip_prefix('/').unwrap_or(path);
        let catalogs = self.gateway.catalogs(CALL_TIME, |_| true).await;
        let mut catalogs = catalogs.ok_or_else(Problem::busy)?;
        let mut found = catalogs[0].route(route).map(drop);
        if found.is_err()
            && route != "mailbox"
            && let Some(newer) = Box::pin(self.gateway.newer_catalogs(&catalogs)).await
        {
            catalogs = newer;
            found = catalogs[0].route(route).map(drop);
        }
        let may_be_repeated =
            head.method == Method::POST && head.headers.contains_key("idempotency-key");
        let is_get = matches!(head.method, Method::GET | Method::HEAD);
        match (route, found) {
            ("openapi.json", _) if is_get => self.respond_with(head, |copy| {
                Ok(self.describe(&catalogs[copy], quotes_integers))
            }),
            ("mailbox", _) if is_get => Box::pin(self.read_mailbox(head, caller, is_waiting)).await,
            ("mailbox", _) if head.method == Method::DELETE => {
                Box::pin(self.acknowledge(head, caller)).await
            }
            ("mailbox", Err(_)) => Err(Problem::wrong_method("GET, HEAD, DELETE")),
            ("openapi.json", Err(_)) => Err(Problem::wrong_method("GET, HEAD")),
            (_, Err(problem)) if catalogs[1].route(route).is_err() && !may_be_repeated => {
                Err(problem)
            }
            _ if head.method != Method::POST => Err(Problem::wrong_method("POST")),
            (_, found) => {
                let began = Instant::now();
                let posted = self.post(head, route, body, caller, catalogs).await;
                let sealed =
                    posted.unwrap_or_else(|it| seal(it.into(), digest::wanted(&head.headers)));
                if found.is_ok() {
                    self.metrics.count_call(
                        route,
                        sealed.0.is_problem.then_some(sealed.0.status),
                        began.elapsed(),
                    );
                }
                Ok(sealed)
            }
        }
    }

    async fn post(
        &self,
        head: &Parts,
        route: &str,
        body: Incoming,
        caller: Option<Name>,
        catalogs: Catalogs,
    ) -> Result<Sealed, Problem> {
        access::check_is_json(&head.headers)?;
        access::check_codings(&head.headers)?;
        let key = idempotency_key(&head.headers)?;
        let body = self.room.read(body).await?;
        let name = caller.unwrap_or_else(access::anonymous);
        let request = Request {
            route,
            caller: name.unchecked(),
            key,
            body: &body.bytes,
        };
        self.call(head, body.trailers.as_ref(), request, &name, catalogs)
            .await
    }

    async fn call(
        &self,
        head: &Parts,
        trailers: Option<&HeaderMap>,
        request: Request<'_>,
        caller: &Name,
        mut catalogs: Catalogs,
    ) -> Result<Sealed, Problem> {
        let deadline = Instant::now() + CALL_TIME;
        let mut may_have_run = false;
        loop {
            let framed = self.gateway.frame(|copy| catalogs[copy].parse(request));
            // These checks come after the frame has its CRC, so that no flip fits in between.
            digest::check(&head.headers, request.body)?;
            digest::check_trailers(&head.headers, trailers, request.body)?;
            self.intact(caller.get())?;
            let (id, frame) = match framed {
                Ok(framed) => framed,
                Err(problem) => {
                    if let Some(newer) = Box::pin(self.gateway.newer_catalogs(&catalogs)).await {
                        catalogs = newer;
                        continue;
                    }
                    let problem = if may_have_run {
                        Problem::unanswered()
                    } else {
                        problem
                    };
                    return Box::pin(self.first_reply(head, request, caller, &catalogs, deadline))
                        .await?
                        .ok_or(problem);
                }
            };
            let received = self
                .gateway
                .call(id, &frame, !request.key.is_empty(), deadline)
                .await?;
            may_have_run |= received.was_resent;
            let (answer, parsed_for) = (self.intact(received.answer())?, catalogs[0].active.id);
            if answer.outcome == Outcome::Failed {
                self.failures
                    .log(request.route, &String::from_utf8_lossy(answer.body));
            }
            let newer = match answer.outcome {
                Outcome::Outdated => {
                    self.gateway
                        .catalogs(deadline - Instant::now(), |it| it.active.id != parsed_for)
                        .await
                }
                Outcome::Busy => None,
                // Another attempt is on its way, and may find room in the mailbox.
                Outcome::Full if may_have_run && !answer.body.is_empty() => None,
                _ => return self.render(head, &received, &answer, render::reply).await,
            };
            catalogs = newer.ok_or_else(if may_have_run {
                Problem::unanswered
            } else {
                Problem::busy
            })?;
        }
    }

    /// The stored reply to a request that the active version does not accept.
    async fn first_reply(
        &self,
        head: &Parts,
        request: Request<'_>,
        caller: &Name,
        catalogs: &Catalogs,
        deadline: Instant,
    ) -> Result<Option<Sealed>, Problem> {
        let Ok((id, frame)) = self
            .gateway
            .frame(|copy| catalogs[copy].repetition(request).ok_or_else(Problem::busy))
        else {
            return Ok(None);
        };
        self.intact(caller.get())?;
        let received = self.gateway.call(id, &frame, true, deadline).await?;
        let answer = self.intact(received.answer())?;
        match answer.outcome {
            Outcome::Outdated | Outcome::Full | Outcome::KeyReused => Ok(None),
            _ => self
                .render(head, &received, &answer, render::reply)
                .await
                .map(Some),
        }
    }

    /// Renders an answer with the types of the version that gave it.
    async fn render(
        &self,
        head: &Parts,
        received: &Received,
        answer: &Answer<'_>,
        page: impl Fn(&Catalog, &Answer, bool) -> Page,
    ) -> Result<Sealed, Problem> {
        let fits =
            |catalog: &Catalog| answer.outcome != Outcome::Replied || catalog.knows(answer.version);
        let catalogs = self.gateway.catalogs(CALL_TIME, fits).await;
        let catalogs = catalogs.ok_or_else(Problem::unanswered)?;
        let quotes_integers = quotes_integers(&head.headers)?;
        self.respond_with(head, |copy| {
            Ok(page(&catalogs[copy], &received.answer()?, quotes_integers))
        })
    }

    /// The digest is that of the second page, so the client notices whatever happens to the first after the comparison.
    fn respond_with(
        &self,
        head: &Parts,
        page: impl Fn(usize) -> Result<Page, Damaged>,
    ) -> Result<Sealed, Problem> {
        let [first, second] = both(|side| {
            let page = page(side);
            pasc_node::watchdog::beat();
            page
        });
        let first = self.intact(first)?;
        let (second, digest) = seal(self.intact(second)?, digest::wanted(&head.headers));
        self.intact(
            (first == second)
                .then_some((first, digest))
                .ok_or(Damaged("an HTTP response")),
        )
    }

    fn intact<T>(&self, checked: Result<T, Damaged>) -> Result<T, Problem> {
        checked.map_err(|damaged| self.gateway.corrupted(damaged))
    }

    fn describe(&self, catalog: &Catalog, quotes_integers: bool) -> Page {
        let document = openapi::document(catalog, self.access.tokens.is_some(), quotes_integers);
        Page::new(StatusCode::OK, format!("{document:#}\n"))
    }
}

/// The key, or nothing. The draft standard puts it in quotes, and most clients do not.
fn idempotency_key(headers: &HeaderMap) -> Result<&[u8], Problem> {
    static HEADER: HeaderName = HeaderName::from_static("idempotency-key");
    let mut values = headers.get_all(&HEADER).iter();
    let Some(key) = values.next().map(HeaderValue::as_bytes) else {
        return Ok(&[]);
    };
    let key = match key {
        [b'"', quoted @ .., b'"'] => quoted,
        _ => key,
    };
    if !(1..=MAX_KEY_BYTES).contains(&key.len()) || values.next().is_some() {
        return Err(Problem::invalid(format!(
            "Idempotency-Key: expected one key of 1 to {MAX_KEY_BYTES} bytes"
        )));
    }
    Ok(key)
}

/// Whether the client wants integers as strings.
fn quotes_integers(headers: &HeaderMap) -> Result<bool, Problem> {
    static HEADER: HeaderName = HeaderName::from_static("pasc-integers");
    match headers.get(&HEADER).map(HeaderValue::as_bytes) {
        None | Some(b"number") => Ok(false),
        Some(b"string") => Ok(true),
        Some(_) => Err(Problem::invalid(
            "Pasc-Integers: expected `string` or `number`",
        )),
    }
}
