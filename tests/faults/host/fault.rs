//! A fault of the host campaign, and its text, which reports print and `--replay` reads.

use pasc_inject::native::sandbox::Call;
use pasc_inject::native::tracer::tracee::GENERAL;
use std::fmt;
use std::str::FromStr;

/// The most writes before a fault.
const MAX_WRITES: u32 = 10_000;

/// What the node is doing when the fault happens.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) enum Activity {
    Write,
    /// Closing a connection, accepting another, and answering a read and a request for metrics.
    Read,
    /// Beginning new files of the log, and merging the old ones into a snapshot.
    Compact,
    /// Checking its files, state and code.
    Scrub,
    Stop,
    /// Recovering from its files.
    Start,
    /// A member of a service switches to another version in place.
    Deploy,
    /// The same, but it rebuilds its state.
    Rebuild,
    /// It starts with an empty directory, and copies the state.
    Copy,
    /// It starts with a damaged snapshot.
    Heal,
}

impl Activity {
    /// Each with its name, and its percentage of the faults that can happen during any.
    pub(super) const ALL: [(Activity, &str, u64); 10] = [
        (Activity::Write, "write", 45),
        (Activity::Read, "read", 10),
        (Activity::Compact, "compact", 20),
        (Activity::Scrub, "scrub", 10),
        (Activity::Stop, "stop", 3),
        (Activity::Start, "start", 12),
        (Activity::Deploy, "deploy", 30),
        (Activity::Rebuild, "rebuild", 30),
        (Activity::Copy, "copy", 20),
        (Activity::Heal, "heal", 20),
    ];

    pub(super) fn is_of_service(self) -> bool {
        self >= Activity::Deploy
    }

    /// The member of a service whose start begins the activity.
    pub(super) fn late_node(self) -> Option<usize> {
        self.is_of_service()
            .then_some(if self <= Activity::Rebuild { 2 } else { 0 })
    }

    pub(super) fn name(self) -> &'static str {
        Activity::ALL[self as usize].1
    }
}

/// What comes between the activity and the restart. Writing, compacting and scrubbing can spread damage, but also repair it, so many runs
/// leave them out.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Ending {
    /// SIGKILL at once.
    Crash,
    /// More writes, and SIGKILL.
    Kill,
    /// Writes, a compaction, more writes, and SIGKILL.
    Compact,
    /// Writes, a check of the files, more writes, and SIGTERM.
    Scrub,
}

impl Ending {
    const ALL: [(Ending, &str); 4] = [
        (Ending::Crash, "crash"),
        (Ending::Kill, "kill"),
        (Ending::Compact, "compact"),
        (Ending::Scrub, "scrub"),
    ];
}

/// A point in a thread: just before or after one of its system calls.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) struct Moment {
    pub(super) thread: String,
    pub(super) call: &'static str,
    /// Counts the thread's calls of this name from 1, since the activity began.
    pub(super) count: u32,
    pub(super) is_before: bool,
}

/// The course of a run.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct Schedule {
    /// How many writes come before the activity.
    pub(super) writes: u32,
    pub(super) activity: Activity,
    pub(super) moment: Moment,
    pub(super) ending: Ending,
}

/// A register or a word. Offsets stay the same from run to run more often than addresses do.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Place {
    /// An index into [`GENERAL`].
    Register(u8),
    /// Bytes below the top of the thread's stack.
    Stack(u64),
    /// The number of one of the allocator's heaps, and an offset in it.
    Heap(usize, u64),
    Statics(u64),
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) struct Flip {
    pub(super) place: Place,
    pub(super) bit: u32,
}

/// One flipped bit, with the run around it. Its text looks like `20:write:log:fdatasync:2:after:rax:3:kill`.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct Fault {
    pub(super) schedule: Schedule,
    pub(super) flip: Flip,
}

impl fmt::Display for Fault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (schedule, moment) = (&self.schedule, &self.schedule.moment);
        let side = if moment.is_before { "before" } else { "after" };
        write!(f, "{}:{}:", schedule.writes, schedule.activity.name())?;
        write!(
            f,
            "{}:{}:{}:{side}:",
            moment.thread, moment.call, moment.count
        )?;
        match self.flip.place {
            Place::Register(register) => f.write_str(GENERAL[usize::from(register)]),
            Place::Stack(depth) => write!(f, "stack-{depth}"),
            Place::Heap(heap, offset) => write!(f, "heap{heap}+{offset}"),
            Place::Statics(offset) => write!(f, "statics+{offset}"),
        }?;
        write!(
            f,
            ":{}:{}",
            self.flip.bit,
            Ending::ALL[schedule.ending as usize].1
        )
    }
}

impl FromStr for Fault {
    type Err = String;

    fn from_str(text: &str) -> Result<Fault, String> {
        parse(text).ok_or_else(|| {
            let example = "20:write:log:fdatasync:2:after:rax:3:kill";
            format!(
                "`{text}` is not a fault of the host; copy one from a report, such as `{example}`"
            )
        })
    }
}

fn parse(text: &str) -> Option<Fault> {
    let fields: Vec<&str> = text.split(':').collect();
    let [
        writes,
        activity,
        thread,
        call,
        count,
        side,
        place,
        bit,
        ending,
    ] = fields[..]
    else {
        return None;
    };
    let moment = Moment {
        thread: thread.to_owned(),
        call: Call::named(call)?.name(),
        count: count.parse().ok()?,
        is_before: ["after", "before"].iter().position(|it| *it == side)? == 1,
    };
    let schedule = Schedule {
        writes: writes.parse().ok().filter(|count| *count <= MAX_WRITES)?,
        activity: Activity::ALL.iter().find(|it| it.1 == activity)?.0,
        moment,
        ending: Ending::ALL.iter().find(|it| it.1 == ending)?.0,
    };
    let flip = Flip {
        place: parse_place(place)?,
        bit: bit.parse().ok().filter(|bit| *bit < u64::BITS)?,
    };
    Some(Fault { schedule, flip })
}

fn parse_place(text: &str) -> Option<Place> {
    let Some((area, offset)) = text.split_once(['+', '-']) else {
        let register = GENERAL.iter().position(|name| *name == text)?;
        return Some(Place::Register(register as u8));
    };
    let offset = offset.parse::<u32>().ok()?.into();
    Some(match area {
        "stack" => Place::Stack(offset),
        "statics" => Place::Statics(offset),
        _ => Place::Heap(area.strip_prefix("heap")?.parse().ok()?, offset),
    })
}

#[cfg(test)]
mod tests {
    use super::Fault;

    #[test]
    fn a_fault_reads_back_as_it_is_printed() {
        for place in ["r12", "stack-424", "heap2+4096", "statics+8"] {
            let text = format!("7:compact:log:rename:2:before:{place}:63:scrub");
            assert_eq!(text.parse::<Fault>().map(|it| it.to_string()), Ok(text));
        }
    }
}
