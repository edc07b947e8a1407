//! Plans the way from the state of one version of a program to that of another.
//!
//! A [`Plan`] follows from the types and the lineage of the state, and from the new program. It says what becomes of each
//! variable and which migrations run, or why the program cannot take the state over. `docs/operating/deploying-programs.md` has the rules.

pub use super::ancestry::Ancestry;
pub use super::lineage::is_own_variable;
use super::lineage::{Lineage, Version, follows_released_rules};
pub use super::losses::Loss;
pub use super::schema::Schema;
use crate::program::conversion::{Change, Comparison, Origin, Unknown, default_of};
use crate::program::migrations::Step;
use crate::program::types::{Field, Type, TypeId};
use crate::program::{Flag, HandlerId, HandlerKind, Program};
use std::collections::BTreeSet;
use std::sync::Arc;

/// Ends a refusal to go back.
pub const WAYS_BACK: &str = "restore a backup from before the upgrade, or accept that with `--force-rollback` (`force_rollback = true` in a cluster file). \
    Either can lose data; to keep all of it, correct the newer version and deploy that";

/// What becomes of a variable.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Fate {
    /// It keeps its value.
    Kept,
    /// Its type changed; its value is converted.
    Converted,
    /// A migration or `on upgrade` gets its value.
    HandedOver,
    /// It is given up.
    Dropped,
    /// It is new and begins with its initial value.
    New,
}

/// What becomes of a state when another program takes it over.
#[derive(Clone, Debug)]
pub struct Plan {
    /// The variables of the old state and the new ones, by name. That of a timer begins with `timer `.
    pub variables: Vec<(String, Fate)>,
    pub(super) carried: Vec<Carried>,
    /// The old variables that may go only if they still have their initial values.
    pub(super) unused: Vec<usize>,
    pub(super) runs: Vec<Run>,
    /// That of the new state.
    pub(super) lineage: Lineage,
    goes_back: bool,
    /// The variables and fields whose values it discards.
    losses: Vec<Loss>,
    /// The migrations that it goes back over.
    passed: Vec<String>,
    /// If not, the new program continues with the words of the state as they are.
    pub(crate) converts: bool,
}

/// A variable that both versions have, with its index in each.
#[derive(Clone, Debug)]
pub(super) struct Carried {
    pub(super) from: usize,
    pub(super) to: usize,
    pub(super) change: Arc<Change>,
    /// Whether its data can stay where it is.
    pub(super) stays: bool,
}

/// A step that runs, and where the fields of its parameter come from.
#[derive(Clone, Debug)]
pub(super) struct Run {
    pub(super) step: Step,
    pub(super) arguments: Vec<Origin>,
}

impl Run {
    fn takes(&self, variable: usize) -> bool {
        self.arguments
            .iter()
            .any(|it| matches!(it, Origin::Old(index, _) if *index == variable))
    }
}

/// Lets a program take over the state of a later version, even if that discards data or passes a migration.
pub fn force_rollback(program: &mut Program) {
    let digest = program.digest.unwrap_or(0);
    set_flag(program, Flag::ForcesRollback { digest });
}

/// Makes a program use memory exactly as 0.1.0-d did.
pub fn keep_released_layout(program: &mut Program) {
    set_flag(program, Flag::ReleasedLayout);
}

/// Makes a program take a state over exactly as 0.1.1 did.
pub fn keep_released_rules(program: &mut Program) {
    let digest = program.digest.unwrap_or(0);
    set_flag(program, Flag::ReleasedRules { digest });
}

/// For a service that has no data yet: makes its program keep only the variables of pasc itself.
pub fn discard_data(program: &mut Program) {
    set_flag(program, Flag::NoData);
}

pub fn forces_rollback(program: &Program) -> bool {
    let mut flags = program.lifetime.flags();
    flags.any(|flag| matches!(flag, Flag::ForcesRollback { .. }))
}

