//! What can be said about an upgrade without running it.

mod used;

use pasc_console::exit::Code;
use pasc_console::report::{count, say};
use pasc_vm::Program;
use pasc_vm::instructions::Instruction;
use pasc_vm::program::migrations::Step;
use pasc_vm::program::{HandlerKind, Region, TimerId};
use pasc_vm::upgrade::{Fate, Loss, Plan, Schema, is_own_variable, listed};
use pasc_vm::versions::unreadable;
use std::collections::BTreeSet;
use used::{Declarations, Kind};

#[derive(Default)]
pub struct Findings {
    /// What becomes of each variable, and which code runs.
    pub text: String,
    pub warnings: Vec<String>,
    pub errors: Vec<String>,
    /// Whether a migration or `on upgrade` runs.
    pub migrates: bool,
    /// The parameters that these use.
    pub parameters: BTreeSet<String>,
}

impl Findings {
    /// With `has_data`, a rehearsal follows.
    pub fn new(state: &Schema, old: Option<&Program>, new: &Program, has_data: bool) -> Findings {
        let (mut findings, plan) = match Plan::new(state, new) {
            Ok(plan) => (Findings::default(), plan),
            Err(errors) => {
                return Findings {
                    errors,
                    ..Findings::default()
                };
            }
        };
        if plan.goes_back() {
            findings.text += "this goes back to an earlier version\n";
        }
        for (name, fate) in plan
            .variables
            .iter()
            .filter(|it| !is_own_variable(state.variables(), &it.0))
        {
            findings.text += &format!("{name}: {}\n", describe(name, *fate, &plan, new));
        }
        let sources = (old.map(Declarations::of), Declarations::of(new));
        for step in new.upgrade_steps() {
            findings.add_step(&step, &plan, state, new, &sources);
        }
        // A variable that goes away has its line above.
        for loss in plan
            .losses()
            .iter()
            .filter(|loss| !matches!(loss, Loss::Variable(_)))
        {
            findings.warnings.push(format!("this discards {loss}"));
        }
        for name in plan.uncertain(state).into_iter().filter(|_| !has_data) {
            findings.warnings.push(format!("the new version cannot hold every value of `{name}`, and the upgrade fails if such a value is stored; rehearse it on a backup"));
        }
        for name in idle_timers(&plan, new) {
            findings.warnings.push(format!("nothing starts the new timer `{name}`, because `on start` does not run again; set it in a migration too"));
        }
        if let (Some((_, name)), true, false) = (
            state.migrations().pop_last(),
            Schema::of(new).migrations().is_empty(),
            plan.goes_back(),
        ) && old.is_none_or(|it| it.identity() != new.identity())
        {
            findings.warnings.push(format!("the data has had `{name}`, which this version does not mention. If its code expects that change, add that line without a body, so that pasc can tell it from an earlier version"));
        }
        findings
    }

    fn add_step(
        &mut self,
        step: &Step,
        plan: &Plan,
        state: &Schema,
        new: &Program,
        (old_source, source): &(Option<Declarations>, Declarations),
    ) {
        let (name, writes, runs) = (
            &step.name,
            step.writes(new),
            plan.steps().any(|it| it.name == step.name),
        );
        self.text += &match (runs, step.number) {
            (true, _) => format!("{name}: runs, and writes {}\n", listed(&writes)),
            (false, 0) => format!("{name}: does not run\n"),
            (false, _) => format!("{name}: already done, so it does not run\n"),
        };
        if runs {
            let used = source.used_by(step).into_keys();
            self.parameters.extend(
                used.filter(|it| it.0 == Kind::Parameter)
                    .map(|it| it.1.clone()),
            );
            self.migrates = true;
        } else if let Some(old_source) = old_source.as_ref().filter(|_| step.number > 0) {
            self.warnings.extend(changed_code(step, old_source, source));
        }
        let statements = |it: &Declarations| BTreeSet::from_iter(it.statements(step).to_vec());
        let (before, after) = (old_source.as_ref().map(statements), statements(source));
        let is_repeated = before
            .as_ref()
            .map_or(state.has_upgrade_handler(), |before| {
                !before.is_disjoint(&after)
            });
        let is_stored = |name: &&str| {
            plan.variables.iter().any(|it| {
                it.0 == *name
                    && it.1 != Fate::New
                    && (it.1 != Fate::HandedOver || before.as_ref() == Some(&after))
            })
        };
        let converted = Vec::from_iter(writes.into_iter().filter(is_stored));
        if step.number == 0 && runs && is_repeated && !converted.is_empty() {
            self.errors.push(format!("`on upgrade` would run again over {}, which it has already converted, and a deploy would not stop that; delete it, and write new conversions as migrations", listed(&converted)));
        } else if step.number == 0
            && !runs
            && !plan.goes_back()
            && before.map_or(!state.has_upgrade_handler(), |before| {
                !before.is_superset(&after)
            })
        {
            self.warnings.push("`on upgrade` will not run, because no variable or type has changed; write a migration instead".to_owned());
        }
    }

