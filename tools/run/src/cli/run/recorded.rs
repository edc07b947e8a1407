//! The options that a file of expected outputs records in its first line, so that its trace can run again without them.

use super::describe::Request;
use crate::folder::canonical;
use crate::project;
use crate::snapshots::expected::{FORMAT, Header, Source};
use pasc_console::exit::{Code, Failed};
use pasc_console::file_kind::FileKind;
use pasc_console::report::quoted;
use pasc_job::describe::file::{self, JobFile};
use pasc_job::describe::job::Job;
use pasc_job::describe::options::files::FileArgs;
use pasc_job::describe::options::settings::Settings;
use pasc_job::describe::options::{JobArgs, RecordedArgs, words};
use pasc_traces::jsonl::is_trace;
use std::path::{Path, PathBuf};

/// The expected outputs of a project's first trace, and the ending of all others.
pub(crate) const EXPECTED: &str = "expected.jsonl";
/// Comes before each file after the first.
const FURTHER_FILE: &str = "--trace=";
/// Stands among the options if all processes come from `--process`.
const NO_PROGRAM: &str = "only these processes";

/// The options to record, without those that have no effect. Files are named relative to the expected outputs.
pub(super) fn options(job: &Job, expected: &Path) -> Vec<String> {
    let folder = canonical(folder_of(expected));
    let mut args = job.args.recorded.clone();
    args.seed.take_if(|seed| *seed == 0);
    args.incarnation.take_if(|count| *count == 0);
    for (_, program) in &mut args.process {
        *program = relative(Path::new(program), &folder).display().to_string();
    }
    // Options cannot describe several inputs.
    let [input] = &job.inputs[..] else {
        return words::of(&args);
    };
    args.files = input.args.clone();
    let mut options = words::of(&args);
    let further = input.files[1..].iter().map(|file| relative(file, &folder));
    options.extend(further.map(|file| format!("{FURTHER_FILE}{}", file.display())));
    options.extend(job.program.is_none().then(|| NO_PROGRAM.to_owned()));
    options
}

/// The inverse of [`options`].
pub(super) fn job(
    program: Option<&Path>,
    trace: &Path,
    expected: &Path,
    options: &[String],
) -> Result<Job, Failed> {
    let mut program = program.map(Path::to_owned);
    let mut files = vec![trace.to_owned()];
    let mut others = Vec::new();
    for option in options {
        match option.strip_prefix(FURTHER_FILE) {
            Some(file) => files.push(folder_of(expected).join(file)),
            None if option == NO_PROGRAM => program = None,
            None => others.push(option.clone()),
        }
    }
    let wrong = |why| Failed::file(expected.display(), format!("its options are wrong: {why}"));
    let mut recorded: RecordedArgs = words::read(&others).map_err(wrong)?;
    for (_, program) in &mut recorded.process {
        let beside = expected.with_file_name(&program);
        if beside.exists() {
            *program = beside.display().to_string();
        }
    }
    let args = JobArgs {
        recorded,
        ..JobArgs::default()
    };
    Ok(Job::of_options(program, files, args))
}

/// Whether these options read another system's records.
pub(crate) fn reads_foreign(options: &[String]) -> bool {
    let is_foreign = |option| words::read(option).is_ok_and(|args: FileArgs| args.is_foreign());
    options.chunks(1).any(is_foreign)
}

/// The header of a file of expected outputs, even if the file is damaged, as long as that leaves no doubt.
pub(super) fn header(expected: &Path) -> Result<Header, Failed> {
    let name = expected.display().to_string();
    let read = Source::open(expected, &name)?.header().cloned();
    read.or_else(|problem| {
        let mut failed = Failed::from(problem);
        if FileKind::ExpectedOutputs.protect(expected).is_ok() {
            failed.text += "\n   = the options of the trace are lost with this line. Restore the file from version control, or give the options \
                            again with `pasc run … --accept`; if the trace needs none, delete the file and accept it anew";
        }
        Header::salvage(expected).ok_or(failed)
    })
}

