//! Deploys generated chains of five versions in any order, beside a model that knows only the edits between them.
//!
//! Every variable is a map of records. A deploy must give the model's data, or be refused for a reason that the model has too.

use super::bench::compile;
use super::migrations::Deployed;
use pasc_vm::Value;
use pasc_vm::seeded::SplitMix64;
use std::collections::BTreeMap;

#[derive(Clone, Default, PartialEq, Debug)]
struct Table {
    fields: usize,
    rows: BTreeMap<i64, Vec<i64>>,
}

/// By the number in the name of each variable.
type Data = BTreeMap<usize, Table>;

/// The last three are migrations.
#[derive(Clone, Copy, Debug)]
enum Edit {
    Code,
    Add(usize),
    Drop(usize),
    Field(usize),
    Scale(usize),
    Rekey(usize),
    Rename(usize, usize),
}

const DEFAULT: i64 = 7;

impl Edit {
    fn apply(self, data: &mut Data) {
        match self {
            Edit::Code => {}
            Edit::Add(name) => {
                _ = data.insert(
                    name,
                    Table {
                        fields: 1,
                        ..Table::default()
                    },
                )
            }
            Edit::Drop(name) => _ = data.remove(&name),
            Edit::Field(name) => {
                let table = data.get_mut(&name).unwrap();
                table.fields += 1;
                table.rows.values_mut().for_each(|row| row.push(DEFAULT));
            }
            Edit::Scale(name) => data
                .get_mut(&name)
                .unwrap()
                .rows
                .values_mut()
                .for_each(|row| row[0] *= 3),
            Edit::Rekey(name) => {
                data.get_mut(&name).unwrap().rows = data[&name]
                    .rows
                    .iter()
                    .map(|(key, row)| (key + 1, row.clone()))
                    .collect()
            }
            Edit::Rename(from, to) => {
                let table = data.remove(&from).unwrap();
                data.insert(to, table);
            }
        }
    }

    /// `None` if that would lose data, or change its meaning.
    fn undo(self, data: &mut Data, shape: &Data) -> Option<()> {
        match self {
            Edit::Code => Some(()),
            Edit::Add(name) => data.remove(&name)?.rows.is_empty().then_some(()),
            Edit::Drop(name) => data
                .insert(name, shape[&name].clone())
                .is_none()
                .then_some(()),
            Edit::Field(name) => {
                let table = data.get_mut(&name)?;
                table.fields -= 1;
                table
                    .rows
                    .values_mut()
                    .all(|row| row.pop() == Some(DEFAULT))
                    .then_some(())
            }
            _ => None,
        }
    }

    /// The variable that it writes, and what follows the migration's name. `shape` is that before the edit.
    fn migration(self, number: usize, shape: &Data) -> Option<(usize, String)> {
        let (from, to, shift) = match self {
            Edit::Scale(name) => {
                return Some((
                    name,
                    format!(" {{ for key in v{name}.keys() {{ v{name}[key].f0 *= 3 }} }}"),
                ));
            }
            Edit::Rekey(name) => (name, name, 1),
            Edit::Rename(from, to) => (from, to, 0),
            _ => return None,
        };
        let values: String = (0..shape[&from].fields)
            .map(|it| format!("f{it}: row.f{it}, "))
            .collect();
        let types = record(&format!("Was{number}"), &shape[&from])
            + &format!("record Old{number} {{ v{from}: map<int, Was{number}> = {{}} }}");
        Some((
            to,
            format!(
                "(old: Old{number}) {{ for key, row in old.v{from} {{ v{to}[key + {shift}] = Row{to} {{ {values} }} }} }}\n{types}"
            ),
        ))
    }
}

fn record(name: &str, table: &Table) -> String {
    format!(
        "record {name} {{ {} }}\n",
        String::from_iter((0..table.fields).map(|it| format!("f{it}: int = {DEFAULT}, ")))
    )
}

struct Chain {
    /// `edits[n]` leads from version `n` to the next.
    edits: Vec<Edit>,
    shapes: Vec<Data>,
    sources: Vec<String>,
}

impl Chain {
    fn new(random: &mut SplitMix64) -> Chain {
        let (mut shape, mut chain) = (
            Data::new(),
            Chain {
                edits: Vec::new(),
                shapes: Vec::new(),
                sources: Vec::new(),
            },
        );
        (0..2).for_each(|name| Edit::Add(name).apply(&mut shape));
        for new in 2..7 {
            chain.shapes.push(shape.clone());
            chain.sources.push(chain.source(random));
            let any = *shape
                .keys()
                .nth(random.below(shape.len() as u64) as usize)
                .unwrap();
            let last = if shape.len() > 1 {
                Edit::Drop(any)
            } else {
                Edit::Code
            };
            let edit = [
                Edit::Code,
                Edit::Add(new),
                Edit::Field(any),
                Edit::Field(any),
                Edit::Scale(any),
                Edit::Rekey(any),
                Edit::Rename(any, new),
                last,
            ][random.below(8) as usize];
            edit.apply(&mut shape);
            chain.edits.push(edit);
        }
        chain
    }

