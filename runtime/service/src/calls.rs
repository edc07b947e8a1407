//! The messages between a replicated service and a front, such as its HTTP server. `servers/paxos/service/pasc_calls.pasc`
//! declares them.

use super::body::{Fingerprint, Reader, Writer, fingerprint};
use pasc_host::version::Version;
use pasc_vm::frame::{self, Frame, Header};
use pasc_vm::types::Type::{Address, Bytes, Int};

pub(super) static CALL: Fingerprint = Fingerprint::new(|| {
    let who = [
        ("id", Int),
        ("version", Int),
        ("caller", Address),
        ("key", Bytes),
    ];
    let what = [("checksum", Int), ("fingerprint", Int), ("body", Bytes)];
    fingerprint("PascCall", &[&who[..], &what].concat())
});

pub(super) static ANSWER: Fingerprint = Fingerprint::new(|| {
    let how = [("id", Int), ("version", Int), ("outcome", Int)];
    let what = [("fingerprint", Int), ("body", Bytes)];
    fingerprint("PascAnswer", &[&how[..], &what].concat())
});

/// The fingerprint of a call that asks for the versions of the program. It has no body; see [`versions`].
pub const DESCRIBE: u64 = 1;
/// The fingerprint of a call that reads the caller's mailbox. Its body is the cursor in 8 bytes; see [`Mail`].
pub const MAILBOX: u64 = 2;
/// The same for a call that removes the letters up to the cursor. Its outcome is `Outdated` if the cursor is from before a restore.
#[doc(hidden)]
pub const ACKNOWLEDGE: u64 = 3;

/// A message for the program.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Call {
    /// Comes back with the answer. Not 0.
    pub id: u64,
    /// The [`Version::id`] whose types the body has, or 0 for any. The built-in calls ignore it.
    pub version: u64,
    /// The handler's `sender`. An anonymous one begins with `~`.
    pub caller: String,
    /// The idempotency key, of at most 255 bytes; empty if there is none.
    pub key: Vec<u8>,
    /// Tells whether two calls with the same key are the same.
    pub checksum: u64,
    /// That of the message.
    pub fingerprint: u64,
    /// Its fields in the wire format.
    pub body: Vec<u8>,
}

impl Call {
    /// The frame for a gateway. The error is a phrase.
    pub fn to_frame(&self, from: &str, gateway: &str) -> Result<Vec<u8>, String> {
        let body = Writer::with_room(&self.body).int(self.id).int(self.version);
        let body = body.bytes(&self.caller).bytes(&self.key).int(self.checksum);
        let header = Header {
            fingerprint: CALL.get(),
            incarnation: 0,
            number: 0,
            sender: from.as_bytes(),
            destination: gateway.as_bytes(),
        };
        frame::build(&header, &body.int(self.fingerprint).bytes(&self.body).0)
    }
}

/// What has become of a call.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Outcome {
    /// The handler has replied with the answer's message.
    Replied = 0,
    /// It has run without a reply.
    Silent = 1,
    /// No guard has held.
    Unhandled = 2,
    /// It has failed, and changed nothing. The body has three lines: the code, the place and the cause.
    Failed = 3,
    /// The body is not a valid message, or too large.
    Refused = 4,
    /// Another call has used this key.
    KeyReused = 5,
    /// The call has not run, because another version of the program is active.
    Outdated = 6,
    /// It has not run; try again later.
    Busy = 7,
    /// It has not run, for lack of room. The body names the mailbox that is full, if any.
    Full = 8,
}

/// The answer to a call. With the id 0, it only announces the active version.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Answer<'f> {
    /// That of the call.
    pub id: u64,
    /// The active [`Version::id`].
    pub version: u64,
    /// What has happened.
    pub outcome: Outcome,
    /// That of the reply. A repeated call can get one of an earlier version.
    pub fingerprint: u64,
    /// Its fields in the wire format.
    pub body: &'f [u8],
}

impl Answer<'_> {
    /// Reads a frame, if it is an intact answer.
    pub fn parse(frame: &[u8]) -> Option<Answer<'_>> {
        Answer::of(&Frame::parse(frame).ok()?)
    }

    /// The same for a frame that has been taken apart.
    pub fn of<'f>(frame: &Frame<'f>) -> Option<Answer<'f>> {
        use Outcome::*;
        const ALL: [Outcome; 9] = [
            Replied, Silent, Unhandled, Failed, Refused, KeyReused, Outdated, Busy, Full,
        ];
        let mut body = Reader((frame.fingerprint == ANSWER.get()).then_some(frame.body)?);
        Some(Answer {
            id: body.int()?,
            version: body.int()?,
            outcome: *ALL.get(body.int()? as usize)?,
            fingerprint: body.int()?,
            body: body.bytes()?,
        })
    }
}

/// Reads the answer to [`DESCRIBE`]: the active version, and then earlier ones, which may have only the types of their messages.
pub fn versions(body: &[u8]) -> Option<Vec<Version>> {
    Reader(body).list(|body| Version::from_bytes(body.bytes()?))
}

/// A message in a mailbox.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Letter<'b> {
    /// Later letters have greater ones.
    pub cursor: u64,
    /// That of the message.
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

    /// Also returns the cursor to go on with, and whether the given one is from before a restore. A version of `f147907` says neither.
    #[doc(hidden)]
    pub fn with_cursor(body: &'b [u8]) -> Option<(Mail<'b>, Option<(u64, bool)>)> {
        let mut body = Reader(body);
        let letters = body.list(|body| {
            Some(Letter {
                cursor: body.int()?,
                fingerprint: body.int()?,
                body: body.bytes()?,
            })
        })?;
        let has_gap = body.flag()?;
        Some((Mail { letters, has_gap }, body.int().zip(body.flag())))
    }
}
