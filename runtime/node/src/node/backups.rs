//! The loop's share of backups and restores: asking the processes before a backup, and letting them found a cluster.

use super::Node;
use crate::error::Halt;
use crate::setup::Level;
use pasc_host::control::Verdict;

impl Node {
    /// Call this right before the commit, so that a backup holds exactly the state that the processes have judged.
    pub(super) fn answer_backup_requests(&mut self) -> Result<(), Halt> {
        if self.journal.is_syncing() {
            return Ok(());
        }
        for request in self.monitor.backups().take_requests() {
            let since = request.since.unwrap_or_else(|| self.clock.now());
            let verdict = self.ask_for_verdict(since)?;
            if verdict.problem.is_some() && !request.is_last {
                request.postpone(since);
                continue;
            }
            self.log.frequent(Level::Info, "sending a backup");
            let grant = move |cut| request.grant(verdict, cut);
            self.journal.cut(Box::new(grant));
        }
        Ok(())
    }

    fn ask_for_verdict(&mut self, since: u64) -> Result<Verdict, Halt> {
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
            let is_handled = self.deliver(index, &input)?;
            let verdict = control.backup_verdict(&self.results.frames);
            verdicts.push(verdict.filter(|_| is_handled).unwrap_or(silence));
        }
        Ok(Verdict::of_all(verdicts))
    }

    /// Sends `Founding` once in each run, as soon as the identity allows it.
    pub(super) fn announce_founding(&mut self) -> Result<(), Halt> {
        if !self.peers.membership_mut().take_founding()? {
            return Ok(());
        }
        for index in 0..self.processes.count() {
            let process = &self.processes[index];
            if let Some(input) = process.control().founding(process.address()) {
                self.deliver(index, &input)?;
            }
        }
        Ok(())
    }
}
