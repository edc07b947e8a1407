//! What can be said about an upgrade without running it.

use pasc_console::exit::Code;
use pasc_console::report::{count, say};
use pasc_lang::SourceFile;
use pasc_lang::tree::{self, Event, ItemKind};
use pasc_vm::Program;
use pasc_vm::instructions::Instruction;
use pasc_vm::peers::unreadable;
use pasc_vm::program::migrations::Step;
use pasc_vm::program::{HandlerKind, Region, TimerId};
use pasc_vm::upgrade::{Fate, Plan, Schema, is_own_variable};
use std::collections::BTreeSet;

#[derive(Default)]
pub(super) struct Findings {
    /// What becomes of each variable, and which code runs.
    pub(super) text: String,
    pub(super) warnings: Vec<String>,
    pub(super) errors: Vec<String>,
}

fn quoted(names: &[&str]) -> String {
    if names.is_empty() {
        "nothing".to_owned()
    } else {
        format!("`{}`", names.join("`, `"))
    }
}

impl Findings {
    /// With `has_data`, a rehearsal follows.
    pub(super) fn new(
        state: &Schema,
        old: Option<&Program>,
        new: &Program,
        has_data: bool,
    ) -> Findings {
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
        new.upgrade_steps()
            .iter()
            .for_each(|step| findings.add_step(step, &plan, state, old, new));
        for name in plan.uncertain(state).into_iter().filter(|_| !has_data) {
            findings.warnings.push(format!("the new version cannot hold every value of `{name}`, and the upgrade fails if such a value is stored; rehearse it on a backup"));
        }
        for name in idle_timers(&plan, new) {
            findings.warnings.push(format!("nothing starts the new timer `{name}`, because `on start` does not run again; set it in a migration too"));
        }
        let last = |program| Schema::of(program).migrations().pop_last();
        if let (Some((_, name)), None, false) = (old.and_then(last), last(new), plan.goes_back()) {
            findings.warnings.push(format!("the new version lacks `{name}`. If it is an earlier version, it would misread the data. If not, keep that line without its body, so that a state which has skipped it is refused"));
        }
        findings
    }

    fn add_step(
        &mut self,
        step: &Step,
        plan: &Plan,
        state: &Schema,
        old: Option<&Program>,
        new: &Program,
    ) {
        let (name, writes, runs) = (
            &step.name,
            step.writes(new),
            plan.steps().any(|it| it.name == step.name),
        );
        self.text += &match (runs, step.number) {
            (true, _) => format!("{name}: runs, and writes {}\n", quoted(&writes)),
            (false, 0) => format!("{name}: does not run\n"),
            (false, _) => format!("{name}: already done, so it does not run\n"),
        };
        let (before, after) = (old.map(|it| statements(it, step)), statements(new, step));
        if step.number > 0
            && !runs
            && !after.is_empty()
            && before
                .as_ref()
                .is_some_and(|it| !it.is_empty() && *it != after)
        {
            self.warnings.push(format!("`{name}` has changed since it ran, and will not run again; put the change into a new migration"));
        }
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
            self.errors.push(format!("`on upgrade` would run again over {}, which it has already converted; delete it, and write new conversions as migrations", quoted(&converted)));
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

    pub(super) fn compare_messages(&mut self, old: &Program, new: &Program) {
        self.errors.extend(messages(old, new));
    }

    pub(super) fn conclude(mut self) -> Code {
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

/// The statements of a program's `on upgrade` handlers or of one migration, without spaces.
fn statements(program: &Program, step: &Step) -> BTreeSet<String> {
    let source = SourceFile::new("", program.debug.source_text.clone());
    let items = tree::parse(&source).program.items.into_iter();
    let bodies = items.filter_map(|item| match item.kind {
        ItemKind::Migration(it) if it.title() == step.name => Some(it.body.statements),
        ItemKind::Handler(it) if matches!(it.event, Event::Upgrade(..)) && step.number == 0 => {
            Some(it.body.statements)
        }
        _ => None,
    });
    bodies
        .flatten()
        .map(|it| source.slice(it.span).split_whitespace().collect())
        .collect()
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
