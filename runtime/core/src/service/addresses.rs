//! The addresses of a member's processes. For the replica `shop2`, they are `shop2-paxos`, `shop2-gateway` and `shop2-http`.
//!
//! Snapshots are saved under these addresses, and `servers/paxos/service/requests.pasc` forms the same ones.

const SERVER: &str = "-paxos";
const GATEWAY: &str = "-gateway";
const FRONT: &str = "-http";

pub fn server_of(replica: &str) -> String {
    format!("{replica}{SERVER}")
}

pub fn gateway_of(replica: &str) -> String {
    format!("{replica}{GATEWAY}")
}

pub fn front_of(replica: &str) -> String {
    format!("{replica}{FRONT}")
}

/// `None` if the address is not that of a Paxos server.
pub fn replica_of_server(server: &str) -> Option<&str> {
    server.strip_suffix(SERVER)
}

/// `None` if the address is not that of a gateway.
pub(crate) fn replica_of_gateway(gateway: &str) -> Option<&str> {
    gateway.strip_suffix(GATEWAY)
}

/// The address that the program knows as `self` on every member: `shop` for the replica `shop2`.
pub fn service_of(replica: &str) -> &str {
    replica.trim_end_matches(|it: char| it.is_ascii_digit())
}