/// The identity that a program would have without [`force_rollback`].
pub fn unforced_identity(program: &Program) -> u64 {
    let mut unforced = program.clone();
    let dropped = &mut unforced.lifetime.dropped;
    dropped.retain(|entry| !matches!(Flag::decode(entry), Some(Flag::ForcesRollback { .. })));
    unforced.identity()
}

fn set_flag(program: &mut Program, flag: Flag) {
    drop_variables(program, [flag.encode()]);
}

/// Adds a `drop` for each name. A program that has been damaged stays so.
pub fn drop_variables(program: &mut Program, names: impl IntoIterator<Item = String>) {
    let before = program.lifetime.dropped.clone();
    program.lifetime.dropped.extend(names);
    let (digest, after) = (
        program.identity(),
        std::mem::replace(&mut program.lifetime.dropped, before),
    );
    program.digest = Some(if program.is_intact() { digest } else { !digest });
    program.lifetime.dropped = after;
}

impl Plan {
    /// The errors are sentences, one for each variable or migration that stands in the way.
    pub fn new(old: &Schema, program: &Program) -> Result<Plan, Vec<String>> {
        let (lineage, mut own) = (old.lineage(), Version::of(program));
        if program.lifetime.has_flag(Flag::NoData) {
            let mut plan = Planner {
                old,
                program,
                lineage: &Lineage::of(program),
                own,
                obeys_drops: true,
            }
            .plan(Unknown::Discarded, false)?;
            plan.carried
                .retain(|it| is_own_variable(old.variables(), &old.variables()[it.from].name));
            return Ok(plan);
        }
        let (current, known) = (lineage.version(lineage.current), lineage.find(&own));
        let is_guarded = !follows_released_rules(program);
        let missing = old
            .types
            .last_migration()
            .filter(|name| is_guarded && program.upgrade_steps().iter().all(|it| it.name != *name));
        own.upgrades = lineage.version(known.unwrap_or(lineage.current)).upgrades;
        // If the present version has deleted all its migrations, the next one need not bring them back.
        if own.level == 0 && missing.is_none() || known.is_some() {
            own.level = lineage.version(known.unwrap_or(lineage.current)).level;
        }
        let passes_migration = own.level < current.level || missing.is_some();
        let is_stale =
            |name: &String| lineage.dropped.contains(name) && find(old.variables(), name).is_some();
        let has_stale_drop = is_guarded && program.lifetime.dropped.iter().any(is_stale);
        let is_earlier =
            passes_migration || has_stale_drop || known.is_some_and(|it| it < lineage.current);
        let planner = Planner {
            old,
            program,
            lineage: &lineage,
            own,
            obeys_drops: !(is_guarded && is_earlier),
        };
        let runs_handler = own.variables != current.variables;
        let forward = planner.plan(Unknown::Refused, runs_handler);
        // An earlier version has had its `on upgrade`, unless that handler is made for this way back.
        let is_prepared = forward
            .as_ref()
            .is_ok_and(|it| it.variables.iter().any(|it| it.1 == Fate::HandedOver));
        if !is_earlier || is_prepared && !passes_migration {
            return forward;
        }
        if forces_rollback(program) {
            return planner.plan(Unknown::Discarded, false);
        }
        // A program that has skipped a migration, or has another under the same number, needs other advice.
        planner
            .runs(false)
            .map_err(|obstacle| vec![obstacle.text])?;
        let losses = planner.losses();
        match lineage.migrations.get(&current.level) {
            Some(name) if passes_migration => Err(vec![format!(
                "this version is from before `{name}`, or does not declare it. That migration has changed {}{losses}. \
                 Add the line `{name}` only if the code already expects that change, because otherwise it would misread the data. \
                 To go back, {WAYS_BACK}",
                planner.changed_by(current.level)
            )]),
            _ if own.upgrades < current.upgrades && forward.is_err() => Err(vec![format!(
                "this version is from before an `on upgrade`, and would misread what that has converted{losses}; {WAYS_BACK}"
            )]),
            _ => planner.plan(Unknown::Unused(&lineage.defaults), false),
        }
    }

