//! Copies of a process's state between nodes. `receiver.rs` has the rules.
//!
//! Jobs do all work that grows with the state. The loop only starts them, and swaps the process at the end.

mod fetch;
mod messages;
mod rebuild;
mod receiver;
mod send;
pub mod wire;

pub use fetch::Connect;
pub(crate) use fetch::{Outcome, Path, Source};
pub use messages::CopyFailure;
pub(crate) use messages::{CopyMessages, CopyRequest};
pub(crate) use rebuild::{Rebuilder, Rebuilding, SwitchProblem};
pub use receiver::epoch_of;
pub use send::{Decision, Grant, Inquiry, respond};

use crate::header;
use crate::instance::Instance;
use crate::journal::Adopter;
use crate::settings::Resident;
use crate::system::{Pending, System, Task};
use crate::time::Clock;
use fetch::Fetch;
use pasc_host::compact::Origin;
use pasc_host::config::Durability;
use pasc_host::guard::Damaged;
use pasc_vm::frame::Frame;
use pasc_vm::versions::INTRODUCTION;
use receiver::pause_after;
use std::collections::VecDeque;
use std::sync::Arc;
use std::time::Duration;

/// How many other versions of programs a process that adopts a copy still understands.
const MAX_INTRODUCTIONS: usize = 32;

/// A copy that is being fetched.
struct Attempt {
    source: String,
    began: u64,
    outcome: Pending<Outcome>,
}

/// What the node keeps about the copies of one process.
struct Slot {
    messages: CopyMessages,
    /// Present if the process can ask for copies, and keeps its state.
    origin: Option<Arc<Origin>>,
    /// Guards that. Damage to it would otherwise make every attempt fail, as if the source were at fault.
    second_origin: Option<Origin>,
    attempt: Option<Attempt>,
    /// How many attempts in a row have failed.
    failures: u32,
    /// A process remembers these outside its state, and peers send them only when they connect.
    introductions: VecDeque<Vec<u8>>,
}

impl Slot {
    fn check_origin(&self) -> Result<(), Damaged> {
        let settings = |it: &Origin| {
            (
                it.mode,
                it.options.digest,
                it.options.clone().sealed().digest,
            )
        };
        // The types of the second are looked up in the first, which checks its index too.
        match self.origin.as_deref().zip(self.second_origin.as_ref()) {
            Some((first, second))
                if second.program != first.program || settings(first) != settings(second) =>
            {
                Err(Damaged("the program that loads copies"))
            }
            _ => Ok(()),
        }
    }
}

/// An attempt that has ended.
pub(crate) struct Finished {
    pub(crate) process: usize,
    pub(crate) source: String,
    pub(crate) took: Duration,
    pub(crate) outcome: Outcome,
}

pub(crate) struct Copies {
    slots: Vec<Slot>,
    adopter: Option<Adopter>,
    repairs: bool,
    system: Arc<dyn System>,
}

impl Copies {
    /// `repairs` says whether processes repair damaged state.
    pub(crate) fn new(
        residents: &[Resident],
        adopter: Option<Adopter>,
        repairs: bool,
        system: Arc<dyn System>,
    ) -> Copies {
        let slot = |resident: &Resident| {
            let messages = CopyMessages::of(&resident.origin.program);
            let receives = messages.can_request() && resident.durability != Durability::None;
            Slot {
                messages,
                origin: receives.then(|| Arc::new(resident.origin.clone())),
                second_origin: receives.then(|| resident.origin.clone()),
                attempt: None,
                failures: 0,
                introductions: VecDeque::new(),
            }
        };
        Copies {
            slots: residents.iter().map(slot).collect(),
            adopter,
            repairs,
            system,
        }
    }

    pub(crate) fn messages(&self, process: usize) -> CopyMessages {
        self.slots[process].messages
    }

    pub(crate) fn is_fetching(&self, process: usize) -> bool {
        self.slots[process].attempt.is_some()
    }

    /// Starts an attempt for a process with this epoch. Even one without a source ends later, in [`Copies::take_finished`].
    pub(crate) fn start(
        &mut self,
        process: usize,
        epoch: u64,
        request: CopyRequest,
        from: Result<Source, CopyFailure>,
        clock: &Clock,
    ) -> Result<(), Damaged> {
        debug_assert!(
            !self.is_fetching(process),
            "the process is already fetching a copy"
        );
        let (slot, source) = (&mut self.slots[process], request.source.clone());
        let (now, wall_offset) = (clock.now(), clock.offset()?);
        clock.confirm(now)?;
        let fetch = match slot.origin.clone().zip(self.adopter.clone()) {
            None => Err(CopyFailure::unsupported("this process keeps no state")),
            Some((origin, adopter)) => Ok(Fetch {
                system: self.system.clone(),
                origin,
                request,
                adopter,
                epoch,
                now,
                wall_offset,
                repairs: self.repairs,
            }),
        };
        let pause = Duration::from_micros(pause_after(slot.failures));
        let system = self.system.clone();
        let started = Pending::spawn(&self.system, Task::Copy, move || {
            let outcome = fetch.and_then(|fetch| Ok(fetch.run(from?)));
            let outcome = outcome.unwrap_or_else(Outcome::Failed);
            if let Outcome::Failed(_) = outcome {
                system.sleep(pause);
            }
            outcome
        });
        let outcome = started.unwrap_or_else(|error| Pending::ready(Outcome::Failed(error.into())));
        slot.attempt = Some(Attempt {
            source,
            began: self.system.uptime(),
            outcome,
        });
        Ok(())
    }

    pub(crate) fn take_finished(&mut self, process: usize) -> Option<Finished> {
        let slot = &mut self.slots[process];
        let ended = slot.attempt.as_ref()?.outcome.poll().transpose()?;
        let outcome = slot
            .check_origin()
            .and(ended)
            .unwrap_or_else(|damaged| Outcome::Undecided(damaged.into()));
        slot.failures = match outcome {
            Outcome::Failed(_) => slot.failures.saturating_add(1),
            _ => 0,
        };
        let Attempt { source, began, .. } = slot.attempt.take()?;
        Some(Finished {
            process: std::hint::black_box(process),
            source,
            took: self.system.elapsed(began),
            outcome,
        })
    }

    /// Remembers a frame from a peer if it introduces the messages of its program.
    pub(crate) fn note_arrival(&mut self, process: usize, frame: &[u8]) {
        let slot = &mut self.slots[process];
        if header::fingerprint(frame) != Some(INTRODUCTION) || slot.origin.is_none() {
            return;
        }
        let Ok(new) = Frame::parse(frame) else { return };
        let known = &mut slot.introductions;
        known.retain(|old| Frame::parse(old).is_ok_and(|old| old.body != new.body));
        known.truncate(MAX_INTRODUCTIONS - 1);
        known.push_front(frame.to_vec());
    }

    pub(crate) fn introductions(&self, process: usize) -> Vec<Vec<u8>> {
        self.slots[process].introductions.iter().cloned().collect()
    }
}

/// Frees a process that has been replaced. Unmapping a large state would hold up the loop.
pub(crate) fn dispose(system: &Arc<dyn System>, old: Instance) {
    // If no job can start, it is freed here.
    let _ = Pending::spawn(system, Task::Copy, move || drop(old));
}
