//! The only way to the judge. It turns what happens into events, answers the judge's questions, and ends the run at a finding.

mod blame;
mod clients;
mod disks;
mod messages;
mod states;

use super::World;
use crate::check::history::Violation;
use crate::cluster::Cluster;
use crate::judge::{ClusterEvent, Event, Evidence, Finding, ProcessEvent, Question};
use crate::judge::{Nodes, ServiceEvent};
use crate::log::{Entry, Sort};
use crate::service::MAX_MEMBERS;

/// What is remembered between two looks at the run.
pub(super) struct Observer {
    /// The leader and its term.
    pub(super) leader: Option<(usize, Option<i64>)>,
    /// Messages sent, by their place among the cluster's messages.
    sent: Vec<u64>,
    next_poll: u64,
}

impl Observer {
    pub(super) fn new(cluster: &Cluster) -> Observer {
        Observer {
            leader: None,
            sent: vec![0; cluster.messages.len()],
            next_poll: 0,
        }
    }
}

impl World<'_> {
    pub(super) fn report(&mut self, event: Event) {
        self.report_with(event, "");
    }

    /// `details` are a node's own words. The judge never sees them, but they follow the text of a violation.
    pub(super) fn report_with(&mut self, event: Event, details: &str) {
        let frame = match event {
            Event::Process(sender, ProcessEvent::Says(frame)) => Some((sender, frame)),
            _ => None,
        };
        // Whatever follows the first violation may only be its consequence.
        if let Err(mut finding) = self.judge.observe(self.time, event)
            && self.outcome.violations.is_empty()
        {
            if let Finding::Violation { text, evidence, .. } = &mut finding {
                text.push_str(details);
                if let (Evidence::Message { sender, body }, Some(second)) = (evidence, frame) {
                    self.blame_messages(*sender, body, second);
                }
            }
            self.end_with(finding);
        }
        if let Some(question) = self.judge.take_question() {
            let answer = self.answer(question);
            self.report(answer);
        }
    }

    fn answer(&mut self, question: Question) -> Event<'static> {
        match question {
            Question::Durable(process, record) => Event::Process(
                process,
                ProcessEvent::Durable(self.is_durable(process, record)),
            ),
            Question::Sessions(servers) => {
                let (held, kept) = self.sessions(&servers);
                Event::Cluster(ClusterEvent::Sessions(held, kept))
            }
            Question::SetAside(call) => {
                Event::Service(ServiceEvent::SetAside(self.is_set_aside(call)))
            }
            Question::Holders { call, enough } => {
                Event::Service(ServiceEvent::Holders(self.holders(call, enough)))
            }
        }
    }

    fn end_with(&mut self, finding: Finding) {
        self.over = true;
        let (wrong, mut text, evidence) = match finding {
            Finding::Undecided(why) => {
                self.outcome.undecided.get_or_insert(why);
                return;
            }
            Finding::Violation {
                wrong,
                text,
                evidence,
            } => (wrong, text, evidence),
        };
        match evidence {
            Evidence::Answer => self.blame_answer(&text),
            Evidence::Members(idle) => text += &self.describe_problems(idle),
            Evidence::None | Evidence::Message { .. } => {}
        }
        let at = self.time;
        let violation = Violation { wrong, at, text };
        let line = violation.text.lines().next().unwrap_or_default();
        self.note(Entry::All {
            sort: Sort::Wrong,
            text: format!("{}: {line}", violation.wrong.title()),
        });
        self.outcome.violations.push(violation);
    }

    /// What these members of a service say about themselves.
    fn describe_problems(&self, members: Nodes) -> String {
        let mut text = String::new();
        for node in (0..MAX_MEMBERS).filter(|node| members & 1 << node != 0) {
            let name = &self.cluster.nodes[node];
            let problem = self
                .service
                .as_ref()
                .and_then(|served| served.members[node].problems.first());
            let problem = problem.map_or("it answers no write, or is not admitted", String::as_str);
            text += &format!("   | {name}: {problem}\n");
            let complaint = &self.nodes[node].complaint;
            if !complaint.is_empty() {
                text += &format!("   | {name} last logged: {complaint}\n");
            }
        }
        text
    }

    /// Makes the last checks, and completes the outcome.
    pub(super) fn finish(&mut self) {
        self.outcome.time = self.time;
        if self.outcome.violations.is_empty() {
            self.report_final_states();
        }
        self.record_sizes();
        self.record_messages();
        self.count_node_work();
        if self.service.is_some() && self.outcome.operations == 0 {
            let why = "the run ended before any call was answered; it needs a longer `--for`";
            self.outcome.undecided.get_or_insert_with(|| why.to_owned());
        }
        self.report_final_history();
        self.outcome.lost = self.judge.lost_operations();
        for (key, count) in self.judge.counts() {
            *self.outcome.faults.entry(key).or_default() += count;
        }
    }
}