/// A newer format may have options that this version does not know. The comparison refuses such a file.
fn read_options(expected: &Path) -> Result<Vec<String>, Failed> {
    let header = header(expected)?;
    Ok(if header.format > FORMAT {
        Vec::new()
    } else {
        header.options
    })
}

/// Adds the options that an exact file has recorded.
pub(super) fn completed(given: Job, expected: Option<&Path>) -> Result<Job, Failed> {
    // A pipe can be read only once.
    let Some(expected) = expected.filter(|expected| expected.is_file()) else {
        return Ok(given);
    };
    let own = &given.args.recorded;
    let mut files = given.inputs[0].files.clone();
    let options = match header(expected) {
        Ok(header) if header.is_exact() && header.format <= FORMAT => header.options,
        // Without any option, the user may be relying on those that are lost.
        Err(failed) if own.settings().is_empty() && files.len() == 1 => return Err(failed),
        _ => return Ok(given),
    };
    let saved = job(given.program.as_deref(), &files[0], expected, &options)?;
    if files.len() == 1 {
        files = saved.files().cloned().collect();
    }
    let args = JobArgs {
        recorded: saved.args.recorded.under(own),
        ..given.args
    };
    Ok(Job::of_options(saved.program, files, args))
}

/// Says where the options come from that a user has not given.
pub(super) fn explain(mut failed: Failed, request: &Request) -> Failed {
    if let Some(expected) = &request.args.expect
        && failed.code == Code::Usage
        && request.origin.is_none()
        && request.note.is_none()
        && request.job.args != request.args.options
    {
        failed.text += format!(
            "\n   = with those in the first line of the expected outputs, the options are {}; to remove one, delete it there",
            options(&request.job, expected).join(" ")
        );
    }
    failed
}

/// If the trace of a run is a test of one process with further options: the run with those, and a note that names them.
pub(super) fn as_tested(given: &Job) -> Option<(Job, String)> {
    if given.file.is_some() {
        return None;
    }
    let trace = given.files().next()?;
    let mut candidates = [trace.with_added_extension(EXPECTED)]
        .into_iter()
        .chain(expected_of(trace));
    let expected = candidates.find(|file| file.is_file())?;
    let job = completed(given.clone(), Some(&expected)).ok()?;
    // A table and a trace can have the same name, apart from the extension.
    let is_of_other_file = job.is_foreign() && !given.is_foreign() && is_own_format(trace);
    if job == *given || is_of_other_file || !job.args.recorded.process.is_empty() {
        return None;
    }
    let options = shown(&options(&job, &expected));
    Some((
        job,
        format!(
            "note: with those in {}, the options are {options}",
            expected.display()
        ),
    ))
}

fn is_own_format(trace: &Path) -> bool {
    pasc_job::read::Form::of_name(trace) == Some(pasc_job::read::Form::Frames)
        || trace.is_file() && is_trace(trace)
}

/// The options that the project in a folder uses for each kind of file, and the file that has them.
fn of_project(folder: &Path) -> Option<(PathBuf, Vec<RecordedArgs>)> {
    let path = folder.join(file::NAME);
    if path.is_file()
        && let Ok(Some(file)) = JobFile::read(&path)
    {
        let job = file.job(&file.without_files()).ok()?;
        let of_inputs = job.inputs.into_iter().map(|input| {
            let mut args = job.args.recorded.clone();
            args.files = input.args;
            args
        });
        return Some((file.path, of_inputs.collect()));
    }
    let expected = Some(folder.join(EXPECTED)).filter(|file| file.is_file())?;
    let saved = job(None, &expected, &expected, &read_options(&expected).ok()?).ok()?;
    Some((expected, vec![saved.args.recorded]))
}

