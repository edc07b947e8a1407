//! The `.pasc` module that is compiled into every replicated program: its files, and the state variables that Rust code reads.
//!
//! Stored states, dumps and built programs hold these names, so they never change. `tests.rs` checks them against the module.

use crate::service::Error;
use pasc_host::machine::Machine;
use pasc_vm::Value;

/// The folder of the module among the built-in files.
pub const FOLDER: &str = "builtin:paxos/service";
/// The file that the program uses, and then the files that it uses in turn.
pub const FILES: [&str; 3] = ["pasc_service.pasc", "pasc_calls.pasc", "pasc_mail.pasc"];

/// The text of a program that also uses this file. The `use` goes to the end, so that all lines keep their numbers.
pub fn with_use(text: &str, file: &str) -> String {
    format!("{text}\nuse \"./{file}\"\n")
}

/// The names of all the module's variables begin with this.
pub const PREFIX: &str = "pasc_";

pub const POSITION: &str = "pasc_position";
pub const PEERS: &str = "pasc_peers";
pub const TIME: &str = "pasc_time";
pub const VERSION: &str = pasc_host::version::VERSION;
pub const VERSION_ID: &str = "pasc_version_id";
pub const EARLIER_VERSIONS: &str = "pasc_earlier";
pub const NEXT_VERSION: &str = "pasc_next";
pub(crate) const NEXT_VERSION_ID: &str = "pasc_next_id";
pub const REFUSAL: &str = "pasc_refusal";
pub(crate) const TIMER_FAILURES: &str = "pasc_failures";
pub(crate) const FULL_RECEIVERS: &str = "pasc_full";
pub const INBOX: &str = "pasc_inbox";
pub const WAITING: &str = "pasc_waiting";
pub const MAILBOXES: &str = "pasc_mailboxes";
pub const KEYS: &str = "pasc_keys";
pub const INBOX_BYTES: &str = "pasc_inbox_bytes";
pub const MAILBOX_BYTES: &str = "pasc_mailbox_bytes";

/// The variables that describe the cluster or the version, or that the module can compute again. A dump leaves them out.
const NOT_DATA: [&str; 22] = [
    POSITION,
    "pasc_requests",
    PEERS,
    "pasc_checkpoint",
    "pasc_unchecked_bytes",
    VERSION,
    VERSION_ID,
    NEXT_VERSION,
    NEXT_VERSION_ID,
    REFUSAL,
    TIMER_FAILURES,
    "pasc_running",
    "pasc_resting",
    "pasc_is_restored",
    "pasc_limit_bytes",
    "pasc_reliable",
    FULL_RECEIVERS,
    INBOX_BYTES,
    MAILBOX_BYTES,
    "pasc_fullest",
    "pasc_mail_count",
    "pasc_mail_bytes",
];

/// Whether a dump holds this variable of the module.
pub fn is_data(variable: &str) -> bool {
    !NOT_DATA.contains(&variable)
        && !crate::service::released::DROPPED_VARIABLES.contains(&variable)
}

/// Every variable that this file names.
#[cfg(test)]
pub(crate) fn named_variables() -> impl Iterator<Item = &'static str> {
    NOT_DATA
        .into_iter()
        .chain([TIME, EARLIER_VERSIONS, INBOX, WAITING])
}

pub(crate) fn number(machine: &mut Machine, name: &'static str) -> Result<u64, Error> {
    match machine.variable(name)? {
        Some(Value::Int(value) | Value::Duration(value)) => Ok(value as u64),
        _ => Err(Error::MissingVariable(name)),
    }
}

/// Empty if the module of the active version lacks the variable. The same holds for the functions below.
pub(crate) fn bytes(machine: &mut Machine, name: &str) -> Result<Vec<u8>, Error> {
    Ok(match machine.variable(name)? {
        Some(Value::Bytes(bytes)) => bytes,
        _ => Vec::new(),
    })
}

pub(crate) fn list(machine: &mut Machine, name: &str) -> Result<Vec<Value>, Error> {
    Ok(match machine.variable(name)? {
        Some(Value::List(items)) => items,
        _ => Vec::new(),
    })
}

pub(crate) fn map(machine: &mut Machine, name: &str) -> Result<Vec<(Value, Value)>, Error> {
    Ok(match machine.variable(name)? {
        Some(Value::Map(entries)) => entries,
        _ => Vec::new(),
    })
}

/// The receivers that no handler may send to at present.
pub(crate) fn full_receivers(machine: &mut Machine) -> Result<Vec<String>, Error> {
    let text = |name| match name {
        Value::Text(name) => Some(name),
        _ => None,
    };
    let names = list(machine, FULL_RECEIVERS)?;
    Ok(names.into_iter().filter_map(text).collect())
}
