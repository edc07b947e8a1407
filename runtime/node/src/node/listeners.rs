//! The ports on which a node accepts connections: the node port first, then those for clients.

use crate::clients::Protocol;
use crate::net::stream::try_io;
use crate::net::{Poller, Source, listen};
use crate::setup::Setup;
use crate::tls::{Credentials, Usage, Watched};
use mio::net::{TcpListener, TcpStream};
use pasc_core::error::{Failed, lacks_descriptors};
use pasc_core::logbook::Logbook;
use pasc_core::processes::Processes;
use pasc_core::system::Level;
use pasc_host::guard::{Damaged, Guarded};
use pasc_host::log_marks::LISTENING;
use std::net::SocketAddr;
use std::ops::Range;
use std::sync::Arc;
use std::time::{Duration, Instant};

/// How long to wait after a connection could not be accepted.
const RETRY: Duration = Duration::from_millis(100);

/// The index of the node port.
pub(super) const NODE_PORT: usize = 0;

/// Who connects to a port.
#[derive(Clone, Copy, Hash)]
pub(super) enum Purpose {
    Guests,
    Clients { process: usize, protocol: Protocol },
}

struct Listener {
    socket: TcpListener,
    address: SocketAddr,
    purpose: Guarded<Purpose>,
    name: Guarded<String>,
    /// Set on a port for clients that speaks TLS.
    tls: Option<Arc<Watched>>,
}

#[derive(Default)]
pub(super) struct Listeners {
    all: Vec<Listener>,
    /// When to accept connections again, after that failed.
    retry_at: Option<Instant>,
}

impl Listeners {
    pub(super) fn bind(setup: &Setup, log: &Logbook) -> Result<Listeners, Failed> {
        if setup.settings.is_embedded {
            return Ok(Listeners::default());
        }
        let mut all = vec![bind(setup.listen, Purpose::Guests, "")?];
        for port in &setup.ports {
            let process = port.process;
            let program = &setup.residents[process].origin.program;
            let protocol = Protocol::of(program)
                .map_err(|error| Failed::Setup(format!("{}: {error}", program.name)))?;
            let purpose = Purpose::Clients { process, protocol };
            let tls = port
                .tls
                .clone()
                .map(|tls| Watched::start(tls.files, Usage::Port(tls.client_certificates), log));
            all.push(Listener {
                tls: tls.transpose().map_err(Failed::Setup)?,
                ..bind(port.listen, purpose, &port.name)?
            });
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
        for (index, listener) in self.all.iter_mut().enumerate() {
            poller
                .watch(&mut listener.socket, Source::Listener(index))
                .map_err(|error| Failed::Network("a port cannot be watched".to_owned(), error))?;
            let address = listener.socket.local_addr();
            let address = address.map_or_else(|_| "?".to_owned(), |address| address.to_string());
            let text = match *listener.purpose.unchecked() {
                Purpose::Guests => format!("{LISTENING}{address}"),
                Purpose::Clients { process, .. } => {
                    let tls = listener.tls.as_ref().map_or("", |_| " with TLS");
                    format!(
                        "`{}` listens{tls} on {address}",
                        processes[process].address()
                    )
                }
            };
            log.write(Level::Info, &text);
        }
        Ok(())
    }

    /// Also checks that each descriptor still leads to its port.
    pub(super) fn refresh(&mut self, poller: &Poller) -> Result<(), Damaged> {
        for (
            index,
            Listener {
                socket, address, ..
            },
        ) in self.all.iter_mut().enumerate()
        {
            let is_connection = socket2::SockRef::from(&*socket).peer_addr().is_ok();
            if is_connection || socket.local_addr().ok() != Some(*address) {
                return Err(Damaged("the descriptor of a port"));
            }
            poller.refresh(socket, Source::Listener(index))?;
        }
        Ok(())
    }

    pub(super) fn purpose(&self, index: usize) -> Result<Purpose, Damaged> {
        self.all[index].purpose.get().copied()
    }

    pub(super) fn name(&self, index: usize) -> Result<&str, Damaged> {
        self.all[index].name.get().map(String::as_str)
    }

    /// The credentials of a port for clients, if it speaks TLS.
    pub(super) fn credentials(&self, index: usize) -> Option<Arc<Credentials>> {
        self.all[index].tls.as_ref().map(|tls| tls.current())
    }

    pub(super) fn all_credentials(&self) -> impl Iterator<Item = Arc<Credentials>> {
        (0..self.all.len()).filter_map(|index| self.credentials(index))
    }

    /// Returns the next connection that waits at a port.
    pub(super) fn accept(&mut self, index: usize, log: &Logbook) -> Option<TcpStream> {
        match try_io(|| self.all[index].socket.accept()) {
            None => {}
            Some(Ok((stream, _))) => return Some(stream),
            Some(Err(error)) => {
                let advice = match lacks_descriptors(&error) {
                    true => "; raise `ulimit -n`",
                    false => "",
                };
                log.obstacle(&format!("a connection was not accepted: {error}{advice}"));
                self.retry_at = Some(Instant::now() + RETRY);
            }
        }
        None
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

fn bind(address: SocketAddr, purpose: Purpose, name: &str) -> Result<Listener, Failed> {
    let failed = |error| cannot_listen(address, error);
    let socket = TcpListener::from_std(listen(address).map_err(failed)?);
    Ok(Listener {
        address: socket.local_addr().map_err(failed)?,
        socket,
        purpose: Guarded::new("the setting of a port", purpose),
        name: Guarded::new("the name of a port", name.to_owned()),
        tls: None,
    })
}

pub(super) fn cannot_listen(address: SocketAddr, error: std::io::Error) -> Failed {
    Failed::Network(format!("cannot listen on {address}"), error)
}
