//! The connections of clients: when each is read, what waits to be written to it, and how it ends.
//!
//! No client can keep the others waiting or fill the memory. One that takes more than its share rests, one that does not
//! read its answers is not read either, and one that stalls is cut off.

mod client;
mod opened;
mod protocol;
mod share;

pub(crate) use opened::Arrival;
pub(crate) use protocol::Protocol;

use crate::net::stream::try_io;
use crate::net::{
    MAX_UNSENT_BYTES, Network, Poller, READ_BYTES, Route, Socket, Source, Wire, due_for_refresh,
    header, is_damaged,
};
use crate::system::{connection_address, processor_time};
use client::{Client, Flow};
use mio::event::Event;
use pasc_core::error::Halt;
use pasc_core::logbook::Logbook;
use pasc_core::processes::{Input, Processes};
use pasc_core::system::Level;
use pasc_core::time::Clock;
use pasc_host::guard::{Damaged, Guarded};
use protocol::{PREFIX_BYTES, SUFFIX_BYTES};
use share::{CREDIT, Share, Shares};
use slab::Slab;
use std::cmp::Reverse;
use std::collections::{BinaryHeap, VecDeque};
use std::io::Read;
use std::mem::{replace, take};
use std::time::{Duration, Instant};

/// The size of the buffer for [`Clients::read`], which has room for a frame around the bytes.
pub(crate) const BUFFER_BYTES: usize = PREFIX_BYTES + READ_BYTES + SUFFIX_BYTES + READ_BYTES;
/// A client is not read while more than this waits for it.
const PAUSE_BYTES: usize = 1 << 20;
/// Many libraries send a whole pipeline before they read. So this much may wait for a client that has read nothing for a second.
const PIPELINE_BYTES: usize = MAX_UNSENT_BYTES / 4 * 3;
/// While more than this waits for all clients together, only those are read for which nothing waits.
const PAUSE_ALL_BYTES: usize = 256 << 20;
/// A client that reads none of its answers for this long is cut off.
const STALL: Duration = Duration::from_secs(30);
/// How long a client may take to close a connection that the node has shut down.
const LINGER: Duration = Duration::from_secs(2);
/// Connection numbers are multiples of this. In hexadecimal, two of them always differ in more than one digit, so no
/// single flipped bit turns the address of one connection into that of another.
const NUMBER_STEP: u64 = 17;

/// The result of reading from a client.
pub(crate) enum Received<'b> {
    Nothing,
    Request(Request<'b>),
    /// The client will send nothing more.
    End,
    /// The client's bytes have changed in memory.
    Damaged,
}

pub(crate) struct Request<'b> {
    pub(crate) process: usize,
    pub(crate) frame: &'b [u8],
    filled_buffer: bool,
}

/// How the node ends a connection.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Closing {
    /// It gives the client time to read the last answer.
    Linger,
    CutOff,
}

struct Connection {
    socket: Socket,
    client: Client,
    share: Share,
    /// Whether the process has been told, or is about to be, that the connection is closed.
    is_over: bool,
    /// Whether the node only waits for the client to close the connection.
    is_lingering: bool,
    /// Whether reading waits until the client has read its answers.
    is_behind: bool,
    /// If it was behind at the last refresh, how many bytes had been written then.
    written_at_refresh: Option<u64>,
    /// Whether it seems to send everything before it reads.
    sends_first: bool,
    /// Whether it has gone on sending in this way since the last check for a stall.
    has_sent_ahead: bool,
    /// Whether the process has asked not to read from it.
    is_paused: bool,
    /// Whether it has taken more than its share.
    is_resting: bool,
    /// Whether the socket takes no more bytes for now.
    is_blocked: bool,
    /// While it is watched for a stall: how many bytes had been written at the last check.
    last_written: Option<u64>,
}

impl Connection {
    fn has_unsent(&self) -> bool {
        self.client.unsent_bytes() > 0 || self.socket.wire().has_unsent()
    }
}

