//! One simulated process with its timers and disk. It runs on the shipped machine, except around an injected fault.

mod copy;
mod damage;
pub(crate) mod disk;
pub(crate) mod fault;
pub(crate) mod machine;

use crate::cluster::{Cluster, KindOf, Member};
use crate::config::{Durability, ModeName};
use disk::Disk;
use fault::{Effect, Injected, Pair, frames, handle_after_fault, is_intact};
use machine::{End, Probed, of_copies, recover};
use pasc_compare::{Builds, Comparison, Skip, Step, Verdict};
use pasc_host::compact::reseed;
use pasc_host::machine::Machine;
use pasc_host::replica::Replica;
use pasc_host::timers::Timers;
use pasc_inject::catch_quietly;
use pasc_vm::process::{Batch, Input, Options};
use pasc_vm::verify::Verified;
use pasc_vm_probed as probed;
use pasc_vm_probed::probe::Judged;

/// After so many messages nothing of a fault can be left but words of the state.
const PROBED_MESSAGES: u32 = 8;

/// The word of the state that counts outputs.
const SENT: usize = 7;

/// The word of the state that says where the memory in use ends.
const TOP: usize = 4;

/// What runs.
enum Body {
    /// Nothing: the process is down.
    Down,
    /// The machine that ships.
    Shipped(Machine),
    /// The probed machine, for so many messages more.
    Probed(u32),
}

/// A process with its host.
pub(crate) struct Process<'c> {
    kind: &'c KindOf,
    program: Verified<'c>,
    options: Options,
    body: Body,
    /// If it is a member of a replicated service, what its host keeps. It is made anew with each machine.
    replica: Option<Box<Replica>>,
    /// Both builds of the program, if they are compared.
    builds: Option<Builds<'c>>,
    comparison: Option<Comparison<'c>>,
    /// The results of the comparison, until the world takes them.
    pub(crate) verdicts: Vec<Verdict>,
    /// Machines for faults; they are made when the first one happens.
    pair: Option<Pair>,
    /// The words that a copy may have in them.
    pair_words: u64,
    /// Its timers.
    pub(crate) timers: Timers,
    /// Its disk.
    pub(crate) disk: Disk,
    /// How often it went down.
    pub(crate) life: u32,
    /// When each life but this one ended.
    pub(crate) ended: Vec<u64>,
    /// A fault that happens at the next message.
    pub(crate) hit: Option<u64>,
    /// Messages and firings handled.
    pub(crate) handled: u64,
    /// Whether its state was changed behind its back.
    pub(crate) spoilt: bool,
    /// Whether a fault may have left anything in it: what it does may panic.
    wary: bool,
    /// Whether it begins without memory when it starts again.
    anew: bool,
    ordinal: u64,
    /// Commits and outputs so far, while it is slow.
    epoch: u64,
    sent: u64,
}

