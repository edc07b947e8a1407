//! One lane: everything that one of the two executions of a message reads and writes, the state
//! copies excepted. The two lanes of a process share nothing.

mod attempts;
pub(crate) mod choice;
pub(crate) mod code;
pub(crate) mod exec;
mod fixed;
pub(crate) mod inspect;
pub(crate) mod options;
pub(crate) mod outbox;
pub(crate) mod progress;
mod receive;
pub(crate) mod staged;
#[cfg(pasc_threaded)]
mod usual_frame;

use crate::base::barrier::black_box;
use crate::base::check::Check;
use crate::base::error::{Cause, ErrorPlace, Stop};
use crate::base::fill::{GROUP, drop_bytes, fill_words};
use crate::base::limits::Limits;
use crate::base::trap::Trap;
use crate::codec::input::Input;
use crate::codec::params;
use crate::codec::versions::OtherVersions;
use crate::memory::delta::{Delta, Stamp};
use crate::memory::local::LocalMemory;
use crate::memory::state::{ORDINAL, SENT, StateCopy, TIME};
use crate::memory::work::Work;
use crate::memory::{LANE, Memory, Role};
use crate::program::features::Feature;
use crate::program::instructions::REGISTERS;
use crate::program::{FIXED_START, HandlerId, HandlerKind, MessageId, Program, abi};
use crate::seam::{keeps, touch};
use code::Code;
use exec::{Bases, Context, Cpu};
use options::Options;
use outbox::Outbox;
use progress::{Stage, mark};
use staged::Staged;

/// What stands in for the end of a stage that the lane has not come to.
pub(crate) const NOTHING: Result<(), Stop> = Err(Stop::trap(Trap::ControlFlow));

/// What a lane holds of the program and the host's choices. It never changes.
#[cfg_attr(pasc_probe, derive(Clone))]
#[derive(PartialEq, Eq, Debug)]
pub(crate) struct Constants {
    pub(crate) program: Program,
    /// What the lane executes: a copy of the program's code.
    pub(crate) code: Code,
    pub(crate) limits: Limits,
    /// Whether the host wants a redo record of each commit.
    pub(crate) records: bool,
    /// Whether handlers mark commits that must be synced; if not, all are that change the state.
    pub(crate) marks: bool,
    pub(crate) incarnation: u64,
    /// Reference to the process's own address.
    pub(crate) own_address: u64,
    /// For each message the place of its first handler among all, if it has one.
    pub(crate) message_handlers: Vec<Option<u32>>,
    /// The encoded types and lineage of the state. Empty if it began with this program, and has never been loaded.
    pub(crate) saved_types: Vec<u8>,
}

impl Constants {
    fn new(options: &Options, program: Program, own_address: u64) -> Constants {
        let first = |index: usize| {
            let kind = HandlerKind::Message(MessageId(index as u32));
            let place = program.handlers.iter().position(|h| h.kind == kind)?;
            Some(place as u32)
        };
        Constants {
            message_handlers: (0..program.messages.len()).map(first).collect(),
            saved_types: Vec::new(),
            code: Code::new(&program.code),
            marks: !program.lifetime.volatile.is_empty(),
            program,
            limits: options.limits,
            records: options.records,
            incarnation: options.incarnation,
            own_address,
        }
    }

    /// The place of the first handler of this kind, or one before it.
    pub(crate) fn first_handler(&self, kind: HandlerKind) -> Option<usize> {
        match kind {
            HandlerKind::Message(message) => {
                let first = self.message_handlers.get(message.0 as usize)?;
                touch(first);
                first.map(|first| first as usize)
            }
            _ => Some(0),
        }
    }
}

/// What the threaded dispatcher keeps in a lane while a region runs.
#[cfg(pasc_threaded)]
#[derive(Debug)]
pub(crate) struct Run {
    /// The address of the word before the current block.
    pub(crate) before_block: usize,
    pub(crate) end: Result<exec::Next, Stop>,
}

