//! Runs traces and listings as tests, each under the name of its file.

use super::TestArgs;
use super::jobs;
use super::report::{Kind, Report};
use super::traces::{self, Trace};
use crate::cli::run::{SavedTrace, check_job};
use crate::commands::folders::Found;
use crate::commands::listing::{self, Listing, Tally, is_listing_name};
use crate::coverage::Coverage;
use crate::folder::canonical;
use pasc_console::exit::{Code, Failed};
use pasc_console::report::{count, quoted, say};
use pasc_console::review::Review;
use pasc_job::describe::file::{JobFile, is_job_name};
use std::cell::RefCell;
use std::collections::BTreeSet;
use std::path::Path;

/// Whether a path names a trace, a listing, a job file or a folder with only traces.
pub(super) fn is_snapshot(path: &Path) -> bool {
    if path.is_dir() {
        return !traces::in_folder(path).is_empty();
    }
    traces::is_trace_name(path) || is_listing_name(path) || is_job_name(path)
}

#[derive(Default)]
pub(super) struct Snapshots {
    traces: Vec<Trace>,
    listings: Vec<Listing>,
    jobs: Vec<JobFile>,
}

impl Snapshots {
    /// Those that the arguments name, and those of all named programs and folders.
    pub(super) fn find(args: &TestArgs) -> Result<Snapshots, Failed> {
        let mut found = Snapshots::default();
        for path in &args.paths.all() {
            if !is_snapshot(path) {
                found.add_project(path, args.accept)?;
            } else if path.is_dir() {
                found.traces.extend(traces::in_folder(path));
            } else if is_listing_name(path) {
                found.listings.extend(listing::find(path)?);
            } else if is_job_name(path) {
                let job = JobFile::read(path)?.ok_or_else(|| {
                    Failed::in_file(path, "this is a cluster file; `pasc sim` tests it")
                })?;
                found.traces.extend(jobs::tests(&job));
                found.listings.extend(
                    listing::find(path)?
                        .into_iter()
                        .filter(|it| it.file.exists()),
                );
                found.jobs.push(job);
            } else {
                found.traces.extend(traces::named(path)?);
            }
        }
        let mut seen = BTreeSet::new();
        found
            .traces
            .retain(|trace| seen.insert((trace.file.clone(), trace.job.clone())));
        found
            .listings
            .retain(|listing| seen.insert((listing.file.clone(), None)));
        Ok(found)
    }

    /// Adds those of a program or a folder. A listing is missing only in a project that has a job or other listings.
    fn add_project(&mut self, path: &Path, may_accept: bool) -> Result<(), Failed> {
        let (jobs, _) = jobs::read(&Found::below(path)?.jobs);
        self.traces.extend(traces::below(path)?);
        let listings = listing::find(path)?;
        let kept = listings
            .iter()
            .map(|it| &it.file)
            .filter(|file| file.exists());
        let files = kept.chain(jobs.iter().map(|job| &job.path));
        let projects = BTreeSet::from_iter(files.map(|file| canonical(traces::folder_of(file))));
        self.listings.extend(listings.into_iter().filter(|listing| {
            let folder = canonical(traces::folder_of(&listing.file));
            may_accept || folder.ancestors().any(|above| projects.contains(above))
        }));
        self.jobs.extend(jobs);
        Ok(())
    }

    /// Keeps those whose names contain a text.
    pub(super) fn filter(&mut self, text: &str, report: &mut Report) {
        let mut is_wanted = |file: &Path| {
            let name = file.to_string_lossy();
            if !name.contains(text) {
                report.leave_out(&name);
            }
            name.contains(text)
        };
        self.traces.retain(|trace| is_wanted(&trace.file));
        self.listings.retain(|listing| is_wanted(&listing.file));
    }

    pub(super) fn is_empty(&self) -> bool {
        self.traces.is_empty() && self.listings.is_empty()
    }

