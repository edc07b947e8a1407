//! Makes names unambiguous: where two things would share a name, the second becomes `name#2`.

use pasc_vm::Program;
use pasc_vm::types::{Type, TypeTable};
use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet, BinaryHeap};
use std::ops::RangeInclusive;

/// A use of a name over a range of the code. Claims with the same name and key mean the same thing.
pub(super) struct Claim<K> {
    pub(super) name: String,
    pub(super) key: K,
    pub(super) range: RangeInclusive<usize>,
}

/// A name for each claim. Different things get the same name only if their ranges do not overlap, so a suffix depends only on
/// the things around it, and not on how many came before.
pub(super) fn resolve<K: Ord>(claims: &[Claim<K>]) -> Vec<String> {
    let mut extents: BTreeMap<(&str, &K), (usize, usize)> = BTreeMap::new();
    for claim in claims {
        let (start, end) = claim.range.clone().into_inner();
        let extent = extents
            .entry((&claim.name, &claim.key))
            .or_insert((start, end));
        *extent = (extent.0.min(start), extent.1.max(end));
    }
    let mut extents = Vec::from_iter(extents);
    extents.sort_by_key(|((name, _), extent)| (*name, *extent));
    let mut numbers = BTreeMap::new();
    for namesakes in extents.chunk_by(|left, right| left.0.0 == right.0.0) {
        let mut taken = BinaryHeap::new();
        let mut free = BTreeSet::new();
        for (thing, (start, end)) in namesakes {
            while let Some(&Reverse((until, number))) = taken.peek()
                && until < *start
            {
                free.insert(number);
                taken.pop();
            }
            let number = free.pop_first().unwrap_or(taken.len());
            taken.push(Reverse((*end, number)));
            numbers.insert(*thing, number);
        }
    }
    let name =
        |claim: &Claim<K>| numbered(&claim.name, numbers[&(claim.name.as_str(), &claim.key)]);
    claims.iter().map(name).collect()
}

pub(super) fn numbered(name: &str, earlier: usize) -> String {
    match earlier {
        0 => name.to_owned(),
        _ => format!("{name}#{}", earlier + 1),
    }
}

/// The names, all different. `rank` orders those that were equal, and is called only for them.
pub(super) fn ranked<R: Ord>(names: &[&str], mut rank: impl FnMut(usize) -> R) -> Vec<String> {
    let mut indices = Vec::from_iter(0..names.len());
    indices.sort_by_key(|index| names[*index]);
    let mut distinct = vec![String::new(); names.len()];
    for namesakes in indices.chunk_by_mut(|left, right| names[*left] == names[*right]) {
        namesakes.sort_by_cached_key(|index| rank(*index));
        for (earlier, index) in namesakes.iter().enumerate() {
            distinct[*index] = numbered(names[*index], earlier);
        }
    }
    distinct
}

/// The program's types, in which no two records or enums, and no two parameters or constants, have the same name.
pub(super) fn types(program: &Program) -> TypeTable {
    let table = &program.types;
    let mut types = Vec::from(table.clone());
    if let Some(Type::Record { fields, .. }) = types.get_mut(program.params_record.0 as usize) {
        let values = super::types::defaults(program);
        let names = Vec::from_iter(fields.iter().map(|field| field.name.as_str()));
        let value = |index: usize| {
            let value = values.get(&(program.params_record, index as u32));
            value.map(|value| value.display(table, fields[index].ty).to_string())
        };
        let names = ranked(&names, value);
        for (field, name) in fields.iter_mut().zip(names) {
            field.name = name;
        }
    }
    let declared = Vec::from_iter(types.iter_mut().filter_map(|ty| match ty {
        Type::Record { name, .. } | Type::Enum { name, .. } => Some(name),
        _ => None,
    }));
    let names = Vec::from_iter(declared.iter().map(|name| name.as_str()));
    let names = ranked(&names, |index| index);
    for (name, distinct) in declared.into_iter().zip(names) {
        *name = distinct;
    }
    TypeTable::try_from(types).unwrap_or_else(|_| table.clone())
}

/// The names of the functions. Where modules use the same name, a hash of the parameters' types follows it: unlike a count, that
/// stays the same when another such function appears.
pub(super) fn functions(program: &Program) -> Vec<String> {
    let mut counts: BTreeMap<&str, usize> = BTreeMap::new();
    for function in &program.functions {
        *counts.entry(&function.name).or_default() += 1;
    }
    let names = program.functions.iter().map(|function| {
        if counts[function.name.as_str()] == 1 {
            return function.name.clone();
        }
        let types = String::from_iter(
            function
                .params
                .iter()
                .map(|parameter| program.types.name(parameter.ty)),
        );
        let hash = types.bytes().fold(0u16, |hash, byte| {
            hash.wrapping_mul(31).wrapping_add(byte.into())
        });
        format!("{}#{hash:04x}", function.name)
    });
    names.collect()
}
