//! Reads the inputs of the page: a trace, or CSV as `pasc run --as` reads it.

use pasc_job::feed::Feed;
use pasc_job::machine::Subject;
use pasc_job::plan::Plan;
use pasc_job::read::Step;
use pasc_job::read::intake;
use pasc_job::replay::Kept;
use pasc_traces::{Problem, Whose, jsonl};
use pasc_vm::Options;
use std::path::Path;
use std::sync::Arc;

/// An error starts with this name and a line number, so that the page can mark the line.
const FILE_NAME: &str = "inputs";

/// With a `message`, the inputs are CSV, and each row is that message.
pub(crate) fn plan(whose: Whose, message: Option<&str>, text: &str) -> Plan {
    let subject = Subject {
        name: whose.own.to_owned(),
        program: whose.program.clone(),
        options: Options::reproducible(whose.own).sealed(),
    };
    let mut plan = Plan::of_trace(vec![subject], Path::new(FILE_NAME));
    plan.reading.sources[0].options.message = message.map(str::to_owned);
    plan.reading
        .pipes
        .insert(FILE_NAME.into(), text.as_bytes().into());
    plan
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
