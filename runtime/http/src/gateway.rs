//! The exchange with the service's gateway: sends calls in batches, matches answers to them, and follows the program's version.

use crate::Settings;
use crate::access::random;
use crate::catalog::Catalog;
use crate::health::Health;
use crate::problem::Problem;
use pasc_core::service::calls::{Answer, Call, DESCRIBE, MAILBOX, Outcome};
use pasc_host::guard::{Damaged, Guarded, both};
use pasc_vm::process::Outputs;
use std::cell::{Cell, RefCell};
use std::collections::HashMap;
use std::hint::black_box;
use std::rc::Rc;
use std::sync::atomic::Ordering;
use std::time::Duration;
use tokio::sync::{Notify, mpsc, oneshot, watch};
use tokio::time::{Instant, sleep, timeout, timeout_at};

/// How long a call may take.
pub(crate) const CALL_TIME: Duration = Duration::from_secs(10);
/// A call that is safe to repeat is sent again after this time.
const RESEND_TIME: Duration = Duration::from_secs(1);
/// The pause before the program's versions are asked for again.
const DESCRIBE_PAUSE: Duration = Duration::from_millis(100);
/// The server makes a call of its own this often, and is not ready after the second time without an answer.
const PROBE_PAUSE: Duration = Duration::from_secs(1);
const PROBE_TIME: Duration = Duration::from_secs(5);
/// How much memory an emptied batch keeps.
const KEPT_BYTES: usize = 64 << 10;

/// Two copies, each behind its own pointer, so that a flipped bit in a name, a type or a pointer cannot affect both conversions.
pub(crate) type Catalogs = [Rc<Catalog>; 2];

#[derive(Clone, PartialEq)]
struct Names {
    address: String,
    gateway: String,
    expose: Option<Vec<String>>,
    keeps_records: bool,
}

pub(crate) struct Gateway {
    /// One for each conversion.
    names: [Names; 2],
    on_corruption: fn(&str),
    last_id: RefCell<Guarded<u64>>,
    waiting: RefCell<HashMap<u64, oneshot::Sender<Vec<u8>>, foldhash::fast::FixedState>>,
    unsent: RefCell<Vec<u8>>,
    /// The length of `unsent` again. A damaged length would send the frames of an earlier batch once more.
    unsent_bytes: Cell<usize>,
    has_unsent: Notify,
    /// The version in the latest answer; 0 before the first.
    announced: Cell<u64>,
    has_announced: Notify,
    catalogs: watch::Sender<Option<Catalogs>>,
}

/// A call that is ready to be sent.
pub(crate) struct Framed {
    id: Guarded<u64>,
    frame: Vec<u8>,
    /// A flipped bit can make a future forget where it was, and start again.
    is_sent: Cell<bool>,
}

/// An answer, still in the frame whose CRC protects it.
pub(crate) struct Received {
    /// The id of the call. With another id, it would take another caller's answer.
    id: Guarded<u64>,
    frame: Vec<u8>,
    /// Whether the call was sent more than once. An earlier attempt may then have run, whatever the answer says.
    pub(crate) was_resent: bool,
}

impl Received {
    /// Checks the frame again each time.
    pub(crate) fn answer(&self) -> Result<Answer<'_>, Damaged> {
        let answer = Answer::parse(black_box(&self.frame));
        answer
            .filter(|it| Ok(&it.id) == self.id.get())
            .ok_or(Damaged("an answer to an HTTP request"))
    }
}

/// Forgets a call, also if its request is cancelled.
struct Waiting<'g>(&'g Gateway, u64);

impl Drop for Waiting<'_> {
    fn drop(&mut self) {
        self.0.waiting.borrow_mut().remove(&self.1);
    }
}

impl Gateway {
    pub(crate) fn new(settings: Settings) -> Gateway {
        // Answers to the calls of an earlier run may still arrive.
        let last_id = Guarded::new("the id of an HTTP request", random() >> 2);
        let names = Names {
            address: settings.address,
            gateway: settings.gateway,
            expose: settings.expose,
            keeps_records: settings.keeps_records,
        };
        Gateway {
            names: [names.clone(), names],
            on_corruption: settings.on_corruption,
            last_id: last_id.into(),
            waiting: RefCell::default(),
            unsent: RefCell::default(),
            unsent_bytes: Cell::new(0),
            has_unsent: Notify::new(),
            announced: Cell::new(0),
            has_announced: Notify::new(),
            catalogs: watch::Sender::new(None),
        }
    }

    /// Passes calls on. As a task of its own, this runs after all requests that are ready, so they share a batch. Waking a task also
    /// needs no look at the sockets, which waking the thread's main future does.
    pub(crate) async fn send_batches(&self, send: impl Fn(&[u8])) {
        loop {
            self.has_unsent.notified().await;
            self.send_batch(&send);
        }
    }

    fn send_batch(&self, send: impl Fn(&[u8])) {
        let mut frames = self.unsent.borrow_mut();
        if frames.len() != self.unsent_bytes.take() {
            self.corrupted(Damaged("a batch of calls"));
        } else if !frames.is_empty() {
            send(&frames);
        }
        frames.clear();
        frames.shrink_to(KEPT_BYTES);
    }

