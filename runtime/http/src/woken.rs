//! Keeps a future that seldom wakes up from being polled with each request of its connection.

use std::future::poll_fn;
use std::pin::pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering::SeqCst};
use std::task::{Context, Poll, Wake, Waker};

struct Alarm {
    has_rung: AtomicBool,
    task: Waker,
}

impl Wake for Alarm {
    fn wake(self: Arc<Self>) {
        self.has_rung.store(true, SeqCst);
        self.task.wake_by_ref();
    }
}

/// Polls the future once, and then only after it has woken up. The result must stay in one task.
pub(crate) async fn when_woken<T>(future: impl Future<Output = T>) -> T {
    let task = poll_fn(|context| Poll::Ready(context.waker().clone())).await;
    let has_rung = AtomicBool::new(true);
    let alarm = Arc::new(Alarm { has_rung, task });
    let waker = Waker::from(alarm.clone());
    let mut future = pin!(future);
    poll_fn(|_| {
        if !alarm.has_rung.load(SeqCst) {
            return Poll::Pending;
        }
        alarm.has_rung.store(false, SeqCst);
        future.as_mut().poll(&mut Context::from_waker(&waker))
    })
    .await
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::cell::Cell;

    #[test]
    fn the_future_is_polled_only_after_it_has_woken_up() {
        let (polls, waker) = (Cell::new(0), Cell::new(None));
        let mut future = pin!(when_woken(poll_fn(|context| {
            polls.update(|polls| polls + 1);
            waker.set(Some(context.waker().clone()));
            Poll::<()>::Pending
        })));
        for expected in 1..3 {
            for _ in 0..3 {
                let context = &mut Context::from_waker(Waker::noop());
                assert!(future.as_mut().poll(context).is_pending());
            }
            assert_eq!(polls.get(), expected);
            waker.take().expect("a waker").wake();
        }
    }
}
