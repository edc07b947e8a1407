//! Injects faults into one process, and compares its steps with the unoptimised build. The machine belongs to the node's core.
//!
//! Around a fault, inputs run on the probed machine, and the shipped one gets the resulting state.

pub(crate) mod fault;
pub(crate) mod machine;

use crate::cluster::KindOf;
use crate::config::ModeName;
use crate::random::Random;
use fault::{Effect, Injected, Pair, handle_after_fault};
use machine::{Probed, of_copies, overwrite};
use pasc_host::machine::{End, Machine};
use pasc_run::compare::{Builds, Comparison, Skip, Step, Verdict};
use pasc_vm::error::Refusal;
use pasc_vm::process::{Batch, Input, Options};
use pasc_vm::verify::Verified;
use pasc_vm_probed as probed;
use pasc_vm_probed::probe::Judged;

/// After so many messages nothing of a fault can be left but words of the state.
const PROBED_MESSAGES: u32 = 8;

pub(crate) struct Process<'c> {
    kind: &'c KindOf,
    program: Verified<'c>,
    /// What it was last started with.
    pub(crate) options: Options,
    /// Both builds of the program, if they are compared.
    builds: Option<Builds<'c>>,
    comparison: Option<Comparison<'c>>,
    /// The results of the comparison, until the world takes them.
    pub(crate) verdicts: Vec<Verdict>,
    /// Machines for faults; they are made when the first one happens.
    pair: Option<Pair>,
    /// The words that a copy may have in them.
    pair_words: u64,
    /// How many more inputs run on the probed machine.
    probed_inputs: u32,
    /// A fault that happens at the next message.
    pub(crate) hit: Option<u64>,
    /// The fault during the latest input, until the world takes it.
    pub(crate) injected: Option<Injected>,
    /// Messages and firings handled.
    pub(crate) handled: u64,
    /// Its commits so far, to count those that a crash loses.
    pub(crate) epoch: u64,
    /// Whether its state was changed behind its back.
    pub(crate) spoilt: bool,
    /// Whether a fault may have left anything in it.
    pub(crate) wary: bool,
    /// Whether its files are emptied before it starts again.
    pub(crate) anew: bool,
    /// Whether its messages wait for the disk in this run of its node.
    pub(crate) is_synced: bool,
}

