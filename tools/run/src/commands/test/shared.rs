//! Compiles a program once for all of its test files. Such a build only ever passes a test: whatever fails on it runs again on the
//! build of its own file, which decides and gives the report.

use super::build::Build;
use crate::load::{self, Loaded};
use crate::project::is_test_file;
use pasc_lang::SourceFile;
use pasc_lang::testing::Joint;
use std::cell::OnceCell;
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

struct Group<'a> {
    folder: Option<&'a Path>,
    joint: Joint,
    build: OnceCell<Option<Build>>,
}

/// The test files of a run, in groups that share a build.
#[derive(Default)]
pub(super) struct SharedBuilds<'a> {
    groups: Vec<Group<'a>>,
    /// The source of each test file, and the index of its group.
    files: BTreeMap<&'a Path, (SourceFile, Option<usize>)>,
}

impl<'a> SharedBuilds<'a> {
    /// Leaves out the files that cannot be read; the run reports each in its turn.
    pub(super) fn new(paths: &'a [PathBuf]) -> Self {
        let mut shared = SharedBuilds::default();
        for path in paths.iter().filter(|it| is_test_file(it) && it.is_file()) {
            if !shared.files.contains_key(path.as_path())
                && let Ok(Loaded::Source(source)) = load::load(path)
            {
                let group = Joint::of(&source).map(|joint| shared.place(path.parent(), joint));
                shared.files.insert(path, (source, group));
            }
        }
        shared
    }

    /// Adds a file to the first group that admits it, and returns the index of that group.
    fn place(&mut self, folder: Option<&'a Path>, joint: Joint) -> usize {
        let admits = |group: &Group| group.folder == folder && group.joint.admits(&joint);
        if let Some(index) = self.groups.iter().position(admits) {
            self.groups[index].joint.add(joint);
            return index;
        }
        let build = OnceCell::new();
        self.groups.push(Group {
            folder,
            joint,
            build,
        });
        self.groups.len() - 1
    }

    /// The source of a file, if it has been read already.
    pub(super) fn source(&self, path: &Path) -> Option<&SourceFile> {
        self.files.get(path).map(|(source, _)| source)
    }

    /// The build that a file shares with others. `compile` is called once for each group.
    pub(super) fn build(
        &self,
        path: &Path,
        compile: impl FnOnce(SourceFile) -> Option<Build>,
    ) -> Option<&Build> {
        let (source, group) = self.files.get(path)?;
        let group = &self.groups[(*group)?];
        let build = || compile(group.joint.source(&source.name)?);
        group.build.get_or_init(build).as_ref()
    }
}
