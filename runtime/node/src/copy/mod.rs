//! The connections over which nodes send each other copies of a state. [`pasc_core::copy::wire`] has the format.

mod paced;
mod server;

pub(crate) use server::CopyServer;

use crate::endpoint::Endpoint;
use paced::{PATIENCE, Paced};
use pasc_core::copy::CopyFailure;
use pasc_core::copy::wire::{self, Ask, PIECE_BYTES};
use std::io::{BufRead, BufReader, Read, Write};

/// The target of the request. Another format gets another target.
pub(crate) const TARGET: &str = "pasc:copy-1";
const ACCEPTED: &[u8] = b"HTTP/1.1 200 OK\r\n\r\n";
const MAX_STATUS_BYTES: u64 = 256;

/// Connects and asks. Returns the connection, on which the answer comes next.
pub(crate) fn ask(endpoint: &Endpoint, ask: &Ask) -> Result<Box<dyn Read>, CopyFailure> {
    let mut channel = Paced::new(endpoint.connect(PATIENCE)?);
    channel.write_all(format!("GET {TARGET} HTTP/1.1\r\n\r\n").as_bytes())?;
    let mut input = BufReader::with_capacity(PIECE_BYTES, channel);
    let mut head = Vec::new();
    for _ in 0..2 {
        let mut line = input.by_ref().take(MAX_STATUS_BYTES);
        line.read_until(b'\n', &mut head)?;
    }
    if head.starts_with(b"HTTP/1.1 404") {
        let problem = "its node runs a release of pasc that cannot send copies";
        return Err(CopyFailure::unsupported(problem));
    }
    if head != ACCEPTED {
        return Err("its node does not answer".into());
    }
    wire::write_json(ask, input.get_mut())?;
    Ok(Box::new(input))
}
