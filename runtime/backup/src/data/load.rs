//! Founds a cluster with the data of a dump. Nothing is written unless two independent readings of the file give the same state.
//!
//! The members of a service must be equal word for word, also if each loads the dump on its own machine. So the key of the hashes and the
//! random numbers come from a hash of the file's content.

use super::dump::uses_std_service;
use super::invalid::Invalid;
use super::line::{self, END, FORMAT, HEADER};
use super::rehearse::broken_invariants;
use super::source::is_source;
use crate::load::kinds_on;
use crate::pending::restore_each;
use crate::restore::{Restored, check_directory};
use crate::twice::{Setting, prepare_twice};
use pasc_cluster::Plan;
use pasc_console::exit::Failed;
use pasc_console::progress::Progress;
use pasc_core::recovery::{Lineage, Offline};
use pasc_host::compact::Origin;
use pasc_host::config::Durability;
use pasc_host::machine::Machine;
use pasc_service::{is_replicated, module, switch};
use pasc_traces::near::did_you_mean;
use pasc_traces::{Objects, brief};
use pasc_vm::process::loader::Loader;
use pasc_vm::record::contents::{Item, Part};
use pasc_vm::record::stream::Image;
use pasc_vm::upgrade::Schema;
use pasc_vm::verify::Verified;
use pasc_vm::{Program, Value};
use serde_json::Value as Json;
use sha2::{Digest, Sha256};
use std::collections::{BTreeMap, BTreeSet, HashSet};
use std::fs::File;
use std::io::BufReader;
use std::path::Path;

/// Timers that have no order of their own, or one that is taken, are numbered from here.
const FIRST_FREE_ORDER: i64 = 1 << 48;
/// A file with more names is no dump of any program.
const MAX_NAMES: usize = 100_000;

/// Whether a file holds JSON, or is named so.
pub fn is_dump(path: &Path) -> bool {
    let has_object = || {
        File::open(path).is_ok_and(|file| {
            matches!(
                Objects::new("").read(&mut BufReader::new(file)),
                Ok(Some(Json::Object(_)))
            )
        })
    };
    path.is_file()
        && !is_source(path)
        && (path
            .extension()
            .is_some_and(|it| it == "jsonl" || it == "json")
            || has_object())
}

/// What a first reading has found.
struct Dump<'d> {
    path: &'d Path,
    time: Option<u64>,
    /// `None` if the file has no header, and so fits the program as it is.
    migrations: Option<BTreeMap<u32, String>>,
    names: BTreeSet<String>,
    hash: [u64; 4],
}

/// Writes the directories of these nodes.
pub fn restore<'p>(
    plan: &'p Plan,
    path: &Path,
    nodes: &[usize],
    replaces: bool,
    report: impl FnMut(Restored<'p>),
) -> Result<(), Failed> {
    let nodes = Vec::from_iter(
        nodes
            .iter()
            .copied()
            .filter(|it| !kinds_on(plan, *it).is_empty()),
    );
    nodes
        .iter()
        .try_for_each(|node| check_directory(plan, *node, replaces))?;
    let dump = Dump::survey(path)?;
    let program = dump.program(plan);
    if !nodes
        .iter()
        .any(|node| heirs(plan, *node, program).contains(&true))
    {
        return Err(dump.error(
            "no process on the chosen nodes keeps this data. A node without such a process can start with an empty directory",
        ));
    }
    let write = |node: usize| {
        let load = |setting: &Setting| Dump::survey(path)?.load(plan, node, setting);
        let offline = prepare_twice(plan, node, load)?;
        let (name, has_data) = (&plan.members.nodes[node], offline.id().is_some());
        let id = offline.id().unwrap_or(format!("{:016x}", dump.hash[3]));
        let (directory, lineage) = (plan.directory().join(name), Lineage::Restored(&id));
        let saved = offline.save(&directory, &plan.config.name, name, lineage, replaces);
        let aside = saved.map_err(|error| Failed::write(directory.display(), &error.into()))?;
        Ok(Restored {
            node: name,
            source: has_data.then_some("the dump"),
            directory,
            aside,
        })
    };
    restore_each(plan, &nodes, write, report)
}

/// For each process of a node, whether it runs this program and keeps its state.
fn heirs(plan: &Plan, node: usize, program: Option<&Program>) -> Vec<bool> {
    Vec::from_iter(plan.on(node).map(|(member, kind)| {
        kind.durability != Durability::None && Some(&plan.programs[member.kind]) == program
    }))
}

/// The fields of the `data` of `std.service` can become variables.
fn find(parts: &[Part], name: &str) -> Option<usize> {
    let position = |name| parts.iter().position(|it| it.name == name);
    position(name).or_else(|| position(name.strip_prefix("data.")?))
}

fn refusal(problem: impl std::fmt::Display) -> String {
    let problem = problem.to_string();
    format!(
        "{problem}{} Nothing was written",
        if problem.ends_with('?') { "" } else { "." }
    )
}

