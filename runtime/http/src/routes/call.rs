//! A `POST`: turns its body into a call, and follows the program's version until the call has an answer.

use super::{Exchange, Front, Pages, route_name};
use crate::access::{self, Name};
use crate::body::{Body, Upload};
use crate::catalog::Request;
use crate::gateway::{CALL_TIME, Catalogs};
use crate::openapi::MAX_KEY_BYTES;
use crate::problem::Problem;
use crate::{digest, headers, render};
use hyper::HeaderMap;
use hyper::header::HeaderValue;
use hyper::http::request::Parts;
use pasc_core::service::calls::Outcome;
use pasc_host::guard::{Damaged, both};
use tokio::time::Instant;

const KEY_HEADER: &str = "idempotency-key";

/// A request whose body has arrived.
struct Post<'p> {
    exchange: &'p Exchange<'p>,
    body: &'p Body<'p>,
    /// One for each side.
    senders: [Name; 2],
    deadline: Instant,
}

impl Post<'_> {
    /// Each side takes the parts from the request by itself.
    fn request(&self, side: usize) -> Result<Request<'_>, Problem> {
        let head = self.exchange.head;
        Ok(Request {
            route: route_name(head),
            caller: &self.senders[side],
            key: idempotency_key(&head.headers)?,
            body: &self.body.bytes,
        })
    }

    /// Call this after a frame has its CRC, so that no flip fits in between.
    fn check(&self) -> Result<(), Problem> {
        let (head, transcript) = (self.exchange.head, self.exchange.client.transcript);
        Ok(transcript.check_request(head, &self.body.bytes, self.body.trailers.as_ref())?)
    }

    fn check_digests(&self) -> Result<(), Problem> {
        let (headers, body) = (&self.exchange.head.headers, &self.body);
        digest::check(headers, &body.bytes)?;
        digest::check_trailers(headers, body.trailers.as_ref(), &body.bytes)
    }
}

impl Front {
    pub(super) async fn post<'f>(
        &'f self,
        exchange: &Exchange<'_>,
        upload: &mut Upload<'f>,
        catalogs: Catalogs,
    ) -> Result<Pages, Problem> {
        self.gateway.agree(|_| check_headers(exchange.head))?;
        let body = upload.read(&self.room, exchange.client).await?;
        let bits = access::random_bits();
        let sender = |side: usize| exchange.callers[side].clone();
        let post = Post {
            exchange,
            body,
            senders: both(|side| sender(side).unwrap_or_else(|| access::anonymous(bits))),
            deadline: Instant::now() + CALL_TIME,
        };
        self.call(&post, catalogs).await
    }

    async fn call(&self, post: &Post<'_>, mut catalogs: Catalogs) -> Result<Pages, Problem> {
        let (head, deadline) = (post.exchange.head, post.deadline);
        let transcript = post.exchange.client.transcript;
        let mut may_have_run = false;
        loop {
            let framed = (self.gateway).frame(|side| catalogs[side].parse(post.request(side)?));
            let digests = self.gateway.agree(|_| post.check_digests());
            post.check()?;
            digests?;
            let framed = match framed {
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
                    let stored = Box::pin(self.first_reply(post, &catalogs)).await?;
                    return stored.ok_or(problem);
                }
            };
            let has_key = has_key(head);
            transcript.begin_call()?;
            let received = self.gateway.call(&framed, has_key, deadline).await?;
            may_have_run |= received.was_resent;
            let answer = self.intact(received.answer())?;
            if answer.outcome == Outcome::Failed {
                self.failures
                    .log(route_name(head), &String::from_utf8_lossy(answer.body));
            }
            let parsed_for = catalogs[0].active.id;
            let newer = match answer.outcome {
                Outcome::Outdated => {
                    self.gateway
                        .catalogs(deadline - Instant::now(), |it| it.active.id != parsed_for)
                        .await
                }
                Outcome::Busy => None,
                // Another attempt is on its way, and may find room in the mailbox.
                Outcome::Full if may_have_run && !answer.body.is_empty() => None,
                _ => {
                    return self
                        .render(post.exchange, &received, &answer, render::reply)
                        .await;
                }
            };
            // What follows is right only if this attempt did not run, so the answer is read again.
            let outcome = self.intact(received.answer())?.outcome;
            if !matches!(outcome, Outcome::Outdated | Outcome::Busy | Outcome::Full) {
                return self.intact(Err(Damaged("an answer to an HTTP request")));
            }
            catalogs = newer.ok_or_else(if may_have_run {
                Problem::unanswered
            } else {
                Problem::busy
            })?;
            transcript.allow_another_call();
        }
    }

    /// The stored reply to a request that the active version does not accept.
    async fn first_reply(
        &self,
        post: &Post<'_>,
        catalogs: &Catalogs,
    ) -> Result<Option<Pages>, Problem> {
        let framed = self.gateway.frame(|side| {
            let call = catalogs[side].repetition(post.request(side)?);
            call.ok_or_else(Problem::busy)
        });
        post.check()?;
        let Ok(framed) = framed else {
            return Ok(None);
        };
        let received = self.gateway.call(&framed, true, post.deadline).await?;
        let [answer, _] = self.gateway.agree(|_| self.intact(received.answer()))?;
        match answer.outcome {
            Outcome::Outdated | Outcome::Full | Outcome::KeyReused => Ok(None),
            _ => self
                .render(post.exchange, &received, &answer, render::reply)
                .await
                .map(Some),
        }
    }
}

fn check_headers(head: &Parts) -> Result<(), Problem> {
    access::check_is_json(&head.headers)?;
    access::check_codings(&head.headers)?;
    idempotency_key(&head.headers).map(drop)
}

pub(super) fn has_key(head: &Parts) -> bool {
    headers::first(&head.headers, KEY_HEADER).is_some()
}

/// The key, or nothing. The draft standard puts it in quotes, and most clients do not.
fn idempotency_key(headers: &HeaderMap) -> Result<&[u8], Problem> {
    let mut values = headers::values(headers, KEY_HEADER);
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
