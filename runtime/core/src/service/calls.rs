//! Calls and their answers, for a front such as the HTTP server.

use crate::service::BadFrame;
use crate::service::protocol::{self, Decode, PascAnswer, PascCall, PascLetter};
use pasc_host::version::Version;
use pasc_vm::frame::Frame;

/// The fingerprint of a call that asks for the versions of the program. It has no body; see [`versions`].
pub const DESCRIBE: u64 = 1;
/// The fingerprint of a call that reads the caller's mailbox. Its body is the cursor in 8 bytes; see [`Mail`].
pub const MAILBOX: u64 = 2;
/// The fingerprint of a call that removes the letters up to a cursor. Its outcome is `Outdated` if the cursor is from before a restore.
pub const ACKNOWLEDGE: u64 = 3;

/// A message for the program.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Call {
    /// Comes back with the answer. Never 0.
    pub id: u64,
    /// The [`Version::id`] whose types the body has, or 0 for any. The built-in calls ignore it.
    pub version: u64,
    /// The handler's `sender`. An anonymous one begins with `~`.
    pub caller: String,
    /// The idempotency key, of at most 255 bytes; empty if there is none.
    pub key: Vec<u8>,
    /// A hash of the request, to notice a key that is reused for another request.
    pub checksum: u64,
    /// The fingerprint of the message.
    pub fingerprint: u64,
    /// Its fields in the wire format.
    pub body: Vec<u8>,
}

impl Call {
    /// The frame for a gateway.
    pub fn to_frame(&self, front: &str, gateway: &str) -> Result<Vec<u8>, BadFrame> {
        let call = PascCall {
            id: self.id,
            version: self.version,
            caller: self.caller.as_bytes(),
            key: &self.key,
            checksum: self.checksum,
            fingerprint: self.fingerprint,
            body: &self.body,
        };
        protocol::gateway_frame(&call, front, gateway)
    }
}

/// What has become of a call.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Outcome {
    /// The handler has replied with the answer's message.
    Replied = 0,
    /// The handler has completed without a reply.
    Silent = 1,
    /// No handler has accepted the message.
    Unhandled = 2,
    /// The handler has failed, and changed nothing. The body has three lines: the code, the place and the cause.
    Failed = 3,
    /// The body is not a valid message, or too large.
    Refused = 4,
    /// Another call has used this key.
    KeyReused = 5,
    /// The call has not run, because another version of the program is active.
    Outdated = 6,
    /// The call has not run; try again later.
    Busy = 7,
    /// The call has not run, for lack of room. The body names the mailbox that is full, if any.
    Full = 8,
}

/// The answer to a call. With the id 0, it only announces the active version.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Answer<'f> {
    /// The id of the call.
    pub id: u64,
    /// The active [`Version::id`].
    pub version: u64,
    /// What has happened.
    pub outcome: Outcome,
    /// The fingerprint of the reply. A repeated call can get the reply that an earlier version gave.
    pub fingerprint: u64,
    /// Its fields in the wire format.
    pub body: &'f [u8],
}

impl Answer<'_> {
    /// Reads a frame, if it is an intact answer.
    pub fn parse(frame: &[u8]) -> Option<Answer<'_>> {
        Answer::of(&Frame::parse(frame).ok()?)
    }

    /// Like [`Answer::parse`], for a frame that has already been parsed.
    pub fn of<'f>(frame: &Frame<'f>) -> Option<Answer<'f>> {
        use Outcome::*;
        const ALL: [Outcome; 9] = [
            Replied, Silent, Unhandled, Failed, Refused, KeyReused, Outdated, Busy, Full,
        ];
        let answer: PascAnswer = protocol::read_gateway_frame(frame)?;
        Some(Answer {
            id: answer.id,
            version: answer.version,
            outcome: *ALL.get(answer.outcome as usize)?,
            fingerprint: answer.fingerprint,
            body: answer.body,
        })
    }
}

/// Reads the answer to [`DESCRIBE`]: the active version, and then earlier ones, which may have only the types of their messages.
pub fn versions(body: &[u8]) -> Option<Vec<Version>> {
    Vec::from_body(body)?
        .into_iter()
        .map(Version::from_bytes)
        .collect()
}

/// A message in a mailbox.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Letter<'b> {
    /// Its position in the mailbox. Later letters have greater cursors.
    pub cursor: u64,
    /// The fingerprint of the message.
    pub fingerprint: u64,
    /// Its fields in the wire format.
    pub body: &'b [u8],
}

/// The answer to [`MAILBOX`].
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Mail<'b> {
    /// Up to 100 letters after the cursor.
    pub letters: Vec<Letter<'b>>,
    /// Whether letters after the cursor have been dropped for lack of room.
    pub has_gap: bool,
}

impl<'b> Mail<'b> {
    /// Reads the body of the answer.
    pub fn parse(body: &'b [u8]) -> Option<Mail<'b>> {
        Some(Mail::with_cursor(body)?.0)
    }

    /// Also returns the cursor for the next call, and whether the caller's cursor is from before a restore. The module of 0.1.0-d
    /// reports neither.
    pub fn with_cursor(mut body: &'b [u8]) -> Option<(Mail<'b>, Option<(u64, bool)>)> {
        let body = &mut body;
        let (letters, has_gap) = (Vec::decode(body)?, bool::decode(body)?);
        Some((
            Mail { letters, has_gap },
            u64::decode(body).zip(bool::decode(body)),
        ))
    }
}

impl<'b> Decode<'b> for Letter<'b> {
    fn decode(input: &mut &'b [u8]) -> Option<Letter<'b>> {
        let PascLetter {
            cursor,
            fingerprint,
            body,
        } = PascLetter::decode(input)?;
        Some(Letter {
            cursor,
            fingerprint,
            body,
        })
    }
}
