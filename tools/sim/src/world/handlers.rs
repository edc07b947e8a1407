//! Runs one input of a process for its node's core: with a planned fault, and with everything that the log and the checks need.

use super::World;
use super::faults::end_exposure;
use crate::computer::lock;
use crate::judge::{Event, Fault, ProcessEvent};
use crate::label;
use crate::log::{HOST_INPUT, Sort};
use crate::process::crashed;
use crate::process::fault::{Effect, Injected, frames};
use crate::random::{Random, mix};
use pasc_core::error::Halt;
use pasc_core::header;
use pasc_core::instance::Instance;
use pasc_host::control::HOST;
use pasc_host::machine::End;
use pasc_host::timers::Timers;
use pasc_inject::catch_quietly;
use pasc_vm::process::Batch;

/// The memory for one page of state, in both copies.
const PAGE_BYTES: usize = 1 << 10;

impl World<'_> {
    pub(super) fn execute(
        &mut self,
        member: usize,
        hosted: &mut Instance,
        input: &[u8],
        now: u64,
        results: &mut Batch,
    ) -> Result<End, Halt> {
        let node = self.cluster.node_of(member);
        if hosted.is_replica() {
            self.notice_unreported_copy(member, hosted);
            self.locate_replica(node, hosted);
        }
        self.watch_founding(member, hosted, input);
        if self.over {
            return Err(Halt::Corrupted("the run is over".to_owned()));
        }
        self.note_input(member, input);
        let (hit, pages) = (
            self.take_hit(member, hosted, input),
            hosted.machine().pages(),
        );
        let exposed = self.expose(node);
        let host = &mut self.hosts[member];
        let end = catch_quietly(|| {
            hosted.handle_with(input, now, results, |machine, input, results| {
                host.run(machine, input, results, hit)
            })
        });
        let node = end_exposure(exposed, node);
        let mut end = end.unwrap_or_else(crashed);
        let grown = hosted.machine().pages().saturating_sub(pages);
        if grown > 0
            && self.nodes[node]
                .os
                .as_ref()
                .is_some_and(|os| !os.grants(grown * PAGE_BYTES))
        {
            end = End::Stopped("out of memory".to_owned());
        }
        self.record(member, hosted, input, &end, results);
        self.take_comparisons(member);
        if let Some(injected) = self.hosts[member].injected.take() {
            self.note_fault(member, &injected);
        }
        match &end {
            End::Done => self.note_commit(member, hosted, results)?,
            End::Unhandled => {}
            End::Refused(refusal) => {
                self.count("refused");
                self.at(member, Sort::Error, format!("refused, {}", refusal.code()));
            }
            End::Failed(error) => self.note_error(member, &error.to_string()),
            End::Stopped(_) => self.hosts[member].anew = self.cluster.kind_of(member).anew,
        }
        Ok(end)
    }

    fn note_input(&mut self, member: usize, input: &[u8]) {
        let (node, kind) = (self.cluster.node_of(member), self.cluster.kind_of(member));
        let state = &mut self.nodes[node];
        state.busy_until = state.busy_until.max(self.time) + kind.takes;
        state.last_input = self.time;
        self.hosts[member].handled += 1;
        if let Some(fingerprint) = header::fingerprint(input) {
            self.report(Event::Process(member, ProcessEvent::Receives(fingerprint)));
        }
        self.outcome.messages += 1;
        let crc = input.last_chunk().map_or(0, |crc| u32::from_le_bytes(*crc));
        self.outcome.digest =
            mix(self.outcome.digest ^ self.time ^ (member as u64) << 48 ^ u64::from(crc));
        if self.log.is_some() && Timers::is_order(input) {
            self.at(member, Sort::Timer, label::timer(&kind.program, input));
        } else if self.log.is_some()
            && header::sender(input).is_some()
            && self.is_from_host(member, input)
        {
            self.at(
                member,
                Sort::Host,
                format!("{HOST_INPUT} {}", self.cluster.label(input)),
            );
        }
    }

    fn is_from_host(&self, member: usize, input: &[u8]) -> bool {
        let closed = self.cluster.kind_of(member).stream.and_then(|it| it.closed);
        let is_closing = header::fingerprint(input) == closed && header::number(input) == Some(0);
        !Timers::is_order(input)
            && (is_closing || header::sender(input).is_none_or(|it| it == HOST.as_bytes()))
    }

    /// Nobody would repeat an input from the host, so a planned fault waits for the next one.
    fn take_hit(&mut self, member: usize, hosted: &mut Instance, input: &[u8]) -> Option<u64> {
        let draw = self.hosts[member]
            .hit
            .filter(|_| !self.is_from_host(member, input))?;
        self.hosts[member].hit = None;
        self.inject(self.cluster.node_of(member), Fault::Flip);
        if !hosted.is_replica() {
            return Some(draw);
        }
        // One input of a service runs many handlers, and the probed machine takes only one. So a bit of its state flips instead.
        let fault =
            self.hosts[member].flip(hosted.machine(), &mut Random::new(draw, 0xc0), false)?;
        self.note_fault(
            member,
            &Injected {
                fault,
                effect: Effect::Latent,
                judged: None,
            },
        );
        None
    }

    fn record(
        &mut self,
        member: usize,
        hosted: &Instance,
        input: &[u8],
        end: &End,
        results: &Batch,
    ) {
        if self.settings.records == Some(member)
            && (*end == End::Done
                || !self.hosts[member].is_touched() && !matches!(end, End::Refused(_)))
            && let Some(recording) = self.log.as_mut().and_then(|log| log.recording.as_mut())
        {
            let (ordinal, time) = hosted.last_input();
            recording.input(ordinal, time, input);
            recording.outputs(ordinal, frames(&results.frames));
        }
    }

    fn note_fault(&mut self, member: usize, Injected { fault, effect, .. }: &Injected) {
        self.count("asc");
        self.count(match effect {
            Effect::Masked => "asc_masked",
            Effect::Trapped => "asc_trapped",
            Effect::Latent => "asc_latent",
            Effect::Omitted => "asc_omitted",
            Effect::Crashed => "asc_crashed",
            Effect::Silent => "asc_silent",
        });
        self.at(member, Sort::Fault, format!("{fault}: {}", effect.name()));
        if *effect == Effect::Silent {
            let event = Event::Process(member, ProcessEvent::Escaped);
            self.report_with(event, &format!(" after the fault {fault}"));
        }
    }

    fn note_error(&mut self, member: usize, text: &str) {
        self.count("errors");
        // What went wrong, and where.
        let lines: Vec<&str> = text.lines().take(2).map(str::trim).collect();
        self.at(member, Sort::Error, lines.join(" "));
        let has_flip = self.hosts[member].is_touched();
        let event = Event::Process(member, ProcessEvent::HandlerFailed { has_flip });
        self.report_with(event, &format!(": {text}"));
    }

    fn note_commit(
        &mut self,
        member: usize,
        hosted: &mut Instance,
        results: &Batch,
    ) -> Result<(), Halt> {
        let host = &mut self.hosts[member];
        host.epoch = hosted.machine().epoch();
        let has_records = host.options.records;
        if host.is_synced && self.site.states.is_some() {
            self.report_commit(member, results);
        }
        if hosted.is_replica() {
            self.follow_replica(self.cluster.node_of(member), hosted, results);
        } else if let Some(states) = self.site.states.as_ref().filter(|_| has_records) {
            lock(states).add(hosted.machine(), true);
            self.watch_votes(member, hosted.machine(), results);
        }
        let every = self.cluster.config.checks.invariants_every;
        if self.hosts[member].handled.is_multiple_of(every.into()) {
            self.run_invariants(member, hosted.machine())?;
        }
        Ok(())
    }
}
