//! A dump as the source of a restore.
//!
//! The members of a service must be equal word for word, also if each loads the dump on its own machine. So the key of the hashes and the
//! random numbers come from a hash of the file's content.

use super::header::Header;
use super::invalid::Invalid;
use super::line;
use super::rehearse::broken_invariants;
use super::survey::{Survey, each_object};
use crate::environment::Place;
use crate::install::Source;
use crate::released::uses_std_service;
use crate::twice::Setting;
use pasc_cluster::Plan;
use pasc_console::exit::Failed;
use pasc_core::recovery::Offline;
use pasc_core::service::{is_replicated, module, switch};
use pasc_host::compact::Origin;
use pasc_host::config::Durability;
use pasc_host::machine::Machine;
use pasc_traces::brief;
use pasc_traces::near::did_you_mean;
use pasc_vm::process::loader::Loader;
use pasc_vm::record::contents::{Item, Part};
use pasc_vm::record::stream::Image;
use pasc_vm::upgrade::Schema;
use pasc_vm::verify::Verified;
use pasc_vm::{Program, Value};
use std::collections::HashSet;
use std::path::Path;

/// Timers that have no order of their own, or one that is taken, are numbered from here.
const FIRST_FREE_ORDER: i64 = 1 << 48;

pub(crate) struct Dump<'p> {
    plan: &'p Plan,
    survey: Survey,
}

impl<'p> Dump<'p> {
    /// Reads the file once, and checks that a process on one of these nodes takes its data.
    pub(crate) fn new(plan: &'p Plan, place: &Place, nodes: &[usize]) -> Result<Dump<'p>, Failed> {
        let survey = Survey::of(place)?;
        if !nodes
            .iter()
            .any(|node| survey.heirs(plan, *node).contains(&true))
        {
            return Err(survey.error(
                "no process on the chosen nodes keeps this data. A node without such a process can start with an empty directory",
            ));
        }
        Ok(Dump { plan, survey })
    }
}

impl<'r> Source<'r> for Dump<'_> {
    fn path(&self) -> &Path {
        &self.survey.place.path
    }

    fn id(&self) -> String {
        format!("{:016x}", self.survey.hash[3])
    }

    fn origin_of(&self, node: usize) -> Option<&'r str> {
        self.survey
            .heirs(self.plan, node)
            .contains(&true)
            .then_some("the dump")
    }

    /// Each run surveys the file again, so that nothing is read only once.
    fn load(&self, node: usize, setting: &Setting) -> Result<Offline, Failed> {
        let (survey, failed) = (Survey::of(&self.survey.place)?, |error| {
            Failed::file(self.path().display(), error)
        });
        let heirs = survey.heirs(self.plan, node);
        if !heirs.contains(&true) || survey.hash != self.survey.hash {
            return Err(survey.error("it has changed while it was being read, or a bit has flipped in this machine's memory"));
        }
        let mut offline = Offline::start(&setting.system, &setting.residents).map_err(failed)?;
        for (resident, _) in setting.residents.iter().zip(heirs).filter(|it| it.1) {
            let machine = survey.machine(resident.origin.clone())?;
            offline
                .replace(resident.origin.clone(), machine, survey.hash[3])
                .map_err(failed)?;
        }
        Ok(offline)
    }
}

/// The fields of the `data` of `std.service` can become variables.
fn find(parts: &[Part], name: &str) -> Option<usize> {
    let position = |name| parts.iter().position(|it| it.name == name);
    position(name).or_else(|| position(name.strip_prefix("data.")?))
}

impl Survey {
    /// For each process of a node, whether it runs the program that the data is for, and keeps its state.
    fn heirs(&self, plan: &Plan, node: usize) -> Vec<bool> {
        let program = self.program(plan);
        Vec::from_iter(plan.on(node).map(|(member, kind)| {
            kind.durability != Durability::None && Some(&plan.programs[member.kind]) == program
        }))
    }

