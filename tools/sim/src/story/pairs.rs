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
pub const ACTIONS: [(Command, u32); 22] = [
    (
        Command::BackupAs(BackupForm {
            replaces: true,
            forces: false,
            is_quick: false,
        }),
        30,
    ),
    (
        Command::BackupAs(BackupForm {
            replaces: true,
            forces: true,
            is_quick: true,
        }),
        30,
    ),
    (
        Command::Dump(DumpForm {
            replaces: true,
            of_directory: false,
        }),
        9,
    ),
    (
        Command::Dump(DumpForm {
            replaces: true,
            of_directory: true,
        }),
        9,
    ),
    (Command::RestoreAs(restore(Origin::Backup, Reach::All)), 96),
    (
        Command::RestoreAs(RestoreForm {
            version: Some(1),
            ..restore(Origin::Backup, Reach::AllButOne)
        }),
        96,
    ),
    (
        Command::RestoreAs(RestoreForm {
            version: Some(1),
            keeps_program: true,
            ..restore(Origin::Backup, Reach::OnlyOne)
        }),
        96,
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
        96,
    ),
    (
        Command::RestoreAs(RestoreForm {
            salvages: true,
            ..restore(Origin::Directory, Reach::All)
        }),
        96,
    ),
    (
        Command::RestoreAs(restore(Origin::Dump, Reach::Together)),
        280,
    ),
    (
        Command::RestoreAs(RestoreForm {
            has_new_disks: true,
            replaces: false,
            ..restore(Origin::Dump, Reach::OnlyOne)
        }),
        96,
    ),
    (Command::Add, 32),
    (Command::Remove, 12),
    (Command::ResetTime, 12),
    (Command::Fresh, 18),
    (Command::Deploy { version: 1 }, 0),
    (
        Command::Deploy {
            version: usize::MAX,
        },
        0,
    ),
    (Command::WrongList { members: 4 }, 0),
    (Command::OtherDirectory { returning: 3 }, 0),
    (Command::MistypedAdd { other: Some(1) }, 32),
    (
        Command::Move {
            updates_lists: true,
        },
        32,
    ),
];

/// A prime above the number of stories in a round. Multiplying by it spreads any range of seeds over all actions.
const STRIDE: u64 = 1_000_003;

/// How many stories of a round begin with an action that takes this many steps.
fn count_stories(steps: u32) -> u64 {
    (u64::from(steps) + 1).max(ACTIONS.len() as u64)
}

/// The seeds from 0 to this number try every pair of actions, and every step of each action. Each further round has other combinations.
pub fn count_round() -> u64 {
    ACTIONS.iter().map(|(_, steps)| count_stories(*steps)).sum()
}

/// The seeds from 0 to this number try every pair at every step.
pub fn count_pairs() -> u64 {
    count_round() * ACTIONS.len() as u64
}

/// The first action of a seed, the step at which it is interrupted, and the second action.
fn choose(seed: u64) -> (usize, u32, usize) {
    let (round, mut index) = (
        seed / count_round(),
        seed % count_round() * STRIDE % count_round(),
    );
    let mut first = 0;
    while index >= count_stories(ACTIONS[first].1) {
        index -= count_stories(ACTIONS[first].1);
        first += 1;
    }
    let after = index % (u64::from(ACTIONS[first].1) + 1);
    let second = (index + round) % ACTIONS.len() as u64;
    (first, after as u32, second as usize)
}

/// Whether a story of this search lets a command take as many steps as it may.
pub(crate) fn is_last_step(command: Command, after: u32) -> bool {
    ACTIONS.contains(&(command, after))
}

impl Story {
    pub(super) fn of_pair(service: &Service, seed: u64) -> Story {
        let (first, after, second) = choose(seed);
        let index = seed / count_round() + seed % count_round();
        let (first, second, loses_power) = (ACTIONS[first].0, ACTIONS[second].0, index % 2 == 1);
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
            short_log: index.is_multiple_of(4),
            bootstrap: false,
            reach: Default::default(),
            permit: None,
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

#[cfg(test)]
mod tests {
    use super::*;
    use std::collections::HashSet;

    #[test]
    fn one_round_has_all_pairs_and_steps_and_all_rounds_have_their_combinations() {
        let steps: usize = ACTIONS.iter().map(|(_, it)| *it as usize + 1).sum();
        let round = || (0..count_round()).map(choose);
        let pairs: HashSet<_> = round().map(|(a, _, b)| (a, b)).collect();
        let interruptions: HashSet<_> = round().map(|(a, after, _)| (a, after)).collect();
        let all: HashSet<_> = (0..count_pairs()).map(choose).collect();
        assert_eq!(pairs.len(), ACTIONS.len() * ACTIONS.len());
        assert_eq!(interruptions.len(), steps);
        assert_eq!(all.len(), steps * ACTIONS.len());
    }
}
