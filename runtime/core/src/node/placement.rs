//! Asks a program that divides its data among nodes where it keeps that data, and tells it when its cluster refuses this node.
//!
//! The answer is the program's stored *placement*. The status, the links and backups follow it instead of the cluster file.

use super::status::host_message;
use super::{Core, Driver};
use crate::error::Halt;
use crate::roles::Placement;
use crate::routes::Route;
use pasc_host::control::{find_message, input};
use pasc_vm::process::Outputs;
use pasc_vm::types::Type;

impl Core {
    /// The first process that answers speaks for the node. If none does, the previous answer stands.
    pub(super) fn follow_placement(&mut self, driver: &mut impl Driver) -> Result<(), Halt> {
        for index in 0..self.processes.count() {
            let process = &self.processes[index];
            let question = find_message(process.program(), "PascAskPlacement", &[]);
            if let Some(question) = input(question, process.address(), &[])
                && self.deliver(driver, index, &question)?
                && let Some(mut placement) = self.read_placement(index)
            {
                for nodes in [&mut placement.owners, &mut placement.left] {
                    *nodes = nodes.iter().map(|it| self.node_of(driver, it)).collect();
                }
                self.membership.note_placement(placement);
                break;
            }
        }
        Ok(())
    }

    fn read_placement(&self, process: usize) -> Option<Placement> {
        let program = self.processes[process].program();
        let mut replies =
            Outputs::new(&self.results.frames).filter_map(|output| host_message(program, output));
        let reply = replies.find(|reply| reply.name == "PascPlacement")?;
        serde_json::from_value(reply.json).ok()
    }

    /// The node of a process. Without a link to that node, the process's address stands for it.
    pub(super) fn node_of(&self, driver: &mut impl Driver, address: &str) -> String {
        match driver.routes().get(address.as_bytes()) {
            Some(Route::Process(_)) => self.name.clone(),
            Some(Route::Link(link)) => self.links.unchecked()[link].clone(),
            _ => address.to_owned(),
        }
    }

    /// Sends `PascRefused` when the other nodes refuse this one, and when that ends.
    pub(super) fn announce_refusal(&mut self, driver: &mut impl Driver) -> Result<(), Halt> {
        if !self.membership.refusers().is_empty() {
            self.follow_placement(driver)?;
        }
        let links = self.links.unchecked().iter().enumerate();
        let peers = links
            .filter(|(_, node)| !self.membership.is_outside(node))
            .map(|(link, node)| (node.as_str(), driver.is_linked(link)));
        let refusers = self.membership.refusers();
        let refusal = refusers.verdict(&Vec::from_iter(peers), self.system.uptime());
        if refusal == self.refusal {
            return Ok(());
        }
        let line = refusal.as_deref().unwrap_or_default();
        let body = [&(line.len() as u32).to_le_bytes(), line.as_bytes()].concat();
        self.refusal = refusal;
        for index in 0..self.processes.count() {
            let process = &self.processes[index];
            let fields = [("line", Some(&Type::Text))];
            let message = find_message(process.program(), "PascRefused", &fields);
            if let Some(message) = input(message, process.address(), &body) {
                self.deliver(driver, index, &message)?;
            }
        }
        Ok(())
    }
}