pub(crate) struct Clients {
    connections: Slab<Connection>,
    last_number: Guarded<u64>,
    /// How many bytes wait for all clients together.
    unsent_bytes: usize,
    shares: Shares,
    /// The processor time of this thread when the turn began.
    turn_began: u64,
    /// Until when each resting connection rests.
    resting: BinaryHeap<Reverse<(u64, usize)>>,
    /// When to check each blocked connection for a stall: time, index and number.
    stall_checks: VecDeque<(Instant, usize, u64)>,
    /// Until when each lingering connection may stay.
    lingering: VecDeque<(Instant, usize)>,
    log: Logbook,
}

impl Clients {
    /// Numbers count up from the time of the start, and from the `earlier` connections, so that none is used twice.
    pub(crate) fn new(earlier: impl Iterator<Item = u64>, clock: &Clock, log: &Logbook) -> Clients {
        let last_number = earlier.fold(clock.now().wrapping_mul(NUMBER_STEP), u64::max);
        Clients {
            connections: Slab::new(),
            last_number: Guarded::new("the number of the latest connection", last_number),
            unsent_bytes: 0,
            shares: Shares::default(),
            turn_began: 0,
            resting: BinaryHeap::new(),
            stall_checks: VecDeque::new(),
            lingering: VecDeque::new(),
            log: log.clone(),
        }
    }

    /// Adds a connection to a process, and returns its number and address. `None` means that it cannot be watched.
    pub(crate) fn accept(
        &mut self,
        wire: Wire,
        (process, protocol): (usize, Protocol),
        node: &str,
        now: u64,
        network: &mut Network,
    ) -> Result<Option<(u64, String)>, Damaged> {
        let index = self.connections.vacant_key();
        let Some(mut socket) = Socket::new(wire, Source::Client(index), &network.poller, &self.log)
        else {
            return Ok(None);
        };
        // The first request may have been read along with the end of the handshake.
        if socket.wire().session().is_some() {
            socket.queue_read(&mut network.poller);
        }
        let number = *self.last_number.change(|number| *number += NUMBER_STEP)?;
        let address = connection_address(node, number);
        network
            .routes
            .insert(address.as_bytes(), Route::Client(index));
        self.connections.insert(Connection {
            socket,
            client: Client::new(process, number, address.clone(), protocol),
            share: Share::new(now),
            is_over: false,
            is_lingering: false,
            is_behind: false,
            written_at_refresh: None,
            sends_first: false,
            has_sent_ahead: false,
            is_paused: false,
            is_resting: false,
            is_blocked: false,
            last_written: None,
        });
        Ok(Some((number, address)))
    }

    pub(crate) fn handle_event(&mut self, index: usize, event: &Event, poller: &mut Poller) {
        if let Some(connection) = self.connections.get_mut(index) {
            connection.is_blocked &= !event.is_writable();
            connection.socket.handle_event(event, poller);
        }
    }

    pub(crate) fn refresh(&mut self, second: u64, poller: &Poller) -> Result<(), Damaged> {
        due_for_refresh(&mut self.connections, second)?.try_for_each(|(index, it)| {
            let written = it.is_behind.then(|| it.client.written_bytes());
            it.sends_first =
                written.is_some() && replace(&mut it.written_at_refresh, written) == written;
            it.socket.refresh(Source::Client(index), poller)
        })
    }

    pub(crate) fn is_open(&self, index: usize) -> bool {
        let connection = self.connections.get(index);
        connection.is_some_and(|connection| !connection.is_lingering)
    }

    /// The open connections of a process.
    pub(crate) fn served_by(&self, process: usize) -> Vec<usize> {
        let mut own = Vec::from_iter(self.connections.iter().map(|(index, _)| index));
        own.retain(|&it| self.is_open(it) && self.connections[it].client.process() == process);
        own
    }

    pub(crate) fn count_open(&self) -> usize {
        self.open().count()
    }

    /// Includes the lingering connections.
    pub(crate) fn count_sockets(&self) -> usize {
        self.connections.len()
    }

