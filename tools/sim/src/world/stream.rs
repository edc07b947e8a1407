//! Bytes from clients. A socket may deliver them in any pieces, so `Received` messages are split at random points.
//!
//! Other inputs can come between two pieces, but the bytes of one client keep their order. A restart drops unread bytes
//! and closes all connections, as on a real node.

use super::World;
use super::queue::Event;
use crate::cluster::template::whole_frame;
use crate::random::Random;
use pasc_vm::frame::Frame;
use std::collections::BTreeMap;

/// The longest pause between two pieces.
const MAX_GAP_MICROS: u64 = 200;
/// In a frame, bytes follow their length.
const LENGTH_BYTES: usize = 4;

pub(super) struct Streams {
    /// For each process and client, the bytes that have arrived but are not handed over yet.
    pub(super) unread: BTreeMap<(u16, u16), Vec<u8>>,
    splits: Random,
}

impl Streams {
    pub(super) fn new(seed: u64) -> Streams {
        Streams {
            unread: BTreeMap::new(),
            splits: Random::new(seed, 0x79),
        }
    }
}

impl World<'_> {
    /// Hands a message to a process, perhaps in pieces.
    pub(super) fn receive(&mut self, from: u16, to: u16, bytes: &[u8]) -> Result<(), String> {
        let member = usize::from(to);
        let stream = self.cluster.kind_of(member).stream;
        let Some((stream, Ok(frame))) = stream.map(|stream| (stream, Frame::parse(bytes))) else {
            return self.hand(member, bytes, None);
        };
        self.read(from, to, usize::MAX)?;

        if frame.fingerprint == stream.received {
            let unread = self.streams.unread.entry((to, from)).or_default();
            let data = frame.body.get(LENGTH_BYTES..).unwrap_or_default();
            if data.len() > 1 && self.streams.splits.chance(self.schedule.split) {
                unread.extend(data);
                return self.split(from, to, data.len());
            }
        }
        self.hand(
            member,
            bytes,
            (frame.fingerprint == stream.received).then_some(from),
        )
    }

    /// Hands over the rest of a message, or splits it again.
    pub(super) fn next_piece(&mut self, from: u16, to: u16) -> Result<(), String> {
        let length = self.streams.unread.get(&(to, from)).map_or(0, Vec::len);
        if length > 1 && self.streams.splits.chance(self.schedule.split) {
            return self.split(from, to, length);
        }
        self.read(from, to, length)
    }

    fn split(&mut self, from: u16, to: u16, length: usize) -> Result<(), String> {
        self.count("split");
        let next = self.time + self.streams.splits.below(MAX_GAP_MICROS);
        self.queue.push(next, Event::Piece { from, to });
        let count = self.streams.splits.between(1, length as u64 - 1);
        self.read(from, to, count as usize)
    }

    /// Hands over at most this many unread bytes.
    fn read(&mut self, from: u16, to: u16, most: usize) -> Result<(), String> {
        let unread = self
            .streams
            .unread
            .get_mut(&(to, from))
            .filter(|unread| !unread.is_empty());
        let (Some(unread), Some(stream)) = (unread, self.cluster.kind_of(to.into()).stream) else {
            return Ok(());
        };
        let count = most.min(unread.len());
        let mut body = (count as u32).to_le_bytes().to_vec();
        body.extend(unread.drain(..count));
        let ends = (
            self.cluster.address(from.into()),
            self.cluster.address(to.into()),
        );
        // Nobody would repeat a piece, so a planned fault inside the process waits for the next message.
        let (member, frame) = (
            usize::from(to),
            whole_frame(stream.received, 0, ends, &body)?,
        );
        let hit = self.hosts[member].hit.take();
        self.hand(member, &frame, Some(from))?;
        self.hosts[member].hit = hit;
        Ok(())
    }

    /// Gives a frame to the node of a process. If it comes over a connection, the node notes that first.
    pub(super) fn hand(
        &mut self,
        member: usize,
        frame: &[u8],
        client: Option<u16>,
    ) -> Result<(), String> {
        let node = self.cluster.node_of(member);
        let connection = client.zip(self.nodes[node].process_of(member));
        self.turn(node, |core, wires| {
            if let Some((client, process)) = connection {
                core.journal.note_opened(process, client.into());
            }
            core.receive(wires, frame).map(drop)
        })
    }
}
