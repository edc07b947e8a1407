//! Reads the inputs of the page: a trace, or CSV as `pasc run --as` reads it.

use clap::Parser;
use pasc_host::config::ModeName;
use pasc_job::describe::job::Job;
use pasc_job::describe::options::JobArgs;
use pasc_job::describe::options::files::FileArgs;
use pasc_job::describe::plan::Plan;
use pasc_job::read::Step;
use pasc_job::read::feed::{Feed, Reading};
use pasc_job::read::intake;
use pasc_job::run::machine::Subject;
use pasc_job::run::replay::Kept;
use pasc_traces::{Problem, Whose, jsonl};
use pasc_vm::{Options, Program};
use serde::Deserialize;
use std::path::Path;
use std::sync::Arc;

/// An error starts with this name and a line number, so that the page can mark the line.
const FILE_NAME: &str = "inputs";

#[derive(Parser)]
#[command(no_binary_name = true, disable_help_flag = true)]
struct ReadingOptions {
    #[command(flatten)]
    files: FileArgs,
}

/// How to read the inputs as CSV.
#[derive(Deserialize)]
pub(crate) struct Csv {
    /// What each row becomes.
    message: String,
    /// As on the command line of `pasc run`.
    options: String,
}

impl Csv {
    fn args(&self) -> Result<FileArgs, String> {
        let words = shlex::split(&self.options).ok_or("a quote is not closed")?;
        let parsed = ReadingOptions::try_parse_from(words).map_err(|error| {
            let text = error.to_string();
            let first_line = text.lines().next().unwrap_or_default();
            let problem = first_line.trim_start_matches("error: ");
            format!("{problem}; this page takes only the options for reading a file")
        })?;
        let mut args = parsed.files;
        args.message.get_or_insert_with(|| self.message.clone());
        Ok(args)
    }

    fn reading(&self, program: &Program) -> Result<Reading, String> {
        let mut args = JobArgs::default();
        args.recorded.files = self.args()?;
        let job = Job::of_options(Some("page.pasc".into()), vec![FILE_NAME.into()], args);
        let plan = Plan::new(
            &job,
            std::slice::from_ref(program),
            ModeName::Hardened,
            None,
        );
        Ok(plan.map_err(|failed| failed.text.to_string())?.reading)
    }
}

/// An error is about the options, and starts with that word.
pub(crate) fn plan(whose: Whose, csv: Option<&Csv>, text: &str) -> Result<Plan, String> {
    let subject = Subject {
        name: whose.own.to_owned(),
        program: whose.program.clone(),
        options: Options::reproducible(whose.own).sealed(),
    };
    let mut plan = Plan::of_trace(vec![subject], Path::new(FILE_NAME));
    if let Some(csv) = csv {
        plan.reading = csv
            .reading(whose.program)
            .map_err(|problem| format!("options: {problem}"))?;
    }
    plan.reading
        .pipes
        .insert(FILE_NAME.into(), text.as_bytes().into());
    Ok(plan)
}

pub(crate) fn feed(plan: &Plan) -> Result<Feed<'_>, Problem> {
    Feed::open(&plan.reading, plan.processes(), Arc::new(intake::open)).map_err(Problem::Broken)
}

/// Each record as a line of a trace: as it is written, if it has a line of its own.
pub(crate) fn lines(plan: &Plan, text: &str) -> Result<Vec<String>, Problem> {
    let mut feed = feed(plan)?;
    let mut kept = Kept::default();
    loop {
        match feed.step()? {
            Step::Record(_, record) => kept.push(record, &feed)?,
            Step::Skipped => {}
            Step::End => break,
        }
    }
    let objects = text
        .lines()
        .filter(|line| pasc_traces::json::parse(line).is_ok_and(|json| json.is_object()));
    let written = Vec::from_iter(objects.map(str::to_owned));
    if written.len() == kept.records.len() && !plan.reading.is_foreign() {
        return Ok(written);
    }
    let mut codec = jsonl::Codec::new(plan.subjects[0].whose());
    Ok(kept
        .records
        .iter()
        .map(|record| codec.write(record))
        .collect())
}
