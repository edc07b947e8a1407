//! How tests went: lines for people, and JSON Lines.

use super::junit::Junit;
use crate::test::FailedTest;
use pasc_console::exit::{Code, Failed};
use pasc_console::output::Standard;
use pasc_console::report::{count, painted, record, say};
use pasc_lang::SourceFile;
use pasc_vm::process::{Hardened, Mode};
use serde_json::json;
use std::path::Path;
use std::time::{Duration, Instant};

/// One test, in every mode.
pub(super) struct Tested<'a> {
    pub(super) source: &'a SourceFile,
    pub(super) name: &'a str,
    /// The line on which the test begins.
    pub(super) line: u32,
    /// The mode whose outcome is reported.
    pub(super) mode: &'static str,
    pub(super) time: Duration,
    pub(super) failed: Option<FailedTest>,
}

#[derive(Clone, Copy, PartialEq)]
pub(super) enum Kind {
    Test,
    Trace,
    Listing,
}

/// A test of any kind, as other programs get it.
pub(super) struct Case<'a> {
    kind: Kind,
    pub(super) file: &'a str,
    pub(super) name: &'a str,
    pub(super) line: u32,
    mode: &'static str,
    pub(super) time: Duration,
    /// The line that failed, if there is one, and why.
    pub(super) failure: Option<(Option<u32>, &'a str)>,
}

/// Collects what is to be reported.
pub(super) struct Report {
    json: Option<Standard>,
    junit: Option<Junit>,
    passed: usize,
    failed: usize,
    /// Files whose tests could not be run.
    broken: usize,
    /// Names of tests that the filter left out.
    left_out: Vec<String>,
}

impl Report {
    pub(super) fn open(json: bool, junit: Option<&Path>) -> Result<Report, Failed> {
        Ok(Report {
            json: json.then(Standard::new),
            junit: junit.map(Junit::create).transpose()?,
            passed: 0,
            failed: 0,
            broken: 0,
            left_out: Vec::new(),
        })
    }

    pub(super) fn leave_out(&mut self, name: &str) {
        if !self.left_out.iter().any(|known| known == name) {
            self.left_out.push(name.to_owned());
        }
    }

    pub(super) fn take(&mut self, tested: Tested) -> Result<(), Failed> {
        match tested.failed {
            None => self.passed += 1,
            Some(_) => self.failed += 1,
        }
        show(&tested);
        self.add(&Case {
            kind: Kind::Test,
            file: &tested.source.name,
            name: tested.name,
            line: tested.line,
            mode: tested.mode,
            time: tested.time,
            failure: tested
                .failed
                .as_ref()
                .map(|failed| (Some(failed.line), failed.text.as_str())),
        })
    }

    /// Runs a trace or a listing. If it fails, the reports get all that it has said.
    pub(super) fn run_snapshot(
        &mut self,
        kind: Kind,
        file: &Path,
        run: impl FnOnce() -> Result<Code, Failed>,
    ) -> Result<Code, Failed> {
        let since = Instant::now();
        let (code, said) = record(true, || run().unwrap_or_else(|failed| failed.report()));
        let name = &file.to_string_lossy();
        say(format!("{} {name}", outcome(code == Code::Done)));
        self.add(&Case {
            kind,
            file: name,
            name,
            line: 1,
            mode: Hardened::NAME,
            time: since.elapsed(),
            failure: (code != Code::Done).then_some((None, said.trim_end())),
        })?;
        Ok(code)
    }

    fn add(&mut self, case: &Case) -> Result<(), Failed> {
        if let Some(junit) = &mut self.junit {
            junit.case(case);
        }
        self.print(&object(case))
    }

    fn print(&mut self, object: &serde_json::Value) -> Result<(), Failed> {
        self.json
            .iter_mut()
            .try_for_each(|out| out.write(format!("{object}\n").as_bytes()))
    }

    /// A file whose tests could not be run.
    pub(super) fn broken(&mut self, file: &Path, failed: &Failed) {
        self.broken += 1;
        if let Some(junit) = &mut self.junit {
            junit.broken(file, failed.text.plain());
        }
    }

    pub(super) fn has_broken_files(&self) -> bool {
        self.broken > 0
    }

    /// Completes the reports for other programs.
    pub(super) fn finish(self) -> Result<(), Failed> {
        if let Some(mut out) = self.json {
            out.flush()?;
        }
        self.junit.map_or(Ok(()), Junit::finish)
    }

    /// For a command without traces and listings: finding no test is an error.
    pub(super) fn refuse_if_empty(&self, filter: Option<&str>) -> Result<(), Failed> {
        if self.passed + self.failed + self.broken > 0 {
            return Ok(());
        }
        let Some(filter) = filter.filter(|_| !self.left_out.is_empty()) else {
            let text = "found no test; write a `test` block, or save the listing and the outputs of the traces with `pasc test --accept`";
            return Err(Failed::new(Code::Found, text));
        };
        let names = Vec::from_iter(self.left_out.iter().map(|name| format!("{name:?}"))).join(", ");
        Err(Failed::usage(format!(
            "no test has `{filter}` in its name; there are {names}"
        )))
    }

    /// Prints the totals of the tests in programs.
    pub(super) fn summarise(&self) {
        let broken = match self.broken {
            0 => String::new(),
            broken => format!(
                ", {} could not be tested, so no trace or listing was checked",
                count(broken, "file")
            ),
        };
        let tests = count(self.passed, "test");
        say(format!("{tests} passed, {} failed{broken}", self.failed));
    }
}

fn outcome(has_passed: bool) -> String {
    const GREEN: u8 = 32;
    const RED: u8 = 31;
    if has_passed {
        painted("ok", GREEN)
    } else {
        painted("FAILED", RED)
    }
}

/// A test as people read it.
fn show(tested: &Tested) {
    let source = tested.source;
    let title = format!("{}: \"{}\"", source.name, tested.name);
    say(format!("{} {title}", outcome(tested.failed.is_none())));
    let Some(failed) = &tested.failed else {
        return;
    };
    let line = source.text.lines().nth(failed.line as usize - 1);
    say(format!("  --> {}:{}", source.name, failed.line));
    say(format!("   | {}", line.unwrap_or("").trim()));
    say(format!("  {}\n", failed.text.replace('\n', "\n  ")));
}

fn object(case: &Case) -> serde_json::Value {
    let mut object = json!({
        "file": case.file,
        "line": case.line,
        "test": case.name,
        "mode": case.mode,
        "outcome": if case.failure.is_some() { "failed" } else { "passed" },
        "failed_line": case.failure.and_then(|(line, _)| line),
        "message": case.failure.map(|(_, text)| text),
    });
    match case.kind {
        Kind::Test => {}
        Kind::Trace => object["kind"] = "trace".into(),
        Kind::Listing => object["kind"] = "listing".into(),
    }
    object
}
