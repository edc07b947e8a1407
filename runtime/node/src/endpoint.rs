//! How a tool reaches a node: its address and, with TLS, the administrator's certificate.

use crate::net::{Channel, http};
use crate::setup::NodeTls;
use crate::tls::{Credentials, NodeName, Session, UNANSWERED, Usage, is_unanswered};
use std::io::{self, BufReader, ErrorKind};
use std::net::{SocketAddr, TcpStream};
use std::sync::Arc;
use std::time::Duration;

/// The node port of a node.
#[derive(Clone)]
pub struct Endpoint {
    address: SocketAddr,
    tls: Option<(Arc<Credentials>, NodeName)>,
    allows_plain: bool,
}

/// A node without TLS.
impl From<SocketAddr> for Endpoint {
    fn from(address: SocketAddr) -> Endpoint {
        Endpoint {
            address,
            tls: None,
            allows_plain: true,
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
        })
    }

    /// A peer, as one node reaches another. With `tls`, there is no falling back.
    pub(crate) fn of_peer(
        address: SocketAddr,
        tls: Option<(Arc<Credentials>, NodeName)>,
    ) -> Endpoint {
        Endpoint {
            address,
            allows_plain: tls.is_none(),
            tls,
        }
    }

    /// Where the node listens.
    pub fn address(&self) -> SocketAddr {
        self.address
    }

    /// Connects and checks the node's certificate. The timeout also applies to each later read and write.
    pub fn connect(&self, timeout: Duration) -> io::Result<Channel> {
        let mut socket = TcpStream::connect_timeout(&self.address, timeout)?;
        socket.set_nodelay(true)?;
        socket.set_read_timeout(Some(timeout))?;
        socket.set_write_timeout(Some(timeout))?;
        let Some(mut session) = self.session()? else {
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
        (self.allows_plain && is_unanswered(error)).then(|| self.address.into())
    }
}
