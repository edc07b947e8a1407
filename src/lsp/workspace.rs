//! The files that the editor has open, the files on disk behind them, and the program that each belongs to.
//!
//! An open file hides the one on disk. A file on disk is read again only when its size or time has changed.

use crate::lsp::text::Text;
use crate::lsp::uri;
use lsp_types::{Location, Uri};
use pasc_lang::editor::{Entry, outline};
use pasc_lang::{MAX_MODULES, MAX_SOURCE_BYTES, SourceFile, used_files};
use pasc_run::project;
use pasc_traces::bounded::read_text;
use std::cell::OnceCell;
use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::rc::Rc;
use std::time::SystemTime;

/// The most files and folders that one search below a folder looks at.
const MAX_ENTRIES: usize = 200_000;

/// A main file and all that it uses, by the names that the compiler has for them.
type Files = Vec<(String, Rc<Document>)>;

/// One version of a file.
pub(crate) struct Document {
    pub(crate) uri: Uri,
    /// The canonical path. A buffer without a file has its URI here, which is not an absolute path.
    pub(crate) path: PathBuf,
    pub(crate) text: Text,
    /// The editor's number for this version; `None` for a file on disk.
    pub(crate) version: Option<i32>,
    /// The paths in its `use` lines.
    uses: Vec<String>,
    outline: OnceCell<Vec<Entry>>,
}

impl Document {
    pub(crate) fn new(uri: Uri, text: Text, version: Option<i32>) -> Document {
        Document {
            path: path_of(&uri),
            uses: used_files("", &text.content),
            outline: OnceCell::new(),
            uri,
            text,
            version,
        }
    }

    pub(crate) fn location(&self, bytes: Range<usize>) -> Location {
        Location::new(self.uri.clone(), self.text.range(bytes))
    }

    pub(crate) fn outline(&self) -> &[Entry] {
        self.outline.get_or_init(|| outline(&self.text.content))
    }
}

fn path_of(uri: &Uri) -> PathBuf {
    uri::to_path(uri).unwrap_or_else(|| uri.as_str().into())
}

/// A main file with its modules.
pub(crate) struct Program {
    pub(crate) source: SourceFile,
    /// The documents by their names in `source`, the main file first.
    pub(crate) files: Files,
}

impl Program {
    pub(crate) fn main(&self) -> &Document {
        &self.files[0].1
    }

    pub(crate) fn document(&self, name: &str) -> Option<&Rc<Document>> {
        self.files
            .iter()
            .find(|(known, _)| known == name)
            .map(|(_, document)| document)
    }

    /// The source of one of the program's documents.
    pub(crate) fn file(&self, document: &Document) -> Option<&SourceFile> {
        let mut sources = std::iter::once(&self.source).chain(&self.source.modules);
        sources.nth(
            self.files
                .iter()
                .position(|(_, known)| known.path == document.path)?,
        )
    }
}

/// The size of a file, and when it was last changed.
type Stamp = (u64, Option<SystemTime>);

#[derive(Default)]
pub(crate) struct Workspace {
    open: BTreeMap<PathBuf, Rc<Document>>,
    on_disk: BTreeMap<PathBuf, (Stamp, Rc<Document>)>,
}

impl Workspace {
    pub(crate) fn open(&mut self, document: Document) {
        self.open.insert(document.path.clone(), Rc::new(document));
    }

    pub(crate) fn close(&mut self, uri: &Uri) {
        self.open.retain(|_, document| document.uri != *uri);
    }

    pub(crate) fn open_documents(&self) -> Vec<Rc<Document>> {
        self.open.values().cloned().collect()
    }

    pub(crate) fn document(&mut self, uri: &Uri) -> Option<Rc<Document>> {
        self.read(&path_of(uri))
    }

    /// The program that a file belongs to: the largest one nearby that uses it, or else the file itself.
    pub(crate) fn program(&mut self, document: &Rc<Document>) -> Program {
        let mut programs = vec![self.files_of(document)];
        for path in self.neighbours(&document.path) {
            let files = self.read(&path).map(|main| self.files_of(&main));
            programs.extend(
                files.filter(|files| files.iter().any(|(_, file)| file.path == document.path)),
            );
        }
        let files = programs.into_iter().max_by_key(rank).unwrap_or_default();
        let source =
            |(name, file): &(String, Rc<Document>)| SourceFile::new(name, &file.text.content);
        Program {
            source: source(&files[0]).with_modules(files[1..].iter().map(source).collect()),
            files,
        }
    }

    /// All programs and test files that could share a file with this one: those of its project, and those in the folders above.
    pub(crate) fn programs_around(&mut self, document: &Rc<Document>) -> Vec<Files> {
        let mut paths = self.neighbours(&document.path);
        if let Some(folder) = document
            .path
            .parent()
            .filter(|_| document.path.is_absolute())
        {
            let above = folder.ancestors().take(1 + project::MAX_LEVELS);
            let tests = above.flat_map(|it| [it.to_owned(), it.join(project::TEST_FOLDER)]);
            paths.extend(
                tests
                    .flat_map(|it| project::sources(&it))
                    .map(|it| uri::canonical(&it)),
            );
            // The project of a module's user can be wider than that of the module.
            let mut projects = BTreeSet::from([project::folder(folder).to_owned()]);
            let main = self.program(document).main().path.clone();
            projects.extend(main.parent().map(|it| project::folder(it).to_owned()));
            paths.extend(projects.iter().flat_map(|it| sources_below(it)));
        }
        paths.extend(self.open.keys().cloned());
        paths.insert(document.path.clone());
        let mains: Vec<_> = paths.iter().filter_map(|path| self.read(path)).collect();
        let mut programs: Vec<Files> = mains.iter().map(|main| self.files_of(main)).collect();
        programs.sort_by_cached_key(|files| Reverse(rank(files)));
        // A program that a test file uses stays, because errors in that test file do not concern it.
        let mut modules = BTreeSet::new();
        programs.retain(|files| {
            let main = &files[0].1.path;
            let is_program = !modules.contains(main);
            if !project::is_test_file(main) {
                modules.extend(files.iter().map(|(_, file)| file.path.clone()));
            }
            is_program
        });
        programs
    }

