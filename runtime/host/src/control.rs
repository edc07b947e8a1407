//! Messages between a process and its host. A program declares only those that it needs.

use crate::seeking::Seeking;
use pasc_vm::Program;
use pasc_vm::frame::{self, Frame, Header};
use pasc_vm::process::Outputs;
use pasc_vm::types::Type;
use serde::{Deserialize, Serialize};

/// The address of the host.
pub const HOST: &str = "#node";

/// What a process can tell its host. Each is a message with the field `line: text`.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum Event {
    /// Something for the log.
    Notice,
    /// Something that needs an operator.
    Alarm,
    /// The process is about to replace its state, because it differs from that of the other replicas.
    Diverged,
    /// The process must not run with these parameters.
    Misconfigured,
}

const EVENTS: [(&str, Event); 4] = [
    ("Notice", Event::Notice),
    ("Alarm", Event::Alarm),
    ("Diverged", Event::Diverged),
    ("Misconfigured", Event::Misconfigured),
];

/// What the processes of a node say about a backup.
#[derive(Clone, Default, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Verdict {
    /// Whether the node holds all data of its cluster, so that any other node can take over its state.
    pub is_replica: bool,
    /// Why acknowledged writes may be missing.
    pub problem: Option<String>,
}

impl Verdict {
    /// Combines the replies of several processes. Without any, the node speaks only for itself.
    pub fn of_all(verdicts: Vec<Verdict>) -> Verdict {
        Verdict {
            is_replica: !verdicts.is_empty() && verdicts.iter().all(|it| it.is_replica),
            problem: verdicts.into_iter().find_map(|it| it.problem),
        }
    }
}

/// What a process that votes says about its cluster. The lists have the addresses of such processes.
pub struct Roster<'r> {
    /// Whether it has neither votes nor data.
    pub is_new: bool,
    pub voters: Vec<&'r str>,
    /// The voters according to its settings.
    pub listed: Vec<&'r str>,
    /// According to its application: those that follow the log without voting, and those that once did.
    pub observers: Vec<&'r str>,
    pub former: Vec<&'r str>,
    pub has_data: bool,
}

/// The fingerprints of the control messages that a program declares.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub struct Control {
    wall_clock: Option<u64>,
    booted: Option<u64>,
    observe: Option<u64>,
    peer: Option<u64>,
    seeking: Seeking,
    backup_wanted: Option<u64>,
    backup_verdict: Option<u64>,
    restored: Option<u64>,
    founding: Option<u64>,
    continued: Option<u64>,
    data_lost: Option<u64>,
    disk_full: Option<u64>,
    faulty: Option<u64>,
    peer_busy: Option<u64>,
    stopping: Option<u64>,
    can_stop: Option<u64>,
    on_disk: Option<u64>,
    survey: Option<u64>,
    roster: Option<u64>,
    keep_files: Option<u64>,
    events: [Option<u64>; EVENTS.len()],
}

impl Control {
    /// Looks for the messages in a program. One with the right name but other fields is an ordinary message.
    pub fn of(program: &Program) -> Control {
        let find = |name, fields: &[_]| find_message(program, name, fields);
        Control {
            wall_clock: find("WallClock", &[("offset", Some(&Type::Duration))]),
            booted: find("Booted", &[]),
            observe: find("Observe", &[]),
            peer: find("Peer", &[("line", Some(&Type::Text))]),
            seeking: Seeking::of(program),
            backup_wanted: find("BackupWanted", &[("since", Some(&Type::Duration))]),
            backup_verdict: find(
                "BackupVerdict",
                &[
                    ("is_replica", Some(&Type::Bool)),
                    ("problem", Some(&Type::Text)),
                ],
            ),
            restored: find("Restored", &[("is_new_cluster", Some(&Type::Bool))]),
            founding: find("Founding", &[]),
            continued: find("PascContinued", &[]),
            data_lost: find("DataLost", &[("is_certain", Some(&Type::Bool))]),
            disk_full: find("DiskFull", &[("is_full", Some(&Type::Bool))]),
            faulty: find("HardwareFaulty", &[("is_faulty", Some(&Type::Bool))]),
            peer_busy: find(
                "PeerBusy",
                &[
                    ("peer", Some(&Type::Address)),
                    ("is_busy", Some(&Type::Bool)),
                ],
            ),
            stopping: find("Stopping", &[]),
            can_stop: find("CanStop", &[]),
            on_disk: find("OnDisk", &[("number", Some(&Type::Int))]),
            survey: find("PascSurvey", &[("must_wait", Some(&Type::Bool))]),
            roster: find(
                "PascRoster",
                &[("is_new", Some(&Type::Bool)), ("lists", Some(&Type::Text))],
            ),
            keep_files: find("PascKeepFiles", &[("line", Some(&Type::Text))]),
            events: EVENTS.map(|(name, _)| find(name, &[("line", Some(&Type::Text))])),
        }
    }

