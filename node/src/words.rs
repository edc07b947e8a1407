//! The messages between a port and its process, as the program declares them.

use pasc_vm::Program;
use pasc_vm::frame::{self, Frame, Header};
use pasc_vm::types::Type;

/// What stands in frames for each of the messages.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(crate) struct Words {
    /// `Opened`, if the program wants to know.
    opened: Option<u64>,
    /// Whether it has the field `ip`.
    tells_ip: bool,
    /// `Closed {}`, if the program wants to know.
    pub(crate) closed: Option<u64>,
    received: u64,
    write: u64,
    close: Option<u64>,
    pause: Option<u64>,
    unpause: Option<u64>,
}

/// Stands in a frame that ends a connection after what the process wrote before; no message has it.
const END: u64 = 0;

/// In front of some bytes in a frame stands their length.
const LENGTH_BYTES: usize = 4;
/// In front of that, a header takes no more.
pub(crate) const ROOM: usize = frame::HEADER_BYTES + 2 * frame::MAX_ADDRESS_BYTES + LENGTH_BYTES;
/// Behind them stands a CRC.
pub(crate) const REST: usize = frame::CRC_BYTES;

/// What a frame asks of a connection.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Said<'f> {
    /// To send these bytes.
    Write(&'f [u8]),
    /// To close it.
    Close,
    /// Nothing that a connection understands.
    Other,
}

impl Words {
    /// Looks for the messages in a program. The error is a sentence.
    pub(crate) fn of(program: &Program) -> Result<Words, String> {
        let find = |name: &str| {
            let mut records = program.messages.iter().map(|message| message.record);
            records.find(|record| program.types.name(*record) == name)
        };
        let fingerprint = |name: &str| find(name).map(|record| program.types.fingerprint(record));
        let bytes = |name: &str| {
            let fields = find(name).map(|record| program.types.fields(record));
            let is_bytes = |ty| matches!(program.types.get(ty), Some(Type::Bytes));
            match fields {
                Some([field]) if is_bytes(field.ty) => Ok(fingerprint(name).unwrap_or(END)),
                _ => Err(format!(
                    "a program that listens on a port needs `message {name} {{ data: bytes }}`"
                )),
            }
        };
        let fields = |name: &str| find(name).map_or(&[][..], |record| program.types.fields(record));
        if !fields("Closed").is_empty() {
            return Err("the message `Closed` of a program on a port has no fields".to_owned());
        }
        let tells_ip = match fields("Opened") {
            [] => false,
            [ip] if ip.name == "ip" && matches!(program.types.get(ip.ty), Some(Type::Text)) => true,
            _ => {
                let text =
                    "the message `Opened` of a program on a port has no fields but `ip: text`";
                return Err(text.to_owned());
            }
        };
        Ok(Words {
            opened: fingerprint("Opened"),
            tells_ip,
            closed: fingerprint("Closed"),
            received: bytes("Received")?,
            write: bytes("Write")?,
            close: fingerprint("Close"),
            pause: fingerprint("Pause"),
            unpause: fingerprint("Unpause"),
        })
    }

    /// The message that a client has connected, if the program declares it.
    pub(crate) fn opened(&self, ip: &str, (from, to): (&str, &str)) -> Option<Vec<u8>> {
        let mut body = Vec::new();
        if self.tells_ip {
            body.extend((ip.len() as u32).to_le_bytes());
            body.extend(ip.as_bytes());
        }
        Some(message_with(self.opened?, &body, (from, to)))
    }

    /// Makes a frame around so many bytes from a connection, which stand in a buffer after [`ROOM`] others.
    pub(crate) fn received<'b>(
        &self,
        buffer: &'b mut [u8],
        count: usize,
        (from, to): (&str, &str),
    ) -> &'b [u8] {
        let before = message(self.received, from, to);
        let before = &before[..before.len().saturating_sub(frame::CRC_BYTES)];
        let start = ROOM - LENGTH_BYTES - before.len();
        let end = ROOM + count;
        buffer[start..ROOM - LENGTH_BYTES].copy_from_slice(before);
        buffer[ROOM - LENGTH_BYTES..ROOM].copy_from_slice(&(count as u32).to_le_bytes());
        let frame = &mut buffer[start..end + frame::CRC_BYTES];
        let length = frame.len() as u32;
        frame[4..8].copy_from_slice(&length.to_le_bytes());
        let (content, crc) = frame.split_at_mut(length as usize - frame::CRC_BYTES);
        crc.copy_from_slice(&crc32fast::hash(content).to_le_bytes());
        frame
    }

    /// True if the frame is `Pause`, false if it is `Unpause`, and otherwise `None`.
    pub(crate) fn pauses(&self, frame: &[u8]) -> Option<bool> {
        let word = Some(u64::from_le_bytes(*frame.get(8..)?.first_chunk()?));
        (word == self.pause || word == self.unpause).then_some(word == self.pause)
    }

    /// What a frame says to the connection with this address; `None` if it is damaged or for another one.
    pub(crate) fn said<'f>(&self, bytes: &'f [u8], to: &str) -> Option<Said<'f>> {
        let frame = Frame::parse(bytes).ok()?;
        if frame.destination != to {
            return None;
        }
        Some(match frame.fingerprint {
            END => Said::Close,
            word if Some(word) == self.close => Said::Close,
            word if word == self.write => Said::Write(frame.body.get(4..)?),
            _ => Said::Other,
        })
    }
}

/// A message without fields.
pub(crate) fn message(fingerprint: u64, from: &str, to: &str) -> Vec<u8> {
    message_with(fingerprint, &[], (from, to))
}

pub(crate) fn message_with(fingerprint: u64, body: &[u8], (from, to): (&str, &str)) -> Vec<u8> {
    let header = Header {
        fingerprint,
        incarnation: 0,
        number: 0,
        sender: from.as_bytes(),
        destination: to.as_bytes(),
    };
    // Addresses were checked when they were made, and the body is short.
    frame::build(&header, body).unwrap_or_default()
}

/// The number of a frame among the outputs of its process.
pub(crate) fn number(frame: &[u8]) -> Option<u64> {
    frame
        .get(24..)?
        .first_chunk()
        .map(|bytes| u64::from_le_bytes(*bytes))
}

/// Whether a frame ends a connection, and nobody has to be asked what it means.
pub(crate) fn is_end(frame: &[u8]) -> bool {
    frame.get(8..16) == Some(&END.to_le_bytes())
}

/// Ends a connection after what its process wrote before.
pub(crate) fn end(from: &str, to: &str) -> Vec<u8> {
    message(END, from, to)
}
