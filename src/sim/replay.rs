//! Shrinks a failing run to a replay file, and repeats the run in such a file.

use super::SimArgs;
use super::counts::{self, Counts};
use super::one::{draw, run, show, wrong};
use super::report::{self, Verdict};
use super::service::ServiceArgs;
use crate::load::sources::check_ending;
use pasc_console::exit::{Code, Failed};
use pasc_console::progress::Shared;
use pasc_console::report::{count, quoted, say};
use pasc_console::target::whole_file;
use pasc_sim::campaign::on_a_deep_stack;
use pasc_sim::story::Story;
use pasc_sim::{Cluster, Report, Scenario, Schedule, Settings, Shrink, Span, Wrong, shrink};
use pasc_traces::bounded::read_text;
use pasc_traces::near::did_you_mean;
use serde::{Deserialize, Serialize};
use std::path::{Path, PathBuf};

/// What a replay file expects of a run without a violation.
const NOTHING: &str = "nothing";

/// A run as a file: to run it again, and to keep it as a test.
#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct Replay {
    /// The cluster file or the service's program, relative to the folder of this file.
    cluster: String,
    /// The values of `--set`.
    #[serde(default)]
    set: Vec<String>,
    /// `nothing`, or the name of a violation.
    expect: String,
    /// Virtual time, if the run does not end with its clients.
    #[serde(rename = "for")]
    until: Option<Span>,
    schedule: Schedule,
    #[serde(default, skip_serializing_if = "ServiceArgs::is_empty")]
    service: ServiceArgs,
    /// Without one, the seed decides.
    story: Option<Story>,
}

impl Replay {
    /// The file's content, under a comment.
    fn text(&self, comment: &str) -> Result<String, Failed> {
        let body = toml::to_string(self).map_err(|error| Failed::usage(error.to_string()))?;
        let comment: String = comment.lines().map(|line| format!("# {line}\n")).collect();
        Ok(format!("{comment}\n{body}").replace("# \n", "#\n"))
    }
}

/// The error is a sentence.
fn parse(text: &str) -> Result<Replay, String> {
    let table: toml::Table = toml::from_str(text).map_err(|error| error.to_string())?;
    if table.contains_key("process") {
        return Err("this is a cluster file, so leave out `--replay`".to_owned());
    }
    for key in ["reach", "permit"] {
        let others = table.iter().filter(|(name, _)| *name != "story");
        let mut tables = others
            .filter_map(|(_, value)| value.as_table())
            .chain([&table]);
        if tables.any(|table| table.contains_key(key)) {
            return Err(format!("`{key}` belongs in the table `[story]`"));
        }
    }
    let replay: Replay = toml::from_str(text).map_err(|error| error.to_string())?;
    replay.schedule.check_numbers()?;
    Ok(replay)
}

/// What is left of a run, with a line for each step of its story.
fn summary(cluster: &Cluster, Scenario { schedule, story }: &Scenario) -> String {
    let (planned, steps) = (shrink::summary(schedule), count(story.steps.len(), "step"));
    let lines = story.tell(cluster);
    match planned
        .strip_prefix("0 operations")
        .filter(|_| cluster.service.is_some())
    {
        Some(network) => format!("{steps}{network}:\n{}", lines.trim_end()),
        None if story.steps.is_empty() => planned,
        None => format!("{planned}, and {steps}:\n{}", lines.trim_end()),
    }
}

/// The size of the largest file that `--replay` reads.
const MAX_REPLAY_BYTES: usize = 2 << 20;