    /// The files whose change should start the tests again.
    pub(super) fn files(&self) -> impl Iterator<Item = &Path> {
        let traces = self.traces.iter().flat_map(|trace| {
            [&trace.file, &trace.expected]
                .into_iter()
                .chain(&trace.program)
                .chain(&trace.inputs)
        });
        traces
            .chain(self.listings.iter().map(|listing| &listing.file))
            .chain(self.jobs.iter().map(|job| &job.path))
            .map(|file| file.as_path())
    }

    pub(super) fn cover(&self, coverage: &RefCell<Coverage>) {
        self.traces
            .iter()
            .flat_map(Trace::saved)
            .for_each(|trace| trace.cover(coverage));
    }

    /// Acts on `--explain` and `--changes`.
    pub(super) fn inspect(&self, args: &TestArgs) -> Result<Code, Failed> {
        match (&self.traces[..], &args.paths.all()[..]) {
            ([trace], [_]) => trace
                .saved()?
                .run(&Review::new(false, false), &args.inspect),
            _ => Err(Failed::usage(
                "`--explain` and `--changes` need one trace, as in `pasc test trace.jsonl --explain 7`",
            )),
        }
    }

    pub(super) fn check(&self, args: &TestArgs, report: &mut Report) -> Result<Code, Failed> {
        let review = Review::of_project(args.accept, args.full, accept_command(args));
        let mut codes = Vec::new();
        for job in self.jobs.iter().filter(|job| job.tests.is_empty()) {
            match check_job(job) {
                Ok(()) => say(format!(
                    "note: {} has no `[test]`, so the job itself has not run",
                    job.path.display()
                )),
                Err(failed) => {
                    codes.push(report.run_snapshot(Kind::Trace, &job.path, || Err(failed))?)
                }
            }
        }
        for trace in &self.traces {
            codes.push(report.run_snapshot(Kind::Trace, &trace.file, || {
                let saved = trace.saved()?;
                if review.may_accept() {
                    let folder = traces::folder_of(saved.expected);
                    std::fs::create_dir_all(folder)
                        .map_err(|error| Failed::write(folder.display(), &error))?;
                }
                saved
                    .run(&review, &args.inspect)
                    .map_err(|failed| with_advice(failed, &saved))
            })?);
        }
        if !codes.is_empty() {
            let passed = codes.iter().filter(|code| **code == Code::Done).count();
            say(format!(
                "{} passed, {} failed",
                count(passed, "trace"),
                codes.len() - passed
            ));
        }
        let mut tally = Tally::default();
        for listing in &self.listings {
            let run = || listing.review(&review, &mut tally).map(|()| Code::Done);
            codes.push(report.run_snapshot(Kind::Listing, &listing.file, run)?);
        }
        if !self.listings.is_empty() {
            say(tally.summary());
        }
        Ok(codes.into_iter().fold(Code::Done, Code::max))
    }
}

/// The command that accepts what this one has checked, and nothing else.
fn accept_command(args: &TestArgs) -> String {
    let paths = args
        .paths
        .all()
        .into_iter()
        .filter(|path| path != Path::new("."));
    let paths = paths.map(|path| format!(" {}", quoted(&path.to_string_lossy())));
    let filter = args
        .filter
        .iter()
        .map(|text| format!(" --filter {}", quoted(text)));
    format!(
        "pasc test --accept{}",
        String::from_iter(paths.chain(filter))
    )
}

/// The options of a trace are those of `pasc run`, which this command does not have.
fn with_advice(mut failed: Failed, saved: &SavedTrace) -> Failed {
    if failed.code != Code::Found && saved.job.is_none() {
        let [program, trace, expected] = [saved.program, saved.trace, saved.expected]
            .map(|path| quoted(&path.to_string_lossy()));
        failed.text += format!(
            "\n   = the trace runs with the options in the first line of {expected}, if any. To remove one, delete it there. To add or change one, give it to \
             `pasc run {program} --trace {trace} --expect {expected} --accept`"
        );
    }
    failed
}
