//! A node inside an application, which calls its program through the front.
//!
//! Each call gets a receipt. That follows the call's outputs through the journal, so it leaves only after everything that
//! the handler has seen or changed is on disk.

use super::Node;
use pasc_core::error::Halt;
use pasc_core::node::Core;
use pasc_host::control::HOST;
use pasc_host::embedded::Problem;
use pasc_host::guard::{Damaged, twice};
use pasc_vm::frame::{self, Frame, Header};

/// How a call has ended.
pub struct CallReceipt {
    /// The number in the call's frame.
    pub call: u64,
    /// The number of the handler's first output for the caller.
    pub reply: Option<u64>,
    /// Why no handler completed.
    pub problem: Option<Problem>,
}

impl CallReceipt {
    /// Where receipts go.
    pub const ADDRESS: &'static str = "#application";

    /// Returns `None` for any other frame.
    pub fn of(frame: &Frame) -> Option<CallReceipt> {
        let (reply, problem) = frame
            .body
            .split_first_chunk()
            .filter(|_| frame.sender == HOST)?;
        Some(CallReceipt {
            call: frame.number,
            reply: Some(u64::from_le_bytes(*reply)).filter(|number| *number != 0),
            problem: match problem {
                [] => None,
                bytes => Some(Problem::from_bytes(bytes)?),
            },
        })
    }

    fn to_frame(&self) -> Option<Vec<u8>> {
        let header = Header {
            fingerprint: 0,
            incarnation: 0,
            number: self.call,
            sender: HOST.as_bytes(),
            destination: Self::ADDRESS.as_bytes(),
        };
        let mut body = self.reply.unwrap_or(0).to_le_bytes().to_vec();
        if let Some(problem) = &self.problem {
            body.extend(problem.to_bytes()?);
        }
        frame::build(&header, &body).ok()
    }
}

impl Node {
    /// Drops the node. Once this returns, the same application can open the directory again.
    pub fn close(self) {
        let core = {
            let parts = self;
            parts.core
        };
        core.close();
    }

    pub(super) fn answer(&mut self, call: &[u8]) -> Result<(), Halt> {
        let count_handled = |core: &Core| {
            core.processes
                .iter()
                .map(|process| process.hosted().handled())
                .sum::<u64>()
        };
        let before = count_handled(&self.core);
        let problem = self.core.deliver_call(&mut self.sockets, call)?;
        let is_handled = problem.is_none();
        // The receipt is built twice, because a wrong number would give a caller somebody else's reply.
        let receipt = || {
            let call = Frame::parse(call).ok()?;
            let outputs = if is_handled {
                &self.core.results.frames[..]
            } else {
                &[]
            };
            let messages = pasc_host::outputs::verify(outputs).ok()?;
            let reply = messages
                .iter()
                .find(|(frame, _)| frame.destination == call.sender);
            let receipt = CallReceipt {
                call: call.number,
                reply: reply.map(|(frame, _)| frame.number),
                problem: problem.clone(),
            };
            receipt.to_frame()
        };
        let [receipt, _] = twice("a call", |_| {
            receipt()
                .filter(|_| problem.is_some() || count_handled(&self.core) > before)
                .ok_or(Damaged("a call"))
        })?;
        self.core.journal.hold(&receipt);
        Ok(())
    }
}
