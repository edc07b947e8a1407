//! What a run reads: its inputs, and where their bytes come from.

use crate::books::identity::places::{Locator, is_pipe, name_of};
use crate::books::identity::versions::KeptFile;
use crate::books::identity::{Identity, Known};
use crate::describe::options::files::{FileArgs, Order};
use crate::read::intake::{self, Opener};
use pasc_console::exit::Failed;
use pasc_traces::doubt::Doubt;
use pasc_traces::options::Options;
use pasc_vm::Program;
use std::collections::BTreeMap;
use std::io::{self, Cursor};
use std::path::{Path, PathBuf};
use std::sync::Arc;

/// Opens a copy in a job's history by its SHA-256.
pub type OpenCopy = Arc<dyn Fn(&str) -> io::Result<Box<dyn intake::Source>> + Send + Sync>;

/// What a run reads.
#[derive(Clone, Default)]
pub struct Reading {
    /// One for each input; at least one.
    pub sources: Vec<Source>,
    /// `@file` is relative to this folder.
    pub folder: PathBuf,
    /// What is doubtful about the choice of files.
    pub doubts: Vec<Doubt>,
    /// The bytes of the pipes that have been read ahead.
    pub pipes: BTreeMap<PathBuf, Arc<[u8]>>,
    /// Set if the run continues from the state of a job.
    pub known: Option<Known>,
    /// Whether the records of a copied file may be left out, so that each file must be examined in advance.
    pub skips_copies: bool,
    /// Whether each file is hashed even without a state.
    pub takes_digests: bool,
    pub locator: Locator,
    /// Set if the job has a history.
    pub copies: Option<OpenCopy>,
}

#[derive(Clone)]
pub struct Source {
    /// Empty if the state of a job has them all.
    pub files: Vec<PathBuf>,
    /// The digest that each file must have, if that is known.
    pub(crate) sha256s: Vec<String>,
    pub options: Options,
    pub order: Option<Order>,
    pub(crate) identity: Identity,
    /// In a replay: what each of its files stands for.
    pub(crate) kept: Arc<BTreeMap<PathBuf, KeptFile>>,
}

impl Reading {
    pub fn of_trace(trace: &Path) -> Reading {
        Reading {
            sources: vec![Source {
                files: vec![trace.to_owned()],
                sha256s: Vec::new(),
                options: Options::default(),
                order: None,
                identity: Identity::default(),
                kept: Arc::default(),
            }],
            ..Reading::default()
        }
    }

    /// Opens the files of an input. It leaves all but copies, and pipes that have been read ahead, to another opener.
    pub(crate) fn opener(&self, source: usize, open: Opener) -> Opener {
        let pipes = self.pipes.clone();
        let kept = self.sources[source].kept.clone();
        let copies = self.copies.clone();
        Arc::new(move |path| {
            if let Some((file, open_copy)) = kept.get(path).zip(copies.as_ref()) {
                return open_copy(&file.version.sha256);
            }
            match pipes.get(path) {
                Some(bytes) => Ok(Box::new(Cursor::new(bytes.clone()))),
                None => open(path),
            }
        })
    }

    /// Opens one copy, whatever the path.
    pub(crate) fn opener_of_copy(&self, sha256: &str) -> Opener {
        let (copies, sha256) = (self.copies.clone(), sha256.to_owned());
        Arc::new(move |_| copies.as_ref().ok_or(io::ErrorKind::NotFound)?(&sha256))
    }

    pub(crate) fn can_reread(&self, path: &Path) -> bool {
        self.sources.iter().any(|it| it.kept.contains_key(path))
            || self.pipes.contains_key(path)
            || !is_pipe(path)
    }

    /// The name under which a state remembers a file.
    pub(crate) fn name_of(&self, source: usize, path: &Path) -> String {
        match self.sources[source].kept.get(path) {
            Some(kept) => kept.file.clone(),
            None => name_of(&self.folder, path),
        }
    }

    pub fn files(&self) -> impl Iterator<Item = &PathBuf> {
        self.sources.iter().flat_map(|source| &source.files)
    }

    /// Whether any input holds another system's records.
    pub fn is_foreign(&self) -> bool {
        self.sources
            .iter()
            .any(|source| source.options.is_foreign())
    }

    pub(crate) fn has_times(&self) -> bool {
        self.sources.iter().any(Source::has_times)
    }

    pub(crate) fn merges_inputs(&self) -> bool {
        self.sources
            .windows(2)
            .any(|pair| pair.iter().all(Source::is_merged))
    }

    /// Whether the ordinals that the records get from their files are not those of the run.
    pub(crate) fn is_rearranged(&self) -> bool {
        self.sources.len() > 1 || self.sources[0].order.is_some()
    }
}

impl Source {
    /// `folder` is that of the job file.
    pub fn new(
        files: Vec<PathBuf>,
        args: &FileArgs,
        programs: &[&Program],
        folder: &Path,
    ) -> Result<Source, Failed> {
        Ok(Source {
            files,
            sha256s: Vec::new(),
            options: args.options_for(programs)?,
            order: args.order,
            identity: Identity::new(args, folder),
            kept: Arc::default(),
        })
    }

    pub(super) fn has_times(&self) -> bool {
        !self.options.is_foreign() || !self.options.time_fields.is_empty()
    }

    pub(crate) fn is_merged(&self) -> bool {
        self.order.is_some() && self.has_times()
    }
}
