//! Reads the bodies of requests within a common limit. A body takes room only for the bytes that have arrived, so an upload that
//! stalls keeps nobody else waiting.

use crate::client::Client;
use crate::gateway::CALL_TIME;
use crate::problem::Problem;
use crate::wire::{BodyEnd, Transcript};
use http_body_util::BodyExt;
use hyper::body::{Body as _, Incoming};
use hyper::{HeaderMap, StatusCode};
use std::future::poll_fn;
use std::pin::pin;
use std::task::Poll;
use std::time::Duration;
use tokio::sync::{Semaphore, SemaphorePermit};
use tokio::time::{Instant, timeout};

/// The large requests together, as they have arrived. Each is in memory twice: as a body, and in its connection's transcript.
const MAX_BUFFERED_BYTES: usize = 64 << 20;
/// The first bytes of each request need no room.
const FREE_BYTES: usize = 16 << 10;
const MAX_BODY_BYTES: usize = 1 << 20;
const BODY_TIME: Duration = Duration::from_secs(30);
/// If incomplete bodies took all the room, none could finish. So this many may go beyond it.
const PASSES: usize = 4;

pub(crate) struct Room {
    bytes: Semaphore,
    passes: Semaphore,
}

/// It gives its room back when it is dropped.
#[derive(Default)]
pub(crate) struct Body<'r> {
    pub(crate) bytes: Vec<u8>,
    pub(crate) trailers: Option<HeaderMap>,
    room: Option<SemaphorePermit<'r>>,
    pass: Option<SemaphorePermit<'r>>,
}

/// The body of a request, which is read when it is first needed.
pub(crate) struct Upload<'r> {
    unread: Option<Incoming>,
    body: Option<Body<'r>>,
}

impl<'r> Upload<'r> {
    pub(crate) fn new(incoming: Incoming) -> Upload<'r> {
        Upload {
            unread: Some(incoming),
            body: None,
        }
    }

    pub(crate) async fn read(
        &mut self,
        room: &'r Room,
        client: Client<'_>,
    ) -> Result<&Body<'r>, Problem> {
        if let Some(incoming) = self.unread.take() {
            self.body = Some(room.read(incoming, client).await?);
        }
        self.body.as_ref().ok_or_else(Problem::busy)
    }

    /// Whether some of it may still come, so that the connection can take no further request.
    pub(crate) fn is_unfinished(&self) -> bool {
        let is_over = |unread: &Incoming| hyper::body::Body::is_end_stream(unread);
        self.body.is_none() && !self.unread.as_ref().is_some_and(is_over)
    }

    pub(crate) fn has_failed(&self) -> bool {
        self.unread.is_none() && self.body.is_none()
    }
}

/// Why a body was not read.
enum Failure {
    TooLarge,
    TooSlow,
    Broken,
    NoRoom,
}

impl Room {
    pub(crate) fn new() -> Room {
        Room {
            bytes: Semaphore::new(MAX_BUFFERED_BYTES),
            passes: Semaphore::new(PASSES),
        }
    }

    async fn read(&self, incoming: Incoming, client: Client<'_>) -> Result<Body<'_>, Problem> {
        let mut collecting = pin!(self.collect(incoming, client.transcript));
        // Most bodies arrive with their head, and then need no timer.
        let first_try = poll_fn(|context| Poll::Ready(collecting.as_mut().poll(context))).await;
        if let Poll::Ready(collected) = first_try {
            return collected.map_err(|failure| confirm(failure, client, Instant::now()));
        }
        let began = Instant::now();
        let collected = timeout(BODY_TIME, collecting).await;
        let collected = collected.unwrap_or(Err(Failure::TooSlow));
        collected.map_err(|failure| confirm(failure, client, began))
    }

    async fn collect(
        &self,
        mut incoming: Incoming,
        transcript: &Transcript,
    ) -> Result<Body<'_>, Failure> {
        check_size(incoming.size_hint().lower())?;
        let mut body = Body::default();
        let mut counted_bytes = FREE_BYTES;
        while let Some(frame) = incoming.frame().await {
            let frame = frame.map_err(|_| Failure::Broken)?;
            let Some(data) = frame.data_ref() else {
                body.trailers = frame.into_trailers().ok();
                continue;
            };
            check_size((body.bytes.len() + data.len()) as u64)?;
            let arrived_bytes = transcript.claim_bytes();
            if arrived_bytes > counted_bytes && body.pass.is_none() {
                let taken = self.take(&mut body, arrived_bytes - counted_bytes);
                let taken = Box::pin(timeout(CALL_TIME, taken)).await;
                taken.map_err(|_| Failure::NoRoom)?;
                counted_bytes = arrived_bytes;
            }
            body.bytes.extend_from_slice(data);
        }
        Ok(body)
    }

    async fn take<'r>(&'r self, body: &mut Body<'r>, bytes: usize) {
        tokio::select! {
            biased;
            Ok(more) = self.bytes.acquire_many(bytes as u32) => match &mut body.room {
                Some(room) => room.merge(more),
                none => *none = Some(more),
            },
            pass = self.passes.acquire() => body.pass = pass.ok(),
        }
    }
}

fn check_size(bytes: u64) -> Result<(), Failure> {
    if bytes > MAX_BODY_BYTES as u64 {
        return Err(Failure::TooLarge);
    }
    Ok(())
}

/// Blames the client only if the second copy of the request shows the same failure.
fn confirm(failure: Failure, client: Client, began: Instant) -> Problem {
    let Ok(again) = client.transcript.reread_body() else {
        return Problem::busy();
    };
    let size = again.declared_bytes.max(again.bytes.len() as u64);
    match (failure, again.end) {
        (Failure::TooLarge, _) if check_size(size).is_err() => {
            Problem::too_large(format!("body: it has more than {MAX_BODY_BYTES} bytes"))
        }
        (Failure::Broken, BodyEnd::Broken) => {
            Problem::invalid("body: it has a malformed chunk, or ends too early")
        }
        (Failure::TooSlow, BodyEnd::Awaited)
            if began.elapsed() >= BODY_TIME && client.is_silent() =>
        {
            let detail = format!("body: it did not arrive within {BODY_TIME:?}");
            Problem::new(StatusCode::REQUEST_TIMEOUT, "too-slow", detail)
        }
        // The body may have been waiting for this member.
        (Failure::NoRoom | Failure::TooSlow, _) | (_, BodyEnd::Lost) => Problem::busy(),
        (Failure::TooLarge | Failure::Broken, _) => client.transcript.mismatch().into(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_body_can_finish_although_incomplete_ones_have_all_the_room() {
        let room = Room::new();
        let [mut others, mut last] = [Body::default(), Body::default()];
        room.take(&mut others, MAX_BUFFERED_BYTES).await;
        room.take(&mut last, 1).await;
        assert!(others.pass.is_none() && last.pass.is_some());
        drop((others, last));
        assert_eq!(room.bytes.available_permits(), MAX_BUFFERED_BYTES);
    }
}
