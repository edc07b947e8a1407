//! The ports on which a node accepts connections: the node port first, then those for clients.

use crate::clients::Protocol;
use crate::error::Failed;
use crate::logbook::Logbook;
use crate::net::stream::try_io;
use crate::net::{Poller, Source};
use crate::processes::Processes;
use crate::setup::{Level, Setup};
use mio::net::{TcpListener, TcpStream};
use pasc_host::guard::{Damaged, Guarded};
use std::net::SocketAddr;
use std::ops::Range;
use std::time::{Duration, Instant};

/// How long to wait after a connection could not be accepted.
const RETRY: Duration = Duration::from_millis(100);

/// Who connects to a port.
#[derive(Clone, Copy, Hash)]
pub(super) enum Purpose {
    Guests,
    Clients { process: usize, protocol: Protocol },
}

pub(super) struct Listeners {
    all: Vec<(TcpListener, Guarded<Purpose>)>,
    /// When to accept connections again, after that failed.
    retry_at: Option<Instant>,
}

impl Listeners {
    pub(super) fn bind(setup: &Setup) -> Result<Listeners, Failed> {
        let mut all = vec![bind(setup.listen, Purpose::Guests)?];
        for port in &setup.ports {
            let process = port.process;
            let program = &setup.residents[process].origin.program;
            let protocol = Protocol::of(program)
                .map_err(|error| Failed::Setup(format!("{}: {error}", program.name)))?;
            all.push(bind(port.listen, Purpose::Clients { process, protocol })?);
        }
        let retry_at = None;
        Ok(Listeners { all, retry_at })
    }

    /// Starts to watch the ports, and logs their addresses.
    pub(super) fn watch(
        &mut self,
        poller: &Poller,
        processes: &Processes,
        log: &Logbook,
    ) -> Result<(), Failed> {
        for (index, (listener, purpose)) in self.all.iter_mut().enumerate() {
            poller
                .watch(listener, Source::Listener(index))
                .map_err(|error| Failed::Network("a port cannot be watched".to_owned(), error))?;
            let address = listener.local_addr();
            let address = address.map_or_else(|_| "?".to_owned(), |address| address.to_string());
            let text = match *purpose.unchecked() {
                Purpose::Guests => format!("listening on {address}"),
                Purpose::Clients { process, .. } => {
                    format!("`{}` listens on {address}", processes[process].address())
                }
            };
            log.write(Level::Info, &text);
        }
        Ok(())
    }

    /// The protocol of a process, if it has a port.
    pub(super) fn protocol_of(&self, wanted: usize) -> Option<Protocol> {
        let mut purposes = self.all.iter().map(|(_, purpose)| *purpose.unchecked());
        purposes.find_map(|purpose| match purpose {
            Purpose::Clients { process, protocol } if process == wanted => Some(protocol),
            _ => None,
        })
    }

    /// Returns the next connection that waits at a port.
    pub(super) fn accept(
        &mut self,
        index: usize,
        log: &Logbook,
    ) -> Result<Option<(TcpStream, Purpose)>, Damaged> {
        let (listener, purpose) = &self.all[index];
        let purpose = *purpose.get()?;
        match try_io(|| listener.accept()) {
            None => {}
            Some(Ok((stream, _))) => return Ok(Some((stream, purpose))),
            Some(Err(error)) => {
                let text = format!("a connection was not accepted: {error}");
                log.frequent(Level::Warning, &text);
                self.retry_at = Some(Instant::now() + RETRY);
            }
        }
        Ok(None)
    }

    pub(super) fn retry_at(&self) -> Option<Instant> {
        self.retry_at
    }

    /// Returns the ports to try again: all of them if a retry is due, and otherwise none.
    pub(super) fn take_retries(&mut self) -> Range<usize> {
        match self.retry_at.take_if(|when| *when <= Instant::now()) {
            Some(_) => 0..self.all.len(),
            None => 0..0,
        }
    }
}

fn bind(address: SocketAddr, purpose: Purpose) -> Result<(TcpListener, Guarded<Purpose>), Failed> {
    let listener = TcpListener::bind(address).map_err(|error| cannot_listen(address, error))?;
    Ok((listener, Guarded::new("the setting of a port", purpose)))
}

pub(super) fn cannot_listen(address: SocketAddr, error: std::io::Error) -> Failed {
    Failed::Network(format!("cannot listen on {address}"), error)
}
