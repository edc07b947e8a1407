//! The language server: it speaks the Language Server Protocol, and gets its answers from [`pasc_lang::editor`].
//!
//! One thread handles the messages in order. It checks the open files only when the editor has been quiet for a moment,
//! so typing never builds up a backlog. A bad message gets an error, and the server continues.

pub(crate) mod command;
mod diagnostics;
mod fixes;
mod library;
mod queries;
mod references;
mod server;
mod signatures;
mod symbols;
mod text;
mod transport;
mod uri;
mod workspace;

use server::Server;
use std::io::{self, Read, Write};
use std::sync::mpsc::RecvTimeoutError;
use std::time::Duration;

/// How long the editor must be quiet before the open files are checked.
const PAUSE: Duration = Duration::from_millis(30);

/// Serves one editor until it sends `exit` or closes `input`. Returns whether it asked for a shutdown before that.
/// `manual` is the language reference, from which hovers describe what is built in.
pub(crate) fn serve(
    input: impl Read + Send + 'static,
    output: impl Write,
    manual: &str,
) -> io::Result<bool> {
    let incoming = transport::read_in_background(input);
    let mut server = Server::new(output, manual);
    while !server.has_exited() {
        let next = match server.needs_check() {
            true => incoming.recv_timeout(PAUSE),
            false => incoming.recv().map_err(RecvTimeoutError::from),
        };
        match next {
            Ok(body) => server.receive(&body?)?,
            Err(RecvTimeoutError::Timeout) => server.check()?,
            Err(RecvTimeoutError::Disconnected) => break,
        }
    }
    Ok(server.is_shut_down())
}