impl<'c> Process<'c> {
    /// Machines for faults may be handed on from an earlier run.
    pub(crate) fn new(
        kind: &'c KindOf,
        options: &Options,
        program: Verified<'c>,
        builds: Option<Builds<'c>>,
        pair: Option<Pair>,
    ) -> Process<'c> {
        Process {
            kind,
            program,
            options: options.clone(),
            builds,
            comparison: None,
            verdicts: Vec::new(),
            pair,
            pair_words: MIN_WORDS,
            probed_inputs: 0,
            hit: None,
            injected: None,
            handled: 0,
            epoch: 0,
            spoilt: false,
            wary: false,
            anew: false,
            is_synced: false,
        }
    }

    /// Its machines for faults, for the next run, unless they were made for large states.
    pub(crate) fn into_pair(self) -> Option<Pair> {
        let mut pair = self.pair.filter(|_| self.pair_words <= MIN_WORDS)?;
        pair.reset();
        Some(pair)
    }

    /// It has started without memory.
    pub(crate) fn begin(&mut self, options: &Options) {
        (self.options, self.spoilt) = (options.clone(), false);
        self.comparison = self.builds.map(|it| Comparison::new(it, options));
        self.verdicts
            .extend(self.comparison.as_mut().map(Comparison::initial_values));
    }

    /// It has a new machine. Corruption that nobody has noticed may have reached the disk.
    pub(crate) fn reload(&mut self) {
        (self.probed_inputs, self.wary) = (0, self.spoilt);
    }

    /// Whether the next input runs on the probed machine, which has a state of its own.
    pub(crate) fn is_probed(&self) -> bool {
        self.probed_inputs > 0
    }

    /// Whether a fault may have left something in it, so that what it does says nothing of its program.
    pub(crate) fn is_touched(&self) -> bool {
        self.wary || self.spoilt
    }

    /// Handles an input, with the fault that `hit` decides.
    #[inline(never)]
    pub(crate) fn run(
        &mut self,
        machine: &mut Machine,
        input: Input,
        results: &mut Batch,
        hit: Option<u64>,
    ) -> End {
        if let Some(comparison) = &mut self.comparison {
            // Two equal copies show that an earlier fault has left nothing in the state.
            let is_doubtful = self.spoilt
                || self.probed_inputs > 0
                || self.wary && self.kind.mode == ModeName::Plain;
            self.verdicts.push(compare(
                comparison,
                machine.words().filter(|_| !is_doubtful),
                input,
            ));
        }
        let judged = match (hit, &mut self.pair) {
            (Some(seed), _) => match self.inject(machine, &input, seed) {
                Some(Injected {
                    effect: Effect::Masked,
                    ..
                }) => return machine.handle(input, results),
                injected => injected.and_then(|it| it.judged.take()),
            },
            (None, Some(pair)) if self.probed_inputs > 0 => {
                self.probed_inputs -= 1;
                handle_after_fault(&mut pair.subject, &input)
            }
            (None, _) => return machine.handle(input, results),
        };
        results.clear();
        self.take_over(judged, machine, results).unwrap_or_else(|| {
            // A panic may have left anything behind.
            self.pair = None;
            crashed()
        })
    }

    /// Gives the shipped machine the state and the results of the probed one, with all their damage.
    fn take_over(
        &mut self,
        judged: Option<Judged>,
        machine: &mut Machine,
        results: &mut Batch,
    ) -> Option<End> {
        let end = match judged? {
            Judged::Trap(trap) => return Some(End::Stopped(trap.to_string())),
            Judged::Done { outputs, record } => {
                (results.frames, results.records) = (outputs, record);
                End::Done
            }
            Judged::Unhandled => End::Unhandled,
            // Either way, the input is dropped.
            Judged::Refused(_) | Judged::Error(_) => End::Refused(Refusal::Crc),
        };
        let copies = self.pair.as_ref()?.subject.copies();
        if !overwrite(machine, &copies) {
            *machine = of_copies(self.kind.mode, self.program, &self.options, &copies)?;
        }
        Some(end)
    }

    fn inject(&mut self, machine: &mut Machine, input: &Input, seed: u64) -> Option<&mut Injected> {
        let copies = machine::copies_of(machine);
        let injected = self
            .pair_for(copies.first()?.len() as u64)?
            .inject(&copies, input, seed);
        let has_effect = injected.effect != Effect::Masked;
        self.wary |= has_effect;
        self.probed_inputs = if has_effect { PROBED_MESSAGES } else { 0 };
        Some(self.injected.insert(injected))
    }

    /// Makes machines for states of so many words, if those at hand are for smaller ones.
    fn pair_for(&mut self, words: u64) -> Option<&mut Pair> {
        if self.pair.is_none() || 2 * words > self.pair_words {
            self.pair_words = (4 * words).max(MIN_WORDS);
            let options = probed_options(&self.options, self.pair_words)?;
            let start = || Probed::start(self.kind.mode, &self.kind.probed, &options);
            self.pair = Some(Pair {
                pristine: start()?,
                subject: start()?,
                golden: start()?,
            });
        }
        self.pair.as_mut()
    }

    /// Flips a bit of a word that the state uses, in one copy or in all, and says which.
    pub(crate) fn flip(
        &mut self,
        machine: &mut Machine,
        random: &mut Random,
        everywhere: bool,
    ) -> Option<String> {
        let copies = machine::copies_of(machine);
        let (first, root) = (copies.first()?, pasc_vm::abi::ROOT as usize);
        // The variables come first, and the latest data last. In between, a service keeps its program.
        let used: Vec<usize> = (root..first.len())
            .filter(|word| first[*word] != 0)
            .collect();
        let few = used.len().min(200);
        let among = match random.below(3) {
            0 if !everywhere => &used[..few],
            1 if !everywhere => &used[used.len() - few..],
            _ => &used,
        };
        let (word, bit) = (*random.pick(among)?, random.below(64) as u32);
        match everywhere {
            true => machine.flip_everywhere(word, 1 << bit),
            false => machine.flip(random.below(copies.len() as u64) as usize, word, bit),
        }
        (self.spoilt, self.wary, self.probed_inputs) = (self.spoilt || everywhere, true, 0);
        Some(format!("word {word} of the state, bit {bit}"))
    }
}

pub(crate) fn crashed() -> End {
    End::Stopped("it crashed or hung".to_owned())
}

/// Compares the builds on an input, if there is an undamaged state for it.
fn compare(comparison: &mut Comparison, state: Option<&[u64]>, input: Input) -> Verdict {
    match state {
        Some(state) => comparison.step(state, Step::Input(input)),
        None => Verdict::Skipped(Skip::Fault),
    }
}

/// Words of state that machines for faults allow at least.
const MIN_WORDS: u64 = 1 << 16;

/// Options as the probed machine takes them, with limits that a fault cannot stretch.
fn probed_options(options: &Options, state_words: u64) -> Option<probed::process::Options> {
    let mut own = probed::process::Options::reproducible(&options.own_address);
    for (name, value) in &options.params {
        let bytes = postcard::to_vec(value).ok()?;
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
    own.limits.temporary_words = own.limits.temporary_words.min(MAX_TEMPORARY_WORDS);
    Some(own)
}

/// Words of temporary memory that a message with a fault may take.
const MAX_TEMPORARY_WORDS: u64 = 1 << 20;
