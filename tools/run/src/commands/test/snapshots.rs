//! Runs traces and listings as tests, each under the name of its file.

use super::TestArgs;
use super::report::{Kind, Report};
use super::traces::{self, Trace};
use crate::cli::run::SavedTrace;
use crate::commands::listing::{self, Listing, Tally, is_listing_name};
use crate::coverage::Coverage;
use pasc_console::exit::{Code, Failed};
use pasc_console::report::{count, quoted, say};
use pasc_console::review::Review;
use pasc_snapshots::listing::Extension;
use std::cell::RefCell;
use std::collections::BTreeSet;
use std::path::Path;

/// Whether a path names a trace, a listing or a folder with only traces.
pub(super) fn is_snapshot(path: &Path) -> bool {
    if path.is_dir() {
        return !traces::in_folder(path).is_empty();
    }
    traces::is_trace_name(path) || is_listing_name(path)
}

#[derive(Default)]
pub(super) struct Snapshots {
    traces: Vec<Trace>,
    listings: Vec<Listing>,
}

impl Snapshots {
    /// Those that the arguments name, and with `--all` those of the named programs and folders.
    pub(super) fn find(args: &TestArgs) -> Result<Snapshots, Failed> {
        let mut found = Snapshots::default();
        for path in args
            .files
            .iter()
            .filter(|path| args.wants_all() || is_snapshot(path))
        {
            if !is_snapshot(path) {
                found.traces.extend(traces::below(path)?);
            } else if path.is_dir() {
                found.traces.extend(traces::in_folder(path));
                continue;
            } else if !is_listing_name(path) {
                found.traces.push(traces::named(path)?);
                continue;
            }
            found
                .listings
                .extend(listing::find(path, Extension::Listing)?);
        }
        let mut seen = BTreeSet::new();
        found.traces.retain(|trace| seen.insert(trace.file.clone()));
        found
            .listings
            .retain(|listing| seen.insert(listing.file.clone()));
        Ok(found)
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
        });
        traces
            .chain(self.listings.iter().map(|listing| &listing.file))
            .map(|file| file.as_path())
    }

    pub(super) fn cover(&self, coverage: &RefCell<Coverage>) {
        self.traces
            .iter()
            .flat_map(saved)
            .for_each(|trace| trace.cover(coverage));
    }

    /// Acts on `--explain` and `--changes`.
    pub(super) fn inspect(&self, args: &TestArgs) -> Result<Code, Failed> {
        match (&self.traces[..], &args.files[..]) {
            ([trace], [_]) => saved(trace)?.run(&Review::new(false, false), &args.inspect),
            _ => Err(Failed::usage(
                "`--explain` and `--changes` need one trace, as in `pasc test trace.jsonl --explain 7`",
            )),
        }
    }

    pub(super) fn check(&self, args: &TestArgs, report: &mut Report) -> Result<Code, Failed> {
        let review = Review::of_project(args.accept, args.full, accept_command(args));
        let mut codes = Vec::new();
        for trace in &self.traces {
            codes.push(report.run_snapshot(Kind::Trace, &trace.file, || {
                let saved = saved(trace)?;
                saved
                    .run(&review, &args.inspect)
                    .map_err(|failed| with_advice(failed, &saved))
            })?);
        }
        if args.all || !codes.is_empty() {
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

fn saved(trace: &Trace) -> Result<SavedTrace<'_>, Failed> {
    Ok(SavedTrace {
        program: trace.program.as_ref().map_err(Failed::clone)?,
        trace: &trace.file,
        expected: &trace.expected,
    })
}

/// The command that accepts what this one has checked, and nothing else.
fn accept_command(args: &TestArgs) -> String {
    let paths = args.files.iter().filter(|path| *path != Path::new("."));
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
    if failed.code != Code::Found {
        let [program, trace, expected] = [saved.program, saved.trace, saved.expected]
            .map(|path| quoted(&path.to_string_lossy()));
        failed.text += &format!(
            "\n   = the trace runs with the options in the first line of {expected}, if any. To remove one, delete it there. To add or change one, give it to \
             `pasc run {program} --trace {trace} --expect {expected} --accept`"
        );
    }
    failed
}
