//! Runs the calls of a `PascRunCalls`, and answers them. The module hears of them all at once, in `PascRanCalls`. Only a call that
//! sends further messages, or a read that needs the log, gets a `PascRan` of its own. A batch with keys, or with calls that
//! are not for the active program, first goes back to the module to be checked.
//!
//! Two copies of [`Progress`] go through the batch, and must build the same frames. Nothing leaves before the batch's CRC has been
//! checked again. Which handlers run must not depend on whether this member answers, because the state counts them.

use super::budget::Work;
use super::{DAMAGED, NEEDS_LOG, OWN, Ran, Stop, Turn};
use crate::body::{Reader, Writer};
use crate::calls::{ACKNOWLEDGE, ANSWER, DESCRIBE, MAILBOX, Outcome};
use crate::entry::Entry;
use pasc_vm::frame::{self, Frame, Header};
use pasc_vm::timer::Setting;
use std::collections::BTreeSet;
use std::hint::black_box;
use std::mem::take;

/// The module gets the answers that it must keep once they take this much. Another value needs a new revision.
const MOST_KEPT_BYTES: usize = 1 << 20;

struct Progress<'b> {
    /// Empty unless this member answers.
    gateway: &'b [u8],
    version: u64,
    is_checked: bool,
    current: Option<Entry<'b>>,
    rest: Reader<'b>,
    /// For the next `PascRanCalls`.
    kept: Writer,
    kept_count: usize,
    unchanged: BTreeSet<u64>,
}

/// What is left to do after a call has run.
#[derive(PartialEq)]
enum Sequel {
    Nothing,
    Answer(Vec<u8>),
    Report,
}

impl<'b> Progress<'b> {
    fn new(request: &'b [u8]) -> Option<Progress<'b>> {
        let mut body = Reader(Frame::parse(black_box(request)).ok()?.body);
        Some(Progress {
            gateway: body.bytes()?,
            version: body.int()?,
            is_checked: body.flag()?,
            current: None,
            rest: Reader(body.bytes()?),
            kept: Writer::default(),
            kept_count: 0,
            unchanged: BTreeSet::new(),
        })
    }

    fn needs_check(&self) -> bool {
        let is_plain = |entry: Entry| {
            entry.key.is_empty()
                && ![DESCRIBE, MAILBOX, ACKNOWLEDGE].contains(&entry.fingerprint)
                && self.version != 0
                && [0, self.version].contains(&entry.version)
        };
        let mut rest = Reader(self.rest.0);
        while !self.is_checked && !rest.0.is_empty() {
            if !Entry::read(&mut rest).is_some_and(is_plain) {
                return true;
            }
        }
        false
    }

    /// Notes the result of the current call. An answer becomes the output of `member` with this number.
    fn settle(&mut self, ran: &Ran, member: &str, number: u64) -> Option<Sequel> {
        let entry = self.current?;
        let Some((outcome, fingerprint, body)) = plain_result(ran, entry.caller) else {
            return Some(Sequel::Report);
        };
        let with_result = |out: Writer| out.int(outcome).int(fingerprint).bytes(body);
        if !entry.key.is_empty() {
            let kept = take(&mut self.kept).bytes(entry.caller).bytes(entry.key);
            self.kept = with_result(kept.int(entry.checksum));
            self.kept_count += 1;
        } else if !ran.has_changed {
            self.unchanged.insert(entry.fingerprint);
        }
        if self.gateway.is_empty() {
            return Some(Sequel::Nothing);
        }
        let header = Header {
            fingerprint: ANSWER.get(),
            incarnation: 0,
            number,
            sender: member.as_bytes(),
            destination: entry.front,
        };
        let answer = with_result(Writer::with_room(body).int(entry.id).int(self.version));
        frame::build(&header, &answer.0).ok().map(Sequel::Answer)
    }

    /// The `PascTicket` of the current call.
    fn ticket(&self) -> Option<Vec<u8>> {
        Some(
            self.current?
                .write(Writer::default())
                .short_bytes(self.gateway)
                .0,
        )
    }

    /// The body of a `PascRanCalls` about the calls since the last one.
    fn take_summary(&mut self) -> Vec<u8> {
        let body = Writer::default()
            .bytes(self.gateway)
            .length(self.unchanged.len());
        let body = take(&mut self.unchanged)
            .into_iter()
            .fold(body, Writer::int);
        [
            body.length(take(&mut self.kept_count)).0,
            take(&mut self.kept).0,
        ]
        .concat()
    }
}

/// The outcome, the fingerprint and the body of the answer, if the handler has sent nothing else.
fn plain_result<'r>(ran: &'r Ran, caller: &[u8]) -> Option<(u64, u64, &'r [u8])> {
    if ran.outcome != Outcome::Replied as u64 {
        return (![NEEDS_LOG, Outcome::Full as u64].contains(&ran.outcome)).then_some((
            ran.outcome,
            0,
            &ran.results,
        ));
    }
    if ran.results.is_empty() {
        return Some((Outcome::Silent as u64, 0, &[]));
    }
    let reply = Frame::parse(&ran.results).ok()?;
    (reply.destination.as_bytes() == caller).then_some((ran.outcome, reply.fingerprint, reply.body))
}

