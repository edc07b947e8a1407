//! What the loop reads from its sockets, and whom it hands that to.

use crate::client::read;
use crate::clock::processor_time;
use crate::exchange::receive;
use crate::node::{Halt, Node, Role, Socket};
use crate::routes::Route;
use crate::share::CREDIT;
use crate::sockets::LARGEST;
use crate::words::{ROOM, end, message};
use pasc_host::guard::Damaged;
use pasc_vm::frame::HEADER_BYTES;
use std::hint::black_box;
use std::io::Read;

/// Nothing more is read from a client while so much waits for it.
const PAUSE_BYTES: usize = 1 << 20;
/// While so much waits for all clients together, nothing is read from any that has not taken everything.
const MOST_WAITING: usize = 256 << 20;
/// Reading ends after so many microseconds, so that answers can leave; the others come first in the next turn.
const TURN: u64 = 5_000;

impl Node {
    /// Reads once from each socket that has something.
    pub(crate) fn read_sockets(&mut self) -> Result<(), Halt> {
        let until = self.clock.now() + TURN;
        let pause = if self.buffered > MOST_WAITING {
            0
        } else {
            PAUSE_BYTES
        };
        for _ in 0..self.ready.len() {
            if self.clock.now() > until {
                break;
            }
            let Some(index) = self.ready.pop_front() else {
                break;
            };
            let Some(socket) = self.sockets.get_mut(index) else {
                continue;
            };
            socket.is_ready = false;
            match &mut socket.role {
                Role::Client(client) if client.is_over || client.is_resting || client.is_paused => {
                }
                Role::Client(client) if client.waiting() > pause => client.is_behind = true,
                Role::Client(_) => self.read_client(index)?,
                Role::Guest(_) => self.read_guest(index)?,
                Role::Undecided(_) => {}
                Role::Leaving => self.read_leaving(index),
            }
        }
        Ok(())
    }

    /// Whether a socket may have more to read after so many bytes, of so many that were asked for.
    fn read_on(&mut self, index: usize, count: usize, asked: usize) {
        if let Some(socket) = self.sockets.get(index)
            && (count == asked || socket.is_ending)
        {
            self.ready(index);
        }
    }

    fn read_client(&mut self, index: usize) -> Result<(), Halt> {
        let Some(socket) = self.sockets.get_mut(index) else {
            return Ok(());
        };
        let Role::Client(client) = &mut socket.role else {
            return Ok(());
        };
        if !client.is_intact() {
            return Err(Damaged("the connection of a client").into());
        }
        let mut buffer = std::mem::take(&mut self.buffer);
        let (process, chunk) = (client.process, client.share.chunk);
        let count = match read(|| receive(&mut socket.stream, &mut buffer[ROOM..ROOM + chunk])) {
            None => {
                self.buffer = buffer;
                return Ok(());
            }
            Some(Ok(count)) => count,
            Some(Err(_)) => 0,
        };
        let mut is_handled = count > 0;
        if is_handled {
            let ends = (
                client.address.as_str(),
                self.processes[process].address.as_str(),
            );
            // Build the frame twice, because a fault before its CRC was computed would change what the client said.
            let again = black_box(count);
            let crc = client
                .words
                .received(&mut buffer, count, ends)
                .last_chunk::<4>()
                .copied();
            let frame = client.words.received(&mut buffer, again, ends);
            if frame.last_chunk::<4>().copied() != crc {
                let why = format!("a request of {} was damaged in memory", client.address);
                return Err(Halt::Corrupted(why));
            }
            let began = self.clock.now();
            is_handled = self.hand(process, frame)?;
            let now = self.clock.now();
            self.charge(index, now, now - began);
        }
        self.buffer = buffer;
        match is_handled {
            true => self.read_on(index, count, chunk),
            false => self.hang_up(index)?,
        }
        Ok(())
    }

    /// Notes how long a process was busy with a client. If that was long, the node may just have waited for a processor,
    /// which is not the client's fault.
    fn charge(&mut self, index: usize, now: u64, mut took: u64) {
        if took > CREDIT {
            took = took.min(processor_time().saturating_sub(self.worked));
        }
        if let Some(Socket {
            role: Role::Client(client),
            ..
        }) = self.sockets.get_mut(index)
        {
            self.shares.charge(&mut client.share, now, took);
            if client.share.rests_until > now {
                client.is_resting = true;
                self.resting
                    .push(std::cmp::Reverse((client.share.rests_until, index)));
            }
        }
    }

    /// Clients that have rested are read again.
    pub(crate) fn wake_resting(&mut self) {
        let now = self.clock.now();
        while let Some(std::cmp::Reverse((until, index))) = self.resting.peek().copied()
            && until <= now
        {
            self.resting.pop();
            if let Some(Socket {
                role: Role::Client(client),
                ..
            }) = self.sockets.get_mut(index)
            {
                client.is_resting = false;
                self.ready(index);
            }
        }
    }

