//! Reading the caller's mailbox, and acknowledging its letters.

use super::{Exchange, Front, Pages};
use crate::access::unauthorized;
use crate::catalog::Catalog;
use crate::gateway::{CALL_TIME, Received, built_in};
use crate::openapi::MAX_WAIT_SECONDS;
use crate::problem::Problem;
use crate::render;
use hyper::http::request::Parts;
use pasc_core::service::calls::{ACKNOWLEDGE, Answer, MAILBOX};
use pasc_traces::brief;
use std::time::Duration;
use tokio::time::{Instant, sleep, timeout_at};

/// How often the mailbox is read for a caller that waits.
const POLL: Duration = Duration::from_millis(100);
const MAX_CURSOR: u64 = i64::MAX as u64;

impl Front {
    pub(super) async fn read_mailbox(&self, exchange: &Exchange<'_>) -> Result<Pages, Problem> {
        let head = exchange.head;
        let query = || {
            numbers(head, [("after", MAX_CURSOR), ("wait", MAX_WAIT_SECONDS)])
                .map(|all| all.map(|it| it.unwrap_or(0)))
        };
        let [[_, wait_seconds], _] = self.gateway.agree(|_| query())?;
        let until = Instant::now() + Duration::from_secs(wait_seconds);
        loop {
            let received = self
                .call_mailbox(MAILBOX, exchange, || Ok(query()?[0]))
                .await?;
            let answer = self.intact(received.answer())?;
            // Whatever arrives now is the end of the connection, or another request that would have to wait.
            let waits = render::is_empty_mailbox(&answer)
                && exchange.client.is_silent()
                && !*self.health.is_stopping.borrow();
            if !waits || timeout_at(until, sleep(POLL)).await.is_err() {
                let page = |catalog: &Catalog, answer: &Answer, quotes_integers| match query() {
                    Ok([after, _]) => render::mailbox(catalog, answer, after, quotes_integers),
                    Err(problem) => problem.into(),
                };
                return self.render(exchange, &received, &answer, page).await;
            }
        }
    }

    pub(super) async fn acknowledge(&self, exchange: &Exchange<'_>) -> Result<Pages, Problem> {
        let missing = || {
            Problem::invalid(
                "through: name the cursor of the last letter to remove, as in `/mailbox?through=7`",
            )
        };
        let cursor = || numbers(exchange.head, [("through", MAX_CURSOR)])?[0].ok_or_else(missing);
        let received = self.call_mailbox(ACKNOWLEDGE, exchange, cursor).await?;
        self.pages(exchange.wishes, |_| {
            Ok(render::acknowledgement(&self.intact(received.answer())?))
        })
    }

    async fn call_mailbox(
        &self,
        fingerprint: u64,
        exchange: &Exchange<'_>,
        cursor: impl Fn() -> Result<u64, Problem>,
    ) -> Result<Received, Problem> {
        let framed = self.gateway.frame(|side| {
            let caller = exchange.callers[side].as_ref().ok_or_else(|| {
                unauthorized("only a caller with a token or a certificate has a mailbox")
            })?;
            Ok(built_in(
                fingerprint,
                caller,
                cursor()?.to_le_bytes().into(),
            ))
        })?;
        exchange.client.transcript.check_head(exchange.head)?;
        let received = self
            .gateway
            .call(&framed, true, Instant::now() + CALL_TIME)
            .await;
        received.map_err(|problem| {
            if fingerprint == MAILBOX {
                Problem::busy()
            } else {
                problem
            }
        })
    }
}

/// Reads a query of numbers, given the name and the greatest value of each.
fn numbers<const N: usize>(
    head: &Parts,
    known: [(&str, u64); N],
) -> Result<[Option<u64>; N], Problem> {
    let mut values = [None; N];
    for pair in head
        .uri
        .query()
        .unwrap_or_default()
        .split('&')
        .filter(|pair| !pair.is_empty())
    {
        let (name, text) = pair.split_once('=').unwrap_or((pair, ""));
        let Some(index) = known.iter().position(|it| it.0 == name) else {
            let names = known.map(|it| format!("`{}`", it.0)).join(" and ");
            return Err(Problem::invalid(format!(
                "{}: the mailbox takes only {names}",
                brief(name)
            )));
        };
        let most = known[index].1;
        let number = pasc_traces::numbers::unsigned(text)
            .filter(|number| *number <= most && values[index].is_none());
        values[index] = Some(number.ok_or_else(|| {
            Problem::invalid(format!(
                "{name}: expected one whole number from 0 to {most}"
            ))
        })?);
    }
    Ok(values)
}
