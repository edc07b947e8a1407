//! Tells the programs of a project from their modules and test files.

use crate::project::{is_named_as_main, is_test_file, neighbours, uses};
use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

/// The files that each file uses directly, all by their canonical paths.
type Graph = BTreeMap<PathBuf, Vec<PathBuf>>;

/// Those of the files that are programs: not test files or their helpers, and not used by a program among them or nearby.
/// Of files that use each other, one is the program.
pub fn among(files: &[PathBuf]) -> Vec<PathBuf> {
    let canonical = |file: &PathBuf| file.canonicalize().unwrap_or_else(|_| file.clone());
    let given: BTreeSet<PathBuf> = files.iter().map(canonical).collect();
    let mut wanted: Vec<PathBuf> = neighbours(&given).map(|file| canonical(&file)).collect();
    wanted.extend(given);
    let mut graph = Graph::new();
    while let Some(file) = wanted.pop() {
        graph.entry(file).or_insert_with_key(|file| {
            let used = uses(file);
            wanted.extend(used.iter().cloned());
            used
        });
    }
    let programs = programs(&graph);
    let is_program = |file: &&PathBuf| programs.contains(&*canonical(file));
    files.iter().filter(is_program).cloned().collect()
}

fn programs(graph: &Graph) -> BTreeSet<&Path> {
    let tests = graph.iter().filter(|(file, _)| is_test_file(file));
    let (mut tested, mut helpers) = (BTreeSet::new(), BTreeSet::new());
    for (program, others) in tests.filter_map(|(_, used)| used.split_first()) {
        tested.insert(program.as_path());
        helpers.extend(others.iter().flat_map(|file| reached(graph, file)));
    }
    let signs = |file: &Path| (is_named_as_main(file), tested.contains(file));
    let candidates = graph.keys().map(PathBuf::as_path).filter(|file| {
        !is_test_file(file) && (signs(file) != (false, false) || !helpers.contains(file))
    });
    let mut candidates: Vec<_> = candidates.map(|it| (it, reached(graph, it))).collect();
    // A file comes before those that it uses. If they use it too, the most likely main file comes first.
    candidates.sort_by_key(|(file, all)| Reverse((all.len(), signs(file), graph[*file].len())));
    let (mut programs, mut used) = (BTreeSet::new(), BTreeSet::new());
    for (file, all) in candidates {
        if !used.contains(file) {
            programs.insert(file);
            used.extend(all);
        }
    }
    programs
}

/// A file and all that it uses, directly or not.
fn reached<'a>(graph: &'a Graph, file: &'a Path) -> BTreeSet<&'a Path> {
    let (mut reached, mut wanted) = (BTreeSet::new(), vec![file]);
    while let Some(file) = wanted.pop() {
        if reached.insert(file) {
            wanted.extend(graph[file].iter().map(PathBuf::as_path));
        }
    }
    reached
}