/// One lane. It shares no cache line with the other, which may run on another core.
#[cfg_attr(pasc_probe, derive(Clone))]
#[derive(Debug)]
#[repr(C, align(128))]
pub(crate) struct Lane {
    /// They come first, so that the dispatcher reaches them through the lane's own pointer, which it verifies.
    pub(crate) registers: [u64; REGISTERS],
    #[cfg(pasc_threaded)]
    pub(crate) run: Run,
    pub(crate) constants: Constants,
    /// How many registers the last message used.
    pub(crate) registers_used: u16,
    pub(crate) work: Work,
    pub(crate) outbox: Outbox,
    /// The redo record of the message, without its CRC.
    pub(crate) record: Vec<u8>,
    /// Only lane B computes it.
    pub(crate) record_crc: u32,
    /// The lane's copy of the input; its time is part of the work.
    pub(crate) ordinal: u64,
    pub(crate) crc: u32,
    /// In a batch, the earlier inputs come first.
    pub(crate) frame: Vec<u8>,
    /// What the lane received.
    pub(crate) kind: Option<HandlerKind>,
    /// The handler that the lane chose for it.
    pub(crate) chosen: Option<HandlerId>,
    /// How many words of the arena hold sender and message.
    pub(crate) decoded_words: usize,
    /// How many frames the last handler that completed has sent. Only a receipt reads it.
    pub(crate) outputs: usize,
    /// The number of the last limit that an attempt has caught since the input entered, or 0. Only the host reads it.
    pub(crate) caught_limit: u8,
    /// The epoch of the lane's state copy when the message entered.
    pub(crate) epoch: u64,
    /// `halt` of the handler's body: the lane's token for the whole body.
    pub(crate) token: (u32, u64),
    /// `start` and how many stages were begun and done.
    pub(crate) progress: u64,
    /// What `progress` was when the message entered.
    pub(crate) start: u64,
    /// Which guards ran and what they gave, from `start` on.
    pub(crate) trail: u64,
    /// If the lane runs by itself: the sum of the blocks that it has run, and of the errors that it has met.
    pub(crate) path: u64,
    /// How the lane's last stage ended that waits for the other lane's.
    pub(crate) noted: Result<(), Stop>,
    pub(crate) poison: u64,
    /// What the lane knows of other versions of the program.
    pub(crate) versions: OtherVersions,
    pub(crate) staged: Staged,
}

/// What a lane is made of.
#[derive(Clone, Debug)]
pub(crate) struct LaneParts<'p> {
    pub(crate) program: &'p Program,
    /// What the host gave, sealed.
    pub(crate) options: &'p Options,
}

impl Lane {
    /// A lane whose unused memory holds `poison`, and its copy of a state without initial values. Fails if the
    /// parameters take too much memory.
    ///
    /// The lane makes layouts, fingerprints and parameters itself: of the program that it was given, its digest
    /// and snapshots vouch for the [`Program::identity`] alone. All that it takes over of the host's options is from a copy
    /// of its own, for which their digest vouches: what is hit before is hit for both lanes.
    pub(crate) fn new(parts: &LaneParts, poison: u64) -> Result<(Lane, StateCopy), Stop> {
        let damaged = Stop::trap(Trap::Constant);
        let options = black_box(black_box(parts.options).clone());
        let program = black_box(parts.program).rebuilt().ok_or(damaged)?;
        let state = StateCopy::new(
            program.types.width(program.state_record),
            options.hash_key,
            options.random_seed,
        );
        let params = params::encode(&program, &options.params).map_err(|_| damaged)?;
        let width = program.types.width(program.params_record) as usize;
        let start = FIXED_START as usize;
        let mut fixed = vec![0; start + width];
        fixed.extend(&program.constants);
        let own_address = LANE | fixed.len() as u64;
        fixed.extend(abi::block(options.own_address.as_bytes()));

        let words = LocalMemory::new(fixed, poison);
        let work = Work::new(words, Delta::new(poison), options.limits.instructions);
        let mut work = fixed::fill(work, &program, &params, &options.limits, &state)?;
        work.keeps_released_layout = program.keeps_released_layout();
        work.appends_in_attempts = program.has(Feature::AppendsInAttempts);
        work.compares_prefixes = program.has(Feature::ComparesPrefixes);
        work.grows_in_bulk = program.has(Feature::GrowsInBulk);
        let constants = Constants::new(&options, program, own_address);
        if !black_box(&options).is_as_sealed() || !black_box(&constants.program).is_intact() {
            return Err(damaged);
        }
        let lane = Lane {
            constants,
            registers: [poison; REGISTERS],
            #[cfg(pasc_threaded)]
            run: Run {
                before_block: 0,
                end: exec::NO_END,
            },
            registers_used: 0,
            work,
            outbox: Outbox::new(),
            record: Vec::new(),
            record_crc: 0,
            ordinal: 0,
            crc: 0,
            frame: Vec::new(),
            kind: None,
            chosen: None,
            decoded_words: 0,
            outputs: 0,
            caught_limit: 0,
            epoch: 0,
            token: (0, 0),
            progress: poison,
            start: poison,
            trail: poison,
            path: 0,
            noted: NOTHING,
            poison,
            versions: OtherVersions::default(),
            staged: Staged::default(),
        };
        Ok((lane, state))
    }

