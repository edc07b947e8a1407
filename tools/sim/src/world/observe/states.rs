//! Reads the states of processes. One that a fault has changed in both copies is no longer the program's, and is left out.

use super::World;
use crate::cluster::template::Path;
use crate::config::When;
use crate::judge::{ClusterEvent, Event, ProcessEvent};
use pasc_core::error::Halt;
use pasc_host::machine::Machine;
use pasc_inject::catch_quietly;
use pasc_inject::framework::watch;
use pasc_run::compare::{Skip, Verdict};
use pasc_vm::Value;

/// The word of the state that says where the memory in use ends.
const TOP: usize = 4;

impl World<'_> {
    pub(super) fn report_final_states(&mut self) {
        (0..self.cluster.served).for_each(|node| self.run_invariants_on(node));
        // What is still on its way when a run is cut may differ.
        self.report_states(if self.is_cut() {
            When::Always
        } else {
            When::End
        });
    }

    pub(super) fn record_sizes(&mut self) {
        for process in 0..self.hosts.len() {
            let machine = self.machine(process);
            let words = machine.and_then(|machine| machine.copies()[0].get(TOP).copied());
            let kind = self.cluster.kind_of(process);
            let most = self.outcome.words.entry(kind.name.clone()).or_default();
            *most = words.unwrap_or(0).max(*most);
        }
    }

    /// Shows the judge the states that must agree now.
    pub(in crate::world) fn report_states(&mut self, now: When) {
        let cluster = self.cluster;
        let mut states = Vec::new();
        for (process, member) in cluster.members.iter().enumerate() {
            let mut rules = cluster.agree.iter();
            if rules.any(|rule| rule.kind == member.kind && rule.applies(now))
                && !self.hosts[process].spoilt
            {
                states.extend(self.state(process).map(|state| (process, state)));
            }
        }
        self.report(Event::Cluster(ClusterEvent::States(now, &states)));
    }

    pub(in crate::world) fn run_invariants(
        &mut self,
        process: usize,
        machine: &mut Machine,
    ) -> Result<(), Halt> {
        let _scope = watch::enter_simulator();
        let kind = self.cluster.kind_of(process);
        // The judge's model runs those of a service, whichever version is active.
        if self.hosts[process].spoilt
            || self.cluster.config.checks.invariants_every == 0
            || self.service.is_some() && kind.is_replicated
        {
            return Ok(());
        }
        let address = self.cluster.address(process);
        for (handler, name) in &kind.invariants {
            let holds = machine.holds(*handler);
            if !holds.map_err(|why| Halt::Corrupted(format!("{address}: {why}")))? {
                let state = machine.state();
                let lines = state.map(|state| crate::check::state_lines(&kind.program, &state));
                let broken = Event::Process(process, ProcessEvent::BrokenInvariant(name));
                self.report_with(broken, &format!("\n{}", lines.unwrap_or_default()));
                break;
            }
        }
        Ok(())
    }

    pub(in crate::world) fn run_invariants_on(&mut self, node: usize) {
        self.drive(node, |core, wires| {
            let mut processes = wires.world.members_of(node).enumerate();
            processes.try_for_each(|(index, process)| {
                let machine = core.processes.machine(index);
                wires.world.run_invariants(process, machine)
            })
        });
    }

    /// Counts the steps that a process has compared with its unoptimised build since the last call.
    pub(in crate::world) fn take_comparisons(&mut self, process: usize) {
        while let Some(verdict) = self.hosts[process].verdicts.pop() {
            match verdict {
                Verdict::Same => self.count("compared"),
                Verdict::Skipped(Skip::Limit | Skip::Cost) => self.count("not_compared_limit"),
                Verdict::Skipped(Skip::Layout) => self.count("not_compared_layout"),
                Verdict::Skipped(Skip::Fault) => self.count("not_compared_fault"),
                Verdict::Differs(report) => {
                    let event = Event::Process(process, ProcessEvent::Miscompiled);
                    self.report_with(event, &format!(": {report}"));
                }
            }
        }
    }

    /// The sessions that clients have, and those that each of these servers keeps.
    pub(super) fn sessions(&mut self, servers: &[usize]) -> (Vec<Value>, Vec<(usize, Value)>) {
        let cluster = self.cluster;
        let Some(sessions) = &cluster.sessions else {
            return Default::default();
        };
        let is_client = |process: &usize| cluster.members[*process].kind == sessions.client;
        let clients = (0..cluster.members.len()).filter(is_client);
        let held = Vec::from_iter(clients.filter_map(|client| self.value_at(client, &sessions.id)));
        let mut kept = Vec::new();
        for &server in servers {
            if !self.hosts[server].spoilt
                && let Some(Value::Map(open)) = self.value_at(server, &sessions.open)
            {
                kept.extend(open.into_iter().map(|(id, _)| (server, id)));
            }
        }
        (held, kept)
    }

    pub(in crate::world) fn value_at(&mut self, process: usize, path: &Path) -> Option<Value> {
        let program = &self.cluster.kind_of(process).program;
        let state = self.state(process)?;
        let (_, value) = path.find(&program.types, program.state_record, &state)?;
        Some(value.clone())
    }

    /// The state of a process, if it runs and can be read.
    fn state(&mut self, process: usize) -> Option<Value> {
        let machine = self.machine(process)?;
        catch_quietly(|| machine.state().ok()).flatten()
    }
}