/// The options of a trace. A new trace is read and run like the project's job, or else like its first trace.
pub(crate) fn options_for(trace: &Path, expected: &Path) -> Result<Vec<String>, Failed> {
    if expected.exists() {
        return read_options(expected);
    }
    let own = std::path::absolute(folder_of(trace)).unwrap_or_default();
    let project = traces_folder(&own).and_then(Path::parent).unwrap_or(&own);
    let (source, inputs) = of_project(project).unwrap_or_default();
    let [usual] = &inputs[..] else {
        return Ok(Vec::new());
    };
    let mut args = RecordedArgs::default();
    if file::is_job_name(&source) {
        args.program = usual.program.clone();
    }
    if !(usual.files.is_foreign() && is_trace(trace)) {
        args.schedule.advance = usual.schedule.advance.clone();
        args.files = usual.files.clone();
    }
    Ok(words::of(&args))
}

/// Names the options that the program's project has, but that this run lacks.
pub(super) fn forgotten(
    Request {
        args, job, origin, ..
    }: &Request,
) -> Option<String> {
    if origin.is_some() || args.expect.is_some() {
        return None;
    }
    let (source, inputs) = of_project(job.program.as_ref()?.parent()?)?;
    let given = &job.args.recorded;
    let trace = job.files().next()?;
    let is_foreign = job.is_foreign() || trace.is_file() && !is_own_format(trace);
    if file::is_job_name(&source) && !is_foreign {
        return None;
    }
    let fits = |usual: &RecordedArgs| match (&usual.files.message, &given.files.message) {
        (Some(usual), Some(given)) => pasc_traces::spelling::names::alike(usual, given),
        _ => usual.files.is_foreign() || !is_foreign,
    };
    let mut usual = inputs.into_iter().find(fits)?;
    usual.schedule.until = None;
    usual.check = false;
    usual.final_invariants = false;
    if !is_foreign && usual.files.is_foreign() {
        usual.files = FileArgs::default();
    }
    let options = shown(&words::of(&usual.without(given)));
    if options.is_empty() {
        return None;
    }
    let mut note = format!(
        "note: {} has options that this run lacks: {options}",
        source.display()
    );
    if file::is_job_name(&source) {
        note += "\n   = to run the job on this file, leave out the program";
    }
    Some(note)
}

fn shown(options: &[String]) -> String {
    Vec::from_iter(options.iter().map(|option| quoted(option))).join(" ")
}

/// The file that has the expected outputs of a trace, or would have them.
pub(crate) fn expected_of(file: &Path) -> Option<PathBuf> {
    let is_packed = file.extension().is_some_and(|extension| extension == "gz");
    let unpacked = if is_packed {
        &file.with_extension("")
    } else {
        file
    };
    let beside = unpacked.with_extension(EXPECTED);
    match unpacked
        .file_stem()?
        .to_string_lossy()
        .strip_suffix("trace")
    {
        Some(start) if !beside.exists() => Some(file.with_file_name(format!("{start}{EXPECTED}"))),
        _ => (traces_folder(folder_of(file)).is_some() || beside.exists()).then_some(beside),
    }
}

/// The folder `traces` that this one is, or is in. A program in between starts another project.
fn traces_folder(folder: &Path) -> Option<&Path> {
    let is_end =
        |folder: &&Path| folder.ends_with("traces") || !project::sources(folder).is_empty();
    let has_one = folder.iter().any(|part| part == "traces");
    let end = folder.ancestors().find(|folder| !has_one || is_end(folder));
    end.filter(|folder| folder.ends_with("traces"))
}

fn folder_of(file: &Path) -> &Path {
    file.parent()
        .filter(|it| !it.as_os_str().is_empty())
        .unwrap_or(Path::new("."))
}

/// The way from a folder to a program. A built-in program keeps its name.
pub(crate) fn relative(program: &Path, folder: &Path) -> PathBuf {
    let whole = canonical(folder_of(program)).join(program.file_name().unwrap_or_default());
    let mut up = PathBuf::new();
    for ancestor in folder.ancestors().filter(|_| program.exists()) {
        match whole.strip_prefix(ancestor) {
            Ok(rest) => return up.join(rest),
            Err(_) => up.push(".."),
        }
    }
    program.to_owned()
}
