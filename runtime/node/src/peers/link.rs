//! The connection over which this node sends frames to another one. It comes back when it breaks.
//!
//! Each attempt resolves the peer's name, connects and says `Hello`. Frames follow once the peer has answered.
//!
//! With TLS, the handshake comes before `Hello`. If TLS is not required and the peer knows none, one attempt goes without.

use super::backlog::Backlog;
use super::lookup::Lookup;
use super::signal::{
    Hello, KeyAnswer, LONGEST, PROTOCOL, Progress, Signal, check_protocol, denial,
};
use super::trust::Trust;
use crate::endpoint::Endpoint;
use crate::key::{Lock, MISSING, Proof, Side};
use crate::net::framing::{Flow, FrameReader, Outgoing};
use crate::net::stream::{give_up_after, keep_alive, try_io};
use crate::net::{Poller, Source, Wire};
use crate::tls::{Credentials, HANDSHAKE_TIME, NodeName, UNANSWERED, is_refusal, is_unanswered};
use mio::net::TcpStream;
use pasc_core::identity::Identity;
use pasc_core::logbook::Logbook;
use pasc_core::membership::Membership;
use pasc_core::processes::Processes;
use pasc_core::refusal::Refusal;
use pasc_core::settings::Peer;
use pasc_core::system::Level;
use pasc_host::guard::{Damaged, checksum};
use pasc_vm::versions::introduction;
use serde::Serialize;
use std::io::{self, Read, Write};
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::{Duration, Instant};

/// How long to wait before the next attempt to connect, at first and at most.
const PATIENCE: [Duration; 2] = [Duration::from_millis(10), Duration::from_secs(1)];

/// How long sent data may stay unacknowledged before the node reconnects. The system would resend lost packets less and
/// less often, and notice late that a broken network works again.
const SILENCE: Duration = Duration::from_secs(1);
/// A peer counts as busy for this long after it has said so.
const BUSY: Duration = Duration::from_secs(2);

enum State {
    /// The next attempt is due then.
    Down(Instant),
    Resolving,
    /// Since then.
    Connecting(Wire, Instant),
    Up(Connection),
}

struct Connection {
    wire: Wire,
    since: Instant,
    answers: FrameReader,
    /// Signals and introductions, which leave before the backlog.
    preamble: Outgoing,
    is_welcome: bool,
}

impl Connection {
    /// A busy peer reads nothing, so the system would give up on it once its buffer is full.
    fn limit_silence(&self, is_busy: bool) {
        let limit = if is_busy { Duration::ZERO } else { SILENCE };
        // If the socket is broken, the next write says so.
        let _ = give_up_after(self.wire.tcp(), limit);
    }
}

pub(crate) struct Link {
    peer: Peer,
    /// The peer's `host:port`, as the cluster file or a process has given it.
    place: String,
    lookup: Lookup,
    /// Where the peer was last found.
    addresses: Vec<SocketAddr>,
    /// Frames that tell the peer's processes which messages the processes here know.
    introductions: Vec<u8>,
    state: State,
    patience: Duration,
    attempt: u64,
    backlog: Backlog,
    /// Why the peer and this node refuse each other.
    refusal: Option<String>,
    /// Why the latest attempt with TLS has failed.
    tls_problem: Option<String>,
    /// The peer's challenge, until the next attempt answers it.
    challenge: Option<u64>,
    /// The proof that was sent at the start of this connection.
    proof: Option<Proof>,
    /// Whether the peer's last answer has proved the key. `None` before any, and if this node has no key.
    has_key: Option<bool>,
    enforces_key: bool,
    /// Whether the next attempt goes without TLS.
    falls_back: bool,
    /// Whether the peer has left the cluster or has not joined yet, so that a failure of the link is no cause for alarm.
    is_outside: bool,
    /// Whether the log says that the connection is lost.
    is_missed: bool,
    /// When the peer last said that it is busy, if it still counts as that.
    said_busy: Option<Instant>,
    /// What the processes have been told.
    was_busy: bool,
    log: Logbook,
}

/// A link as `/status` shows it.
#[derive(Clone, Serialize)]
pub(crate) struct LinkStatus {
    pub(crate) node: String,
    #[serde(skip)]
    pub(crate) place: String,
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub(crate) outside: bool,
    pub(crate) connected: bool,
    pub(crate) encrypted: bool,
    pub(crate) busy: bool,
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub(crate) lacks_key: bool,
    pub(crate) waiting_bytes: u64,
    pub(crate) lost: u64,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) refused: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) tls_problem: Option<String>,
}

