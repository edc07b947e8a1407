//! A program that runs in memory, on the caller's thread.

use crate::codec::{Codec, DEFAULT_SENDER};
use crate::error::Error;
use crate::events::{Event, Events};
use crate::program::Program;
use crate::rejection::{Outcome, Rejection};
use pasc_host::control::{Control, HOST};
use pasc_host::embedded::{PROGRAM_ADDRESS, Problem};
use pasc_host::machine::{End, Machine};
use pasc_host::process::Hosted;
use pasc_vm::process::Batch;
use serde::Serialize;
use serde::de::DeserializeOwned;
use std::collections::VecDeque;
use std::time::{Duration, Instant, UNIX_EPOCH};

/// A program can keep itself busy forever, so one call runs at most this many timers and messages to `self`.
const MAX_BACKGROUND_INPUTS: usize = 10_000;

/// A program whose state lives in memory.
///
/// It runs only while you call its methods. Damage that cannot be repaired stops it for good.
///
/// ```
/// use pasc_embed::{Process, include_program};
/// use std::time::Duration;
///
/// #[derive(serde::Serialize, serde::Deserialize)]
/// enum Request {
///     Deposit { account: String, amount: i64 },
///     Remind { account: String, delay: Duration },
/// }
/// #[derive(serde::Deserialize, PartialEq, Debug)]
/// enum Reply { Balance { amount: i64 }, Full }
///
/// let program = include_program!("examples/bank.pasc").param("most_accounts", 1);
/// let mut bank = Process::<Request, Reply>::start(program)?;
/// let deposit = |account: &str| Request::Deposit { account: account.into(), amount: 5 };
/// assert_eq!(bank.call(&deposit("ann"))?, Reply::Balance { amount: 5 });
/// assert_eq!(bank.call(&deposit("bob"))?, Reply::Full);
///
/// bank.send("ann", &Request::Remind { account: "ann".into(), delay: Duration::from_millis(1) })?;
/// std::thread::sleep(bank.idle_time().unwrap());
/// assert_eq!(bank.poll_event()?.unwrap().to, "mailer");
/// # Ok::<(), pasc_embed::Error>(())
/// ```
///
/// This is `examples/bank.pasc`:
///
/// ```text
#[doc = include_str!("../examples/bank.pasc")]
/// ```
pub struct Process<Request, Reply> {
    codec: Codec<Request, Reply>,
    hosted: Hosted,
    control: Control,
    /// The inputs of the start, and messages to `self`.
    queue: VecDeque<Vec<u8>>,
    events: Events,
    /// With the wall time at that instant.
    started: (Instant, Duration),
    stopped: Option<String>,
}

