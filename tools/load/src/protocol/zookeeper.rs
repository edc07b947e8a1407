//! The protocol of ZooKeeper.

use super::{Answer, Protocol, Request};

/// How long a server waits for a client that is gone.
pub(crate) const TIMEOUT_MS: i32 = 30_000;

pub(crate) const CREATE: i32 = 1;
const GET_DATA: i32 = 4;
const SET_DATA: i32 = 5;
/// The error code if the node to be created exists already.
const NODE_EXISTS: i32 = -110;
/// An answer begins with the number of its request, the last transaction, and an error code.
const HEADER_BYTES: usize = 16;
const STAT_BYTES: usize = 68;
/// No answer is longer, apart from its value.
pub(crate) const LONGEST: usize = 1_000;

pub(crate) struct ZooKeeper {
    /// How long values are.
    size: usize,
    /// The numbers of the last request and of the last answer.
    sent: i32,
    answered: i32,
}

impl ZooKeeper {
    pub(crate) fn new(size: usize) -> ZooKeeper {
        ZooKeeper {
            size,
            sent: 0,
            answered: 0,
        }
    }

    pub(crate) fn request(&mut self, kind: i32, key: &str, rest: &[&[u8]], out: &mut Vec<u8>) {
        self.sent += 1;
        let path = format!("/{key}");
        let number: &[u8] = &self.sent.to_be_bytes();
        let before = [number, &kind.to_be_bytes(), &sized(path.as_bytes())].concat();
        out.extend(sized(&[&before, &rest.concat()[..]].concat()));
    }
}

/// Some bytes with their length before them.
fn sized(bytes: &[u8]) -> Vec<u8> {
    [&(bytes.len() as i32).to_be_bytes(), bytes].concat()
}

pub(crate) fn int(bytes: &[u8], at: usize) -> Option<i32> {
    let bytes = bytes.get(at..at + 4)?;
    Some(i32::from_be_bytes(bytes.try_into().ok()?))
}

/// What a client needs to resume a session. All zeros ask for a new one.
#[derive(Default)]
pub(crate) struct Credentials {
    pub(crate) id: [u8; 8],
    password: [u8; 16],
}

impl Credentials {
    /// Reads the answer to a greeting.
    pub(crate) fn of(answer: &[u8]) -> Option<Credentials> {
        Some(Credentials {
            id: answer.get(8..16)?.try_into().ok()?,
            password: answer.get(20..36)?.try_into().ok()?,
        })
    }
}

pub(crate) fn greeting(timeout_ms: i32, credentials: &Credentials) -> Vec<u8> {
    // The version, the last transaction seen, the timeout, the session, its password, and whether reading is enough.
    let parts: [&[u8]; 6] = [
        &[0; 4],
        &[0; 8],
        &timeout_ms.to_be_bytes(),
        &credentials.id,
        &sized(&credentials.password),
        &[0],
    ];
    sized(&parts.concat())
}

/// What follows the path in a request that creates an empty node.
pub(crate) fn creation(flags: i32) -> Vec<u8> {
    // One rule: everybody may do everything.
    let one: &[u8] = &1i32.to_be_bytes();
    let acl = [
        one,
        &31i32.to_be_bytes(),
        &sized(b"world"),
        &sized(b"anyone"),
    ];
    [sized(b""), acl.concat(), flags.to_be_bytes().to_vec()].concat()
}

impl Protocol for ZooKeeper {
    fn hello(&mut self, out: &mut Vec<u8>) {
        (self.sent, self.answered) = (0, 0);
        out.extend(greeting(TIMEOUT_MS, &Credentials::default()));
    }

    fn create(&mut self, key: &str, out: &mut Vec<u8>) -> bool {
        self.request(CREATE, key, &[&creation(0)], out);
        true
    }

    fn write(&mut self, key: &str, value: &str, out: &mut Vec<u8>) {
        let any_version = (-1i32).to_be_bytes();
        self.request(
            SET_DATA,
            key,
            &[&sized(value.as_bytes()), &any_version],
            out,
        );
    }

    fn read(&mut self, key: &str, out: &mut Vec<u8>) {
        let no_watch = [0];
        self.request(GET_DATA, key, &[&no_watch], out);
    }

    fn answer<'b>(&mut self, to: Request, bytes: &'b [u8]) -> Option<(Answer<'b>, usize)> {
        let wrong = Some((Answer::Wrong, 0));
        let length = int(bytes, 0)?;
        let Some(end) = usize::try_from(length).ok().map(|length| 4 + length) else {
            return wrong;
        };
        if end > LONGEST + self.size {
            return wrong;
        }
        let answer = bytes.get(4..end)?;
        if to == Request::Hello {
            // A timeout of 0 means that the server refused the session.
            let is_given = int(answer, 4).is_some_and(|timeout| timeout > 0);
            return if is_given {
                Some((Answer::Done, end))
            } else {
                wrong
            };
        }
        self.answered += 1;
        let (number, error) = (int(answer, 0), int(answer, 12));
        let body = answer.get(HEADER_BYTES..).unwrap_or_default();
        if number != Some(self.answered) {
            return wrong;
        }
        match (to, error) {
            (Request::Create, Some(0 | NODE_EXISTS)) => Some((Answer::Done, end)),
            (Request::Write, Some(0)) if body.len() == STAT_BYTES => Some((Answer::Done, end)),
            (Request::Read, Some(0)) if body.len() == 4 + self.size + STAT_BYTES => {
                Some((Answer::Value(&body[4..4 + self.size]), end))
            }
            _ => wrong,
        }
    }
}
