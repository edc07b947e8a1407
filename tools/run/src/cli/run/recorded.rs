//! The options that a file of expected outputs records in its first line, so that its trace can run again without them.

use super::RunArgs;
use crate::cli::files::FileArgs;
use crate::folder::canonical;
use crate::process::TimersBy;
use clap::{Args, Command, Parser};
use pasc_console::exit::Failed;
use pasc_console::file_kind::FileKind;
use pasc_console::report::quoted;
use pasc_snapshots::expected::{FORMAT, Header, Source};
use std::ffi::OsString;
use std::path::{Path, PathBuf};

/// The options that change the outputs, besides those of [`FileArgs`]. No other one is taken from a file.
const RECORDED: [&str; 14] = [
    "--self",
    "--param",
    "--limit",
    "--process",
    "--seed",
    "--incarnation",
    "--timers",
    "--until",
    "--skip-malformed",
    // Files have `--invariants` under its earlier name.
    "--check",
    SERVICE,
    "--advance",
    "--only",
    "--trace",
];

const SERVICE: &str = "--as-service";

/// The options to record: those that were given, unless they have no effect.
pub(super) fn options(args: &RunArgs) -> Vec<String> {
    let defaults = [
        "--seed=0",
        "--incarnation=0",
        timers_option(args.usual_timers()),
    ];
    let mut options = given(args);
    options.retain(|option| !defaults.contains(&option.as_str()));
    options
}

fn timers_option(timers: TimersBy) -> &'static str {
    match timers {
        TimersBy::Auto => "--timers=auto",
        TimersBy::Trace => "--timers=trace",
    }
}

/// Programs, and the files after the first trace, are named relative to the file of expected outputs.
fn given(args: &RunArgs) -> Vec<String> {
    let mut options = Vec::from_iter(args.own.iter().map(|it| format!("--self={it}")));
    options.extend(
        args.param
            .iter()
            .map(|(name, value)| format!("--param={name}={value}")),
    );
    options.extend(
        args.limit
            .iter()
            .map(|(name, value)| format!("--limit={name}={value}")),
    );
    let folder = canonical(folder_of(args.expect.as_deref().unwrap_or(Path::new(""))));
    for (address, program) in &args.process {
        options.push(format!(
            "--process={address}={}",
            relative(Path::new(program), &folder).display()
        ));
    }
    let others = [
        args.seed.map(|seed| format!("--seed={seed}")),
        args.incarnation
            .map(|count| format!("--incarnation={count}")),
        args.as_service.then(|| SERVICE.to_owned()),
        args.advance
            .as_ref()
            .map(|time| format!("--advance={time}")),
        args.timers.map(|timers| timers_option(timers).to_owned()),
        args.until.map(|it| format!("--until={it}")),
        (args.skip_malformed || args.malformed.as_deref() == Some("skip"))
            .then(|| "--skip-malformed".to_owned()),
        args.check.then(|| "--check".to_owned()),
    ];
    options.extend(others.into_iter().flatten());
    options.extend(args.files.words());
    options.extend(args.only.iter().map(|name| format!("--only={name}")));
    options.extend(
        args.traces()
            .skip(1)
            .map(|trace| format!("--trace={}", relative(trace, &folder).display())),
    );
    options.extend(args.file.is_none().then(|| NO_PROGRAM.to_owned()));
    options
}

fn name_of(option: &str) -> &str {
    option.split('=').next().unwrap_or(option)
}

fn is_for_files(option: &str) -> bool {
    let command = FileArgs::augment_args(Command::new("files"));
    let mut names = command
        .get_arguments()
        .filter_map(|argument| argument.get_long());
    names.any(|name| name_of(option).strip_prefix("--") == Some(name))
}

