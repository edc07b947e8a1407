//! Both ends of the links between nodes: who is admitted, and where a link continues after a reconnect.

use crate::guest::{Guest, Standing};
use crate::identity::{Identity, random};
use crate::node::{Node, Role};
use crate::notes::IDENTITY;
use crate::routes::Route;
use crate::setup::Level;
use crate::signal::{Progress, Signal};
use pasc_host::control::HOST;
use pasc_host::guard::{Damaged, Guarded};
use pasc_vm::peers::INTRODUCTION;
use std::time::{Duration, Instant};

/// How long a majority of new nodes waits for the others, which may already have an identity.
const FOUNDING: Duration = Duration::from_secs(2);
/// Frames are acknowledged every second, and after this many bytes.
const ACKNOWLEDGE_BYTES: usize = 256 << 10;
/// The most nodes whose links are remembered.
const MOST_INFLOWS: usize = 4096;

/// What a node knows about its cluster.
pub(crate) struct Membership {
    pub(crate) identity: Guarded<Identity>,
    /// The nodes with a data directory.
    pub(crate) voters: Vec<String>,
    pub(crate) run: u64,
    /// Since when a majority of the voters are founders.
    majority: Option<Instant>,
    inflows: Vec<Guarded<Inflow>>,
    /// How many links were refused.
    pub(crate) refused: u64,
}

/// The receiving end of a link.
#[derive(Default, Hash)]
struct Inflow {
    node: String,
    run: u64,
    attempt: u64,
    socket: usize,
    progress: Option<Progress>,
    /// Whether the current connection has said `Resume`.
    is_counting: bool,
    unacknowledged_bytes: usize,
}

impl Membership {
    pub(crate) fn new(identity: Identity, voters: Vec<String>) -> Membership {
        Membership {
            identity: Guarded::new("the identity of the cluster", identity),
            voters,
            run: random(),
            majority: None,
            inflows: Vec::new(),
            refused: 0,
        }
    }
}

/// The sending end.
impl Node {
    /// Connects to nodes whose turn it is.
    pub(crate) fn reconnect(&mut self) {
        for index in 0..self.links.len() {
            let token = self.link_token(index);
            let link = &mut self.links[index];
            if let Err(error) = link.reconnect(self.poll.registry(), token, &self.stopper.waker) {
                let (name, place) = (&link.peer.name, link.place());
                let text =
                    format!("cannot resolve {place}, the address of {name}; still trying: {error}");
                self.log.remind(Level::Warning, text);
            }
        }
    }

    /// Something happened to the connection with another node.
    pub(crate) fn watch_link(&mut self, index: usize) -> Result<(), Damaged> {
        let link = &mut self.links[index];
        let is_new = link.settle();
        if matches!(is_new, Ok(true)) {
            let identity = self.membership.identity.get()?;
            link.greet(&Signal::Hello {
                identity: identity.clone(),
                to: link.peer.name.clone(),
                run: self.membership.run,
                attempt: link.attempt,
            });
            if !identity.has_met(&link.peer.name) {
                link.start(false, None)?;
            }
        }
        let mut signals = Vec::new();
        let received = is_new.and_then(|_| link.receive(&mut signals));
        for signal in signals {
            self.handle_answer(index, signal)?;
        }
        let link = &mut self.links[index];
        if received.is_err() {
            self.lose_link(index);
        } else if link.is_up() && std::mem::take(&mut link.is_missed) {
            self.log.write(
                Level::Info,
                &format!("connected to {} again", link.peer.name),
            );
        }
        Ok(())
    }

    fn handle_answer(&mut self, index: usize, signal: Signal) -> Result<(), Damaged> {
        let link = &mut self.links[index];
        let (identity, welcome) = match signal {
            Signal::Welcome { identity, progress } => (identity, Some(progress)),
            Signal::Refused { identity } => (identity, None),
            Signal::Received(below) => return link.backlog.acknowledge(below).map(drop),
            Signal::Hello { .. } | Signal::Resume(_) => return Ok(()),
        };
        let checked = self.membership.identity.get()?.check(&identity);
        link.refusal = checked
            .and_then(|()| check_name(&link.peer.name, &identity))
            .err();
        if let Some(why) = &link.refusal {
            let text = format!("refused {} at {}: {why}", link.peer.name, link.place());
            self.log.remind(Level::Error, text);
            self.membership.refused += 1;
        } else if let Some(progress) = welcome {
            link.start(true, progress)?;
            return self.update_identity(Some(&identity));
        }
        link.fail();
        Ok(())
    }

