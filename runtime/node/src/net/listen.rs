//! Opens a port for connections.

use socket2::{Domain, Socket, Type};
use std::io;
use std::net::{SocketAddr, TcpListener};

/// How many connections may wait to be accepted. When a server fails, all its clients come to the others at once. With the
/// standard library's 128, the system would ignore the rest, and they would try again only after a second or more.
const BACKLOG: i32 = 4096;

/// Returns a listener that does not block.
pub fn listen(address: SocketAddr) -> io::Result<TcpListener> {
    let socket = Socket::new(Domain::for_address(address), Type::STREAM, None)?;
    socket.set_reuse_address(true)?;
    socket.set_nonblocking(true)?;
    socket.bind(&address.into())?;
    socket.listen(BACKLOG)?;
    Ok(socket.into())
}
