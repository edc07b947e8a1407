//! The options that report which lines ran.

use crate::coverage::Coverage;
use clap::Args;
use pasc_console::exit::Failed;
use pasc_console::report::say;
use pasc_console::target::whole_file;
use std::path::PathBuf;

#[derive(Args, Clone, Default, PartialEq)]
pub(crate) struct CoverageArgs {
    /// List the lines that never ran
    #[arg(long)]
    coverage: bool,
    /// Also write how often each line ran, in the format of lcov; `-` writes to stdout
    #[arg(long, value_name = "FILE")]
    lcov: Option<PathBuf>,
}

impl CoverageArgs {
    pub(crate) fn uses_stdout(&self) -> bool {
        self.lcov
            .as_ref()
            .is_some_and(|path| path.as_os_str() == "-")
    }

    pub(crate) fn enable(&mut self) {
        self.coverage = true;
    }

    pub(crate) fn is_wanted(&self) -> bool {
        self.coverage || self.lcov.is_some()
    }

    pub(crate) fn report(&self, coverage: &Coverage) -> Result<(), Failed> {
        coverage.text().lines().for_each(say);
        self.lcov
            .iter()
            .try_for_each(|path| whole_file(path, coverage.lcov().as_bytes()))
    }
}
