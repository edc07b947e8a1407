//! The phrases in a node's log that the demo and the fault campaigns wait for.
//!
//! These tools watch nodes from outside, across crashes and restarts, where only the log is left. Both sides use the constants below, so
//! rewording one changes nothing that a tool does.

/// Followed by what was found.
pub const CORRUPTION: &str = "corruption detected";
/// Followed by the name of a process, and a closing backtick.
pub const REPAIRED: &str = "repaired `";
/// Followed by the address of the node port.
pub const LISTENING: &str = "listening on ";
/// Followed by the cause.
pub const RESTARTING: &str = "restarting after ";
/// `servers/paxos/digests.pasc` writes this one; a test compares them.
pub const DIVERGED: &str = "diverged";

#[cfg(test)]
mod tests {
    #[test]
    fn the_paxos_server_writes_the_mark_of_a_divergence() {
        let folder = env!("CARGO_MANIFEST_DIR");
        let source = std::fs::read_to_string(format!("{folder}/../../servers/paxos/digests.pasc"));
        let declaration = format!("const diverged_mark: text = {:?}", super::DIVERGED);
        assert!(source.expect("the module").contains(&declaration));
    }
}