    /// The open files and those below these folders. Without a folder, those of the open files' projects.
    pub(crate) fn documents_below(&mut self, folders: &[PathBuf]) -> Vec<Rc<Document>> {
        let open = self
            .open
            .keys()
            .filter(|path| !crate::lsp::library::is_copy(path));
        let mut paths: BTreeSet<PathBuf> = open.cloned().collect();
        let mut folders: BTreeSet<&Path> = folders.iter().map(PathBuf::as_path).collect();
        if folders.is_empty() {
            let own = paths
                .iter()
                .filter(|it| it.is_absolute())
                .filter_map(|it| it.parent());
            folders.extend(own.map(project::folder));
        }
        let below: Vec<PathBuf> = folders.into_iter().flat_map(sources_below).collect();
        paths.extend(below);
        paths.iter().filter_map(|path| self.read(path)).collect()
    }

    /// The files that could be the main file for the one at `path`.
    fn neighbours(&self, path: &Path) -> BTreeSet<PathBuf> {
        let Some(folder) = path.parent().filter(|_| path.is_absolute()) else {
            return BTreeSet::new();
        };
        let folders = folder.ancestors().take(1 + project::MAX_LEVELS);
        let on_disk = folders
            .flat_map(project::sources)
            .map(|path| uri::canonical(&path));
        let all = on_disk.chain(self.open.keys().cloned());
        all.filter(|other| other != path && !project::is_test_file(other))
            .collect()
    }

    /// As on the command line, a program can use only the source files of its project.
    fn files_of(&mut self, main: &Rc<Document>) -> Files {
        let mut files = vec![(main.path.display().to_string(), main.clone())];
        let Some(folder) = main
            .path
            .parent()
            .filter(|_| main.path.is_absolute() && !main.uses.is_empty())
        else {
            return files;
        };
        let project = project::folder(folder);
        let mut wanted = main.uses.clone();
        while let Some(name) = wanted.pop().filter(|_| files.len() <= MAX_MODULES) {
            if files.iter().any(|(known, _)| *known == name) {
                continue;
            }
            let path = uri::canonical(&folder.join(&name));
            if path.starts_with(project)
                && path.extension().is_some_and(|ending| ending == "pasc")
                && let Some(file) = self.read(&path)
            {
                wanted.extend(
                    file.uses
                        .iter()
                        .map(|used| pasc_lang::editor::module_name(&name, used)),
                );
                files.push((name, file));
            }
        }
        files
    }

    fn read(&mut self, path: &Path) -> Option<Rc<Document>> {
        if let Some(document) = self.open.get(path) {
            return Some(document.clone());
        }
        // Opening a pipe would wait for whoever writes to it.
        let metadata = path
            .metadata()
            .ok()
            .filter(|it| it.is_file() && path.is_absolute())?;
        let stamp = (metadata.len(), metadata.modified().ok());
        if let Some((_, document)) = self.on_disk.get(path).filter(|(known, _)| *known == stamp) {
            return Some(document.clone());
        }
        let text = read_text(path, MAX_SOURCE_BYTES, "a source file").ok()?;
        let document = Rc::new(Document::new(uri::from_path(path)?, Text::new(&text), None));
        self.on_disk
            .insert(path.to_owned(), (stamp, document.clone()));
        Some(document)
    }
}

/// Files that use each other all make the same program. Their names, or else their `use` lines, tell the main file.
fn rank(files: &Files) -> impl Ord + use<> {
    let paths: BTreeSet<&Path> = files.iter().map(|(_, file)| &*file.path).collect();
    let main = &files[0].1;
    let has_main_name = project::is_named_as_main(&main.path);
    (
        paths.len(),
        has_main_name,
        main.uses.len(),
        Reverse(main.path.clone()),
    )
}

/// The source files below a folder, the nearest first. Like the commands, it skips hidden folders, `target` and links to folders.
fn sources_below(folder: &Path) -> Vec<PathBuf> {
    let (mut sources, mut folders) = (Vec::new(), VecDeque::from([folder.to_owned()]));
    let mut entries = 0;
    while let Some(folder) = folders.pop_front().filter(|_| entries < MAX_ENTRIES) {
        for entry in folder
            .read_dir()
            .into_iter()
            .flatten()
            .flatten()
            .take(MAX_ENTRIES)
        {
            entries += 1;
            let name = entry.file_name();
            let name = name.as_encoded_bytes();
            if entry.file_type().is_ok_and(|it| it.is_dir()) {
                folders
                    .extend((!name.starts_with(b".") && name != b"target").then(|| entry.path()));
            } else if name.ends_with(b".pasc") {
                sources.push(uri::canonical(&entry.path()));
            }
        }
    }
    sources
}
