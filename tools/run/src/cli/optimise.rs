//! `--no-optimise`, for every command that compiles a program to run or ship it.

use crate::load::Build;
use clap::Args;
use pasc_host::cluster_file::OPTIMISE;

#[derive(Args, PartialEq, Clone, Copy, Default)]
pub struct OptimiseArgs {
    /// Compile without optimisations: the program is slower, and uses the same saved state and messages
    #[arg(long)]
    no_optimise: bool,
}

impl OptimiseArgs {
    pub fn build(self) -> Build {
        match self.no_optimise {
            true => Build::Unoptimised,
            false => Build::Optimised,
        }
    }

    /// The values of `--set`, followed by the setting of a cluster file that this option stands for.
    pub fn settings(self, set: &[String]) -> Vec<String> {
        let own = self.no_optimise.then(|| format!("{OPTIMISE}=false"));
        set.iter().cloned().chain(own).collect()
    }
}
