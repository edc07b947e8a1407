//! Clients in a run: they ask, they are told, and when all of them are done the run ends.

use super::World;
use super::queue::Event;
use crate::client::Client;
use crate::config::When;
use crate::log::{Entry, Sort};
use crate::random::mix;
use pasc_vm::frame::Frame;

/// How long faults that are ahead are waited for once all operations are answered, and between two looks.
const MAX_IDLE: u64 = 5_000_000;
const LOOK_AGAIN: u64 = 20_000;

/// How near a run is to its end.
#[derive(Default)]
pub(super) struct Ending {
    /// Whether the final reads have begun.
    asks_finals: bool,
    /// Since when all operations are answered.
    idle: Option<u64>,
    /// Since when all answers are there, those to the last reads too.
    answered: Option<u64>,
}

impl World<'_> {
    /// Schedules the first operation of each client.
    pub(super) fn start_clients(&mut self) {
        if let (Some(first), Some(of)) = (self.clients.first_mut(), &self.cluster.clients) {
            first.ask_once(of);
        }
        for index in 0..self.clients.len() {
            let (thinks, client) = (self.thinks(index), index as u16);
            self.queue.push(thinks, Event::Client { client, token: 0 });
        }
    }

    fn thinks(&mut self, index: usize) -> u64 {
        let clients = self.cluster.clients.as_ref();
        clients.map_or(0, |of| self.clients[index].thinks(of))
    }

    /// Schedules a client's next step, and cancels the one before.
    fn wake_after(&mut self, index: usize, delay: u64) {
        self.clients[index].token += 1;
        let (client, token) = (index as u16, self.clients[index].token);
        self.queue
            .push(self.time + delay, Event::Client { client, token });
    }

    /// A client's time has come.
    pub(super) fn wake(&mut self, index: usize, token: u32) -> Result<(), String> {
        let Some(of) = &self.cluster.clients else {
            return Ok(());
        };
        let client = &mut self.clients[index];
        if client.token != token {
            return Ok(());
        }
        if let Some(place) = client.waits_for() {
            self.report_repetition(place);
            if self.over {
                return Ok(());
            }
        }
        let client = &mut self.clients[index];
        // Liveness during a fault shows only under load.
        let needs_load = self.faults.calm_since.is_none()
            && self.cluster.config.checks.shortest_deadline().is_some();
        if needs_load && !self.ending.asks_finals && self.schedule.operations[index] > 0 {
            client.keep_going();
        }
        client.answers = self.outcome.operations;
        let asked = self.outcome.history.len();
        let waits = client.wake(self.cluster, &mut self.outcome.history, self.time)?;
        if waits {
            let patience = client.patience(of);
            self.wake_after(index, patience);
        }
        if self.log.is_some()
            && let Some(done) = self.outcome.history.get(asked)
        {
            let text = format!("{} (operation {})", done.text(), done.seq);
            self.at(self.hosts.len() + index, Sort::Asked, text);
        }
        self.send_of_client(index);
        self.end_if_done();
        Ok(())
    }

    /// A message comes to a client.
    pub(super) fn tell(&mut self, to: u16, id: u32, bytes: &[u8]) -> Result<(), String> {
        let index = to as usize - self.hosts.len();
        let Ok(frame) = Frame::parse(bytes) else {
            self.count("refused");
            return Ok(());
        };
        self.outcome.digest =
            mix(self.outcome.digest ^ self.time ^ u64::from(to) << 48 ^ u64::from(frame.crc));
        let answered =
            self.clients[index].receive(self.cluster, &mut self.outcome.history, &frame, self.time);
        if self.log.is_some() {
            self.note(Entry::Came { id, to });
        }
        for process in std::mem::take(&mut self.clients[index].named) {
            *self
                .outcome
                .suspects
                .entry(self.cluster.address(process).to_owned())
                .or_default() += 1;
            if self.log.is_some() {
                let text = format!(
                    "finds that {} gave another answer than the majority",
                    self.cluster.address(process)
                );
                self.at(to as usize, Sort::Error, text);
            }
            self.clients[index].suspects(self.cluster, process)?;
        }
        if let Some(place) = answered {
            self.answered(index, place)?;
        }
        self.send_of_client(index);
        Ok(())
    }

    pub(super) fn answered(&mut self, index: usize, place: usize) -> Result<(), String> {
        self.outcome.operations += 1;
        if self.log.is_some() {
            let done = &self.outcome.history[place];
            let text = format!("{} -> {}", done.text(), done.told());
            self.at(self.hosts.len() + index, Sort::Answered, text);
        }
        let thinks = self.thinks(index);
        self.wake_after(index, thinks);
        self.start_due_faults()
    }

    pub(super) fn send_of_client(&mut self, index: usize) {
        let endpoint = self.hosts.len() + index;
        for (_, bytes) in std::mem::take(&mut self.clients[index].sends) {
            self.send(endpoint, &bytes, self.time);
        }
    }

    /// Whether everybody is done.
    pub(super) fn end_if_done(&mut self) {
        if self.clients.is_empty()
            || !self.clients.iter().all(Client::is_done)
            || self.faults.calm_since.is_none()
        {
            return;
        }
        // Faults that are still ahead happen first, if something comes for their processes.
        let ahead = self.has_postponed_faults() || self.hosts.iter().any(|host| host.hit.is_some());
        let since = *self.ending.idle.get_or_insert(self.time);
        if ahead && !self.ending.asks_finals && self.time < since + MAX_IDLE {
            self.queue.push(self.time + LOOK_AGAIN, Event::Planned);
            self.aim_again();
            return;
        }
        let keys = self.cluster.keys_to_read();
        if keys > 0 && !self.ending.asks_finals {
            self.ending.asks_finals = true;
            self.clients[0].read_all(keys);
            let token = self.clients[0].token;
            self.queue
                .push(self.time, Event::Client { client: 0, token });
        } else if self.has_settled() {
            self.over = self.settings.until.is_none();
        }
    }

    /// Whether those that were down last had the time to learn what they missed, if that is looked at.
    fn has_settled(&mut self) -> bool {
        let is_looked_at = self
            .cluster
            .agree
            .iter()
            .any(|agree| agree.when == When::End);
        let answered = *self.ending.answered.get_or_insert(self.time);
        let since = answered.max(self.faults.calm_since.unwrap_or(self.time));
        let ends = since + self.cluster.config.checks.settle.0;
        if is_looked_at && self.time < ends {
            self.queue.push(ends, Event::Planned);
            return false;
        }
        true
    }

    /// Whether the run ended at a given time, before its clients were answered and all had settled.
    pub(super) fn is_cut(&self) -> bool {
        let ends = self.ending.answered.max(self.faults.calm_since);
        let ends = ends.map(|ends| ends + self.cluster.config.checks.settle.0);
        let has_settled = self.clients.iter().all(Client::is_done)
            && self.faults.calm_since.is_some()
            && self.ending.answered.is_some()
            && ends <= Some(self.time);
        self.settings.until.is_some() && !self.clients.is_empty() && !has_settled
    }
}
