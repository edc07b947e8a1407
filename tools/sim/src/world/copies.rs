//! Copies the state of one process to another, by the rules of [`pasc_host::copy`].
//!
//! A copy takes long enough for other faults to meet it. While faults last, some copies also arrive damaged, and some
//! make the node of their source or their receiver crash.

use super::World;
use super::queue::Event;
use crate::cluster::template::whole_frame;
use crate::config::{Draw, Durability};
use crate::log::Sort;
use crate::random::Random;
use crate::schedule::{Aim, Happening};
use pasc_host::copy::{CopyFailure, CopyRequest, SourceState, epoch_of, pause_after};
use std::collections::BTreeMap;

/// How long the state is on its way, in microseconds: at least and at most.
const TAKES: [u64; 2] = [1_000, 200_000];
/// The probability of each fault that is aimed at a copy.
const FAULT_RATE: f64 = 0.1;

/// The copies of a run.
pub(super) struct Copies {
    /// By receiver.
    attempts: BTreeMap<usize, Attempt>,
    /// How many attempts of each receiver have failed in a row.
    failures: BTreeMap<usize, u32>,
    chance: Random,
}

impl Copies {
    pub(super) fn new(seed: u64) -> Copies {
        Copies {
            attempts: BTreeMap::new(),
            failures: BTreeMap::new(),
            chance: Random::new(seed, 0x7a),
        }
    }
}

struct Attempt {
    /// That of the receiver. A restart ends the attempt.
    life: u32,
    request: CopyRequest,
    /// When it began, on the receiver's clock.
    began: u64,
    stage: Stage,
}

enum Stage {
    Asking,
    Sending(Shipment),
    Failed(CopyFailure),
}

struct Shipment {
    source: usize,
    life: u32,
    /// Nothing leaves before this batch is on the source's disk.
    batch: u64,
    is_touched: bool,
    state: SourceState,
}