/// A second account of a link's settings, for the audit.
#[derive(Clone, PartialEq, Hash)]
pub(crate) struct LinkSettings {
    /// The checksum of the settings that never change.
    fixed: u64,
    pub(crate) place: String,
}

impl LinkSettings {
    /// The settings that [`Link::new`] makes of the same arguments.
    pub(crate) fn new(peer: &Peer, place: &str, processes: &Processes) -> LinkSettings {
        LinkSettings::of(peer, place, &introductions(processes, peer))
    }

    fn of(peer: &Peer, place: &str, introductions: &[u8]) -> LinkSettings {
        LinkSettings {
            fixed: checksum(&(peer, crc32fast::hash(introductions))),
            place: place.to_owned(),
        }
    }
}

impl Link {
    pub(crate) fn new(peer: Peer, place: String, processes: &Processes, log: &Logbook) -> Link {
        Link {
            introductions: introductions(processes, &peer),
            peer,
            place,
            lookup: Lookup::new(),
            addresses: Vec::new(),
            state: State::Down(Instant::now()),
            patience: PATIENCE[0],
            attempt: 0,
            backlog: Backlog::new(),
            refusal: None,
            tls_problem: None,
            challenge: None,
            proof: None,
            has_key: None,
            enforces_key: false,
            falls_back: false,
            is_outside: false,
            is_missed: false,
            said_busy: None,
            was_busy: false,
            log: log.clone(),
        }
    }

    pub(super) fn settings(&self) -> LinkSettings {
        LinkSettings::of(&self.peer, &self.place, &self.introductions)
    }

    pub(super) fn node(&self) -> &str {
        &self.peer.name
    }

    pub(super) fn place(&self) -> String {
        self.place.clone()
    }

    pub(super) fn node_name(&self) -> NodeName {
        NodeName::new(self.node(), &self.place())
    }

    fn is_encrypted(&self) -> bool {
        matches!(&self.state, State::Up(connection) if connection.wire.session().is_some())
    }

    pub(super) fn is_up(&self) -> bool {
        matches!(&self.state, State::Up(connection) if connection.is_welcome)
    }

    /// Where the link is connected to, and whether with TLS.
    pub(super) fn destination(&self) -> Option<(SocketAddr, bool)> {
        match &self.state {
            State::Up(connection) if self.is_up() => {
                Some((connection.wire.tcp().peer_addr().ok()?, self.is_encrypted()))
            }
            _ => None,
        }
    }

    pub(super) fn status(&self) -> LinkStatus {
        LinkStatus {
            node: self.peer.name.clone(),
            place: self.place(),
            outside: self.is_outside,
            connected: self.is_up(),
            encrypted: self.is_up() && self.is_encrypted(),
            busy: self.said_busy.is_some(),
            lacks_key: self.has_key == Some(false),
            waiting_bytes: self.backlog.unsent_bytes() as u64,
            lost: self.backlog.lost(),
            refused: self.refusal.clone(),
            tls_problem: self.tls_problem.clone(),
        }
    }

    /// How another connection can reach the peer, if this one does.
    pub(super) fn endpoint(&self, credentials: Option<Arc<Credentials>>) -> Option<Endpoint> {
        let (address, is_encrypted) = self.destination()?;
        let tls = credentials.filter(|_| is_encrypted);
        let tls = tls.map(|own| (own, self.node_name()));
        Some(Endpoint::of_peer(address, tls, self.proof))
    }

    pub(super) fn allows_enforcing(&self) -> bool {
        self.is_outside || self.has_key == Some(true)
    }

    pub(super) fn enforces_key(&self) -> bool {
        self.enforces_key
    }

    /// Whether the answer counts. Once the key is enforced, whoever lacks it may have taken the port of a peer that is down.
    fn check_key(&mut self, answer: Option<KeyAnswer>, lock: &Lock, run: u64) -> bool {
        let answer =
            answer.filter(|it| lock.key.accepts(Side::Callee, self.node(), run, &it.proof));
        self.has_key = Some(answer.is_some());
        self.enforces_key = answer.as_ref().is_some_and(|it| it.is_enforced);
        answer.is_some() || self.is_encrypted() || !lock.is_enforced()
    }

    pub(super) fn note_busy(&mut self) {
        if self.said_busy.is_none() {
            let text = format!("{} is busy; keeping the link to it", self.node());
            self.log.remind(Level::Info, &text);
        }
        self.set_busy(Some(Instant::now()));
    }

