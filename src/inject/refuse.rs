//! Refuses options of `pasc inject` that have no effect together, because the report would not be what was asked
//! for. `--seed` and `--threads` are always accepted: they never change a result that does not depend on them.

use crate::cli::inject::{InjectArgs, Level};
use pasc_console::exit::Failed;
use pasc_inject::native::Preset;

/// What is done, as far as it decides which options mean something.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Task {
    /// One fault in the machine, or in the processor.
    Fault,
    NativeFault,
    /// A campaign at either level.
    Campaign,
    /// Campaigns in the processor that say what their parts are.
    NativeParts,
}

impl Task {
    fn of(args: &InjectArgs) -> Task {
        let is_native = args.level == Level::Native;
        let is_asked_for = |preset: Preset| args.campaign.as_deref() == Some(preset.label());
        let names_parts = || is_asked_for(Preset::Targeted) || is_asked_for(Preset::Full);
        match &args.replay {
            Some(_) if is_native => Task::NativeFault,
            Some(_) => Task::Fault,
            None if is_native && names_parts() => Task::NativeParts,
            None => Task::Campaign,
        }
    }

    /// Options without effect.
    fn ignores(self) -> &'static [&'static str] {
        match self {
            Task::Fault => &[
                "--samples",
                "--only",
                "--campaign",
                "--resume",
                "--report",
                "--html",
            ],
            // Of a campaign on recoveries the replay has to know.
            Task::NativeFault => &[
                "--samples",
                "--only",
                "--within",
                "--code",
                "--resume",
                "--report",
                "--html",
            ],
            Task::NativeParts => &["--only", "--within", "--code"],
            Task::Campaign => &[],
        }
    }

    /// What makes them ineffective, and why.
    fn text(self) -> &'static str {
        match self {
            Task::Fault | Task::NativeFault => "`--replay`, which injects a single fault",
            Task::NativeParts => "this campaign, which chooses the places itself",
            Task::Campaign => "this level",
        }
    }
}

/// Whether an option was given.
fn is_given(args: &InjectArgs, option: &str) -> bool {
    match option {
        "--samples" => args.samples.is_some(),
        "--only" => args.only.is_some(),
        "--within" => args.within.is_some(),
        "--code" => args.code,
        "--batches" => args.batches,
        "--two-cores" => args.two_cores,
        "--campaign" => args.campaign.is_some(),
        "--happening" => args.happening.is_some(),
        "--without" => !args.without.is_empty(),
        "--replay" => args.replay.is_some(),
        "--binary" => args.binary.is_some(),
        "--resume" => args.resume.is_some(),
        "--report" => args.json.is_some(),
        "--html" => args.html.is_some(),
        "--upgrade" => args.upgrade.is_some(),
        "--repair" => args.repair.is_some(),
        "--load" => args.load.is_some(),
        other => unreachable!("`{other}` is no option that is refused"),
    }
}

/// Refuses the options that the campaign over a whole run has no use for.
pub(crate) fn refuse_for_run(args: &InjectArgs) -> Result<(), Failed> {
    let unused = [
        "--batches",
        "--campaign",
        "--happening",
        "--html",
        "--load",
        "--repair",
        "--replay",
        "--resume",
        "--two-cores",
        "--upgrade",
        "--within",
        "--without",
    ];
    if let Some(option) = unused.iter().find(|option| is_given(args, option)) {
        return Err(Failed::usage(format!(
            "`{option}` does not work with `--level run`"
        )));
    }
    if args
        .run_options()
        .any(|word| word.as_encoded_bytes().starts_with(b"--mode"))
    {
        return Err(Failed::usage(
            "put `--mode` before the `--`, so that each mode gets its own campaign",
        ));
    }
    Ok(())
}

/// Refuses options without effect.
pub(crate) fn refuse(args: &InjectArgs) -> Result<(), Failed> {
    let first = |options: &[&'static str]| {
        let mut options = options.iter().copied();
        options.find(|option| is_given(args, option))
    };
    let is_native = args.level == Level::Native;
    if is_native && let Some(option) = first(&["--happening", "--without"]) {
        return Err(Failed::usage(format!(
            "`{option}` does not work with `--level native`, which runs the binary as it is"
        )));
    }
    if !is_native && let Some(option) = first(&["--binary", "--within", "--code", "--two-cores"]) {
        let or_run = if option == "--binary" {
            " or `run`"
        } else {
            ""
        };
        let why = format!("`{option}` needs `--level native`{or_run}");
        return Err(Failed::usage(why));
    }
    if args.two_cores
        && args
            .mode
            .iter()
            .all(|mode| *mode == pasc_inject::ModeName::Plain)
    {
        return Err(Failed::usage(
            "`--two-cores` has no effect in mode `plain`, which has one lane",
        ));
    }
    if args.within.as_deref() == Some("nearby") && args.only.as_deref() != Some("jumps") {
        return Err(Failed::usage("`--within nearby` needs `--only jumps`"));
    }
    let task = Task::of(args);
    if args.repair.is_some() && args.is_recovery() {
        return Err(Failed::usage(
            "`--repair` has no effect on faults in recoveries",
        ));
    }
    if let Some(option) = first(task.ignores()) {
        let why = format!("`{option}` has no effect with {}", task.text());
        return Err(Failed::usage(why));
    }
    if args.without.len() > 1 && task != Task::Fault {
        let why =
            "a campaign removes one check at a time; only `--replay` takes several `--without`";
        return Err(Failed::usage(why.to_owned()));
    }
    Ok(())
}
