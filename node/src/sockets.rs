//! The sockets of the loop: how they open, what is written to them, and how they close.

use crate::client::{Client, Flow, read};
use crate::exchange::keep_alive;
use crate::guest::Guest;
use crate::node::{Halt, Node, Purpose, Role, Socket, connection_address};
use crate::routes::Route;
use crate::setup::Level;
use crate::share::Share;
use crate::words::{REST, ROOM};
use mio::Interest;
use mio::event::Event;
use mio::net::TcpStream;
use pasc_host::batch::Entry;
use pasc_vm::frame::MAGIC;
use std::io::ErrorKind;
use std::net::Shutdown;
use std::time::{Duration, Instant};

/// The most that is read from a socket at once.
pub(crate) const LARGEST: usize = 64 << 10;
/// Has room for a frame around that.
pub(crate) const BUFFER: usize = ROOM + LARGEST + REST;
/// A connection for which more waits is cut off.
const MOST_WAITING: usize = 64 << 20;
/// So is one that takes nothing for so long.
const STALL: Duration = Duration::from_secs(30);
/// How long a client may take to close a connection that the process has closed.
const LEAVE: Duration = Duration::from_secs(2);
/// How long to wait after a connection could not be accepted.
const ACCEPT_AGAIN: Duration = Duration::from_millis(100);
/// The time between two keepalive probes. A client that has vanished is closed after four times as long.
const KEEPALIVE: Duration = Duration::from_secs(15);

impl Node {
    pub(crate) fn accept(&mut self, index: usize) -> Result<(), Halt> {
        loop {
            let (listener, purpose) = &self.listeners[index];
            let purpose = *purpose.get()?;
            match listener.accept() {
                Ok((stream, _)) => self.welcome(stream, purpose)?,
                Err(error) if error.kind() == ErrorKind::WouldBlock => return Ok(()),
                Err(error) if error.kind() == ErrorKind::Interrupted => {}
                Err(error) => {
                    self.warn(&format!("a connection was not accepted: {error}"));
                    self.accepts_again = Some(Instant::now() + ACCEPT_AGAIN);
                    return Ok(());
                }
            }
        }
    }

    /// Accepts connections that there was no room for.
    pub(crate) fn accept_again(&mut self) -> Result<(), Halt> {
        if self
            .accepts_again
            .take_if(|when| *when <= Instant::now())
            .is_some()
        {
            for index in 0..self.listeners.len() {
                self.accept(index)?;
            }
        }
        Ok(())
    }

    fn welcome(&mut self, mut stream: TcpStream, purpose: Purpose) -> Result<(), Halt> {
        if !self.make_room(purpose) {
            self.counts.refused_connections += 1;
            let text =
                "refusing connections, because the node may open no more files; raise `ulimit -n`";
            self.log.remind(Level::Warning, text.to_owned());
            return Ok(());
        }
        // These fail only if the connection is already broken, which the first read shows.
        let _ = stream.set_nodelay(true);
        let _ = keep_alive(&stream, KEEPALIVE);
        let entry = self.sockets.vacant_key();
        let token = self.socket_token(entry);
        let both = Interest::READABLE | Interest::WRITABLE;
        if let Err(error) = self.poll.registry().register(&mut stream, token, both) {
            self.warn(&format!("a connection cannot be watched: {error}"));
            return Ok(());
        }
        let role = match purpose {
            Purpose::Guests => Role::Undecided(Instant::now()),
            Purpose::Clients { process, words } => {
                let number = self.number_connection()?;
                let address = connection_address(&self.name, number);
                self.routes
                    .insert(address.clone().into_bytes(), Route::Socket(entry));
                let share = Share::new(self.clock.now());
                Role::Client(Client::new(process, number, address, words, share))
            }
        };
        self.sockets.insert(Socket {
            stream,
            role,
            is_ready: false,
            is_ending: false,
            is_dirty: false,
            is_blocked: false,
        });
        self.tell_opened(entry)
    }

    /// Returns whether another connection fits. Silent ones on the node port give way.
    fn make_room(&mut self, purpose: Purpose) -> bool {
        let capacity = match purpose {
            Purpose::Guests => self.capacity.guests,
            Purpose::Clients { .. } => self.capacity.clients,
        };
        while self.sockets.len() >= capacity {
            let silent = self
                .sockets
                .iter()
                .filter_map(|(index, socket)| match socket.role {
                    Role::Undecided(since) => Some((since, index)),
                    _ => None,
                });
            let Some((_, oldest)) = silent.min() else {
                return false;
            };
            self.decide(oldest);
            if self
                .sockets
                .get(oldest)
                .is_some_and(|socket| matches!(socket.role, Role::Undecided(_)))
            {
                self.remove(oldest);
            }
        }
        true
    }

