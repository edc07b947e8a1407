//! One lane's share of taking a state over. Each lane makes its own plan and works alone, and the results are compared.

use super::convert::{Base, Place, Source, Target, Unfit, field};
use super::schema::Schema;
use super::upgrade::{Carried, Fate, Plan, WAYS_BACK};
use crate::base::error::{ErrorCode, Stop};
use crate::base::trap::Trap;
use crate::lane::Lane;
use crate::memory::state::{StateCopy, TIME};
use crate::program::abi::ROOT;
use crate::program::conversion::{Change, Origin};
use crate::program::host_value::Value;
use crate::program::types::{Kind, TypeTable};
use crate::program::{HandlerKind, Program};
use crate::values::release;

/// The lineage keeps an initial value only if this many steps can read it.
const INITIAL_VALUE_STEPS: u64 = 1_000;

pub(crate) struct Takeover {
    pub(crate) plan: Plan,
    pub(crate) old: Schema,
    new: Schema,
    /// Whether a variable that both have starts from its initial value.
    leaves_behind: bool,
}

fn variable(schema: &Schema, index: usize) -> Result<Place, Stop> {
    field(&schema.types, (schema.state, ROOT.into()), index)
}

fn small_value(types: &TypeTable, copy: &StateCopy, place: Place) -> Result<Option<Value>, Stop> {
    let mut source = Source::new(types, copy);
    source.work.refuel(INITIAL_VALUE_STEPS);
    match source.value(place) {
        Err(stop) if stop == Stop::error(ErrorCode::OutOfFuel) => Ok(None),
        value => value.map(Some),
    }
}

impl Takeover {
    pub(crate) fn new(old: Schema, program: &Program) -> Result<Takeover, Vec<String>> {
        let plan = Plan::new(&old, program)?;
        Ok(Takeover {
            new: Schema::with(program, plan.lineage.clone()),
            plan,
            old,
            leaves_behind: false,
        })
    }

    /// Lets the new variables with these indices keep their initial values.
    pub(crate) fn leave_behind(&mut self, variables: &[usize]) {
        self.plan.carried.retain(|it| !variables.contains(&it.to));
        self.leaves_behind = !variables.is_empty();
        self.plan.converts |= self.leaves_behind;
    }

    /// The spare words that are left if the new variables take the place of the old ones. `None` if they do not fit.
    pub(crate) fn spare_words_in_place(&self) -> Option<u32> {
        (self.old.width() + self.old.spare_words()).checked_sub(self.new.width())
    }

    pub(crate) fn keeps_words(&self) -> bool {
        self.old.identity() == self.new.identity()
            && self.plan.runs.is_empty()
            && !self.leaves_behind
    }

    pub(crate) fn takes_variables(&self) -> bool {
        self.plan.runs.iter().any(|it| !it.arguments.is_empty())
    }

    /// The encoded schema of the new state. `fresh` has the initial values.
    pub(crate) fn new_types(&self, fresh: &StateCopy, spare_words: u32) -> Result<Vec<u8>, Stop> {
        let mut lineage = self.plan.lineage.clone();
        lineage.spare_words = spare_words;
        for (index, new) in self.new.variables().iter().enumerate() {
            let fate = self
                .plan
                .variables
                .iter()
                .find(|it| it.0 == new.name)
                .map(|it| it.1);
            if fate != Some(Fate::Kept) {
                lineage.initial.remove(&new.name);
                lineage.initial.extend(
                    small_value(&self.new.types, fresh, variable(&self.new, index)?)?
                        .map(|it| (new.name.clone(), it)),
                );
            }
        }
        Ok(Schema {
            lineage: Some(lineage),
            ..self.new.clone()
        }
        .to_bytes())
    }

