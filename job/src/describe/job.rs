//! The description of a run, whether it comes from the command line, a job file or the first line of a snapshot.

use crate::describe::options::files::FileArgs;
use crate::describe::options::printing::{Format, OutputArgs, PrintArgs};
use crate::describe::options::table::TableArgs;
use crate::describe::options::{HistoryArgs, JobArgs};
use crate::read::intake::command::{self, Command};
use pasc_console::exit::Failed;
use pasc_console::links::resolved;
use pasc_traces::near::did_you_mean;
use pasc_traces::phrase;
use pasc_traces::phrase::setting;
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::time::Duration;

/// In the name of a result, this stands for the number of the run.
pub(crate) const RUN: &str = "{run}";

#[derive(Clone, PartialEq)]
pub struct Job {
    /// The job file, if there is one.
    pub file: Option<PathBuf>,
    /// The folder for its inputs, state and results, if that is not the job file's.
    pub data: Option<PathBuf>,
    /// `None` if all processes come from `--process`.
    pub program: Option<PathBuf>,
    pub args: JobArgs,
    /// At least one, in the order in which they run.
    pub inputs: Vec<Input>,
    pub outputs: Vec<Output>,
    /// The file that carries the state from one run to the next.
    pub state: Option<PathBuf>,
    /// How long its history keeps a run, unless it keeps all.
    pub keeps_history: Option<Duration>,
    /// The parameters that only the command line sets.
    pub(crate) passed_params: Vec<String>,
}

/// Files that are read in the same way.
#[derive(Clone, PartialEq)]
pub struct Input {
    /// The line of its table in the job file.
    pub(crate) line: Option<usize>,
    pub name: String,
    /// At least one, unless the job has a state.
    pub files: Vec<PathBuf>,
    /// The digest that each of them must have, if that is known.
    pub sha256s: Vec<String>,
    pub(crate) command: Option<Command>,
    /// Set as long as its files are the outcomes of this job's runs, and not yet their results.
    pub parts_of: Option<PathBuf>,
    /// The names and patterns that the job file has for it; none in a test.
    pub(crate) declared: Vec<String>,
    /// The names and patterns that have given these files, each with their number.
    pub(crate) patterns: Vec<(String, usize)>,
    /// The files that its patterns would match but for the case of their letters.
    pub(crate) near_misses: Vec<PathBuf>,
    pub args: FileArgs,
    pub history: HistoryArgs,
}

/// The file for one type of message.
#[derive(Clone, PartialEq)]
pub struct Output {
    /// The line of its table in the job file.
    pub(crate) line: usize,
    pub message: String,
    pub file: PathBuf,
    /// Its name in the job file, and its settings there.
    pub(crate) declared: (String, OutputArgs),
    /// The names in braces for which no parameter was given.
    pub(crate) lacking: Vec<String>,
    pub format: Format,
    pub args: PrintArgs,
    pub(crate) table: TableArgs,
    pub(crate) is_gzipped: bool,
    pub is_workbook: bool,
    pub(crate) is_replaceable: bool,
}

impl Job {
    /// A run without a job file: it has one input, and prints to stdout.
    pub fn of_options(program: Option<PathBuf>, files: Vec<PathBuf>, args: JobArgs) -> Job {
        Job {
            file: None,
            data: None,
            program,
            inputs: vec![Input {
                line: None,
                name: String::new(),
                files,
                sha256s: Vec::new(),
                command: None,
                parts_of: None,
                declared: Vec::new(),
                patterns: Vec::new(),
                near_misses: Vec::new(),
                args: args.recorded.files.clone(),
                history: HistoryArgs::default(),
            }],
            outputs: Vec::new(),
            state: None,
            keeps_history: None,
            passed_params: Vec::new(),
            args,
        }
    }

    pub fn files(&self) -> impl Iterator<Item = &PathBuf> {
        self.inputs.iter().flat_map(|input| &input.files)
    }

    /// The folder of its inputs, state and results.
    pub(crate) fn folder(&self) -> &Path {
        self.data.as_deref().unwrap_or(self.own_folder())
    }

    /// The folder of the job file.
    pub(crate) fn own_folder(&self) -> &Path {
        let folder = self.file.as_deref().and_then(Path::parent);
        folder.unwrap_or(Path::new(""))
    }

    /// Its commands, keyed by their names in the list of files.
    pub fn commands(&self) -> BTreeMap<PathBuf, Command> {
        let named = |input: &Input| Some((command::name_for(&input.name), input.command.clone()?));
        self.inputs.iter().filter_map(named).collect()
    }

    /// Whether any input holds another system's records.
    pub fn is_foreign(&self) -> bool {
        self.inputs.iter().any(|input| input.args.is_foreign())
    }

    /// The address and the program file of each process.
    pub fn processes(&self) -> Result<Vec<(String, PathBuf)>, Failed> {
        let args = &self.args.recorded;
        let own = args.program.own.as_deref();
        let mut processes = Vec::new();
        if let Some(file) = &self.program {
            let address = own_address(own, file).map_err(|failed| failed.about("self", ""))?;
            processes.push((address, file.clone()));
        } else if own.is_some() || args.process.is_empty() {
            let text = "`--self` needs a PROGRAM; those of `--process` have an address already";
            return Err(Failed::usage(text));
        }
        for (address, file) in &args.process {
            let file = PathBuf::from(file);
            let blame = |failed: Failed| failed.about("process", &format!("{address}="));
            let address = own_address(Some(address), &file).map_err(blame)?;
            if processes.iter().any(|(other, _)| *other == address) {
                let text = format!("two processes have the address `{address}`; give each its own");
                return Err(blame(Failed::usage(text)));
            }
            processes.push((address, file));
        }
        Ok(processes)
    }
}

/// The address of a process that has not been given one: the name of its program's file.
pub fn own_address(given: Option<&str>, path: &Path) -> Result<String, Failed> {
    let address = match given {
        Some(given) => given.to_owned(),
        None => match path.file_stem() {
            Some(name) => name.to_string_lossy().into_owned(),
            None => {
                let problem = "this is a directory; name a program in it";
                return Err(Failed::file(path.display(), problem));
            }
        },
    };
    if (1..=pasc_vm::frame::MAX_ADDRESS_BYTES).contains(&address.len()) {
        return Ok(address);
    }
    let most = pasc_vm::frame::MAX_ADDRESS_BYTES;
    Err(Failed::usage(phrase!(
        "`{address}` cannot be an address: addresses have 1 to {most} bytes; choose one with {}",
        setting("self", "ADDRESS")
    )))
}

/// The index of the process with an address.
pub fn find_process(addresses: &[&str], address: &str) -> Result<usize, Failed> {
    let found = addresses.iter().position(|own| *own == address);
    found.ok_or_else(|| {
        let hint = did_you_mean(address, addresses.iter().copied());
        let known = addresses.join(", ");
        Failed::usage(format!(
            "there is no process `{address}`; there are {known}{hint}"
        ))
    })
}

/// The folder with the history of a state: `books.history` for `books.state`. If the state is a link, it is beside the file itself.
pub(crate) fn history_of(state: &Path) -> PathBuf {
    let state = if state.is_symlink() {
        &resolved(state)
    } else {
        state
    };
    if state.extension().is_some_and(|it| it == "state") {
        state.with_extension("history")
    } else {
        state.with_added_extension("history")
    }
}

/// The name of a result in a run.
pub(crate) fn numbered(result: &Path, run: u64) -> PathBuf {
    match result.to_str() {
        Some(name) => name.replace(RUN, &format!("{run:04}")).into(),
        None => result.to_owned(),
    }
}
