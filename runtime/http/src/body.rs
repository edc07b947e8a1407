//! Reads the bodies of requests within a common limit. A body takes room only for the bytes that have arrived, so an upload that
//! stalls keeps nobody else waiting.

use crate::gateway::CALL_TIME;
use crate::problem::Problem;
use http_body_util::BodyExt;
use hyper::body::{Body as _, Incoming};
use hyper::{HeaderMap, StatusCode};
use std::time::Duration;
use tokio::sync::{Semaphore, SemaphorePermit};
use tokio::time::timeout;

/// The large bodies of all requests together.
const MAX_BUFFERED_BYTES: usize = 64 << 20;
/// The first bytes of each body need no room.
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

impl Room {
    pub(crate) fn new() -> Room {
        Room {
            bytes: Semaphore::new(MAX_BUFFERED_BYTES),
            passes: Semaphore::new(PASSES),
        }
    }

    pub(crate) async fn read(&self, incoming: Incoming) -> Result<Body<'_>, Problem> {
        check_size(incoming.size_hint().lower())?;
        timeout(BODY_TIME, self.collect(incoming))
            .await
            .map_err(|_| {
                let detail = format!("body: it did not arrive within {BODY_TIME:?}");
                Problem::new(StatusCode::REQUEST_TIMEOUT, "too-slow", detail)
            })?
    }

    async fn collect(&self, mut incoming: Incoming) -> Result<Body<'_>, Problem> {
        let mut body = Body::default();
        while let Some(frame) = incoming.frame().await {
            let frame = frame.map_err(|error| Problem::invalid(format!("body: {error}")))?;
            let Some(data) = frame.data_ref() else {
                body.trailers = frame.into_trailers().ok();
                continue;
            };
            let total = body.bytes.len() + data.len();
            check_size(total as u64)?;
            if total > FREE_BYTES && body.pass.is_none() {
                let taken = timeout(CALL_TIME, self.take(&mut body, data.len()));
                Box::pin(taken).await.map_err(|_| Problem::busy())?;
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

fn check_size(bytes: u64) -> Result<(), Problem> {
    if bytes > MAX_BODY_BYTES as u64 {
        return Err(Problem::too_large(format!(
            "body: it has more than {MAX_BODY_BYTES} bytes"
        )));
    }
    Ok(())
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
