//! Safety: every answer builds on all earlier ones, and is what the program alone would have given.

use super::{Fate, Served, Standing, World};
use crate::check::history::Wrong;
use crate::cluster::label;
use crate::log::Sort;
use crate::service::MAX_MEMBERS;
use crate::service::history::{ROOT, refusal};
use crate::service::ledger::{Conflict, Nodes};
use crate::service::model::{Expected, Flaw, comparable_failure};
use crate::world::start::DIRECTORY;
use pasc_core::header::{self, build_frame};
use pasc_core::instance::Instance;
use pasc_host::control::{Control, HOST};
use pasc_inject::framework::watch;
use pasc_service::Step;
use pasc_service::calls::{Answer, Outcome};
use pasc_vm::frame::Frame;
use pasc_vm::process::{Batch, Outputs};

/// A call that is being answered lies at most this far before the end of a log, as a rule.
const RECENT_BYTES: usize = 64 << 10;

const PAGE_WORDS: u64 = 64;

type Verdict = Result<(), (Wrong, String)>;

impl World<'_> {
    /// Finds the place of a member in the history, if it has loaded a state.
    pub(in crate::world) fn locate_replica(&mut self, node: usize, hosted: &mut Instance) {
        let Some(served) = self
            .service
            .as_mut()
            .filter(|it| it.members[node].point.is_none())
        else {
            return;
        };
        hosted.take_steps();
        let (points, refusals) = (served.history.points.len(), served.history.refused_switches);
        let Some(point) = served
            .history
            .locate(hosted.machine(), served.service, self.time)
        else {
            // The state may only be unreadable, because its lanes differ. The machine then stops, and takes no further input.
            let machine = hosted.machine();
            if watch::victim() == Some(node) && machine.scrub(0..1).is_err() {
                return;
            }
            let text = format!(
                "{} has loaded a state that no member ever had",
                self.cluster.nodes[node]
            );
            return self.violate(Wrong::Agreement, text);
        };
        served.members[node].point = Some(point);
        served.ledger.add_holder(&served.history, point, node);
        if served.history.refused_switches > refusals {
            let (service, version) = (served.service, served.members[node].version);
            if (1..=service.upgrades).contains(&version)
                && let Some(why) = refusal(hosted.machine())
            {
                let [new, old] = [version, served.history.points[point].version]
                    .map(|it| &service.versions[it].name);
                // An injected fault can abort a deploy too, so do not assume that the program is to blame.
                service.remarks.add(format!(
                    "a deploy of {new} was aborted, and {old} stayed active: {why}"
                ));
            }
            self.count("refused_switches");
        } else if point == points && served.history.ancestry(point).nth(1).is_some() {
            self.count("switches");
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
        served.most_words = served
            .most_words
            .max(hosted.machine().pages() as u64 * PAGE_WORDS);
        let (member, mut steps) = (&mut served.members[node], hosted.take_steps());
        if let Some(parent) = member.point.filter(|_| !results.records.is_empty()) {
            // Without a digest, the machine has trapped, and takes no further input.
            member.point = served
                .history
                .extend(
                    parent,
                    std::mem::take(&mut steps),
                    hosted.machine(),
                    self.time,
                )
                .or(member.point);
            if watch::watcher().is_some() && served.history.forks(hosted.machine()) {
                let name = &self.cluster.nodes[node];
                let text =
                    format!("{name} has another state than a member had after the same slot");
                return self.violate(Wrong::Agreement, text);
            }
        }
        member.has_had_data |= member.point.is_some_and(|it| it != ROOT);
        for Answer { id, .. } in Outputs::new(&results.frames).filter_map(Answer::parse) {
            let read = steps
                .iter()
                .position(|it| it.call == Some(id))
                .map(|it| steps.swap_remove(it));
            member
                .answers
                .extend(member.point.map(|point| (id, (point, read))));
        }
    }

    /// A frame has left a member for its caller or the operator.
    pub(in crate::world) fn take_answer(&mut self, node: usize, frame: &[u8]) {
        let verdict = self.with_service(|world, served| {
            Some(world.judge_answer(served, node, Answer::parse(frame)?))
        });
        if let Some(Some(Err((wrong, text)))) = verdict
            && !self.over
        {
            self.violate(wrong, text);
        }
    }

    fn judge_answer(&mut self, served: &mut Served, node: usize, answer: Answer) -> Verdict {
        let member = &mut served.members[node];
        member.waits_for.take_if(|(id, _)| *id == answer.id);
        if member.fate == Fate::Left {
            member.answered = self.time;
            return Ok(());
        }
        // A full mailbox is the program's own refusal, so the member has done its job.
        if answer.outcome == Outcome::Full && !answer.body.is_empty() {
            member.answered = self.time;
            self.count("full_mailboxes");
        }
        if let Some(owner) = served.workers.owner(answer.id).cloned() {
            return self.judge_letters(served, node, owner, &answer);
        }
        if member.stray > Some(self.time) {
            return Ok(());
        }
        if let Outcome::Busy | Outcome::Full | Outcome::Outdated = answer.outcome {
            // A call with a key is sent again, and may run then.
            if served.request(answer.id).is_some_and(|it| !it.has_key) {
                served.turned_away.push(answer.id);
            }
            return Ok(());
        }
        let member = &mut served.members[node];
        let (Some((point, read)), Some(request)) =
            (member.answers.remove(&answer.id), served.request(answer.id))
        else {
            return Ok(());
        };
        let (asked, has_key) = (request.asked, request.has_key);
        if answer.outcome == Outcome::Refused
            && request.version == served.history.points[point].version
        {
            let name = &served.service.versions[request.version].name;
            served
                .service
                .remarks
                .add(format!("{name} refuses calls of the trace"));
        }
        let given = match answer.outcome {
            Outcome::Replied => (answer.outcome, answer.fingerprint, answer.body.to_vec()),
            Outcome::Failed => (answer.outcome, 0, comparable_failure(answer.body)),
            outcome => (outcome, 0, Vec::new()),
        };
        if self.log.is_some()
            && let Some((_, gateway)) = self.replica_on(node)
        {
            self.at(
                gateway,
                Sort::Answered,
                format!("{} -> {}", served.describe(answer.id), served.show(&given)),
            );
        }
        served.follow_majority(point, asked);
        if served.is_excused(node, point, self.time) {
            return Ok(());
        }
        served.forgive_old_copy(point, asked);
        served.check_restored(node, &self.cluster.nodes[node], point)?;
        served
            .ledger
            .check(&served.history, point, asked)
            .map_err(|it| self.explain_conflict(served, node, &it))?;
        let expected = served
            .expect(point, answer.id, read)
            .map_err(|flaw| served.explain_flaw(flaw))?;
        if given != expected && self.is_near_limit(served, node) {
            let why = "the state is near the limit `state_words`, which counts the service's own data too; raise it";
            (self.outcome.undecided, self.over) = (Some(why.to_owned()), true);
        } else if given != expected {
            let (name, call) = (&self.cluster.nodes[node], served.describe(answer.id));
            let (given, expected) = (served.show(&given), served.show(&expected));
            return Err((
                Wrong::Linearizability,
                format!(
                    "{name} answers {call} with {given}, but the program alone gives {expected}"
                ),
            ));
        }
        served.check_turned_away()?;
        if point > served.ledger.tip() {
            self.check_saved(served, node, point, answer.id)?;
            served
                .ledger
                .promise(point, self.time, node, self.holders(served, point));
            served.count_losses();
        }
        self.outcome.operations += 1;
        if answer.outcome == Outcome::Failed {
            self.count("errors");
        }
        let member = &mut served.members[node];
        member.answered = self.time;
        member.served = member.served.max(has_key.then_some(asked));
        (member.is_blank, member.stray, member.awaits_data) = (false, None, false);
        Ok(())
    }

    /// `Founding` tells a process that it has never voted. With a majority's data intact, that is false for a member that has lost its disk.
    pub(in crate::world) fn check_founding(
        &mut self,
        process: usize,
        hosted: &mut Instance,
        input: &[u8],
    ) {
        let Some(served) = &self.service else { return };
        let (member, address) = (
            &served.members[self.cluster.node_of(process)],
            self.cluster.address(process),
        );
        let has_forgotten = member.is_blank
            && member.answered > 0
            && member.stray.is_none()
            && !served.needs_restore
            && served.ledger.tip() != ROOT;
        if has_forgotten
            && header::sender(input) == Some(HOST.as_bytes())
            && Control::of(hosted.machine().program())
                .founding(address)
                .is_some_and(|it| it == input)
        {
            self.violate(
                Wrong::Agreement,
                format!("{address} has lost its votes, but may found the cluster again"),
            );
        }
    }

    /// The model has more room than the members, so they can fail where it does not.
    fn is_near_limit(&self, served: &Served, node: usize) -> bool {
        self.replica_on(node).is_some_and(|(it, _)| {
            2 * served.most_words > self.hosts[it].options.limits.state_words
        })
    }

    /// A majority of the disks holds a call by the time that it is answered. One with a key is certain to be found, because it has its id twice.
    fn check_saved(&self, served: &Served, node: usize, point: usize, id: u64) -> Verdict {
        let is_new = served
            .history
            .steps(point)
            .iter()
            .any(|step| step.call == Some(id));
        let is_due = is_new
            && served.request(id).is_some_and(|it| it.has_key)
            && served.nodes(|it| it.is_destroyed) == 0;
        let is_within = |reach| {
            let holders = self.nodes.iter().filter(|it| {
                it.computer()
                    .disk
                    .holds(DIRECTORY.as_ref(), &id.to_le_bytes(), reach)
            });
            holders.count() >= served.least_quorum
        };
        if !is_due || is_within(RECENT_BYTES) || is_within(usize::MAX) {
            return Ok(());
        }
        Err((
            Wrong::Kept,
            format!(
                "{} answers before a majority of the disks has {}",
                self.cluster.nodes[node],
                served.describe(id)
            ),
        ))
    }

    /// The disks that hold the latest call of a point. If none does, no single disk excuses its loss.
    fn holders(&self, served: &Served, point: usize) -> Nodes {
        let history = &served.history;
        let call = history
            .ancestry(point)
            .find_map(|it| history.steps(it).iter().find_map(|step| step.call));
        let holds = |node: &usize| {
            call.is_some_and(|id| {
                self.nodes[*node].computer().disk.holds(
                    DIRECTORY.as_ref(),
                    &id.to_le_bytes(),
                    RECENT_BYTES,
                )
            })
        };
        match (0..MAX_MEMBERS).filter(holds).map(|node| 1 << node).sum() {
            0 => served.nodes(|it| it.standing == Standing::Member),
            holders => holders,
        }
    }

    fn explain_conflict(
        &self,
        served: &Served,
        node: usize,
        conflict: &Conflict,
    ) -> (Wrong, String) {
        let (name, other, at) = (
            &self.cluster.nodes[node],
            &self.cluster.nodes[conflict.by],
            conflict.at as f64 / 1e6,
        );
        if !conflict.is_foreign {
            return (
                Wrong::Kept,
                format!("{name} answers without the write that {other} acknowledged at {at:.3} s"),
            );
        }
        let list = if served.list_of(node) == served.listed {
            "the right"
        } else {
            "a wrong"
        };
        (
            Wrong::Agreement,
            format!(
                "{name} serves a second history with {list} list of members; {other} has served the first since {at:.3} s"
            ),
        )
    }
}