    /// Decides by its first bytes, once and for all, whether a connection to the node port speaks HTTP or frames.
    fn decide(&mut self, index: usize) {
        let socket = &mut self.sockets[index];
        let mut first = [0; MAGIC.len()];
        match read(|| socket.stream.peek(&mut first)) {
            None => {}
            Some(Ok(count))
                if first[0].is_ascii_uppercase() && first[..count] != MAGIC[..count] =>
            {
                let mut stream = self.sockets.remove(index).stream;
                if self.poll.registry().deregister(&mut stream).is_ok() {
                    self.web.serve(stream.into());
                }
            }
            // A lone `P` may still become `POST`.
            Some(Ok(1)) if first[0] == MAGIC[0] && !socket.is_ending => {}
            Some(_) => {
                socket.role = Role::Guest(Guest::default());
                self.ready(index);
            }
        }
    }

    fn tell_opened(&mut self, index: usize) -> Result<(), Halt> {
        let Socket { role, stream, .. } = &self.sockets[index];
        let Role::Client(client) = role else {
            return Ok(());
        };
        let (process, number, words) = (client.process, client.number, client.words);
        let to = &self.processes[process].address;
        // A client that has left already has no address.
        let ip = stream.peer_addr().map(|address| address.ip().to_string());
        let opened = words.opened(&ip.unwrap_or_default(), (&client.address, to));
        if words.closed.is_some() && self.known.insert((process, number)) {
            self.batch.push(process, Entry::Opened(number));
        }
        if let Some(opened) = opened {
            self.hand(process, &opened)?;
        }
        Ok(())
    }

    /// Something happened to a socket.
    pub(crate) fn notice(&mut self, index: usize, event: &Event) {
        let Some(socket) = self.sockets.get_mut(index) else {
            return;
        };
        socket.is_ending |= event.is_read_closed() || event.is_error();
        if let Role::Undecided(_) = socket.role {
            return self.decide(index);
        }
        if event.is_readable() || socket.is_ending {
            self.ready(index);
        }
        if event.is_writable() {
            self.sockets[index].is_blocked = false;
            self.dirty(index);
        }
    }

    pub(crate) fn ready(&mut self, index: usize) {
        let socket = &mut self.sockets[index];
        if !std::mem::replace(&mut socket.is_ready, true) {
            self.ready.push_back(index);
        }
    }

    pub(crate) fn dirty(&mut self, index: usize) {
        let socket = &mut self.sockets[index];
        if !std::mem::replace(&mut socket.is_dirty, true) {
            self.dirty.push(index);
        }
    }

    /// Adds a frame to what waits for a socket or link.
    pub(crate) fn send(&mut self, route: Route, frame: &[u8]) {
        let index = match route {
            Route::Host | Route::Process(_) => return,
            Route::Link(link) => return self.links[link].backlog.push(frame),
            Route::Socket(index) => index,
        };
        let Some(socket) = self.sockets.get_mut(index) else {
            return;
        };
        match &mut socket.role {
            Role::Client(client) => {
                client.push(frame);
                self.buffered += frame.len();
            }
            Role::Guest(guest) => guest.outgoing.push(frame),
            Role::Undecided(_) | Role::Leaving => return,
        }
        self.dirty(index);
    }

    /// Writes what waits, as far as the others take it.
    pub(crate) fn write_sockets(&mut self) -> Result<(), Halt> {
        for index in std::mem::take(&mut self.dirty) {
            self.write_socket(index)?;
        }
        for link in 0..self.links.len() {
            if self.links[link].write().is_err() {
                self.lose_link(link);
            }
        }
        let now = Instant::now();
        while let Some((_, index)) = self.leaving.pop_front_if(|(until, _)| *until <= now) {
            if matches!(
                self.sockets.get(index),
                Some(Socket {
                    role: Role::Leaving,
                    ..
                })
            ) {
                self.remove(index);
            }
        }
        while let Some((_, index, number)) = self.stalled.pop_front_if(|(until, ..)| *until <= now)
        {
            self.look_after(index, number, now)?;
        }
        Ok(())
    }

