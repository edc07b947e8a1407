//! The report of `pasc test --junit`, which build servers read.

use super::report::Case;
use pasc_console::exit::{Code, Failed};
use pasc_console::target::Target;
use quick_junit::{NonSuccessKind, Report, TestCase, TestCaseStatus, TestSuite};
use std::path::Path;

pub(super) struct Junit {
    target: Target,
    suite: TestSuite,
}

impl Junit {
    pub(super) fn create(path: &Path) -> Result<Junit, Failed> {
        Ok(Junit {
            target: Target::create(path)?,
            suite: TestSuite::new("pasc"),
        })
    }

    pub(super) fn case(&mut self, case: &Case) {
        let mut status = TestCaseStatus::success();
        if let Some((line, text)) = case.failure {
            let place = line.map(|line| format!("{}:{line}: ", case.file));
            status = TestCaseStatus::non_success(NonSuccessKind::Failure);
            status.set_message(text.lines().next().unwrap_or(""));
            status.set_description(place.unwrap_or_default() + text);
        }
        let mut test = TestCase::new(case.name, status);
        test.set_classname(case.file).set_time(case.time);
        test.extra.insert("file".into(), case.file.into());
        let line = case.line.to_string();
        test.extra.insert("line".into(), line.into());
        self.suite.add_test_case(test);
    }

    /// A file whose tests could not be run.
    pub(super) fn broken(&mut self, file: &Path, text: &str) {
        let status = TestCaseStatus::non_success(NonSuccessKind::Error);
        self.add_file(file, status, text);
    }

    fn add_file(&mut self, file: &Path, mut status: TestCaseStatus, message: &str) {
        let name = file.display().to_string();
        status.set_message(message);
        let mut test = TestCase::new(&name, status);
        test.set_classname(&name);
        self.suite.add_test_case(test);
    }

    pub(super) fn finish(mut self) -> Result<(), Failed> {
        let mut report = Report::unnamed();
        report.add_test_suite(self.suite);
        let text = report
            .to_string()
            .map_err(|error| Failed::new(Code::Io, error.to_string()))?;
        self.target.write(text.as_bytes())?;
        self.target.finish()
    }
}
