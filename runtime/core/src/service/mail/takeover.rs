//! What happens to the stored messages when another version of the program opens the directory.

use super::{DAMAGED, input};
use crate::service::protocol::{PascMailboxSize, PascPost, PascReset};
use crate::service::switch::{
    Receiver, Waiting, check_mailboxes, convert_messages, waiting_messages,
};
use crate::service::{Error, module};
use pasc_host::machine::Machine;
use pasc_vm::program::marks::Marks;
use pasc_vm::{Program, Value, file};

/// The inputs that bring the mail process up to date with a program.
#[derive(Default, PartialEq)]
pub struct Takeover {
    pub inputs: Vec<Vec<u8>>,
    /// How many messages a forced rollback gives up.
    pub(crate) discarded: u64,
}

/// Changes nothing. It fails if the program cannot take one of the messages.
pub fn takeover(mail: &mut Machine, program: &Program) -> Result<Takeover, Error> {
    let built = file::write(program).map_err(|_| DAMAGED)?;
    let earlier = module::bytes(mail, "pasc_program")?;
    if earlier == built {
        return Ok(Takeover::default());
    }
    let mut inbox = waiting_messages(mail)?;
    let (cursors, mut letters): (Vec<_>, Vec<_>) = stored_letters(mail)?.into_iter().unzip();
    let mut discarded = 0;
    if !inbox.is_empty() || !letters.is_empty() {
        let earlier = file::read(&earlier).map_err(|_| Error::UnknownActiveVersion)?;
        check_mailboxes(mail, &earlier, program)?;
        for (messages, receiver) in [
            (&mut inbox, Receiver::Program),
            (&mut letters, Receiver::Application),
        ] {
            convert_messages(messages, receiver, &earlier, program, &mut |_| {
                discarded += 1
            })?;
        }
    }

    // After a forced rollback, a mailbox that is no longer declared gets no new letters, but keeps those that it has.
    let mut sizes = Marks::of(program).mailboxes;
    for letter in &letters {
        sizes
            .entry(letter.destination.clone())
            .or_insert(u32::MAX.into());
    }
    let mut inputs = vec![input(&PascReset { program: &built })?];
    for (owner, letters) in sizes {
        let owner = owner.as_bytes();
        inputs.push(input(&PascMailboxSize { owner, letters })?);
    }
    let own = inbox.iter().map(|message| (0, message));
    for (number, message) in own.chain(cursors.into_iter().zip(&letters)) {
        if program.find_fingerprint(message.fingerprint).is_some() {
            inputs.push(input(&PascPost {
                destination: message.destination.as_bytes(),
                number,
                fingerprint: message.fingerprint,
                body: &message.body,
            })?);
        }
    }
    Ok(Takeover { inputs, discarded })
}

/// The letters of all mailboxes, sorted by their cursors.
pub(super) fn stored_letters(mail: &mut Machine) -> Result<Vec<(u64, Waiting)>, Error> {
    let mut all = Vec::new();
    for mailbox in module::map(mail, module::MAILBOXES)? {
        let (Value::Text(owner), Value::Record(fields)) = mailbox else {
            return Err(DAMAGED.into());
        };
        let Some(Value::List(letters)) = fields.first() else {
            return Err(DAMAGED.into());
        };
        for letter in letters {
            all.push(read_letter(&owner, letter).ok_or(DAMAGED)?);
        }
    }
    all.sort_by_key(|(cursor, _)| *cursor);
    Ok(all)
}

fn read_letter(owner: &str, letter: &Value) -> Option<(u64, Waiting)> {
    let Value::Record(fields) = letter else {
        return None;
    };
    let [
        Value::Int(cursor),
        Value::Int(fingerprint),
        Value::Bytes(body),
    ] = &fields[..]
    else {
        return None;
    };
    let letter = Waiting {
        destination: owner.to_owned(),
        fingerprint: *fingerprint as u64,
        body: body.clone(),
    };
    Some((*cursor as u64, letter))
}
