//! The loop's share of backups: asking the processes, and opening the files between two batches.

use super::{Core, Driver};
use crate::error::Halt;
use crate::storage::cut::Cut;
use crate::system::Level;
use pasc_host::control::Verdict;
use std::io;

/// One attempt at a backup.
pub struct BackupRequest {
    /// The node's time at the first attempt; `None` if this is the first.
    pub since: Option<u64>,
    /// Whether the files are wanted even if writes may be missing.
    pub is_last: bool,
    /// Must not block.
    pub answer: Box<dyn FnOnce(BackupAnswer) + Send>,
}

pub enum BackupAnswer {
    NotYet { since: u64 },
    Files(Verdict, io::Result<Cut>),
}

impl Core {
    /// Call this right before the commit, so that a backup holds exactly the state that the processes have judged.
    pub(super) fn answer_backup_requests(&mut self, driver: &mut impl Driver) -> Result<(), Halt> {
        if self.journal.is_busy() {
            return Ok(());
        }
        for request in driver.take_backup_requests() {
            let since = request.since.unwrap_or_else(|| self.clock.now());
            let verdict = self.ask_for_verdict(driver, since)?;
            if verdict.problem.is_some() && !request.is_last {
                (request.answer)(BackupAnswer::NotYet { since });
                continue;
            }
            self.log.frequent(Level::Info, "sending a backup");
            let grant = move |cut| (request.answer)(BackupAnswer::Files(verdict, cut));
            self.journal.cut(Box::new(grant));
        }
        Ok(())
    }

    fn ask_for_verdict(&mut self, driver: &mut impl Driver, since: u64) -> Result<Verdict, Halt> {
        let mut verdicts = Vec::new();
        for index in 0..self.processes.count() {
            let process = &self.processes[index];
            let control = *process.control();
            let Some(input) = control.backup_wanted(process.address(), since) else {
                continue;
            };
            let silence = Verdict {
                is_replica: false,
                problem: Some(format!("`{}` does not answer", process.address())),
            };
            let is_handled = self.deliver(driver, index, &input)?;
            let verdict = control.backup_verdict(&self.results.frames);
            verdicts.push(verdict.filter(|_| is_handled).unwrap_or(silence));
        }
        Ok(Verdict::of_all(verdicts))
    }
}
