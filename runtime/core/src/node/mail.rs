//! Stores an embedded program's messages to `self` and its reliable letters, and hands them out again.
//!
//! [`crate::service::mail`] explains why none is lost or handled twice. That holds only if the turn cannot end between the handlers of
//! the two processes, so every failure here halts the node before it commits.

use super::Occurrence;
use super::{Core, Driver, QUEUED_INPUTS_PER_TURN};
use crate::error::Halt;
use crate::header;
use crate::instance::Instance;
use crate::processes::out_of_memory;
use crate::service::{mail, module};
use crate::settings::Resident;
use crate::system::Level;
use pasc_host::embedded::Problem;
use pasc_host::guard::{Damaged, Guarded, both, twice};
use pasc_host::machine::End;
use pasc_host::outputs;
use pasc_host::timers::Timers;
use pasc_vm::error::ErrorCode;
use pasc_vm::frame::Frame;
use pasc_vm::process::{Batch, Input, Outputs};
use pasc_vm::program::marks::Marks;
use std::hint::black_box;

/// The processes of an embedded node.
pub(super) const PROGRAM: usize = 0;
const MAIL: usize = 1;

const NAME: &str = "a stored message";

pub(super) struct Mail {
    /// The owners of the reliable mailboxes.
    owners: Guarded<Vec<String>>,
    /// Whether messages to `self` were left at the end of the last turn.
    pub(super) has_work: bool,
}

impl Mail {
    pub(super) fn new(residents: &[Resident], is_embedded: bool) -> Mail {
        let owners = |_| {
            let embedded = residents.get(PROGRAM).filter(|_| is_embedded);
            let marks = embedded.map(|resident| Marks::of(&resident.origin.program));
            marks.unwrap_or_default().mailboxes.into_keys().collect()
        };
        Mail {
            owners: Guarded::of_both("the name of a mailbox", both(owners)),
            has_work: false,
        }
    }
}

impl Core {
    /// Converts the stored messages if the program has changed, and gives the application the letters that it has not acknowledged.
    pub(super) fn open_mail(&mut self, driver: &mut impl Driver) -> Result<(), Halt> {
        let [takeover, _] = twice(NAME, |side| {
            let program = self.processes.machine(PROGRAM).program_of(side).clone();
            mail::takeover(self.processes.machine(MAIL), &program)
        })?;
        for input in &takeover.inputs {
            self.tell_mail(driver, input)?;
        }
        if takeover.discarded > 0 {
            let text = format!(
                "the rollback discarded {} waiting messages",
                takeover.discarded
            );
            self.log.write(Level::Warning, &text);
        }
        let [letters, _] = twice(NAME, |_| mail::letters(self.processes.machine(MAIL)))?;
        self.journal.hold(&letters);
        Ok(())
    }

    /// Handles a call or an acknowledgement from the application. Returns why no handler has completed.
    pub fn deliver_call(
        &mut self,
        driver: &mut impl Driver,
        call: &[u8],
    ) -> Result<Option<Problem>, Halt> {
        if header::destination(call) == Some(mail::ADDRESS.as_bytes()) {
            return self.tell_mail(driver, call).map(|()| None);
        }
        if let Some(receiver) = self.full_receiver(call)? {
            return Ok(Some(Problem::full(&receiver)));
        }
        let is_handled = self.deliver(driver, PROGRAM, call)?;
        let rejection = self.processes.take_rejection().filter(|_| !is_handled);
        let problem = rejection.as_ref().and_then(Problem::of);
        if black_box(is_handled) != problem.is_none() {
            return Err(Damaged("a call").into());
        }
        Ok(problem)
    }

    /// Puts the timer back if its handler would send to a full receiver.
    pub(super) fn fire_embedded_timer(
        &mut self,
        driver: &mut impl Driver,
        process: usize,
        timer: &[u8],
    ) -> Result<(), Halt> {
        if process == PROGRAM
            && self.full_receiver(timer)?.is_some()
            && let Instance::Ordinary(hosted) = self.processes.hosted(PROGRAM)
        {
            hosted.retry_later(timer, self.clock.now());
        } else if !self.deliver(driver, process, timer)?
            && let Some(End::Failed(error)) = self.processes.take_rejection()
        {
            driver.note(process, Occurrence::Failed(&error.to_string()));
        }
        Ok(())
    }

    /// Runs messages to `self` until none is left or the time is up.
    pub(super) fn deliver_own_messages(
        &mut self,
        driver: &mut impl Driver,
        until: u64,
    ) -> Result<(), Halt> {
        for delivered in 0.. {
            self.mail.has_work = mail::has_work(self.processes.machine(MAIL))?;
            let is_time_up = delivered > 0 && self.clock.now() >= until;
            if !self.mail.has_work
                || !self.takes_inputs()
                || is_time_up
                || delivered == QUEUED_INPUTS_PER_TURN
            {
                break;
            }
            let before = self.count_inputs();
            self.deliver_own_message(driver)?;
            // One input has taken the message. If a fault has skipped the next one, the message would be lost.
            if self.count_inputs() < before + 2 {
                return Err(Damaged(NAME).into());
            }
        }
        Ok(())
    }

    fn count_inputs(&self) -> u64 {
        let processes = black_box(self).processes.iter();
        processes
            .map(|process| process.hosted().last_input().0)
            .sum()
    }

