//! How the files of a folder use each other: which are programs, and which have to be compiled to cover the others.

use crate::project::{is_named_as_main, is_test_file, neighbours};
use pasc_lang::tree::{ItemKind, parse};
use pasc_lang::{MAX_SOURCE_BYTES, SourceFile, used_files};
use pasc_traces::bounded::read_text;
use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

/// What a file says about its place in a project.
#[derive(Default)]
struct Outline {
    /// The canonical paths of the files that it uses directly.
    uses: Vec<PathBuf>,
    has_tests: bool,
}

/// How some source files, and those that they use, use each other. Each file is read once.
#[derive(Default)]
pub struct Imports(BTreeMap<PathBuf, Outline>);

impl Imports {
    /// Reads these files and those that they lead to.
    pub fn read(files: &[PathBuf]) -> Imports {
        let mut imports = Imports::default();
        let mut wanted: Vec<PathBuf> = files.iter().map(|file| canonical(file)).collect();
        while let Some(file) = wanted.pop() {
            imports.0.entry(file).or_insert_with_key(|file| {
                let outline = outline(file).unwrap_or_default();
                wanted.extend(outline.uses.iter().cloned());
                outline
            });
        }
        imports
    }

    /// Whether a file has tests, which run only if it is compiled as a program of its own.
    pub fn has_tests(&self, file: &Path) -> bool {
        self.0.get(&canonical(file)).is_some_and(|it| it.has_tests)
    }

    /// The canonical paths of a file and of all those that it uses, directly or not.
    pub(crate) fn reached_from(&self, file: &Path) -> BTreeSet<&Path> {
        let start = self.0.get_key_value(&canonical(file));
        let mut wanted = Vec::from_iter(start.map(|(path, _)| path));
        let mut reached = BTreeSet::new();
        while let Some(file) = wanted.pop() {
            if reached.insert(file.as_path()) {
                wanted.extend(self.0.get(file).into_iter().flat_map(|it| &it.uses));
            }
        }
        reached
    }

    /// The files that are certainly programs: those that are named as main files, and those that test files test.
    pub(crate) fn programs(&self) -> BTreeSet<&Path> {
        let programs = self
            .0
            .iter()
            .filter_map(|(file, outline)| match is_test_file(file) {
                true => outline.uses.first(),
                false => is_named_as_main(file).then_some(file),
            });
        programs.map(PathBuf::as_path).collect()
    }

    /// The files that no program uses, except tests and their helpers. Of files that use each other, the most
    /// likely one is the program, or several if nothing tells them apart.
    fn likely_programs(&self) -> BTreeSet<&Path> {
        let tests = self.0.iter().filter(|(file, _)| is_test_file(file));
        let (mut tested, mut helpers) = (BTreeSet::new(), BTreeSet::new());
        for (program, others) in tests.filter_map(|(_, it)| it.uses.split_first()) {
            tested.insert(program.as_path());
            helpers.extend(others.iter().flat_map(|file| self.reached_from(file)));
        }
        let signs = |file: &Path| (is_named_as_main(file), tested.contains(file));
        let candidates = self.0.keys().map(PathBuf::as_path).filter(|file| {
            !is_test_file(file) && (signs(file) != (false, false) || !helpers.contains(file))
        });
        let mut candidates: Vec<_> = candidates.map(|it| (it, self.reached_from(it))).collect();
        // A file comes before those that it uses. If they use it too, the most likely main file comes first.
        let rank =
            |file: &Path, all: &BTreeSet<_>| (all.len(), signs(file), self.0[file].uses.len());
        candidates.sort_by_key(|(file, all)| Reverse(rank(file, all)));
        let (mut programs, mut used) = (BTreeSet::new(), BTreeSet::new());
        for equals in candidates.chunk_by(|a, b| rank(a.0, &a.1) == rank(b.0, &b.1)) {
            let found: Vec<_> = equals.iter().filter(|it| !used.contains(it.0)).collect();
            programs.extend(found.iter().map(|it| it.0));
            used.extend(found.iter().flat_map(|it| it.1.iter().copied()));
        }
        programs
    }

    /// The files that `is_wanted`, and as few others as it takes to reach all. They keep their order.
    pub fn cover(&self, files: &[PathBuf], is_wanted: impl Fn(&Path) -> bool) -> Vec<PathBuf> {
        let reach = files
            .iter()
            .map(|file| (file, is_wanted(file), self.reached_from(file)));
        let mut reach: Vec<_> = reach.collect();
        // A file reaches more than those that it uses, unless they are in a cycle, where any will do.
        reach.sort_by_key(|(_, is_wanted, reached)| (!is_wanted, Reverse(reached.len())));
        let (mut covered, mut chosen) = (BTreeSet::new(), BTreeSet::new());
        for (file, is_wanted, reached) in reach {
            if is_wanted || !reached.is_subset(&covered) {
                covered.extend(reached);
                chosen.insert(file);
            }
        }
        let chosen = files.iter().filter(|file| chosen.contains(file));
        chosen.cloned().collect()
    }
}

/// Those of the files that are programs, and not modules of a program among them or nearby.
pub(crate) fn programs_among(files: &[PathBuf]) -> Vec<PathBuf> {
    let given: BTreeSet<PathBuf> = files.iter().map(|file| canonical(file)).collect();
    let all: Vec<PathBuf> = neighbours(&given).chain(files.iter().cloned()).collect();
    let imports = Imports::read(&all);
    let programs = imports.likely_programs();
    let is_program = |file: &&PathBuf| programs.contains(&*canonical(file));
    files.iter().filter(is_program).cloned().collect()
}

/// The one path of a file, or the path as it is if there is no such file.
pub(crate) fn canonical(file: &Path) -> PathBuf {
    file.canonicalize().unwrap_or_else(|_| file.to_owned())
}

fn outline(file: &Path) -> Option<Outline> {
    // Opening a pipe would wait for whoever writes to it.
    let is_source = file.is_file() && file.extension().is_some_and(|it| it == "pasc");
    let text = is_source.then(|| read_text(file, MAX_SOURCE_BYTES, "a source file").ok())??;
    let uses = used_files("", &text).into_iter();
    let uses = uses.filter_map(|key| file.with_file_name(key).canonicalize().ok());
    let has_tests = text.contains("test") && {
        let items = parse(&SourceFile::new("", text.as_str())).program.items;
        items.iter().any(|it| matches!(it.kind, ItemKind::Test(_)))
    };
    Some(Outline {
        uses: uses.collect(),
        has_tests,
    })
}