    pub(crate) fn has_wall_clock(&self) -> bool {
        self.wall_clock.is_some()
    }

    /// The inputs that a process gets whenever its node starts.
    pub fn boot(&self, to: &str, offset: i64) -> Vec<Vec<u8>> {
        let frames = [self.wall_clock(to, offset), input(self.booted, to, &[])];
        frames.into_iter().flatten().collect()
    }

    /// The input that says by how many microseconds wall time is ahead of `now`.
    pub fn wall_clock(&self, to: &str, offset: i64) -> Option<Vec<u8>> {
        input(self.wall_clock, to, &offset.to_le_bytes())
    }

    /// The input that asks a process for its figures.
    pub fn observe(&self, to: &str) -> Option<Vec<u8>> {
        input(self.observe, to, &[])
    }

    /// Whether a message that a process sends to itself has to wait until its state is on disk.
    pub fn waits_for_disk(&self, output: &[u8]) -> bool {
        self.on_disk
            .is_some_and(|it| Frame::parse(output).is_ok_and(|frame| frame.fingerprint == it))
    }

    /// The line of an output that tells the host about a further node.
    pub fn peer<'f>(&self, output: &'f [u8]) -> Option<&'f str> {
        line_of(self.peer, output)
    }

    /// The reason in an output that asks the host to set its files aside.
    pub fn keep_files<'f>(&self, output: &'f [u8]) -> Option<&'f str> {
        line_of(self.keep_files, output)
    }

    /// The messages about the addresses of a service's members.
    pub fn seeking(&self) -> &Seeking {
        &self.seeking
    }

    /// The input that asks whether the process has every write that its cluster acknowledged before the time `since`.
    pub fn backup_wanted(&self, to: &str, since: u64) -> Option<Vec<u8>> {
        input(self.backup_wanted, to, &since.to_le_bytes())
    }

    /// Finds the reply to [`Control::backup_wanted`] among the outputs.
    pub fn backup_verdict(&self, outputs: &[u8]) -> Option<Verdict> {
        let frame = Outputs::new(outputs)
            .filter_map(|output| Frame::parse(output).ok())
            .find(|frame| Some(frame.fingerprint) == self.backup_verdict)?;
        let problem = str::from_utf8(frame.body.get(5..)?).ok()?;
        Some(Verdict {
            is_replica: frame.body[0] != 0,
            problem: (!problem.is_empty()).then(|| problem.to_owned()),
        })
    }

    /// The input that tells a process that its state comes from a backup, perhaps from that of another replica.
    pub fn restored(&self, to: &str, is_new_cluster: bool) -> Option<Vec<u8>> {
        input(self.restored, to, &[is_new_cluster.into()])
    }

    /// The input that allows a process to start a new cluster with a majority of its members.
    pub fn founding(&self, to: &str) -> Option<Vec<u8>> {
        input(self.founding, to, &[])
    }

    /// The input that says that the cluster continues from a backup or a dump.
    pub fn continued(&self, to: &str) -> Option<Vec<u8>> {
        input(self.continued, to, &[])
    }

    /// The input that asks for a [`Roster`]. With `must_wait`, the process must not begin to vote on its own authority.
    pub fn survey(&self, to: &str, must_wait: bool) -> Option<Vec<u8>> {
        input(self.roster.and(self.survey), to, &[must_wait.into()])
    }

    /// Finds the reply to [`Control::survey`] among the outputs.
    pub fn roster<'o>(&self, outputs: &'o [u8]) -> Option<Roster<'o>> {
        let frame = Outputs::new(outputs)
            .flat_map(Frame::parse)
            .find(|frame| Some(frame.fingerprint) == self.roster)?;
        let mut lines = str::from_utf8(frame.body.get(5..)?).ok()?.split('\n');
        let mut next = || Some(Vec::from_iter(lines.next()?.split_terminator(", ")));
        let is_new = frame.body[0] != 0;
        // Programs that were built with an earlier release send only two lines.
        Some(Roster {
            is_new,
            voters: next()?,
            listed: next()?,
            observers: next().unwrap_or_default(),
            former: next().unwrap_or_default(),
            has_data: next().map_or(!is_new, |it| !it.is_empty()),
        })
    }

    /// The input that tells a process that it has lost changes that it had saved, or may have.
    pub fn data_lost(&self, to: &str, is_certain: bool) -> Option<Vec<u8>> {
        input(self.data_lost, to, &[is_certain.into()])
    }

    /// Whether the program can get lost data back from other replicas, which it says by declaring `DataLost`.
    pub fn heals(&self) -> bool {
        self.data_lost.is_some()
    }

    /// The input that tells a process that the disk has become full, or has room again.
    pub fn disk_full(&self, to: &str, is_full: bool) -> Option<Vec<u8>> {
        input(self.disk_full, to, &[is_full.into()])
    }

    /// The input that says that hardware faults have reached their limit, or have stopped.
    pub fn faulty(&self, to: &str, is_faulty: bool) -> Option<Vec<u8>> {
        input(self.faulty, to, &[is_faulty.into()])
    }

    /// The input that says that the node of another process is busy, or no longer says so.
    pub fn peer_busy(&self, to: &str, peer: &str, is_busy: bool) -> Option<Vec<u8>> {
        let length = (peer.len() as u32).to_le_bytes();
        let body = [&length, peer.as_bytes(), &[is_busy.into()]].concat();
        input(self.peer_busy, to, &body)
    }

    /// The input that asks a process whether its node may stop now. Only a program that can say so gets it.
    pub fn stopping(&self, to: &str) -> Option<Vec<u8>> {
        input(self.can_stop.and(self.stopping), to, &[])
    }

    /// Whether the outputs for [`Control::stopping`] say that the node may stop.
    pub fn can_stop(&self, outputs: &[u8]) -> bool {
        let mut frames = Outputs::new(outputs).filter_map(|output| Frame::parse(output).ok());
        frames.any(|frame| Some(frame.fingerprint) == self.can_stop)
    }

    /// The fingerprints of the inputs that differ from node to node.
    pub fn local_inputs(&self) -> impl Iterator<Item = u64> {
        let disk = [
            self.backup_wanted,
            self.restored,
            self.data_lost,
            self.disk_full,
        ];
        let node = [self.booted, self.founding, self.faulty, self.peer_busy];
        let stopping = self.can_stop.and(self.stopping);
        disk.into_iter().chain(node).chain([stopping]).flatten()
    }

    /// The fingerprints of `WallClock` and `Observe`, which are harmless in a replicated program.
    pub fn harmless_inputs(&self) -> [Option<u64>; 2] {
        [self.wall_clock, self.observe]
    }

    /// Reads an output that is addressed to the host.
    pub fn event<'f>(&self, output: &'f [u8]) -> Option<(Event, &'f str)> {
        let frame = Frame::parse(output).ok()?;
        let mut events = self.events.iter();
        let index = events.position(|known| *known == Some(frame.fingerprint))?;
        let line = str::from_utf8(frame.body.get(4..)?).ok()?;
        (frame.destination == HOST).then_some((EVENTS[index].1, line))
    }
}

