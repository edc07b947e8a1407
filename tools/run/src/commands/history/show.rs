//! Prints the entries of a history, and what one run read and wrote.

use super::{print_both, question};
use crate::cli::inspect::InspectArgs;
use clap::Args;
use pasc_console::exit::{Failed, twice_with_files};
use pasc_console::report::{aligned, count_grouped, grouped, printable, quoted, say};
use pasc_job::books::commands::{self, Books};
use pasc_job::books::history::{Action, History, Run, Timeline};

use pasc_traces::shown;
use std::path::{Path, PathBuf};

#[derive(Args, Clone, PartialEq)]
pub(super) struct ShowArgs {
    /// The number of the run
    run: u64,
    /// Write its results, its inputs and its program into this folder
    #[arg(long, value_name = "FOLDER", conflicts_with_all = ["explain", "changes"])]
    to: Option<PathBuf>,
    /// Show the run as it was after this entry, such as before a recount
    #[arg(long, value_name = "NUMBER")]
    entry: Option<u64>,
    #[command(flatten)]
    inspect: InspectArgs,
}

pub(super) fn list(books: &Books) -> Result<(), Failed> {
    let histories = books.histories();
    let timelines = books.timelines([None; 2])?;
    print_both(&twice_with_files("the history", |side| {
        listing(&histories[side], &timelines[side])
    })?)
}

fn listing(history: &History, timeline: &Timeline) -> Result<String, Failed> {
    let mut rows = Vec::new();
    // The last run that no later entry has replaced.
    let mut limit = u64::MAX;
    for entry in history.entries() {
        let entry = entry?;
        let fate = match entry.runs.first().filter(|_| entry.action == Action::Run) {
            Some(run) if run.number > limit => {
                let is_kept = timeline
                    .runs
                    .iter()
                    .any(|it| (it.number, &it.time) == (run.number, &run.time));
                if is_kept {
                    " (recounted)"
                } else {
                    " (replaced)"
                }
            }
            Some(run) if run.number < timeline.first() => " (forgotten)",
            _ => "",
        };
        limit = limit.min(entry.keeps_runs);
        rows.push([entry.number.to_string(), entry.time, entry.summary + fate]);
    }
    rows.push(["entry", "time", "action"].map(str::to_owned));
    rows.reverse();
    let (folder, size) = (
        history.folder.display(),
        grouped(history.size()?.div_ceil(1000)),
    );
    let text = format!(
        "{}\n{folder} keeps {}, and takes {size} kB\n",
        aligned(&rows, 0..1),
        timeline.kept()
    );
    Ok(printable(&text, false))
}

pub(super) fn show(books: &Books, both: [&ShowArgs; 2]) -> Result<(), Failed> {
    let [args, _] = both;
    let mut timelines = books.timelines(both.map(|it| it.entry))?;
    if args.entry.is_none() && args.run > timelines[0].last() {
        let mut entries = books.history().entries().flatten();
        if let Some(entry) =
            entries.find(|entry| entry.runs.iter().any(|run| run.number == args.run))
        {
            say(format!(
                "note: run {} was taken back; this is how it was in entry {}",
                args.run, entry.number
            ));
            timelines = books.timelines([Some(entry.number); 2])?;
        }
    }
    let [index, _] = twice_with_files("the history", |side| {
        timelines[side].index_of(both[side].run)
    })?;
    if args.inspect.is_given() {
        return question::ask(books, &timelines, &args.inspect, Some(args.run));
    }
    if let [Some(first), Some(second)] = both.map(|it| it.to.as_deref()) {
        let paths = commands::export(books, &timelines, index, [first, second])?;
        say(format!(
            "wrote {}",
            Vec::from_iter(paths.iter().map(|path| path.display().to_string())).join(", ")
        ));

        return Ok(());
    }
    print_both(
        &timelines
            .each_ref()
            .map(|timeline| printable(&description(&timeline.runs[index]), false)),
    )
}

fn description(run: &Run) -> String {
    let mut rows = vec![[
        "program".to_owned(),
        run.program.clone(),
        run.program_sha256.clone(),
    ]];
    let mut settings = vec![["job".to_owned(), words(&run.settings)]];
    for input in &run.inputs {
        let kind = if input.is_table() { "table" } else { "input" };
        let title = format!("{kind} {}", input.name);
        for file in &input.files {
            rows.push([
                title.clone(),
                shown(Path::new(&file.file), "stdin"),
                file.version.sha256.clone(),
            ]);
            rows.extend(file.replaces.iter().map(|old| {
                [
                    String::new(),
                    "  before a correction".to_owned(),
                    old.sha256.clone(),
                ]
            }));
        }
        settings.push([title, words(&input.settings)]);
    }
    rows.extend(run.results.iter().map(|it| {
        [
            format!("result {}", it.message),
            it.file.clone(),
            it.sha256.clone(),
        ]
    }));
    settings.extend(
        run.results
            .iter()
            .map(|it| [format!("result {}", it.message), words(&it.settings)]),
    );
    settings.retain(|[_, words]| !words.is_empty());
    settings.extend(
        run.params
            .iter()
            .map(|(name, value)| [format!("parameter {name}"), value.clone()]),
    );
    settings.extend(
        run.doubts
            .iter()
            .map(|(cause, count)| [format!("allowed {cause}"), count_grouped(*count, "time")]),
    );
    let Run {
        number, time, pasc, ..
    } = run;
    let records = count_grouped(run.records, "record");
    format!(
        "run {number} counted {records} at {time}, with pasc {pasc}\n\n{}\n\n{}\n",
        aligned(&rows, 0..0),
        aligned(&settings, 0..0)
    )
}

fn words(settings: &[String]) -> String {
    Vec::from_iter(settings.iter().map(|word| quoted(word))).join(" ")
}
