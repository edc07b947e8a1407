//! The messages about copies between a process and its host.

use pasc_host::control::{HOST, find_message, input};
use pasc_vm::Program;
use pasc_vm::frame::Frame;
use pasc_vm::process::Outputs;
use pasc_vm::types::Type;

/// The content of `CopyState`.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct CopyRequest {
    /// The process whose state is wanted.
    pub(crate) source: String,
    /// The source gets this with `CopyWanted`, and the copy with `Copied`.
    pub(crate) note: Vec<u8>,
    /// Whether the copy must not draw the same random numbers as its source.
    pub(crate) reseeds: bool,
}

/// The content of `CopyFailed`.
#[derive(Clone, PartialEq, Eq, Debug, serde::Serialize, serde::Deserialize)]
pub struct CopyFailure {
    /// What went wrong, for people.
    pub problem: String,
    /// Whether this source cannot be copied at all, so that trying again is pointless.
    pub(crate) is_unsupported: bool,
}

impl CopyFailure {
    /// A failure that another attempt would only repeat.
    pub fn unsupported(problem: &str) -> CopyFailure {
        CopyFailure {
            problem: problem.to_owned(),
            is_unsupported: true,
        }
    }
}

/// A failure that may pass.
impl<T: std::fmt::Display> From<T> for CopyFailure {
    fn from(problem: T) -> CopyFailure {
        CopyFailure {
            problem: problem.to_string(),
            is_unsupported: false,
        }
    }
}

/// The fingerprints of those messages that a program declares.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(crate) struct CopyMessages {
    request: Option<u64>,
    wanted: Option<u64>,
    verdict: Option<u64>,
    copied: Option<u64>,
    failed: Option<u64>,
}

impl CopyMessages {
    /// Looks for the messages in a program.
    pub(crate) fn of(program: &Program) -> CopyMessages {
        let source = ("source", Some(&Type::Address));
        let note = ("note", Some(&Type::Bytes));
        let problem = ("problem", Some(&Type::Text));
        let flag = |name| (name, Some(&Type::Bool));
        let receiver = ("receiver", Some(&Type::Address));
        let find = |name, fields: &[_]| find_message(program, name, fields);
        CopyMessages {
            request: find("CopyState", &[source, note, flag("reseeds")]),
            wanted: find("CopyWanted", &[receiver, note]),
            verdict: find("CopyVerdict", &[problem]),
            copied: find("Copied", &[source, note]),
            failed: find("CopyFailed", &[source, problem, flag("is_unsupported")]),
        }
    }

    /// Whether the program can ask for a copy.
    pub(crate) fn can_request(&self) -> bool {
        self.request.is_some()
    }

    /// Reads an output if it asks the host for a copy.
    pub(crate) fn request(&self, output: &[u8]) -> Option<CopyRequest> {
        let mut body = body_for_host(output, self.request?)?;
        Some(CopyRequest {
            source: String::from_utf8(take_field(&mut body)?.to_vec()).ok()?,
            note: take_field(&mut body)?.to_vec(),
            reseeds: *body.first()? != 0,
        })
    }

    /// The input that asks a source whether its state may be copied. A program that lacks this message is never copied,
    /// which keeps promises and votes where they belong.
    pub(crate) fn wanted(
        &self,
        to: &str,
        receiver: &str,
        note: &[u8],
    ) -> Result<Vec<u8>, CopyFailure> {
        let frame = input(self.wanted, to, &fields([receiver.as_bytes(), note]));
        frame.ok_or_else(|| CopyFailure::unsupported("its program does not declare `CopyWanted`"))
    }

    /// Checks that the outputs for `CopyWanted` or `Copied` agree to the copy.
    pub(crate) fn verdict(&self, outputs: &[u8]) -> Result<(), CopyFailure> {
        let body = Outputs::new(outputs).find_map(|output| body_for_host(output, self.verdict?));
        match body.and_then(|mut body| take_field(&mut body)) {
            Some([]) => Ok(()),
            Some(problem) => Err(String::from_utf8_lossy(problem).into()),
            None => Err("the program has not replied with `CopyVerdict`".into()),
        }
    }

    pub(super) fn copied(&self, to: &str, request: &CopyRequest) -> Option<Vec<u8>> {
        let body = fields([request.source.as_bytes(), &request.note]);
        input(self.copied, to, &body)
    }

    /// The input that tells a process that it keeps its state.
    pub(crate) fn failed(&self, to: &str, source: &str, failure: &CopyFailure) -> Option<Vec<u8>> {
        let mut body = fields([source.as_bytes(), failure.problem.as_bytes()]);
        body.push(failure.is_unsupported.into());
        input(self.failed, to, &body)
    }
}

fn body_for_host(output: &[u8], fingerprint: u64) -> Option<&[u8]> {
    let frame = Frame::parse(output).ok()?;
    (frame.fingerprint == fingerprint && frame.destination == HOST).then_some(frame.body)
}

/// Texts, addresses and bytes all follow their length.
fn fields(values: [&[u8]; 2]) -> Vec<u8> {
    let field = |value: &[u8]| [&(value.len() as u32).to_le_bytes(), value].concat();
    values.map(field).concat()
}

fn take_field<'b>(body: &mut &'b [u8]) -> Option<&'b [u8]> {
    let (length, rest) = body.split_first_chunk()?;
    let (value, rest) = rest.split_at_checked(u32::from_le_bytes(*length) as usize)?;
    *body = rest;
    Some(value)
}