    /// Whether the program's migrations can run only after another version has been deployed.
    pub fn needs_earlier_deploy(old: &Schema, program: &Program) -> bool {
        let planner = Planner {
            old,
            program,
            lineage: &old.lineage(),
            own: Version::of(program),
            obeys_drops: true,
        };
        let runs = planner.runs(false);
        runs.is_err_and(|obstacle| obstacle.needs_earlier_deploy)
    }

    /// The migrations and handlers that run, in their order.
    pub fn steps(&self) -> impl Iterator<Item = &Step> {
        self.runs.iter().map(|it| &it.step)
    }

    /// The variables and fields whose values are discarded.
    pub fn losses(&self) -> &[Loss] {
        &self.losses
    }

    /// Lines for a log, once the plan has been carried out.
    pub fn story(&self, program: &Program) -> Vec<String> {
        let passed = self
            .passed
            .iter()
            .map(|it| format!("went back to before `{it}`, which is not undone"));
        let ran = self.steps().map(|it| {
            format!(
                "ran `{}`, which writes {}",
                it.name,
                listed(&it.writes(program))
            )
        });
        let lost = self.losses.iter().map(|it| format!("discarded {it}"));
        passed.chain(ran).chain(lost).collect()
    }

    /// The program's invariants that read a variable which a step writes or takes.
    pub fn invariants_at_risk(&self, program: &Program) -> Vec<HandlerId> {
        let taken = self.variables.iter().filter(|it| it.1 == Fate::HandedOver);
        let changed = self
            .steps()
            .flat_map(|it| it.writes(program))
            .chain(taken.map(|it| it.0.as_str()));
        let variables = program.types.fields(program.state_record);
        let changed =
            BTreeSet::from_iter(changed.filter_map(|name| Some(find(variables, name)?.0)));
        let handlers = (0..).map(HandlerId).zip(&program.handlers);
        handlers
            .filter(|(_, it)| it.kind == HandlerKind::Invariant && !changed.is_empty())
            .filter(|(_, it)| !program.variables_used(it.body).is_disjoint(&changed))
            .map(|it| it.0)
            .collect()
    }

    /// Whether the program is an earlier version of the state's own.
    pub fn goes_back(&self) -> bool {
        self.goes_back
    }

    /// The old variables whose conversion fails for some values, such as a variant that the new type lacks.
    pub fn uncertain<'s>(&self, old: &'s Schema) -> Vec<&'s str> {
        let taken = self
            .runs
            .iter()
            .flat_map(|it| &it.arguments)
            .filter_map(|it| match it {
                Origin::Old(index, change) => Some((*index, change)),
                Origin::Default(_) => None,
            });
        let changes = taken.chain(self.carried.iter().map(|it| (it.from, &it.change)));
        let indices = changes
            .filter(|it| it.1.can_fail())
            .map(|it| it.0)
            .chain(self.unused.iter().copied());
        indices
            .map(|it| old.variables()[it].name.as_str())
            .collect()
    }
}

pub(super) struct Planner<'p> {
    pub(super) old: &'p Schema,
    pub(super) program: &'p Program,
    lineage: &'p Lineage,
    own: Version,
    /// False when going back, because the `drop` of an old version was meant for data that is older still.
    obeys_drops: bool,
}

/// Names for a sentence.
pub fn listed(names: &[impl AsRef<str>]) -> String {
    match Vec::from_iter(names.iter().map(|it| format!("`{}`", it.as_ref()))) {
        quoted if quoted.is_empty() => "nothing".to_owned(),
        quoted => quoted.join(", "),
    }
}

pub(super) fn find(variables: &[Field], name: &str) -> Option<(usize, TypeId)> {
    variables
        .iter()
        .position(|it| it.name == name)
        .map(|index| (index, variables[index].ty))
}

