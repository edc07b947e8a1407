//! The table of all messages between this crate and the `.pasc` files in `servers/paxos/service/`.
//!
//! Each row generates a struct with its codec. The first word says whether Rust code reads the message, writes it, does both, or
//! only recognises it by its name. The field types are those of the `.pasc` declaration, and `../tests.rs` checks that they still are.

mod codec;

#[cfg(test)]
pub(crate) use codec::Row;
pub(crate) use codec::{Decode, Encode, Fingerprint, List, Message};

use crate::service::error::BadFrame;
use codec::{messages, records};
use pasc_vm::Program;
use pasc_vm::frame::{self, Frame, Header};

/// The address at which the module reaches this crate. The module calls it `host`.
pub(crate) const HOST: &str = "#replica";
/// The address that the module writes for its gateway. The real one differs between members, so the module must not store it.
pub(crate) const OWN_GATEWAY: &str = "#gateway";
/// An outcome in `PascRan`, beside those of [`crate::service::calls::Outcome`]: a read would change the state, or must wait for a timer.
pub(crate) const NEEDS_LOG: u64 = 100;

messages! {
    /// Messages of the module. It is part of the active version, which may come from an earlier release, so their fingerprints are
    /// looked up in that program. Changing one of them needs a new revision.
    ModuleMessage {
        // From the gateway or the node. The host passes these on to the module.

        /// A decided slot of the log. No other input from outside changes the state.
        write PascApply { slot: int, requests: [PascRequest] }
        /// Asks for the version that this member was started with. The host replaces it with `PascCandidate`.
        named PascPropose {}
        named CopyWanted {}

        // From the module to the host

        /// Run these calls. `gateway` is empty unless this member answers them.
        read PascRunCalls<'b> { gateway: text, version: int, is_checked: bool, entries: bytes }
        /// Run one handler. `ticket` is a `PascTicket` for a call, and empty for a message to `self`.
        read PascRun<'b> { ticket: bytes, from: address, fingerprint: int, body: bytes }
        /// Move the time forward, and fire the timers that are due.
        read PascAdvance { time: duration }
        /// Shift the time and all deadlines.
        read PascShift { by: duration }
        /// Mix this number into the state of `random`.
        read PascReseed { seed: int }
        /// Reclaim free memory, and answer with `PascMeasured`.
        read PascMeasure<'b> { gateway: address, wants_digest: bool }
        /// A mailbox has room again, so retry the timers that wait for it.
        named PascWake {}
        /// Run `on start`.
        named PascStart {}
        /// Asks for the next message to `self`. The host sends it back to the module, unless the fuel for such messages is used up.
        named PascDrain {}

        // From the host to the module

        /// Sums up calls that the host has run and answered. `unchanged` has the fingerprints of those that changed nothing.
        write PascRanCalls<'b> { gateway: text, unchanged: [int], keyed: [PascKeyed] }
        /// One handler has ended. `results` has its messages, the text of its failure, or the name of a full receiver. `error` is the
        /// number of its runtime error, or 0. Only the module of 0.1.0-d reads the attempt, which identifies a timer.
        write PascRan<'b> {
            ticket: bytes, outcome: int, changed: int, attempt_at: int, attempt_generation: int, results: bytes, error: int
        }
        /// `due` is the time of the next timer, and `offered` the id of the version that this member was started with.
        write PascMeasured<'b> { gateway: address, digest: int, due: duration, offered: int, epoch: int }
        write PascCandidate<'b> { id: int, version: bytes }
        /// A switch has been committed, or aborted because of `problem`.
        write PascActivate<'b> { id: int, version: bytes, position: int, time: duration, problem: text }
        /// Follows `PascActivate` with what the new version takes over, and with its settings.
        write PascInherit { earlier: [bytes], inbox: [PascFrame], limit_bytes: int, reliable: [(text, int)] }
        /// The schedule's notes on failed timers, for the state to keep.
        write PascFailures<'b> { failures: bytes }
    }
}

messages! {
    /// Messages of the gateway. It ships in the same binary as this crate, so their fingerprints follow from the fields here.
    GatewayMessage {
        // Between a front and the member; `calls.rs` explains the fields.

        both PascCall<'b> { id: int, version: int, caller: address, key: bytes, checksum: int, fingerprint: int, body: bytes }
        /// Several calls of one message, as `PascEntry` records.
        write PascCalls<'b> { fingerprint: int, has_keys: bool, count: int, entries: bytes }
        both PascAnswer<'b> { id: int, version: int, outcome: int, fingerprint: int, body: bytes }

        // Between the gateway and the host

        /// Try these calls without any effect, to see whether this member has room for them. The number 0 also asks for `PascLoad`.
        read PascScreen<'b> { number: int, entries: bytes }
        /// `fits` has a byte for each call that was tried.
        write PascScreened<'b> { number: int, is_limited: bool, state_bytes: int, fits: bytes }
        /// Figures for the service's status.
        write PascLoad<'b> { limit_bytes: int, due_timers: int, failed_timers: int, timer_problems: text }
        /// These calls have not run, because a call of the message `costly` has used up the fuel of their batch.
        write PascDeferred<'b> { is_write: bool, costly: int, entries: bytes }

        // Between the gateway and the node, during a switch

        read PascSwitchOrder<'b> { slot: int, action: int, digest: int, problem: text }
        write PascSwitchReport<'b> { slot: int, version: int, rule: int, digest: int, problem: text }
    }
}