/// Takes a step with each copy, and compares the results.
fn agree<'b, T: PartialEq>(
    copies: &mut [Progress<'b>; 2],
    step: impl Fn(&mut Progress<'b>) -> Option<T>,
) -> Result<T, Stop> {
    match copies.each_mut().map(|copy| step(black_box(copy))) {
        [Some(first), Some(second)] if first == second => Ok(first),
        _ => Err(DAMAGED.into()),
    }
}

impl Turn<'_> {
    /// Acts on `PascRunCalls`.
    pub(super) fn run_calls(&mut self, request: &[u8]) -> Result<(), Stop> {
        let begin = || Progress::new(request).ok_or(DAMAGED);
        let copies = &mut [begin()?, begin()?];
        self.renew(Work::Calls);
        if agree(copies, |it| Some(it.needs_check()))? {
            return self
                .run_module(&self.addressed_to_module(request)?)
                .map(drop);
        }
        while agree(copies, |it| Some(!it.rest.0.is_empty()))? {
            if self.is_spent(Work::Calls)? {
                if agree(copies, |it| Some(!it.gateway.is_empty()))? {
                    self.emit(&agree(copies, |it| {
                        self.deferral(it.current?.fingerprint, it.rest.0)
                    })?)?;
                }
                break;
            }
            self.run_next_call(copies)?;
            if agree(copies, |it| Some(it.kept.0.len() > MOST_KEPT_BYTES))? {
                self.summarize(copies)?;
            }
        }
        if self.commits {
            self.summarize(copies)?;
        }
        Ok(begin().map(drop)?)
    }

    fn run_next_call(&mut self, copies: &mut [Progress; 2]) -> Result<(), Stop> {
        let input = agree(copies, |it| {
            let entry = it.current.insert(Entry::read(&mut it.rest)?);
            self.names()
                .frame(entry.fingerprint, entry.caller, entry.body)
        })?;
        let ran = self.execute(Work::Calls, &input, || {
            copies[0].current.map(|entry| entry.id)
        })?;
        let (member, number) = (&self.names().address, self.replica.sent + 1);
        match agree(copies, |it| it.settle(black_box(&ran), member, number))? {
            Sequel::Nothing => {}
            Sequel::Answer(frame) => {
                self.replica.sent = number;
                self.given.frames.extend(frame);
            }
            Sequel::Report => self.report(&ran, Setting::NONE, |copy| copies[copy].ticket())?,
        }
        Ok(())
    }

    fn summarize(&mut self, copies: &mut [Progress; 2]) -> Result<(), Stop> {
        let names = self.names();
        let summary = agree(copies, |it| {
            names.frame(names.ran_calls, OWN.as_bytes(), &it.take_summary())
        })?;
        self.run_module(&summary).map(drop)
    }
}
