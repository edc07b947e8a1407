//! Reads keys again from both servers, and compares their types, elements and deadlines.

use crate::transfer::read::{self, Key, Kind};
use crate::transfer::server::Server;
use pasc_console::exit::Failed;
use std::collections::{HashMap, HashSet};
use std::hash::{BuildHasher, RandomState};

/// How far deadlines may differ if one was computed from a remaining time.
const TOLERANCE_MS: u64 = 2000;

/// The keys that differ. One that has expired meanwhile does not count.
pub(crate) fn differing(
    source: &mut Server,
    target: &mut Server,
    names: &[Vec<u8>],
) -> Result<Vec<Vec<u8>>, Failed> {
    let hasher = RandomState::new();
    let keys = read::describe(source, names)?;
    let ours = hashes(source, &keys, &hasher)?;
    let copies = read::describe(target, names)?;
    let theirs = hashes(target, &copies, &hasher)?;
    let last_ids = |server: &mut Server, keys| -> Result<HashMap<_, _>, Failed> {
        let streams = read::streams(server, keys)?.into_iter();
        Ok(streams
            .filter_map(|(index, it)| Some((index, it.last_id?)))
            .collect())
    };
    let (our_ids, their_ids) = (last_ids(source, &keys)?, last_ids(target, &copies)?);
    let now = source.date_ms()?.max(target.date_ms()?);
    let is_exact = read::knows_deadlines(source) && read::knows_deadlines(target);
    let tolerance = if is_exact { 0 } else { TOLERANCE_MS };
    let mut found = Vec::new();
    for (index, (key, copy)) in keys.iter().zip(&copies).enumerate() {
        let deadlines = [key.expires, copy.expires].map(|it| it.unwrap_or(i64::MAX));
        let is_equal = key.type_name == copy.type_name
            && ours[index] == theirs[index]
            && our_ids
                .get(&index)
                .zip(their_ids.get(&index))
                .is_none_or(|(a, b)| a == b)
            && deadlines[0].abs_diff(deadlines[1]) <= tolerance;
        if !is_equal && deadlines[0].min(deadlines[1]) > now + tolerance as i64 {
            found.push(key.name.clone());
        }
    }
    Ok(found)
}

/// The hashes of the elements of each key.
fn hashes(
    server: &mut Server,
    keys: &[Key],
    hasher: &RandomState,
) -> Result<Vec<HashSet<u64>>, Failed> {
    let mut hashes = vec![HashSet::new(); keys.len()];
    read::pages(server, keys, |pages| {
        for (index, page) in pages {
            let (is_list, known) = (keys[index].kind() == Some(Kind::List), &mut hashes[index]);
            for element in page {
                known.insert(hasher.hash_one((is_list.then_some(known.len()), element)));
            }
        }
        Ok(())
    })?;
    Ok(hashes)
}
