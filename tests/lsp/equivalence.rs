//! Renames symbol after symbol in whole programs, which must then compile to the same instructions.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use pasc_lang::SourceFile;
use pasc_lang::editor::Project;

use crate::common::{is_full, program_of, root};

/// Every new name has this in it.
const MARK: &str = "_zq";

/// Programs that may share files.
#[derive(Default)]
struct Sources {
    paths: Vec<PathBuf>,
    texts: Vec<String>,
    programs: Vec<Vec<(String, usize)>>,
}

impl Sources {
    fn add(&mut self, main: &Path) {
        let read = |path: PathBuf| std::fs::read_to_string(path).ok();
        let name = main.file_name().unwrap().to_str().unwrap();
        let source = SourceFile::new(name, read(main.into()).unwrap());
        let source = source.with_used_files(|key| read(main.with_file_name(key)));
        let files = [&source].into_iter().chain(&source.modules).map(|file| {
            let path = main.with_file_name(&file.name).canonicalize().unwrap();
            if !self.paths.contains(&path) {
                self.paths.push(path.clone());
                self.texts.push(file.text.clone());
            }
            (
                file.name.clone(),
                self.paths.iter().position(|it| *it == path).unwrap(),
            )
        });
        self.programs.push(files.collect());
    }

    /// A program with the test files beside it and in its folder `tests`.
    fn new(main: &str) -> Sources {
        let main = root().join(main);
        let mut sources = Sources::default();
        sources.add(&main);
        let folders = ["", "tests"].map(|folder| main.with_file_name(folder).read_dir());
        let files = folders
            .into_iter()
            .flatten()
            .flatten()
            .map(|it| it.unwrap().path());
        let is_test = |path: &PathBuf| path.to_str().unwrap().ends_with(SourceFile::TEST_ENDING);
        for test in files.filter(is_test).collect::<BTreeSet<_>>() {
            sources.add(&test);
        }
        sources
    }

    /// The instructions and constants of the program and of its first test file. A rename itself checks the other test files.
    fn code(&self) -> Vec<[Vec<u64>; 2]> {
        let source = |(name, file): &(String, usize)| SourceFile::new(name, &self.texts[*file]);
        let programs = self.programs.iter().take(2).map(|files| {
            let main = source(&files[0]).with_modules(files[1..].iter().map(source).collect());
            let program = pasc_lang::compile_with(&main, pasc_lang::Options::with_tests)
                .unwrap()
                .program;
            [program.code, program.constants]
        });
        programs.collect()
    }

    /// The words of a file outside comments that have not been renamed, each with its offset.
    fn words(&self, file: usize) -> Vec<(usize, &str)> {
        let text = &self.texts[file];
        let lines = text.lines().map(|line| line.split("//").next().unwrap());
        let words =
            lines.flat_map(|it| it.split(|it: char| !it.is_ascii_alphanumeric() && it != '_'));
        let words =
            words.filter(|word| word.starts_with(char::is_alphabetic) && !word.contains(MARK));
        words
            .map(|word| (word.as_ptr().addr() - text.as_ptr().addr(), word))
            .collect()
    }

    /// Renames what is at an offset. Returns false if it is not the program's own name.
    fn rename(&mut self, file: usize, offset: usize, new: &str) -> bool {
        let project = Project {
            texts: self.texts.iter().map(String::as_str).collect(),
            labels: self
                .paths
                .iter()
                .map(|it| it.display().to_string())
                .collect(),
            programs: self.programs.clone(),
        };
        match project.rename(file, offset, new) {
            Ok(rename) => {
                for (file, edits) in rename.edits {
                    for edit in edits.into_iter().rev() {
                        self.texts[file].replace_range(edit.range, &edit.text);
                    }
                }
                true
            }
            Err(refusal) => {
                let reasons = ["no name at", "built in", "standard library"];
                assert!(reasons.iter().any(|it| refusal.contains(it)), "{refusal}");
                false
            }
        }
    }

    /// Renames up to `most` symbols, each from one of its uses, spread over all files. Returns how many.
    fn rename_many(&mut self, most: u32, is_wanted: impl Fn(&str) -> bool) -> u32 {
        let before = self.code();
        let mut refused: BTreeSet<String> =
            pasc_lang::editor::keywords().map(String::from).collect();
        let mut renamed = 0;
        for turn in 0.. {
            let mut files = (0..self.texts.len()).map(|it| (it + turn * 7) % self.texts.len());
            let next = files.find_map(|file| {
                let mut words = self.words(file);
                words.retain(|(_, word)| is_wanted(word) && !refused.contains(*word));
                let (offset, word) = words.get(turn * 7919 % words.len().max(1))?;
                Some((file, *offset, word.to_string()))
            });
            let Some((file, offset, word)) = next.filter(|_| renamed < most) else {
                break;
            };
            match self.rename(file, offset, &format!("{word}{MARK}{turn}")) {
                true => renamed += 1,
                false => _ = refused.insert(word),
            }
        }
        assert!(self.code() == before, "{}", self.texts.join("\n"));
        renamed
    }
}

/// All names that these files declare start with `my` or `My`, and many have the same spelling.
#[test]
fn every_kind_of_name_is_renamed_everywhere() {
    let mut sources = Sources::new("tests/lsp/every_name/main.pasc");
    let is_own = |word: &str| word.to_lowercase().starts_with("my");
    sources.rename_many(u32::MAX, is_own);
    for file in 0..sources.texts.len() {
        let words = sources.words(file);
        assert!(
            !words.iter().any(|(_, word)| is_own(word)),
            "{}",
            sources.texts[file]
        );
    }
}

#[test]
#[ignore = "second tier: slow"]
fn the_examples_keep_their_instructions() {
    let cases = |short, full| if is_full() { full } else { short };
    for (name, most) in [
        ("lease", cases(20, 40)),
        ("lww-store", cases(20, 30)),
        ("resp", cases(20, 60)),
        ("raft", cases(0, 100)),
        ("paxos", cases(0, 200)),
        ("zookeeper", cases(0, 100)),
        ("simplekv", cases(8, 100)),
    ] {
        if most > 0 {
            let mut sources = Sources::new(&program_of(name));
            // Type parameters of one name share a type, so renaming one can renumber the types in the instructions.
            let is_type_parameter = |word: &str| matches!(word.as_bytes(), [b'A'..=b'Z']);
            let renamed = sources.rename_many(most, |word| !is_type_parameter(word));
            assert!(renamed >= most.min(20), "{name}: {renamed}");
        }
    }
}