    pub(crate) fn has_unsent(&self) -> bool {
        self.open().any(Connection::has_unsent)
    }

    fn open(&self) -> impl Iterator<Item = &Connection> {
        let connections = self.connections.iter().map(|(_, connection)| connection);
        connections.filter(|connection| !connection.is_lingering)
    }
}

/// Reading.
impl Clients {
    pub(crate) fn begin_turn(&mut self) {
        // Reading this clock is a system call, and a service has no such clients.
        if self.count_sockets() > 0 {
            self.turn_began = processor_time();
        }
    }

    /// How many bytes may wait for a client that is still read.
    pub(crate) fn pause_bytes(&self) -> usize {
        match self.unsent_bytes {
            0..=PAUSE_ALL_BYTES => PAUSE_BYTES,
            _ => 0,
        }
    }

    /// Reads once from a client, unless it has to wait. The frame of a request is built in `buffer`.
    pub(crate) fn read<'b>(
        &mut self,
        index: usize,
        buffer: &'b mut [u8],
        pause_bytes: usize,
        processes: &Processes,
        poller: &mut Poller,
    ) -> Result<Received<'b>, Halt> {
        let Some(connection) = self.connections.get_mut(index) else {
            return Ok(Received::Nothing);
        };
        connection.socket.begin_read();
        if connection.is_lingering {
            self.discard_input(index, buffer, poller);
            return Ok(Received::Nothing);
        }
        if connection.is_over || connection.is_resting || connection.is_paused {
            return Ok(Received::Nothing);
        }
        let Connection { socket, client, .. } = connection;
        let is_spared = connection.sends_first && pause_bytes > 0;
        if client.unsent_bytes()
            > if is_spared {
                PIPELINE_BYTES
            } else {
                pause_bytes
            }
        {
            (connection.is_behind, connection.has_sent_ahead) = (true, false);
            return Ok(Received::Nothing);
        }
        if !client.is_intact() {
            return Err(Damaged("the connection of a client").into());
        }
        let (process, chunk) = (client.process(), connection.share.chunk);
        let (buffer, witness) = buffer.split_at_mut(BUFFER_BYTES - READ_BYTES);
        let space = &mut buffer[PREFIX_BYTES..PREFIX_BYTES + chunk];
        let [count, witnessed] = match try_io(|| {
            socket
                .wire_mut()
                .read_with_witness(space, &mut witness[..chunk])
        }) {
            None => return Ok(Received::Nothing),
            Some(Err(error)) if is_damaged(&error) => {
                return Ok(Received::Damaged);
            }
            Some(Ok([0, _]) | Err(_)) => return Ok(Received::End),
            Some(Ok(counts)) => counts,
        };
        connection.has_sent_ahead = is_spared;
        let frame = client.frame_request(buffer, count, processes[process].address())?;
        // The frame has its CRC by now, so the lanes notice any later flip.
        let head = frame[..frame.len() - SUFFIX_BYTES].strip_suffix(&witness[..witnessed]);
        if !head.is_some_and(|head| head.ends_with(&(witnessed as u32).to_le_bytes())) {
            return Ok(Received::Damaged);
        }
        Ok(Received::Request(Request {
            process,
            frame,
            filled_buffer: count == chunk,
        }))
    }

    /// Queues the next read after a request, if the socket may have more.
    pub(crate) fn finish_read(&mut self, index: usize, request: &Request, poller: &mut Poller) {
        let socket = &mut self.connections[index].socket;
        socket.finish_read(request.filled_buffer, poller);
    }

    /// Charges a client for the time that its request took, and makes it rest if that exceeds its share.
    pub(crate) fn charge(&mut self, index: usize, began: u64, now: u64) {
        let mut took = now - began;
        // The node may just have waited for a processor, which is not the client's fault.
        if took > CREDIT {
            took = took.min(processor_time().saturating_sub(self.turn_began));
        }
        if let Some(connection) = open_mut(&mut self.connections, index) {
            self.shares.charge(&mut connection.share, now, took);
            let until = connection.share.rests_until;
            if until > now {
                connection.is_resting = true;
                self.resting.push(Reverse((until, index)));
            }
        }
    }

    /// When the next client has rested.
    pub(crate) fn next_wake(&self) -> Option<u64> {
        self.resting.peek().map(|Reverse((until, _))| *until)
    }

    pub(crate) fn wake_rested(&mut self, now: u64, poller: &mut Poller) {
        while let Some(&Reverse((until, index))) = self.resting.peek()
            && until <= now
        {
            self.resting.pop();
            if let Some(connection) = open_mut(&mut self.connections, index) {
                connection.is_resting = false;
                connection.socket.queue_read(poller);
            }
        }
    }
}

