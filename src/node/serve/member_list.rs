//! Reads `--members`: an address for each id.

use super::options::{Builtin, MAX_NODES, ServeArgs, Server};
use pasc_console::exit::Failed;
use pasc_host::config::check_socket;
use std::collections::BTreeMap;
use std::net::SocketAddr;

/// A service remembers the address of every member that has joined, and a node adds no more peers than this.
const MAX_ID: u16 = 64;

/// The address of each member, with a port, by its id. It is empty without `--members`.
pub(super) struct MemberList(pub(super) BTreeMap<u16, String>);

impl MemberList {
    pub(super) fn of(args: &ServeArgs, node_port: u16) -> Result<MemberList, Failed> {
        let count = args.members.len();
        if count > MAX_NODES.into() {
            return Err(refusal(format!("can name up to {MAX_NODES} members")));
        }
        let has_ids = args.members.iter().any(|it| it.contains('='));
        let mut list = MemberList(BTreeMap::new());
        for (position, entry) in (1..).zip(&args.members) {
            let (id, host) = match has_ids {
                true => split_id(entry)?,
                false => (position, entry.as_str()),
            };
            list.add(id, with_port(host.trim(), node_port))?;
        }
        if let Some(id) = args.id.filter(|id| !list.0.contains_key(id)) {
            return Err(Failed::usage(match has_ids {
                true => format!("`--id` is {id}, but `--members` has no entry `{id}=…`"),
                false => format!("`--id` is {id}, but must be from 1 to {count}"),
            }));
        }
        let is_simplekv = matches!(args.server, Server::Builtin(Builtin::Simplekv));
        if is_simplekv && list.numbers().is_some() {
            return Err(refusal(format!(
                "of SimpleKV must have the ids 1 to {count}"
            )));
        }
        Ok(list)
    }

    fn add(&mut self, id: u16, address: String) -> Result<(), Failed> {
        check_socket(&address).map_err(|error| Failed::usage(format!("`--members`: {error}")))?;
        if self.0.values().any(|it| *it == address) {
            return Err(refusal(format!("names {address} twice")));
        }
        match self.0.insert(id, address) {
            Some(_) => Err(refusal(format!("has the id {id} twice"))),
            None => Ok(()),
        }
    }

    /// The ids, unless they are 1 to the number of members.
    pub(super) fn numbers(&self) -> Option<Vec<i64>> {
        let has_gaps = self.0.keys().zip(1..).any(|(id, position)| *id != position);
        has_gaps.then(|| self.0.keys().map(|it| i64::from(*it)).collect())
    }
}

fn refusal(problem: String) -> Failed {
    Failed::usage(format!("`--members` {problem}"))
}

fn split_id(entry: &str) -> Result<(u16, &str), Failed> {
    let Some((id, host)) = entry.split_once('=') else {
        return Err(refusal(format!(
            "has no id for `{entry}`; give one to every entry, as in `1=host1,4=host4`, or to none"
        )));
    };
    match id.trim().parse() {
        Ok(id @ 1..=MAX_ID) => Ok((id, host)),
        _ => Err(refusal(format!(
            "has the id `{id}`, but ids are numbers from 1 to {MAX_ID}"
        ))),
    }
}

fn with_port(host: &str, node_port: u16) -> String {
    match host.trim_matches(['[', ']']).parse() {
        Ok(ip) => SocketAddr::new(ip, node_port).to_string(),
        Err(_) if host.contains(':') => host.to_owned(),
        Err(_) => format!("{host}:{node_port}"),
    }
}
