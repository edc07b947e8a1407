//! Carries calls to the node's thread, and replies and events back.
//!
//! The node answers calls in order. Each caller verifies its own receipt and reply, so damage here can fail a call, but cannot
//! give it a wrong answer.

use crate::error::Error;
use crate::events::Events;
use crate::lock;
use crate::rejection::{Outcome, Rejection};
use pasc_core::header;
use pasc_host::embedded::MAIL_ADDRESS;
use pasc_node::{CallReceipt, Inlet, Stopper};
use pasc_vm::frame::Frame;
use pasc_vm::process::Outputs;
use std::collections::VecDeque;
use std::mem::take;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex};
use tokio::sync::{Notify, OwnedSemaphorePermit, Semaphore, oneshot};

/// Further calls wait while this much is unanswered. That keeps the inlet from dropping any.
const MAX_PENDING_BYTES: usize = 16 << 20;
const CLOSED: &str = "the handle was closed";

pub(super) struct Exchange {
    state: Mutex<State>,
    changed: Notify,
    room: Arc<Semaphore>,
    calls: AtomicU64,
}

#[derive(Default)]
struct State {
    /// `None` during recovery, while calls gather in `unsent`.
    node: Option<(Inlet, Stopper)>,
    unsent: Vec<u8>,
    pending: VecDeque<Pending>,
    events: Events,
    /// Copies of the stored letters that nobody has taken yet. The sizes of the mailboxes bound them.
    letters: VecDeque<Vec<u8>>,
    is_stopping: bool,
    end: Option<Result<(), String>>,
}

struct Pending {
    number: u64,
    caller: oneshot::Sender<Result<Answer, Error>>,
    _room: OwnedSemaphorePermit,
}

struct Answer {
    receipt: Vec<u8>,
    reply: Option<Vec<u8>>,
}

/// The callers' side.
impl Exchange {
    pub(super) fn new() -> Exchange {
        Exchange {
            state: Mutex::default(),
            changed: Notify::new(),
            room: Arc::new(Semaphore::new(MAX_PENDING_BYTES)),
            calls: AtomicU64::new(1),
        }
    }

    pub(super) fn next_number(&self) -> u64 {
        self.calls.fetch_add(1, Ordering::Relaxed)
    }

    pub(super) async fn call(&self, number: u64, frame: Vec<u8>) -> Result<Outcome, Error> {
        let bytes = frame.len().min(MAX_PENDING_BYTES) as u32;
        let room = self.room.clone().acquire_many_owned(bytes).await;
        let (caller, answer) = oneshot::channel();
        let pending = Pending {
            number,
            caller,
            _room: room.map_err(|_| Error::damaged())?,
        };
        lock(&self.state).submit(pending, frame)?;
        answer.await.map_err(|_| Error::damaged())??.verify(number)
    }

    pub(super) async fn opened(&self) -> Result<(), Error> {
        self.wait_for(|state| match &state.end {
            Some(end) => Some(end.clone().map_err(Error::Start)),
            None => state.node.as_ref().map(|_| Ok(())),
        })
        .await
    }

    pub(super) async fn next_event(&self) -> Result<Vec<u8>, Error> {
        self.wait_for(|state| state.pop_event().or(state.stopped().map(Err)))
            .await
    }

    /// Stops the node so that it starts again. It then hands out all stored letters, including any whose copy was damaged.
    pub(super) fn restart(&self) {
        let state = lock(&self.state);
        state.node.iter().for_each(|(_, stopper)| stopper.stop());
    }

    pub(super) fn is_stopping(&self) -> bool {
        lock(&self.state).is_stopping
    }

    pub(super) fn stop(&self) {
        let mut state = lock(&self.state);
        state.is_stopping = true;
        state.node.iter().for_each(|(_, stopper)| stopper.stop());
    }

    pub(super) async fn ended(&self) -> Result<(), Error> {
        let end = self.wait_for(|state| state.end.clone()).await;
        end.map_err(Error::Stopped)
    }

    async fn wait_for<T>(&self, look: impl Fn(&mut State) -> Option<T>) -> T {
        loop {
            let changed = self.changed.notified();
            if let Some(found) = look(&mut lock(&self.state)) {
                return found;
            }
            changed.await;
        }
    }
}

/// The node's side. It wakes callers only after it has released the lock.
impl Exchange {
    pub(super) fn connect(&self, inlet: Inlet, stopper: Stopper) {
        self.change(|state| {
            // The node is about to hand them out again.
            state.letters.clear();
            inlet.send(&take(&mut state.unsent));
            if state.is_stopping {
                stopper.stop();
            }
            state.node = Some((inlet, stopper));
        });
    }