    pub(crate) fn lose_link(&mut self, index: usize) {
        let link = &mut self.links[index];
        if link.is_up() {
            link.is_missed = true;
            self.log.write(
                Level::Warning,
                &format!("lost the connection to {}", link.peer.name),
            );
        }
        link.fail();
    }
}

/// The receiving end.
impl Node {
    /// Looks at a frame from the node port, and returns whether to deliver it.
    pub(crate) fn admit(
        &mut self,
        socket: usize,
        sender: &[u8],
        frame: &[u8],
    ) -> Result<bool, Damaged> {
        let standing = self.guest(socket).map(|guest| guest.standing);
        match standing.unwrap_or(Standing::Refused) {
            Standing::Refused => Ok(false),
            standing if sender == HOST.as_bytes() => {
                match (Signal::parse(frame), standing) {
                    (
                        Some(Signal::Hello {
                            identity,
                            to,
                            run,
                            attempt,
                        }),
                        Standing::Unknown,
                    ) => {
                        self.handle_hello(socket, &identity, &to, (run, attempt))?;
                    }
                    (Some(Signal::Resume(next)), Standing::Peer(inflow)) => {
                        self.membership.inflows[inflow].update(|inflow| {
                            inflow.progress = Some(Progress {
                                next,
                                skipped: false,
                            });
                            inflow.is_counting = true;
                        })?;
                    }
                    _ => self.remove(socket),
                }
                Ok(false)
            }
            Standing::Peer(_) => self.count(socket, Some(frame)).map(|()| true),
            Standing::Unknown => self.admit_anonymous(socket, sender, frame),
        }
    }

    /// Tools say no `Hello`. Nor do nodes of earlier releases, whose links begin with an introduction.
    fn admit_anonymous(
        &mut self,
        socket: usize,
        sender: &[u8],
        frame: &[u8],
    ) -> Result<bool, Damaged> {
        if frame.get(8..16) == Some(&INTRODUCTION.to_le_bytes())
            && let Some(Route::Link(link)) = self.routes.get(sender)
            && let name = self.links[*link].peer.name.clone()
            && self.membership.identity.get()?.has_met(&name)
        {
            let why = format!(
                "it shows no cluster identity, but the real {name} has one. \
                 Check its cluster file and address, and that it does not run an earlier release of pasc"
            );
            self.refuse(socket, &name, &why);
            return Ok(false);
        }
        Ok(true)
    }

    fn handle_hello(
        &mut self,
        socket: usize,
        other: &Identity,
        to: &str,
        (run, attempt): (u64, u64),
    ) -> Result<(), Damaged> {
        let identity = self.membership.identity.get()?.clone();
        if let Err(why) = identity
            .check(other)
            .and_then(|()| check_name(to, &identity))
        {
            self.refuse(socket, &other.node, &why);
            self.send(
                Route::Socket(socket),
                &Signal::Refused { identity }.to_frame(),
            );
            return Ok(());
        }
        let inflows = &mut self.membership.inflows;
        let known = inflows
            .iter()
            .position(|inflow| inflow.unchecked().node == other.node);
        let index = known.unwrap_or(inflows.len());
        if known.is_none() && index < MOST_INFLOWS {
            inflows.push(Guarded::new("the position of a link", Inflow::default()));
        }
        let before = inflows.get(index).map(Guarded::get).transpose()?;
        // After a pause, connections that the sender has long given up may still be waiting.
        let Some(before) = before.filter(|before| before.run != run || before.attempt < attempt)
        else {
            self.remove(socket);
            return Ok(());
        };
        let progress = before.progress.filter(|_| before.run == run);
        if let Some(old) = self.socket_of(index) {
            self.remove(old);
        }
        self.update_identity(Some(other))?;
        let node = other.node.clone();
        let new = Inflow {
            node,
            run,
            attempt,
            socket,
            progress,
            ..Inflow::default()
        };
        self.membership.inflows[index].update(|inflow| *inflow = new)?;
        if let Some(guest) = self.guest(socket) {
            guest.standing = Standing::Peer(index);
        }
        if let Some(link) = self
            .links
            .iter_mut()
            .find(|link| link.peer.name == other.node)
        {
            link.hurry(Instant::now());
        }
        self.send_welcome(index)
    }

