//! The kinds of trouble that a seed can enable.

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Topic {
    Restarts,
    PowerCuts,
    Interruptions,
    DamagedDisks,
    DiskErrors,
    FullDisks,
    SlowDisks,
    MemoryShortages,
    Partitions,
    Pauses,
    Clocks,
    Flips,
    LostDisks,
    Deploys,
    WrongLists,
    Members,
    Restores,
    Directories,
    Addresses,
}

impl Topic {
    /// Each with its name on the command line.
    pub const ALL: [(&str, Topic); 19] = [
        ("restarts", Topic::Restarts),
        ("power_cuts", Topic::PowerCuts),
        ("interruptions", Topic::Interruptions),
        ("damaged_disks", Topic::DamagedDisks),
        ("disk_errors", Topic::DiskErrors),
        ("full_disks", Topic::FullDisks),
        ("slow_disks", Topic::SlowDisks),
        ("memory_shortages", Topic::MemoryShortages),
        ("partitions", Topic::Partitions),
        ("pauses", Topic::Pauses),
        ("clocks", Topic::Clocks),
        ("flips", Topic::Flips),
        ("lost_disks", Topic::LostDisks),
        ("deploys", Topic::Deploys),
        ("wrong_lists", Topic::WrongLists),
        ("members", Topic::Members),
        ("restores", Topic::Restores),
        ("directories", Topic::Directories),
        ("addresses", Topic::Addresses),
    ];

    /// Whether only `story/slips.rs` draws it.
    pub(crate) fn is_slip(self) -> bool {
        matches!(self, Topic::Directories | Topic::Addresses)
    }
}
