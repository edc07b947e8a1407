//! The HTTP server of a node: `/health`, `/ready`, `/metrics` and `/status`.
//!
//! Each request has a thread, which asks the loop for its status. If the loop is stuck, the request gets the last known
//! status, marked as not ready.
//!
//! Probes and metrics are open to everybody. The status has the programs' own texts, so with TLS it needs an administrator.

use super::report::Status;
use crate::backup::{self, BackupServer};
use crate::copy::{self, CopyServer};
use crate::error::is_descriptor_lost;
use crate::key::{self, Lock};
use crate::net::{Channel, Wire};
use crate::{memory, watchdog};
use mio::Waker;
use pasc_core::logbook::Logbook;
use pasc_core::system::Level;
use pasc_host::guard::Damaged;
use std::io::{self, Read, Write};
use std::net::{Shutdown, SocketAddr, TcpListener, TcpStream};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Condvar, Mutex, MutexGuard, PoisonError, Weak};
use std::thread;
use std::time::Duration;

const MAX_BYTES: usize = 16 << 10;
const MAX_HEADERS: usize = 100;
/// How long a client may stay silent.
const PATIENCE: Duration = Duration::from_secs(10);
/// How long the loop may take to report.
const STUCK: Duration = Duration::from_millis(1500);
const ACCEPT_AGAIN: Duration = Duration::from_millis(100);
const TEXT: &str = "text/plain; charset=utf-8";

pub(super) struct Web {
    pub(super) backups: BackupServer,
    pub(super) copies: CopyServer,
    waker: Arc<Waker>,
    is_wanted: AtomicBool,
    latest: Mutex<Arc<Status>>,
    published: Condvar,
    connections: Mutex<Vec<Weak<TcpStream>>>,
    /// Beyond this many connections, a new one replaces the oldest, so that idle ones cannot lock probes out.
    most_connections: usize,
    port: Mutex<Option<SocketAddr>>,
    has_lost_port: AtomicBool,
    guard: Guard,
    log: Logbook,
}

/// What protects the node port.
pub(crate) struct Guard {
    pub(crate) requires_tls: bool,
    pub(crate) needs_credential: bool,
    pub(crate) lock: Option<Arc<Lock>>,
}

/// What a client may ask for. Each level includes those before it.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Access {
    Probes,
    Status,
    Admin,
}

/// Status line, content type and body.
type Response = (&'static str, &'static str, String);

impl Web {
    pub(super) fn new(
        first: Status,
        most_connections: usize,
        guard: Guard,
        waker: Arc<Waker>,
        log: &Logbook,
    ) -> Arc<Web> {
        Arc::new(Web {
            backups: BackupServer::new(&first.node, waker.clone()),
            copies: CopyServer::new(waker.clone()),
            waker,
            is_wanted: AtomicBool::new(false),
            latest: Mutex::new(Arc::new(first)),
            published: Condvar::new(),
            connections: Mutex::default(),
            most_connections,
            port: Mutex::default(),
            has_lost_port: AtomicBool::new(false),
            guard,
            log: log.clone(),
        })
    }

    /// Whether a request has asked for a new status since the last call.
    pub(super) fn wants_status(&self) -> bool {
        self.is_wanted.swap(false, Ordering::SeqCst)
    }

    pub(super) fn publish(&self, status: Status) {
        *lock(&self.latest) = Arc::new(status);
        self.published.notify_all();
    }

    /// Serves a port that speaks only HTTP, and returns its address.
    pub(super) fn listen(self: &Arc<Web>, address: SocketAddr) -> io::Result<SocketAddr> {
        let (listener, web) = (TcpListener::bind(address)?, Arc::downgrade(self));
        let address = *lock(&self.port).insert(listener.local_addr()?);
        // Unlike the standard library's, this `accept` returns when it is interrupted. A retry would restart the timeout, so a
        // process that is stopped and continued often would rest for ever.
        let listener = socket2::Socket::from(listener);
        listener.set_read_timeout(Some(watchdog::LONGEST_REST))?;
        watchdog::spawn("http", move || {
            loop {
                match (watchdog::rest(|| listener.accept()), web.upgrade()) {
                    (_, None) => return,
                    (Ok((stream, _)), Some(web)) => {
                        web.serve_anybody(Channel::new(stream.into(), None), Access::Status)
                    }
                    (Err(error), _)
                        if matches!(
                            error.kind(),
                            io::ErrorKind::WouldBlock | io::ErrorKind::Interrupted
                        ) => {}
                    (Err(error), Some(web)) => {
                        web.has_lost_port
                            .fetch_or(is_descriptor_lost(&error), Ordering::Relaxed);
                        watchdog::sleep(ACCEPT_AGAIN);
                    }
                }
            }
        })?;
        Ok(address)
    }

