//! The log of a run: everything that happened, in order.

use std::collections::HashMap;
use std::fmt::Write;

/// Something that happened.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Entry {
    /// A message left.
    Sent {
        /// Its number in the run.
        id: u32,
        /// From.
        from: u16,
        /// To.
        to: u16,
        /// What it is.
        label: String,
    },
    /// A message came.
    Came {
        /// Its number.
        id: u32,
        /// To whom.
        to: u16,
    },
    /// A message is lost.
    Lost {
        /// Its number.
        id: u32,
        /// Why.
        why: &'static str,
    },
    /// Something at a process or client.
    At {
        /// Where.
        who: u16,
        /// What sort of thing.
        sort: Sort,
        /// What.
        text: String,
    },
    /// Something of the whole cluster.
    All {
        /// What sort of thing.
        sort: Sort,
        /// What.
        text: String,
    },
}

/// What sort of thing happened.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Sort {
    /// A timer fired.
    Timer,
    /// A client asked.
    Asked,
    /// A client was answered.
    Answered,
    /// A process is down.
    Down,
    /// A process is up again.
    Up,
    /// A fault inside.
    Fault,
    /// A partition, or its end.
    Cut,
    /// Another leads.
    Leader,
    /// A handler failed, a message was refused.
    Error,
    /// What must not be.
    Wrong,
    /// An outage, a clock step, or a message between a process and its host.
    Host,
}

/// How the entry for an input from a process's own node begins.
pub(crate) const HOST_INPUT: &str = "gets";

/// The most entries that a log keeps.
pub(crate) const MOST_ENTRIES: usize = 4_000_000;

/// A log.
#[derive(Clone, Default, Debug)]
pub struct Log {
    /// Times in microseconds, and what happened.
    pub entries: Vec<(u64, Entry)>,
    /// Entries that had no room.
    pub(crate) left_out: u64,
    /// What one process was given and sent, if that was asked for.
    pub recording: Option<crate::recording::Recording>,
}

impl Log {
    /// Adds an entry.
    pub fn add(&mut self, time: u64, entry: Entry) {
        if self.entries.len() < MOST_ENTRIES {
            self.entries.push((time, entry));
        } else {
            self.left_out += 1;
        }
    }

    /// A line for each entry. `name` gives the address of an endpoint.
    pub fn text(&self, name: &dyn Fn(u16) -> String) -> String {
        let mut out = String::new();
        // Messages on their way: sender, and what the message is called.
        let mut sent: HashMap<u32, (u16, &str)> = HashMap::new();
        let called = |sent: &HashMap<u32, (u16, &str)>, id: &u32| match sent.get(id) {
            Some((from, message)) => format!("#{id} {message} from {}", name(*from)),
            None => format!("#{id}"),
        };
        for (time, entry) in &self.entries {
            // Writing to a String cannot fail.
            let _ = write!(out, "{:>12.6} ", *time as f64 / 1e6);
            let _ = match entry {
                Entry::Sent {
                    id,
                    from,
                    to,
                    label,
                } => {
                    let message = label.split(' ').next().unwrap_or_default();
                    sent.insert(*id, (*from, message));
                    writeln!(out, "{} sends #{id} to {}: {label}", name(*from), name(*to))
                }
                Entry::Came { id, to } => {
                    writeln!(out, "{} receives {}", name(*to), called(&sent, id))
                }
                Entry::Lost { id, why } => writeln!(out, "{} is lost: {why}", called(&sent, id)),
                Entry::At { who, sort, text } => {
                    writeln!(out, "{} {}{text}", name(*who), sort.word())
                }
                Entry::All { sort, text } => writeln!(out, "{}{text}", sort.word()),
            };
        }
        if self.left_out > 0 {
            let _ = writeln!(
                out,
                "the log is full: {} later lines are missing",
                self.left_out
            );
        }
        out
    }
}

impl Sort {
    /// What stands for it in a chart.
    pub(crate) fn sign(self) -> char {
        match self {
            Sort::Timer => 't',
            Sort::Asked => '?',
            Sort::Answered => '!',
            Sort::Down => 'X',
            Sort::Up => '^',
            Sort::Fault => '%',
            Sort::Leader => 'L',
            Sort::Host => '#',
            Sort::Cut | Sort::Error | Sort::Wrong => '*',
        }
    }

    /// What stands before the text in a log.
    pub fn word(self) -> &'static str {
        match self {
            Sort::Timer => "timer fires: ",
            Sort::Asked => "asks: ",
            Sort::Answered => "has its answer: ",
            Sort::Down => "goes down: ",
            Sort::Up => "is up again",
            Sort::Fault => "has a fault: ",
            Sort::Cut => "partition ",
            Sort::Leader => "becomes the leader",
            Sort::Error | Sort::Host => "",
            Sort::Wrong => "VIOLATION: ",
        }
    }
}
