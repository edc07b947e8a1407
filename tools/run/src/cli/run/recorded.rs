//! The options that a file of expected outputs records in its first line, so that `pasc test --all` can run its trace again.

use super::RunArgs;
use crate::folder::canonical;
use crate::process::TimersBy;
use clap::Parser;
use pasc_console::exit::Failed;
use pasc_testing::expected::read_options;
use std::ffi::OsString;
use std::path::{Path, PathBuf};

/// The options that change the outputs. No other one is taken from a file.
const RECORDED: [&str; 10] = [
    "--self",
    "--param",
    "--limit",
    "--process",
    "--seed",
    "--incarnation",
    "--timers",
    "--until",
    "--skip-malformed",
    "--check",
];

/// Programs are named relative to the file of expected outputs.
pub(super) fn options(args: &RunArgs) -> Vec<String> {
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
        (args.seed != 0).then(|| format!("--seed={}", args.seed)),
        (args.incarnation != 0).then(|| format!("--incarnation={}", args.incarnation)),
        (args.timers == TimersBy::Auto).then(|| "--timers=auto".to_owned()),
        args.until.map(|it| format!("--until={it}")),
        (args.skip_malformed || args.malformed.as_deref() == Some("skip"))
            .then(|| "--skip-malformed".to_owned()),
        args.check.then(|| "--check".to_owned()),
        args.file.is_none().then(|| NO_PROGRAM.to_owned()),
    ];
    options.extend(others.into_iter().flatten());
    options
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

pub(super) fn arguments(program: &Path, trace: &Path, expected: &Path) -> Result<RunArgs, Failed> {
    let mut options = match expected.exists() {
        true => read_options(expected)?,
        false => Vec::new(),
    };
    let has_program = options.pop_if(|it| it == NO_PROGRAM).is_none();
    let wrong =
        |why: &str| Failed::file(expected.display(), format!("its options are wrong: {why}"));
    if let Some(other) = options
        .iter()
        .find(|it| !RECORDED.contains(&it.split('=').next().unwrap_or(it)))
    {
        return Err(wrong(&format!(
            "`{other}` is not one of {}",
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
        ["--".into(), program.into()]
            .into_iter()
            .filter(|_| has_program),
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
    Ok(args)
}