impl Served<'_> {
    /// What the model answers to a call at a point.
    fn expect(&mut self, point: usize, id: u64, read: Option<Step>) -> Result<Expected, Flaw> {
        let target = point.max(self.ledger.tip());
        self.model.follow(&self.history, target, self.service)?;
        match read {
            Some(read) => {
                let model = if point == target {
                    &mut self.model
                } else {
                    &mut self.reader
                };
                model.follow(&self.history, point, self.service)?;
                model.run(&read, self.service)
            }
            None => self.model.results.get(&id).cloned().ok_or_else(|| {
                Flaw::Impossible(format!(
                    "{} has an answer, but never ran",
                    self.describe(id)
                ))
            }),
        }
    }

    /// An answer such as `busy` promises that the call has not run, and never will.
    fn check_turned_away(&self) -> Verdict {
        let has_run = |id: &&u64| {
            let outcome = self.model.results.get(id).map(|it| it.0);
            matches!(outcome, Some(Outcome::Replied | Outcome::Silent))
        };
        match self.turned_away.iter().find(has_run) {
            Some(id) => Err((
                Wrong::Kept,
                format!("{} was turned away, but has run", self.describe(*id)),
            )),
            None => Ok(()),
        }
    }

    fn show(&self, (outcome, fingerprint, body): &Expected) -> String {
        let frame = build_frame(*fingerprint, "service", "caller", body);
        let reply = self
            .service
            .versions
            .iter()
            .find_map(|it| label::of_program(&it.ordinary, &Frame::parse(&frame).ok()?));
        reply.unwrap_or_else(|| match outcome {
            Outcome::Failed => format!("the error {:?}", String::from_utf8_lossy(body)),
            _ => format!("{outcome:?}").to_lowercase(),
        })
    }

    pub(super) fn timer_name(&self, order: &[u8]) -> String {
        self.model
            .machine
            .as_ref()
            .map_or_else(String::new, |it| label::timer(it.program(), order))
    }

    pub(super) fn explain_flaw(&mut self, flaw: Flaw) -> (Wrong, String) {
        match flaw {
            Flaw::Invariant(name, call) => {
                let cause = call.map_or(
                    "a start, an upgrade, a timer or a message to itself".to_owned(),
                    |id| self.describe(id),
                );
                let lines = self.model.machine.as_mut().and_then(|it| {
                    let state = it.state().ok()?;
                    Some(crate::check::state_lines(it.program(), &state))
                });
                (
                    Wrong::Invariant,
                    format!(
                        "the invariant \"{name}\" does not hold after {cause}\n{}",
                        lines.unwrap_or_default()
                    ),
                )
            }
            Flaw::EarlyTimer(order, by) => (
                Wrong::Linearizability,
                format!(
                    "the timer {} fires {} s early",
                    self.timer_name(&order),
                    by / 1_000_000
                ),
            ),
            Flaw::RanTwice(id) => (Wrong::Kept, format!("{} has run twice", self.describe(id))),
            Flaw::Impossible(why) => (
                Wrong::Linearizability,
                format!("the program alone cannot do what the service has done: {why}"),
            ),
        }
    }
}