/// Makes a run that fails smaller, and writes it to a folder. What to do with it then.
pub(super) fn shrink(
    cluster: &Cluster,
    (args, path, folder): (&SimArgs, &Path, &Path),
    scenario: Scenario,
    settings: Settings,
) -> Result<Option<String>, Failed> {
    let seed = scenario.schedule.seed;
    let shown = Shared::new();
    let progress =
        |_| shown.show(|seconds| format!("looking for a smaller run that fails, {seconds:.0} s"));
    let search = || {
        let found = Shrink::new(cluster, scenario, settings, args.shrink_runs, &progress)?;
        Ok::<_, String>(found.map(Shrink::search))
    };
    let small = on_a_deep_stack(search)
        .and_then(|small| small)
        .map_err(Failed::usage)?;
    drop(shown);
    let Some(small) = small else {
        return Ok(None);
    };
    std::fs::create_dir_all(folder).map_err(|error| Failed::write(folder.display(), &error))?;
    let summary = summary(cluster, &small);
    let (outcome, log) = run(cluster, &small, settings)?;
    let mut replay = Replay {
        cluster: from_folder(folder, path)?,
        set: args.optimise.settings(&args.set),
        expect: NOTHING.to_owned(),
        until: args.until,
        schedule: small.schedule,
        service: args.service.clone(),
        story: Some(small.story),
    };
    for path in replay.service.paths() {
        *path = from_folder(folder, path)?.into();
    }
    let about = format!("Seed {seed}, made smaller: {summary}\n{}", wrong(&outcome));
    let text = replay.text(&about)?;
    let named = |end: &str| folder.join(format!("seed-{seed}.{end}"));
    keep_earlier_replay(&named("toml"), &text)?;
    whole_file(&named("toml"), text.as_bytes())?;
    draw(cluster, args, &outcome, &log, &named("txt"))?;
    draw(cluster, args, &outcome, &log, &named("html"))?;
    Ok(Some(format!(
        "; it still fails with {summary}\n  to see what happened:  {}\n  to repeat it:          pasc sim{} --replay {}",
        named("txt").display(),
        super::compare_option(args),
        quoted(&named("toml").display().to_string())
    )))
}

/// Another failure can have the same seed, and its file may be in use as a regression test.
fn keep_earlier_replay(path: &Path, new_text: &str) -> Result<(), Failed> {
    if !path.is_file() || std::fs::read(path).is_ok_and(|old| old == new_text.as_bytes()) {
        return Ok(());
    }
    let mut names = (1u64..).map(|number| path.with_extension(format!("replaced-{number}.toml")));
    let kept = names
        .find(|name| name.symlink_metadata().is_err())
        .unwrap_or_default();
    std::fs::copy(path, &kept).map_err(|error| Failed::write(kept.display(), &error))?;
    say(format!(
        "the earlier {} is kept as {}",
        path.display(),
        kept.display()
    ));
    Ok(())
}

/// The path of a file as it is written in a folder.
fn from_folder(folder: &Path, path: &Path) -> Result<String, Failed> {
    let whole = |path: &Path| {
        std::path::absolute(path).map_err(|error| Failed::read(path.display(), &error))
    };
    let (folder, path) = (whole(folder)?, whole(path)?);
    let shared = folder
        .components()
        .zip(path.components())
        .take_while(|(one, other)| one == other)
        .count();
    let up = folder
        .components()
        .skip(shared)
        .map(|_| std::path::Component::ParentDir);
    let way: PathBuf = up.chain(path.components().skip(shared)).collect();
    Ok(way.to_string_lossy().into_owned())
}

