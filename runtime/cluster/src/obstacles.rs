//! Waits for what a node needs at its start, and what may come by itself: its name, its address and its ports.

use nix::errno::Errno;
use nix::sys::socket::{self, AddressFamily, SockFlag, SockType, SockaddrStorage, sockopt};
use std::net::SocketAddr;
use std::os::fd::AsRawFd;
use std::time::{Duration, Instant};

const RETRY: Duration = Duration::from_millis(250);
const REMINDER: Duration = Duration::from_secs(60);
/// How often a first start tries a port that is in use. A predecessor may be stopping, but another server will not.
const PORT_ATTEMPTS: u32 = 20;

pub(crate) const PORT_ADVICE: &str = "Stop the other server, or choose other ports (for `pasc serve`, with `--port` and `--node-port`, or in zoo.cfg)";

/// Repeats an attempt until it succeeds, and logs its error now and then.
pub(crate) fn persist<T>(mut attempt: impl FnMut() -> Result<T, String>) -> T {
    let mut logged: Option<Instant> = None;
    loop {
        match attempt() {
            Ok(result) => return result,
            Err(why) if logged.is_none_or(|when| when.elapsed() > REMINDER) => {
                log::warn!("{why}; still trying");
                logged = Some(Instant::now());
            }
            Err(_) => {}
        }
        std::thread::sleep(RETRY);
    }
}

/// Returns once the node can listen on an address, or waiting will not help. A node that has served there never gives up.
pub(crate) fn wait_for_address(address: SocketAddr, is_restart: bool) {
    let mut attempts = 0;
    persist(|| match try_bind(address) {
        Err(Errno::EADDRNOTAVAIL) => Err(format!(
            "cannot listen on {address}: this machine does not have that address"
        )),
        Err(Errno::EADDRINUSE) if is_restart || attempts < PORT_ATTEMPTS => {
            attempts += u32::from(!is_restart);
            Err(format!("the port {address} is in use"))
        }
        _ => Ok(()),
    });
}

/// It does not listen, so no client can connect to it.
pub(crate) fn try_bind(address: SocketAddr) -> nix::Result<()> {
    let family = match address {
        SocketAddr::V4(_) => AddressFamily::Inet,
        SocketAddr::V6(_) => AddressFamily::Inet6,
    };
    let probe = socket::socket(family, SockType::Stream, SockFlag::empty(), None)?;
    socket::setsockopt(&probe, sockopt::ReuseAddr, &true)?;
    socket::bind(probe.as_raw_fd(), &SockaddrStorage::from(address))
}
