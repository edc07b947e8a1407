//! The stories of `pasc sim --pairs`: every pair of the operator's actions, with the first one interrupted at each of its steps.
//!
//! Three members serve, and the operator has a backup and a dump. The second action comes before the operator has repeated the first.

use super::{Act, BackupForm, Command, DumpForm, Origin, Reach, RestoreForm, Step, Story};
use crate::service::Service;
use pasc_host::Span;

const fn restore(origin: Origin, reach: Reach) -> RestoreForm {
    RestoreForm::usual(origin, reach)
}

/// Each with the most steps that its first command takes. A run that finds more is undecided.
///
/// Version 1 is another program, and the last version is the first one with `--force-rollback`, unless the user has named versions.
pub const ACTIONS: [(Command, u32); 19] = [
    (
        Command::BackupAs(BackupForm {
            replaces: true,
            forces: false,
            is_quick: false,
        }),
        40,
    ),
    (
        Command::BackupAs(BackupForm {
            replaces: true,
            forces: true,
            is_quick: true,
        }),
        40,
    ),
    (
        Command::Dump(DumpForm {
            replaces: true,
            of_directory: false,
        }),
        10,
    ),
    (
        Command::Dump(DumpForm {
            replaces: true,
            of_directory: true,
        }),
        10,
    ),
    (Command::RestoreAs(restore(Origin::Backup, Reach::All)), 100),
    (
        Command::RestoreAs(RestoreForm {
            version: Some(1),
            ..restore(Origin::Backup, Reach::AllButOne)
        }),
        100,
    ),
    (
        Command::RestoreAs(RestoreForm {
            version: Some(1),
            keeps_program: true,
            ..restore(Origin::Backup, Reach::OnlyOne)
        }),
        100,
    ),
    (
        Command::RestoreAs(RestoreForm {
            replaces: false,
            ..restore(Origin::Backup, Reach::All)
        }),
        0,
    ),
    (
        Command::RestoreAs(restore(Origin::Backup, Reach::Rejoin)),
        100,
    ),
    (
        Command::RestoreAs(RestoreForm {
            salvages: true,
            ..restore(Origin::Directory, Reach::OneByOne)
        }),
        100,
    ),
    (
        Command::RestoreAs(restore(Origin::Dump, Reach::Together)),
        300,
    ),
    (
        Command::RestoreAs(RestoreForm {
            has_new_disks: true,
            replaces: false,
            ..restore(Origin::Dump, Reach::OnlyOne)
        }),
        100,
    ),
    (Command::Add, 20),
    (Command::Remove, 20),
    (Command::ResetTime, 20),
    (Command::Fresh, 30),
    (Command::Deploy { version: 1 }, 0),
    (
        Command::Deploy {
            version: usize::MAX,
        },
        0,
    ),
    (Command::WrongList { members: 4 }, 0),
];

/// A prime above the number of stories. Multiplying by it spreads any range of seeds over all of them.
const STRIDE: u64 = 1_000_003;

fn count_firsts() -> u64 {
    ACTIONS.iter().map(|(_, steps)| u64::from(*steps) + 1).sum()
}

/// Any this many seeds in a row give every story once.
pub fn count_pairs() -> u64 {
    count_firsts() * ACTIONS.len() as u64
}

/// Whether a story of this search lets a command take as many steps as it may.
pub(crate) fn is_last_step(command: Command, after: u32) -> bool {
    ACTIONS.contains(&(command, after))
}

impl Story {
    pub(super) fn of_pair(service: &Service, seed: u64) -> Story {
        let index = seed % count_pairs() * STRIDE % count_pairs();
        let (second, _) = ACTIONS[(index / count_firsts()) as usize];
        let mut firsts = ACTIONS
            .iter()
            .flat_map(|(command, steps)| (0..=*steps).map(|after| (*command, after)));
        let (first, after) = firsts
            .nth((index % count_firsts()) as usize)
            .unwrap_or((second, 0));
        let loses_power = (index / count_firsts() + u64::from(after)) % 2 == 1;
        let commands = [
            (
                3_600,
                0,
                Command::BackupAs(BackupForm {
                    replaces: false,
                    forces: false,
                    is_quick: true,
                }),
            ),
            (
                4_600,
                0,
                Command::Dump(DumpForm {
                    replaces: false,
                    of_directory: false,
                }),
            ),
            (5_000, 0, Command::Interrupt { after, loses_power }),
            (5_000, 0, first),
            (6_500, index as usize % 3, second),
        ];
        let wrong_clocks = (0..3).filter(|_| [first, second].contains(&Command::ResetTime));
        let wrong_clocks =
            wrong_clocks.map(|node| step(0, node, 3_500, Act::WrongClock { seconds: 600 }));
        let commands = commands.map(|(at, node, command)| {
            let lasts = if matches!(command, Command::Interrupt { .. }) {
                1
            } else {
                2_500
            };
            step(
                at,
                node,
                lasts,
                Act::Operator(with_known_version(command, service)),
            )
        });
        Story {
            members: 3,
            log_bytes: 1 << 20,
            scrub_files: Span(3_600_000_000),
            short_log: index % 4 == 0,
            bootstrap: false,
            steps: wrong_clocks.chain(commands).collect(),
        }
    }
}

fn with_known_version(mut command: Command, service: &Service) -> Command {
    if let Command::Deploy { version }
    | Command::RestoreAs(RestoreForm {
        version: Some(version),
        ..
    }) = &mut command
    {
        *version = (*version).min(service.versions.len() - 1);
    }
    command
}

fn step(at_ms: u64, node: usize, lasts_ms: u64, act: Act) -> Step {
    Step {
        at: Span(1000 * at_ms),
        node,
        lasts: Span(1000 * lasts_ms),
        act,
    }
}
