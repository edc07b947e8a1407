//! The *mail process*, which gives an embedded program the queues of a service.
//!
//! A service compiles its queues into the program. An embedded program may be built already, so its node runs
//! `servers/paxos/service/embedded_mail.pasc` beside it. The records of both processes go into the same batch of the journal, which
//! reaches the disk whole or not at all. So a message is stored together with the changes of the handler that sends it, and removed
//! together with those of the handler that takes it.
//!
//! This module builds the inputs of the mail process, and reads its state. The caller protects that work by doing it twice.

mod takeover;

pub use takeover::takeover;

use crate::service::Error;
use crate::service::protocol::{
    Decode, Encode, MailMessage, Message, PascAcknowledge, PascPost, PascWait, frame,
};
use pasc_host::compact::Origin;
use pasc_host::config::ModeName;
use pasc_host::control::HOST;
use pasc_host::guard::Damaged;
use pasc_host::machine::Machine;
use pasc_host::version::unlimited;
use pasc_vm::frame::{Frame, Header};
use pasc_vm::{Options, Value};

pub use pasc_host::embedded::{MAIL_ADDRESS as ADDRESS, PROGRAM_ADDRESS};

/// The queue of the messages that wait for room in the program's state.
pub(crate) const ROOM: &str = "#room";
/// The queue of the messages whose handlers have failed.
pub(crate) const FAILED: &str = "#failed";

pub(crate) const BUILT: &[u8] = include_bytes!("mail.pascb");
const DAMAGED: Damaged = Damaged("a stored message");

/// What the mail process starts from. Only the program chooses the keys of its maps, so their hashes need no secret.
pub fn origin(mode: ModeName) -> Result<Origin, Damaged> {
    let mut options = Options::reproducible(ADDRESS);
    options.limits = unlimited();
    options.records = true;
    Ok(Origin {
        program: pasc_vm::file::read(BUILT).map_err(|_| Damaged("the mail program"))?,
        mode,
        options: options.sealed(),
    })
}

/// The name of a receiver in the mail process, whose own address stands for the program's `self`.
pub(crate) fn queue_of(destination: &str) -> &str {
    if destination == PROGRAM_ADDRESS {
        ADDRESS
    } else {
        destination
    }
}

fn numbered(
    number: u64,
    fingerprint: u64,
    from: &str,
    to: &str,
    body: &[u8],
) -> Result<Vec<u8>, Damaged> {
    let header = Header {
        fingerprint,
        incarnation: 0,
        number,
        sender: from.as_bytes(),
        destination: to.as_bytes(),
    };
    pasc_vm::frame::build(&header, body).map_err(|_| DAMAGED)
}

fn input<M: Message<Set = MailMessage> + Encode>(message: &M) -> Result<Vec<u8>, Damaged> {
    numbered(0, M::NAME.fingerprint(), HOST, ADDRESS, &message.to_body())
}

/// Stores an output of the program.
pub(crate) fn post(output: &Frame) -> Result<Vec<u8>, Damaged> {
    input(&PascPost {
        destination: queue_of(output.destination).as_bytes(),
        number: output.number,
        fingerprint: output.fingerprint,
        body: output.body,
    })
}

/// Asks for the next message to `self`.
pub(crate) fn take() -> Result<Vec<u8>, Damaged> {
    numbered(0, MailMessage::PascTake.fingerprint(), HOST, ADDRESS, &[])
}

/// Turns the reply to [`take`] into an input of the program.
pub(crate) fn taken(reply: &[u8]) -> Result<Vec<u8>, Damaged> {
    let reply = Frame::parse(reply).map_err(|_| DAMAGED)?;
    let message = PascPost::from_body(reply.body).ok_or(DAMAGED)?;
    let own = PROGRAM_ADDRESS.as_bytes();
    frame(message.fingerprint, own, own, message.body).map_err(|_| DAMAGED)
}

/// Puts a message to `self` back until this queue has room.
pub(crate) fn wait(queue: &str, message: &[u8]) -> Result<Vec<u8>, Damaged> {
    let message = Frame::parse(message).map_err(|_| DAMAGED)?;
    input(&PascWait {
        queue: queue.as_bytes(),
        fingerprint: message.fingerprint,
        body: message.body,
    })
}

/// The application's call that removes a letter.
pub fn acknowledgement(call: u64, owner: &str, cursor: u64) -> Result<Vec<u8>, Damaged> {
    let owner = owner.as_bytes();
    let body = PascAcknowledge { owner, cursor }.to_body();
    numbered(
        call,
        MailMessage::PascAcknowledge.fingerprint(),
        HOST,
        ADDRESS,
        &body,
    )
}

/// An output as the application gets it if it is a stored letter: the mail process is its sender, and its number is its cursor.
pub(crate) fn as_letter(output: &Frame) -> Result<Vec<u8>, Damaged> {
    numbered(
        output.number,
        output.fingerprint,
        ADDRESS,
        output.destination,
        output.body,
    )
}

/// All stored letters in that form, the oldest first.
pub(crate) fn letters(mail: &mut Machine) -> Result<Vec<u8>, Error> {
    let mut frames = Vec::new();
    for (cursor, letter) in takeover::stored_letters(mail)? {
        frames.extend(numbered(
            cursor,
            letter.fingerprint,
            ADDRESS,
            &letter.destination,
            &letter.body,
        )?);
    }
    Ok(frames)
}

/// Whether a message to `self` can run.
pub(crate) fn has_work(mail: &mut Machine) -> Result<bool, Error> {
    Ok(mail.variable("pasc_has_work")? == Some(Value::Bool(true)))
}