    fn write_socket(&mut self, index: usize) -> Result<(), Halt> {
        let Some(socket) = self.sockets.get_mut(index) else {
            return Ok(());
        };
        socket.is_dirty = false;
        let client = match &mut socket.role {
            Role::Client(client) => client,
            Role::Guest(guest) => {
                let written = guest.outgoing.write_to(&mut socket.stream);
                if written.is_err() || guest.outgoing.waiting() > MOST_WAITING {
                    self.remove(index);
                }
                return Ok(());
            }
            Role::Undecided(_) | Role::Leaving => return Ok(()),
        };
        if socket.is_blocked {
            // A process can keep writing to a client that sends nothing, such as a subscriber.
            if client.waiting() > MOST_WAITING {
                self.cut_off(index)?;
            }
            return Ok(());
        }
        let before = client.waiting();
        let flow = client.write_to(&mut socket.stream);
        self.buffered = self.buffered.saturating_sub(before - client.waiting());
        match flow {
            Flow::Done => {
                if std::mem::take(&mut client.is_behind) {
                    self.ready(index);
                }
            }
            Flow::Blocked => {
                socket.is_blocked = true;
                if client.waiting() > MOST_WAITING {
                    return self.cut_off(index);
                }
                if client.watched.is_none() {
                    client.watched = Some(client.written);
                    self.stalled
                        .push_back((Instant::now() + STALL, index, client.number));
                }
            }
            Flow::Over => self.leave(index)?,
            Flow::Damaged => {
                let why = format!("an answer to {} was damaged in memory", client.address);
                return Err(Halt::Corrupted(why));
            }
        }
        Ok(())
    }

    /// Looks at a client that did not read a while ago.
    fn look_after(&mut self, index: usize, number: u64, now: Instant) -> Result<(), Halt> {
        let Some(Socket {
            role: Role::Client(client),
            ..
        }) = self.sockets.get_mut(index)
        else {
            return Ok(());
        };
        if client.number != number {
            return Ok(());
        }
        let before = client.watched.take();
        if client.waiting() == 0 {
            return Ok(());
        }
        if before == Some(client.written) {
            return self.cut_off(index);
        }
        client.watched = Some(client.written);
        self.stalled.push_back((now + STALL, index, number));
        Ok(())
    }

    fn cut_off(&mut self, index: usize) -> Result<(), Halt> {
        if let Role::Client(client) = &self.sockets[index].role {
            let text = format!("{} does not read and was cut off", client.address);
            self.warn(&text);
        }
        self.leave(index)?;
        self.remove(index);
        Ok(())
    }

    /// A connection with a client ends from this side.
    fn leave(&mut self, index: usize) -> Result<(), Halt> {
        let Role::Client(client) = &mut self.sockets[index].role else {
            return Ok(());
        };
        if !std::mem::replace(&mut client.is_over, true) {
            self.tell_closed(index)?;
        }
        if let Role::Client(client) = &self.sockets[index].role {
            self.routes.remove(client.address.as_bytes());
            self.buffered = self.buffered.saturating_sub(client.waiting());
        }
        self.part(index);
        Ok(())
    }

    /// Nothing more is written to a socket. If it closed right away, bytes that the other side has just sent would make
    /// the system discard the last answer.
    fn part(&mut self, index: usize) {
        let socket = &mut self.sockets[index];
        socket.role = Role::Leaving;
        if socket.is_ending || socket.stream.shutdown(Shutdown::Write).is_err() {
            return self.remove(index);
        }
        self.leaving.push_back((Instant::now() + LEAVE, index));
        self.ready(index);
    }

    pub(crate) fn remove(&mut self, index: usize) {
        let Some(mut socket) = self.sockets.try_remove(index) else {
            return;
        };
        // The system forgets it with the socket in any case.
        let _ = self.poll.registry().deregister(&mut socket.stream);
        if let Role::Guest(guest) = &socket.role {
            for name in &guest.names {
                if self.routes.get(name) == Some(&Route::Socket(index)) {
                    self.routes.remove(name);
                }
            }
        }
    }

    /// Whether somebody still has to get something.
    pub(crate) fn is_writing(&self) -> bool {
        self.sockets.iter().any(|(_, socket)| match &socket.role {
            Role::Client(client) => client.waiting() > 0,
            Role::Guest(guest) => guest.outgoing.waiting() > 0,
            Role::Undecided(_) | Role::Leaving => false,
        })
    }
}
