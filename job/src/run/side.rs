//! One side of a run: everything around the machines, from the bytes of the files to the text of the outputs.
//!
//! A hardened run has two sides, which share no variable. Each has its own plan, feed, schedule and printers. A side only proposes actions
//! and text, and the [world](super) carries out what both have proposed.

use super::stages::Stage;
use super::stats;
use crate::books::history::Run;
use crate::books::state::format::Header;
use crate::describe::doubts::Tally;
use crate::describe::plan::{Delivery, Plan};
use crate::read::feed::Feed;
use crate::read::intake::Opener;
use crate::run::machine::{Machines, ended};
use crate::schedule::{Action, Member, Schedule};
use crate::write::printer::{Printer, Printing};
use crate::write::{INVALID_DATE, Packer, has_invalid_date_in};
use pasc_console::exit::{Code, Failed};
use pasc_console::sum::Sum;
use pasc_host::guard::Damaged;
use pasc_traces::Whose;
use pasc_traces::checksums::Stamper;
use pasc_traces::doubt::{Cause, Doubt};
use pasc_traces::json;
use pasc_vm::Value;
use pasc_vm::error::ErrorCode;
use pasc_vm::frame::Frame;
use pasc_vm::process::Handled;
use sha2::{Digest, Sha256};

/// The text for stdout, or for one result file.
pub(super) struct Channel<'a> {
    pub(super) printer: Printer<'a>,
    stamper: Option<Stamper>,
    pub(super) packer: Packer,
    /// The last line before it was stamped.
    line: Vec<u8>,
    /// The bytes that the world has not taken yet.
    pub(super) printed: Vec<u8>,
    /// Of the bytes that it has taken for a file.
    pub(super) sum: Sum,
}

impl<'a> Channel<'a> {
    fn open(
        printing: &Printing,
        processes: &[Whose],
        takes_digest: bool,
    ) -> Result<Channel<'a>, Failed> {
        let mut header = Vec::new();
        let mut channel = Channel {
            printer: Printer::new(printing, processes, &mut header)?,
            stamper: printing.stamper(),
            packer: Packer::new(&printing.packing, takes_digest),
            line: Vec::new(),
            printed: Vec::new(),
            sum: Sum::default(),
        };
        channel.print(header);
        Ok(channel)
    }

    fn print(&mut self, line: impl AsRef<[u8]>) {
        match &mut self.stamper {
            Some(stamper) => stamper.push(line.as_ref(), &mut self.printed),
            None => self.printed.extend_from_slice(line.as_ref()),
        }
    }

    /// Returns what [`Printer::print`] does.
    #[inline]
    fn print_frame(
        &mut self,
        whose: Whose<'a>,
        frame: &Frame,
        bytes: &[u8],
    ) -> Result<bool, Failed> {
        let Some(stamper) = &mut self.stamper else {
            return self.printer.print(whose, frame, bytes, &mut self.printed);
        };
        self.line.clear();
        let has_invalid_date = self.printer.print(whose, frame, bytes, &mut self.line)?;
        stamper.push(&self.line, &mut self.printed);
        Ok(has_invalid_date)
    }

    pub(super) fn is_closed_and_empty(&self) -> bool {
        self.stamper.is_none() && self.printed.is_empty()
    }

    /// Prints the closing line of `--checksums`.
    pub(super) fn close(&mut self, code: Code) {
        if let Some(stamper) = self.stamper.take() {
            stamper.close(code as u8, &mut self.printed);
        }
    }
}

/// On cache lines of its own, because the sides work at the same time.
#[repr(align(128))]
pub(super) struct Side<'a> {
    pub(super) schedule: Schedule<'a>,
    pub(super) stage: Stage,
    pub(super) tally: Tally,
    pub(super) shown_doubts: Vec<Doubt>,
    pub(super) stdout: Channel<'a>,
    /// Whether anything has gone to stdout.
    pub(super) has_printed: bool,
    pub(super) results: Vec<Channel<'a>>,
    /// The frames for the watcher, until the world takes them.
    pub(super) withheld: Vec<Vec<u8>>,
    /// For the history: the digest of the messages that have left.
    messages: Option<Sha256>,
    /// The state of each process that was printed last.
    shown: Vec<Option<Value>>,
}

