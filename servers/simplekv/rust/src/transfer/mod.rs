//! Copies all data between a running Redis and a running SimpleKV, in either direction.
//!
//! This code is not hardened, and the source may change under it. So it reads both servers again afterwards, and compares them.

mod compare;
mod read;
mod server;
mod write;

pub use server::Server;

use pasc_console::exit::Failed;
use pasc_console::progress::Shared;
use pasc_console::report::{count, is_terminal, say};
use redis::{Value, cmd};
use std::collections::{BTreeSet, HashMap, HashSet};
use std::time::{Duration, Instant};

/// Without a terminal, progress is a line this often.
const LOG_EVERY: Duration = Duration::from_secs(5);
const SHOWN_KEY_BYTES: usize = 200;

/// The result of a copy. Each loss and difference has been named on stderr.
#[derive(Default)]
pub struct Outcome {
    /// The keys that are equal on both sides.
    pub verified: usize,
    /// The keys and other things that could not be carried.
    pub lost: usize,
    /// The keys that were copied, but are not equal.
    pub differing: usize,
}

/// Copies the keys of all sources. The target must be empty, unless `replace` allows emptying it.
pub fn copy(sources: &mut [Server], target: &mut Server, replace: bool) -> Result<Outcome, Failed> {
    check(sources, target, replace)?;
    if replace {
        target.ask::<()>(&cmd("FLUSHALL"))?;
    }
    let mut outcome = Outcome::default();
    for source in sources.iter_mut() {
        name_other_losses(source, &mut outcome)?;
    }
    let mut skipped = HashSet::new();
    each_batch(
        sources,
        target,
        "copying",
        false,
        |database, source, target, names| {
            let keys = read::describe(source, names)?;
            let losses = write::copy(source, target, &keys)?;
            for (index, reason) in losses.whole {
                outcome.lose(&format!(
                    "{} is not copied: {reason}",
                    shown(database, &names[index])
                ));
                skipped.insert((database, names[index].clone()));
            }
            for (index, reason) in losses.partial {
                outcome.lose(&format!("{}: {reason}", shown(database, &names[index])));
            }
            Ok(())
        },
    )?;
    let seen = each_batch(
        sources,
        target,
        "verifying",
        true,
        |database, source, target, names| {
            let mut names = names.to_vec();
            names.retain(|name| !skipped.contains(&(database, name.clone())));
            for name in compare::differing(source, target, &names)? {
                outcome.differ(database, &name);
                skipped.insert((database, name.to_vec()));
            }
            Ok(())
        },
    )?;
    outcome.verified = seen.difference(&skipped).count();
    target.read_info()?;
    for database in target.databases("keys").into_keys() {
        target.select(database)?;
        target.scan(|_, names| {
            let extra = names
                .iter()
                .filter(|name| !seen.contains(&(database, name.to_vec())));
            extra.for_each(|name| outcome.differ(database, name));
            Ok(())
        })?;
    }
    Ok(outcome)
}

/// Refuses a copy that would be incomplete, or would mix with other data.
fn check(sources: &mut [Server], target: &mut Server, replace: bool) -> Result<(), Failed> {
    let refuse = |server: &Server, why: &str| Err(Failed::usage(format!("{} {why}", server.name)));
    let given = BTreeSet::from_iter(sources.iter().filter_map(Server::holder)).len();
    if let Some(other) = sources
        .iter()
        .find(|it| it.field("placement") != sources[0].field("placement"))
    {
        return refuse(
            other,
            "divides the keys unlike the first source; give nodes of one cluster, once `pasc status --ready` succeeds",
        );
    }
    for source in sources {
        // A missing permission should show before the target is emptied.
        source.date_ms()?;
        source.ask::<Value>(source.on_all_keys("SCAN").arg(0))?;
        let needed = holders(source)?;
        if given < needed {
            return refuse(
                source,
                &format!(
                    "has only some of the keys; give `--source` for {needed} different nodes that own keys"
                ),
            );
        }
        for database in source.databases("keys").into_keys() {
            if !target.select(database)? {
                return refuse(
                    target,
                    &format!("has no database {database}; create it with a higher `databases`"),
                );
            }
        }
    }
    let keys: usize = target.databases("keys").values().sum();
    if target.field("cluster_enabled") == "1" {
        refuse(
            target,
            "is a Redis Cluster; copy to a single server, and then use `redis-cli --cluster import`",
        )
    } else if holders(target)? > 1 && (keys > 0 || replace) {
        refuse(
            target,
            "has only some of the keys, so it cannot be emptied from here; send `LOCAL FLUSHALL` to each of its nodes, and leave out `--replace`",
        )
    } else if keys > 0 && !replace {
        refuse(
            target,
            &format!(
                "already has {}; `--replace` deletes all of them first",
                count(keys, "key")
            ),
        )
    } else {
        Ok(())
    }
}