impl<'p> Planner<'p> {
    fn comparison(&self, unknown: Unknown<'p>) -> Comparison<'p> {
        Comparison::new(
            &self.old.types,
            &self.program.types,
            &self.program.lifetime.defaults,
            unknown,
        )
    }

    /// What going back at any cost would discard, as the end of a sentence.
    fn losses(&self) -> String {
        let variables = self
            .plan(Unknown::Discarded, false)
            .map_or(Vec::new(), |it| it.variables);
        let lost = Vec::from_iter(variables.iter().filter_map(|(name, fate)| match fate {
            Fate::Dropped => Some(format!("all of `{name}`")),
            Fate::Converted => Some(format!("the newer parts of `{name}`")),
            _ => None,
        }));
        if lost.is_empty() {
            String::new()
        } else {
            format!(". Going back would also discard {}", lost.join(", and "))
        }
    }

    fn changed_by(&self, migration: u32) -> String {
        let names = self
            .lineage
            .changed
            .get(&migration)
            .filter(|it| !it.is_empty());
        names.map_or("the data".to_owned(), |it| listed(it))
    }

    pub(super) fn new_variables(&self) -> &'p [Field] {
        self.program.types.fields(self.program.state_record)
    }

    fn plan(&self, unknown: Unknown<'p>, runs_handler: bool) -> Result<Plan, Vec<String>> {
        let (runs, current) = (
            self.runs(runs_handler)
                .map_err(|obstacle| vec![obstacle.text])?,
            self.lineage.version(self.lineage.current),
        );
        let (mut lineage, mut own) = (self.lineage.clone(), self.own);
        if runs_handler && own.has_handler {
            own.upgrades = current.upgrades + 1;
        }
        lineage.advance(self.program, own);
        let mut plan = Plan {
            converts: self.old.identity() != self.program.schema()
                || own.level != current.level
                || !runs.is_empty(),
            goes_back: unknown != Unknown::Refused,
            losses: Vec::new(),
            passed: (self.lineage.migrations.iter())
                .filter(|(number, _)| own.level < **number && **number <= current.level)
                .map(|it| it.1.clone())
                .collect(),
            variables: Vec::new(),
            carried: Vec::new(),
            unused: Vec::new(),
            runs,
            lineage,
        };
        let (mut comparison, mut problems) = (self.comparison(unknown), Vec::new());
        for (index, variable) in self.old.variables().iter().enumerate() {
            match self.fate(index, &mut comparison, unknown, &mut plan) {
                Ok(fate) => plan.variables.push((variable.name.clone(), fate)),
                Err(problem) => problems.push(problem),
            }
        }
        let new = self
            .new_variables()
            .iter()
            .filter(|it| find(self.old.variables(), &it.name).is_none());
        plan.variables
            .extend(new.map(|it| (it.name.clone(), Fate::New)));
        if unknown != Unknown::Discarded
            && self.lineage.case.may_split_keys(self.program)
            && !plan.steps().any(|step| self.lineage.case.is_left_by(step))
        {
            problems.push(self.lineage.case.refusal(plan.lineage.done() + 1));
        }
        if problems.is_empty() {
            (plan.losses, problems) = self.count_losses(&plan);
        }
        if problems.is_empty() {
            Ok(plan)
        } else {
            Err(problems)
        }
    }

