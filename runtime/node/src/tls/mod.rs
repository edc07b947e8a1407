//! TLS: the files that hold a certificate, what a certificate allows its holder to do, and one encrypted connection.
//!
//! The handshake shows only that a trusted authority has signed a certificate. Whether the holder is a certain node or
//! an administrator is decided afterwards, by the names in the [`Certificate`].

mod algorithms;
mod authorities;
mod certificate;
mod chain;
mod check;
mod credentials;
mod expiry;
mod flaw;
mod formats;
mod key;
mod outcome;
mod pem;
mod plaintext;
mod refusal;
mod server;
mod session;
mod subject;
mod verifier;
mod watched;

pub use certificate::{Certificate, Role};
pub use check::{check_tls, check_tls_loads};
pub use pem::read_certificates;
pub use server::{ClientChain, ServerTls};

pub(crate) use certificate::NodeName;
pub(crate) use credentials::{Credentials, Usage};
pub(crate) use outcome::{
    FIRST_BYTE, HANDSHAKE_TIME, UNANSWERED, is_refusal, is_unanswered, refusal,
};
pub(crate) use session::Session;
pub(crate) use watched::Watched;
