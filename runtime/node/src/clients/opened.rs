//! The message `Opened`, in which a program declares the facts that it wants to know about a new connection.

use pasc_vm::types::{Field, Type, TypeTable};
use std::net::SocketAddr;

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
enum Fact {
    Ip,
    Port,
    Tls,
    Listener,
    LocalPort,
    Subject,
}

const FACTS: [(&str, Type, Fact); 6] = [
    ("ip", Type::Text, Fact::Ip),
    ("port", Type::Int, Fact::Port),
    ("tls", Type::Bool, Fact::Tls),
    ("listener", Type::Text, Fact::Listener),
    ("local_port", Type::Int, Fact::LocalPort),
    ("subject", Type::Text, Fact::Subject),
];

/// What is known about a new connection.
pub(crate) struct Arrival<'a> {
    /// A client that has already left has no address.
    pub(crate) client: Option<SocketAddr>,
    pub(crate) local: Option<SocketAddr>,
    pub(crate) listener: &'a str,
    pub(crate) is_encrypted: bool,
    /// Of the client's certificate, which the handshake has verified.
    pub(crate) subject: Option<String>,
}

/// The fields of a program's `Opened`, in their order.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(super) struct Facts([Option<Fact>; FACTS.len()]);

impl Facts {
    /// The error is a sentence.
    pub(super) fn of(fields: &[Field], types: &TypeTable) -> Result<Facts, String> {
        let mut facts = [None; FACTS.len()];
        for (index, field) in fields.iter().enumerate() {
            let known = FACTS
                .iter()
                .find(|(name, ty, _)| *name == field.name && types.get(field.ty) == Some(ty));
            let (Some((.., fact)), Some(place)) = (known, facts.get_mut(index)) else {
                let text = "the message `Opened` of a program on a port has no fields but `ip: text`, \
                            `port: int`, `tls: bool`, `subject: text`, `listener: text` and `local_port: int`";
                return Err(text.to_owned());
            };
            *place = Some(*fact);
        }
        Ok(Facts(facts))
    }

    pub(super) fn encode(&self, arrival: &Arrival) -> Vec<u8> {
        let text = |text: &str| [&(text.len() as u32).to_le_bytes(), text.as_bytes()].concat();
        let port = |address: Option<SocketAddr>| {
            let port = address.map_or(0, |address| address.port());
            i64::from(port).to_le_bytes().to_vec()
        };
        // On an IPv6 socket, an IPv4 client has an address such as `::ffff:10.0.0.1`.
        let ip = arrival.client.map(|at| at.ip().to_canonical().to_string());
        let fields = self.0.iter().flatten().map(|fact| match fact {
            Fact::Ip => text(ip.as_deref().unwrap_or_default()),
            Fact::Port => port(arrival.client),
            Fact::Tls => vec![arrival.is_encrypted.into()],
            Fact::Listener => text(arrival.listener),
            Fact::Subject => text(arrival.subject.as_deref().unwrap_or_default()),
            Fact::LocalPort => port(arrival.local),
        });
        fields.flatten().collect()
    }
}