/// Repeats the run in a file, and compares its end with what the file expects.
pub(super) fn replay(args: &SimArgs, path: &Path) -> Result<Code, Failed> {
    let text = read_text(path, MAX_REPLAY_BYTES, "a replay file");
    let text = text.map_err(|error| Failed::read(path.display(), &error))?;
    let mut replay = parse(&text).map_err(|error| Failed::in_file(path, error))?;
    let folder = path.parent().unwrap_or(Path::new(""));
    let cluster = folder.join(&replay.cluster);
    check_ending(&cluster, &["toml", "pasc"])?;
    replay
        .service
        .paths()
        .for_each(|path| *path = folder.join(&path));
    let cluster = super::load(args, &cluster, &replay.set, &replay.service)?;
    let fits = replay.schedule.clocks.len() == cluster.nodes.len()
        && replay.schedule.operations.len() == cluster.clients();
    if !fits {
        let why = "the cluster had another number of nodes or clients when this run was written";
        return Err(Failed::in_file(path, why.to_owned()));
    }
    let settings = Settings {
        until: replay.until.map(|until| until.0),
        ..Settings::default()
    };
    let story = replay
        .story
        .unwrap_or_else(|| Story::draw(&cluster, replay.schedule.seed));
    check_names(&replay.expect, &story).map_err(|error| Failed::in_file(path, error))?;
    let scenario = Scenario {
        schedule: replay.schedule,
        story,
    };
    if args.host.is_wanted() {
        return super::host_faults::run(args, &cluster, &|_| scenario.clone(), settings);
    }
    let outcome = show(&cluster, args, &scenario, settings)?;
    super::service::warn(&cluster);
    // The story says what must happen, and that may be a deploy that fails.
    for text in super::service::untested(&cluster) {
        say(format!("warning: {text}"));
    }
    if !outcome.violations.is_empty() {
        say(wrong(&outcome).trim_end());
    }
    let counts = Counts {
        faults: &outcome.faults,
        leader_changes: outcome.leader_changes,
        lost: outcome.lost,
    };
    if let Some(table) = counts.table().strip_suffix('\n') {
        say(table);
    }
    if let Some(path) = &args.json {
        whole_file(
            path,
            report::json(&Report::of_run(&cluster, &outcome)).as_bytes(),
        )?;
    }
    let first = outcome.violations.first();
    let found = first.map_or(NOTHING, |violation| violation.wrong.name());
    let (verdict, text, code) = match (&outcome.undecided, shortfall(&scenario.story, &counts)) {
        (Some(why), _) if found == NOTHING => (Verdict::Undecided, why.clone(), Code::Undecided),
        _ if found != replay.expect => {
            let text = format!("expected {}, found {found}", replay.expect);
            (Verdict::Fail, text, Code::Found)
        }
        (_, Some(text)) => (Verdict::Fail, text, Code::Found),
        (_, None) => {
            let text = report::expected(&replay.expect, first);
            (Verdict::Pass, text, Code::Done)
        }
    };
    say(verdict.line(&format!("{}: {text}", path.display())));
    Ok(code)
}

/// Refuses names that no run could match. The error is a sentence.
fn check_names(expect: &str, story: &Story) -> Result<(), String> {
    let results = Vec::from_iter(Wrong::ALL.iter().map(Wrong::name).chain([NOTHING]));
    if !results.contains(&expect) {
        let results = results.join(", ");
        return Err(format!(
            "`expect` is `{expect}`, but must be one of: {results}"
        ));
    }
    let is_unknown = |name: &&String| !counts::keys().any(|key| key == *name);
    match story.reach.keys().find(is_unknown) {
        Some(name) => Err(format!(
            "`story.reach` names `{name}`, which is not among the counts that `--report -` shows{}",
            did_you_mean(name, counts::keys())
        )),
        None => Ok(()),
    }
}

/// The first count that is below what the story must reach, as a sentence.
fn shortfall(story: &Story, counts: &Counts) -> Option<String> {
    let (key, least) = story
        .reach
        .iter()
        .find(|(key, least)| counts.get(key) < **least)?;
    let found = counts.get(key);
    Some(format!(
        "the story must reach `{key} = {least}`, but the run counted {found}"
    ))
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::parse;
    use pasc_sim::shrink::summary;

    const REPLAY: &str = include_str!("../../tests/sim/regressions/early-records.toml");

    #[test]
    fn clocks_that_no_cluster_has_are_refused() {
        assert!(parse(REPLAY).is_ok());
        for wrong in [
            "{ ahead = 9223372036854775807, ppm = 0 }",
            "{ ahead = 0, ppm = -1000000 }",
            "{ ahead = 0, ppm = 999000001 }",
        ] {
            let text = REPLAY.replacen("{ ahead = 0, ppm = 0 }", wrong, 1);
            let refused = parse(&text).err().unwrap();
            assert!(refused.contains("no clock can be "), "{wrong}: {refused}");
        }
    }

    #[test]
    fn one_of_something_is_not_several() {
        let replay = parse(REPLAY).unwrap();
        assert_eq!(summary(&replay.schedule), "3 operations, 1 crash");
        let text = REPLAY.replace("operations = [1, 1, 1]", "operations = [1]");
        let replay = parse(&text).unwrap();
        assert_eq!(summary(&replay.schedule), "1 operation, 1 crash");
    }
}
