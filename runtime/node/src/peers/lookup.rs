//! Looks a peer's name up on other threads, because that can take seconds, or never end.

use crate::watchdog;
use mio::Waker;
use std::io::{self, ErrorKind};
use std::net::{SocketAddr, ToSocketAddrs};
use std::sync::Arc;
use std::sync::mpsc::{Receiver, Sender, channel};
use std::time::{Duration, Instant};

/// After this long, a question counts as failed. If its answer comes after all, it serves for the next one.
const PATIENCE: Duration = Duration::from_secs(5);
/// The most threads that wait for the same name.
const MAX_OPEN: usize = 8;

type Answer = io::Result<Vec<SocketAddr>>;

pub(super) struct Lookup {
    sender: Sender<Answer>,
    answers: Receiver<Answer>,
    open: usize,
    asked: Instant,
}

impl Lookup {
    pub(super) fn new() -> Lookup {
        let (sender, answers) = channel();
        Lookup {
            sender,
            answers,
            open: 0,
            asked: Instant::now(),
        }
    }

    pub(super) fn ask(&mut self, host: &str, waker: Arc<Waker>) {
        self.asked = Instant::now();
        if self.open < MAX_OPEN {
            self.open += 1;
            let (host, sender) = (host.to_owned(), self.sender.clone());
            let started = watchdog::spawn("resolver", move || {
                // The link may be gone, and the loop also wakes up by itself every second.
                let _ = sender.send(host.to_socket_addrs().map(Iterator::collect));
                let _ = waker.wake();
            });
            if let Err(error) = started {
                let _ = self.sender.send(Err(error));
            }
        }
    }

    /// The latest answer, unless it is worth waiting longer.
    pub(super) fn answer(&mut self) -> Option<Answer> {
        let latest = self.answers.try_iter().inspect(|_| self.open -= 1).last();
        let silence = || io::Error::new(ErrorKind::TimedOut, "the name service does not answer");
        latest.or_else(|| (self.asked.elapsed() > PATIENCE).then(|| Err(silence())))
    }
}
