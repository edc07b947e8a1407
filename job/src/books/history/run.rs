//! All that it takes to repeat a run, and the digests of its outcome.

use super::{Missing, VERSION};
use crate::books::identity::places::{Layout, PIPE};
use crate::books::identity::versions::KeptFile;
use crate::books::state::Places;
use crate::describe::job::{Input, Job, Output, numbered};
use crate::describe::options::settings::Settings;
use crate::describe::options::{InputArgs, JobArgs, words};
use crate::read::as_seen;
use pasc_console::exit::Failed;
use pasc_traces::json::hex;
use pasc_vm::Program;
use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};
use std::collections::BTreeMap;
use std::time::SystemTime;

#[derive(Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct Run {
    #[serde(rename = "run")]
    pub number: u64,
    /// When it first ran.
    pub time: String,
    /// The version that has computed its outcome.
    pub pasc: String,
    pub program: String,
    /// That of the built program.
    pub program_sha256: String,
    /// Only in run 1, because a state keeps it. A random choice from a map depends on it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) hash_key: Option<[u64; 2]>,
    /// As options, such as `--param=fee=3`.
    pub settings: Vec<String>,
    /// The values of all parameters, as source code.
    pub params: BTreeMap<String, String>,
    /// The parameters that only its command line had.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) passed_params: Vec<String>,
    pub inputs: Vec<RunInput>,
    #[serde(default, skip_serializing_if = "Layout::is_plain")]
    pub(crate) layout: Layout,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) empty_files: Vec<(String, SystemTime)>,
    pub results: Vec<RunResult>,
    /// The records that it has added to the state.
    pub records: u64,
    /// The allowed doubts, by cause.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub doubts: BTreeMap<String, u64>,
    pub messages_sha256: String,
    pub variables_sha256: String,
}

#[derive(Clone, PartialEq, Serialize, Deserialize)]
pub struct RunInput {
    pub name: String,
    pub settings: Vec<String>,
    pub files: Vec<KeptFile>,
    /// The files from which the run has learned the records of earlier runs again.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub relearned: Vec<KeptFile>,
}

#[derive(Clone, PartialEq, Serialize, Deserialize)]
pub struct RunResult {
    pub message: String,
    /// Its name as the job file has it, and with the placeholders filled in.
    pub(crate) declared: String,
    pub file: String,
    pub settings: Vec<String>,
    /// Of its bytes before gzip.
    pub sha256: String,
}

/// The inverse of [`words::of`], for the settings of a run.
pub(crate) fn settings<T: Settings>(words: &[String]) -> Result<T, Failed> {
    words::read(words).map_err(|why| Failed::io(format!("its settings cannot be read: {why}")))
}

impl RunInput {
    pub(crate) fn args(&self) -> Result<InputArgs, Failed> {
        settings(&self.settings)
    }

    pub fn is_table(&self) -> bool {
        self.args().is_ok_and(|args| args.history.repeats)
    }

    pub(crate) fn reuses_name(&self) -> bool {
        self.args().is_ok_and(|args| args.history.reuses_name)
    }
}

impl Job {
    /// Covers all that decides its results, except the inputs.
    pub fn sha256(&self, programs: &[Program]) -> String {
        let mut run = Run::of(self, 0);
        let identities = Vec::from_iter(programs.iter().map(Program::identity));
        run.program = format!("{identities:?}");
        run.passed_params.clear();
        run.results.iter_mut().for_each(|it| it.file.clear());
        hex(&Sha256::digest(
            serde_json::to_vec(&run).unwrap_or_default(),
        ))
    }
}

impl Run {
    /// The settings of a job, without its files.
    pub(crate) fn of(job: &Job, number: u64) -> Run {
        let folder = job.folder();
        let mut args = job.args.clone();
        args.protection = Default::default();
        args.recorded.files = Default::default();
        for allowance in &mut args.recorded.doubts.allow {
            *allowance = allowance.for_replay(folder, job.files());
        }
        let input = |input: &Input| {
            let mut args = InputArgs {
                files: input.args.clone(),
                history: input.history.clone(),
            };
            args.files.count.clear();
            RunInput {
                name: input.name.clone(),
                settings: words::of(&args),
                files: Vec::new(),
                relearned: Vec::new(),
            }
        };
        let program = job
            .program
            .as_deref()
            .map(|path| as_seen(job.own_folder(), path).display().to_string());
        Run {
            number,
            pasc: VERSION.to_owned(),
            program: program.unwrap_or_default(),
            settings: words::of(&args),
            passed_params: job.passed_params.clone(),
            inputs: job.inputs.iter().map(input).collect(),
            results: job
                .outputs
                .iter()
                .map(|output| RunResult::of(output, job, number))
                .collect(),
            ..Run::default()
        }
    }

