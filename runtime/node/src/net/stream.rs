//! System calls on non-blocking TCP streams.
//!
//! Much of a node's time passes in [`send`] and [`receive`], so faults often strike when one of them returns. The usual
//! calls return the number of bytes in a register, where a flipped bit would go unnoticed. Linux also has calls that store
//! the number in memory.

use mio::net::TcpStream;
use std::io::{self, ErrorKind};
use std::time::Duration;

#[cfg(target_os = "linux")]
pub(crate) use counted::{give_up_after, peek, receive, send};
#[cfg(not(target_os = "linux"))]
pub(crate) use plain::{give_up_after, peek, receive, send};

/// Repeats a call that was interrupted. Returns `None` if it would block.
pub(crate) fn try_io<T>(mut call: impl FnMut() -> io::Result<T>) -> Option<io::Result<T>> {
    loop {
        return match call() {
            Err(error) if error.kind() == ErrorKind::Interrupted => continue,
            Err(error) if error.kind() == ErrorKind::WouldBlock => None,
            result => Some(result),
        };
    }
}

/// Has the system probe a connection that is idle for this long, and close it after three probes without an answer.
pub(crate) fn keep_alive(socket: &TcpStream, idle: Duration) -> io::Result<()> {
    let probes = socket2::TcpKeepalive::new()
        .with_time(idle)
        .with_interval(idle)
        .with_retries(3);
    socket2::SockRef::from(socket).set_tcp_keepalive(&probes)
}

#[cfg(target_os = "linux")]
mod counted {
    use mio::net::TcpStream;
    use nix::errno::Errno;
    use nix::libc;
    use nix::sys::socket::{MsgFlags, MultiHeaders, recvmmsg, setsockopt, sockopt};
    use std::io::{self, IoSlice, IoSliceMut};
    use std::os::fd::AsRawFd;
    use std::time::Duration;

    /// Closes the connection if sent data stays unacknowledged for this long.
    pub(crate) fn give_up_after(socket: &TcpStream, time: Duration) -> io::Result<()> {
        let time = time.as_millis() as u32;
        Ok(setsockopt(socket, sockopt::TcpUserTimeout, &time)?)
    }

    /// How many bytes were written, read twice from where the kernel has stored it. It is inlined because a damaged pointer to
    /// the result would leave both counts as they were.
    #[inline(always)]
    #[allow(unsafe_code, reason = "nix reads the number only once")]
    pub(crate) fn send(socket: &mut TcpStream, pieces: &[IoSlice]) -> io::Result<[usize; 2]> {
        // SAFETY: zeros are a header without an address or control data.
        let mut header: libc::mmsghdr = unsafe { std::mem::zeroed() };
        header.msg_hdr.msg_iov = pieces.as_ptr().cast_mut().cast();
        header.msg_hdr.msg_iovlen = pieces.len() as _;
        let flags = libc::MSG_NOSIGNAL as _;
        // SAFETY: an `IoSlice` has the layout of an `iovec`, and the call only reads the pieces.
        let sent = unsafe { libc::sendmmsg(socket.as_raw_fd(), &mut header, 1, flags) };
        if Errno::result(sent)? != 1 {
            return Err(damaged());
        }
        // SAFETY: the header is a local. Unlike `black_box`, this keeps no pointer in a register that both reads would share.
        let counts = [(); 2].map(|()| unsafe { (&raw const header.msg_len).read_volatile() });
        Ok(counts.map(|count| count as usize))
    }

    /// How many bytes were read; 0 means that the client will send nothing more.
    pub(crate) fn receive(socket: &mut TcpStream, into: &mut [u8]) -> io::Result<usize> {
        receive_with(socket, into, MsgFlags::empty())
    }

    /// Like [`receive`], but leaves the bytes in the socket.
    pub(crate) fn peek(socket: &mut TcpStream, into: &mut [u8]) -> io::Result<usize> {
        receive_with(socket, into, MsgFlags::MSG_PEEK)
    }

    fn receive_with(socket: &TcpStream, into: &mut [u8], flags: MsgFlags) -> io::Result<usize> {
        let mut headers = MultiHeaders::<()>::preallocate(1, None);
        let mut into = [IoSliceMut::new(into)];
        let mut received = recvmmsg(socket.as_raw_fd(), &mut headers, [&mut into], flags, None)?;
        Ok(received.next().ok_or_else(damaged)?.bytes)
    }

    fn damaged() -> io::Error {
        io::Error::other("the result of a system call was damaged")
    }
}

#[cfg(not(target_os = "linux"))]
mod plain {
    use mio::net::TcpStream;
    use std::io::{self, IoSlice, Read, Write};
    use std::time::Duration;

    /// Does nothing: the system decides when to give up.
    pub(crate) fn give_up_after(_: &TcpStream, _: Duration) -> io::Result<()> {
        Ok(())
    }

    pub(crate) fn send(socket: &mut TcpStream, pieces: &[IoSlice]) -> io::Result<[usize; 2]> {
        socket
            .write_vectored(pieces)
            .map(|count| pasc_host::guard::both(|_| count))
    }

    pub(crate) fn receive(socket: &mut TcpStream, into: &mut [u8]) -> io::Result<usize> {
        socket.read(into)
    }

    pub(crate) fn peek(socket: &mut TcpStream, into: &mut [u8]) -> io::Result<usize> {
        socket.peek(into)
    }
}
