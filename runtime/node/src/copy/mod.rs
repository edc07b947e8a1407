//! The connections over which nodes send each other copies of a state. [`pasc_core::copy::wire`] has the format.

mod paced;
mod server;

pub(crate) use server::CopyServer;

use crate::endpoint::Endpoint;
use crate::net::http;
use paced::{PATIENCE, Paced};
use pasc_core::copy::CopyFailure;
use pasc_core::copy::wire::{self, Ask, PIECE_BYTES};
use std::io::{BufReader, Read};

/// The target of the request. Another format gets another target.
pub(crate) const TARGET: &str = "pasc:copy-1";

/// Connects and asks. Returns the connection, on which the answer comes next.
pub(crate) fn ask(endpoint: &Endpoint, ask: &Ask) -> Result<Box<dyn Read>, CopyFailure> {
    let channel = Paced::new(endpoint.connect(PATIENCE)?);
    let mut input = http::get(BufReader::with_capacity(PIECE_BYTES, channel), TARGET)?;
    wire::write_json(ask, input.get_mut())?;
    Ok(Box::new(input))
}
