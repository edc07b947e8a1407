//! Whose state a data directory holds.

use std::fmt;

#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct Owner {
    pub(super) nodes: Nodes,
    pub(super) server: Server,
}

/// Which of the server's nodes use the directory.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) enum Nodes {
    /// The only node of a built-in server.
    Single,
    /// All the nodes of a cluster, with their number.
    All(usize),
    /// One member. `count` is `None` if `zoo.cfg` lists the members.
    Member { id: u64, count: Option<usize> },
    /// What a damaged file, or a later release, says instead.
    Unknown(String),
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) enum Server {
    Builtin(String),
    Service(String),
}

impl Owner {
    /// In a cluster that may grow or shrink, member 2 of 3 is the same as member 2 of 5.
    pub(super) fn is_same(&self, other: &Owner, may_grow: bool) -> bool {
        let has_same_nodes = match (&self.nodes, &other.nodes) {
            (Nodes::Member { id, .. }, Nodes::Member { id: other, .. }) if may_grow => id == other,
            (nodes, other) => nodes == other,
        };
        has_same_nodes && self.server == other.server
    }

    /// Whether two different owners are the same service, with another `--nodes`.
    pub(super) fn differs_in_node_count(&self, other: &Owner) -> bool {
        let has_all_nodes = |owner: &Owner| matches!(owner.nodes, Nodes::All(_));
        matches!(self.server, Server::Service(_))
            && self.server == other.server
            && (has_all_nodes(self) || has_all_nodes(other))
    }
}

/// For people. `released.rs` has the form that is stored.
impl fmt::Display for Owner {
    fn fmt(&self, f: &mut fmt::Formatter) -> fmt::Result {
        match &self.nodes {
            Nodes::Single => write!(f, "a single node")?,
            Nodes::All(count) => write!(f, "{count} nodes")?,
            Nodes::Member { id, count: None } => write!(f, "member {id}")?,
            Nodes::Member {
                id,
                count: Some(count),
            } => write!(f, "member {id} of {count}")?,
            Nodes::Unknown(text) => write!(f, "`{text}`")?,
        }
        match &self.server {
            Server::Builtin(name) => write!(f, " of {name}"),
            Server::Service(name) => write!(f, " of the service {name}"),
        }
    }
}
