//! `pasc new`: creates a folder with a program, its tests and its listing, and either a job with a trace or a cluster file.
//!
//! The folder is complete or not there, and replaces nothing. The templates lie beside this file; `NAME` and
//! `PORT` in them are replaced.

mod explained;

use crate::cli::files::FileArgs;
use crate::cli::run::{SavedTrace, relative};
use crate::sample::{COPIED_RECORDS, Request};
use crate::snapshots::expected::Header;
use crate::snapshots::listing;
use clap::Args;
use pasc_console::exit::{Code, Failed};
use pasc_console::links::resolved;
use pasc_console::report::{count, count_grouped, quoted, say};
use pasc_console::target::whole_file;
use pasc_console::unfinished::Unfinished;
use pasc_job::describe::file::{self, keys, patterns};
use pasc_job::describe::options::settings::Settings;
use pasc_job::describe::options::{JobArgs, words};
use pasc_lang::SourceFile;
use pasc_traces::phrase;
use pasc_vm::Program;
use std::path::{Path, PathBuf};

/// Create a project with a program, a job file, tests, a trace and a listing
#[derive(Args)]
pub struct NewArgs {
    /// Directory of the project; its last part names the program: a lowercase letter, then lowercase letters, digits, `-` or `_`
    #[arg(value_name = "PATH")]
    folder: PathBuf,
    /// Create a service that runs on three nodes, with a cluster file
    #[arg(long)]
    replicated: bool,
    /// Declare a message that fits every record of this table, workbook, bank statement, log, or file of JSON or XML
    #[arg(long, value_name = "FILE", conflicts_with = "replicated")]
    sample: Option<PathBuf>,
    /// With `--sample`: copy the first records into the project as a test, which git will commit
    #[arg(long, requires = "sample")]
    copy_records: bool,
    /// With `--sample`: skip malformed records with a warning, instead of stopping
    #[arg(long, requires = "sample")]
    skip_malformed: bool,
    #[command(flatten)]
    files: Box<FileArgs>,
}

/// A project before it is written.
struct Project {
    /// The name and text of each file.
    files: Vec<(String, String)>,
    /// The name of its trace, if it has one, and the options that run it.
    trace: Option<(String, Vec<String>)>,
    /// What to say about it, if anything.
    remark: String,
}

/// The longest name of a project, in characters.
const MAX_NAME: usize = 40;

const IGNORED: &str = include_str!("ignored.template");

/// The files of a project.
const FILES: [(&str, &str); 4] = [
    ("NAME.pasc", include_str!("NAME.pasc")),
    ("trace.jsonl", include_str!("trace.jsonl")),
    ("README.md", include_str!("project.md")),
    (".gitignore", IGNORED),
];

/// The files of a replicated service.
const REPLICATED_FILES: [(&str, &str); 4] = [
    ("NAME.pasc", include_str!("replicated/NAME.pasc")),
    ("cluster.toml", include_str!("replicated/cluster.toml")),
    ("README.md", include_str!("replicated/project.md")),
    (".gitignore", "*.pascb\n.pasc/\n"),
];

/// The port of a service's first node. It depends on the folder, so that several services can run side by side, and
/// lies below the ports that systems assign to outgoing connections.
fn first_port(folder: &Path) -> u32 {
    let folder = std::path::absolute(folder).unwrap_or_else(|_| folder.to_owned());
    20_000 + crc32fast::hash(folder.as_os_str().as_encoded_bytes()) % 2400 * 5
}

/// Makes a project.
pub fn new(args: &NewArgs) -> Result<Code, Failed> {
    // This drops a final `/`.
    let folder = &PathBuf::from_iter(args.folder.components());
    let name = &*folder
        .file_name()
        .unwrap_or(folder.as_os_str())
        .to_string_lossy();
    let fits = |c: char| c.is_ascii_lowercase() || c.is_ascii_digit() || matches!(c, '-' | '_');
    let starts = name.starts_with(|c: char| c.is_ascii_lowercase());
    if !starts || !name.chars().all(fits) || name.len() > MAX_NAME {
        let suggested: String = name
            .to_lowercase()
            .chars()
            .map(|c| if fits(c) { c } else { '-' })
            .skip_while(|c| !c.is_ascii_lowercase())
            .take(MAX_NAME)
            .collect();
        let hint = match suggested.as_str() {
            "" => String::new(),
            suggested => format!("; how about `{suggested}`?"),
        };
        return Err(Failed::usage(format!(
            "`{name}` cannot be the name of a project: names start with a lowercase letter and \
             contain only lowercase letters, digits, `-` and `_`, at most {MAX_NAME}{hint}"
        )));
    }
    let shown = folder.to_string_lossy();
    if folder.symlink_metadata().is_ok() {
        return Err(Failed::usage(format!(
            "`{shown}` exists already; choose another name"
        )));
    }
    let Project {
        files,
        trace,
        remark,
    } = match (&args.sample, words::of(&*args.files).first()) {
        (Some(file), _) => from_sample(name, file, args)?,
        (None, Some(option)) => {
            return Err(Failed::usage(format!("`{option}` needs `--sample FILE`")));
        }
        (None, None) => from_template(name, folder, args.replicated)?,
    };
    let created = Unfinished::create(folder, |folder| std::fs::create_dir_all(folder));
    let unwritten = |error| Failed::write(&shown, &error);
    let ((), project) = created.map_err(unwritten)?;
    let (inside, _) = project.names();
    for (file, text) in &files {
        whole_file(&inside.join(file), text.as_bytes())?;
    }
    if let Some((trace, options)) = trace {
        let saved = SavedTrace {
            program: &inside.join(format!("{name}.pasc")),
            trace: &inside.join(trace),
            expected: &inside.join("expected.jsonl"),
            job: None,
        };
        let text = format!(
            "{}\n{}",
            Header::line(&options),
            saved.transcript(&options)?
        );
        whole_file(saved.expected, text.as_bytes())?;
    }
    project.finish().map_err(unwritten)?;
    let commands = if args.replicated {
        "pasc test\n  pasc sim cluster.toml"
    } else {
        "pasc test\n  pasc run"
    };
    say(format!(
        "Created the project `{name}`. {remark}Try:\n\n  cd {}\n  {commands}",
        quoted(&shown)
    ));
    Ok(Code::Done)
}