    /// That of the latest shape. Earlier migrations stay, lose their bodies or go.
    fn source(&self, random: &mut SplitMix64) -> String {
        let (version, shape) = (self.edits.len(), self.shapes.last().unwrap());
        let mut variables = Vec::from_iter(shape.keys().map(|it| {
            format!(
                "v{it}: {}map<int, Row{it}>",
                if random.below(5) == 0 { "ordered_" } else { "" }
            )
        }));
        variables.rotate_left(random.below(shape.len() as u64) as usize);
        let mut text = format!(
            "state {{ {} }}\nmessage Version{version}\nmessage Put {{ name: int, from: int, to: int, last: int }}\n",
            variables.join(", ")
        );
        for (name, table) in shape {
            text += &record(&format!("Row{name}"), table);
            text += &format!(
                "on Put(m) when m.name == {name} {{ for key in m.from..m.to {{ v{name}[key] = Row{name} {{ f{}: m.last }} }} }}\n",
                table.fields - 1
            );
        }
        text.extend(
            (0..version + 2)
                .filter(|it| !shape.contains_key(it))
                .map(|it| format!("drop v{it}\n")),
        );
        let migrations = Vec::from_iter(
            (0..version)
                .filter_map(|it| Some((it, self.edits[it].migration(it, &self.shapes[it])?))),
        );
        for (number, (edit, (written, body))) in (1..).zip(&migrations) {
            match random.below(5) {
                choice if edit + 1 == version || choice > 1 && shape.contains_key(written) => {
                    text += &format!("migration {number} step{edit}{body}\n")
                }
                0 if number < migrations.len() => {}
                _ => text += &format!("migration {number} step{edit}\n"),
            }
        }
        text
    }

    fn migrations_before(&self, version: usize) -> usize {
        (0..version)
            .filter(|it| self.edits[*it].migration(0, &self.shapes[*it]).is_some())
            .count()
    }

    fn expected(&self, mut data: Data, from: usize, to: usize) -> Option<Data> {
        (from..to).for_each(|it| self.edits[it].apply(&mut data));
        (to..from)
            .rev()
            .try_for_each(|it| self.edits[it].undo(&mut data, &self.shapes[it]))?;
        Some(data)
    }
}

fn write(shop: &mut Deployed, data: &mut Data, random: &mut SplitMix64) {
    for (name, table) in data {
        // The largest is too much for a conversion in place.
        let count = if random.below(150) == 0 {
            40_000
        } else {
            [0, 0, 1, 3, 20, 1_100][random.below(6) as usize]
        };
        let (from, last) = (random.below(30) as i64, DEFAULT + random.below(2) as i64);
        shop.send("Put", &[*name as i64, from, from + count, last]);
        table.rows.extend(
            (from..from + count)
                .map(|key| (key, [vec![DEFAULT; table.fields - 1], vec![last]].concat())),
        );
    }
}

fn holds(shop: &mut Deployed, data: &Data) -> bool {
    data.iter().all(|(name, table)| {
        let Ok(Some(Value::Map(mut found))) = shop.0.variable(&format!("v{name}")) else {
            return false;
        };
        found.sort();
        found.into_iter().eq(table.rows.iter().map(|(key, row)| {
            (
                Value::Int(*key),
                Value::Record(row.iter().copied().map(Value::Int).collect()),
            )
        }))
    })
}

#[test]
#[ignore = "second tier: slow"]
fn each_deploy_gives_the_data_of_the_model_or_changes_nothing() {
    let mut seen = BTreeMap::new();
    for seed in 0..if std::env::var_os("PASC_FULL").is_some() {
        2_000
    } else {
        100
    } {
        let random = &mut SplitMix64(seed);
        let chain = Chain::new(random);
        let programs = Vec::from_iter(chain.sources.iter().map(|it| compile("shop.pasc", it)));
        let mut current = random.below(2) as usize;
        let (mut shop, mut data, mut known) = (
            Deployed::new(&chain.sources[current]),
            chain.shapes[current].clone(),
            vec![current],
        );
        for _ in 0..8 {
            write(&mut shop, &mut data, random);
            let next = if random.below(2) == 0 {
                (current + 1).min(4)
            } else {
                random.below(5) as usize
            };
            // A version that has never run and has no migration looks like a new one that has deleted them.
            if !known.contains(&next)
                && chain.migrations_before(next) == 0
                && chain.migrations_before(current) > 0
            {
                continue;
            }
            let result = if seed % 2 == 0 {
                shop.restart_with(&programs[next])
            } else {
                shop.switch_to(&programs[next]).map(drop)
            };
            let (expected, story) = (
                chain.expected(data.clone(), current, next),
                format!(
                    "seed {seed}, {current} to {next} of {:?}: {result:?}",
                    chain.edits
                ),
            );
            let kind = if next < current {
                "back"
            } else if next > current + 1 {
                "skip"
            } else {
                "step"
            };
            *seen.entry((kind, result.is_ok())).or_insert(0) += 1;
            // A version counts as earlier only if it first ran before the present one.
            let is_earlier = known
                .iter()
                .take_while(|it| **it != current)
                .any(|it| *it == next);
            match (result, kind) {
                (Ok(()), _) => (data, current) = (expected.expect(&story), next),
                (Err(why), "skip") => assert!(why.contains("first deploy"), "{story}"),
                (Err(_), _) => assert!(
                    kind == "back" && (expected.is_none() || !is_earlier),
                    "{story}"
                ),
            }
            known.push(current);
            assert!(holds(&mut shop, &data), "{story}");
        }
    }
    println!("{seen:?}");
    assert!(
        seen.len() == 5 && seen.values().all(|count| *count > 5),
        "{seen:?}"
    );
}