/// Writing.
impl Clients {
    /// Announces an output for an open connection. It may still wait for the disk, but `Pause` and `Unpause` take effect at once.
    pub(crate) fn expect_output(
        &mut self,
        index: usize,
        number: u64,
        frame: &[u8],
        is_held: bool,
        poller: &mut Poller,
    ) {
        let connection = &mut self.connections[index];
        connection.client.expect_output(number, is_held);
        if let Some(pauses) = connection.client.protocol().pauses(frame) {
            connection.is_paused = pauses;
            connection.socket.queue_read(poller);
        }
    }

    /// Must precede [`Clients::send`] for an output that has waited for the disk.
    pub(crate) fn note_released(&mut self, index: usize, frame: &[u8]) {
        if let Some(connection) = open_mut(&mut self.connections, index) {
            connection.client.note_released(frame);
        }
    }

    /// Queues a frame from another node or from a tool. A damaged one is dropped, as a process would drop it.
    pub(crate) fn relay(&mut self, index: usize, frame: &[u8], poller: &mut Poller) {
        if open_mut(&mut self.connections, index).is_some_and(|it| it.client.accepts(frame))
            && let Some(number) = header::number(frame)
        {
            self.expect_output(index, number, frame, false, poller);
            self.send(index, frame, poller);
        }
    }

    /// Queues an output that may leave.
    pub(crate) fn send(&mut self, index: usize, frame: &[u8], poller: &mut Poller) {
        if let Some(connection) = open_mut(&mut self.connections, index) {
            connection.client.push(frame);
            self.unsent_bytes += frame.len();
            connection.socket.queue_write(poller);
        }
    }

    /// Writes as much as a client's socket takes. Returns how to close the connection, if it has to end.
    pub(crate) fn write(
        &mut self,
        index: usize,
        poller: &mut Poller,
    ) -> Result<Option<Closing>, Halt> {
        let Some(connection) = self.connections.get_mut(index) else {
            return Ok(None);
        };
        let Connection { socket, client, .. } = connection;
        socket.begin_write();
        if connection.is_lingering {
            return Ok(None);
        }
        if !connection.is_blocked {
            let before = client.unsent_bytes();
            let flow = client.write_to(socket.wire_mut());
            let sent = before - client.unsent_bytes();
            self.unsent_bytes = self.unsent_bytes.saturating_sub(sent);
            match flow {
                Flow::Done if take(&mut connection.is_behind) => socket.queue_read(poller),
                Flow::Done => {}
                Flow::Blocked => {
                    connection.is_blocked = true;
                    if connection.last_written.is_none() {
                        connection.last_written = Some(client.written_bytes());
                        let check = (Instant::now() + STALL, index, client.number());
                        self.stall_checks.push_back(check);
                    }
                }
                Flow::Over => return Ok(Some(Closing::Linger)),
                Flow::Damaged => {
                    let why = format!("an answer to {} was damaged in memory", client.address());
                    return Err(Halt::Corrupted(why));
                }
            }
        }
        // A process can keep writing to a client that sends nothing, such as a subscriber.
        let is_flooded = client.unsent_bytes() > MAX_UNSENT_BYTES;
        Ok(is_flooded.then_some(Closing::CutOff))
    }

