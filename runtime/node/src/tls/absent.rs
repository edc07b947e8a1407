//! Takes the place of this folder in a build without the feature `tls`.
//!
//! Loading credentials fails, so a node never runs in the clear by mistake. The other types have no values.

mod outcome;

pub(crate) use outcome::{
    FIRST_BYTE, HANDSHAKE_TIME, UNANSWERED, is_refusal, is_unanswered, refusal,
};

use crate::setup::{ClientCertificates, TlsFiles};
use pasc_core::logbook::Logbook;
use std::io::{self, IoSlice, Write};
use std::sync::Arc;

const MISSING: &str = "TLS needs the feature `tls` of the crate pasc-node";

/// Declares a type without values, and methods that can therefore never be called.
macro_rules! uninhabited {
    ($name:ident { $(fn $method:ident($receiver:ty $(, $argument:ty)*) -> $result:ty;)* }) => {
        #[derive(Clone)]
        pub(crate) enum $name {}

        impl $name {
            $(pub(crate) fn $method(self: $receiver $(, _: $argument)*) -> $result { match *self {} })*
        }
    };
}

uninhabited!(Certificate {
    fn check_admin(&Self) -> Result<(), String>;
    fn check_node(&Self, &NodeName) -> Result<(), String>;
    fn check_node_role(&Self, &str) -> Result<(), String>;
    fn has_roles(&Self) -> bool;
    fn is_admin(&Self) -> bool;
    fn rfc2253_subject(&Self) -> Option<String>;
});

uninhabited!(Credentials {
    fn accept(&Self) -> io::Result<Session>;
    fn check_client(&Self, &Session) -> io::Result<()>;
    fn connect(&Self, &NodeName) -> io::Result<Session>;
    fn expiry_times(&Self) -> Vec<(String, std::time::SystemTime)>;
    fn expiry_warnings(&Self) -> Vec<String>;
    fn warn_of_issuer(&Self, &Session) -> Option<String>;
});

uninhabited!(Session {
    fn certificate(&Self) -> Option<Certificate>;
    fn finish(&mut Self, &mut impl Write) -> ();
    fn flush(&mut Self, &mut impl Write) -> io::Result<()>;
    fn handshake(&mut Self, &mut impl Write) -> io::Result<()>;
    fn has_unsent(&Self) -> bool;
    fn is_handshaking(&Self) -> bool;
    fn peek(&mut Self, &mut impl Write, &mut [u8]) -> io::Result<usize>;
    fn read(&mut Self, &mut impl Write, &mut [u8]) -> io::Result<usize>;
    fn write(&mut Self, &mut impl Write, &[IoSlice]) -> io::Result<usize>;
});

uninhabited!(Watched {
    fn current(&Self) -> Arc<Credentials>;
});

impl Credentials {
    pub(crate) fn load(_: &TlsFiles, _: Usage) -> Result<Credentials, String> {
        Err(MISSING.to_owned())
    }
}

impl Watched {
    pub(crate) fn start(_: TlsFiles, _: Usage, _: &Logbook) -> Result<Arc<Watched>, String> {
        Err(MISSING.to_owned())
    }
}

#[derive(Clone)]
pub(crate) struct NodeName;

impl NodeName {
    pub(crate) fn new(_name: &str, _place: &str) -> NodeName {
        NodeName
    }
}

pub(crate) enum Usage {
    Node,
    Admin,
    Port(#[expect(dead_code, reason = "no port is opened")] ClientCertificates),
}

impl Usage {
    pub(crate) fn of_node(_node: &str, _place: &str) -> Usage {
        Usage::Node
    }
}
