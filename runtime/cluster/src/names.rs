//! The names of the files that `pasc cert` writes, which are also the defaults of a cluster file.
//!
//! A certificate and its key share a stem.

pub(crate) const AUTHORITY: &str = "ca";
/// The first administrator.
pub(crate) const ADMIN: &str = "admin";
pub(crate) const CLIENT: &str = "client";

pub(crate) fn node_stem(node: &str) -> String {
    format!("node-{node}")
}

pub(crate) fn certificate_file(stem: &str) -> String {
    format!("{stem}.pem")
}

pub(crate) fn key_file(stem: &str) -> String {
    format!("{stem}.key")
}
