//! What the core asks of whoever carries its messages. No call may block.

use super::backups::BackupRequest;
use crate::copy::CopyFailure;
use crate::copy::{Connect, Inquiry};
use crate::error::Halt;
use crate::instance::Instance;
use crate::membership::Membership;
use crate::processes::{Input, Processes};
use crate::routes::{Route, Routes};
use crate::settings::Peer;
use pasc_host::control::Event;
use pasc_host::guard::{Damaged, Guarded};
use pasc_host::machine::{End, Machine};
use pasc_vm::process::Batch;

/// A message that a handler has just produced.
pub struct Output<'o> {
    pub process: usize,
    /// Its number among the outputs of that process.
    pub number: u64,
    pub frame: &'o [u8],
    pub route: Option<Route>,
    /// Whether it waits for the disk before it leaves the node.
    pub is_held: bool,
}

/// Something that has happened to a process, for the driver's counts.
#[derive(Clone, Copy)]
pub enum Occurrence<'o> {
    Reported(Event, &'o str),
    CopyFailed,
    /// It continues with the state of this other process.
    Copied(&'o str),
    /// A switch to another version has been committed or aborted.
    Switched,
    /// In an embedded program, the handler of a timer or of a message to `self` has failed with this error.
    Failed(&'o str),
}

/// Adds a link, or gives an existing one another address.
#[derive(Hash)]
pub struct LinkChange {
    pub link: usize,
    /// Whether the link is added after all others.
    pub is_new: bool,
    pub peer: Peer,
    /// The peer's `host:port`.
    pub place: String,
}

pub trait Driver {
    /// Calls [`Instance::handle`], under the driver's supervision.
    fn execute(
        &mut self,
        process: usize,
        hosted: &mut Instance,
        input: &[u8],
        now: u64,
        results: &mut Batch,
    ) -> Result<End, Halt>;

    /// Runs other long work of a machine under the same supervision.
    fn supervise<T>(
        &mut self,
        _process: usize,
        machine: &mut Machine,
        work: impl FnOnce(&mut Machine) -> T,
    ) -> T {
        work(machine)
    }

    /// Begins as [`Settings::routes`](crate::settings::Settings::routes). The driver adds its clients and guests.
    fn routes(&mut self) -> &mut Routes;

    /// Sees each output before it is held or sent. Returns whether it is for a client that is connected.
    fn expect(&mut self, output: &Output) -> bool;

    fn is_connected(&self, client: usize) -> bool;

    /// Whether the node at the end of a link can be reached.
    fn is_linked(&self, link: usize) -> bool;

    /// Sends a frame out of the node.
    fn send(&mut self, route: Route, frame: &[u8], was_held: bool);

    /// The connections of a process.
    fn clients_of(&self, process: usize) -> Vec<usize>;

    /// Stops reading from a client. Returns `Closed` for its process, and the frame that will end the connection.
    fn hang_up(&mut self, client: usize, processes: &Processes) -> (Option<Input>, Vec<u8>);

    /// The address that a link connects to, if the driver has addresses.
    fn place(&self, _link: usize) -> Option<String> {
        None
    }

    fn set_link(
        &mut self,
        change: &Guarded<LinkChange>,
        processes: &Processes,
    ) -> Result<(), Damaged>;

    /// The way to ask the node at the end of a link for a copy.
    fn connector(&mut self, link: usize) -> Result<Connect, CopyFailure>;

    /// Shows the peers the identity, which has changed.
    fn announce_identity(&mut self, membership: &Membership) -> Result<(), Damaged>;

    fn take_inquiries(&mut self) -> Vec<Inquiry>;

    fn take_backup_requests(&mut self) -> Vec<BackupRequest>;

    fn note(&mut self, process: usize, occurrence: Occurrence);

    /// False while only inputs may change a process, for example because they are being recorded.
    fn may_reclaim(&self, process: usize) -> bool;

    /// Says that a long turn is making progress.
    fn beat(&self) {}
}