/// Whether these options read another system's records.
pub(crate) fn reads_foreign(options: &[String]) -> bool {
    options
        .iter()
        .any(|option| ["--as", "--type-field"].contains(&name_of(option)))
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

/// What an option sets: `--seed` for `--seed=1`, and `--param=fee` for `--param=fee=3`.
fn setting_of(option: &str) -> &str {
    match option.match_indices('=').nth(1) {
        Some((end, _)) if name_of(option) != "--trace" => &option[..end],
        _ => name_of(option),
    }
}

/// The arguments of `pasc run` with the options that an exact file has recorded. A given option replaces only its own setting, because
/// a run that silently lacked the others could check much less.
pub(super) fn completed(args: &RunArgs) -> Result<RunArgs, Failed> {
    // A pipe can be read only once.
    let Some(expected) = args.expect.as_deref().filter(|expected| expected.is_file()) else {
        return Ok(args.clone());
    };
    let given = given(args);
    let mut options = match header(expected) {
        Ok(header) if header.is_exact() && header.format <= FORMAT => header.options,
        // Without any option, the user may be relying on those that are lost.
        Err(failed) if given.is_empty() => return Err(failed),
        _ => return Ok(args.clone()),
    };
    options.retain(|option| {
        given
            .iter()
            .all(|other| setting_of(other) != setting_of(option))
    });
    options.extend(given);
    options.sort_by_key(|option| option == NO_PROGRAM);
    let recorded = arguments(args.file.as_deref(), &args.trace[0], expected, &options)?;
    Ok(RunArgs {
        file: recorded.file,
        trace: if args.traces().count() > 1 {
            args.trace.clone()
        } else {
            recorded.trace
        },
        own: recorded.own,
        param: recorded.param,
        limit: recorded.limit,
        process: recorded.process,
        seed: recorded.seed,
        incarnation: recorded.incarnation,
        timers: recorded.timers,
        until: recorded.until,
        skip_malformed: recorded.skip_malformed,
        check: recorded.check,
        as_service: recorded.as_service,
        advance: recorded.advance,
        only: recorded.only,
        files: recorded.files,
        ..args.clone()
    })
}

/// The options of a trace. A new trace is read and run like the project's first one, whose outputs are in `expected.jsonl`.
pub(crate) fn options_for(trace: &Path, expected: &Path) -> Result<Vec<String>, Failed> {
    if expected.exists() {
        return read_options(expected);
    }
    let folder = canonical(folder_of(trace));
    let project = folder
        .parent()
        .filter(|_| folder.ends_with("traces"))
        .unwrap_or(&folder);
    let mut options = read_options(&project.join("expected.jsonl")).unwrap_or_default();
    options.retain(|option| {
        option == SERVICE || name_of(option) == "--advance" || is_for_files(option)
    });
    if reads_foreign(&options) && pasc_traces::jsonl::is_trace(trace) {
        return Ok(vec![SERVICE.to_owned()]);
    }
    Ok(options)
}

/// Names the options for other systems' files that the program's project has recorded, but that this run lacks.
pub(super) fn forgotten(args: &RunArgs) -> Option<String> {
    let expected = folder_of(args.file.as_ref()?).join("expected.jsonl");
    let mut options =
        (args.files.is_foreign() && expected.is_file()).then(|| read_options(&expected).ok())??;
    let given = args.files.words();
    options.retain(|option| is_for_files(option) && !given.contains(option));
    let options = Vec::from_iter(options.iter().map(|option| quoted(option))).join(" ");
    (!options.is_empty()).then(|| format!("the project reads its own trace with further options, which this file may need too: {options}"))
}

/// Stands among the options if all processes come from `--process`.
const NO_PROGRAM: &str = "only these processes";

fn folder_of(file: &Path) -> &Path {
    file.parent()
        .filter(|it| !it.as_os_str().is_empty())
        .unwrap_or(Path::new("."))
}

/// The way from a folder to a program. A built-in program keeps its name.
fn relative(program: &Path, folder: &Path) -> PathBuf {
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

#[derive(Parser)]
struct Recorded {
    #[command(flatten)]
    args: RunArgs,
}

pub(super) fn arguments(
    program: Option<&Path>,
    trace: &Path,
    expected: &Path,
    options: &[String],
) -> Result<RunArgs, Failed> {
    let (options, program) = match options.split_last() {
        Some((last, options)) if last == NO_PROGRAM => (options, None),
        _ => (options, program),
    };
    let wrong =
        |why: &str| Failed::file(expected.display(), format!("its options are wrong: {why}"));
    if let Some(other) = options
        .iter()
        .find(|option| !RECORDED.contains(&name_of(option)) && !is_for_files(option))
    {
        return Err(wrong(&format!(
            "`{other}` is not one of {}, or an option for other systems' files",
            RECORDED.join(", ")
        )));
    }
    let named =
        |option: &str, path: &Path| OsString::from_iter([option.as_ref(), path.as_os_str()]);
    let mut words = vec![
        "pasc run".into(),
        named("--trace=", trace),
        named("--expect=", expected),
    ];
    words.extend(options.iter().map(OsString::from));
    words.extend(
        program
            .into_iter()
            .flat_map(|program| ["--".into(), program.into()]),
    );
    let parsed = Recorded::try_parse_from(words);
    let mut args = parsed
        .map_err(|it| {
            wrong(
                it.to_string()
                    .lines()
                    .next()
                    .unwrap_or_default()
                    .trim_start_matches("error: "),
            )
        })?
        .args;
    for (_, program) in &mut args.process {
        let beside = expected.with_file_name(&program);
        if beside.exists() {
            *program = beside.display().to_string();
        }
    }
    for further in &mut args.trace[1..] {
        *further = folder_of(expected).join(&further);
    }
    Ok(args)
}