    pub(super) fn check_port(&self) -> Result<(), Damaged> {
        match self.has_lost_port.load(Ordering::Relaxed) {
            true => Err(Damaged("the descriptor of the metrics port")),
            false => Ok(()),
        }
    }

    pub(super) fn serve_node_port(self: &Arc<Web>, wire: Wire, has_key: bool) {
        let is_locked = !has_key && self.guard.lock.as_ref().is_some_and(|it| it.is_enforced());
        let is_admin = wire.certificate().is_some_and(|it| it.is_admin());
        match Channel::from_wire(wire) {
            // No number of other connections may replace this one.
            Ok(channel) if is_admin => self.serve(channel, Access::Admin),
            Ok(channel) if is_locked => self.serve_anybody(channel, Access::Status),
            Ok(channel) => self.serve_anybody(channel, Access::Admin),
            Err(_) => {}
        }
    }

    /// Serves a client that has not shown an administrator's certificate. `access` applies unless TLS is required.
    fn serve_anybody(self: &Arc<Web>, channel: Channel, access: Access) {
        let mut connections = lock(&self.connections);
        connections.retain(|connection| connection.strong_count() > 0);
        if let Some(surplus) = connections.len().checked_sub(self.most_connections) {
            let text =
                "too many connections ask for the status or the metrics, so the oldest are closed";
            self.log.remind(Level::Warning, text);
            // Replaced connections keep their descriptors until their threads end.
            if surplus >= self.most_connections {
                return;
            }
            for old in connections[..=surplus].iter().filter_map(Weak::upgrade) {
                let _ = old.shutdown(Shutdown::Both);
            }
        }
        connections.push(Arc::downgrade(channel.socket()));
        let is_limited = self.guard.requires_tls || channel.is_encrypted();
        self.serve(channel, if is_limited { Access::Probes } else { access });
    }

    /// Answers one request in the background.
    fn serve(self: &Arc<Web>, channel: Channel, access: Access) {
        let web = self.clone();
        // Any failure closes the connection, which is all that can be done about it.
        let _ = thread::Builder::new().spawn(move || web.answer(channel, access));
    }

    fn answer(&self, mut stream: Channel, access: Access) -> io::Result<()> {
        stream.socket().set_read_timeout(Some(PATIENCE))?;
        stream.socket().set_write_timeout(Some(PATIENCE))?;
        let (method, path) = read_request(&mut stream)?.unwrap_or_default();
        let (path, query) = path.split_once('?').unwrap_or((&path, ""));
        let (status, kind, body) = match method.as_str() {
            "GET" | "HEAD" if access < needed_access(path) => self.forbid(path, &stream),
            "GET" if path == backup::TARGET => {
                self.backups.respond(query, &mut stream)?;
                return stream.finish();
            }
            // The loop checks the certificate. Only a port for metrics, or a client without the key, has the access `Status`.
            "GET" if path == copy::TARGET && access != Access::Status => {
                let own = Arc::downgrade(stream.socket());
                let keep_open = || lock(&self.connections).retain(|other| !other.ptr_eq(&own));
                self.copies.respond(&mut stream, keep_open)?;
                return stream.finish();
            }
            "GET" | "HEAD" => self.get(path)?,
            "" => (
                "400 Bad Request",
                TEXT,
                format!("expected an HTTP request of at most {MAX_BYTES} bytes\n"),
            ),
            _ => (
                "405 Method Not Allowed",
                TEXT,
                "use GET or HEAD\n".to_owned(),
            ),
        };
        let (length, body) = (body.len(), if method == "HEAD" { "" } else { &body });
        let response = format!(
            "HTTP/1.1 {status}\r\nContent-Type: {kind}\r\nContent-Length: {length}\r\n\
             Allow: GET, HEAD\r\nConnection: close\r\n\r\n{body}"
        );
        stream.write_all(response.as_bytes())?;
        // Closing a socket with unread bytes would discard the response.
        stream.finish()?;
        io::copy(&mut stream.take(64 * MAX_BYTES as u64), &mut io::sink()).map(drop)
    }