    /// The program that the data is for: among those that keep their state, the one with most of its variables.
    fn program<'p>(&self, plan: &'p Plan) -> Option<&'p Program> {
        let kinds = plan.programs.iter().zip(&plan.config.process);
        let kept = kinds.filter(|(_, kind)| kind.durability != Durability::None);
        kept.map(|(program, _)| program).max_by_key(|program| {
            let parts = Schema::of(program).parts();
            let known = self.names.iter().filter(|it| find(&parts, it).is_some());
            (known.count(), is_replicated(program))
        })
    }

    fn machine(&self, mut origin: Origin) -> Result<Machine, Failed> {
        self.check_fits(&origin.program)?;
        let is_service = is_replicated(&origin.program);
        if is_service {
            (origin.options.hash_key, origin.options.random_seed) =
                ([self.hash[0], self.hash[1]], self.hash[2] >> 1);
            origin.options = origin.options.sealed();
        }
        let state = self.build(&origin)?;
        let machine = if is_service {
            switch::activate_first(&origin, state)
        } else {
            origin
                .resume(state)
                .map_err(pasc_core::service::Error::Upgrade)
        };
        let mut machine = machine.map_err(|why| self.error(why))?;
        match broken_invariants(&mut machine)?.first() {
            Some(name) => Err(self.error(format!(
                "with this data, the invariant \"{name}\" does not hold"
            ))),
            None => Ok(machine),
        }
    }

    fn build(&self, origin: &Origin) -> Result<Image, Failed> {
        let no_header = Header::default();
        let header = self.header.as_ref().unwrap_or(&no_header);
        let (program, mut timers_set) = (&origin.program, header.timers_set);
        let mut options = pasc_core::service::offered_version(origin)
            .filter(|_| is_replicated(program))
            .map_or(origin.options.clone(), |it| it.options());
        options.limits.state_words = origin.options.limits.state_words;
        let mut loader = Loader::new(
            Verified::new(program).map_err(|why| self.error(why))?,
            &options.sealed(),
        )
        .map_err(|why| self.error(why))?;
        if let Some(ancestry) = &header.ancestry {
            loader.inherit(ancestry, program);
        }
        self.each_item(program, "loaded line", |part, item, is_first| {
            if is_first && !matches!(item, Item::Whole(_)) {
                loader
                    .add(part, &Item::Whole(Value::empty(&program.types, part.ty)))
                    .map_err(Invalid::Value)?;
            }
            loader.add(part, item).map_err(Invalid::Value)?;
            timers_set = timers_set.max(order_of(part, item).map_or(0, |it| *it as u64));
            Ok(())
        })?;
        let time = header.time.filter(|_| !uses_std_service(&loader.schema));
        loader
            .finish(time, timers_set, &header.migrations)
            .map_err(|why| self.error(why))
    }

    /// `visit` also learns whether an item is the first of its part. A collection in one line comes entry by entry.
    fn each_item(
        &self,
        program: &Program,
        noun: &'static str,
        mut visit: impl FnMut(&Part, &mut Item, bool) -> Result<(), Invalid>,
    ) -> Result<(), Failed> {
        let (parts, is_service, mut orders) = (
            Schema::of(program).parts(),
            is_replicated(program),
            HashSet::new(),
        );
        let mut is_seen = vec![false; parts.len()];
        each_object(&self.place, noun, |object| {
            let Ok(name) = line::subject(&object) else {
                return Ok(());
            };
            let index = match find(&parts, &name) {
                None if name.starts_with(module::PREFIX) && !is_service => return Ok(()),
                Some(index) if !is_service || module::is_data(&name) => index,
                _ => {
                    return Err(Invalid::UnknownVariable {
                        name: brief(&name).to_string(),
                        hint: did_you_mean(&name, parts.iter().map(|it| it.name.as_str())),
                    });
                }
            };
            let part = &parts[index];
            let items = match line::read(&program.types, part, &object, &program.lifetime.defaults)?
            {
                Item::Whole(_) if is_seen[index] => {
                    return Err(Invalid::SecondValue(name));
                }
                Item::Whole(Value::List(items) | Value::Set(items)) if !items.is_empty() => {
                    items.into_iter().map(Item::Element).collect()
                }
                Item::Whole(Value::Map(entries)) if !entries.is_empty() => entries
                    .into_iter()
                    .map(|(key, value)| Item::Entry(key, value))
                    .collect(),
                item => vec![item],
            };
            for mut item in items {
                if let Some(order) = order_of(part, &mut item) {
                    let mut candidates = Some(*order)
                        .filter(|it| (1..FIRST_FREE_ORDER << 1).contains(it))
                        .into_iter()
                        .chain(FIRST_FREE_ORDER + orders.len() as i64..);
                    *order = candidates.find(|it| orders.insert(*it)).unwrap_or(0);
                }
                visit(
                    part,
                    &mut item,
                    !std::mem::replace(&mut is_seen[index], true),
                )?;
            }
            Ok(())
        })
    }
}

fn order_of<'i>(part: &Part, item: &'i mut Item) -> Option<&'i mut i64> {
    let Item::Entry(_, Value::Record(setting)) = item else {
        return None;
    };
    match &mut setting[..] {
        [_, Value::Int(order)] if part.name.starts_with("timer ") => Some(order),
        _ => None,
    }
}