impl<'a> Side<'a> {
    pub(super) fn open(plan: &'a Plan, open: Opener) -> Result<Side<'a>, Failed> {
        let all = plan.processes();
        let has_state = plan.state.is_some();
        let results = plan.results.iter();
        let results = results.map(|result| {
            Channel::open(
                &result.printing,
                &all,
                has_state || plan.job_sha256.is_some(),
            )
        });
        Ok(Side {
            stdout: Channel::open(&plan.stdout, &all, false)?,
            has_printed: false,
            results: results.collect::<Result<_, _>>()?,
            shown: vec![None; all.len()],
            schedule: Schedule::new(plan, Feed::open(&plan.reading, all, open)?),
            stage: Stage::Opened,
            tally: Tally::default(),
            shown_doubts: Vec::new(),
            withheld: Vec::new(),
            messages: has_state.then(Sha256::new),
        })
    }

    /// A doubt is an action only if it is to be shown as a warning.
    #[inline(always)]
    pub(super) fn judged(&mut self, action: Result<Action, Failed>) -> Result<Action, Failed> {
        match action {
            Ok(Action::Doubt(doubt)) if !self.judge(&doubt)? => Ok(Action::Nothing),
            action => action,
        }
    }

    /// Counts a doubt, and fails unless the run may go on. Returns whether to show it.
    #[cold]
    pub(super) fn judge(&mut self, doubt: &Doubt) -> Result<bool, Failed> {
        let is_shown = self.tally.add(doubt.cause);
        if is_shown || !self.schedule.plan.policy.allows(doubt) {
            self.shown_doubts.push(doubt.clone());
        }
        let judged = self.schedule.plan.policy.judge(doubt);
        self.schedule.has_failed |= judged.is_err();
        judged?;
        Ok(is_shown)
    }

    /// Takes the result of the proposed input, and prints each message where it belongs.
    #[inline]
    pub(super) fn take(&mut self, handled: Result<&Handled, ErrorCode>) -> Result<(), Failed> {
        let is_withheld = self.schedule.plan.delivery == Delivery::Withhold;
        let mut has_invalid_date = false;
        self.schedule.take(handled, |whose, frame, bytes| {
            if let Some(hasher) = &mut self.messages {
                add_message(hasher, frame);
            }
            let mut results = self.results.iter_mut();
            let result = results.find(|result| result.printer.takes(frame));
            let channel = result.unwrap_or(&mut self.stdout);
            if !is_withheld {
                has_invalid_date |= channel.print_frame(whose, frame, bytes)?;
            } else if channel.printer.takes(frame) {
                has_invalid_date |= has_invalid_date_in(whose.program, frame);
                self.withheld.push(bytes.to_vec());
            }
            Ok(())
        })?;
        if has_invalid_date {
            self.doubt_invalid_date();
        }
        Ok(())
    }

    #[cold]
    fn doubt_invalid_date(&mut self) {
        let doubt = self.schedule.doubt(Cause::InvalidDate, INVALID_DATE);
        self.schedule.raise(doubt);
    }

    pub(super) fn prints_changes(&self) -> bool {
        self.schedule.plan.reports.state_changes
    }

    /// Prints what has changed in the states since the last call, if that was asked for.
    #[inline(never)]
    pub(super) fn print_changes(&mut self, machines: &mut Machines) -> Result<(), Failed> {
        if !self.prints_changes() {
            return Ok(());
        }
        let Schedule {
            plan,
            members,
            counts,
            ..
        } = &self.schedule;
        for ((member, machine), shown) in members.iter().zip(machines).zip(&mut self.shown) {
            if member.has_stopped {
                continue;
            }
            let state = machine
                .vm
                .state()
                .map_err(|failure| ended("reading the state", &failure))?;
            if shown.as_ref() != Some(&state) {
                self.stdout.print(stats::changes(
                    member.whose,
                    counts.inputs,
                    shown.as_ref(),
                    &state,
                    members.len() > 1,
                    plan.stdout.style(),
                ));
                *shown = Some(state);
            }
        }
        Ok(())
    }

    /// Prints the final states and the counts, as far as that was asked for.
    pub(super) fn print_totals(&mut self, machines: &mut Machines) -> Result<(), Failed> {
        let Schedule {
            plan,
            members,
            counts,
            ..
        } = &self.schedule;
        for (member, machine) in members.iter().zip(&mut *machines) {
            if plan.reports.final_state {
                let state = match machine.vm.state() {
                    // Its trap has been reported.
                    Err(_) if member.has_stopped => continue,
                    state => state.map_err(|failure| ended(member.whose.own, &failure))?,
                };
                let line =
                    stats::state(member.whose, &state, members.len() > 1, plan.stdout.style());
                self.stdout.print(&line);
            }
        }
        if plan.reports.stats_json {
            let line = stats::object(&self.counts_of(machines), counts.inputs, &self.tally);
            self.stdout.print(&line);
        }
        Ok(())
    }

    pub(super) fn counts_of(&self, machines: &mut Machines) -> Vec<stats::Counts<'_>> {
        let all = self.schedule.members.iter().zip(machines);
        let all = all.map(|(member, machine)| stats::Counts {
            whose: member.whose,
            inputs: member.did,
            ran: &member.ran,
            commits: machine.vm.epoch(),
            state_words: machine.words().len(),
        });
        all.collect()
    }