impl World<'_> {
    /// Acts on `CopyState`. A process may repeat it while it waits.
    pub(super) fn request_copy(&mut self, member: usize, request: CopyRequest) {
        let life = self.hosts[member].life;
        if (self.copies.attempts.get(&member)).is_some_and(|attempt| attempt.life == life) {
            return;
        }
        let attempt = Attempt {
            life,
            request,
            began: self.clock_of(member).now(self.time),
            stage: Stage::Asking,
        };
        let delay = (self.cluster.config.network.delay).draw(&mut self.copies.chance);
        self.plan_copy(member, attempt, delay);
    }

    fn plan_copy(&mut self, member: usize, attempt: Attempt, after: u64) {
        let event = Event::Copy {
            member: member as u16,
            life: attempt.life,
        };
        self.queue.push(self.time + after, event);
        self.copies.attempts.insert(member, attempt);
    }

    /// Takes the next step of a receiver's attempt.
    pub(super) fn continue_copy(&mut self, member: usize, life: u32) -> Result<(), String> {
        if self.hosts[member].life != life {
            return Ok(());
        }
        let Some(mut attempt) = self.copies.attempts.remove(&member) else {
            return Ok(());
        };
        let failure = match std::mem::replace(&mut attempt.stage, Stage::Asking) {
            Stage::Failed(failure) => return self.report_failure(member, &attempt, &failure),
            Stage::Asking => match self.ask_source(member, &attempt.request)? {
                Ok(shipment) => {
                    self.crash_by_chance(shipment.source);
                    attempt.stage = Stage::Sending(shipment);
                    let takes = self.copies.chance.between(TAKES[0], TAKES[1]);
                    self.plan_copy(member, attempt, takes);
                    return Ok(());
                }
                Err(failure) => failure,
            },
            Stage::Sending(shipment) => match self.receive_copy(member, &attempt, shipment)? {
                Ok(()) => return Ok(()),
                Err(failure) => failure,
            },
        };
        attempt.stage = Stage::Failed(failure);
        let failures = self.copies.failures.entry(member).or_default();
        let pause = pause_after(*failures);
        *failures += 1;
        self.plan_copy(member, attempt, pause);
        Ok(())
    }

    fn report_failure(
        &mut self,
        member: usize,
        attempt: &Attempt,
        failure: &CopyFailure,
    ) -> Result<(), String> {
        self.count("failed_copies");
        let (messages, address) = (
            self.cluster.kind_of(member).copies,
            self.cluster.address(member),
        );
        let input = messages.failed(address, &attempt.request.source, failure);
        input.map_or(Ok(()), |input| self.handle_from_host(member, &input))
    }

    fn ask_source(
        &mut self,
        member: usize,
        request: &CopyRequest,
    ) -> Result<Result<Shipment, CopyFailure>, String> {
        // A replicated service switches versions by copying its own state.
        let is_switch = self.cluster.kind_of(member).is_replicated
            && request.source == self.cluster.address(member);
        let source = match self.find_source(member, request) {
            _ if is_switch => member,
            Ok((source, input)) => {
                self.given.clear();
                self.handle_from_host(source, &input)?;
                let verdict = (self.cluster.kind_of(source).copies).verdict(&self.given.frames);
                if let Err(problem) = verdict {
                    return Ok(Err(problem.into()));
                }
                source
            }
            Err(failure) => return Ok(Err(failure)),
        };
        let Some(snapshot) = self.hosts[source].image() else {
            return Ok(Err("its node has stopped".into()));
        };
        let state = SourceState {
            epoch: epoch_of(&snapshot).unwrap_or(0),
            snapshot,
            records: Vec::new(),
            closings: self.closings(source, member)?,
        };
        Ok(Ok(Shipment {
            source,
            life: self.hosts[source].life,
            batch: self.force_sync(source),
            is_touched: self.hosts[source].is_touched(),
            state,
        }))
    }

    /// Returns the source, and its input `CopyWanted`.
    fn find_source(
        &self,
        member: usize,
        request: &CopyRequest,
    ) -> Result<(usize, Vec<u8>), CopyFailure> {
        let source = self.directory.get(request.source.as_bytes());
        let source = (source.map(|source| usize::from(*source)))
            .filter(|&source| source < self.hosts.len() && self.homes[source] != self.homes[member])
            .ok_or_else(|| CopyFailure::unsupported("it is not on a linked node"))?;
        let keeps_nothing = |it| self.cluster.kind_of(it).durability == Durability::None;
        if keeps_nothing(member) || keeps_nothing(source) {
            return Err(CopyFailure::unsupported("one of the two keeps no state"));
        }
        self.check_connection(source, member)?;
        let (messages, receiver) = (
            self.cluster.kind_of(source).copies,
            self.cluster.address(member),
        );
        let input = messages.wanted(&request.source, receiver, &request.note)?;
        match self.copies.attempts.get(&source) {
            Some(own) if own.life == self.hosts[source].life => {
                Err("it is fetching a copy itself".into())
            }
            _ => Ok((source, input)),
        }
    }

    fn check_connection(&self, source: usize, member: usize) -> Result<(), CopyFailure> {
        let [from, to] = [source, member].map(|it| usize::from(self.homes[it]));
        let is_cut = self.net.is_cut(from, to) || self.net.is_cut(to, from);
        match is_cut || !self.hosts[source].is_up() || self.nodes[from].backlog.is_some() {
            true => Err("its node does not answer".into()),
            false => Ok(()),
        }
    }

    /// `Closed` for each connection of the source, addressed to the receiver.
    fn closings(&self, source: usize, member: usize) -> Result<Vec<Vec<u8>>, String> {
        let Some(closed) = self.cluster.kind_of(member).stream.and_then(|it| it.closed) else {
            return Ok(Vec::new());
        };
        let open = self
            .unread
            .keys()
            .filter(|(of, _)| usize::from(*of) == source);
        let clients = open.map(|(_, client)| self.cluster.address(usize::from(*client)));
        let to = self.cluster.address(member);
        clients
            .map(|from| whole_frame(closed, 0, (from, to), &[]))
            .collect()
    }

    fn receive_copy(
        &mut self,
        member: usize,
        attempt: &Attempt,
        mut shipment: Shipment,
    ) -> Result<Result<(), CopyFailure>, String> {
        let source = shipment.source;
        if let Err(failure) = self.check_connection(source, member) {
            return Ok(Err(failure));
        }
        if self.hosts[source].life != shipment.life || self.synced_batch(source) < shipment.batch {
            return Ok(Err("its node has crashed, or its disk hangs".into()));
        }
        if self.aims_fault() {
            let snapshot = &mut shipment.state.snapshot;
            let bit = self.copies.chance.below(8 * snapshot.len() as u64) as usize;
            snapshot[bit / 8] ^= 1 << (bit % 8);
        }
        let clock = (attempt.began, self.clock_of(member).offset(self.time));
        let entropy = [(); 4].map(|()| self.copies.chance.word());
        let host = &mut self.hosts[member];
        let copy = match host.prepare_copy(&attempt.request, shipment.state, clock, entropy) {
            Ok(copy) => copy,
            Err(problem) => return Ok(Err(problem.into())),
        };
        self.close_connections(member)?;
        if !self.hosts[member].is_up() {
            return Ok(Ok(()));
        }
        self.hosts[member].adopt(copy, shipment.is_touched)?;
        self.count("copies");
        self.copies.failures.remove(&member);
        let text = format!("has copied the state of {}", attempt.request.source);
        self.at(member, Sort::Host, text);
        // No trace could lead to this state, so a recording ends here.
        self.settings
            .records
            .take_if(|recorded| *recorded == member);
        if !self.crash_by_chance(member) {
            self.resume(member)?;
        }
        Ok(Ok(()))
    }

    fn aims_fault(&mut self) -> bool {
        self.has_fault_ahead(|_| true) && self.copies.chance.chance(FAULT_RATE)
    }

    /// Returns whether the node of a process has crashed.
    fn crash_by_chance(&mut self, member: usize) -> bool {
        let node = usize::from(self.homes[member]);
        let down = self
            .cluster
            .config
            .faults
            .down
            .draw(&mut self.copies.chance);
        self.has_fault_ahead(|fault| matches!(fault, Happening::Crash { .. }))
            && self.cluster.at_risk.contains(&node)
            && self.aims_fault()
            && self.crash(Aim::Node(node), down)
    }
}