fn each_object(
    path: &Path,
    noun: &'static str,
    mut visit: impl FnMut(Json) -> Result<(), Invalid>,
) -> Result<(), Failed> {
    let name = path.display().to_string();
    let mut input = BufReader::with_capacity(
        1 << 20,
        File::open(path).map_err(|error| Failed::read(&name, &error))?,
    );
    let (mut objects, mut progress) = (Objects::new(&name), Progress::of(noun));
    while let Some(object) = objects.read(&mut input)? {
        visit(object).map_err(|problem| {
            Failed::file(format!("{name}:{}", objects.line()), refusal(problem))
        })?;
        progress.step();
    }
    Ok(())
}

impl<'d> Dump<'d> {
    fn survey(path: &'d Path) -> Result<Dump<'d>, Failed> {
        let mut dump = Dump {
            path,
            time: None,
            migrations: None,
            names: BTreeSet::new(),
            hash: [0; 4],
        };
        let (mut hash, mut has_ended) = (Sha256::new(), false);
        each_object(path, "read line", |object| {
            hash.update(object.to_string());
            match (object.get(HEADER), object.get(END)) {
                (Some(_), _) if dump.migrations.is_some() || !dump.names.is_empty() => {
                    return Err(Invalid::SecondHeader);
                }
                (Some(_), _) => dump.read_header(&object)?,
                (_, Some(_)) => has_ended = true,
                _ if dump.names.len() > MAX_NAMES => {
                    return Err(Invalid::TooManyVariables);
                }
                _ => _ = dump.names.insert(line::subject(&object)?),
            }
            Ok(())
        })?;
        match dump.migrations {
            Some(_) if !has_ended => {
                return Err(dump.error(format!(
                    "the dump is incomplete: it lacks the line {{\"{END}\": true}}"
                )));
            }
            None if dump.names.is_empty() => return Err(dump.error("the file has no data")),
            _ => {}
        }
        let hash = hash.finalize();
        dump.hash = std::array::from_fn(|index| u64::from_le_bytes(hash.as_chunks().0[index]));
        Ok(dump)
    }

    fn read_header(&mut self, header: &Json) -> Result<(), Invalid> {
        if header[HEADER] != FORMAT {
            return Err(Invalid::Format);
        }
        let time = header.get("time").map(|it| {
            it.as_u64()
                .filter(|it| *it <= pasc_traces::MAX_TIME)
                .ok_or(Invalid::Time)
        });
        let numbered = |name: &Json| {
            Some((
                name.as_str()?
                    .strip_prefix("migration ")?
                    .split_once(' ')?
                    .0
                    .parse::<u16>()
                    .ok()?
                    .into(),
                name.as_str()?.to_owned(),
            ))
        };
        let migrations = header["migrations"]
            .as_array()
            .and_then(|names| names.iter().map(numbered).collect());
        (self.time, self.migrations) = (
            time.transpose()?,
            Some(migrations.ok_or(Invalid::Migrations)?),
        );
        Ok(())
    }

    fn error(&self, problem: impl std::fmt::Display) -> Failed {
        Failed::file(self.path.display(), refusal(problem))
    }

    /// Loading converts nothing, so the data must have had the program's migrations.
    fn check_migrations(&self, program: &Program) -> Result<(), Failed> {
        let Some(had) = self.migrations.as_ref().map(|it| it.values().next_back()) else {
            return Ok(());
        };
        let last = had.map_or("none".to_owned(), |it| format!("`{}`", brief(it)));
        match Schema::of(program).migrations().pop_last().map(|it| it.1) {
            wanted if wanted.as_ref() == had => Ok(()),
            Some(wanted) => Err(self.error(format!(
                "the program expects data after `{wanted}`, but the dump's last migration is {last}; load it with the version that it came from, and then deploy this one"
            ))),
            None => Err(self.error(format!(
                "the dump has had {last}, so a version from before that would misread it. If the program is a later one, add the line {last} to it"
            ))),
        }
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

    /// The processes of a node. Those that run the dump's program have its data.
    fn load(&self, plan: &Plan, node: usize, setting: &Setting) -> Result<Offline, Failed> {
        let failed = |error| Failed::file(self.path.display(), error);
        let mut offline = Offline::start(&setting.system, &setting.residents).map_err(failed)?;
        let heirs = heirs(plan, node, self.program(plan));
        for (resident, _) in setting.residents.iter().zip(heirs).filter(|it| it.1) {
            let machine = self.machine(resident.origin.clone())?;
            let origin = resident.origin.clone();
            offline
                .replace(origin, machine, self.hash[3])
                .map_err(failed)?;
        }
        offline.restore(true).map_err(failed)?;
        Ok(offline)
    }

    fn machine(&self, mut origin: Origin) -> Result<Machine, Failed> {
        self.check_migrations(&origin.program)?;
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
            origin.resume(state).map_err(pasc_service::Error::Upgrade)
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
        let (program, mut timers_set) = (&origin.program, 0);
        let mut options = pasc_service::offered_version(origin)
            .filter(|_| is_replicated(program))
            .map_or(origin.options.clone(), |it| it.options());
        options.limits.state_words = origin.options.limits.state_words;
        let mut loader = Loader::new(
            Verified::new(program).map_err(|why| self.error(why))?,
            &options.sealed(),
        )
        .map_err(|why| self.error(why))?;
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
        let time = self.time.filter(|_| !uses_std_service(&loader.schema));
        loader
            .finish(
                time,
                timers_set,
                &self.migrations.clone().unwrap_or_default(),
            )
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
        each_object(self.path, noun, |object| {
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
