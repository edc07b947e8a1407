//! The clients of a cluster file in real time: they ask real processes, and their answers are checked as in a
//! simulation.
//!
//! In: the time, and what comes. Out: frames to send, and how long each operation took.

use crate::check::history::Done;
use crate::check::{judge_histories, lost_of_all};
use crate::client::Client;
use crate::cluster::Cluster;
use std::cmp::Reverse;
use std::collections::{BinaryHeap, VecDeque};

/// Clients, each with one operation at a time.
pub struct Live<'c> {
    cluster: &'c Cluster,
    clients: Vec<Client>,
    history: Vec<Done>,
    /// Clients that wait for an answer, and when they ask again: time, client, token.
    due: BinaryHeap<Reverse<(u64, usize, u32)>>,
    /// Clients that have nothing to do.
    free: VecDeque<usize>,
    /// For each client, when its operation should have begun.
    planned: Vec<u64>,
}

/// A frame that a client sends: its number, that of the process, and the bytes.
pub type Sent = (usize, usize, Vec<u8>);

impl<'c> Live<'c> {
    /// The clients of a cluster. They never run out of operations. What they ask is new to processes that served
    /// others at an earlier time, in microseconds since the epoch.
    pub(crate) fn new(cluster: &'c Cluster, now: u64) -> Live<'c> {
        let count = cluster.clients();
        let keys = cluster.config.clients.as_ref().map_or(1, |of| of.keys);
        let first_key = ((now / 1_000_000) as u32).wrapping_mul(keys) % (1 << 31);
        let clients = (0..count).map(|index| {
            let mut client = Client::new(index, u32::MAX, now);
            client.begin_at(now, first_key);
            client
        });
        Live {
            cluster,
            clients: clients.collect(),
            history: Vec::new(),
            due: BinaryHeap::new(),
            free: (0..count).collect(),
            planned: vec![0; count],
        }
    }

    /// Whether a client has nothing to do.
    pub(crate) fn has_free(&self) -> bool {
        !self.free.is_empty()
    }

    /// Whether no client waits for an answer.
    pub(crate) fn is_idle(&self) -> bool {
        self.free.len() == self.clients.len()
    }

    /// Begins an operation that was planned for a time, if a client has nothing to do. The error is a sentence.
    pub fn begin(&mut self, planned: u64, now: u64, sent: &mut Vec<Sent>) -> Result<(), String> {
        let Some(client) = self.free.pop_front() else {
            return Ok(());
        };
        self.planned[client] = planned;
        self.wake(client, now, sent)
    }

    /// When the next request is repeated, unless it is answered before.
    pub fn next(&self) -> Option<u64> {
        self.due.peek().map(|Reverse((time, ..))| *time)
    }

    /// Repeats the requests that have waited long enough. The error is a sentence.
    pub(crate) fn repeat(&mut self, now: u64, sent: &mut Vec<Sent>) -> Result<(), String> {
        while let Some(Reverse((time, client, token))) = self.due.peek().copied()
            && time <= now
        {
            self.due.pop();
            if self.clients[client].token == token {
                self.wake(client, now, sent)?;
            }
        }
        Ok(())
    }

    fn wake(&mut self, index: usize, now: u64, sent: &mut Vec<Sent>) -> Result<(), String> {
        let client = &mut self.clients[index];
        client.wake(self.cluster, &mut self.history, now)?;
        client.token += 1;
        if let Some(of) = &self.cluster.clients {
            let again = now + client.patience(of);
            self.due.push(Reverse((again, index, client.token)));
        }
        self.send(index, sent);
        Ok(())
    }

    fn send(&mut self, index: usize, sent: &mut Vec<Sent>) {
        let frames = self.clients[index].sends.drain(..);
        sent.extend(frames.map(|(to, frame)| (index, to, frame)));
    }

    /// Takes a frame that came for a client. If that answers its operation: how long it took.
    pub(crate) fn receive(
        &mut self,
        index: usize,
        frame: &[u8],
        now: u64,
        sent: &mut Vec<Sent>,
    ) -> Option<u64> {
        let frame = pasc_vm::frame::Frame::parse(frame).ok()?;
        let client = &mut self.clients[index];
        let answered = client.receive(self.cluster, &mut self.history, &frame, now);
        client.named.clear();
        self.send(index, sent);
        answered?;
        self.clients[index].token += 1;
        self.free.push_back(index);
        Some(now.saturating_sub(self.planned[index]))
    }

    /// Checks all answers. The first is why they cannot be, the second why there is no verdict.
    pub(crate) fn check(&self) -> (Option<String>, Option<String>) {
        let checks = &self.cluster.config.checks;
        let lost = checks.kept.then(|| lost_of_all(&self.history).1).flatten();
        match checks.linearizable {
            true if lost.is_none() => judge_histories(&self.history, checks.steps),
            _ => (lost, None),
        }
    }
}
