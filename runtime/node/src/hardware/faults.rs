//! Logs and counts the faults that a node has met. No line or label contains a stored value.

use crate::setup::Restarts;
use crate::tally::{self, Count};
use pasc_core::logbook::Logbook;
use pasc_core::system::Level;
use pasc_host::log_marks::REPAIRED;
use pasc_host::machine::Machine;
use pasc_vm::process::{Damage, Owner};
use serde::Serialize;
use std::collections::{BTreeMap, VecDeque};
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::{Duration, Instant};

/// Faults count towards the limit for this long.
const WINDOW: Duration = Duration::from_secs(3600);
/// The search for a word's variable gives up on a variable after about two million blocks, or 0.2 s.
const SEARCH_STEPS: u64 = 10_000_000;
/// After a search, there is no other for this many times as long.
const SEARCH_REST: u32 = 20;
/// Searches that take less need no rest.
const QUICK_SEARCH: Duration = Duration::from_millis(2);
const PAGE_WORDS: usize = 64;

/// How many faults count towards the limit. A signal handler can read it, to pass it on as [`Restarts::recent_faults`].
pub static RECENT_FAULTS: AtomicUsize = AtomicUsize::new(0);

/// The repairs of one copy of one variable.
#[derive(Clone, Serialize)]
pub(crate) struct Repaired {
    pub(crate) process: String,
    /// Its name; else `#checksum`, `#machine`, `#free` or `#unknown`.
    pub(crate) variable: String,
    pub(crate) copy: char,
    pub(crate) count: u64,
    pub(crate) last_bit: u32,
}

pub(super) struct Faults {
    limit: usize,
    /// When the latest faults happened; no more than `limit`.
    recent: VecDeque<Instant>,
    was_faulty: bool,
    count: u64,
    /// The count and the last bit, by process, variable and copy.
    repairs: BTreeMap<(String, String, char), (u64, u32)>,
    next_search: Instant,
    log: Logbook,
}

impl Faults {
    /// The node does not know when the faults before a restart happened, so they count from now.
    pub(super) fn new(limit: usize, restarts: Restarts, log: &Logbook) -> Faults {
        let earlier = limit.min(restarts.recent_faults);
        RECENT_FAULTS.store(earlier, Ordering::Relaxed);
        Faults {
            limit,
            recent: vec![Instant::now(); earlier].into(),
            was_faulty: false,
            count: 0,
            repairs: BTreeMap::new(),
            next_search: Instant::now(),
            log: log.clone(),
        }
    }

    fn note(&mut self) {
        self.count += 1;
        tally::note(Count::MemoryFaults, self.count);
        self.recent.push_back(Instant::now());
        if self.recent.len() > self.limit {
            self.recent.pop_front();
        }
        self.forget_old();
    }

    pub(super) fn forget_old(&mut self) {
        self.recent.retain(|fault| fault.elapsed() < WINDOW);
        RECENT_FAULTS.store(self.recent.len(), Ordering::Relaxed);
    }

    /// All damage to one copy of a page counts as one fault.
    pub(super) fn report(&mut self, process: &str, machine: &mut Machine, found: &[Damage]) {
        let place = |damage: &Damage| (damage.word / PAGE_WORDS, damage.copy);
        for same in found.chunk_by(|a, b| place(a) == place(b)) {
            let Damage { word, bit, .. } = same[0];
            let (variable, place) = self.locate(machine, same[0]);
            let bits = match same.iter().map(|damage| damage.bits).sum::<u32>() {
                0 => "both copies are damaged alike".to_owned(),
                1 => format!("bit {bit}"),
                bits => format!("{bits} bits from bit {bit} on"),
            };
            let Some(copy) = same[0].copy.map(|copy| ['A', 'B'][copy]) else {
                let text = format!("cannot repair `{process}`: {place}, word {word}, {bits}");
                return self.log.write(Level::Error, &text);
            };
            let text = format!("{REPAIRED}{process}`: {place}, copy {copy}, word {word}, {bits}");
            self.log.frequent(Level::Warning, &text);
            let key = (process.to_owned(), variable, copy);
            let (count, last_bit) = self.repairs.entry(key).or_default();
            (*count, *last_bit) = (*count + 1, bit);
            self.note();
        }
    }

    /// Where the damage is, as a label and in words.
    fn locate(&mut self, machine: &mut Machine, damage: Damage) -> (String, String) {
        let other = |label: &str, words: &str| (format!("#{label}"), words.to_owned());
        let start = Instant::now();
        if damage.in_checksum {
            return other("checksum", "the checksum of a page");
        }
        if start < self.next_search && damage.copy.is_some() {
            return other("unknown", "its state");
        }
        let owner = machine.owner(damage.word, SEARCH_STEPS);
        self.next_search = start + start.elapsed().saturating_sub(QUICK_SEARCH) * SEARCH_REST;
        match owner {
            Owner::Variable(name) => (name.clone(), format!("variable `{name}`")),
            Owner::Machine => other("machine", "the machine's own words"),
            Owner::Free => other("free", "free memory"),
            Owner::OneOf(names) => {
                let names = names.join("` or `");
                other("unknown", &format!("probably variable `{names}`"))
            }
        }
    }

    pub(super) fn report_request(&mut self) {
        let text = "a client's request was damaged in memory; its connection is closed";
        self.log.frequent(Level::Error, text);
        self.note();
    }

    /// Whether faults keep happening, if that has changed since the last call.
    pub(super) fn take_verdict(&mut self) -> Option<bool> {
        let is_faulty = self.problem().is_some();
        (std::mem::replace(&mut self.was_faulty, is_faulty) != is_faulty).then_some(is_faulty)
    }

    pub(super) fn problem(&self) -> Option<String> {
        let (oldest, limit) = (self.recent.front()?, self.limit);
        (self.recent.len() == limit && oldest.elapsed() < WINDOW).then(|| {
            format!("{limit} or more hardware faults within an hour; replace this machine")
        })
    }

    pub(super) fn count(&self) -> u64 {
        self.count
    }

    pub(super) fn repairs(&self) -> Vec<Repaired> {
        let all = self.repairs.clone().into_iter();
        let repaired = |((process, variable, copy), (count, last_bit))| Repaired {
            process,
            variable,
            copy,
            count,
            last_bit,
        };
        all.map(repaired).collect()
    }
}
