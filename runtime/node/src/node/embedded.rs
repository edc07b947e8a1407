//! A node inside an application, which calls its only process through the front.
//!
//! Each call gets a receipt. That follows the call's outputs through the journal, so it leaves only after everything that
//! the handler has seen or changed is on disk.

use super::Node;
use pasc_core::error::Halt;
use pasc_host::control::HOST;
use pasc_host::guard::{Damaged, twice};
use pasc_vm::frame::{self, Frame, Header};
use pasc_vm::process::Outputs;

/// How a call has ended.
pub struct CallReceipt<'f> {
    /// The number in the call's frame.
    pub call: u64,
    /// The number of the handler's first output for the caller.
    pub reply: Option<u64>,
    /// Why no handler completed.
    pub problem: Option<&'f str>,
}

impl<'f> CallReceipt<'f> {
    /// Where receipts go.
    pub const ADDRESS: &'static str = "#application";

    /// Returns `None` for any other frame.
    pub fn of(frame: &Frame<'f>) -> Option<CallReceipt<'f>> {
        let (reply, problem) = frame
            .body
            .split_first_chunk()
            .filter(|_| frame.sender == HOST)?;
        Some(CallReceipt {
            call: frame.number,
            reply: Some(u64::from_le_bytes(*reply)).filter(|number| *number != 0),
            problem: Some(str::from_utf8(problem).ok()?).filter(|text| !text.is_empty()),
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
        let (reply, problem) = (self.reply.unwrap_or(0), self.problem.unwrap_or_default());
        frame::build(
            &header,
            &[&reply.to_le_bytes(), problem.as_bytes()].concat(),
        )
        .ok()
    }
}

impl Node {
    /// Drops the node. Once this returns, the same application can open the directory again.
    #[doc(hidden)]
    pub fn close(self) {
        let core = {
            let parts = self;
            parts.core
        };
        core.close();
    }

    pub(super) fn answer_calls(&mut self, frames: &[u8]) -> Result<(), Halt> {
        let mut calls = Outputs::new(frames);
        calls.try_for_each(|call| self.answer(call))?;
        match calls.bytes() {
            [] => Ok(()),
            _ => Err(Damaged("a call").into()),
        }
    }

    fn answer(&mut self, call: &[u8]) -> Result<(), Halt> {
        let is_handled = self.core.deliver(&mut self.sockets, 0, call)?;
        let rejection = self.core.processes.take_rejection().filter(|_| !is_handled);
        let problem = rejection.and_then(|end| end.problem());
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
                problem: problem.as_deref(),
            };
            receipt.to_frame()
        };
        let [receipt, _] = twice("a call", |_| {
            receipt()
                .filter(|_| is_handled == problem.is_none())
                .ok_or(Damaged("a call"))
        })?;
        self.core.journal.hold(&receipt);
        Ok(())
    }
}
