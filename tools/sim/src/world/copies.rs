//! Carries a copy of a state from one node's job to another's.
//!
//! A copy takes long enough for other faults to meet it. While faults last, some copies also arrive damaged, and some
//! make the node of their source or their receiver crash.

use super::World;
use crate::config::Draw;
use crate::judge::{Event, ProcessEvent};
use crate::log::Sort;
use crate::schedule::{Aim, Happening};
use pasc_core::copy::wire::Ask;
use pasc_core::copy::{Connect, Inquiry, respond};
use pasc_core::system::{Pending, System, Task};
use pasc_inject::framework::watch;
use std::io::Cursor;
use std::sync::mpsc::{Receiver, Sender, TryRecvError, channel};
use std::time::Duration;

/// How long the state is on its way, in microseconds: at least and at most.
const TAKES: [u64; 2] = [1_000, 200_000];

/// The receiver looks for the answer this often, for ten seconds.
const POLL: Duration = Duration::from_millis(10);
const POLLS: u32 = 1_000;

/// The probability of each fault that is aimed at a copy.
const FAULT_RATE: f64 = 0.1;

/// Dropping it breaks the connection.
struct Connection {
    source: usize,
    receiver: usize,
    answer: Sender<Vec<u8>>,
}

enum Mail {
    Request(Box<Ask>),
    Response(Vec<u8>),
}

/// What jobs have sent.
pub(super) struct Mailbox(Sender<(Connection, Mail)>, Receiver<(Connection, Mail)>);

impl Mailbox {
    pub(super) fn new() -> Mailbox {
        let (sender, receiver) = channel();
        Mailbox(sender, receiver)
    }
}

impl World<'_> {
    pub(super) fn connector(&self, receiver: usize, source: usize) -> Option<Connect> {
        let (os, mail) = (
            self.nodes[receiver]
                .os
                .clone()
                .filter(|_| self.can_talk(source, receiver))?,
            self.mail.0.clone(),
        );
        Some(Box::new(move |ask| {
            let (answer, answers) = channel();
            mail.send((
                Connection {
                    source,
                    receiver,
                    answer,
                },
                Mail::Request(ask.into()),
            ))?;
            for _ in (0..POLLS).take_while(|_| os.is_alive()) {
                match answers.try_recv() {
                    Ok(bytes) => return Ok(Box::new(Cursor::new(bytes))),
                    Err(TryRecvError::Empty) => os.sleep(POLL),
                    Err(TryRecvError::Disconnected) => break,
                }
            }
            Err("its node does not answer".into())
        }))
    }

    pub(super) fn carry_mail(&mut self) {
        while let Ok((connection, mail)) = self.mail.1.try_recv() {
            match mail {
                _ if !self.can_talk(connection.source, connection.receiver) => {}
                Mail::Request(ask) => self.ask_source(connection, *ask),
                Mail::Response(bytes) => self.answer_receiver(&connection, bytes),
            }
        }
    }

    fn ask_source(&mut self, connection: Connection, ask: Ask) {
        let (node, address, mail) = (connection.source, ask.source.clone(), self.mail.0.clone());
        let takes = Duration::from_micros(self.chance.between(TAKES[0], TAKES[1]));
        let state = &mut self.nodes[node];
        let (Some(os), Some(running)) = (state.os.clone(), &mut state.running) else {
            return;
        };
        // After any failure, the receiver sees the connection end early.
        let decide = Box::new(move |decision| {
            _ = Pending::spawn(&os.system(), Task::Copy, move || {
                let mut bytes = Vec::new();
                os.sleep(takes);
                _ = respond(decision, &address, &mut bytes);
                watch::note_effect(0, &bytes);
                _ = mail.send((connection, Mail::Response(bytes)));
            });
        });
        running.ports.inquiries.push(Inquiry {
            ask,
            trust: Ok(()),
            decide,
        });
        self.nudge(node);
    }

    fn answer_receiver(&mut self, connection: &Connection, mut bytes: Vec<u8>) {
        let place = self.chance.below(bytes.len() as u64) as usize;
        if self.crash_by_chance(connection.source) {
            bytes.truncate(place);
        } else if self.aims_fault()
            && let Some(byte) = bytes.get_mut(place)
        {
            *byte ^= 1 << self.chance.below(8);
        }
        if connection.answer.send(bytes).is_ok() {
            self.crash_by_chance(connection.receiver);
        }
    }

    /// A process continues with the state of another one, or with its own after a switch.
    pub(super) fn note_copy(&mut self, member: usize, source: Option<&str>) {
        self.hosts[member].reload();
        self.report(Event::Process(member, ProcessEvent::Replaced));
        if let Some(source) = source {
            let origin = self
                .cluster
                .directory
                .get(source)
                .and_then(|it| self.hosts.get(*it));
            self.hosts[member].wary |= origin.is_some_and(|it| it.is_touched());
            self.count("copies");
            self.at(
                member,
                Sort::Host,
                format!("has copied the state of {source}"),
            );
        }
        // No trace could lead to this state, so a recording ends here.
        self.settings
            .records
            .take_if(|recorded| *recorded == member);
        if let Some(service) = &mut self.service {
            service.members[self.cluster.node_of(member)].point = None;
        }
    }

    fn aims_fault(&mut self) -> bool {
        (self.has_fault_ahead(|_| true) || !self.is_story_over()) && self.chance.chance(FAULT_RATE)
    }

    /// Returns whether the node has crashed.
    fn crash_by_chance(&mut self, node: usize) -> bool {
        let down = self.cluster.config.faults.down.draw(&mut self.chance);
        self.has_fault_ahead(|fault| matches!(fault, Happening::Crash { .. }))
            && self.cluster.at_risk.contains(&node)
            && self.aims_fault()
            && self.crash(Aim::Node(node), down)
    }
}