    fn set_busy(&mut self, said_busy: Option<Instant>) {
        self.said_busy = said_busy;
        if let State::Up(connection) = &self.state {
            connection.limit_silence(said_busy.is_some());
        }
    }

    pub(super) fn take_busy_change(&mut self) -> Option<(Vec<String>, bool)> {
        let is_busy = self.said_busy.is_some();
        let has_changed = std::mem::replace(&mut self.was_busy, is_busy) != is_busy;
        has_changed.then(|| (self.peer.processes.clone(), is_busy))
    }

    /// When to try to connect, if there is no connection.
    pub(super) fn next_attempt(&self) -> Option<Instant> {
        match self.state {
            State::Down(when) => Some(when),
            _ => None,
        }
    }

    /// Brings the next attempt forward to this time, at the latest.
    pub(super) fn hurry(&mut self, latest: Instant) {
        if let State::Down(when) = &mut self.state {
            *when = latest.min(*when);
        }
    }

    /// Takes the next step towards a connection, if one is due.
    pub(super) fn reconnect(&mut self, trust: Option<&Trust>, poller: &Poller, source: Source) {
        let found = match (&self.state, self.place.parse()) {
            (State::Down(when), _) if *when > Instant::now() => return,
            (State::Down(_), Ok(address)) => Ok(vec![address]),
            (State::Down(_), Err(_)) => {
                self.lookup.ask(&self.place, poller.waker());
                self.state = State::Resolving;
                return;
            }
            (State::Resolving, _) => match self.lookup.answer() {
                Some(answer) => answer,
                None => return,
            },
            _ => return,
        };
        match found {
            Ok(addresses) => self.addresses = addresses,
            Err(_) if self.is_outside => {}
            // While the name service is down, the last addresses are the best guess.
            Err(error) => {
                let (name, place) = (self.node(), self.place());
                let text =
                    format!("cannot resolve {place}, the address of {name}; still trying: {error}");
                self.log.obstacle(&text);
            }
        }
        match self.connect(trust, poller, source) {
            Ok(wire) => self.state = State::Connecting(wire, Instant::now()),
            Err(error) => self.handle_error(&error, trust),
        }
    }

    fn connect(
        &mut self,
        trust: Option<&Trust>,
        poller: &Poller,
        source: Source,
    ) -> io::Result<Wire> {
        let falls_back = std::mem::take(&mut self.falls_back);
        let trust = trust.filter(|trust| trust.is_required() || !falls_back);
        let session = trust.map(|trust| trust.credentials().connect(&self.node_name()));
        self.attempt += 1;
        let turn = (self.attempt as usize).checked_rem(self.addresses.len());
        let stream = TcpStream::connect(self.addresses[turn.ok_or(io::ErrorKind::NotFound)?])?;
        give_up_after(&stream, SILENCE)?;
        let mut wire = Wire::new(stream, session.transpose()?);
        poller.watch_wire(&mut wire, source)?;
        Ok(wire)
    }

    /// Continues at another address.
    pub(super) fn redirect(&mut self, place: &str) {
        place.clone_into(&mut self.place);
        self.lookup = Lookup::new();
        self.addresses.clear();
        self.refusal = None;
        self.patience = PATIENCE[0];
        self.fail();
    }

    /// Reconnects if the connection rests on earlier credentials. That loses no frames.
    pub(super) fn renew(&mut self) {
        if self.is_encrypted() || matches!(self.state, State::Connecting(..)) {
            self.state = State::Down(Instant::now());
        }
    }

    /// Gets a new answer from the peer's address as soon as possible. That loses no frames.
    pub(super) fn ask_again(&mut self) {
        if self.is_up() {
            self.state = State::Down(Instant::now());
        }
        self.hurry(Instant::now());
    }

    /// Ends a fallback, because the peer has shown that it speaks TLS. It may have been stopping when it did not answer.
    pub(super) fn insist_on_tls(&mut self) {
        self.falls_back = false;
        if let State::Connecting(wire, _) | State::Up(Connection { wire, .. }) = &self.state
            && wire.session().is_none()
        {
            self.state = State::Down(Instant::now());
        }
    }

    /// Gives up the connection or the attempt after an error, and reports it if TLS is the cause.
    pub(super) fn handle_error(&mut self, error: &io::Error, trust: Option<&Trust>) {
        let is_plain_peer = is_unanswered(error)
            && matches!(&self.state, State::Connecting(wire, _) if wire.session().is_some());
        self.falls_back = is_plain_peer && trust.is_some_and(|trust| !trust.is_required());
        self.tls_problem = match is_plain_peer && !self.falls_back {
            true => Some(UNANSWERED.to_owned()),
            false => is_refusal(error).then(|| error.to_string()),
        };
        if let Some(why) = self.tls_problem.as_ref().filter(|_| !self.is_outside) {
            let whom = format!("the link to {} at {}", self.node(), self.place());
            self.log.refusal(&whom, why);
        }
        self.lose();
    }

