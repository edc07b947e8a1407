//! Decides whether a run is right. Events go in, and findings come out.
//!
//! The judge knows the cluster's description and the [events](Event) so far, and nothing else. It cannot reach a node, a disk or a line of
//! a log. If it needs to know what the disks hold, it asks a [`Question`], and the answer is the next event.
//!
//! A rule that finds a loss or a delay reports it, unless an [`Excuse`] covers it. `excuse.rs` lists them all. The *story* of a run, which
//! is its list of faults and commands, may permit only some.
//!
//! | folder | judges |
//! | --- | --- |
//! | `nodes/` | every run: durability, failures of nodes, and the checks that a cluster file asks for |
//! | `service/` | the run of a service: its answers, its recovery, and whether the operator's commands tell the truth |
//!
//! All times are virtual, in microseconds.

mod event;
mod excuse;
mod nodes;
pub(crate) mod service;
#[cfg(test)]
mod tests;

pub(crate) use event::*;
pub use excuse::Excuse;

use crate::check::history::Wrong;
use crate::cluster::Cluster;
use excuse::Excuses;
use nodes::NodeJudge;
use service::ServiceJudge;
use std::collections::BTreeMap;

/// Why a run must end.
#[derive(Debug)]
pub(crate) enum Finding {
    Violation {
        wrong: Wrong,
        text: String,
        evidence: Evidence,
    },
    Undecided(String),
}

/// What a report should show besides the text of a violation.
#[derive(Debug)]
pub(crate) enum Evidence {
    None,
    /// The answer with which the text ends.
    Answer,
    /// The earlier of two messages that should have been equal.
    Message {
        sender: usize,
        body: Vec<u8>,
    },
    /// The members that do not serve.
    Members(Nodes),
}

pub(crate) type Ruling = Result<(), Finding>;

fn violation(wrong: Wrong, text: String) -> Finding {
    let evidence = Evidence::None;
    Finding::Violation {
        wrong,
        text,
        evidence,
    }
}

fn seconds(time: u64) -> String {
    format!("{:.3} s", time as f64 / 1e6)
}

/// What all parts of the judge share.
struct Context<'c> {
    cluster: &'c Cluster,
    now: u64,
    excuses: Excuses,
    question: Option<Question>,
    counts: BTreeMap<&'static str, u64>,
    /// How many acknowledged operations the final reads lack or repeat.
    lost: u64,
}

impl<'c> Context<'c> {
    fn name(&self, node: usize) -> &'c str {
        &self.cluster.nodes[node]
    }

    fn count(&mut self, key: &'static str) {
        *self.counts.entry(key).or_default() += 1;
    }

    fn ask(&mut self, question: Question) {
        debug_assert!(self.question.is_none(), "a question is still open");
        self.question = Some(question);
    }
}

pub(crate) struct Judge<'c> {
    context: Context<'c>,
    nodes: NodeJudge,
    service: Option<Box<ServiceJudge<'c>>>,
}

impl<'c> Judge<'c> {
    /// `members` is the number of nodes that run at first. Without a list of `permitted` excuses, all are permitted.
    pub(crate) fn new(
        cluster: &'c Cluster,
        members: usize,
        permitted: Option<&[Excuse]>,
    ) -> Judge<'c> {
        let service = cluster.service.as_ref();
        Judge {
            context: Context {
                cluster,
                now: 0,
                excuses: Excuses::new(permitted),
                question: None,
                counts: BTreeMap::new(),
                lost: 0,
            },
            nodes: NodeJudge::new(cluster),
            service: service.map(|service| ServiceJudge::new(service, members).into()),
        }
    }

    /// Takes the next event. Afterwards, answer any [question](Judge::take_question).
    pub(crate) fn observe(&mut self, now: u64, event: Event) -> Ruling {
        let context = &mut self.context;
        context.now = now;
        context.excuses.grant(&event);
        let mut ruling = self.nodes.observe(context, &event);
        if let (Ok(()), Some(service)) = (&ruling, &mut self.service) {
            ruling = service.observe(context, event);
        }
        if let Some(excuse) = context.excuses.take_forbidden()
            && let Err(Finding::Violation { text, .. }) = &mut ruling
        {
            let name = excuse.name();
            text.insert_str(0, &format!("the story does not permit `{name}`: "));
        }
        ruling
    }

    pub(crate) fn take_question(&mut self) -> Option<Question> {
        self.context.question.take()
    }

    /// What the judge knows about the service. The operator may know as much.
    pub(crate) fn service(&self) -> Option<&ServiceJudge<'c>> {
        self.service.as_deref()
    }

    pub(crate) fn lost_operations(&self) -> u64 {
        self.context.lost
    }

    /// What it has counted for the report. Each excuse that the run has needed counts once.
    pub(crate) fn counts(&self) -> impl Iterator<Item = (&'static str, u64)> {
        let counts = self.context.counts.iter();
        let excuses = self.context.excuses.used();
        counts
            .map(|(key, count)| (*key, *count))
            .chain(excuses.map(|excuse| (excuse.key(), 1)))
    }
}
