//! Deploys generated versions in any order, with rollbacks, dumps and restores in between.
//!
//! A deploy must give the model's data and name what it discards, or be refused and change nothing. Its rehearsal must agree.

mod model;
mod subject;
mod versions;

use model::{Data, Model};
use pasc_vm::Value;
use pasc_vm::seeded::SplitMix64;
use pasc_vm::upgrade::force_rollback;
use std::collections::BTreeMap;
use subject::{Subject, compile};
use versions::{DEFAULT, Version, pick};

fn write(subject: &mut Subject, model: &mut Model, version: &Version, random: &mut SplitMix64) {
    for (name, fields) in &version.shape {
        // The largest is too much for a conversion in place.
        let count = match random.below(400) {
            0 => 40_000,
            choice => [0, 0, 1, 3, 20, 300][choice as usize % 6],
        };
        let from = random.below(30) as i64;
        let last = [DEFAULT, DEFAULT, 8, 20, 60][random.below(5) as usize];
        subject.put([*name as i64, from, from + count, last]);
        let mut row = BTreeMap::from_iter(fields.iter().map(|it| (*it, DEFAULT)));
        row.insert(fields[fields.len() - 1], last);
        let rows = model.data.get_mut(name).unwrap();
        rows.extend((from..from + count).map(|key| (key, row.clone())));
    }
}

fn holds(subject: &mut Subject, data: &Data, version: &Version) -> bool {
    version.shape.iter().all(|(name, fields)| {
        let Ok(Some(Value::Map(mut found))) = subject.machine.variable(&format!("v{name}")) else {
            return false;
        };
        found.sort();
        let record =
            |row: &model::Row| Value::Record(fields.iter().map(|it| Value::Int(row[it])).collect());
        let expected = data[name]
            .iter()
            .map(|(key, row)| (Value::Int(*key), record(row)));
        found.into_iter().eq(expected)
    })
}

/// Runs one history, and counts what has happened in it.
fn run(seed: u64, seen: &mut BTreeMap<&str, u32>) {
    let (random, is_service) = (&mut SplitMix64(seed), !seed.is_multiple_of(3));
    let versions = versions::generate(random, 7);
    let programs = Vec::from_iter(versions.iter().map(|it| compile(&it.source, is_service)));
    let mut model = Model::new(&versions, random.below(2) as usize);
    let mut subject = Subject::start(&programs[model.current]);
    for _ in 0..10 {
        let (current, old) = (model.current, &versions[model.current]);
        write(&mut subject, &mut model, old, random);
        match random.below(8) {
            0 => subject.dump_and_load(),
            1 => subject.restore(),
            _ => {}
        }
        let children = (0..versions.len()).filter(|it| versions[*it].parent == Some(current));
        let child = pick(random, children).filter(|_| random.below(2) == 0);
        let next = child
            .or_else(|| pick(random, (0..versions.len()).filter(|it| *it != current)))
            .unwrap();
        let is_forced =
            old.migrations.starts_with(&versions[next].migrations) && random.below(4) == 0;
        let mut program = programs[next].clone();
        if is_forced {
            force_rollback(&mut program);
        }
        let (rehearsed, deployed) = (subject.rehearse(&program), subject.deploy(&program));
        let expected = model.deploy(&versions, next, is_forced, is_service);
        let story = format!(
            "seed {seed}, {current} to {next} after {:?}, forced: {is_forced}, gives {deployed:?}\n{}\n{}",
            model.known, old.source, versions[next].source
        );
        assert_eq!(
            rehearsed.is_ok(),
            deployed.is_ok(),
            "{rehearsed:?}; {story}"
        );
        let kind = match (deployed, expected) {
            (Ok(_), Err(reason)) => panic!("it {reason}; {story}"),
            (Ok(log), Ok((after, lost))) => {
                assert!(lost.iter().all(|it| log.contains(it)), "{lost:?}; {story}");
                let is_back = model.has_run_earlier(next);
                model = after;
                match (is_forced, lost.is_empty()) {
                    (true, _) => "forced",
                    (_, false) => "names a loss",
                    _ if is_back => "goes back",
                    _ => "goes on",
                }
            }
            (Err(_), Err(reason)) => reason,
            // Guards judge by types, so they also refuse where no row would suffer. An ordinary step must work, though.
            (Err(why), Ok(_)) => {
                let is_ordinary = child.is_some()
                    && !model.has_run_earlier(next)
                    && !model.repeats_drop(&versions[next])
                    && !model.is_rolled_back(&versions);
                assert!(!is_ordinary || why.contains("would erase"), "{story}");
                "is refused to be safe"
            }
        };
        *seen.entry(kind).or_default() += 1;
        assert!(
            holds(&mut subject, &model.data, &versions[model.current]),
            "{story}"
        );
    }
}

#[test]
#[ignore = "second tier: slow"]
fn each_deploy_gives_the_data_of_the_model_or_changes_nothing() {
    let mut seen = BTreeMap::new();
    let count = if crate::common::is_full() { 2_000 } else { 100 };
    (0..count).for_each(|seed| run(seed, &mut seen));
    println!("{seen:#?}");
    assert!(
        seen.len() == 10 && seen.values().all(|count| *count > 2),
        "{seen:?}"
    );
}
