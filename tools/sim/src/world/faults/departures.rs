//! The faults `leaves` and `removals`: an operator takes a server out of a cluster that divides its data. `replace.rs` schedules them.
//!
//! Either way, the server then starts again with an empty disk. The operator believes what it reports: unless it says that it has
//! left, it counts as a member, and so as a copy of the data.

use crate::cluster::template::Template;
use crate::world::World;
use pasc_core::header;
use pasc_vm::process::Outputs;
use std::collections::BTreeMap;

const OPERATOR: &str = "operator";

impl World<'_> {
    /// Sends a server `Leave`, and returns whether it has agreed.
    pub(super) fn send_leave(&mut self, node: usize) -> Result<bool, String> {
        self.order(node, "Leave", &BTreeMap::new())
    }

    /// Sends the server `node` a `Remove` for the server `dead`, and returns whether it has agreed.
    pub(super) fn send_remove(&mut self, node: usize, dead: usize) -> Result<bool, String> {
        let address = self.cluster.address(self.nodes[dead].members[0]);
        let fields = BTreeMap::from([("node".to_owned(), address.into())]);
        self.order(node, "Remove", &fields)
    }

    /// Sends a message to the first process of a node. Returns whether that has handled it without replying `Refused`.
    fn order(
        &mut self,
        node: usize,
        name: &str,
        fields: &BTreeMap<String, toml::Value>,
    ) -> Result<bool, String> {
        let member = self.nodes[node].members[0];
        let program = &self.cluster.kind_of(member).program;
        let template = Template::new(program, name, fields)?;
        let body = template.fill(program, &|_| None)?;
        let frame = template.frame(&body, 0, OPERATOR, self.cluster.address(member))?;
        let refusal = Template::new(program, "Refused", &BTreeMap::new())?.fingerprint;
        let mut has_agreed = false;
        self.turn(node, |core, wires| {
            has_agreed = core.deliver(wires, 0, &frame)?
                && Outputs::new(&core.results.frames)
                    .all(|output| header::fingerprint(output) != Some(refusal));
            Ok(())
        })?;
        Ok(has_agreed)
    }

    /// Whether a running server has said, at the last look, that it has left.
    pub(super) fn has_left(&self, node: usize) -> bool {
        let mut running = self.nodes[node].running.iter();
        running.any(|it| it.core.membership.is_outside(&it.core.name))
    }

    /// Why a running server has said, at the last look, that some data lacks a copy.
    pub(super) fn shortfall(&self, node: usize) -> Option<String> {
        let core = &self.nodes[node].running.as_ref()?.core;
        let shortfall = &core.membership.placement()?.shortfall;
        (!shortfall.is_empty()).then(|| shortfall.clone())
    }
}