/// How many nodes have to be asked to see all keys.
fn holders(server: &mut Server) -> Result<usize, Failed> {
    if server.field("cluster_enabled") != "1" {
        return Ok(server.field("nodes_to_scan").parse().unwrap_or(1));
    }
    let info: String = server.ask(cmd("CLUSTER").arg("INFO"))?;
    Ok(info
        .lines()
        .find_map(|it| it.strip_prefix("cluster_size:")?.parse().ok())
        .unwrap_or(1))
}

fn name_other_losses(source: &mut Server, outcome: &mut Outcome) -> Result<(), Failed> {
    let lists = source.ask_all([
        cmd("FUNCTION").arg("LIST").clone(),
        cmd("ACL").arg("USERS").clone(),
    ])?;
    let length = |list: &Value| list.as_sequence().map_or(0, <[Value]>::len);
    for (number, what) in [
        (length(&lists[0]), "libraries of functions"),
        (
            length(&lists[1]).saturating_sub(1),
            "users besides `default`",
        ),
        (
            source.databases("subexpiry").values().sum(),
            "TTLs of single fields, by hash",
        ),
    ] {
        if number > 0 {
            outcome.lose(&format!(
                "not copied from {}: {what} ({number})",
                source.name
            ));
        }
    }
    Ok(())
}

/// Visits each key once, or once in each source that has it, with its database selected on both sides. Returns all of them.
fn each_batch(
    sources: &mut [Server],
    target: &mut Server,
    activity: &str,
    in_each_source: bool,
    mut visit: impl FnMut(u32, &mut Server, &mut Server, &[Vec<u8>]) -> Result<(), Failed>,
) -> Result<HashSet<(u32, Vec<u8>)>, Failed> {
    sources.iter_mut().try_for_each(Server::read_info)?;
    let total: usize = sources
        .iter()
        .flat_map(|it| it.databases("keys").into_values())
        .sum();
    let (progress, mut logged, mut done) = (Shared::new(), Instant::now(), 0);
    let mut seen = HashMap::new();
    for (index, source) in sources.iter_mut().enumerate() {
        for database in source.databases("keys").into_keys() {
            if !source.select(database)? || !target.select(database)? {
                return Err(Failed::io(format!(
                    "cannot select database {database} on both servers"
                )));
            }
            source.scan(|source, mut names| {
                done += names.len();
                names.retain(|name| {
                    let previous = seen.insert((database, name.clone()), index);
                    previous.is_none_or(|other| in_each_source && other != index)
                });
                visit(database, source, target, &names)?;
                let line = format!(
                    "{activity}: {} % of {}",
                    (100 * done / total.max(1)).min(100),
                    count(total, "key")
                );
                if !is_terminal() && logged.elapsed() >= LOG_EVERY {
                    logged = Instant::now();
                    say(&line);
                }
                progress.show(|_| line);
                Ok(())
            })?;
        }
    }
    Ok(seen.into_keys().collect())
}

fn shown(database: u32, name: &[u8]) -> String {
    let (start, rest) = name.split_at(name.len().min(SHOWN_KEY_BYTES));
    let more = if rest.is_empty() { "" } else { "…" };
    format!(
        "the key \"{}{more}\" of database {database}",
        start.escape_ascii()
    )
}

impl Outcome {
    fn lose(&mut self, what: &str) {
        self.lost += 1;
        say(format!("warning: {what}"));
    }

    fn differ(&mut self, database: u32, name: &[u8]) {
        self.differing += 1;
        say(format!("warning: {} differs", shown(database, name)));
    }
}