messages! {
    /// Messages of the mail process of an embedded program. `embedded_mail.pasc` explains them.
    MailMessage {
        write PascReset<'b> { program: bytes }
        write PascMailboxSize<'b> { owner: text, letters: int }
        both PascPost<'b> { destination: text, number: int, fingerprint: int, body: bytes }
        named PascTake {}
        write PascWait<'b> { queue: text, fingerprint: int, body: bytes }
        write PascAcknowledge<'b> { owner: text, cursor: int }
    }
}

// Records inside those messages. A `short_` field has its length in one byte, like `u8 text` in a packed record.
records! {
    /// A call as the log holds it. Its answer goes to `front`.
    both PascEntry<'b> {
        front: short_text, id: int, version: int, caller: short_text, key: short_bytes, checksum: int, fingerprint: int, body: bytes
    }
    /// What a gateway has put into the log.
    write PascRequest<'b> { gateway: address, number: int, time: duration, kind: int, body: bytes }
    /// The call that a handler runs for. `gateway` is empty unless this member answers.
    both PascTicket<'b> { entry: PascEntry, gateway: short_text }
    /// The result of a call with an idempotency key.
    write PascKeyed<'b> { caller: text, key: bytes, kept: PascKept }
    write PascKept<'b> { checksum: int, result: PascResult }
    write PascResult<'b> { outcome: int, fingerprint: int, body: bytes }
    /// A message in a mailbox.
    read PascLetter<'b> { cursor: int, fingerprint: int, body: bytes }
    /// A message to `self` that waits.
    write PascFrame<'b> { destination: text, fingerprint: int, body: bytes }
}

/// The fingerprints of the module's messages in one program. That of a message which the program lacks is 0.
#[derive(PartialEq)]
pub(crate) struct Fingerprints([u64; ModuleMessage::ROWS.len()]);

impl Fingerprints {
    pub(crate) fn of(program: &Program) -> Fingerprints {
        Fingerprints(std::array::from_fn(|index| {
            let message = program.find_message(ModuleMessage::ROWS[index].name);
            message
                .and_then(|it| crate::service::check::fingerprint_of(program, it))
                .unwrap_or(0)
        }))
    }
}

impl std::ops::Index<ModuleMessage> for Fingerprints {
    type Output = u64;

    fn index(&self, message: ModuleMessage) -> &u64 {
        &self.0[message as usize]
    }
}

impl GatewayMessage {
    pub(crate) fn fingerprint(self) -> u64 {
        static ALL: [Fingerprint; GatewayMessage::ROWS.len()] = [const { Fingerprint::new() }; _];
        ALL[self as usize].get(|| GatewayMessage::ROWS[self as usize].fingerprint())
    }
}

impl MailMessage {
    pub(crate) fn fingerprint(self) -> u64 {
        static ALL: [Fingerprint; MailMessage::ROWS.len()] = [const { Fingerprint::new() }; _];
        ALL[self as usize].get(|| MailMessage::ROWS[self as usize].fingerprint())
    }
}

/// Builds a frame that has no place in its sender's sequence of outputs.
pub(crate) fn frame(
    fingerprint: u64,
    sender: &[u8],
    destination: &[u8],
    body: &[u8],
) -> Result<Vec<u8>, BadFrame> {
    let header = Header {
        fingerprint,
        incarnation: 0,
        number: 0,
        sender,
        destination,
    };
    frame::build(&header, body).map_err(BadFrame)
}

/// The frame of one of the gateway's messages.
pub(crate) fn gateway_frame<M>(
    message: &M,
    sender: &str,
    destination: &str,
) -> Result<Vec<u8>, BadFrame>
where
    M: Message<Set = GatewayMessage> + Encode,
{
    frame(
        M::NAME.fingerprint(),
        sender.as_bytes(),
        destination.as_bytes(),
        &message.to_body(),
    )
}

/// Reads a frame, if it holds this message of the gateway.
pub(crate) fn read_gateway_frame<'f, M>(frame: &Frame<'f>) -> Option<M>
where
    M: Message<Set = GatewayMessage> + Decode<'f>,
{
    M::from_body((frame.fingerprint == M::NAME.fingerprint()).then_some(frame.body)?)
}
