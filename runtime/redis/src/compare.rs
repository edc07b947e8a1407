//! Reads keys again from both servers, and compares their types, elements and deadlines.

use crate::read::{self, Key, Kind};
use crate::server::Server;
use pasc_console::exit::Failed;
use std::collections::HashSet;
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
    let (ours, theirs) = (
        hashes(source, names, &hasher)?,
        hashes(target, names, &hasher)?,
    );
    let now = source.date_ms()?.max(target.date_ms()?);
    let is_exact = read::knows_deadlines(source) && read::knows_deadlines(target);
    let tolerance = if is_exact { 0 } else { TOLERANCE_MS };
    let mut found = Vec::new();
    for ((key, elements), (copy, copied)) in ours.into_iter().zip(theirs) {
        let deadlines = [key.expires, copy.expires].map(|it| it.unwrap_or(i64::MAX));
        let is_equal = key.type_name == copy.type_name
            && elements == copied
            && deadlines[0].abs_diff(deadlines[1]) <= tolerance;
        if !is_equal && deadlines[0].min(deadlines[1]) > now + tolerance as i64 {
            found.push(key.name);
        }
    }
    Ok(found)
}

/// Each key with the hashes of its elements.
fn hashes(
    server: &mut Server,
    names: &[Vec<u8>],
    hasher: &RandomState,
) -> Result<Vec<(Key, HashSet<u64>)>, Failed> {
    let keys = read::describe(server, names)?;
    let mut hashes = vec![HashSet::new(); keys.len()];
    read::pages(server, &keys, |pages| {
        for (index, page) in pages {
            let (is_list, known) = (keys[index].kind() == Some(Kind::List), &mut hashes[index]);
            for element in page {
                known.insert(hasher.hash_one((is_list.then_some(known.len()), element)));
            }
        }
        Ok(())
    })?;
    Ok(keys.into_iter().zip(hashes).collect())
}