    fn refuse(&mut self, socket: usize, name: &str, why: &str) {
        let from = self.sockets[socket].stream.peer_addr();
        let from = from.map_or_else(|_| String::new(), |from| format!(" at {}", from.ip()));
        self.log
            .remind(Level::Error, format!("refused {name}{from}: {why}"));
        self.membership.refused += 1;
        if let Some(guest) = self.guest(socket) {
            guest.standing = Standing::Refused;
        }
    }

    fn send_welcome(&mut self, inflow: usize) -> Result<(), Damaged> {
        let identity = self.membership.identity.get()?.clone();
        let progress = self.membership.inflows[inflow].get()?.progress;
        self.answer(inflow, &Signal::Welcome { identity, progress });
        Ok(())
    }

    /// Counts a frame of a link. An unreadable one counts too, or the sender would repeat it for ever.
    pub(crate) fn count(&mut self, socket: usize, frame: Option<&[u8]>) -> Result<(), Damaged> {
        let Some(Standing::Peer(index)) = self.guest(socket).map(|guest| guest.standing) else {
            return Ok(());
        };
        let is_due = self.membership.inflows[index].update(|inflow| {
            if let (Some(progress), true) = (&mut inflow.progress, inflow.is_counting) {
                (progress.next, progress.skipped) = (progress.next + 1, frame.is_none());
                inflow.unacknowledged_bytes += frame.map_or(0, <[u8]>::len);
            }
            inflow.unacknowledged_bytes > ACKNOWLEDGE_BYTES
        })?;
        if is_due {
            self.acknowledge(index)
        } else {
            Ok(())
        }
    }

    fn acknowledge(&mut self, index: usize) -> Result<(), Damaged> {
        let progress = self.membership.inflows[index].update(|inflow| {
            inflow
                .progress
                .filter(|_| std::mem::take(&mut inflow.unacknowledged_bytes) > 0)
        })?;
        if let Some(progress) = progress {
            self.answer(index, &Signal::Received(progress.next));
        }
        Ok(())
    }

    pub(crate) fn acknowledge_all(&mut self) -> Result<(), Damaged> {
        (0..self.membership.inflows.len()).try_for_each(|index| self.acknowledge(index))
    }

    fn answer(&mut self, inflow: usize, signal: &Signal) {
        if let Some(socket) = self.socket_of(inflow) {
            self.send(Route::Socket(socket), &signal.to_frame());
        }
    }

    fn socket_of(&mut self, inflow: usize) -> Option<usize> {
        let socket = self.membership.inflows[inflow].unchecked().socket;
        (self.guest(socket)?.standing == Standing::Peer(inflow)).then_some(socket)
    }

    fn guest(&mut self, socket: usize) -> Option<&mut Guest> {
        match &mut self.sockets.get_mut(socket)?.role {
            Role::Guest(guest) => Some(guest),
            _ => None,
        }
    }

    /// Learns from another node, and settles the identity when it is time. Saves and announces any change.
    pub(crate) fn update_identity(&mut self, other: Option<&Identity>) -> Result<(), Damaged> {
        let Membership {
            identity,
            voters,
            majority,
            ..
        } = &mut self.membership;
        let before = identity.get()?.clone();
        identity.update(|identity| {
            if let Some(other) = other {
                identity.meet(other);
            }
            let founders = identity.count_founders(voters);
            if 2 * founders > voters.len()
                && (founders == voters.len()
                    || majority.get_or_insert_with(Instant::now).elapsed() >= FOUNDING)
            {
                identity.settle();
            }
        })?;
        let identity = identity.get()?;
        if *identity == before {
            return Ok(());
        }
        if let Some(disk) = &self.disk {
            disk.notes.save(IDENTITY, identity);
        }
        if let Some(id) = identity.id().filter(|id| Some(*id) != before.id()) {
            self.log
                .write(Level::Info, &format!("the cluster's identity is {id}"));
        }
        (0..self.membership.inflows.len()).try_for_each(|index| self.send_welcome(index))
    }
}

fn check_name(wanted: &str, found: &Identity) -> Result<(), String> {
    match &found.node {
        found if found == wanted => Ok(()),
        found => Err(format!(
            "a link to {wanted} has reached {found}. Check `nodes.listen` and `nodes.port` in the cluster files of both nodes"
        )),
    }
}