impl<Request: Serialize + DeserializeOwned, Reply: DeserializeOwned + PartialEq>
    Process<Request, Reply>
{
    /// Checks both types against the program, and starts it with its initial state.
    pub fn start(program: Program) -> Result<Self, Error> {
        let origin = program.origin(false)?;
        let mut machine =
            Machine::start(origin.mode, &origin.program, &origin.options).map_err(Error::start)?;
        if program.repairs {
            machine.enable_repair();
        }
        let control = Control::of(&origin.program);
        let mut process = Process {
            codec: Codec::new(&program)?,
            hosted: Hosted::new(machine).map_err(Error::start)?,
            queue: control.boot(PROGRAM_ADDRESS, 0).into(),
            control,
            events: Events::default(),
            started: (Instant::now(), UNIX_EPOCH.elapsed().unwrap_or_default()),
            stopped: None,
        };
        if pasc_traces::jsonl::starts(&origin.program) {
            let input = pasc_vm::timer::start_input();
            process.handle_own(&input).map_err(Error::start)?;
        }
        Ok(process)
    }

    /// Sends a request from the address `host`, and returns the reply.
    pub fn call(&mut self, request: &Request) -> Result<Reply, Error> {
        self.send(DEFAULT_SENDER, request)?.ok_or(Error::NoReply)
    }

    /// Sends a request from this address, and returns the handler's first message to it. All other messages become
    /// [events](Self::poll_event). Timers that are due fire first.
    pub fn send(&mut self, sender: &str, request: &Request) -> Result<Option<Reply>, Error> {
        self.try_send(sender, request)?
            .map_err(Rejection::into_error)
    }

    /// Like [`call`](Self::call), but returns a rejection with its [cause](crate::Cause), apart from all other errors.
    pub fn try_call(&mut self, request: &Request) -> Result<Result<Reply, Rejection>, Error> {
        self.try_send(DEFAULT_SENDER, request)?
            .transpose()
            .ok_or(Error::NoReply)
    }

    /// The same for [`send`](Self::send).
    pub fn try_send(
        &mut self,
        sender: &str,
        request: &Request,
    ) -> Result<Result<Option<Reply>, Rejection>, Error> {
        let frame = self.codec.encode(sender, 0, request)?;
        self.catch_up()?;
        let outcome = self.handle(&frame, Some(sender))?;
        self.codec.decode_reply(outcome)
    }

    /// Fires the timers that are due, and returns the oldest event.
    pub fn poll_event(&mut self) -> Result<Option<Event<Reply>>, Error> {
        let caught_up = self.catch_up();
        match self.events.pop()? {
            Some(frame) => self.codec.decode(&frame).map(Some),
            None => caught_up.map(|()| None),
        }
    }

    /// How long until [`poll_event`](Self::poll_event) has a handler to run, or `None` if no timer is set.
    pub fn idle_time(&self) -> Option<Duration> {
        let due = self.queue.front().map(|_| 0).or(self.hosted.next_timer())?;
        Some(Duration::from_micros(due.saturating_sub(self.now())))
    }

    /// Finds and repairs damage in state that no handler reads. Call this every minute or so, before damage can pile up.
    pub fn scrub(&mut self) -> Result<(), Error> {
        let scrubbed = self.hosted.machine().scrub(0..usize::MAX);
        self.log_repairs();
        scrubbed.map_err(|failure| Error::Stopped(self.stop(failure.to_string())))
    }

    fn now(&self) -> u64 {
        (self.started.1 + self.started.0.elapsed()).as_micros() as u64
    }

    fn catch_up(&mut self) -> Result<(), Error> {
        let now = self.now();
        for _ in 0..MAX_BACKGROUND_INPUTS {
            if self.stopped.is_some() {
                break;
            }
            let Some(input) = self.hosted.due(now).or_else(|| self.queue.pop_front()) else {
                break;
            };
            if let Err(error) = self.handle_own(&input) {
                log::warn!("{error}");
                self.events.note_failure(&error.to_string());
            }
        }
        self.stopped.clone().map(Error::Stopped).map_or(Ok(()), Err)
    }

    /// Handles an input that has no caller.
    fn handle_own(&mut self, input: &[u8]) -> Result<(), Error> {
        self.handle(input, None)?.map_err(Rejection::into_error)?;
        Ok(())
    }

    /// Runs a handler, and returns its first output for the caller.
    fn handle(&mut self, input: &[u8], mut caller: Option<&str>) -> Result<Outcome, Error> {
        let mut results = Batch::default();
        let end = self.hosted.handle(input, self.now(), &mut results);
        self.log_repairs();
        if let End::Stopped(why) = end {
            return Err(Error::Interrupted(self.stop(why)));
        }
        if let Some(problem) = Problem::of(&end) {
            return Ok(Err(Rejection::of(problem)));
        }
        let mut reply = None;
        let messages = pasc_host::outputs::verify(&results.frames);
        for (frame, output) in messages.map_err(|_| Error::damaged())? {
            match frame.destination {
                PROGRAM_ADDRESS => self.queue.push_back(output.to_vec()),
                HOST => {
                    _ = self
                        .control
                        .event(output)
                        .inspect(|it| log::warn!("{}", it.1))
                }
                to if caller == Some(to) => (reply, caller) = (Some(output.to_vec()), None),
                _ => self.events.push(output),
            }
        }
        Ok(Ok(reply))
    }

    fn stop(&mut self, why: String) -> String {
        self.stopped.get_or_insert(why).clone()
    }

    fn log_repairs(&mut self) {
        let damage = self.hosted.machine().take_damage();
        for repair in damage.iter().filter(|damage| damage.copy.is_some()) {
            log::warn!(
                "repaired word {} of the state; check the memory",
                repair.word
            );
        }
    }
}

#[cfg(test)]
#[allow(clippy::unwrap_used, reason = "a test may fail where it stands")]
mod tests {
    use super::*;

    #[derive(Serialize, serde::Deserialize)]
    struct Increment {
        by: i64,
    }

    #[derive(serde::Deserialize, PartialEq)]
    struct Count {
        total: i64,
    }

    #[test]
    fn a_flipped_bit_is_repaired_by_default() {
        let source =
            Program::from_file(concat!(env!("CARGO_MANIFEST_DIR"), "/counter.pasc")).unwrap();
        let built = source.load().unwrap();
        let totals = |configure: fn(Program) -> Program| {
            let program = configure(source.clone());
            let mut counter = Process::<_, Count>::start(program).unwrap();
            let word = built.state_offset(0).0 as usize;
            counter.hosted.machine().flip(0, word, 4);
            [(); 2].map(|()| counter.call(&Increment { by: 1 }).map(|it| it.total))
        };
        assert_eq!(totals(|default| default), [Ok(1), Ok(2)]);
        assert_eq!(totals(Program::plain), [Ok(17), Ok(18)]);
        assert!(matches!(
            totals(Program::without_repair),
            [Err(Error::Interrupted(_)), Err(Error::Stopped(_))]
        ));
    }
}