    /// The job that repeats it. Its inputs have the names that the program saw, and its results are those of the job at `places`.
    pub(crate) fn job(&self, places: &Places) -> Result<Job, Failed> {
        let args: JobArgs = settings(&self.settings)?;
        let mut job = Job::of_options(Some(self.program.clone().into()), Vec::new(), args);
        job.state = Some(places.state.clone());
        job.passed_params.clone_from(&self.passed_params);
        let blank = job.inputs.remove(0);
        for input in &self.inputs {
            let InputArgs { files, history } = input.args()?;
            job.inputs.push(Input {
                name: input.name.clone(),
                files: input
                    .files
                    .iter()
                    .map(|file| file.path().to_owned())
                    .collect(),
                args: files,
                history,
                ..blank.clone()
            });
        }
        for result in &self.results {
            let name = (places.folder(), &*result.declared);
            let output = Output::new(&result.message, name, settings(&result.settings)?, &job);
            job.outputs.push(output.map_err(Failed::usage)?);
        }
        Ok(job)
    }

    /// Whether a job reads and prints in the same way, apart from parameters and allowed doubts.
    pub(crate) fn has_settings_of(&self, job: &Job) -> bool {
        let essence = |run: &Run| {
            let inputs = run.inputs.iter().flat_map(|input| &input.settings);
            let results = run.results.iter().flat_map(|result| &result.settings);
            let words = run.settings.iter().chain(inputs).chain(results);
            let is_kept =
                |word: &&String| !["param", "allow", "count"].contains(&words::name_of(word));
            Vec::from_iter(words.filter(is_kept).cloned())
        };
        essence(self) == essence(&Run::of(job, 0))
    }

    /// The SHA-256 of each copy that a replay needs.
    pub(crate) fn copies(&self) -> impl Iterator<Item = &String> {
        let versions = self.all_files().flat_map(KeptFile::versions);
        versions
            .map(|version| &version.sha256)
            .chain([&self.program_sha256])
    }

    pub(crate) fn all_files(&self) -> impl Iterator<Item = &KeptFile> {
        self.inputs
            .iter()
            .flat_map(|input| input.files.iter().chain(&input.relearned))
    }

    /// The files that it has counted, as the next run must look for them once it is taken back.
    pub fn counted_files(&self) -> Vec<Missing> {
        let mut all = Vec::new();
        for input in self.inputs.iter().filter(|input| !input.is_table()) {
            let has_records =
                |file: &&KeptFile| self.empty_files.iter().all(|(name, _)| *name != file.file);
            let reuses_name = input.reuses_name();
            all.extend(input.files.iter().filter(has_records).map(|file| Missing {
                run: self.number,
                file: file.file.clone(),
                sha256: file.version.sha256.clone(),
                needs_content: reuses_name || file.file == PIPE || file.corrected_from.is_some(),
            }));
        }
        all
    }
}

impl RunResult {
    /// Without its digest.
    pub(crate) fn of(output: &Output, job: &Job, run: u64) -> RunResult {
        let (declared, args) = &output.declared;
        let file = numbered(&output.file, run);
        RunResult {
            message: output.message.clone(),
            declared: declared.clone(),
            file: as_seen(job.folder(), &file).display().to_string(),
            settings: words::of(args),
            sha256: String::new(),
        }
    }

    /// If so, another computer may compress it to other bytes.
    pub(crate) fn is_workbook(&self) -> bool {
        self.file.to_ascii_lowercase().ends_with(".xlsx")
    }

    pub(crate) fn is_numbered(&self) -> bool {
        self.declared.contains(crate::describe::job::RUN)
    }
}