    pub fn compare_messages(&mut self, old: &Program, new: &Program) {
        self.errors.extend(messages(old, new));
    }

    pub fn conclude(mut self) -> Code {
        self.warnings.dedup();
        self.warnings
            .iter()
            .for_each(|it| say(format!("warning: {it}")));
        self.errors
            .iter()
            .for_each(|it| say(format!("error: {it}")));
        if self.errors.is_empty() {
            return Code::Done;
        }
        say(count(self.errors.len(), "problem"));
        Code::Found
    }
}

fn describe(name: &str, fate: Fate, plan: &Plan, new: &Program) -> String {
    let takes = |step: &&Step| {
        step.takes.is_some_and(|it| {
            new.types
                .fields(it)
                .iter()
                .any(|it| it.name == name.trim_start_matches("timer "))
        })
    };
    let writer = plan.steps().find(|it| it.writes(new).contains(&name));
    let then = writer
        .map(|it| format!(", then written by `{}`", it.name))
        .unwrap_or_default();
    match fate {
        Fate::Kept => format!("kept{then}"),
        Fate::Converted => format!("converted{then}"),
        Fate::HandedOver => format!(
            "passed to `{}`",
            plan.steps().filter(takes).last().map_or("", |it| &it.name)
        ),
        Fate::Dropped => "dropped".to_owned(),
        Fate::New => "new".to_owned(),
    }
}

/// The warning for a migration that has run, if it would now do something else.
fn changed_code(step: &Step, old: &Declarations, new: &Declarations) -> Option<String> {
    let (name, [before, after]) = (&step.name, [old, new].map(|it| it.statements(step)));
    if before.is_empty() || after.is_empty() {
        return None;
    } else if before != after {
        return Some(format!(
            "`{name}` has changed since it ran, and will not run again. That is fine if it still gives the same data. If the data must change, write a new migration for the difference"
        ));
    }
    let [before, after] = [old, new].map(|it| it.used_by(step));
    let changed = before
        .iter()
        .filter(|(name, code)| after.get(*name).is_none_or(|it| !code.is_subset(it)));
    let changed = Vec::from_iter(changed.map(|(name, _)| &name.1));
    (!changed.is_empty()).then(|| format!(
        "`{name}` uses code that has changed since it ran: {}. A state that has not had it yet may get other data. \
         Give the migration its own copy of the old code, or delete its body once all states and backups have had it",
        listed(&changed)
    ))
}

/// The new timers that `on start` would set going, but no step of the upgrade does.
fn idle_timers<'p>(plan: &Plan, program: &'p Program) -> Vec<&'p str> {
    let bodies = |kind| {
        program
            .handlers
            .iter()
            .filter(move |it| it.kind == kind)
            .map(|it| it.body)
    };
    let started_by = |mut todo: Vec<Region>| {
        let mut timers = BTreeSet::new();
        while let Some(region) = todo.pop() {
            for instruction in program.reachable(region) {
                if let Instruction::TimerSet { timer, .. } = instruction
                    && timers.insert(timer)
                {
                    todo.extend(bodies(HandlerKind::Timer(timer)));
                }
            }
        }
        timers
    };
    let name = |timer: &TimerId| program.timers[timer.0 as usize].name.as_str();
    let is_new = |timer: &TimerId| {
        plan.variables
            .contains(&(format!("timer {}", name(timer)), Fate::New))
    };
    let old_timers = (0..program.timers.len() as u32)
        .map(TimerId)
        .filter(|it| !is_new(it))
        .flat_map(|it| bodies(HandlerKind::Timer(it)));
    let running = started_by(
        plan.steps()
            .filter_map(|it| it.body)
            .chain(old_timers)
            .collect(),
    );
    started_by(bodies(HandlerKind::Start).collect())
        .difference(&running)
        .filter(|it| is_new(it))
        .map(name)
        .collect()
}

/// What nodes of the two versions could not tell each other.
fn messages(old: &Program, new: &Program) -> Vec<String> {
    let unread = |sender, receiver, from: &str, to: &str| {
        let found = unreadable(sender, receiver).into_iter();
        let sentence = |(name, problem)| {
            format!("the {to} version cannot read `{name}` from the {from} one: {problem}")
        };
        found.map(sentence).collect::<Vec<String>>()
    };
    [
        unread(old, new, "old", "new"),
        unread(new, old, "new", "old"),
    ]
    .concat()
}
