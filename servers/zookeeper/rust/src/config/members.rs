//! The members of an ensemble: the `server.N` lines, and the file `myid`.

use super::properties::{Properties, Property};
use pasc_console::exit::Failed;
use pasc_host::config::check_socket;
use pasc_traces::bounded::read_text;
use std::fmt;
use std::net::Ipv6Addr;
use std::path::Path;

const MAX_MEMBERS: usize = 64;
/// The number of different ids that Paxos servers can have.
const PAXOS_IDS: u32 = 1024;
const FORM: &str = "HOST:PORT:PORT[:participant|:observer][;[HOST:]CLIENTPORT]";
pub(super) const ANY_HOST: &str = "0.0.0.0";

/// A host and a port. An IPv6 address has no brackets.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct Socket {
    pub(super) host: String,
    pub(super) port: u16,
}

impl Socket {
    pub(super) fn new(host: Option<&str>, port: u16) -> Socket {
        let host = host.filter(|host| !host.is_empty()).unwrap_or(ANY_HOST);
        let host = host.trim_matches(['[', ']']).to_owned();
        Socket { host, port }
    }

    /// Parses `HOST:PORT`.
    fn parse(text: &str) -> Option<Socket> {
        check_socket(text).ok()?;
        let (host, port) = text.rsplit_once(':')?;
        let is_valid = match host.strip_prefix('[') {
            Some(rest) => rest
                .strip_suffix(']')?
                .split('%')
                .next()?
                .parse::<Ipv6Addr>()
                .is_ok(),
            None => host
                .chars()
                .all(|it| it.is_ascii_alphanumeric() || "-._".contains(it)),
        };
        let port = port.parse().ok().filter(|port| is_valid && *port != 0)?;
        Some(Socket::new(Some(host), port))
    }
}

impl fmt::Display for Socket {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.host.contains(':') {
            true => write!(f, "[{}]:{}", self.host, self.port),
            false => write!(f, "{}:{}", self.host, self.port),
        }
    }
}

pub(super) struct Member {
    pub(super) id: u32,
    /// Where ZooKeeper's followers connect, and where our node listens.
    pub(super) quorum: Socket,
    election_port: u16,
    pub(super) is_observer: bool,
    pub(super) client: Option<Socket>,
}

impl Member {
    fn parse(id: u32, line: &str) -> Option<Member> {
        let (server, client) = match line.split_once(';') {
            None => (line, None),
            Some((server, "")) => (server, None),
            Some((server, client)) if client.contains(':') => {
                (server, Some(Socket::parse(client)?))
            }
            Some((server, port)) => (server, Some(Socket::parse(&format!("{ANY_HOST}:{port}"))?)),
        };
        let server = server.to_lowercase();
        let first = server.split('|').next()?;
        let ports = first.trim_end_matches(":observer");
        let (quorum, election_port) = ports.trim_end_matches(":participant").rsplit_once(':')?;
        Some(Member {
            id,
            quorum: Socket::parse(quorum)?,
            election_port: election_port.parse().ok()?,
            is_observer: server.split('|').any(|it| it.ends_with(":observer")),
            client,
        })
    }

    pub(super) fn paxos_id(&self) -> u32 {
        self.id % PAXOS_IDS
    }

    fn conflict(&self, other: &Member) -> Option<String> {
        let id = other.id;
        if self.paxos_id() == other.paxos_id() {
            let rule = format!("ids must differ, and not by a multiple of {PAXOS_IDS}");
            return Some(format!("clashes with `server.{id}`; {rule}"));
        }
        (self.quorum == other.quorum).then(|| format!("has the same address as `server.{id}`"))
    }
}

/// The line as ZooKeeper shows it to clients.
impl fmt::Display for Member {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (id, quorum, election_port) = (self.id, &self.quorum, self.election_port);
        let role = if self.is_observer {
            "observer"
        } else {
            "participant"
        };
        write!(f, "server.{id}={quorum}:{election_port}:{role}")?;
        self.client
            .iter()
            .try_for_each(|client| write!(f, ";{client}"))
    }
}

/// Takes the `server.N` lines, in the order of their ids.
pub(super) fn take_members(properties: &mut Properties) -> Result<Vec<Member>, Failed> {
    let lines = properties.take_if(|it| it.key.starts_with("server."));
    if lines.len() > MAX_MEMBERS {
        return Err(properties.error(format!("an ensemble can have up to {MAX_MEMBERS} members")));
    }
    let mut members: Vec<Member> = Vec::new();
    for line in lines {
        let member = Member::parse(id_of(&line)?, &line.value).ok_or_else(|| line.invalid(FORM))?;
        if let Some(conflict) = members.iter().find_map(|other| member.conflict(other)) {
            return Err(line.error(conflict));
        }
        if line.value.contains('|') {
            let warning = line.describe("has several addresses, but only the first is used");
            properties.warnings.push(warning);
        }
        members.push(member);
    }
    members.sort_by_key(|member| member.id);
    Ok(members)
}

fn id_of(line: &Property) -> Result<u32, Failed> {
    let id = line.key.trim_start_matches("server.").parse();
    id.map_err(|_| line.error(format!("must end with a number from 0 to {}", u32::MAX)))
}

/// The index of the member that `myid` names.
pub(super) fn find_own(members: &[Member], data_dir: &Path) -> Result<usize, Failed> {
    let path = data_dir.join("myid");
    let text = read_text(&path, 1000, "an id").map_err(|it| Failed::read(path.display(), &it))?;
    let first = text.trim_start_matches('\u{feff}').lines().next();
    let first = first.unwrap_or_default().trim();
    let Ok(id) = first.parse::<u32>() else {
        return Err(Failed::in_file(&path, format!("{first:?} is not an id")));
    };
    let own = members.iter().position(|member| member.id == id);
    own.ok_or_else(|| {
        Failed::in_file(
            &path,
            format!("the id is {id}, but there is no `server.{id}`"),
        )
    })
}
