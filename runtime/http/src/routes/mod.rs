//! The way of a request: who calls, which route, the call itself, and the response.
//!
//! Each decision is made on two *sides*, with their own copies of the settings, the tokens and the program's types; see
//! [`Gateway::agree`]. Both sides read the request that hyper has parsed, so that request is checked against the connection's
//! transcript before a call or a response leaves.

mod call;
mod mailbox;
mod response;

use crate::access::{Access, Certified, Name, unauthorized};
use crate::body::{Room, Upload};
use crate::catalog::Catalog;
use crate::client::Client;
use crate::failures::Failures;
use crate::gateway::{CALL_TIME, Catalogs, Gateway};
use crate::health::Health;
use crate::metrics::Metrics;
use crate::problem::{Page, Problem};
use crate::tokens::Tokens;
use crate::{headers, openapi};
use http_body_util::Full;
use hyper::body::{Bytes, Incoming};
use hyper::header::HeaderValue;
use hyper::http::request::Parts;
use hyper::{HeaderMap, Method, Response, StatusCode};
use pasc_host::guard::{Damaged, both};
use response::{Pages, Wishes};
use std::cell::{Cell, RefCell};
use std::hint::black_box;
use std::io;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use tokio::time::Instant;

/// What all connections share.
pub(crate) struct Front {
    pub(crate) service: String,
    /// One for each side.
    pub(crate) access: [Access; 2],
    /// See [`Access::check_site`].
    pub(crate) usual_hosts: [RefCell<Vec<u8>>; 2],
    pub(crate) tokens: Option<Arc<Tokens>>,
    pub(crate) gateway: Gateway,
    pub(crate) metrics: Metrics,
    pub(crate) health: Arc<Health>,
    pub(crate) failures: Failures,
    pub(crate) room: Room,
    /// How many requests have begun, on all connections.
    pub(crate) requests: Cell<u64>,
}

/// A request whose caller is admitted.
struct Exchange<'e> {
    head: &'e Parts,
    client: Client<'e>,
    wishes: &'e [Wishes; 2],
    /// One for each side; `None` if the caller is anonymous.
    callers: [Option<Name>; 2],
}

#[derive(PartialEq)]
enum Admission {
    Preflight,
    Caller(Option<Name>),
}

#[derive(PartialEq)]
enum Route {
    Describe,
    ReadMailbox,
    Acknowledge,
    Call,
}

impl Front {
    /// An error closes the connection without a response.
    pub(crate) async fn respond(
        &self,
        request: hyper::Request<Incoming>,
        certified: Certified,
        client: Client<'_>,
    ) -> io::Result<Response<Full<Bytes>>> {
        client.transcript.begin_request()?;
        let (head, body) = request.into_parts();
        self.requests.update(|count| count + 1);
        let wishes = &both(|side| self.wishes(side, &head));
        let mut upload = Upload::new(body);
        let mut call_began = None;
        let mut handled = self
            .handle(
                &head,
                wishes,
                &mut upload,
                &certified,
                client,
                &mut call_began,
            )
            .await;
        // Both sides reach the request through the same pointers, and a damaged one makes them agree on a refusal. So that has to
        // happen twice. A body that could not be read has already had its second opinion.
        if handled
            .as_ref()
            .is_err_and(|it| it.status() != StatusCode::SERVICE_UNAVAILABLE)
            && !upload.has_failed()
        {
            let (head, certified) = black_box((&head, &certified));
            handled = Box::pin(self.handle(
                head,
                wishes,
                &mut upload,
                certified,
                client,
                &mut call_began,
            ))
            .await;
        }
        if let Some(began) = call_began {
            let error = match &handled {
                Ok(pages) => pages.first().is_problem.then_some(pages.first().status),
                Err(problem) => Some(problem.status()),
            };
            (self.metrics).count_call(route_name(&head), error, began.elapsed());
        }
        let pages = match handled {
            Ok(pages) => pages,
            Err(problem) => {
                let pages = self.pages(wishes, |_| self.intact(problem.page()));
                pages.map_err(|_| io::ErrorKind::ConnectionAborted)?
            }
        };
        self.metrics.count(pages.first().status);
        if self.must_hang_up(&head.headers, pages.first()) {
            return Err(io::ErrorKind::ConnectionAborted.into());
        }
        let mut response = self.response(head, pages, wishes, client.transcript)?;
        if upload.is_unfinished() {
            let close = hyper::header::HeaderValue::from_static("close");
            response
                .headers_mut()
                .insert(hyper::header::CONNECTION, close);
        }
        Ok(response)
    }

    /// nginx holds a 503 against a member only if it may resend the request, so never for a POST. It does count a closed connection.
    fn must_hang_up(&self, headers: &HeaderMap, page: &Page) -> bool {
        page.is_problem
            && page.status == StatusCode::SERVICE_UNAVAILABLE
            && !self.health.is_answered.load(Ordering::SeqCst)
            && headers::first(headers, "pasc-unready").is_some_and(|value| value == "close")
    }

