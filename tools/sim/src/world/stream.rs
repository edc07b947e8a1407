//! Bytes from clients. A socket may deliver them in any pieces, so `Received` messages are split at random points.
//!
//! Other inputs can come between two pieces, but the bytes of one client keep their order. A restart drops unread bytes
//! and closes all connections, as on a real node.

use super::World;
use super::queue::Event;
use crate::cluster::template::whole_frame;
use pasc_vm::frame::Frame;

/// The longest pause between two pieces.
const MOST_GAP_MICROS: u64 = 200;
/// In a frame, bytes follow their length.
const LENGTH_BYTES: usize = 4;

impl World<'_> {
    /// Hands a message to a process, perhaps in pieces.
    pub(super) fn receive(&mut self, from: u16, to: u16, bytes: &[u8]) -> Result<(), String> {
        let member = usize::from(to);
        let stream = self
            .cluster
            .kind_of(member)
            .stream
            .filter(|_| self.has_whole_nodes);
        let Some((stream, Ok(frame))) = stream.map(|stream| (stream, Frame::parse(bytes))) else {
            return self.handle(member, bytes);
        };
        self.read(from, to, usize::MAX)?;
        if !self.hosts[member].is_up() {
            return Ok(());
        }
        if frame.fingerprint == stream.received {
            let unread = self.unread.entry((to, from)).or_default();
            let data = frame.body.get(LENGTH_BYTES..).unwrap_or_default();
            if data.len() > 1 && self.splits.chance(self.schedule.split) {
                unread.extend(data);
                return self.split(from, to, data.len());
            }
        }
        self.handle(member, bytes)
    }

    /// Hands over the rest of a message, or splits it again.
    pub(super) fn next_piece(&mut self, from: u16, to: u16) -> Result<(), String> {
        let length = self.unread.get(&(to, from)).map_or(0, Vec::len);
        if length > 1 && self.splits.chance(self.schedule.split) {
            return self.split(from, to, length);
        }
        self.read(from, to, length)
    }

    fn split(&mut self, from: u16, to: u16, length: usize) -> Result<(), String> {
        self.count("split");
        let next = self.time + self.splits.below(MOST_GAP_MICROS);
        self.queue.push(next, Event::Piece { from, to });
        let count = self.splits.between(1, length as u64 - 1);
        self.read(from, to, count as usize)
    }

    /// Hands over at most this many unread bytes.
    fn read(&mut self, from: u16, to: u16, most: usize) -> Result<(), String> {
        let unread = self
            .unread
            .get_mut(&(to, from))
            .filter(|unread| !unread.is_empty());
        let (Some(unread), Some(stream)) = (unread, self.cluster.kind_of(to.into()).stream) else {
            return Ok(());
        };
        let count = most.min(unread.len());
        let mut body = (count as u32).to_le_bytes().to_vec();
        body.extend(unread.drain(..count));
        self.handle_from_client(from, to, stream.received, &body)
    }

    /// Tells a restarted process that its connections are closed. It may have forgotten that some already were.
    pub(super) fn close_connections(&mut self, member: usize) -> Result<(), String> {
        let to = member as u16;
        let mut clients = Vec::new();
        for ((_, from), unread) in self.unread.range_mut((to, 0)..=(to, u16::MAX)) {
            unread.clear();
            clients.push(*from);
        }
        let Some(closed) = self
            .cluster
            .kind_of(member)
            .stream
            .and_then(|stream| stream.closed)
        else {
            return Ok(());
        };
        clients
            .into_iter()
            .try_for_each(|from| self.handle_from_client(from, to, closed, &[]))
    }

    fn handle_from_client(
        &mut self,
        from: u16,
        to: u16,
        fingerprint: u64,
        body: &[u8],
    ) -> Result<(), String> {
        let ends = (
            self.cluster.address(from.into()),
            self.cluster.address(to.into()),
        );
        self.handle_from_host(to.into(), &whole_frame(fingerprint, 0, ends, body)?)
    }
}