    /// Gives up the connection or the attempt.
    fn fail(&mut self) {
        if matches!(&self.state, State::Up(connection) if connection.since.elapsed() > PATIENCE[1])
        {
            self.patience = PATIENCE[0];
        }
        self.state = State::Down(Instant::now() + self.patience);
        self.patience = (2 * self.patience).min(PATIENCE[1]);
    }

    /// Greets the peer if the connection is new, and appends its answers. The inner error has ended the connection.
    pub(super) fn handle_event(
        &mut self,
        membership: &Membership,
        lock: Option<&Lock>,
        answers: &mut Vec<Signal>,
    ) -> Result<io::Result<()>, Damaged> {
        let is_new = match self.finish_connecting() {
            Ok(is_new) => is_new,
            Err(error) => return Ok(Err(error)),
        };
        if is_new && let State::Up(connection) = &mut self.state {
            let challenge = self
                .challenge
                .take()
                .filter(|_| connection.wire.session().is_none());
            let prove = |(lock, challenge): (&Lock, u64)| {
                lock.key.prove(Side::Caller, &self.peer.name, challenge)
            };
            self.proof = lock.zip(challenge).map(prove);
            // The socket is new, so it takes these few bytes. If not, the peer closes the connection.
            if let Some(proof) = &self.proof {
                let _ = connection.wire.tcp().write(proof);
            }
            let hello = Signal::Hello(Hello {
                challenge: lock.map(|_| challenge.unwrap_or(0)),
                identity: membership.introduction()?,
                to: self.peer.name.clone(),
                run: membership.run(),
                attempt: self.attempt,
                protocol: Some(PROTOCOL),
            });
            connection.preamble.push(&hello.to_frame());
        }
        Ok(self.receive(answers))
    }

    /// Acts on an answer of the peer. Returns the peer's identity if both nodes accept each other.
    pub(super) fn handle_answer(
        &mut self,
        answer: Signal,
        membership: &mut Membership,
        lock: Option<&Lock>,
    ) -> Result<Option<Identity>, Damaged> {
        let (other, welcome, protocol, key) = match answer {
            Signal::Welcome {
                identity,
                progress,
                protocol,
                key,
            } => (identity, Some(progress), protocol, key),
            Signal::Refused {
                identity,
                protocol,
                key,
            } => (identity, None, protocol, key),
            Signal::Challenge(challenge) => {
                self.challenge = Some(challenge);
                self.state = State::Down(Instant::now() + PATIENCE[0]);
                return Ok(None);
            }
            Signal::Received(below) => return self.backlog.acknowledge(below).map(|_| None),
            Signal::Hello(_) | Signal::Resume(_) | Signal::Denied(_) | Signal::Busy(_) => {
                return Ok(None);
            }
        };
        // Another node at this address cannot prove the key for the one that was called. The next check refuses it.
        let lock = lock.filter(|_| other.node == self.node());
        if lock.is_some_and(|lock| !self.check_key(key, lock, membership.run())) {
            self.refusal = Some(MISSING.to_owned());
            membership.note_refusal(&format!("{} at {}", self.node(), self.place()), MISSING);
            self.fail();
            return Ok(None);
        }
        let checked = membership
            .check_callee(&other, self.node(), &self.place())?
            .and(check_protocol(protocol));
        if checked == Err(Refusal::OldRelease) {
            membership.note_old_release(self.node());
        }
        let lasting = checked.as_ref().err().filter(|why| !why.is_brief());
        self.refusal = lasting.map(|why| why.to_string());
        if let Some(why) = &self.refusal {
            if !membership.is_outside(self.node()) {
                membership.note_refusal(&format!("{} at {}", self.node(), self.place()), why);
            }
        } else if let Some(progress) = welcome.filter(|_| checked.is_ok()) {
            self.start_sending(progress)?;
            return Ok(Some(other));
        }
        self.fail();
        Ok(None)
    }

    /// Gives up a connection that has broken, and logs that if it was in use.
    fn lose(&mut self) {
        if self.is_up() && !self.is_outside {
            self.is_missed = true;
            let text = format!("lost the connection to {}", self.node());
            self.log.write(Level::Warning, &text);
        }
        self.fail();
    }

