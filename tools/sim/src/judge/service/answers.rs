//! Every answer builds on all earlier ones, is what the program alone would have given, and leaves only once a majority has saved it.
//!
//! A loss shows in a later answer, and a run ends only once all members answer writes. An answer that a gateway gives by itself, such as
//! `busy`, shows no state and promises no write.

use super::ledger::Promise;
use super::model::{Cause, Expected, Flaw, comparable_failure};
use super::{Fate, ServiceJudge, Standing};
use crate::check::history::Wrong;
use crate::judge::{Answered, Context, Excuse, Finding, Nodes, Origin, Question, Ruling};
use crate::judge::{seconds, violation};
use crate::service::Request;
use pasc_core::service::calls::{Answer, Outcome};

#[derive(Default)]
pub(super) struct Answers {
    pub(super) passed: u64,
    /// The ids of the calls without a key whose callers were told that they had not run.
    turned_away: Vec<u64>,
    /// The promise whose holders are being looked for, with the call and the number of disks that must have it.
    pending: Option<(Promise, u64, usize)>,
}

impl ServiceJudge<'_> {
    pub(super) fn judge_answer(
        &mut self,
        context: &mut Context,
        node: usize,
        answered: Answered,
    ) -> Ruling {
        let answer = answered.answer;
        let member = &mut self.roster.members[node];
        if member.fate == Fate::Replaced {
            member.answered = context.now;
            if answered.origin.is_none() || context.excuses.claim(Excuse::ReplacedCluster) {
                return Ok(());
            }
            let text = format!("{} answers for the old cluster", context.name(node));
            return Err(violation(Wrong::Kept, text));
        }
        // A full mailbox is the program's own refusal, so the member has done its job.
        if answer.outcome == Outcome::Full && !answer.body.is_empty() {
            member.answered = context.now;
            context.count("full_mailboxes");
        }
        if let Some(owner) = answered.mailbox {
            return self.judge_letters(context, node, owner, &answered);
        }
        let Some(&request) = self.calls.get(&answer.id) else {
            return Ok(());
        };
        let is_stray = member
            .stray
            .is_some_and(|stray| stray.may_answer(context.now));
        if is_stray && (answered.origin.is_none() || context.excuses.claim(Excuse::SecondCluster)) {
            return Ok(());
        }
        if let Outcome::Busy | Outcome::Full | Outcome::Outdated = answer.outcome {
            // A call with a key is sent again, and may run then.
            if !request.has_key {
                self.answers.turned_away.push(answer.id);
            }
            return Ok(());
        }
        let Some(origin) = &answered.origin else {
            return Ok(());
        };
        self.waive_for_other_history(origin.point, request.asked);
        self.check_restored(context, node, origin.point)?;
        self.ledger
            .check(
                &self.history,
                &mut context.excuses,
                origin.point,
                request.asked,
            )
            .map_err(|broken| self.explain_loss(context, node, origin.point, broken))?;
        self.compare_with_model(context, node, &answered, origin)?;
        self.check_turned_away()?;
        self.accept(context, node, request, origin.point);
        if answer.outcome == Outcome::Failed {
            context.count("errors");
        }
        if answer.outcome == Outcome::Refused
            && request.version == self.history.points[origin.point].version
        {
            let name = &self.service.versions[request.version].name;
            let remarks = &self.service.remarks;
            remarks.add(format!("{name} refuses calls of the trace"));
        }
        Ok(())
    }

    fn compare_with_model(
        &mut self,
        context: &mut Context,
        node: usize,
        answered: &Answered,
        origin: &Origin,
    ) -> Ruling {
        let given = comparable(&answered.answer);
        let expected = self.expect(context, answered.answer.id, origin)?;
        if given == expected {
            return Ok(());
        }
        // The model has more room than the members, so they can fail where it does not.
        if answered.is_near_limit {
            let why = "the state is near the limit `state_words`, which counts the service's own data too; raise it";
            return Err(Finding::Undecided(why.to_owned()));
        }
        let show = |(outcome, fingerprint, body): &Expected| {
            self.service.describe_answer(*outcome, *fingerprint, body)
        };
        let text = format!(
            "{} answers {} with {}, but the program alone gives {}",
            context.name(node),
            self.describe(answered.answer.id),
            show(&given),
            show(&expected)
        );
        Err(violation(Wrong::Linearizability, text))
    }

    /// What the model answers to a call.
    fn expect(
        &mut self,
        context: &mut Context,
        id: u64,
        origin: &Origin,
    ) -> Result<Expected, Finding> {
        let latest = origin.point.max(self.ledger.tip());
        self.advance_model(context, latest)?;
        let expected = match &origin.read {
            Some(read) if origin.point == latest => self.model.run(read, self.service),
            Some(read) => {
                let reader = &mut self.reader;
                let followed = reader.follow(&self.history, origin.point, self.service);
                followed.and_then(|()| reader.run(read, self.service))
            }
            None => self.model.results.get(&id).cloned().ok_or_else(|| {
                let call = self.describe(id);
                Flaw::Impossible(format!("{call} has an answer, but never ran"))
            }),
        };
        expected.map_err(|flaw| self.explain_flaw(flaw))
    }

    /// Takes the model to a point, and checks everything on the way.
    pub(super) fn advance_model(&mut self, context: &mut Context, point: usize) -> Ruling {
        let followed = self.model.follow(&self.history, point, self.service);
        self.check_time(context)?;
        followed.map_err(|flaw| self.explain_flaw(flaw))
    }

    /// An answer such as `busy` promises that the call has not run, and never will.
    fn check_turned_away(&self) -> Ruling {
        let has_run = |id: &&u64| {
            let result = self.model.results.get(id);
            matches!(result, Some((Outcome::Replied | Outcome::Silent, ..)))
        };
        let Some(id) = self.answers.turned_away.iter().find(has_run) else {
            return Ok(());
        };
        let text = format!("{} was turned away, but has run", self.describe(*id));
        Err(violation(Wrong::Kept, text))
    }

    /// Notes an answer that has passed the checks. If it shows a new point, asks which disks hold that.
    fn accept(&mut self, context: &mut Context, node: usize, request: Request, point: usize) {
        self.answers.passed += 1;
        let member = &mut self.roster.members[node];
        member.answered = context.now;
        member.served = member.served.max(request.has_key.then_some(request.asked));
        member.is_blank = false;
        member.stray = None;
        member.awaits_data = false;
        if point <= self.ledger.tip() {
            return;
        }
        let promise = Promise {
            point,
            at: context.now,
            by: node,
            restarted: self
                .roster
                .nodes(|member| member.is_destroyed && !member.has_hidden_damage),
            // This stays if the search finds the call nowhere. The write may then be lost only with the disks of all members.
            holders: self
                .roster
                .nodes(|member| member.standing == Standing::Member),
        };
        // A call with a key is certain to be found: the key repeats the id, so the end of a sector cannot split both.
        let own = self
            .history
            .calls(point)
            .find(|id| *id == request.id && request.has_key);
        let mut earlier = self.history.ancestry(point);
        match own.or_else(|| earlier.find_map(|point| self.history.calls(point).next())) {
            Some(call) => {
                let enough = own.map_or(0, |_| self.roster.quorum(request.asked));
                self.answers.pending = Some((promise, call, enough));
                context.ask(Question::Holders { call, enough });
            }
            None => self.ledger.add(promise),
        }
    }

    pub(super) fn take_holders(&mut self, context: &Context, holders: Nodes) -> Ruling {
        let Some((mut promise, call, needed)) = self.answers.pending.take() else {
            return Ok(());
        };
        // A disk may have been destroyed since it saved the call.
        let saved = holders | self.roster.nodes(|member| member.is_destroyed);
        if (saved.count_ones() as usize) < needed {
            let text = format!(
                "{} answers before a majority of the disks has {}",
                context.name(promise.by),
                self.describe(call)
            );
            return Err(violation(Wrong::Kept, text));
        }
        if holders != 0 {
            promise.holders = holders;
        }
        self.ledger.add(promise);
        self.count_losses();
        Ok(())
    }

    fn explain_loss(
        &self,
        context: &Context,
        node: usize,
        point: usize,
        broken: Promise,
    ) -> Finding {
        let name = context.name(node);
        let other = context.name(broken.by);
        let at = seconds(broken.at);
        if self.history.ancestry(point).last() == self.history.ancestry(broken.point).last() {
            let text =
                format!("{name} answers without the write that {other} acknowledged at {at}");
            return violation(Wrong::Kept, text);
        }
        let has_right_list = self.roster.members[node].list == self.roster.listed;
        let list = if has_right_list {
            "the right"
        } else {
            "a wrong"
        };
        let text = format!(
            "{name} serves a second history with {list} list of members; {other} has served the first since {at}"
        );
        violation(Wrong::Agreement, text)
    }

    pub(super) fn explain_flaw(&self, flaw: Flaw) -> Finding {
        match flaw {
            Flaw::Invariant { name, cause, state } => {
                let cause = match cause {
                    Cause::Call(id) => self.describe(id),
                    Cause::Version(version) => format!("{version} has taken over"),
                    Cause::Other => "`on start`, a timer or a message to itself".to_owned(),
                };
                let text = format!("the invariant \"{name}\" does not hold after {cause}\n{state}");
                violation(Wrong::Invariant, text)
            }
            Flaw::RanTwice(id) => {
                violation(Wrong::Kept, format!("{} has run twice", self.describe(id)))
            }
            Flaw::Impossible(why) => violation(
                Wrong::Linearizability,
                format!("the program alone cannot do what the service has done: {why}"),
            ),
        }
    }
}

fn comparable(answer: &Answer) -> Expected {
    match answer.outcome {
        Outcome::Replied => (answer.outcome, answer.fingerprint, answer.body.to_vec()),
        Outcome::Failed => (answer.outcome, 0, comparable_failure(answer.body)),
        outcome => (outcome, 0, Vec::new()),
    }
}
