//! Why a node refuses another node. Each text gives the cause and what the operator can do.

/// The way back that loses none of the old cluster's writes, however many nodes a restore has reached.
const UNDO: &str = "undo the restore on every node that it reached: stop the node, rename its directory to NODE.old, \
                    and rename the old state, NODE.replaced-N, to NODE";

/// The ways to upgrade a cluster whose release is too old to run beside this one.
pub const UPGRADE: &str = "upgrade through 0.2.0, or stop all nodes before you start this release";

#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
pub enum Refusal {
    /// The driver does not accept the other node's certificate, for this reason.
    #[error("{0}")]
    Untrusted(String),
    #[error("the peer runs a release of pasc before 0.2.0; {UPGRADE}")]
    OldRelease,
    /// Both fields have the name of a cluster with its identity.
    #[error(
        "it belongs to the cluster {theirs}, but this node belongs to {ours}. \
         Check the cluster file, address and data directory of both nodes"
    )]
    OtherCluster { theirs: String, ours: String },
    #[error(
        "a link to {wanted} has reached {found}. Check `--id` and the order of `--members` on both nodes, \
         or `nodes.listen` and `nodes.port` in their cluster files"
    )]
    WrongNode { wanted: String, found: String },
    #[error(
        "{restored} got the state {ours} from the backup, but {node} got {theirs}, so their backups, programs or settings differed. \
         If one of them serves clients, start the other with an empty directory. \
         Otherwise, restore all nodes from the same backup and with the same program, which discards all later writes"
    )]
    OtherBackup {
        restored: String,
        ours: String,
        node: String,
        theirs: String,
    },
    #[error(
        "{restored} belongs to a new cluster that was restored from the backup {backup}, but {node} does not. \
         To restore the whole cluster, restore {node} from that backup too, which discards its later writes. \
         To keep the cluster of {node}, {UNDO}. \
         If no other node was restored, you can instead restore {restored} with `--rejoin`, or start it with an empty directory"
    )]
    NotRestored {
        restored: String,
        backup: String,
        node: String,
    },
    #[error(
        "{restored} was restored again, which made a new cluster, but {node} is from before that. \
         To restore the whole cluster, restore {node} once more too, which discards its later writes. \
         To keep the cluster of {node}, {UNDO}. \
         If a majority is ready without {restored}, you can instead start {restored} with an empty directory"
    )]
    EarlierRestore { restored: String, node: String },
    #[error(
        "a restored node first waits a moment for {awaited}, which may have been restored again"
    )]
    RollCall { awaited: String },
    #[error(
        "{node} has data of unknown origin: its directory lacks the identity that {node} had before. \
         Put the right directory back, or move this one aside so that {node} copies the data from its peers"
    )]
    UnknownData { node: String },
    #[error(
        "{claimant} counts this empty node as a member of its cluster, but is not listed here, so this node founds no second one. \
         List all members in its settings, and restart it"
    )]
    Claimed { claimant: String },
    #[error("this empty node does not list it")]
    Unlisted,
    #[error(
        "{node} has moved away from this address, and the process here has another directory. \
         Stop that process, or use `pasc members … add` if it is the member"
    )]
    FormerAddress { node: String },
    /// Usually the node has just started, and its next attempt succeeds.
    #[error(
        "it calls as {node}, but nothing answers at the address of {node}. \
         If {node} has moved, give the members its new address; in a service, `pasc members … add` does that. \
         Otherwise, check the id of the caller"
    )]
    Unconfirmed { node: String, is_overdue: bool },
    #[error(
        "two processes run as {node}. The one that listens on {stranger} is refused, because {witness} reaches the other at {owner}. \
         Stop the clone, or correct its id and its list of members and start it with an empty directory"
    )]
    Twin {
        node: String,
        stranger: String,
        owner: String,
        witness: String,
    },
}

impl Refusal {
    /// Whether it ends by itself within moments, and so is no error.
    pub fn is_brief(&self) -> bool {
        matches!(
            self,
            Refusal::RollCall { .. }
                | Refusal::Unconfirmed {
                    is_overdue: false,
                    ..
                }
        )
    }

    /// Whether the verdict depends on who answers at the caller's address, which the node should therefore ask again.
    pub fn needs_answer(&self) -> bool {
        matches!(self, Refusal::Unconfirmed { .. } | Refusal::Twin { .. })
    }
}