    /// The run as the history keeps it, but without the digest of the variables. `header` is that of the new state.
    pub(super) fn outcome(&self, header: &Header) -> Result<Run, Damaged> {
        const DAMAGED: Damaged = Damaged("the new state");
        let plan = self.schedule.plan;
        let mut run = plan.state.as_ref().ok_or(DAMAGED)?.run.clone();
        run.layout = plan.reading.locator.layout();
        for (result, channel) in run.results.iter_mut().zip(&self.results) {
            result.sha256 = channel.packer.sha256().ok_or(DAMAGED)?;
        }
        let own = header
            .files
            .iter()
            .rev()
            .take_while(|file| file.run == run.number);
        run.records = own.map(|file| file.records).sum();
        run.doubts = self
            .tally
            .counts()
            .map(|(cause, count)| (cause.name().to_owned(), count))
            .collect();
        run.messages_sha256 = json::hex(&self.messages.clone().ok_or(DAMAGED)?.finalize());
        Ok(run)
    }

    /// The exit code that the counts call for, unless the watcher decides.
    pub(super) fn code(&self) -> Code {
        if self.schedule.plan.delivery == Delivery::Withhold {
            return Code::Done;
        }
        let losses = |member: &Member| {
            [
                (Cause::Failed, member.did.failed),
                (Cause::Refused, member.did.refused),
            ]
        };
        let losses = self.schedule.members.iter().flat_map(losses);
        let policy = &self.schedule.plan.policy;
        let causes = losses.filter(|(cause, count)| *count > 0 && !policy.allows_somewhere(*cause));
        causes
            .map(|(cause, _)| cause.code())
            .fold(Code::Done, Code::max)
    }
}

/// A message enters with its type, its receiver and its body.
#[inline(never)]
fn add_message(hasher: &mut Sha256, frame: &Frame) {
    hasher.update(frame.fingerprint.to_le_bytes());
    for part in [frame.destination.as_bytes(), frame.body] {
        hasher.update((part.len() as u32).to_le_bytes());
        hasher.update(part);
    }
}