    /// Nothing more comes from a client, or its process cannot go on with it. What the process wrote still leaves.
    fn hang_up(&mut self, index: usize) -> Result<(), Halt> {
        let Some(Socket {
            role: Role::Client(client),
            ..
        }) = self.sockets.get_mut(index)
        else {
            return Ok(());
        };
        if std::mem::replace(&mut client.is_over, true) {
            return Ok(());
        }
        let last = end(&self.processes[client.process].address, &client.address);
        self.tell_closed(index)?;
        self.group.outputs.extend(last);
        Ok(())
    }

    /// Tells a process that a connection is closed.
    pub(crate) fn tell_closed(&mut self, index: usize) -> Result<(), Halt> {
        let Role::Client(client) = &self.sockets[index].role else {
            return Ok(());
        };
        let (process, number) = (client.process, client.number);
        if let Some(closed) = client.words.closed {
            let told = message(closed, &client.address, &self.processes[process].address);
            self.hand(process, &told)?;
            self.closed(process, number);
        }
        Ok(())
    }

    fn read_guest(&mut self, index: usize) -> Result<(), Halt> {
        let Some(socket) = self.sockets.get_mut(index) else {
            return Ok(());
        };
        let Role::Guest(guest) = &mut socket.role else {
            return Ok(());
        };
        let mut buffer = std::mem::take(&mut self.buffer);
        let count = match read(|| socket.stream.read(&mut buffer[..LARGEST])) {
            None => {
                self.buffer = buffer;
                return Ok(());
            }
            Some(Ok(count)) => count,
            Some(Err(_)) => 0,
        };
        let bytes = &buffer[..count];
        let ended = if count == 0 {
            self.remove(index);
            Ok(())
        } else {
            let mut arrived = Vec::new();
            let taken = guest.take(bytes, self.longest, |frame| arrived.push(frame.to_vec()));
            let mut ended = Ok(());
            for frame in &arrived {
                ended = ended.and_then(|()| self.arrive(index, frame));
            }
            if taken.is_err() {
                self.warn(
                    "a connection was closed: it sent something that is no message, or too long",
                );
                self.count(index, None)?;
                self.remove(index);
            }
            ended
        };
        self.buffer = buffer;
        self.read_on(index, count, LARGEST);
        ended
    }

    /// A frame has come from somebody else.
    fn arrive(&mut self, index: usize, frame: &[u8]) -> Result<(), Halt> {
        let sender = sender(frame).unwrap_or_default();
        if !self.admit(index, sender, frame)? {
            return Ok(());
        }
        // Nobody can take the address of a process, or of a client.
        let is_new = match self.routes.get(sender) {
            None => true,
            Some(Route::Socket(known)) => {
                let known = self.sockets.get(*known).filter(|_| *known != index);
                matches!(
                    known,
                    Some(Socket {
                        role: Role::Guest(_),
                        ..
                    })
                )
            }
            Some(_) => false,
        };
        if is_new
            && let Some(Socket {
                role: Role::Guest(guest),
                ..
            }) = self.sockets.get_mut(index)
        {
            guest.names.push(sender.to_vec());
            self.routes.insert(sender.to_vec(), Route::Socket(index));
        }
        match self.route(frame) {
            Some(Route::Process(process)) => self.hand(process, frame).map(drop),
            Some(route @ Route::Socket(_)) => {
                self.send(route, frame);
                Ok(())
            }
            _ => Ok(()),
        }
    }

    /// Discards what a client still sends until it closes the connection.
    fn read_leaving(&mut self, index: usize) {
        let mut buffer = std::mem::take(&mut self.buffer);
        match read(|| self.sockets[index].stream.read(&mut buffer)) {
            None => {}
            Some(Ok(count)) if count > 0 => self.read_on(index, count, buffer.len()),
            Some(_) => self.remove(index),
        }
        self.buffer = buffer;
    }

    /// Where a frame goes.
    pub(crate) fn route(&self, frame: &[u8]) -> Option<Route> {
        let destination = destination(frame)?;
        if let Some(route) = self.routes.get(destination) {
            return Some(*route);
        }
        // A connection of another node.
        let end = destination.iter().position(|byte| *byte == b'#')?;
        let node = &destination[..end];
        let link = self
            .links
            .iter()
            .position(|link| link.peer.name.as_bytes() == node);
        link.map(Route::Link)
    }
}

fn destination(frame: &[u8]) -> Option<&[u8]> {
    let (sender, length) = (usize::from(*frame.get(32)?), usize::from(*frame.get(33)?));
    frame.get(HEADER_BYTES + sender..HEADER_BYTES + sender + length)
}

fn sender(frame: &[u8]) -> Option<&[u8]> {
    frame.get(HEADER_BYTES..HEADER_BYTES + usize::from(*frame.get(32)?))
}
