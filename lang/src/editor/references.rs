//! Finds all uses of a name in the programs of a project.
//!
//! One use can stand for several declarations: a field in `on A or B`, or a type that each user of a module declares for
//! itself. These declarations have to keep one name, so they count as one symbol.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use super::context::Tokens;
use super::index::{Index, Mention, Origin, Place, mentions};
use crate::source::MAX_SOURCE_BYTES;

/// Source files, and the programs that they form. A test file counts as a program.
#[derive(Clone, Debug, Default)]
pub struct Project<'a> {
    /// The text of each file. Its index is the number of the file.
    pub texts: Vec<&'a str>,
    /// What messages call each file.
    pub labels: Vec<String>,
    /// The files of each program, the main file first, by their [names](crate::SourceFile::name) and numbers.
    pub programs: Vec<Vec<(String, usize)>>,
}

/// A use or declaration of a name.
#[derive(Clone, Debug)]
pub struct Reference {
    /// Its file.
    pub file: Origin,
    /// Its bytes in that file.
    pub range: Range<usize>,
    /// Whether it declares the name.
    pub is_declaration: bool,
}

/// What is known about one symbol.
pub(super) struct Search {
    /// The programs that were looked at, by their numbers.
    pub(super) indices: BTreeMap<usize, Index>,
    pub(super) mentions: BTreeSet<Mention>,
}

impl<'a> Project<'a> {
    /// All uses and declarations of the name at an offset, in the order of their files. None if the name is built in.
    pub fn references(&self, file: usize, offset: usize) -> Vec<Reference> {
        let Some((name, range)) = self.word(file, offset) else {
            return Vec::new();
        };
        let search = self.search(file, range.start, &[name]);
        let links = search.indices.values().flat_map(|index| &index.links);
        let declarations: BTreeSet<&Mention> = links.map(|(_, declared)| declared).collect();
        let references = search.mentions.iter().map(|mention| Reference {
            file: mention.place.file.clone(),
            range: mention.place.offset..mention.place.offset + name.len(),
            is_declaration: declarations.contains(mention),
        });
        references.collect()
    }

    /// The word at an offset, and its bytes.
    pub(super) fn word(&self, file: usize, offset: usize) -> Option<(&'a str, Range<usize>)> {
        let text = self
            .texts
            .get(file)
            .filter(|it| it.len() <= MAX_SOURCE_BYTES)?;
        let tokens = Tokens::new(text);
        let (index, range) = tokens.at(offset)?;
        Some((tokens.word(index)?, range))
    }

    /// Looks for the symbol whose name starts at `offset`, in every program that has a file with one of its uses.
    pub(super) fn search(&self, file: usize, offset: usize, names: &[&str]) -> Search {
        let start = Place {
            file: Origin::Own(file),
            offset,
        };
        let relevant = self.relevant_files(names);
        let candidates = self.programs.iter().enumerate().map(|(number, program)| {
            let files: BTreeSet<usize> = program.iter().map(|(_, file)| *file).collect();
            Candidate {
                number,
                relevant: &files & &relevant,
                files,
            }
        });
        let mut waiting: Vec<Candidate> = candidates.collect();
        waiting.sort_by_key(|it| (Reverse(it.relevant.len()), it.files.len()));
        let mut done: Vec<Candidate> = Vec::new();
        let mut search = Search {
            indices: BTreeMap::new(),
            mentions: BTreeSet::new(),
        };
        let mut touched = BTreeSet::from([file]);
        while let Some(next) = waiting
            .iter()
            .position(|it| !it.files.is_disjoint(&touched))
        {
            let candidate = waiting.remove(next);
            let (number, is_known) = (
                candidate.number,
                done.iter().any(|it| it.covers(&candidate)),
            );
            done.push(candidate);
            if is_known {
                continue;
            }
            let index = Index::new(&self.programs[number], &self.texts, names);
            let is_complete = index.errors.is_empty();
            search.indices.insert(number, index);
            search.connect(&start);
            if is_complete && search.is_local() {
                break;
            }
            touched.extend(search.mentions.iter().filter_map(|it| match it.place.file {
                Origin::Own(file) => Some(file),
                Origin::Library(_) => None,
            }));
        }
        search
    }

    /// The files that have one of the names, or use a standard module that may have one.
    fn relevant_files(&self, names: &[&str]) -> BTreeSet<usize> {
        let mut modules: Vec<&str> = Vec::new();
        let is_relevant = |text: &str, modules: &[&str]| {
            names.iter().any(|name| mentions(text, name))
                || mentions(text, "std") && modules.iter().any(|module| mentions(text, module))
        };
        while let Some(module) = pasc_stdlib::names().find(|module| {
            let text = pasc_stdlib::module(module).unwrap_or_default();
            !modules.contains(module) && is_relevant(text, &modules)
        }) {
            modules.push(module);
        }
        let files = 0..self.texts.len();
        files
            .filter(|file| is_relevant(self.texts[*file], &modules))
            .collect()
    }
}

/// A program that a search may have to check.
struct Candidate {
    number: usize,
    files: BTreeSet<usize>,
    relevant: BTreeSet<usize>,
}

impl Candidate {
    /// Whether checking `other` would tell nothing new: it is a part of this program, or adds only irrelevant files to it.
    /// This spares a search most test files.
    fn covers(&self, other: &Candidate) -> bool {
        other.files.is_subset(&self.files)
            || self.files.is_subset(&other.files) && other.relevant.is_subset(&self.relevant)
    }
}

impl Search {
    /// Whether the symbol belongs to one declaration, as a local variable or type parameter does.
    pub(super) fn is_local(&self) -> bool {
        let mut globals = self.indices.values().flat_map(|index| index.globals.keys());
        !globals.any(|global| self.mentions.contains(global))
    }

    /// Collects all that is linked to the name at `start`. In `Task { name }`, that is the variable if there is one.
    fn connect(&mut self, start: &Place) {
        let mut neighbours: BTreeMap<&Mention, Vec<&Mention>> = BTreeMap::new();
        for (used, declared) in self.indices.values().flat_map(|index| &index.links) {
            neighbours.entry(used).or_default().push(declared);
            neighbours.entry(declared).or_default().push(used);
        }
        let first = neighbours.keys().find(|mention| mention.place == *start);
        let mut wanted: Vec<&Mention> = first.copied().into_iter().collect();
        self.mentions.clear();
        while let Some(mention) = wanted.pop() {
            if self.mentions.insert(mention.clone()) {
                wanted.extend(&neighbours[mention]);
            }
        }
    }
}
