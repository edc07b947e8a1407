//! Answers requests for a backup, on the threads of the HTTP server.
//!
//! Such a thread asks the loop again and again, until the processes have every acknowledged write or the client's time is
//! up. It then gets the open files and sends them, so the loop waits for neither the disk nor the client.

use super::format::{self, Item, Part};
use crate::system::wall_time;
use mio::Waker;
use pasc_core::node::{BackupAnswer, BackupRequest};
use pasc_core::storage::cut::Cut;
use pasc_host::control::Verdict;
use std::io::{self, Write};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::channel;
use std::sync::{Arc, Mutex, PoisonError};
use std::thread;
use std::time::{Duration, Instant};

/// The target of the request; its query is the number of milliseconds to wait. It is no path, so that nobody can get the
/// data by pointing a browser, or a service that fetches URLs, at a node without TLS.
pub const TARGET: &str = "pasc:backup";

/// The target that tells a restore which cluster the node runs in. It needs no certificate, because members often lack the administrator's.
pub const IDENTITY_TARGET: &str = "pasc:identity";

const RETRY: Duration = Duration::from_millis(50);
const LONGEST_WAIT: Duration = Duration::from_secs(3600);
/// How long the loop and the disk may take for one attempt.
const STUCK: Duration = Duration::from_secs(10);

/// Writes a node's part of a backup. `time` is in microseconds since 1970.
pub fn write_offer(
    node: &str,
    time: u64,
    verdict: Verdict,
    Cut(files): Cut,
    out: &mut dyn Write,
) -> io::Result<()> {
    format::write_start(out)?;
    let lengths = files.iter().map(|(name, bytes, _)| (name.clone(), *bytes));
    let part = Part {
        node: node.to_owned(),
        taken: time / 1_000_000,
        verdict,
        files: lengths.collect(),
        ..Part::default()
    };
    Item::Part(part).write(out)?;
    for (_, length, mut file) in files {
        format::write_file(&mut file, length, out)?;
    }
    Ok(())
}

pub(crate) struct BackupServer {
    node: String,
    waker: Arc<Waker>,
    requests: Mutex<Vec<BackupRequest>>,
    has_requests: AtomicBool,
}

impl BackupServer {
    pub(crate) fn new(node: &str, waker: Arc<Waker>) -> BackupServer {
        BackupServer {
            node: node.to_owned(),
            waker,
            requests: Mutex::default(),
            has_requests: AtomicBool::new(false),
        }
    }

    /// The attempts that wait for the loop.
    pub(crate) fn take_requests(&self) -> Vec<BackupRequest> {
        if !self.has_requests.swap(false, Ordering::SeqCst) {
            return Vec::new();
        }
        std::mem::take(&mut self.requests.lock().unwrap_or_else(PoisonError::into_inner))
    }

    /// Writes the whole HTTP response.
    pub(crate) fn respond(&self, wait_ms: &str, out: &mut dyn Write) -> io::Result<()> {
        let wait = Duration::from_millis(wait_ms.parse().unwrap_or(0));
        let (verdict, cut) = match self.wait_for_files(wait.min(LONGEST_WAIT)) {
            Ok(granted) => granted,
            Err(error) => {
                let head = "HTTP/1.1 503 Service Unavailable\r\nConnection: close";
                return write!(out, "{head}\r\n\r\n{error}\n");
            }
        };
        out.write_all(b"HTTP/1.1 200 OK\r\nConnection: close\r\n\r\n")?;
        write_offer(&self.node, wall_time(), verdict, cut, out)?;
        out.flush()
    }

    fn wait_for_files(&self, wait: Duration) -> io::Result<(Verdict, Cut)> {
        let (began, mut since) = (Instant::now(), None);
        loop {
            match self.ask(since, began.elapsed() >= wait)? {
                BackupAnswer::NotYet { since: time } => since = Some(time),
                BackupAnswer::Files(verdict, cut) => return Ok((verdict, cut?)),
            }
            thread::sleep(RETRY);
        }
    }

    fn ask(&self, since: Option<u64>, is_last: bool) -> io::Result<BackupAnswer> {
        let (answer, answers) = channel();
        let requests = || self.requests.lock().unwrap_or_else(PoisonError::into_inner);
        requests().push(BackupRequest {
            since,
            is_last,
            // A thread that has given up needs no answer.
            answer: Box::new(move |it| _ = answer.send(it)),
        });
        self.has_requests.store(true, Ordering::SeqCst);
        // The loop also wakes up by itself every second.
        let _ = self.waker.wake();
        answers.recv_timeout(STUCK).map_err(|_| {
            requests().clear();
            io::Error::other("the node is stuck, or its disk hangs")
        })
    }
}