    /// Writes the new variables over the old ones, into the lane's log. The copy under that log keeps the old state readable.
    pub(crate) fn convert_in_place(
        &self,
        lane: &mut Lane,
        copy: &StateCopy,
        fresh: &StateCopy,
    ) -> Result<(), Unfit> {
        if self.keeps_words() {
            return Ok(());
        }
        self.check_unused(copy)?;
        let (mut target, mut initial) = (
            Target {
                types: &self.new.types,
                lane,
                base: Base::Fixed(copy),
            },
            Source::new(&self.new.types, fresh),
        );
        for index in (0..self.old.variables().len()).filter(|index| {
            !self
                .plan
                .carried
                .iter()
                .any(|it| it.from == *index && it.stays)
        }) {
            let (ty, address) = variable(&self.old, index)?;
            release(target.memory(), &self.old.types, ty, address)?;
        }
        target
            .memory()
            .write_zeros(ROOT.into(), self.old.width().max(self.new.width()).into())?;
        for index in 0..self.new.variables().len() {
            let to = variable(&self.new, index)?;
            match self.plan.carried.iter().find(|it| it.to == index) {
                Some(Carried {
                    from, stays: true, ..
                }) => {
                    let words = Source::new(&self.old.types, copy).words(
                        variable(&self.old, *from)?.1,
                        self.new.types.width(to.0).into(),
                    )?;
                    (to.1..)
                        .zip(words)
                        .try_for_each(|(address, word)| target.memory().write(address, *word))?;
                }
                Some(carried) => {
                    self.convert(&mut target, copy, &carried.change, carried.from, to)?
                }
                None => target.convert(&mut initial, &Change::Same, to, to)?,
            }
        }
        Ok(())
    }

    /// Copies the variables of the old state into one that has its initial values.
    pub(crate) fn rebuild(
        &self,
        lane: &mut Lane,
        copy: &mut StateCopy,
        old: &StateCopy,
    ) -> Result<(), Unfit> {
        self.check_unused(old)?;
        let mut target = Target {
            types: &self.new.types,
            lane,
            base: Base::Growing(copy),
        };
        target.open_log();
        for carried in &self.plan.carried {
            let to = variable(&self.new, carried.to)?;
            target.clear(to)?;
            self.convert(&mut target, old, &carried.change, carried.from, to)?;
        }
        Ok(target.apply_log()?)
    }

    /// Makes the lane ready for the handler that runs the steps, if any are due. Its message has what they take.
    pub(crate) fn pass_arguments(
        &self,
        lane: &mut Lane,
        copy: &StateCopy,
        old: &StateCopy,
    ) -> Result<(), Unfit> {
        lane.work.time = *copy.words().get(TIME as usize).ok_or(Trap::State)?;
        lane.kind = (!self.plan.runs.is_empty()).then_some(HandlerKind::Upgrade);
        if let Some(record) = lane.constants.program.lifetime.old {
            let types = &self.new.types;
            let mut target = Target {
                types,
                lane,
                base: Base::Fixed(copy),
            };
            let message = (
                record,
                target
                    .memory()
                    .alloc_arena(u64::from(types.width(record)).max(1))?,
            );
            for run in &self.plan.runs {
                let step = run
                    .step
                    .field
                    .map(|index| field(types, message, index))
                    .transpose()?;
                step.map(|step| target.memory().write(step.1, 1))
                    .transpose()?;
                for (index, origin) in run.arguments.iter().enumerate() {
                    let to = field(
                        types,
                        step.map_or(Ok(message), |step| field(types, step, 1))?,
                        index,
                    )?;
                    match origin {
                        Origin::Old(from, change) => {
                            self.convert(&mut target, old, change, *from, to)?
                        }
                        Origin::Default(value) => target.write(value, to)?,
                    }
                }
            }
            lane.work.message = message.1;
        }
        lane.decoded_words = lane.work.local.arena().len();
        Ok(())
    }

    fn convert(
        &self,
        target: &mut Target,
        old: &StateCopy,
        change: &Change,
        index: usize,
        to: Place,
    ) -> Result<(), Unfit> {
        match target.convert(
            &mut Source::new(&self.old.types, old),
            change,
            variable(&self.old, index)?,
            to,
        ) {
            Err(Unfit::Value(problem)) => Err(Unfit::Value(
                format!("`{}` {problem}", self.old.variables()[index].name).into(),
            )),
            converted => converted,
        }
    }

    fn check_unused(&self, old: &StateCopy) -> Result<(), Unfit> {
        for index in &self.plan.unused {
            let (types, name, place) = (
                &self.old.types,
                &self.old.variables()[*index].name,
                variable(&self.old, *index)?,
            );
            let empty = (types.kind(place.0) == Some(Kind::Container))
                .then(|| Value::empty(types, place.0));
            let initial = self.old.lineage().initial.remove(name).or(empty);
            if initial.is_none() || initial != small_value(types, old, place)? {
                return Err(Unfit::Value(
                    format!("`{name}` has data, which going back would discard; {WAYS_BACK}")
                        .into(),
                ));
            }
        }
        Ok(())
    }
}