    fn deliver_own_message(&mut self, driver: &mut impl Driver) -> Result<(), Halt> {
        self.tell_mail(driver, &mail::take()?)?;
        let [message, _] = twice(NAME, |_| mail::taken(&self.results.frames))?;
        let queue = if let Some(receiver) = self.full_receiver(&message)? {
            receiver
        } else if self.deliver(driver, PROGRAM, &message)? {
            return Ok(());
        } else {
            // A refusal must not come from a bit that has flipped in the message.
            Frame::parse(&message).map_err(|_| Damaged(NAME))?;
            match self.processes.take_rejection() {
                Some(end) if lacks_room(&end) => mail::ROOM.to_owned(),
                Some(End::Failed(error)) => {
                    driver.note(PROGRAM, Occurrence::Failed(&error.to_string()));
                    mail::FAILED.to_owned()
                }
                _ => {
                    let text = "dropped a message to `self` that no handler accepts";
                    self.log.frequent(Level::Warning, text);
                    return Ok(());
                }
            }
        };
        let [input, _] = twice(NAME, |_| mail::wait(&queue, &message))?;
        self.tell_mail(driver, &input)
    }

    /// Stores those outputs of the program that must survive a crash. Returns their numbers, in rising order.
    pub(super) fn store_outputs(
        &mut self,
        driver: &mut impl Driver,
        input: &[u8],
        frames: &[u8],
    ) -> Result<Vec<u64>, Halt> {
        let [posts, again] = twice(NAME, |_| {
            let outputs = self.outputs_to_store(input, frames)?.into_iter();
            let posts = outputs.map(|output| Ok((output.number, mail::post(&output)?)));
            posts.collect::<Result<Vec<_>, Damaged>>()
        })?;
        let before = self.count_inputs();
        for (_, post) in &posts {
            self.tell_mail(driver, post)?;
        }
        if self.count_inputs() < before + again.len() as u64 {
            return Err(Damaged(NAME).into());
        }
        Ok(again.into_iter().map(|(number, _)| number).collect())
    }

    /// Passes a stored output on to the application, unless it is a message to `self`.
    pub(super) fn announce_stored(&mut self, output: &[u8]) -> Result<(), Damaged> {
        // On any other node, only a fault leads here, and it would swallow an output.
        if !black_box(self.is_embedded) {
            return Err(Damaged("the destination of an output"));
        }
        let [letter, _] = twice(NAME, |_| match Frame::parse(output) {
            Ok(output) if output.destination == mail::PROGRAM_ADDRESS => Ok(Vec::new()),
            Ok(output) => mail::as_letter(&output),
            Err(_) => Err(Damaged(NAME)),
        })?;
        self.journal.hold(&letter);
        Ok(())
    }

    fn outputs_to_store<'f>(
        &self,
        input: &[u8],
        frames: &'f [u8],
    ) -> Result<Vec<Frame<'f>>, Damaged> {
        let owners = self.mail.owners.get()?;
        let control = self.processes[PROGRAM].control();
        let mut caller = sender_of(input);
        let mut stored = Vec::new();
        for (output, bytes) in outputs::verify(frames)? {
            let to = output.destination;
            let is_stored = if to == mail::PROGRAM_ADDRESS {
                !control.waits_for_disk(bytes)
            } else {
                let is_reply = caller.take_if(|caller| *caller == to.as_bytes()).is_some();
                !is_reply && owners.iter().any(|owner| owner == to)
            };
            stored.extend(is_stored.then_some(output));
        }
        Ok(stored)
    }

    /// The first full receiver that the handler for this input would send to. To find out, the handler runs without any effect.
    fn full_receiver(&mut self, input: &[u8]) -> Result<Option<String>, Halt> {
        let full = module::full_receivers(self.processes.machine(MAIL))?;
        if full.is_empty() {
            return Ok(None);
        }
        let (ordinal, time) = self.processes[PROGRAM].hosted().last_input();
        let trial = Input::new(ordinal + 1, time.max(self.clock.now()), input);
        let machine = self.processes.machine(PROGRAM);
        let mut results = Batch::default();
        let outputs = match machine.query(trial, &mut results) {
            None => machine.unsent(0),
            Some(End::Stopped(why)) => return Err(Halt::Corrupted(why)),
            Some(_) => Outputs::new(&results.frames).collect(),
        };
        // The first message to the sender needs no room: it is a reply, or takes the place of the message to `self` that is handled.
        let mut sender = sender_of(input);
        let receiver = outputs
            .into_iter()
            .filter(|output| !Timers::is_order(output))
            .filter_map(header::destination)
            .filter(|to| sender.take_if(|sender| sender == to).is_none())
            .filter_map(|to| str::from_utf8(to).ok().map(mail::queue_of))
            .find(|to| full.iter().any(|name| name == to));
        Ok(receiver.map(str::to_owned))
    }

    fn tell_mail(&mut self, driver: &mut impl Driver, input: &[u8]) -> Result<(), Halt> {
        if self.deliver(driver, MAIL, input)? {
            Ok(())
        } else if self
            .processes
            .take_rejection()
            .as_ref()
            .is_some_and(lacks_room)
        {
            Err(out_of_memory(mail::ADDRESS))
        } else {
            Err(Damaged(NAME).into())
        }
    }
}

/// `None` for an input that is no message, such as a timer.
fn sender_of(input: &[u8]) -> Option<&[u8]> {
    header::sender(input).filter(|_| input.starts_with(&pasc_vm::frame::MAGIC))
}

fn lacks_room(end: &End) -> bool {
    matches!(end, End::Failed(error) if matches!(error.code, ErrorCode::StateFull | ErrorCode::OutOfMemory))
}
