//! How a tool reaches a node: its address and, with TLS, the administrator's certificate.

use crate::key::{self, Key, Proof, Side};
use crate::net::{Channel, http};
use crate::setup::NodeTls;
use crate::tls::{Credentials, NodeName, Session, UNANSWERED, Usage, is_unanswered};
use std::io::{self, BufReader, ErrorKind, Write};
use std::net::{SocketAddr, TcpStream};
use std::sync::Arc;
use std::time::Duration;

/// The node port of a node.
#[derive(Clone)]
pub struct Endpoint {
    address: SocketAddr,
    tls: Option<(Arc<Credentials>, NodeName)>,
    allows_plain: bool,
    pass: Option<Pass>,
}

/// What gets a connection without TLS through a node port that has a key.
#[derive(Clone)]
enum Pass {
    /// With the name of the node, which is asked for its challenge.
    Key(Key, String),
    Proof(Proof),
}

/// A node without TLS.
impl From<SocketAddr> for Endpoint {
    fn from(address: SocketAddr) -> Endpoint {
        Endpoint {
            address,
            tls: None,
            allows_plain: true,
            pass: None,
        }
    }
}

impl Endpoint {
    /// A node that must prove to be `node`. `tls` has the administrator's files and the node's place. The error is a sentence.
    pub fn with_tls(address: SocketAddr, node: &str, tls: &NodeTls) -> Result<Endpoint, String> {
        let credentials = Credentials::load(&tls.files, Usage::Admin)?;
        Ok(Endpoint {
            address,
            tls: Some((Arc::new(credentials), NodeName::new(node, &tls.place))),
            allows_plain: !tls.is_required,
            pass: None,
        })
    }

    /// A peer, as one node reaches another. With `tls`, there is no falling back.
    pub(crate) fn of_peer(
        address: SocketAddr,
        tls: Option<(Arc<Credentials>, NodeName)>,
        proof: Option<Proof>,
    ) -> Endpoint {
        Endpoint {
            address,
            allows_plain: tls.is_none(),
            pass: proof.map(Pass::Proof),
            tls,
        }
    }

    /// The same with the cluster's key, if the tool has it.
    pub fn with_key(self, key: Option<Key>, node: &str) -> Endpoint {
        let pass = key.map(|key| Pass::Key(key, node.to_owned()));
        Endpoint { pass, ..self }
    }

    /// `None` also if the node has no key.
    fn proof(&self, timeout: Duration) -> io::Result<Option<Proof>> {
        let (key, node) = match &self.pass {
            Some(Pass::Key(key, node)) if self.tls.is_none() => (key, node),
            Some(Pass::Proof(proof)) => return Ok(Some(*proof)),
            _ => return Ok(None),
        };
        match Endpoint::from(self.address).get(key::TARGET, timeout) {
            Ok(answer) => Ok(Some(key.prove(
                Side::Caller,
                node,
                serde_json::from_reader(answer)?,
            ))),
            Err(error) if error.kind() == ErrorKind::Unsupported => Ok(None),
            Err(error) => Err(error),
        }
    }

    /// Where the node listens.
    pub fn address(&self) -> SocketAddr {
        self.address
    }

    /// Connects and checks the node's certificate. The timeout also applies to each later read and write.
    pub fn connect(&self, timeout: Duration) -> io::Result<Channel> {
        let proof = self.proof(timeout)?;
        let mut socket = TcpStream::connect_timeout(&self.address, timeout)?;
        socket.set_nodelay(true)?;
        socket.set_read_timeout(Some(timeout))?;
        socket.set_write_timeout(Some(timeout))?;
        let Some(mut session) = self.session()? else {
            proof.iter().try_for_each(|proof| socket.write_all(proof))?;
            return Ok(Channel::new(socket, None));
        };
        let Err(error) = session.handshake(&mut socket) else {
            return Ok(Channel::new(socket, Some(session)));
        };
        match self.fall_back(&error) {
            Some(plain) => plain.connect(timeout),
            None if is_unanswered(&error) => Err(io::Error::other(UNANSWERED)),
            None if error.kind() == ErrorKind::WouldBlock => {
                let text = format!("no TLS handshake within {timeout:?}");
                Err(io::Error::new(ErrorKind::TimedOut, text))
            }
            None => Err(error),
        }
    }

    /// Asks the node for an HTTP target, and returns the body. The timeout applies to each read. An error has the kind `Unsupported`
    /// if the node lacks the target.
    pub fn get(&self, target: &str, timeout: Duration) -> io::Result<BufReader<Channel>> {
        http::get(BufReader::new(self.connect(timeout)?), target)
    }

    pub(crate) fn session(&self) -> io::Result<Option<Session>> {
        let tls = self.tls.as_ref();
        tls.map(|(own, node)| own.connect(node)).transpose()
    }

    /// The same node without TLS, if a handshake that has failed in this way allows that.
    pub(crate) fn fall_back(&self, error: &io::Error) -> Option<Endpoint> {
        (self.allows_plain && is_unanswered(error)).then(|| Endpoint {
            tls: None,
            ..self.clone()
        })
    }
}