    /// Logs if a lost connection is back.
    pub(super) fn report_recovery(&mut self) {
        if self.is_up() && std::mem::take(&mut self.is_missed) {
            let text = format!("connected to {} again", self.node());
            self.log.write(Level::Info, &text);
        }
    }

    /// Returns true if the connection has just been made.
    fn finish_connecting(&mut self) -> io::Result<bool> {
        let State::Connecting(wire, _) = &mut self.state else {
            return Ok(false);
        };
        let stream = wire.tcp();
        if let Some(error) = stream.take_error()? {
            return Err(error);
        }
        if stream.peer_addr().is_err() {
            return Ok(false);
        }
        stream.set_nodelay(true)?;
        keep_alive(stream, SILENCE)?;
        if try_io(|| wire.handshake()).transpose()?.is_none() {
            return Ok(false);
        }
        let since = Instant::now();
        if let State::Connecting(wire, _) = std::mem::replace(&mut self.state, State::Down(since)) {
            self.state = State::Up(Connection {
                wire,
                since,
                answers: FrameReader::default(),
                preamble: Outgoing::default(),
                is_welcome: false,
            });
        }
        Ok(true)
    }

    /// Starts to send frames, unless the `Welcome` is a repetition.
    fn start_sending(&mut self, progress: Option<Progress>) -> Result<(), Damaged> {
        let State::Up(connection) = &mut self.state else {
            return Ok(());
        };
        self.tls_problem = None;
        connection.limit_silence(self.said_busy.is_some());
        if !std::mem::replace(&mut connection.is_welcome, true) {
            let resume = Signal::Resume(self.backlog.resume(progress)?);
            connection.preamble.push(&self.introductions);
            connection.preamble.push(&resume.to_frame());
        }
        Ok(())
    }

    /// Appends the signals that have arrived. Fails if the connection has ended.
    fn receive(&mut self, arrived: &mut Vec<Signal>) -> io::Result<()> {
        let mut buffer = [0; 1024];
        while let State::Up(Connection { wire, answers, .. }) = &mut self.state
            && let Some(count) = try_io(|| wire.read(&mut buffer))
        {
            let bytes = &buffer[..count?];
            let mut is_intact = !bytes.is_empty();
            let fed = answers.feed(bytes, LONGEST, |frame| match Signal::parse(frame) {
                Some(signal) => arrived.push(signal),
                // Answers to a sender that the peer has no link to also come this way.
                None => is_intact &= pasc_vm::frame::Frame::parse(frame).is_ok(),
            });
            if let Some(Signal::Denied(why)) = arrived.last() {
                return Err(denial(why));
            }
            if fed.is_err() || !is_intact {
                return Err(io::ErrorKind::ConnectionAborted.into());
            }
        }
        Ok(())
    }

    pub(super) fn send(&mut self, frame: &[u8]) {
        self.backlog.push(frame);
    }

    /// Writes as much as the connection takes.
    pub(super) fn write(&mut self) {
        if let State::Up(connection) = &mut self.state {
            let written = match connection.preamble.write_to(&mut connection.wire) {
                Ok(Flow::Done) if connection.is_welcome => {
                    self.backlog.write_to(&mut connection.wire)
                }
                written => written,
            };
            if written.is_err() {
                self.lose();
            }
        }
    }

    pub(super) fn refresh(&mut self, poller: &Poller, source: Source) -> Result<(), Damaged> {
        match &mut self.state {
            State::Up(connection) => poller.refresh_wire(&mut connection.wire, source),
            _ => Ok(()),
        }
    }

    /// Does the work of each second.
    pub(super) fn tick(&mut self, membership: &Membership) -> Result<(), Damaged> {
        self.is_outside = membership.is_outside(self.node());
        // A flipped bit must not postpone the next attempt for ever.
        self.hurry(Instant::now() + PATIENCE[1]);
        if self.said_busy.is_some_and(|when| when.elapsed() > BUSY) {
            self.set_busy(None);
        }
        if matches!(&self.state, State::Connecting(_, since) if since.elapsed() > HANDSHAKE_TIME) {
            self.fail();
        }
        self.backlog.audit()
    }
}

/// The frames by which the processes of this node introduce themselves to those of a peer.
fn introductions(processes: &Processes, peer: &Peer) -> Vec<u8> {
    let mut frames = Vec::new();
    for process in processes.iter() {
        for to in &peer.processes {
            // Without it, only messages that are the same in both versions get through.
            let frame = introduction(process.program(), process.address(), to);
            frames.extend(frame.unwrap_or_default());
        }
    }
    frames
}