    /// Sets `call_began` if the request is a call of one of the program's routes.
    async fn handle<'f>(
        &'f self,
        head: &Parts,
        wishes: &[Wishes; 2],
        upload: &mut Upload<'f>,
        certified: &Certified,
        client: Client<'_>,
        call_began: &mut Option<Instant>,
    ) -> Result<Pages, Problem> {
        let callers = match self.admit(head, certified)? {
            [Admission::Caller(first), Admission::Caller(second)] => [first, second],
            [Admission::Preflight, Admission::Preflight] => {
                return self.pages(wishes, |_| {
                    Ok(Page::new(StatusCode::NO_CONTENT, String::new()))
                });
            }
            _ => return self.intact(Err(Damaged("an HTTP request"))),
        };
        let exchange = &Exchange {
            head,
            client,
            wishes,
            callers,
        };
        let catalogs = self.catalogs_for(route_name(head)).await?;
        match self.gateway.agree(|side| route(head, &catalogs[side]))? {
            [Route::Describe, Route::Describe] => self.pages(wishes, |side| {
                Ok(self.describe(side, &wishes[side], &catalogs[side]))
            }),
            [Route::ReadMailbox, Route::ReadMailbox] => Box::pin(self.read_mailbox(exchange)).await,
            [Route::Acknowledge, Route::Acknowledge] => Box::pin(self.acknowledge(exchange)).await,
            [Route::Call, Route::Call] => {
                if catalogs[0].route(route_name(head)).is_ok() {
                    call_began.get_or_insert_with(Instant::now);
                }
                self.post(exchange, upload, catalogs).await
            }
            _ => self.intact(Err(Damaged("an HTTP request"))),
        }
    }

    /// Inlined for the same reason as [`Gateway::agree`].
    #[inline(always)]
    fn admit(&self, head: &Parts, certified: &Certified) -> Result<[Admission; 2], Problem> {
        // Both sides must see the same version of the file.
        let tokens = self.tokens.as_ref().map(|tokens| tokens.current());
        self.gateway.agree(|side| {
            let access = &self.access[side];
            access.check_site(head, &self.usual_hosts[side])?;
            if access.sites.is_preflight(head) {
                return Ok(Admission::Preflight);
            }
            quotes_integers(head)?;
            let certified = certified[side].clone();
            let certified = certified
                .map_err(|why| unauthorized(&format!("the client's certificate: {why}")))?;
            let tokens = tokens.as_ref().map(|tables| &*tables[side]);
            let caller = access.admit(&head.headers, certified, tokens)?;
            Ok(Admission::Caller(caller))
        })
    }

    /// If the known version lacks the route, this asks for a newer one.
    async fn catalogs_for(&self, route: &str) -> Result<Catalogs, Problem> {
        let catalogs = self.gateway.catalogs(CALL_TIME, |_| true).await;
        let catalogs = catalogs.ok_or_else(Problem::busy)?;
        if route == "mailbox" || catalogs[0].route(route).is_ok() {
            return Ok(catalogs);
        }
        let newer = Box::pin(self.gateway.newer_catalogs(&catalogs)).await;
        Ok(newer.unwrap_or(catalogs))
    }

    fn intact<T>(&self, checked: Result<T, Damaged>) -> Result<T, Problem> {
        checked.map_err(|damaged| self.gateway.corrupted(damaged))
    }

    fn describe(&self, side: usize, wishes: &Wishes, catalog: &Catalog) -> Page {
        let needs_token = self.access[side].needs_token;
        let document = openapi::document(catalog, needs_token, wishes.quotes_integers);
        Page::new(StatusCode::OK, format!("{document:#}\n"))
    }
}

fn route_name(head: &Parts) -> &str {
    let path = head.uri.path();
    path.strip_prefix('/').unwrap_or(path)
}

fn route(head: &Parts, catalog: &Catalog) -> Result<Route, Problem> {
    let name = route_name(head);
    let is_get = matches!(head.method, Method::GET | Method::HEAD);
    match name {
        "openapi.json" if is_get => return Ok(Route::Describe),
        "mailbox" if is_get => return Ok(Route::ReadMailbox),
        "mailbox" if head.method == Method::DELETE => return Ok(Route::Acknowledge),
        _ => {}
    }
    // An earlier version may have had the route, and have stored a reply for the key.
    let may_be_repeated = || head.method == Method::POST && call::has_key(head);
    match (name, catalog.route(name)) {
        ("mailbox", Err(_)) => Err(Problem::wrong_method("GET, HEAD, DELETE")),
        ("openapi.json", Err(_)) => Err(Problem::wrong_method("GET, HEAD")),
        (_, Err(problem)) if !may_be_repeated() => Err(problem),
        _ if head.method != Method::POST => Err(Problem::wrong_method("POST")),
        _ => Ok(Route::Call),
    }
}

/// Whether the client wants integers as strings.
fn quotes_integers(head: &Parts) -> Result<bool, Problem> {
    match headers::first(&head.headers, "pasc-integers").map(HeaderValue::as_bytes) {
        None | Some(b"number") => Ok(false),
        Some(b"string") => Ok(true),
        Some(_) => Err(Problem::invalid(
            "Pasc-Integers: expected `string` or `number`",
        )),
    }
}
