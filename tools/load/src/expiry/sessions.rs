//! The leases of ZooKeeper: the session of a live client, and that of a dead one. An ephemeral node shows whether each
//! still exists.

use super::Leases;
use crate::client::shown;
use crate::protocol::zookeeper::{
    CREATE, Credentials, LONGEST, TIMEOUT_MS, ZooKeeper, creation, greeting, int,
};
use crate::talk::{Reply, open};
use std::io::{Read, Write};
use std::net::TcpStream;
use std::time::{Duration, Instant};

const EXISTS: i32 = 3;
const EPHEMERAL: i32 = 1;
const NO_NODE: i32 = -101;
const SESSION_EXPIRED: i32 = -112;
/// ZooKeeper's default minimum.
const SHORT_TIMEOUT_MS: i32 = 4_000;
/// Servers look for dead sessions only now and then, and have to agree before they end one.
const GRACE: Duration = Duration::from_secs(10);

struct Session {
    stream: Option<TcpStream>,
    protocol: ZooKeeper,
    credentials: Credentials,
    timeout: Duration,
    /// When the last request that found the session alive was sent.
    confirmed: Instant,
}

impl Session {
    /// Opens or resumes a session. `None` if the server says that it has expired.
    fn connect(
        address: &str,
        timeout_ms: i32,
        credentials: &Credentials,
    ) -> Result<Option<Session>, Reply> {
        let (confirmed, mut stream) = (Instant::now(), open(address)?);
        let answer = exchange(&mut stream, &greeting(timeout_ms, credentials))?;
        let (Some(granted_ms), Some(credentials)) = (int(&answer, 4), Credentials::of(&answer))
        else {
            return Err(unexpected(&answer));
        };
        Ok((granted_ms > 0).then(|| Session {
            stream: Some(stream),
            protocol: ZooKeeper::new(0),
            credentials,
            timeout: Duration::from_millis(granted_ms.unsigned_abs().into()),
            confirmed,
        }))
    }

    /// Opens a session and creates its ephemeral node.
    fn create(address: &str, timeout_ms: i32) -> Result<Session, Reply> {
        let mut session =
            Session::connect(address, timeout_ms, &Credentials::default())?.ok_or(Reply::Lost)?;
        session.call(CREATE, &session.node(), &creation(EPHEMERAL))?;
        Ok(session)
    }

    fn node(&self) -> String {
        format!("session-{:x}", u64::from_be_bytes(self.credentials.id))
    }

    fn exists(&mut self, node: &str) -> Result<bool, Reply> {
        let no_watch = [0];
        self.call(EXISTS, node, &no_watch)
    }

    /// Returns whether the node exists.
    fn call(&mut self, kind: i32, node: &str, rest: &[u8]) -> Result<bool, Reply> {
        let mut stream = self.stream.take().ok_or(Reply::Lost)?;
        let mut request = Vec::new();
        self.protocol.request(kind, node, &[rest], &mut request);
        let answer = exchange(&mut stream, &request)?;
        let exists = match int(&answer, 12) {
            Some(0) => true,
            Some(NO_NODE) if kind == EXISTS => false,
            // The next attempt to resume the session decides whether it was allowed to end.
            Some(SESSION_EXPIRED) => return Err(Reply::Lost),
            _ => return Err(unexpected(&answer)),
        };
        self.stream = Some(stream);
        Ok(exists)
    }

    /// Whether the session and its node still exist. Reconnects if necessary.
    fn is_alive(&mut self, address: &str) -> Result<bool, Reply> {
        if self.stream.is_none() {
            match Session::connect(address, TIMEOUT_MS, &self.credentials)? {
                Some(resumed) => self.stream = resumed.stream,
                None => return Ok(false),
            }
        }
        self.exists(&self.node())
    }
}

fn exchange(stream: &mut TcpStream, request: &[u8]) -> Result<Vec<u8>, Reply> {
    stream.write_all(request)?;
    let mut header = [0; 4];
    stream.read_exact(&mut header)?;
    let length = u32::from_be_bytes(header) as usize;
    if length > LONGEST {
        return Err(unexpected(&header));
    }
    let mut answer = vec![0; length];
    stream.read_exact(&mut answer)?;
    Ok(answer)
}

fn unexpected(answer: &[u8]) -> Reply {
    Reply::Wrong(format!(
        "a request about a session was answered by {}",
        shown(answer)
    ))
}

pub(crate) struct Sessions {
    address: String,
    live: Option<Session>,
    /// The ephemeral node of the dead client.
    orphan: String,
}

impl Sessions {
    pub(crate) fn new(address: &str) -> Sessions {
        Sessions {
            address: address.to_owned(),
            live: None,
            orphan: String::new(),
        }
    }
}

impl Leases for Sessions {
    fn are_supported(&mut self) -> Result<bool, Reply> {
        Ok(true)
    }

    fn renew(&mut self) -> Result<(), Reply> {
        if let Some(live) = &mut self.live {
            let sent = Instant::now();
            if live.is_alive(&self.address)? {
                live.confirmed = sent;
                return Ok(());
            }
            // A session may end during a long outage. In an ensemble, the leader also hears of requests with a delay.
            let (silence, timeout) = (live.confirmed.elapsed(), live.timeout);
            if silence < timeout / 2 {
                return Err(Reply::Wrong(format!(
                    "a live session with a timeout of {timeout:?} is gone after {silence:.1?}"
                )));
            }
        }
        self.live = Some(Session::create(&self.address, TIMEOUT_MS)?);
        Ok(())
    }

    fn abandon(&mut self) -> Result<Duration, Reply> {
        let session = Session::create(&self.address, SHORT_TIMEOUT_MS)?;
        self.orphan = session.node();
        Ok(2 * session.timeout + GRACE)
    }

    fn leftover(&mut self) -> Result<Option<String>, Reply> {
        let exists = self
            .live
            .as_mut()
            .ok_or(Reply::Lost)?
            .exists(&self.orphan)?;
        Ok(exists.then(|| "the session of a dead client".to_owned()))
    }
}