    fn fate(
        &self,
        from: usize,
        comparison: &mut Comparison,
        unknown: Unknown,
        plan: &mut Plan,
    ) -> Result<Fate, String> {
        let Field { name, ty } = &self.old.variables()[from];
        let taker = plan.runs.iter().rfind(|it| it.takes(from));
        let change = find(self.new_variables(), name)
            .map(|(to, new)| (to, new, comparison.change(*ty, new)));
        let is_dropped = self.program.lifetime.dropped.contains(name);
        match (change, unknown) {
            _ if taker.is_some_and(|it| it.step.number > 0) => Ok(Fate::HandedOver),
            (Some((to, new, Ok(change))), _) => {
                let is_same = *change == Change::Same;
                plan.carried.push(Carried {
                    from,
                    to,
                    change,
                    stays: is_same && comparison.has_same_layout(*ty, new),
                });
                Ok(if is_same { Fate::Kept } else { Fate::Converted })
            }
            _ if taker.is_some() => Ok(Fate::HandedOver),
            (_, Unknown::Discarded) => Ok(Fate::Dropped),
            (Some((.., Err(problem))), Unknown::Unused(_)) => Err(format!(
                "going back would discard `{name}`, because {problem}; {WAYS_BACK}"
            )),
            (Some((.., Err(problem))), _) => Err(format!("`{name}`: {problem}")),
            _ if is_dropped
                && (self.obeys_drops || is_own_variable(self.old.variables(), name)) =>
            {
                Ok(Fate::Dropped)
            }
            _ if is_dropped || matches!(unknown, Unknown::Unused(_)) => {
                plan.unused.push(from);
                Ok(Fate::Dropped)
            }
            _ => Err(format!(
                "`{name}` is gone; write `drop {name}` if its value is not needed any more"
            )),
        }
    }
}

/// Why a step cannot run.
struct Obstacle {
    text: String,
    needs_earlier_deploy: bool,
}

impl Obstacle {
    fn new(text: String) -> Obstacle {
        Obstacle {
            text,
            needs_earlier_deploy: false,
        }
    }

    fn skipped_deploy(text: String) -> Obstacle {
        Obstacle {
            text,
            needs_earlier_deploy: true,
        }
    }
}

