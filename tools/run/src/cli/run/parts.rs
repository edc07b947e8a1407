//! An input with `parts-of` reads the results that another job has computed elsewhere, one for each file of its last input.
//!
//! Nothing in between is trusted. Each part's outcome must have the digests of this computer's job and files, and each file needs exactly one.

use super::describe::job_file_at;
use super::outcome::Outcome;
use super::recorded::relative;
use crate::folder::canonical;
use crate::load::{self, Build};
use pasc_console::exit::{Code, Failed};
use pasc_console::output::Standard;
use pasc_console::report::record;
use pasc_host::config::ModeName;
use pasc_job::books::history::sha256_of;
use pasc_job::describe::file::{Changes, patterns};
use pasc_job::describe::job::{Input, Job, Output};
use pasc_job::describe::options::files::Overlap;
use pasc_job::describe::options::printing::Format;
use pasc_job::describe::plan::Plan;
use serde_json::json;
use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

/// The job that computes the parts, as a single run on all files.
struct Whole {
    job: Job,
    path: PathBuf,
    sha256: String,
    /// The options that it gets from the job that reads its parts.
    options: Vec<String>,
}

/// The name of an input, a file as the run of a part names it, and its SHA-256.
type Read = (String, String, String);

impl Whole {
    fn of(total: &Job, input: &Input, path: &Path) -> Result<Whole, Failed> {
        let advice = "`parts-of` must name a job file";
        let file = job_file_at(path, advice)?.with_data(total.data.as_deref())?;
        let processes = file.job(&file.without_files())?.processes()?;
        let compile = || -> Result<Vec<_>, _> {
            processes
                .iter()
                .map(|(_, it)| load::runnable(it, Build::ForRun))
                .collect()
        };
        // Only errors are worth showing.
        let programs = record(false, compile).0.or_else(|_| compile())?;
        let mut changes = Changes::default();
        let mut params = total.args.recorded.program.param.clone();
        params.retain(|(name, _)| {
            programs
                .iter()
                .flat_map(|it| &it.params)
                .any(|it| it.name == *name)
        });
        let options = params
            .iter()
            .map(|(name, value)| format!("--param={name}={value}"))
            .collect();
        changes.options.recorded.program.param = params;
        let job = file.job(&changes)?;
        let plan = Plan::new(&job, &programs, ModeName::Hardened, None);
        let plan = plan.map_err(|failed| file.locate(&changes, failed))?;
        plan.reading
            .doubts
            .iter()
            .try_for_each(|doubt| plan.policy.judge(doubt))?;
        if job.state.is_some()
            || job.inputs.iter().any(|it| it.parts_of.is_some())
            || !job.files().all(|it| it.is_file())
        {
            let problem =
                "a job with parts can have no state, and must read nothing but regular files";
            return Err(Failed::in_file(path, problem));
        }
        let skips = |it: &Input| {
            let implied = (!it.args.key.is_empty()).then_some(Overlap::Skip);
            it.args.overlap.or(implied) == Some(Overlap::Skip)
        };
        if job.inputs.last().is_some_and(skips) {
            let problem = "a part sees only its own file, so it cannot leave out the records of others, as `key` and `overlap = \"skip\"` ask; remove that setting, or run the job as a whole";
            return Err(Failed::in_file(path, problem));
        }
        let message = input.args.message.as_deref().unwrap_or_default();
        let is_exact =
            |it: &Output| it.message == message && it.format == Format::Bodies && !it.is_workbook;
        if !job.outputs.iter().any(is_exact) {
            let problem = format!(
                "the parts need an `[output.{message}]` whose file ends in `.jsonl`, because a table would not keep each value as it is"
            );
            return Err(Failed::in_file(path, problem));
        }
        let mut whole = Whole {
            sha256: job.sha256(&programs),
            path: file.path,
            options,
            job,
        };
        let data = total
            .data
            .iter()
            .map(|it| relative(&canonical(it), &whole.folder()));
        whole.options.extend(Vec::from_iter(
            data.map(|it| format!("--data=./{}", it.display())),
        ));
        Ok(whole)
    }

    /// The run of a part starts here.
    fn folder(&self) -> PathBuf {
        canonical(&self.path.with_file_name("."))
    }

    /// A path as the run of a part names it.
    fn name(&self, path: &Path) -> String {
        let written = path.strip_prefix(self.path.with_file_name("")).ok();
        let name = written.filter(|it| it.is_relative()).map(Path::to_owned);
        name.unwrap_or_else(|| relative(path, &self.folder()))
            .display()
            .to_string()
    }

    /// The files that all parts share, and the files that are split among them. Each is paired with the name of its input.
    fn files(&self) -> [Vec<(&str, &PathBuf)>; 2] {
        let (shared, split) = self.job.inputs.split_at(self.job.inputs.len() - 1);
        [shared, split].map(|inputs| {
            let files = inputs
                .iter()
                .flat_map(|it| it.files.iter().map(|file| (&*it.name, file)));
            files.collect()
        })
    }

    fn read(&self, (input, path): (&str, &PathBuf)) -> Result<Read, Failed> {
        let sha256 = sha256_of(path).map_err(|error| Failed::read(path.display(), &error))?;
        Ok((input.to_owned(), self.name(path), sha256))
    }

