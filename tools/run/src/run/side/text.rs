//! All that a side proposes for stdout: messages, states, counts and the closing line.

use super::Side;
use crate::process::{Machines, ended};
use crate::run::settings::{StateForm, StatsForm};
use crate::run::stats;
use crate::state;
use pasc_console::exit::Failed;
use pasc_snapshots::expected::Format;
use pasc_traces::checksums::Stamper;
use pasc_vm::frame::Frame;

fn append(stamper: &mut Option<Stamper>, bytes: &[u8], printed: &mut Vec<u8>) {
    match stamper {
        Some(stamper) => stamper.push(bytes, printed),
        None => printed.extend_from_slice(bytes),
    }
}

impl Side<'_> {
    pub(super) fn print(&mut self, line: &str) {
        append(&mut self.stamper, line.as_bytes(), &mut self.printed);
    }

    pub(super) fn print_message(&mut self, frame: &Frame, bytes: &[u8]) -> Result<(), Failed> {
        let bytes = self
            .printer
            .print(self.members[self.input.process].whose, frame, bytes)?;
        if self.plan.withholds_outputs() {
            self.compared += &self.printer.text;
        } else {
            append(&mut self.stamper, bytes, &mut self.printed);
        }
        Ok(())
    }

    /// Prints what has changed in the states since the last call, if that was asked for.
    pub(in crate::run) fn print_changes(&mut self, machines: &mut Machines) -> Result<(), Failed> {
        if self.plan.settings.state != Some(StateForm::Changes) {
            return Ok(());
        }
        let several = self.members.len() > 1;
        for (member, machine) in self
            .members
            .iter_mut()
            .zip(machines)
            .filter(|(member, _)| !member.has_stopped)
        {
            let state = machine
                .state()
                .map_err(|failure| ended("reading the state", &failure))?;
            let before = member.shown.as_ref();
            if before != Some(&state) {
                let line = stats::changes(
                    member.whose,
                    self.counts.inputs,
                    before,
                    &state,
                    several,
                    self.plan.job.printing.style(),
                );
                append(&mut self.stamper, line.as_bytes(), &mut self.printed);
                member.shown = Some(state);
            }
        }
        Ok(())
    }

    /// Prints the final states and the counts, as far as that was asked for.
    pub(in crate::run) fn print_totals(&mut self, machines: &mut Machines) -> Result<(), Failed> {
        let several = self.members.len() > 1;
        for (member, machine) in self.members.iter().zip(&mut *machines) {
            if self.plan.settings.state == Some(StateForm::Final) {
                let state = match machine.state() {
                    // Its trap has been reported.
                    Err(_) if member.has_stopped => continue,
                    state => state.map_err(|failure| ended(member.whose.own, &failure))?,
                };
                let line = stats::state(
                    member.whose,
                    &state,
                    several,
                    self.plan.job.printing.style(),
                );
                append(&mut self.stamper, line.as_bytes(), &mut self.printed);
            }
        }
        if self.plan.settings.stats == Some(StatsForm::Json) {
            self.print(&stats::object(
                &self.counts_of(machines),
                self.counts.inputs,
            ));
        }
        Ok(())
    }

    /// The lines of the final states in a snapshot.
    pub(in crate::run) fn state_lines(
        &self,
        machines: &mut Machines,
        format: Format,
    ) -> Result<String, Failed> {
        let running = self
            .members
            .iter()
            .zip(machines)
            .filter(|(member, _)| !member.has_stopped);
        running
            .map(|(member, machine)| {
                let values = machine
                    .state()
                    .map_err(|failure| ended(member.whose.own, &failure))?;
                Ok(state::snapshot_lines(
                    member.whose,
                    &values,
                    self.members.len() > 1,
                    format,
                ))
            })
            .collect()
    }

    pub(in crate::run) fn counts_of(&self, machines: &mut Machines) -> Vec<stats::Counts<'_>> {
        let all = self
            .members
            .iter()
            .zip(machines)
            .map(|(member, machine)| stats::Counts {
                whose: member.whose,
                inputs: member.did,
                ran: &member.ran,
                commits: machine.commits(),
                state_words: machine.words().len(),
            });
        all.collect()
    }

    pub(in crate::run) fn print_closing_line(&mut self) {
        if let Some(stamper) = self.stamper.take() {
            stamper.close(self.code() as u8, &mut self.printed);
        }
    }
}