    /// Runs until the node has ended.
    pub(crate) async fn run(&self, mut answers: mpsc::UnboundedReceiver<Vec<u8>>) {
        let receiving = async {
            while let Some(frames) = answers.recv().await {
                Outputs::new(&frames).for_each(|frame| self.receive(frame));
            }
        };
        tokio::select! {
            () = receiving => {}
            () = self.follow_versions() => {}
        }
    }

    fn receive(&self, frame: &[u8]) {
        let Some(answer) = Answer::parse(frame) else {
            return;
        };
        if answer.version != 0 && self.announced.replace(answer.version) != answer.version {
            self.has_announced.notify_one();
        }
        if let Some(request) = self.waiting.borrow_mut().remove(&answer.id) {
            let _ = request.send(frame.to_vec());
        }
    }

    /// Keeps reading a mailbox that is always empty. That takes the way of any call, through the leader and a majority.
    pub(crate) async fn probe(&self, health: &Health) {
        let mut answered = None;
        loop {
            if self.names[0] != self.names[1] {
                self.corrupted(Damaged("a name in the HTTP server"));
            }
            let is_answered = self.catalogs(RESEND_TIME, |_| true).await.is_some()
                && self.call_once().await == Some(Outcome::Replied);
            if is_answered && answered.is_none() {
                log::info!("the service answers calls");
            }
            answered = is_answered.then(Instant::now).or(answered);
            health.is_answered.store(
                answered.is_some_and(|it| it.elapsed() < PROBE_TIME),
                Ordering::SeqCst,
            );
            sleep(if is_answered {
                PROBE_PAUSE
            } else {
                DESCRIBE_PAUSE
            })
            .await;
        }
    }

    async fn call_once(&self) -> Option<Outcome> {
        let framed = self
            .frame(|_| Ok(built_in(MAILBOX, "~", Vec::new())))
            .ok()?;
        let received = self
            .call(&framed, true, Instant::now() + PROBE_TIME)
            .await
            .ok()?;
        Some(received.answer().ok()?.outcome)
    }

    async fn follow_versions(&self) {
        loop {
            let known = self.catalogs.borrow().as_ref().map(|it| it[0].active.id);
            if known == Some(self.announced.get()) {
                self.has_announced.notified().await;
                continue;
            }
            if let Some(catalogs) = self.describe().await {
                self.catalogs.send_replace(Some(catalogs));
            }
            sleep(DESCRIBE_PAUSE).await;
        }
    }

    async fn describe(&self) -> Option<Catalogs> {
        let call = |copy: usize| Ok(built_in(DESCRIBE, &self.names[copy].address, Vec::new()));
        let framed = self.frame(call).ok()?;
        let received = self
            .call(&framed, true, Instant::now() + CALL_TIME)
            .await
            .ok()?;
        let read = |copy: usize| {
            let answer = received
                .answer()
                .ok()
                .filter(|it| it.outcome == Outcome::Replied)?;
            let names = &self.names[copy];
            Catalog::read(answer.body, names.expose.as_deref(), names.keeps_records)
        };
        Some([read(0)?, read(1)?].map(Rc::new))
    }

    /// Waits until the program is known, in a version that `fits`.
    pub(crate) async fn catalogs(
        &self,
        patience: Duration,
        fits: impl Fn(&Catalog) -> bool,
    ) -> Option<Catalogs> {
        let is_ready = |it: &Option<Catalogs>| it.as_ref().is_some_and(|it| fits(&it[0]));
        if let known @ Some(_) = &*self.catalogs.borrow()
            && is_ready(known)
        {
            return known.clone();
        }
        let mut changes = self.catalogs.subscribe();
        // This rare wait is boxed to keep the future of every request small.
        let found = Box::pin(timeout(patience, changes.wait_for(is_ready))).await;
        found.ok()?.ok()?.clone()
    }

    /// The active version, if it is newer than `known`. The server hears of a deploy a moment after it has happened, so it asks the
    /// service before it tells a client what the program lacks. Without a quorum, the known version has to do.
    pub(crate) async fn newer_catalogs(&self, known: &Catalogs) -> Option<Catalogs> {
        timeout(RESEND_TIME, self.call_once()).await.ok()?;
        let is_active = |catalog: &Catalog| catalog.active.id == self.announced.get();
        let active = self.catalogs(CALL_TIME, is_active).await?;
        (active[0].active.id != known[0].active.id).then_some(active)
    }

    /// Decides something for side 0 and for side 1, and returns both results if they are equal. A refusal also needs both sides,
    /// because a flipped bit can make one up.
    ///
    /// This is inlined so that no single pointer returns both results. If that pointer were damaged, the caller would find the two
    /// equal results of an earlier request.
    #[inline(always)]
    pub(crate) fn agree<T: PartialEq>(
        &self,
        decide: impl Fn(usize) -> Result<T, Problem>,
    ) -> Result<[T; 2], Problem> {
        let results = both(|side| {
            pasc_node::watchdog::beat();
            decide(side)
        });
        let [first, second] = black_box(&results);
        let is_agreed = first == second;
        match results {
            [Ok(first), Ok(second)] if is_agreed => Ok([first, second]),
            [Err(problem), Err(_)] if is_agreed => Err(problem),
            _ => Err(self.corrupted(Damaged("an HTTP request or its response"))),
        }
    }

