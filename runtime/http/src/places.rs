//! The places for HTTP connections. When all are taken, the connection that has been idle longest makes way for a new one.

use std::cell::{Cell, RefCell};
use std::collections::HashMap;
use std::rc::Rc;
use std::time::Duration;
use tokio::sync::Notify;
use tokio::task::JoinHandle;
use tokio::time::{Instant, timeout};

/// A connection keeps its place for this long after it has opened or been answered, so that it can send its request.
const GRACE: Duration = Duration::from_secs(1);
const LOOK_AGAIN: Duration = Duration::from_millis(100);
const REMINDER: Duration = Duration::from_secs(60);

/// Since when a connection has been waiting for a request; `None` while it has one.
pub(crate) type IdleSince = Rc<Cell<Option<Instant>>>;

pub(crate) struct Places {
    most: usize,
    taken: RefCell<HashMap<u64, (IdleSince, JoinHandle<()>)>>,
    next_id: Cell<u64>,
    freed: Notify,
    /// When the limit was last logged.
    logged: Cell<Option<Instant>>,
}

/// Frees a place, also if its task is aborted.
struct Taken(Rc<Places>, u64);

impl Drop for Taken {
    fn drop(&mut self) {
        self.0.taken.borrow_mut().remove(&self.1);
        self.0.freed.notify_one();
    }
}

impl Places {
    pub(crate) fn new(most: usize) -> Rc<Places> {
        Rc::new(Places {
            most,
            taken: RefCell::default(),
            next_id: Cell::new(0),
            freed: Notify::new(),
            logged: Cell::new(None),
        })
    }

    /// Waits for a place, and then serves a connection in a task of its own.
    pub(crate) async fn spawn<F>(self: &Rc<Self>, serve: impl FnOnce(IdleSince) -> F)
    where
        F: Future<Output = ()> + 'static,
    {
        while self.taken.borrow().len() >= self.most {
            self.log_limit();
            match self.take_idlest() {
                Some(task) => {
                    task.abort();
                    // Its descriptor is closed once the task has ended.
                    let _ = task.await;
                }
                None => _ = timeout(LOOK_AGAIN, self.freed.notified()).await,
            }
        }
        let id = self.next_id.replace(self.next_id.get().wrapping_add(1));
        let idle_since = Rc::new(Cell::new(Some(Instant::now())));
        let (serving, taken) = (serve(idle_since.clone()), Taken(self.clone(), id));
        let task = tokio::task::spawn_local(async move {
            serving.await;
            drop(taken);
        });
        self.taken.borrow_mut().insert(id, (idle_since, task));
    }

    fn take_idlest(&self) -> Option<JoinHandle<()>> {
        let mut taken = self.taken.borrow_mut();
        let idle = taken.iter().filter_map(|(id, it)| Some((it.0.get()?, *id)));
        let (_, id) = idle.min().filter(|it| it.0.elapsed() >= GRACE)?;
        taken.remove(&id).map(|it| it.1)
    }

    fn log_limit(&self) {
        if self.logged.get().is_none_or(|it| it.elapsed() > REMINDER) {
            self.logged.set(Some(Instant::now()));
            log::warn!(
                "all {} places for HTTP connections are taken. Idle connections are closed to make room, and new ones wait if none is idle",
                self.most
            );
        }
    }
}
