//! What a run prints besides its outputs: states, failures, notes and counts.

use super::World;
use crate::process::ended;
use crate::run::settings::{StateForm, StatsForm};
use crate::run::stats;
use pasc_console::exit::{Code, Failed};
use pasc_console::report::{clear_progress, say};
use pasc_traces::{Reader, Remarks};

impl World<'_> {
    /// Writes what changed in the states since the last time, if that was asked for.
    pub(super) fn show_changes(&mut self) -> Result<(), Failed> {
        if self.settings.state != Some(StateForm::Changes) {
            return Ok(());
        }
        let several = self.members.len() > 1;
        for (index, member) in self.members.iter_mut().enumerate() {
            if self.stopped[index] {
                continue;
            }
            let state = member.state();
            let state = state.map_err(|failure| ended("reading the state", &failure))?;
            let before = self.shown[index].as_ref();
            if before != Some(&state) {
                let line = stats::changes(
                    member.whose(),
                    self.inputs,
                    before,
                    &state,
                    several,
                    self.job.printing.style(),
                );
                self.sink.note(&line)?;
                self.shown[index] = Some(state);
            }
        }
        Ok(())
    }

    /// Prints the final states, failures and counts. Returns the highest exit code.
    pub(in crate::run) fn finish(
        mut self,
        ended: Result<(), Failed>,
        trace: &Reader,
        shows_counts: bool,
    ) -> Code {
        clear_progress();
        let broken = ended.is_err();
        let mut failures = Vec::from_iter(ended.err());
        if self.settings.state == Some(StateForm::Final) {
            failures.extend(self.show_states(broken).err());
        }
        if let Some(form) = self.settings.stats
            && !self.sink.is_closed()
        {
            failures.extend(self.show_stats(form).err());
        }
        // What was sent before a failure has been sent.
        match self
            .sink
            .finish(broken || self.stopped.contains(&true) && self.sink.may_accept())
        {
            // The runtime errors are now expected.
            Ok(true) => self.code = Code::Done,
            finished => failures.extend(finished.err()),
        }
        // If a file or pipe cut the run short, a flip that it never reached is not the user's mistake.
        if !self.sink.is_closed() && failures.iter().all(|failed| failed.code != Code::Io) {
            failures.extend(self.flips.unused(self.inputs).err());
        }
        // Each write to a full disk fails in the same way.
        failures.dedup();
        let code = failures
            .iter()
            .map(Failed::report)
            .fold(self.code, Code::max);
        if self.sink.is_closed() {
            return code;
        }
        let remarks = trace.remarks();
        if shows_counts || code != Code::Done {
            remarks.lines.iter().for_each(say);
            let advice = trace.advice().filter(|_| self.malformed > 0);
            let notes = self.timeline.notes().chain(self.sink.printer.note());
            notes
                .chain(advice.map(|advice| format!("note: {advice}")))
                .for_each(say);
        }
        if shows_counts {
            self.tally.notes().for_each(|it| say(format!("note: {it}")));
            say(self.summary(&remarks));
        }
        code
    }

    fn show_states(&mut self, broken: bool) -> Result<(), Failed> {
        let several = self.members.len() > 1;
        let members = self.members.iter_mut().zip(&self.stopped);
        for (member, stopped) in members {
            match member.state() {
                Ok(state) => self.sink.note(&stats::state(
                    member.whose(),
                    &state,
                    several,
                    self.job.printing.style(),
                )),
                // A process that has stopped says so already.
                Err(_) if broken || *stopped => Ok(()),
                Err(failure) => Err(ended(member.whose().own, &failure)),
            }?;
        }
        Ok(())
    }

    fn show_stats(&mut self, form: StatsForm) -> Result<(), Failed> {
        if form == StatsForm::Json {
            let line = stats::object(&mut self.members, self.inputs);
            return self.sink.note(&line);
        }
        let seconds = self.since.elapsed().as_secs_f64();
        say(stats::table(&mut self.members, self.inputs, seconds));
        Ok(())
    }

    /// The closing line of counts.
    fn summary(&mut self, remarks: &Remarks) -> String {
        let members = self.members.iter_mut();
        let did: Vec<_> = members.map(|member| member.counts().inputs).collect();
        let sum = |of: fn(&pasc_vm::process::Statistics) -> u64| did.iter().map(of).sum::<u64>();
        let rare = [
            ("malformed", self.malformed),
            ("lost", self.lost),
            ("late", self.timeline.late),
            ("defaulted", remarks.defaults),
        ];
        let rare = String::from_iter(
            rare.iter()
                .filter(|(_, count)| *count > 0)
                .map(|(name, count)| format!(", {name} {count}")),
        );
        let compared = match self.comparisons.is_empty() {
            true => String::new(),
            false => format!(", compared {}", self.tally.compared()),
        };
        format!(
            "handled {}, sent {}, unhandled {}, refused {}, failed {}{rare}{compared}",
            sum(|did| did.handled),
            sum(|did| did.sent),
            sum(|did| did.unhandled) + remarks.unhandled,
            sum(|did| did.refused),
            sum(|did| did.failed)
        )
    }
}
