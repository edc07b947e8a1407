//! What the runs of `pasc sim` count, by the keys of the JSON report.

use pasc_sim::story::Excuse;
use std::collections::BTreeMap;

/// What was counted in runs, in the order in which it is shown. The first ones are injected faults.
const COUNTS: &[(&str, &str)] = &[
    ("crashes", "node crashes"),
    ("partitions", "network partitions"),
    ("lost", "messages lost by the network"),
    ("duplicated", "messages delivered twice"),
    ("disk", "disk failures"),
    ("pauses", "paused nodes"),
    ("slow_disks", "slow disks"),
    ("hung_disks", "hung disks"),
    ("one_way", "lasting one-way partitions"),
    ("lost_disks", "lost disks"),
    ("replacements", "servers replaced in turn"),
    ("leaves", "servers that have left"),
    ("removed_servers", "dead servers removed"),
    ("param_changes", "restarts with other parameters"),
    ("power_cuts", "power cuts"),
    ("damaged_disks", "damaged disks"),
    ("restarts", "nodes stopped or killed"),
    ("interruptions", "crashes aimed between calls of a disk"),
    ("stale_files", "starts with a stale cluster file"),
    ("twins", "second processes with a member's id"),
    ("disk_errors", "disks with errors"),
    ("failed_calls", "- calls that failed"),
    ("full_disks", "full disks"),
    ("memory_shortages", "shortages of memory"),
    ("flips", "flipped bits"),
    ("commands", "commands of the operator"),
    ("switches", "- switches to another version"),
    ("refused_switches", "- versions that could not take over"),
    ("member_changes", "- members added or removed"),
    ("additions", "- - added"),
    ("removals", "- - removed"),
    ("refused_removals", "- removals that were refused"),
    ("refused_additions", "- additions that were refused"),
    ("mistyped_addresses", "- additions with a wrong address"),
    ("moves", "- members that got a new address"),
    ("other_directories", "- starts in another, empty directory"),
    ("former_directories", "- starts in a former directory"),
    ("rejoins", "- members restored into their cluster"),
    ("wrong_lists", "- starts with a wrong list of members"),
    (
        "refused_old_lists",
        "- restores that refused an old list of members",
    ),
    ("time_resets", "- resets of the time"),
    ("backups", "- backups"),
    ("dumps", "- dumps"),
    ("failed_commands", "- commands that refused or failed"),
    ("interrupted_commands", "- commands that were interrupted"),
    ("stale_disks", "stale disks"),
    ("old_copies", "- old copies that were put back"),
    ("restores", "restores from a backup"),
    ("clock_steps", "clock steps"),
    ("split", "splits of client bytes"),
    ("corrupt", "corrupted words of state"),
    ("asc", "faults inside processes"),
    ("asc_masked", "- masked: no effect"),
    ("asc_trapped", "- trapped: the process noticed and stopped"),
    ("asc_latent", "- latent: a difference that is found later"),
    ("asc_omitted", "- omitted: a message was not sent"),
    ("asc_crashed", "- crashed: the process crashed or hung"),
    ("asc_silent", "- silent: a wrong message was sent"),
    ("stopped", "nodes stopped by faults"),
    (
        "crashes_with_unsynced_records",
        "crashes before a record was synced",
    ),
    ("records_lost", "unsynced records lost in these crashes"),
    ("refused_starts", "starts that a node refused"),
    ("refused_links", "connections that a node refused"),
    (
        "histories_set_aside",
        "lost histories found in files set aside",
    ),
    ("healed", "starts that replaced damaged files"),
    ("compactions", "compactions of a log"),
    ("refused", "damaged messages refused"),
    ("nowhere", "messages to unknown addresses"),
    ("timers", "firings of the program's timers"),
    ("letters", "letters read from reliable mailboxes"),
    ("full_mailboxes", "calls refused for a full mailbox"),
    ("errors", "runtime errors in handlers"),
    ("alarms", "alarms raised by processes"),
    ("diverged", "divergences reported by processes"),
    ("copies", "states copied from another process"),
    ("failed_copies", "attempts to copy a state that failed"),
    ("leader_changes", "leader changes"),
    (
        "lost_operations",
        "acknowledged operations lost or repeated",
    ),
    ("compared", "steps compared with the unoptimised build"),
    ("not_compared_fault", "- not compared: a fault was injected"),
    (
        "not_compared_layout",
        "- not compared: memory layout or extension",
    ),
    (
        "not_compared_limit",
        "- not compared: that build reached a limit",
    ),
];
/// The first count that is a consequence, and not an injected fault.
const FIRST_CONSEQUENCE: &str = "stopped";

pub(super) fn keys() -> impl Iterator<Item = &'static str> {
    let excuses = Excuse::ALL.iter().map(|excuse| excuse.key());
    COUNTS.iter().map(|(key, _)| *key).chain(excuses)
}

/// The counts of one run or of many.
pub(super) struct Counts<'r> {
    pub(super) faults: &'r BTreeMap<&'static str, u64>,
    pub(super) leader_changes: u64,
    pub(super) lost: u64,
}

impl Counts<'_> {
    pub(super) fn get(&self, key: &str) -> u64 {
        match key {
            "leader_changes" => self.leader_changes,
            "lost_operations" => self.lost,
            _ => self.faults.get(key).copied().unwrap_or(0),
        }
    }

    pub(super) fn injected_faults(&self) -> u64 {
        let injected = COUNTS
            .iter()
            .take_while(|(key, _)| *key != FIRST_CONSEQUENCE);
        // A row that begins with a dash is a part of the one above. TCP splits bytes without any fault.
        let faults = injected.filter(|(key, label)| !label.starts_with('-') && *key != "split");
        faults.map(|(key, _)| self.get(key)).sum()
    }

    /// A line for each count above zero, and then the excuses under a heading.
    pub(super) fn table(&self) -> String {
        let row = |key: &str, label: &str| match self.get(key) {
            0 => String::new(),
            number => format!("  {label:<44} {number:>9}\n"),
        };
        let mut text = String::from_iter(COUNTS.iter().map(|(key, label)| row(key, label)));
        let excuse_row = |excuse: &Excuse| row(excuse.key(), &format!("- {}", excuse.name()));
        let excuses = String::from_iter(Excuse::ALL.iter().map(excuse_row));
        if !excuses.is_empty() {
            text += &format!("  runs that needed an excuse:\n{excuses}");
        }
        text
    }
}