    pub(super) fn disconnect(&self, why: &str) {
        let interrupted = self.change(|state| {
            state.node = None;
            take(&mut state.pending)
        });
        for pending in interrupted {
            let _ = pending.caller.send(Err(Error::Interrupted(why.to_owned())));
        }
    }

    pub(super) fn note_failure(&self, text: &str) {
        self.change(|state| state.events.note_failure(text));
    }

    pub(super) fn end(&self, result: Result<(), String>) {
        lock(&self.state).end = Some(result.clone());
        let failure = result.err().inspect(|why| log::error!("{why}"));
        self.disconnect(failure.as_deref().unwrap_or(CLOSED));
    }

    /// Takes the outputs of one turn. Those of a call come in the same turn as its receipt, and before it.
    pub(super) fn receive(&self, bytes: &[u8]) {
        let (mut frames, mut others) = (Outputs::new(bytes), Vec::new());
        let mut is_intact = true;
        for bytes in &mut frames {
            let Ok(frame) = Frame::parse(bytes) else {
                is_intact = false;
                continue;
            };
            let Some(receipt) = CallReceipt::of(&frame) else {
                others.push((frame.number, bytes));
                continue;
            };
            let reply = receipt
                .reply
                .and_then(|it| others.iter().rposition(|other| other.0 == it));
            let answer = Answer {
                receipt: bytes.to_vec(),
                reply: reply.map(|index| others.remove(index).1.to_vec()),
            };
            self.answer(receipt.call, answer);
        }
        if !is_intact || !frames.bytes().is_empty() {
            log::error!("an output was damaged in memory");
            // Any call may have lost its receipt, and its reply must not pass for an event.
            drop(self.change(|state| take(&mut state.pending)));
            self.restart();
        } else if !others.is_empty() {
            self.change(|state| others.iter().for_each(|(_, frame)| state.push_event(frame)));
        }
    }

    /// Also fails any earlier call, because its receipt can no longer come.
    fn answer(&self, number: u64, answer: Answer) {
        let mut state = lock(&self.state);
        let index = state.pending.iter().position(|it| it.number == number);
        let mut done: Vec<_> = state
            .pending
            .drain(..index.map_or(0, |it| it + 1))
            .collect();
        drop(state);
        let _ = done.pop().map(|pending| pending.caller.send(Ok(answer)));
    }

    fn change<T>(&self, change: impl FnOnce(&mut State) -> T) -> T {
        let result = change(&mut lock(&self.state));
        self.changed.notify_waiters();
        result
    }
}

impl State {
    fn stopped(&self) -> Option<Error> {
        let failure = self.end.clone()?.err();
        Some(Error::Stopped(failure.unwrap_or_else(|| CLOSED.to_owned())))
    }

    fn submit(&mut self, pending: Pending, frame: Vec<u8>) -> Result<(), Error> {
        if let Some(stopped) = self.stopped() {
            return Err(stopped);
        }
        self.send(&frame);
        self.pending.push_back(pending);
        Ok(())
    }

    fn send(&mut self, frames: &[u8]) {
        match &self.node {
            Some((inlet, _)) => inlet.send(frames),
            None => self.unsent.extend(frames),
        }
    }

    fn push_event(&mut self, frame: &[u8]) {
        if header::sender(frame) == Some(MAIL_ADDRESS.as_bytes()) {
            self.letters.push_back(frame.to_vec());
        } else {
            self.events.push(frame);
        }
    }

    /// Takes the letter or other event that the program has sent first.
    fn pop_event(&mut self) -> Option<Result<Vec<u8>, Error>> {
        let other = self.events.oldest().and_then(header::number);
        let is_next = |letter: &mut Vec<u8>| other.is_none() || header::number(letter) < other;
        let letter = self.letters.pop_front_if(is_next);
        letter.map(Ok).or_else(|| self.events.pop().transpose())
    }
}

impl Answer {
    fn verify(self, number: u64) -> Result<Outcome, Error> {
        let parse = |bytes| Frame::parse(bytes).map_err(|_| Error::damaged());
        let reply = self.reply.as_deref().map(parse).transpose()?;
        let receipt = CallReceipt::of(&parse(&self.receipt)?)
            .filter(|it| (it.call, it.reply) == (number, reply.map(|reply| reply.number)))
            .ok_or_else(Error::damaged)?;
        Ok(match receipt.problem {
            Some(problem) => Err(Rejection::of(problem)),
            None => Ok(self.reply),
        })
    }
}
