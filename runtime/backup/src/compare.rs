//! Finds the source of a restore that holds all writes of the others.
//!
//! Neither a date nor a size tells that, because a member that has missed writes goes on changing its files. Only the log does, so this
//! works for clusters on Paxos. One source holds the writes of another if it has got at least as far, and in the same history. The slots
//! that both still have show the latter, or else the terms of `servers/paxos/server/terms.pasc`.

use crate::archive::Files;
use crate::data::{is_dump_at, open_nodes};
use crate::environment::Place;
use crate::stored::{entries, is_paxos_server, number};
use pasc_console::exit::Failed;
use pasc_core::identity::Identity;
use pasc_core::options::SavedOptions;
use pasc_core::recovery::{Error, saved_contents, saved_id, saved_identity, saved_processes};
use pasc_core::service::module;
use pasc_core::storage::directory::is_unused;
use pasc_vm::Value;
use pasc_vm::record::contents::Contents;
use std::collections::BTreeMap;

/// The variables in which a service, ZooKeeper, the example store and `std.service` count the slots that they have executed.
const POSITIONS: [&str; 3] = [module::POSITION, "executed", "next_slot"];

/// A backup, a directory or a dump.
#[derive(Default)]
pub struct Candidate {
    identity: Option<Identity>,
    /// Its own id, and that of the source from which its directory was restored.
    id: String,
    source: Option<String>,
    log: Option<Log>,
}

#[derive(Default)]
pub(crate) struct Log {
    /// The commands of each slot that the server has voted for or learned.
    slots: BTreeMap<i64, Value>,
    decided: i64,
    /// A restore gets all slots below this one.
    end: i64,
    terms: BTreeMap<i64, i64>,
}

impl Candidate {
    pub fn open(place: &Place) -> Result<Candidate, Failed> {
        if is_dump_at(place) {
            return Ok(Candidate::default());
        }
        let failed = |error| Failed::file(place.path.display(), pasc_traces::reason(&error));
        if place.is_directory() && is_unused(&place.files()).map_err(failed)? {
            return Ok(Candidate {
                log: Some(Log::default()),
                ..Candidate::default()
            });
        }
        let (nodes, _) = open_nodes(place).map_err(failed)?;
        let Some(files) = nodes.last() else {
            return Ok(Candidate::default());
        };
        Ok(Candidate {
            identity: saved_identity(files),
            id: saved_id(files).map_err(|error| failed(error.into()))?,
            source: SavedOptions::read(files).and_then(|options| options.source),
            log: Log::read(files, &|_| true).map_err(|error| failed(error.into()))?,
        })
    }

    /// The identity of its cluster, as `pasc status` shows it.
    pub fn cluster(&self) -> Option<&str> {
        self.identity.as_ref()?.id()
    }

    /// How many slots of the log a restore would get from it.
    pub fn position(&self) -> Option<i64> {
        self.log.as_ref().map(|log| log.end)
    }

    /// Whether it is certain to hold all writes that a restore would get from the other.
    fn holds(&self, other: &Candidate) -> bool {
        let (Some(own), Some(theirs)) = (&self.log, &other.log) else {
            return false;
        };
        if own.end < theirs.end {
            return false;
        }
        let identities = self.identity.as_ref().zip(other.identity.as_ref());
        let is_same_cluster = identities.is_some_and(|(own, theirs)| own.shares_founder(theirs));
        theirs.end == 0
            || self.source.as_ref() == Some(&other.id)
            || is_same_cluster && own.continues(theirs)
    }
}

/// The index of a candidate that holds all writes of the others, if that is certain for any.
pub fn choose(candidates: &[Candidate]) -> Option<usize> {
    (0..candidates.len()).find(|&chosen| {
        let mut others = candidates.iter().enumerate();
        others.all(|(index, other)| index == chosen || candidates[chosen].holds(other))
    })
}

impl Log {
    /// `None` unless the node has exactly one Paxos server. Only one state is in memory at a time.
    pub(crate) fn read(
        files: &Files,
        is_wanted: &dyn Fn(&str) -> bool,
    ) -> Result<Option<Log>, Error> {
        let mut logs = Vec::new();
        let mut executed = None;
        for address in saved_processes(files)? {
            if !is_wanted(&address) {
                continue;
            }
            let state = saved_contents(files, &address)?;
            if is_paxos_server(&state) {
                logs.push(Log::of_server(&state));
            } else {
                executed = executed.max(POSITIONS.iter().find_map(|name| number(&state, name)));
            }
        }
        let Ok([mut log]) = <[Log; 1]>::try_from(logs) else {
            return Ok(None);
        };
        log.end = executed.unwrap_or(log.decided);
        while log.slots.contains_key(&log.end) {
            log.end += 1;
        }
        Ok(Some(log))
    }

    fn of_server(state: &Contents) -> Log {
        let decided = number(state, "decided").unwrap_or(0);
        let slots = entries(state, "log")
            .into_iter()
            .filter_map(|entry| match entry {
                (Value::Int(slot), vote) => Some((slot, field(field(vote, 1)?, 0)?)),
                _ => None,
            });
        let ended = entries(state, "term_ends")
            .into_iter()
            .filter_map(|entry| match entry {
                (Value::Int(term), Value::Int(end)) => Some((term, end)),
                _ => None,
            });
        let current = number(state, "shared_term").filter(|term| *term != 0);
        Log {
            slots: slots.collect(),
            decided,
            end: 0,
            terms: ended.chain(current.map(|term| (term, decided))).collect(),
        }
    }

    /// Whether the other log is certain to be a beginning of this one.
    pub(crate) fn continues(&self, other: &Log) -> bool {
        if self.end < other.end {
            return false;
        }
        let mut theirs = other.slots.range(..other.end);
        if theirs.any(|(slot, commands)| self.slots.get(slot).is_some_and(|own| own != commands)) {
            return false;
        }
        let decided = other.decided.min(other.end);
        let is_compared = |slot| self.slots.contains_key(&slot) && other.slots.contains_key(&slot);
        let is_covered =
            |(term, end): (&i64, &i64)| *end >= decided && self.terms.get(term) >= Some(&other.end);
        ((decided - 1).max(0)..other.end).all(is_compared) || other.terms.iter().any(is_covered)
    }
}

fn field(record: Value, index: usize) -> Option<Value> {
    match record {
        Value::Record(fields) => fields.into_iter().nth(index),
        _ => None,
    }
}