impl<'c> Process<'c> {
    /// A process that is down and has never been up. Machines for faults may be handed on from an
    /// earlier run.
    pub(crate) fn new(
        cluster: &'c Cluster,
        member: &'c Member,
        program: Verified<'c>,
        builds: Option<Builds<'c>>,
        seed: u64,
        pair: Option<Pair>,
    ) -> Process<'c> {
        // All chance in a run comes from its seed.
        let mut options = member.options.clone();
        options.hash_key = [crate::random::mix(seed ^ 1), crate::random::mix(seed ^ 2)];
        options.random_seed = crate::random::mix(seed ^ 3);
        let pair_words = match &pair {
            Some(_) => LEAST_WORDS,
            None => 0,
        };
        Process {
            kind: &cluster.kinds[member.kind],
            program,
            options: options.sealed(),
            body: Body::Down,
            replica: None,
            builds,
            comparison: None,
            verdicts: Vec::new(),
            pair,
            pair_words,
            timers: Timers::default(),
            disk: Disk::default(),
            life: 0,
            ended: Vec::new(),
            hit: None,
            handled: 0,
            spoilt: false,
            wary: false,
            anew: false,
            ordinal: 0,
            epoch: 0,
            sent: 0,
        }
    }

    /// Whether it runs.
    #[inline]
    pub(crate) fn is_up(&self) -> bool {
        !matches!(self.body, Body::Down)
    }

    /// Its machines for faults, for the next run, unless they were made for great states.
    pub(crate) fn into_pair(self) -> Option<Pair> {
        let mut pair = self.pair;
        if let Some(pair) = &mut pair {
            pair.reset();
        }
        pair.filter(|_| self.pair_words <= LEAST_WORDS && self.options.incarnation == 0)
    }

    /// Starts the process without memory. The error is a sentence.
    pub(crate) fn begin(&mut self) -> Result<(), String> {
        self.comparison = self.builds.map(|it| Comparison::new(it, &self.options));
        let initial = self.comparison.as_mut().map(Comparison::initial_values);
        self.verdicts.extend(initial);
        let started = Machine::start_verified(self.kind.mode, self.program, &self.options);
        let mut shipped = started.map_err(|error| error.to_string())?;
        if self.kind.durability != Durability::None {
            let snapshot = shipped.snapshot().map_err(|error| error.to_string())?;
            self.disk = Disk::new(&self.options.own_address, &snapshot)?;
        }
        self.body = Body::Shipped(shipped);
        self.ordinal = 0;
        Ok(())
    }

    /// Starts it again with what its disk has. The error is a sentence.
    pub(crate) fn restart(&mut self) -> Result<(), String> {
        let is_empty = std::mem::take(&mut self.anew) || self.kind.durability == Durability::None;
        // Corruption that nobody has noticed may have reached the disk.
        self.spoilt &= !is_empty;
        self.wary = self.spoilt;
        if is_empty {
            self.options.incarnation += 1;
            self.options = self.options.clone().sealed();
            self.pair = None;
            self.pair_words = 0;
            return self.begin();
        }
        let (snapshot, records) = self.disk.recover()?;
        let shipped = recover(
            self.kind.mode,
            self.program,
            &self.options,
            &snapshot,
            &records,
        );
        let mut shipped = shipped.map_err(|error| error.to_string())?;
        self.ordinal = shipped.last_input().0;
        self.body = Body::Shipped(shipped);
        Ok(())
    }

    /// Whether the program has something to do before all else and has not done it.
    pub(crate) fn must_start(&mut self) -> bool {
        match &mut self.body {
            Body::Shipped(shipped) if self.kind.starts => !shipped.has_started(),
            _ => false,
        }
    }

    /// The orders of all timers that are set.
    pub(crate) fn armed_timers(&mut self) -> Vec<u8> {
        match &mut self.body {
            Body::Shipped(shipped) if !self.kind.is_replicated => {
                shipped.armed_timers().unwrap_or_default()
            }
            _ => Vec::new(),
        }
    }

    /// It stopped by itself: what it kept may make it stop again.
    pub(crate) fn stopped(&mut self) {
        self.anew = self.kind.anew;
    }

    /// It will restart without memory.
    pub(crate) fn lose_disk(&mut self) {
        self.anew = true;
    }

    /// A snapshot, unless it is down or has just had a fault.
    pub(crate) fn backup(&mut self) -> Option<Vec<u8>> {
        match &mut self.body {
            Body::Shipped(shipped) if !self.wary => shipped.snapshot().ok(),
            _ => None,
        }
    }

    /// Replaces its disk with the state of a backup, which has had `Restored`. The error is a sentence.
    pub(crate) fn restore(
        &mut self,
        snapshot: &[u8],
        is_new_cluster: bool,
        now: u64,
    ) -> Result<(), String> {
        let (mode, address) = (self.kind.mode, &self.options.own_address);
        let origin = self.origin();
        let machine = recover(mode, self.program, &self.options, snapshot, &[]);
        let machine = machine.and_then(|machine| reseed(machine, &origin));
        let mut machine = machine.map_err(|error| error.to_string())?;
        if let Some(input) = self.kind.control.restored(address, is_new_cluster) {
            let (ordinal, time) = machine.last_input();
            let input = Input::new(ordinal + 1, now.max(time), &input);
            if let Some(comparison) = &mut self.comparison {
                let state = machine.words().filter(|_| !self.spoilt);
                self.verdicts.push(compare(comparison, state, input));
            }
            let end = machine.handle(input, &mut Batch::default()).into();
            if let End::Error(why) | End::Stopped(why) = end {
                return Err(format!("{address} cannot be restored: {why}"));
            }
        }
        let snapshot = machine.snapshot().map_err(|error| error.to_string())?;
        self.disk = Disk::new(address, &snapshot)?;
        Ok(())
    }

    /// The time of the last input that it remembers.
    pub(crate) fn last_time(&mut self) -> u64 {
        match &mut self.body {
            Body::Shipped(shipped) if !self.kind.is_replicated => shipped.last_input().1,
            _ => 0,
        }
    }

    /// It goes down.
    pub(crate) fn end(&mut self, now: u64) {
        self.body = Body::Down;
        self.replica = None;
        self.life += 1;
        self.ended.push(now);
        self.timers.clear();
    }

    /// Whether what left in an earlier life left before that ended.
    #[inline]
    pub(crate) fn left_in(&self, life: u32, left: u64) -> bool {
        life == self.life
            || self
                .ended
                .get(life as usize)
                .is_some_and(|ended| left <= *ended)
    }

    /// The ordinal of the last input.
    pub(crate) fn last_ordinal(&self) -> u64 {
        self.ordinal
    }

    /// What it is started with.
    pub(crate) fn options(&self) -> &Options {
        &self.options
    }

    /// Whether a fault may have left something in it, so that what it does says nothing of its program.
    pub(crate) fn is_touched(&self) -> bool {
        self.wary || self.spoilt
    }

    /// The words that the state uses.
    pub(crate) fn words(&mut self) -> u64 {
        match &mut self.body {
            Body::Shipped(shipped) => shipped.copies()[0].get(TOP).copied().unwrap_or(0),
            _ => 0,
        }
    }

    /// Handles a frame or firing.
    #[inline]
    pub(crate) fn handle(
        &mut self,
        frame: &[u8],
        local: u64,
        given: &mut Batch,
    ) -> (End, Option<Injected>) {
        given.clear();
        self.ordinal += 1;
        self.handled += 1;
        if self.kind.is_replicated {
            let end = catch_quietly(|| self.handle_as_replica(frame, given));
            return (end.unwrap_or_else(crashed), None);
        }
        let input = Input::new(self.ordinal, local, frame);
        if let Some(comparison) = &mut self.comparison {
            // Two equal copies show that an earlier fault has left nothing in the state.
            let is_doubtful = self.spoilt || self.wary && self.kind.mode == ModeName::Plain;
            let state = match &mut self.body {
                Body::Shipped(shipped) if !is_doubtful => shipped.words(),
                _ => None,
            };
            self.verdicts.push(compare(comparison, state, input));
        }
        if let Some(seed) = self.hit.take() {
            return self.inject(&input, seed, given);
        }
        match &mut self.body {
            Body::Shipped(shipped) if self.wary => {
                let end = catch_quietly(|| shipped.handle(input, given).into());
                (end.unwrap_or_else(crashed), None)
            }
            Body::Shipped(shipped) => (shipped.handle(input, given).into(), None),
            Body::Probed(_) => (self.handle_probed(&input, given), None),
            Body::Down => (End::Stopped("it is down".to_owned()), None),
        }
    }

    fn handle_as_replica(&mut self, frame: &[u8], given: &mut Batch) -> End {
        let origin = self.replica.is_none().then(|| self.origin());
        let Body::Shipped(machine) = &mut self.body else {
            return End::Stopped("it is down".to_owned());
        };
        if let Some(origin) = origin {
            match Replica::new(machine, &origin) {
                Ok(replica) => self.replica = Some(replica.into()),
                Err(why) => return End::Stopped(why),
            }
        }
        let end = self
            .replica
            .as_mut()
            .map(|it| it.handle(machine, frame, given));
        end.map_or_else(crashed, End::from)
    }

    /// A message after one with a fault.
    fn handle_probed(&mut self, input: &Input, given: &mut Batch) -> End {
        let Some(pair) = &mut self.pair else {
            return End::Stopped("it is down".to_owned());
        };
        let judged = handle_after_fault(&mut pair.subject, input);
        let end = self.take(judged, given);
        if let Body::Probed(left) = &mut self.body {
            *left = left.saturating_sub(1);
            if *left == 0 {
                self.return_to_shipped();
            }
        }
        end
    }

    /// Goes back to the shipped machine, which gets the state's words.
    fn return_to_shipped(&mut self) {
        let Some(pair) = &self.pair else { return };
        let copies = pair.subject.copies();
        match of_copies(self.kind.mode, self.program, &self.options, &copies) {
            Some(shipped) => self.body = Body::Shipped(shipped),
            None => self.body = Body::Probed(PROBED_MESSAGES),
        }
    }

    /// What a slow message gave. A host does not release outputs whose record is damaged or missing. If the
    /// outputs are, it has lost some, orders about timers perhaps, and starts the process again.
    fn take(&mut self, judged: Option<Judged>, given: &mut Batch) -> End {
        match judged {
            Some(Judged::Done { outputs, record }) => {
                if self.kind.durability != Durability::None {
                    let before = record.get(8..16).and_then(|bytes| bytes.try_into().ok());
                    if !is_intact(&record) || before.map(u64::from_le_bytes) != Some(self.epoch) {
                        return End::Stopped("its redo record is damaged".to_owned());
                    }
                    given.records.extend(record);
                }
                self.epoch += 1;
                let sent = self.sent;
                self.count_sent();
                let left = frames(&outputs).filter(|bytes| is_intact(bytes)).count();
                if left as u64 != self.sent.wrapping_sub(sent) {
                    return End::Stopped("its outputs are damaged".to_owned());
                }
                given.frames.extend(outputs);
                End::Done
            }
            Some(Judged::Unhandled) => End::Unhandled,
            Some(Judged::Refused(refusal)) => End::Refused(refusal.code().to_string()),
            Some(Judged::Error(code)) => End::Error(code),
            Some(Judged::Trap(trap)) => End::Stopped(trap.to_string()),
            None => crashed(),
        }
    }

    /// Notes how many outputs the slow machine counted.
    fn count_sent(&mut self) {
        if let Some(pair) = &self.pair {
            self.sent = sent_by(&pair.subject.copies());
        }
    }

    /// A message with a fault.
    fn inject(&mut self, input: &Input, seed: u64, given: &mut Batch) -> (End, Option<Injected>) {
        let copies = match (&mut self.body, &self.pair) {
            (Body::Shipped(shipped), _) => {
                self.epoch = shipped.epoch();
                shipped.copies()
            }
            (Body::Probed(_), Some(pair)) => pair.subject.copies(),
            _ => return (End::Stopped("it is down".to_owned()), None),
        };
        let has_room = self.make_pair(copies.first().map_or(0, Vec::len) as u64);
        let Some(pair) = self.pair.as_mut().filter(|_| has_room) else {
            return (End::Stopped("no machine for faults".to_owned()), None);
        };
        self.sent = sent_by(&copies);
        let mut injected = pair.inject(&copies, input, seed);
        if injected.effect == Effect::Masked
            && let Body::Shipped(shipped) = &mut self.body
        {
            let end = catch_quietly(|| shipped.handle(*input, given).into());
            return (end.unwrap_or_else(crashed), Some(injected));
        }
        self.wary = true;
        self.body = Body::Probed(PROBED_MESSAGES);
        if injected.effect == Effect::Crashed {
            // A panic may have left anything behind.
            self.pair = None;
            self.pair_words = 0;
        }
        let end = self.take(injected.judged.take(), given);
        (end, Some(injected))
    }

    /// Makes machines for states of so many words, if those at hand are for smaller ones.
    fn make_pair(&mut self, words: u64) -> bool {
        if self.pair.is_some() && 2 * words <= self.pair_words {
            return true;
        }
        let room = (4 * words).max(LEAST_WORDS);
        let old = match self.body {
            Body::Probed(_) => self.pair.take().map(|pair| pair.subject.copies()),
            _ => None,
        };
        let options = probed_options(&self.options, room);
        let start = || Probed::start(self.kind.mode, &self.kind.probed, options.as_ref()?);
        let (Some(mut subject), Some(golden), Some(pristine)) = (start(), start(), start()) else {
            return false;
        };
        if let Some(copies) = old {
            subject.load(&copies);
        }
        self.pair = Some(Pair {
            pristine,
            subject,
            golden,
        });
        self.pair_words = room;
        true
    }

    /// Flips a bit of a word that the state uses, in every copy. Which.
    pub(crate) fn corrupt(&mut self, random: &mut crate::random::Random) -> Option<(usize, u32)> {
        let words = match (&mut self.body, &self.pair) {
            (Body::Shipped(shipped), _) => shipped.copies(),
            (Body::Probed(_), Some(pair)) => pair.subject.copies(),
            _ => return None,
        };
        // Words that hold something: the variables and the memory in use.
        let first = words.first()?;
        let root = pasc_vm::state::ROOT as usize;
        let used: Vec<usize> = (root..first.len())
            .filter(|word| first[*word] != 0)
            .collect();
        let (word, bit) = (*random.pick(&used)?, random.below(64) as u32);
        match (&mut self.body, &mut self.pair) {
            (Body::Shipped(shipped), _) => (0..2).for_each(|copy| shipped.flip(copy, word, bit)),
            (_, Some(pair)) => pair.subject.corrupt(word, bit),
            _ => {}
        }
        (self.spoilt, self.wary) = (true, true);
        Some((word, bit))
    }

    /// Keeps a snapshot if it is time. The error says why the process must stop.
    #[inline]
    pub(crate) fn snapshot(&mut self, now: u64) -> Result<(), String> {
        if self.disk.length() < self.kind.snapshot_every as usize {
            return Ok(());
        }
        let snapshot = match (&mut self.body, &mut self.pair) {
            (Body::Shipped(shipped), _) => shipped.snapshot().ok(),
            (Body::Probed(_), Some(pair)) => pair.subject.snapshot(),
            _ => return Ok(()),
        };
        let snapshot = snapshot.ok_or("its copies differ")?;
        let kept = self.disk.keep(snapshot, now);
        kept.map_err(|error| error.to_string())
    }

    /// The name of the first invariant that does not hold; an error if the process stopped over it.
    pub(crate) fn violated(&mut self) -> Result<Option<&'c str>, String> {
        let Body::Shipped(shipped) = &mut self.body else {
            return Ok(None);
        };
        for (handler, name) in &self.kind.invariants {
            let holds = catch_quietly(|| {
                shipped
                    .holds(*handler)
                    .map_err(|failure| failure.to_string())
            });
            if !holds.unwrap_or_else(|| Err("it crashed".to_owned()))? {
                return Ok(Some(name));
            }
        }
        Ok(None)
    }

    /// The state, if it runs and can be read.
    pub(crate) fn state(&mut self) -> Option<pasc_vm::Value> {
        match &mut self.body {
            Body::Shipped(shipped) => catch_quietly(|| shipped.state().ok()).flatten(),
            _ => None,
        }
    }
}