    /// The memory as the lane sees it.
    pub(crate) fn memory<'m, R: Role>(
        &'m mut self,
        own: &'m StateCopy,
        other: &'m StateCopy,
    ) -> &'m mut Memory<'m, R> {
        Memory::new(&mut self.work, &self.constants.limits, own, other)
    }

    /// The processor of the lane.
    #[inline]
    pub(crate) fn cpu<'m, R: Role>(
        &'m mut self,
        own: &'m StateCopy,
        other: &'m StateCopy,
    ) -> Cpu<'m, R> {
        let constants = &self.constants;
        Cpu {
            registers: &mut self.registers,
            code: constants.code.guarded(),
            context: Context {
                constants,
                memory: Memory::new(&mut self.work, &constants.limits, own, other),
                outbox: &mut self.outbox,
            },
        }
    }

    /// Where the lane's parts lie, as [`Cpu::ground`] must find them.
    #[inline]
    pub(crate) fn bases(&self, own: &StateCopy) -> Bases {
        [
            std::ptr::from_ref(&self.registers).addr(),
            self.constants.code.guarded().start().addr(),
            std::ptr::from_ref(&self.work).addr(),
            std::ptr::from_ref(&self.outbox).addr(),
            own.words().as_ptr().addr(),
        ]
    }

    /// Whether memory that grows belongs to both lanes.
    #[inline]
    pub(crate) fn shares_buffers(&self, other: &Lane) -> bool {
        let places = |lane: &Lane| {
            [
                lane.work.local.words.as_ptr().addr(),
                lane.work.delta.table.as_ptr().addr(),
                lane.work.delta.pages.as_ptr().addr(),
                lane.work.delta.notes.as_ptr().addr(),
                lane.work.attempts.as_ptr().addr(),
                lane.work.local.notes.as_ptr().addr(),
                lane.work.local.held.words.as_ptr().addr(),
                lane.outbox.bytes.as_ptr().addr(),
                lane.frame.as_ptr().addr(),
                lane.record.as_ptr().addr(),
                lane.staged.sent.as_ptr().addr(),
            ]
        };
        let mut pairs = places(self).into_iter().zip(places(other));
        pairs.any(|(a, b)| a == b && a > NO_ROOM)
    }

    /// Poisons what the last message used and takes a copy of the input.
    #[inline(never)]
    pub(crate) fn enter(&mut self, input: &Input, own: &StateCopy) {
        self.clear();
        self.start_input(input);
        touch(&self.frame);
        self.frame.extend_from_slice(input.frame);
        touch(self.frame.as_slice());
        self.open_log(self.stamp(), own);
    }

    #[inline(always)]
    fn open_log(&mut self, stamp: Stamp, own: &StateCopy) {
        touch(&self.epoch);
        self.epoch = own.epoch();
        self.work.delta.open(stamp, self.epoch);
        self.work.delta.end_notes(self.constants.limits.state_words);
    }

    /// Takes over all of an input but its frame.
    #[inline(always)]
    fn start_input(&mut self, input: &Input) {
        for word in [&self.ordinal, &self.work.time, &self.work.tally, &self.path] {
            touch(word);
        }
        touch(&self.crc);
        touch(&self.constants.limits.instructions);
        self.ordinal = input.ordinal;
        self.work.time = input.time;
        self.crc = input.crc;
        self.work.refuel(self.constants.limits.instructions);
        self.work.tally = 0;
        self.path = 0;
        self.caught_limit = 0;
        self.work.is_observed = false;
        self.start = mark(0, self.stamp());
        self.progress = self.start;
        self.trail = self.start;
    }

    /// Poisons everything that belongs to one message.
    #[inline(always)]
    pub(crate) fn clear(&mut self) {
        self.clear_memory();
        drop_bytes(&mut self.record, self.poison as u8);
        self.work.delta.clear();
        drop_bytes(&mut self.frame, self.poison as u8);
    }

    /// Poisons what a handler can see, except for the log.
    #[inline(always)]
    fn clear_memory(&mut self) {
        self.touch_passing();
        // The registers behind are poison already; whole groups are faster to fill.
        let used = usize::from(self.registers_used).next_multiple_of(GROUP);
        let used = used.min(REGISTERS);
        touch(&self.registers[..used]);
        fill_words(&mut self.registers[..used], self.poison);
        self.registers_used = 0;
        self.work.local.reset();
        self.outbox.spoil(self.poison);
        self.work.attempts.clear();
        self.kind = None;
        self.chosen = None;
        self.work.sender = 0;
        self.work.message = 0;
        self.decoded_words = 0;
        self.work.halt = (self.poison as u32, self.poison);
        self.token = self.work.halt;
        self.progress = self.poison;
        self.start = !self.poison;
        self.trail = self.poison;
        self.work.result = self.poison;
        self.work.borders = 0;
        self.noted = NOTHING;
        self.work.error_place = ErrorPlace::default();
        self.work.reason.clear();
        self.work.instances.end_message();
    }

    /// Says that all that belongs to one message is written, but registers, log, arena and outbox.
    fn touch_passing(&self) {
        touch(&self.registers_used);
        touch(&self.poison);
        touch(&self.record);
        touch(self.record.as_slice());
        touch(&self.frame);
        touch(self.frame.as_slice());
        touch(&self.kind);
        touch(&self.chosen);
        touch(&self.work.sender);
        touch(&self.work.message);
        touch(&self.decoded_words);
        touch(&self.work.halt);
        touch(&self.token);
        touch(&self.progress);
        touch(&self.start);
        touch(&self.trail);
        touch(&self.work.result);
        touch(&self.work.borders);
        touch(&self.work.attempts);
        touch(&self.noted);
        touch(&self.work.error_place);
        touch(&self.work.reason);
    }

    /// Which message the lane is at.
    pub(crate) fn stamp(&self) -> Stamp {
        touch(&self.ordinal);
        touch(&self.crc);
        Stamp {
            ordinal: self.ordinal,
            crc: self.crc,
        }
    }

    /// Whether each commit gives a redo record. Asked for each lane apart: one answer for both would let
    /// one fault leave both without a record.
    #[inline]
    pub(crate) fn makes_records(&self) -> bool {
        touch(&self.constants.records);
        self.constants.records
    }

    /// The handler that the lane chose.
    pub(crate) fn choice(&self) -> Option<HandlerId> {
        touch(&self.chosen);
        self.chosen
    }

    /// Logs what the machine itself remembers of a handled message.
    #[inline(always)]
    pub(crate) fn note_message<R: Role>(
        &mut self,
        own: &StateCopy,
        other: &StateCopy,
    ) -> Result<(), Stop> {
        if R::HARDENED {
            self.advance();
        }
        touch(&self.ordinal);
        touch(&self.work.time);
        let sent = self.outbox.len();
        self.outputs = sent;
        // A batch notes its last ordinal and time when it commits.
        if sent != 0 || !self.staged.is_open() {
            self.write_notes::<R>(own, other)?;
        }
        if R::HARDENED {
            self.advance();
        }
        Ok(())
    }

    #[inline(never)]
    fn write_notes<R: Role>(&mut self, own: &StateCopy, other: &StateCopy) -> Result<(), Stop> {
        let (ordinal, time, sent) = (self.ordinal, self.work.time, self.outbox.len() as u64);
        let memory = self.memory::<R>(own, other);
        const { assert!(TIME == ORDINAL + 1 && SENT == ORDINAL + 2) };
        let written = match sent {
            0 => memory.write_words(ORDINAL, &[ordinal, time]),
            _ => memory.read_written(SENT).and_then(|before| {
                memory.write_words(ORDINAL, &[ordinal, time, before.wrapping_add(sent)])
            }),
        };
        written.map_err(|stop| self.note_stop(stop))
    }

    /// Applies the log to the lane's copy, if the comparison on the lane's own core has succeeded. After a jump to this place, the
    /// stage before is not done.
    #[inline]
    pub(crate) fn apply(&mut self, copy: &mut StateCopy) -> Result<(), Stop> {
        self.check_order(Stage::Apply)?;
        self.advance();
        touch(&self.noted);
        if std::mem::replace(&mut self.noted, NOTHING).is_err() && keeps(Check::Progress) {
            return Err(Trap::Stage.into());
        }
        if self.staged.is_open() {
            self.apply_batch(copy)?;
        } else {
            self.work.delta.apply(self.stamp(), copy)?;
        }
        self.advance();
        Ok(())
    }

    /// Notes a stop that no instruction has caused, if it is an error.
    #[cold]
    pub(crate) fn note_stop(&mut self, stop: Stop) -> Stop {
        if let Cause::Error(code) = stop.cause() {
            touch(&self.work.error_place);
            self.work.error_place.code = code as u8;
        }
        stop
    }

    /// Whether what never changes is equal in both lanes.
    pub(crate) fn has_same_constants(&self, other: &Lane) -> bool {
        for lane in [self, other] {
            touch(&lane.constants);
            touch(&*lane.constants.code.words);
            touch(lane.constants.message_handlers.as_slice());
        }
        self.constants == other.constants
            && self.versions == other.versions
            && self.constants.code.words() == self.constants.program.code
            && self.work.local.fixed() == other.work.local.fixed()
    }

    /// Whether the other lane has the same input and decoded message.
    pub(crate) fn has_same_input(&self, other: &Lane) -> bool {
        for lane in [self, other] {
            touch(&lane.work.time);
            touch(&lane.frame);
            touch(lane.frame.as_slice());
            touch(&lane.kind);
            touch(&lane.chosen);
            touch(&lane.work.sender);
            touch(&lane.work.message);
            touch(&lane.decoded_words);
        }
        self.stamp() == other.stamp()
            && self.work.time == other.work.time
            && self.frame.get(self.staged.frame_start()..)
                == other.frame.get(other.staged.frame_start()..)
            && (self.kind, self.chosen) == (other.kind, other.chosen)
            && (self.work.sender, self.work.message) == (other.work.sender, other.work.message)
            && self.decoded_words == other.decoded_words
            && self.work.local.arena().get(..self.decoded_words)
                == other.work.local.arena().get(..other.decoded_words)
            && self.knows_own_address()
    }

    /// Whether the fixed area still holds the process's address. A loop that overruns its buffer could erase it in both lanes alike.
    #[inline]
    fn knows_own_address(&self) -> bool {
        touch(&self.constants.own_address);
        let place = (self.constants.own_address ^ LANE) as usize;
        self.work.local.words.get(place).is_some_and(|header| {
            touch(header);
            (1..=abi::MAX_ADDRESS_BYTES).contains(&(*header as u32 as usize))
        })
    }
}

/// Where the elements of a vector without room lie at most: such places are no memory.
const NO_ROOM: usize = 4096;