fn from_template(name: &str, folder: &Path, is_replicated: bool) -> Result<Project, Failed> {
    let files = if is_replicated {
        REPLICATED_FILES
    } else {
        FILES
    };
    let port = format!("port = {}", first_port(folder));
    let fill = |text: &str| text.replace("NAME", name).replace("port = PORT", &port);
    let mut files = Vec::from_iter(files.iter().map(|(file, text)| (fill(file), fill(text))));
    let (file, source) = &files[0];
    files.push(listing_of(file, &compile(file, source)?));
    if !is_replicated {
        files.push(job_file(
            name,
            "messages",
            "trace.jsonl",
            Some("trace.jsonl"),
            &JobArgs::default(),
            0,
        ));
    }
    Ok(Project {
        files,
        trace: (!is_replicated).then(|| ("trace.jsonl".to_owned(), Vec::new())),
        remark: String::new(),
    })
}

fn from_sample(name: &str, path: &Path, args: &NewArgs) -> Result<Project, Failed> {
    let file = format!("{name}.pasc");
    let request = Request {
        path,
        skips_malformed: args.skip_malformed,
        program: &file,
        compile,
    };
    let sample = request.sample(&args.files)?;
    sample.notes.iter().for_each(say);
    let trace = args.copy_records.then(|| sample.trace.0.clone());
    let whole = patterns::escaped(&relative(path, &resolved(&args.folder)));
    let records = count_grouped(sample.records, "record");
    let mut remark = format!("Its declarations fit {records} of {}.\n", path.display());
    if let Some(trace) = &trace {
        let copied = count(COPIED_RECORDS.min(sample.records as usize), "record");
        remark += &format!(
            "Copied {copied} into {trace} and expected.jsonl; check both for private data before you commit them. "
        );
    }
    let recorded = words::of(&sample.options.recorded);
    let mut files = vec![
        job_file(
            name,
            "records",
            &whole,
            trace.as_deref(),
            &sample.options,
            sample.title_lines,
        ),
        listing_of(&file, &sample.program),
        (file, sample.source),
        (
            "README.md".to_owned(),
            include_str!("sample.md").replace("NAME", name),
        ),
        (".gitignore".to_owned(), IGNORED.to_owned()),
    ];
    files.extend(args.copy_records.then_some(sample.trace));
    Ok(Project {
        files,
        trace: trace.map(|trace| (trace, recorded)),
        remark,
    })
}

/// The name and text of a job file whose `input` reads `file`, and whose test, if any, reads `trace`.
fn job_file(
    name: &str,
    input: &str,
    file: &str,
    trace: Option<&str>,
    options: &JobArgs,
    title_lines: u64,
) -> (String, String) {
    let mut others = options.clone();
    let reading = std::mem::take(&mut others.recorded.files);
    let test = match trace.map(phrase::quoted) {
        Some(trace) => {
            format!("[test.first]\ninput = {{ {input} = {trace} }}\nexpect = \"expected.jsonl\"")
        }
        None => format!("# [test.first]\n# input = {{ {input} = \"tests/made-up.csv\" }}"),
    };
    let text = format!(
        include_str!("job.template"),
        program = phrase::quoted(&format!("{name}.pasc")),
        options = keys::lines(&others.settings()),
        input = input,
        file = phrase::quoted(file),
        reading = explained::lines(&reading.settings(), title_lines),
        test = test,
    );
    (file::NAME.to_owned(), text)
}

fn compile(file: &str, text: &str) -> Result<Program, Failed> {
    let compiled = crate::load::compiled(
        Path::new(file),
        SourceFile::new(file, text),
        crate::load::Build::Optimised,
        false,
    );
    compiled.map(|(program, _)| program)
}

/// The name and text of a program's listing.
fn listing_of(file: &str, program: &Program) -> (String, String) {
    (
        format!("{file}.listing"),
        listing::file(file, program, listing::Library::Digests),
    )
}