/// Compares the builds on an input, if there is an undamaged state for it.
fn compare(comparison: &mut Comparison, state: Option<&[u64]>, input: Input) -> Verdict {
    match state {
        Some(state) => comparison.step(state, Step::Input(input)),
        None => Verdict::Skipped(Skip::Fault),
    }
}

/// How many outputs a state has counted.
fn sent_by(copies: &[Vec<u64>]) -> u64 {
    let count = copies.first().and_then(|copy| copy.get(SENT));
    count.copied().unwrap_or(0)
}

fn crashed() -> End {
    End::Stopped("it crashed or hung".to_owned())
}

/// Words of state that machines for faults allow at least.
const LEAST_WORDS: u64 = 1 << 16;

/// Options as the probed machine takes them, with limits that a fault cannot stretch.
fn probed_options(options: &Options, state_words: u64) -> Option<probed::process::Options> {
    let mut own = probed::process::Options::reproducible(&options.own_address);
    for (name, value) in &options.params {
        let bytes = postcard::to_stdvec(value).ok()?;
        own.params
            .push((name.clone(), postcard::from_bytes(&bytes).ok()?));
    }
    own.incarnation = options.incarnation;
    own.hash_key = options.hash_key;
    own.random_seed = options.random_seed;
    for (name, _, _, _) in probed::limits::Limits::TABLE {
        own.limits.set(name, options.limits.get(name)?).ok()?;
    }
    own.limits.state_words = own.limits.state_words.min(state_words);
    own.limits.temporary_words = own.limits.temporary_words.min(MOST_TEMPORARY_WORDS);
    Some(own)
}

/// Words of temporary memory that a message with a fault may take.
const MOST_TEMPORARY_WORDS: u64 = 1 << 20;