    /// Replaces the outcomes by the results beside them, in the order of the files that they come from.
    fn take_parts(&self, input: &mut Input) -> Result<(), Failed> {
        let [shared, split] = self.files();
        let shared: Vec<Read> = shared
            .into_iter()
            .map(|it| self.read(it))
            .collect::<Result<_, _>>()?;
        let (mut parts, mut empty) = (BTreeMap::new(), BTreeSet::new());
        for path in &input.files {
            let (read, records, result) = self.part(path, input, &shared)?;
            empty.extend((records == 0).then(|| read.2.clone()));
            if let Some((other, ..)) = parts.insert(read.1.clone(), (path, read.clone(), result)) {
                let problem = format!(
                    "the part for {} is there twice; the other one is {}",
                    read.1,
                    other.display()
                );
                return Err(Failed::file(path.display(), problem));
            }
        }
        let (mut results, mut names) = (Vec::new(), BTreeMap::new());
        for file in split {
            let (own, shown) = (self.read(file)?, file.1.display());
            if let Some(other) = names.insert(own.2.clone(), file.1)
                && !empty.contains(&own.2)
            {
                let problem = format!(
                    "it has the same content as {}, so its records would count twice",
                    other.display()
                );
                return Err(Failed::file(shown, problem));
            }
            let (path, read, result) = parts
                .remove(&own.1)
                .ok_or_else(|| Failed::file(&shown, "its part is missing"))?;
            if read != own {
                let problem =
                    format!("this part comes from another content of {shown}; compute it again");
                return Err(Failed::file(path.display(), problem));
            }
            results.push(result);
        }
        if let Some((name, (path, ..))) = parts.pop_first() {
            let problem = format!(
                "this part is for {name}, which {} does not read",
                self.path.display()
            );
            return Err(Failed::file(path.display(), problem));
        }
        (input.files, input.sha256s) = results.into_iter().unzip();
        // Two parts can have equal results.
        input.args.overlap = Some(Overlap::Count);
        input.args.count = input
            .files
            .iter()
            .map(|it| it.display().to_string())
            .collect();
        Ok(())
    }

    /// Returns the part's own input, its number of records, and its result file with the expected SHA-256.
    fn part(
        &self,
        path: &Path,
        input: &Input,
        shared: &[Read],
    ) -> Result<(Read, u64, (PathBuf, String)), Failed> {
        let wrong = |problem: String| Failed::file(path.display(), problem);
        let Outcome {
            exit_code, summary, ..
        } = Outcome::read(path)?;
        if exit_code != 0 {
            return Err(wrong(format!(
                "the run of this part has failed with exit code {exit_code}"
            )));
        }
        if summary.job_sha256.as_ref() != Some(&self.sha256) {
            let job = self.path.display();
            return Err(wrong(format!(
                "this part comes from another program, other settings or another version of pasc than {job} has here; compute it again"
            )));
        }
        let records = summary.inputs.last().map_or(0, |it| it.records);
        let mut read = Vec::from_iter(
            summary
                .inputs
                .into_iter()
                .map(|it| (it.input, it.file, it.sha256)),
        );
        let own = read.pop().filter(|_| read == shared).ok_or_else(|| {
            wrong("this part has not read exactly the job's other inputs, and one file of the last; compute it again".to_owned())
        })?;
        let message = input.args.message.as_deref().unwrap_or_default();
        let result = summary.results.into_iter().find(|it| it.message == message);
        let result = result
            .ok_or_else(|| wrong(format!("this part has no result for `as = \"{message}\"`")))?;
        let name = Path::new(&result.file).file_name().unwrap_or_default();
        Ok((own, records, (path.with_file_name(name), result.sha256)))
    }
}

/// The same job, with the verified results of its parts as inputs.
pub(super) fn verified(total: &Job) -> Result<Job, Failed> {
    let mut job = total.clone();
    for input in &mut job.inputs {
        if let Some(path) = input.parts_of.take() {
            Whole::of(total, input, &path)?.take_parts(input)?;
        }
    }
    Ok(job)
}

/// Prints a line of JSON for each part, which says how to compute it.
pub(super) fn list(total: &Job) -> Result<Code, Failed> {
    let mut lines = String::new();
    for input in &total.inputs {
        let Some(path) = &input.parts_of else {
            continue;
        };
        let whole = Whole::of(total, input, path)?;
        let is_source = |it: &PathBuf| it.extension().is_some_and(|it| it == "pasc");
        let mut sources = pasc_traces::inputs::all();
        sources.retain(is_source);
        sources.extend(whole.job.processes()?.into_iter().map(|(_, file)| file));
        let job = whole.name(&whole.path);
        let [shared, split] = whole.files();
        for file in split {
            let read = shared.iter().copied().chain([file]);
            let inputs = read.clone().map(|(input, path)| {
                format!(
                    "--input={input}={}",
                    patterns::escaped(whole.name(path).as_ref())
                )
            });
            let start = ["run".to_owned(), format!("--job={job}")];
            let files = sources.iter().chain(read.map(|(_, path)| path));
            let files = BTreeSet::from_iter(files.map(|it| whole.name(it)).chain([job.clone()]));
            let line = json!({
                "input": input.name,
                "folder": whole.folder().display().to_string(),
                "arguments": Vec::from_iter(start.into_iter().chain(whole.options.clone()).chain(inputs)),
                "files": files,
            });
            lines += &format!("{line}\n");
        }
    }
    if lines.is_empty() {
        return Err(Failed::usage(
            "`--list-parts` needs a job with an input that has `parts-of`",
        ));
    }
    let mut out = Standard::new();
    out.write_both([lines.as_bytes(); 2])?;
    out.flush().map(|()| Code::Done)
}