/// Which steps run.
impl Planner<'_> {
    fn runs(&self, runs_handler: bool) -> Result<Vec<Run>, Obstacle> {
        let (mut runs, mut done) = (Vec::new(), self.lineage.done());
        for step in self.program.upgrade_steps() {
            if if step.number == 0 {
                runs_handler
            } else {
                self.is_due(&step, done)?
            } {
                done = done.max(step.number);
                let fields = step.takes.into_iter().flat_map(|record| {
                    (0..self.program.types.fields(record).len()).map(move |it| (record, it))
                });
                let arguments = fields
                    .map(|(record, index)| self.argument(&step, record, index, &runs))
                    .collect::<Result<_, _>>()?;
                runs.push(Run { step, arguments });
            }
        }
        Ok(runs)
    }

    fn is_due(&self, step: &Step, done: u32) -> Result<bool, Obstacle> {
        let (
            Step {
                name, number, body, ..
            },
            next,
        ) = (step, done + 1);
        match self.lineage.migrations.get(number) {
            Some(other) if other != name => Err(Obstacle::new(format!(
                "the state has had `{other}`, but the program has `{name}`; if it is the same migration, keep the old name. \
                 If it is another, first merge the code that expects `{other}`, and give a new migration the number {next}"
            ))),
            _ if *number <= self.lineage.version(self.lineage.current).level => Ok(false),
            _ if *number <= done => self.is_undone(step).map_err(Obstacle::new),
            _ if *number > next => Err(Obstacle::skipped_deploy(format!(
                "the state has not had migration {next}, which comes before `{name}`; first deploy a version that has migration {next}"
            ))),
            _ if body.is_none() => Err(Obstacle::skipped_deploy(format!(
                "the state has not had `{name}`; first deploy a version that has its body"
            ))),
            _ => Ok(true),
        }
    }

    /// For a migration that a rollback has passed: whether that has discarded all of its results, or none of them.
    fn is_undone(&self, step: &Step) -> Result<bool, String> {
        let (mut forward, defaults) = (self.comparison(Unknown::Refused), &self.lineage.defaults);
        let mut back = Comparison::new(
            &self.program.types,
            &self.old.types,
            defaults,
            Unknown::Discarded,
        );
        // `None` for a variable that the rollback has discarded, and otherwise whether it has kept it unchanged.
        let mut is_intact = |name| {
            let (old, new) = (
                find(self.old.variables(), name)?.1,
                find(self.new_variables(), name)?.1,
            );
            match forward.change(old, new) {
                Ok(change) => Some(*change == Change::Same),
                Err(_) if follows_released_rules(self.program) => None,
                Err(_) => back.change(new, old).ok().map(|_| false),
            }
        };
        let taken = step
            .takes
            .into_iter()
            .flat_map(|it| self.program.types.fields(it))
            .map(|it| it.name.as_str());
        let results = Vec::from_iter(taken.chain(step.writes(self.program)).map(&mut is_intact));
        if results.iter().all(|it| *it == Some(true)) {
            return Ok(false);
        }
        let (name, next) = (&step.name, self.lineage.done() + 1);
        results.iter().all(Option::is_none).then_some(true).ok_or_else(|| format!(
            "`{name}` has already run, but a rollback has discarded part of its results; delete its body, and put what must be done again into migration {next}"
        ))
    }

    /// Where a field of a step's parameter comes from.
    fn argument(
        &self,
        step: &Step,
        record: TypeId,
        index: usize,
        earlier: &[Run],
    ) -> Result<Origin, Obstacle> {
        let (Field { name, ty }, title) = (&self.program.types.fields(record)[index], &step.name);
        let timer = format!("timer {name}");
        let is_timer = step.number > 0
            && find(self.old.variables(), name).is_none()
            && find(self.old.variables(), &timer).is_some();
        let [old, new] = [self.old.variables(), self.new_variables()]
            .map(|it| find(it, if is_timer { &timer } else { name }));
        let needs_it = |run: &&Run| {
            old.is_some_and(|it| run.takes(it.0))
                || new.is_some_and(|it| run.step.uses(self.program).contains(&it.0))
        };
        if step.number > 0
            && let Some(Run { step: first, .. }) = earlier.iter().rfind(needs_it)
        {
            let advice = if first.number == 0 {
                "delete that handler once it has run"
            } else {
                "first deploy the version that added that one"
            };
            return Err(Obstacle {
                text: format!(
                    "`{title}` takes `{name}`, which `{}` uses before it; {advice}",
                    first.name
                ),
                needs_earlier_deploy: first.number > 0,
            });
        }
        let Some((from, stored)) = old else {
            let advice = if step.number == 0 {
                "if the handler has already run, delete it"
            } else {
                "first deploy a version that has it"
            };
            let default = default_of(&self.program.lifetime.defaults, record, index)
                .cloned()
                .map(Origin::Default);
            return default.ok_or_else(|| Obstacle {
                text: format!("`{title}` takes `{name}`, which the state does not have; {advice}"),
                needs_earlier_deploy: step.number > 0,
            });
        };
        let change = if is_timer {
            self.deadlines(stored, *ty)
        } else {
            self.comparison(Unknown::LeftOut).change(stored, *ty)
        };
        change
            .map(|it| Origin::Old(from, it))
            .map_err(|problem| Obstacle::new(format!("`{title}` takes `{name}`, but {problem}")))
    }

    /// A migration gets a timer as a map from its keys to their deadlines.
    fn deadlines(&self, stored: TypeId, wanted: TypeId) -> Result<Arc<Change>, String> {
        match (self.old.types.get(stored), self.program.types.get(wanted)) {
            (Some(Type::Map { key: old, .. }), Some(Type::Map { key, value }))
                if self.program.types.get(*value) == Some(&Type::Duration) =>
            {
                Ok(Change::Entries(
                    self.comparison(Unknown::Refused).change(*old, *key)?,
                    Change::First.into(),
                )
                .into())
            }
            _ => Err("a timer needs the type `map<KEY, duration>`".to_owned()),
        }
    }
}