/// The line of an output, if that is for the host and has this fingerprint.
fn line_of(fingerprint: Option<u64>, output: &[u8]) -> Option<&str> {
    let frame = Frame::parse(output).ok()?;
    let is_wanted = Some(frame.fingerprint) == fingerprint && frame.destination == HOST;
    str::from_utf8(frame.body.get(4..).filter(|_| is_wanted)?).ok()
}

/// The fingerprint of a message, if the program declares it with exactly these fields.
pub fn find_message(
    program: &Program,
    name: &str,
    wanted: &[(&str, Option<&Type>)],
) -> Option<u64> {
    let types = &program.types;
    let record = program.message_record(program.find_message(name)?)?;
    let fields = types.fields(record).iter();
    let fields = fields.map(|field| (field.name.as_str(), types.get(field.ty)));
    let matches = fields.eq(wanted.iter().copied());
    matches.then(|| types.fingerprint(record))
}

pub fn input(fingerprint: Option<u64>, to: &str, body: &[u8]) -> Option<Vec<u8>> {
    let header = Header {
        fingerprint: fingerprint?,
        incarnation: 0,
        number: 0,
        sender: HOST.as_bytes(),
        destination: to.as_bytes(),
    };
    frame::build(&header, body).ok()
}

/// The input that tells the Paxos server of a restored service how far the program has executed the log.
pub fn executed(program: &Program, to: &str, slot: i64) -> Option<Vec<u8>> {
    input(
        find_message(program, "PascExecuted", &[("slot", Some(&Type::Int))]),
        to,
        &slot.to_le_bytes(),
    )
}

/// How a restore asks a process whether its state has ever had any data.
pub struct DataQuestion {
    question: u64,
    answer: u64,
}

impl DataQuestion {
    pub fn of(program: &Program) -> Option<DataQuestion> {
        Some(DataQuestion {
            question: find_message(program, "PascAskData", &[])?,
            answer: find_message(program, "PascHadData", &[("had_data", Some(&Type::Bool))])?,
        })
    }

    pub fn input(&self, to: &str) -> Option<Vec<u8>> {
        input(Some(self.question), to, &[])
    }

    /// `None` if the process cannot tell.
    pub fn answer(&self, outputs: &[u8]) -> Option<bool> {
        let mut frames = Outputs::new(outputs).flat_map(Frame::parse);
        let frame = frames.find(|frame| frame.fingerprint == self.answer)?;
        frame.body.first().map(|flag| *flag != 0)
    }
}