    /// Runs the stall checks that are due, until one finds a client that has read nothing since the last check.
    pub(crate) fn find_stalled(&mut self, now: Instant) -> Option<usize> {
        while let Some((_, index, number)) = self.stall_checks.pop_front_if(|check| check.0 <= now)
        {
            if let Some(connection) = open_mut(&mut self.connections, index)
                && connection.client.number() == number
                && let before = connection.last_written.take()
                && connection.has_unsent()
            {
                let written = Some(connection.client.written_bytes());
                if written == before && !take(&mut connection.has_sent_ahead) {
                    return Some(index);
                }
                connection.last_written = written;
                self.stall_checks.push_back((now + STALL, index, number));
            }
        }
        None
    }
}

/// Closing.
impl Clients {
    pub(crate) fn report_cut_off(&self, index: usize) {
        let address = self.connections[index].client.address();
        let text = format!("{address} does not read and was cut off");
        self.log.frequent(Level::Warning, &text);
    }

    /// Stops reading from a client for good. The first call returns the `Closed` for its process, if that wants one.
    pub(crate) fn stop_reading(&mut self, index: usize, processes: &Processes) -> Option<Input> {
        let connection = open_mut(&mut self.connections, index)?;
        if replace(&mut connection.is_over, true) {
            return None;
        }
        let (client, process) = (&connection.client, connection.client.process());
        let to = processes[process].address();
        Some(Input {
            process,
            frame: client.protocol().closed(client.address(), to)?,
            closes: Some(client.number()),
        })
    }

    /// An output that closes a connection after the outputs before it.
    pub(crate) fn end_marker(&self, index: usize, processes: &Processes) -> Vec<u8> {
        let client = &self.connections[index].client;
        protocol::end_marker(processes[client.process()].address(), client.address())
    }

    /// Writes nothing more to a client. The socket lingers, because if it closed while unread bytes arrive, the system
    /// would discard the last answer.
    pub(crate) fn close(&mut self, index: usize, closing: Closing, network: &mut Network) {
        let Some(connection) = open_mut(&mut self.connections, index) else {
            return;
        };
        connection.is_lingering = true;
        let Connection { socket, client, .. } = connection;
        network.routes.remove(client.address().as_bytes());
        self.unsent_bytes = self.unsent_bytes.saturating_sub(client.unsent_bytes());
        client.discard_outputs();
        if socket.wire_mut().finish().is_err() || socket.is_ending() || closing == Closing::CutOff {
            return self.remove(index, &network.poller);
        }
        self.lingering.push_back((Instant::now() + LINGER, index));
        socket.queue_read(&mut network.poller);
    }

    /// Discards what a lingering client still sends, until it closes the connection.
    fn discard_input(&mut self, index: usize, buffer: &mut [u8], poller: &mut Poller) {
        let socket = &mut self.connections[index].socket;
        match try_io(|| socket.wire_mut().read(buffer)) {
            None => {}
            Some(Ok(0) | Err(_)) => self.remove(index, poller),
            Some(Ok(count)) => socket.finish_read(count == buffer.len(), poller),
        }
    }

    pub(crate) fn expire_lingering(&mut self, now: Instant, poller: &Poller) {
        while let Some((_, index)) = self.lingering.pop_front_if(|(until, _)| *until <= now) {
            if !self.is_open(index) {
                self.remove(index, poller);
            }
        }
    }

    /// When the next stall check is due, or the next lingering connection expires.
    pub(crate) fn next_deadline(&self) -> Option<Instant> {
        let stall = self.stall_checks.front().map(|(when, ..)| *when);
        let linger = self.lingering.front().map(|(until, _)| *until);
        stall.into_iter().chain(linger).min()
    }

    fn remove(&mut self, index: usize, poller: &Poller) {
        if let Some(connection) = self.connections.try_remove(index) {
            connection.socket.unwatch(poller);
        }
    }
}

/// Returns a connection unless it is gone or lingers.
fn open_mut(connections: &mut Slab<Connection>, index: usize) -> Option<&mut Connection> {
    let connection = connections.get_mut(index);
    connection.filter(|connection| !connection.is_lingering)
}
