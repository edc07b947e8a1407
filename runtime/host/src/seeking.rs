//! The messages by which a service's gateway and its node agree on the addresses of members. `servers/paxos/service/host.pasc` declares
//! them, and explains the fields.

use crate::control::{HOST, find_message, input};
use pasc_vm::Program;
use pasc_vm::frame::Frame;
use pasc_vm::types::Type;

/// What a gateway tells its node. Each `line` has a node's name, its `host:port` and its processes.
pub enum Request<'f> {
    /// The service has stored this line.
    Stored { line: &'f str },
    /// Asks for a [`Sighting`]. With `tries`, the node also connects to the address for a moment.
    Seek {
        line: &'f str,
        asker: &'f str,
        tries: bool,
    },
}

/// What a node knows about a member, and about an address that the operator has given for it.
pub struct Sighting<'s> {
    pub asker: &'s str,
    pub line: &'s str,
    pub found: &'s str,
    pub marks: &'s str,
    pub is_voter: bool,
    pub is_expected: bool,
    pub is_stored: bool,
}

/// The fingerprints of these messages, if a program declares them.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub struct Seeking {
    stored: Option<u64>,
    seek: Option<u64>,
    sighting: Option<u64>,
}

impl Seeking {
    pub(crate) fn of(program: &Program) -> Seeking {
        let text = |name| (name, Some(&Type::Text));
        let flag = |name| (name, Some(&Type::Bool));
        let asker = ("asker", Some(&Type::Address));
        let sighting = [
            asker,
            text("line"),
            text("found"),
            text("marks"),
            flag("is_voter"),
            flag("is_expected"),
            flag("is_stored"),
        ];
        Seeking {
            stored: find_message(program, "PascStoredPeer", &[text("line")]),
            seek: find_message(program, "PascSeek", &[asker, text("line"), flag("tries")]),
            sighting: find_message(program, "PascSighting", &sighting),
        }
    }

    /// Reads an output that is addressed to the host.
    pub fn request<'f>(&self, output: &'f [u8]) -> Option<Request<'f>> {
        let frame = Frame::parse(output).ok()?;
        let fingerprint = Some(frame.fingerprint);
        let mut body = frame.body;
        if frame.destination != HOST {
            None
        } else if fingerprint == self.stored {
            let line = take_text(&mut body)?;
            Some(Request::Stored { line })
        } else if fingerprint == self.seek {
            let asker = take_text(&mut body)?;
            let line = take_text(&mut body)?;
            let tries = *body.first()? != 0;
            Some(Request::Seek { line, asker, tries })
        } else {
            None
        }
    }

    /// The input that answers a [`Request::Seek`].
    pub fn answer(&self, to: &str, sighting: &Sighting) -> Option<Vec<u8>> {
        let mut body = Vec::new();
        for text in [
            sighting.asker,
            sighting.line,
            sighting.found,
            sighting.marks,
        ] {
            body.extend((text.len() as u32).to_le_bytes());
            body.extend(text.as_bytes());
        }
        let flags = [sighting.is_voter, sighting.is_expected, sighting.is_stored];
        body.extend(flags.map(u8::from));
        input(self.sighting, to, &body)
    }
}

fn take_text<'b>(body: &mut &'b [u8]) -> Option<&'b str> {
    let (length, rest) = body.split_first_chunk()?;
    let (text, rest) = rest.split_at_checked(u32::from_le_bytes(*length) as usize)?;
    *body = rest;
    str::from_utf8(text).ok()
}
