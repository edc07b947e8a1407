//! Builds a state from values: those of a dump, or those that a test gives to the version before a migration. Errors are phrases.

use super::{Options, Plain, Process};
use crate::base::error::{Cause, Stop};
use crate::gate::Gate;
use crate::memory::state::{STARTED, TIME, TIMERS_SET};
use crate::program::Program;
use crate::program::host_value::Value;
use crate::program::types::{Field, Type};
use crate::program::verify::Verified;
use crate::storage::contents::{Item, Part, renew_log, write_item};
use crate::storage::schema::{Schema, types_of};
use crate::storage::stream::Image;
use crate::storage::upgrade::Ancestry;
use std::collections::BTreeMap;

pub struct Loader {
    process: Process<Plain>,
    pub schema: Schema,
}

fn phrase(stop: Stop) -> String {
    match stop.cause() {
        Cause::Error(code) => code.to_string(),
        _ => "a value does not have the type of its variable".to_owned(),
    }
}

impl Loader {
    /// Begins with the initial values.
    pub fn new(program: Verified, options: &Options) -> Result<Loader, String> {
        let mut process =
            Process::<Plain>::start_with_room(program, options).map_err(|it| it.to_string())?;
        let (lanes, copies) = process.gate.parts_mut();
        let schema = Schema::from_bytes(&types_of(&lanes[0])).ok_or("the program is damaged")?;
        renew_log(&mut lanes[0], &mut copies[0], schema.types(), false).map_err(phrase)?;
        Ok(Loader { process, schema })
    }

    /// Makes the state remember the versions of another. `program` is the one that it is built for.
    pub fn inherit(&mut self, ancestry: &Ancestry, program: &Program) {
        let spare_words = self.schema.spare_words();
        self.schema = ancestry.continued_by(program).with_spare_words(spare_words);
    }

    /// Replaces the value of a part, or adds an entry to it.
    pub fn add(&mut self, part: &Part, item: &Item) -> Result<(), String> {
        let (lanes, copies) = self.process.gate.parts_mut();
        let is_new = write_item(
            &mut lanes[0],
            &mut copies[0],
            self.schema.types(),
            part,
            item,
        )
        .map_err(phrase)?;
        is_new
            .then_some(())
            .ok_or_else(|| format!("`{}` already has this key", part.name))
    }

    /// `time` is that of the last input, if the process has started. No timer has a greater generation than `timers_set`.
    pub fn finish(
        mut self,
        time: Option<u64>,
        timers_set: u64,
        migrations: &BTreeMap<u32, String>,
    ) -> Result<Image, String> {
        let (lanes, copies) = self.process.gate.parts_mut();
        renew_log(&mut lanes[0], &mut copies[0], self.schema.types(), true).map_err(phrase)?;
        for (address, word) in [
            (TIME, time.unwrap_or(0)),
            (STARTED, time.is_some().into()),
            (TIMERS_SET, timers_set),
        ] {
            copies[0].words_mut()[address as usize] = word;
        }
        lanes[0].constants.saved_types = self.schema.with_migrations(migrations).to_bytes();
        self.process.into_image().map_err(|it| it.to_string())
    }
}

/// A state that has had all migrations before `first`. A variable that a later one takes has the type that this expects, and is empty
/// unless `values` has it. The others have their initial values.
pub fn state_before(
    program: &Program,
    options: &Options,
    first: u32,
    values: &[(&str, &Value)],
) -> Result<Image, String> {
    let initial = Process::<Plain>::start(program, options)
        .map_err(|it| it.to_string())?
        .state()
        .map_err(|it| it.to_string())?;
    let Value::Record(initial) = initial else {
        return Err("the program is damaged".to_owned());
    };
    let mut variables = Vec::from_iter(
        program
            .types
            .fields(program.state_record)
            .iter()
            .cloned()
            .zip(initial),
    );
    let (done, due): (Vec<_>, Vec<_>) = program
        .upgrade_steps()
        .into_iter()
        .partition(|it| it.number < first);
    for taken in due
        .iter()
        .rev()
        .filter_map(|it| it.takes)
        .flat_map(|it| program.types.fields(it))
    {
        let is_timer = |it: &Field| {
            it.name.strip_prefix("timer ") == Some(&taken.name)
                && matches!(program.types.get(taken.ty), Some(Type::Map { .. }))
        };
        variables.retain(|it| it.0.name != taken.name && !is_timer(&it.0));
        variables.push((taken.clone(), Value::empty(&program.types, taken.ty)));
    }
    let (fields, initial): (Vec<_>, Vec<_>) = variables.into_iter().unzip();
    let old = Program::of_types(&program.name, program.types.clone(), fields)
        .ok_or("the old state is too large")?;
    let mut loader = Loader::new(
        Verified::unchecked(&old),
        &Options {
            params: Vec::new(),
            ..options.clone()
        }
        .sealed(),
    )?;
    for (part, initial) in loader.schema.whole_parts().iter().zip(initial) {
        loader.add(
            part,
            &Item::Whole(
                values
                    .iter()
                    .find(|it| it.0 == part.name)
                    .map_or(initial, |it| it.1.clone()),
            ),
        )?;
    }
    let migrations = [(first - 1, String::new())]
        .into_iter()
        .chain(done.into_iter().map(|it| (it.number, it.name)));
    loader.finish(Some(0), 0, &migrations.filter(|it| it.0 > 0).collect())
}
