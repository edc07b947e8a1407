//! Tells the judge which states the replicas go through, where they make their answers, and when a member begins to vote.

use super::World;
use super::atlas::Arrival;
use crate::judge::service::history::{Change, Switch};
use crate::judge::{Answered, Deploy, Event, MemberEvent, Origin, ServiceEvent};
use crate::log::Sort;
use crate::service::sample::{number, refusal};
use pasc_core::header;
use pasc_core::instance::Instance;
use pasc_core::service::calls::{Answer, Outcome};
use pasc_host::control::{Control, HOST};
use pasc_host::machine::Machine;
use pasc_host::timers::Timers;
use pasc_inject::framework::watch;
use pasc_vm::process::{Batch, Outputs};

const PAGE_WORDS: u64 = 64;

impl World<'_> {
    /// Finds the place of a member in the history, if it has loaded a state.
    pub(in crate::world) fn locate_replica(&mut self, node: usize, hosted: &mut Instance) {
        let Some(served) = &mut self.service else {
            return;
        };
        if served.members[node].point.is_some() {
            return;
        }
        hosted.take_steps();
        let machine = hosted.machine();
        let located = served.atlas.locate(machine, self.time);
        // The state may only be unreadable, because its lanes differ. The machine then stops, and takes no further input.
        if located.is_none() && watch::victim() == Some(node) && machine.scrub(0..1).is_err() {
            return;
        }
        let point = located.map(|(point, _)| point);
        served.members[node].point = point;
        self.report_new_points();
        self.report(Event::Member(node, MemberEvent::Loaded(point)));
        match located {
            Some((_, Arrival::Switched)) => self.count("switches"),
            Some((point, Arrival::Aborted(time))) => {
                self.note_aborted_switch(node, point, time, machine)
            }
            _ => {}
        }
    }

    fn note_aborted_switch(&mut self, node: usize, point: usize, time: u64, machine: &mut Machine) {
        self.count("refused_switches");
        let served = self.served();
        let service = served.service;
        let Some((version, offered)) = &served.members[node].upgrade else {
            return;
        };
        let versions = [*version, served.atlas.version_at(point)];
        let deploy = Deploy {
            point,
            version: *version,
            switch: Switch::to(offered, time),
        };
        self.report(Event::Member(node, MemberEvent::Aborted(deploy.into())));
        if let Some(why) = refusal(machine).filter(|_| !self.over) {
            let [new, old] = versions.map(|version| &service.versions[version].name);
            // An injected fault can abort a deploy too, so do not assume that the program is to blame.
            service.remarks.add(format!(
                "a deploy of {new} was aborted, and {old} stayed active: {why}"
            ));
        }
    }

    pub(super) fn report_new_points(&mut self) {
        for point in std::mem::take(&mut self.served_mut().atlas.new_points) {
            if let Change::Steps(steps) = &point.change {
                let firings = steps.iter().filter(|step| Timers::is_order(&step.input));
                firings.for_each(|_| self.count("timers"));
            }
            self.report(Event::Service(ServiceEvent::Reached(point)));
        }
    }

    /// Adds what a member has just executed to the history, and notes where its answers come from.
    pub(in crate::world) fn follow_replica(
        &mut self,
        node: usize,
        hosted: &mut Instance,
        results: &Batch,
    ) {
        let Some(served) = &mut self.service else {
            return;
        };
        let mut steps = hosted.take_steps();
        let machine = hosted.machine();
        served.most_words = served.most_words.max(machine.pages() as u64 * PAGE_WORDS);
        let member = &mut served.members[node];
        let Some(mut point) = member.point else {
            return;
        };
        let mut forks = false;
        if !results.records.is_empty() {
            let committed = std::mem::take(&mut steps);
            // Without a digest, the machine has trapped, and takes no further input.
            let next = served.atlas.extend(point, committed, machine, self.time);
            point = next.unwrap_or(point);
            member.point = Some(point);
            forks = watch::watcher().is_some() && served.atlas.forks(machine);
        }
        for Answer { id, .. } in Outputs::new(&results.frames).filter_map(Answer::parse) {
            let read = steps.iter().position(|step| step.call == Some(id));
            let read = read.map(|index| steps.swap_remove(index));
            member.answers.insert(id, Origin { point, read });
        }
        self.report_new_points();
        self.report(Event::Member(node, MemberEvent::Executed(point)));
        if forks {
            self.report(Event::Member(node, MemberEvent::Forked));
        }
    }

    /// A frame has left a member for its caller or the operator.
    pub(in crate::world) fn take_answer(&mut self, node: usize, frame: &[u8]) {
        let (Some(answer), Some((replica, gateway))) =
            (Answer::parse(frame), self.replica_on(node))
        else {
            return;
        };
        let Some(served) = &mut self.service else {
            return;
        };
        let member = &mut served.members[node];
        member.waits_for.take_if(|(id, _)| *id == answer.id);
        let mailbox = served.workers.owner(answer.id).cloned();
        // The gateway can turn a repeated call away while the replica's answer to the first one is still on its way.
        let has_run = !matches!(
            answer.outcome,
            Outcome::Busy | Outcome::Full | Outcome::Outdated
        );
        let origin = has_run.then(|| member.answers.remove(&answer.id)).flatten();
        let is_near_limit = 2 * served.most_words > self.hosts[replica].options.limits.state_words;
        match &mailbox {
            _ if origin.is_none() => {}
            Some(owner) => self.note_letters(node, owner, &answer),
            None if self.log.is_some() => self.log_answer(gateway, &answer),
            None => {}
        }
        let answered = Answered {
            answer,
            mailbox: mailbox.as_deref(),
            origin,
            is_near_limit,
        };
        self.report(Event::Member(node, MemberEvent::Answered(answered)));
        self.outcome.operations = self.service_judge().operations();
    }

    fn log_answer(&mut self, gateway: usize, answer: &Answer) {
        let served = self.served();
        let service = served.service;
        if let Some(request) = served.request(answer.id) {
            let given = service.describe_answer(answer.outcome, answer.fingerprint, answer.body);
            let text = format!("{} -> {given}", request.describe(service));
            self.at(gateway, Sort::Answered, text);
        }
    }

    /// A process of a member has committed. Notices if it is a Paxos server that votes.
    pub(in crate::world) fn watch_votes(
        &mut self,
        process: usize,
        machine: &mut Machine,
        results: &Batch,
    ) {
        let node = self.cluster.node_of(process);
        let is_awaited = self
            .judge
            .service()
            .is_some_and(|judge| judge.awaits_vote(node));
        // Reading a state with a flipped bit would make its machine trap.
        if !is_awaited || self.hosts[process].is_touched() || watch::victim() == Some(node) {
            return;
        }
        let program = &self.cluster.kind_of(process).program;
        let votes = ["Promise", "Accepted"].map(|name| {
            let record = program.message_record(program.find_message(name)?)?;
            Some(program.types.fingerprint(record))
        });
        let mut sent = Outputs::new(&results.frames).filter_map(header::fingerprint);
        if sent.any(|fingerprint| votes.contains(&Some(fingerprint)))
            && let Some(known) = number(machine, "decided")
        {
            self.report(Event::Member(node, MemberEvent::Votes(known)));
        }
    }

    /// Notices the input by which a node tells a process that it has never voted.
    pub(in crate::world) fn watch_founding(
        &mut self,
        process: usize,
        hosted: &mut Instance,
        input: &[u8],
    ) {
        if self.service.is_none() || header::sender(input) != Some(HOST.as_bytes()) {
            return;
        }
        let control = Control::of(hosted.machine().program());
        let founding = control.founding(self.cluster.address(process));
        if founding.as_deref() == Some(input) {
            let node = self.cluster.node_of(process);
            self.report(Event::Member(node, MemberEvent::Founds(process)));
        }
    }
}