    /// Builds a call's frame on both sides, and compares. `build` gets the number of the side.
    pub(crate) fn frame(
        &self,
        build: impl Fn(usize) -> Result<Call, Problem>,
    ) -> Result<Framed, Problem> {
        let counted = self.last_id.borrow_mut().change(|id| *id += 1).map(drop);
        counted.map_err(|damaged| self.corrupted(damaged))?;
        let id = self.last_id.borrow().clone();
        let attempt = |copy: usize| {
            let Names {
                address, gateway, ..
            } = &self.names[copy];
            let id = *id.get().map_err(|damaged| self.corrupted(damaged))?;
            // Both attempts panic on a request that meets a bug. If only one does, a bit has flipped.
            let call = pasc_node::watchdog::catch_panic(|| build(copy))
                .map_err(|_| Problem::unreadable())??;
            let frame = Call { id, ..call }.to_frame(address, gateway);
            frame.map_err(|why| Problem::too_large(format!("body: {why}")))
        };
        let [frame, _] = self.agree(attempt)?;
        let is_sent = Cell::new(false);
        Ok(Framed { id, frame, is_sent })
    }

    /// Sends a frame, and waits for the first answer.
    pub(crate) async fn call(
        &self,
        framed: &Framed,
        may_repeat: bool,
        deadline: Instant,
    ) -> Result<Received, Problem> {
        if framed.is_sent.replace(true) {
            return Err(self.corrupted(Damaged("an HTTP request")));
        }
        let id = *framed.id.unchecked();
        let (sender, mut answer) = oneshot::channel();
        self.waiting.borrow_mut().insert(id, sender);
        let _waiting = Waiting(self, id);
        let mut was_resent = false;
        // A call without a key would run again, so a damaged time must not be enough to resend it.
        let may_repeat = Guarded::new("an HTTP request", may_repeat);
        let may_repeat = || black_box(&may_repeat).get() == Ok(&true);
        loop {
            self.unsent.borrow_mut().extend_from_slice(&framed.frame);
            self.unsent_bytes.update(|bytes| bytes + framed.frame.len());
            self.has_unsent.notify_one();
            let until = match may_repeat() {
                true => deadline.min(Instant::now() + RESEND_TIME),
                false => deadline,
            };
            match timeout_at(until, &mut answer).await {
                Ok(Ok(frame)) => {
                    return Ok(Received {
                        id: framed.id.clone(),
                        frame,
                        was_resent,
                    });
                }
                Err(_) if until < deadline && may_repeat() => was_resent = true,
                _ => return Err(Problem::unanswered()),
            }
        }
    }

    /// Reports corruption, and gives the answer for a request that has met it.
    pub(crate) fn corrupted(&self, damaged: Damaged) -> Problem {
        (self.on_corruption)(&damaged.to_string());
        Problem::unanswered()
    }
}

/// A call that the service answers without the program.
pub(crate) fn built_in(fingerprint: u64, caller: &str, body: Vec<u8>) -> Call {
    Call {
        id: 0,
        version: 0,
        caller: caller.to_owned(),
        key: Vec::new(),
        checksum: 0,
        fingerprint,
        body,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    thread_local!(static REPORTS: Cell<u32> = const { Cell::new(0) });

    fn counting_reports() -> Gateway {
        let mut settings = Settings::new(([127, 0, 0, 1], 0).into(), "shop", 1);
        settings.on_corruption = |_| REPORTS.set(REPORTS.get() + 1);
        Gateway::new(settings)
    }

    #[test]
    fn a_batch_with_a_damaged_length_is_not_sent() {
        let gateway = counting_reports();
        gateway.unsent.borrow_mut().resize(128, 0);
        gateway.send_batch(|_| panic!("it was sent"));
        assert_eq!((REPORTS.get(), gateway.unsent.borrow().len()), (1, 0));
    }

    #[test]
    fn conversions_that_differ_are_corruption() {
        let gateway = counting_reports();
        let call = |byte| Ok(built_in(9, "ann", vec![byte]));
        assert!(gateway.frame(|_| call(0)).is_ok());
        assert!(gateway.frame(|_| Err(Problem::busy())).is_err());
        assert_eq!(REPORTS.get(), 0);
        assert!(gateway.frame(|copy| call(copy as u8)).is_err());
        let only_first = |copy| {
            if copy == 0 {
                call(0)
            } else {
                Err(Problem::busy())
            }
        };
        assert!(gateway.frame(only_first).is_err());
        let refusals = [Problem::busy, Problem::unanswered];
        assert!(gateway.frame(|copy| Err(refusals[copy]())).is_err());
        assert_eq!(REPORTS.get(), 3);
    }
}