    fn forbid(&self, path: &str, channel: &Channel) -> Response {
        let why = match self.guard.lock {
            Some(_) => format!(
                "{path} needs the cluster's key. Run the command as the node's user, with the cluster file of its data directory"
            ),
            None => format!(
                "{path} needs an administrator's certificate, on the node port. A command sends it only if its cluster file has `[tls]`"
            ),
        };
        if let Ok(from) = channel.socket().peer_addr() {
            let whom = format!("a request from {}", from.ip().to_canonical());
            self.log.refusal(&whom, &why);
        }
        ("403 Forbidden", TEXT, why + "\n")
    }

    fn get(&self, path: &str) -> io::Result<Response> {
        Ok(match path {
            "/health" => ("200 OK", TEXT, "ok\n".to_owned()),
            "/ready" => match self.status().problems.as_slice() {
                [] => ("200 OK", TEXT, "ready\n".to_owned()),
                problems => ("503 Service Unavailable", TEXT, problems.join("\n") + "\n"),
            },
            #[cfg(feature = "metrics")]
            "/metrics" => {
                let text = super::metrics::render(&self.status()).map_err(io::Error::other)?;
                ("200 OK", prometheus::TEXT_FORMAT, text)
            }
            "/status" => (
                "200 OK",
                "application/json",
                serde_json::to_string_pretty(&self.status())? + "\n",
            ),
            key::TARGET if let Some(lock) = &self.guard.lock => {
                ("200 OK", TEXT, lock.challenge.to_string())
            }
            key::CREDENTIAL_TARGET => ("200 OK", TEXT, self.guard.needs_credential.to_string()),
            backup::IDENTITY_TARGET => (
                "200 OK",
                "application/json",
                serde_json::to_string(&self.status().introduction)? + "\n",
            ),
            _ => (
                "404 Not Found",
                TEXT,
                "try /health, /ready, /metrics or /status\n".to_owned(),
            ),
        })
    }

    fn status(&self) -> Status {
        let latest = lock(&self.latest);
        let before = latest.clone();
        self.is_wanted.store(true, Ordering::SeqCst);
        // The loop also wakes up by itself every second.
        let _ = self.waker.wake();
        let waited = self
            .published
            .wait_timeout_while(latest, STUCK, |latest| Arc::ptr_eq(latest, &before));
        let latest = waited.unwrap_or_else(PoisonError::into_inner).0.clone();
        let mut status = Status::clone(&latest);
        if Arc::ptr_eq(&latest, &before) {
            status.ready = false;
            status.busy = watchdog::is_busy();
            status.problems = vec![match (status.busy, watchdog::current_handler()) {
                (true, Some((handler, _))) => format!("the node is busy with {handler}"),
                (true, None) => "the node is busy".to_owned(),
                (false, _) => "the node is still recovering, or stuck in a handler".to_owned(),
            }];
        }
        status.busy_seconds = watchdog::busy_time().as_secs_f64();
        status.memory_refusals = memory::refusals();
        status
    }
}

impl Drop for Web {
    /// Wakes the thread that accepts connections, so that it ends.
    fn drop(&mut self) {
        if let Some(address) = *lock(&self.port) {
            let _ = TcpStream::connect_timeout(&address, ACCEPT_AGAIN);
        }
    }
}

fn needed_access(path: &str) -> Access {
    match path {
        "/status" => Access::Status,
        backup::TARGET => Access::Admin,
        _ => Access::Probes,
    }
}

/// Returns the method and the path, or `None` if the request is malformed or too long.
fn read_request(stream: &mut Channel) -> io::Result<Option<(String, String)>> {
    let (mut bytes, mut length) = (vec![0; MAX_BYTES], 0);
    while length < MAX_BYTES
        && let count @ 1.. = stream.read(&mut bytes[length..])?
    {
        length += count;
        let mut headers = [httparse::EMPTY_HEADER; MAX_HEADERS];
        let mut request = httparse::Request::new(&mut headers);
        match request.parse(&bytes[..length]) {
            Ok(httparse::Status::Partial) => {}
            Ok(_) => {
                return Ok(request
                    .method
                    .map(str::to_owned)
                    .zip(request.path.map(str::to_owned)));
            }
            Err(_) => break,
        }
    }
    Ok(None)
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}
