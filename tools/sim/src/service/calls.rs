//! The calls of a run, and how people read them and their answers.

use super::Service;
use crate::label;
use pasc_core::header::build_frame;
use pasc_core::service::calls::Outcome;
use pasc_vm::frame::Frame;

/// Makes an id easy to find on a disk.
const ID_MARK: u64 = 0x5ca1_1ed0 << 32;

#[derive(Clone, Copy)]
pub(crate) struct Request {
    pub(crate) id: u64,
    pub(crate) version: usize,
    /// Its index among the calls of that version.
    pub(crate) line: usize,
    pub(crate) has_key: bool,
    /// When it was first sent.
    pub(crate) asked: u64,
}

impl Request {
    /// The id of the call with this index in its run.
    pub(crate) fn id_of(index: usize) -> u64 {
        index as u64 ^ ID_MARK
    }

    pub(crate) fn index_of(id: u64) -> usize {
        (id ^ ID_MARK) as usize
    }

    pub(crate) fn frame<'s>(&self, service: &'s Service) -> Option<Frame<'s>> {
        Frame::parse(&service.versions[self.version].calls[self.line]).ok()
    }

    pub(crate) fn describe(&self, service: &Service) -> String {
        let message = self.frame(service).and_then(|frame| service.label(&frame));
        let number = Request::index_of(self.id) + 1;
        format!("call {number}, {}", message.unwrap_or_default())
    }
}

impl Service {
    fn label(&self, frame: &Frame) -> Option<String> {
        let mut versions = self.versions.iter();
        versions.find_map(|version| label::of_program(&version.ordinary, frame))
    }

    pub(crate) fn describe_answer(
        &self,
        outcome: Outcome,
        fingerprint: u64,
        body: &[u8],
    ) -> String {
        let frame = build_frame(fingerprint, "service", "caller", body);
        let reply = Frame::parse(&frame)
            .ok()
            .and_then(|frame| self.label(&frame));
        match (outcome, reply) {
            (Outcome::Replied, Some(reply)) => reply,
            (Outcome::Failed, _) => format!("the error {:?}", String::from_utf8_lossy(body)),
            _ => format!("{outcome:?}").to_lowercase(),
        }
    }
}
