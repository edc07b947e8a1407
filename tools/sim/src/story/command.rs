//! The commands that the operator of a service gives, in the forms that a story can name.

use crate::cluster::Cluster;
use pasc_host::Span;
use serde::{Deserialize, Serialize};

#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case", deny_unknown_fields)]
pub enum Command {
    /// Restarts the members one after the other.
    Deploy {
        version: usize,
    },
    WrongList {
        members: usize,
    },
    /// Restarts the members in turn with another `--data`. After the step's time, this many restart with the usual one.
    OtherDirectory {
        returning: usize,
    },
    Add,
    /// Adds the step's node with the address of the node `other`, or with one that nobody has. The right command follows.
    MistypedAdd {
        #[serde(default, skip_serializing_if = "Option::is_none")]
        other: Option<usize>,
    },
    /// Gives a member a new address. Unless the operator `updates_lists`, the others keep the old one in their `--members`.
    Move {
        updates_lists: bool,
    },
    Remove,
    ResetTime,
    /// Deletes the state of a member.
    Fresh,
    /// Again and again, until the faults end or a restore begins.
    Backup,
    BackupAs(BackupForm),
    Dump(DumpForm),
    /// Short for restoring one member from the backup.
    Rejoin,
    /// Short for restoring all.
    Restore,
    RestoreAs(RestoreForm),
    /// The next command dies after this many steps. A step is a change of a disk, or a question to a member.
    Interrupt {
        after: u32,
        loses_power: bool,
    },
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct BackupForm {
    pub(crate) replaces: bool,
    pub(crate) forces: bool,
    /// Whether it asks only the step's node, and does not load the result.
    pub(crate) is_quick: bool,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct DumpForm {
    pub(crate) replaces: bool,
    /// Whether it reads the directory of the step's node, instead of the backup.
    pub(crate) of_directory: bool,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct RestoreForm {
    pub origin: Origin,
    pub reach: Reach,
    /// The program that it is given. Otherwise, the step's node keeps its own.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub version: Option<usize>,
    /// Whether each member gets a new disk first.
    pub(crate) has_new_disks: bool,
    pub(crate) replaces: bool,
    pub(crate) salvages: bool,
    pub(crate) keeps_program: bool,
    /// Whether the first command gets the list from when the step's node was the last member.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) has_old_list: bool,
}

/// What a restore reads.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Origin {
    Backup,
    Dump,
    /// That of the step's node.
    Directory,
}

/// Which members a restore reaches, and when. It begins with the step's node.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Reach {
    /// All are stopped, and each is restored by a command of its own.
    All,
    /// One command restores all, as on a single machine.
    Together,
    /// Each is stopped, restored and started while the others run.
    OneByOne,
    /// The last one is missed, and started with its old state. It is restored at the end of the step.
    AllButOne,
    /// The others start empty.
    OnlyOne,
    /// One member returns to its cluster.
    Rejoin,
}

impl RestoreForm {
    /// As the manual has it.
    pub(crate) const fn usual(origin: Origin, reach: Reach) -> RestoreForm {
        RestoreForm {
            origin,
            reach,
            version: None,
            has_new_disks: false,
            replaces: true,
            salvages: false,
            keeps_program: false,
            has_old_list: false,
        }
    }
}

impl Command {
    /// The real commands that it stands for, each with the options that it uses. A deploy may be to a version with `--force-rollback`.
    pub fn command_lines(self) -> Vec<String> {
        let line = |start: &str, options: &[(bool, &str)]| {
            let used = options
                .iter()
                .filter(|it| it.0)
                .map(|it| format!(" {}", it.1));
            format!("{start}{}", String::from_iter(used))
        };
        match self {
            Command::Deploy { .. } => vec!["serve --force-rollback --bootstrap".to_owned()],
            Command::WrongList { .. } => vec!["serve --members --id".to_owned()],
            Command::OtherDirectory { .. } => vec!["serve --data".to_owned()],
            Command::Add | Command::MistypedAdd { .. } | Command::Move { .. } => {
                vec!["members add --wait".to_owned()]
            }
            Command::Remove => vec!["members remove --wait".to_owned()],
            Command::ResetTime => vec!["reset-time --wait".to_owned()],
            Command::Fresh => vec!["up --fresh".to_owned()],
            Command::Backup => vec!["backup --wait --replace".to_owned()],
            Command::BackupAs(it) => vec![line(
                "backup --wait",
                &[
                    (it.replaces, "--replace"),
                    (it.forces, "--force"),
                    (it.is_quick, "--name --no-load"),
                ],
            )],
            Command::Dump(it) => vec![line("dump", &[(it.replaces, "--replace")])],
            Command::Rejoin => {
                Command::RestoreAs(RestoreForm::usual(Origin::Backup, Reach::Rejoin))
                    .command_lines()
            }
            Command::Restore => {
                Command::RestoreAs(RestoreForm::usual(Origin::Backup, Reach::All)).command_lines()
            }
            Command::RestoreAs(it) => {
                let options = [
                    (it.replaces, "--replace"),
                    (it.reach == Reach::Rejoin, "--rejoin"),
                    (it.salvages, "--salvage"),
                    (it.keeps_program, "--keep-program"),
                ];
                vec![
                    line("restore --name", &options),
                    line("serve --restore --members --param", &options),
                ]
            }
            Command::Interrupt { .. } => Vec::new(),
        }
    }

    /// What the operator does, as the rest of a sentence.
    pub(super) fn tell(self, cluster: &Cluster, node: &str, lasts: Span) -> String {
        let name = |version: usize| {
            cluster
                .service
                .as_ref()
                .map_or("", |it| &it.versions[version].name)
        };
        let line = self.command_lines().into_iter().next().unwrap_or_default();
        match self {
            Command::Deploy { version } => format!("deploys {} within {lasts}", name(version)),
            Command::WrongList { members } => {
                format!("runs {node} with a list of {members} for {lasts}")
            }
            Command::OtherDirectory { returning } => format!(
                "restarts the members in other directories, beginning with {node}, and after {lasts} up to {returning} in the usual ones"
            ),
            Command::Add => "adds a member".to_owned(),
            Command::MistypedAdd { other } => {
                let owner = other.map_or("nobody", |other| &cluster.nodes[other]);
                format!("adds {node} with the address of {owner}, and corrects that after {lasts}")
            }
            Command::Move { updates_lists } => {
                let lists = if updates_lists { "updates" } else { "keeps" };
                format!("moves {node} to another address, and {lists} the lists of the others")
            }
            Command::Remove => format!("removes {node}"),
            Command::ResetTime => "resets the service's time".to_owned(),
            Command::Fresh => format!("deletes the state of {node}"),
            Command::Backup => format!("backs {node} up from now on"),
            Command::BackupAs(_) => format!("takes a backup, beginning with {node} (`{line}`)"),
            Command::Dump(DumpForm {
                of_directory: true, ..
            }) => format!("stops {node} and dumps its directory (`{line}`)"),
            Command::Dump(_) => format!("dumps the backup (`{line}`)"),
            Command::Rejoin => format!("restores {node} from the backup"),
            Command::Restore => "restores all members from the backup".to_owned(),
            Command::RestoreAs(form) => {
                let whom = match form.reach {
                    Reach::All => "all members".to_owned(),
                    Reach::Together => "all members with one command".to_owned(),
                    Reach::OneByOne => format!("one member after the other within {lasts}"),
                    Reach::AllButOne => format!("all members but one, and that one after {lasts}"),
                    Reach::OnlyOne => format!("only {node}, and empties the others"),
                    Reach::Rejoin => node.to_owned(),
                };
                let origin = match form.origin {
                    Origin::Backup => "the backup".to_owned(),
                    Origin::Dump => "the dump".to_owned(),
                    Origin::Directory => format!("the directory of {node}"),
                };
                let disks = if form.has_new_disks {
                    ", on new disks"
                } else {
                    ""
                };
                let program = form
                    .version
                    .map_or(String::new(), |it| format!(", with {}", name(it)));
                let list = if form.has_old_list {
                    ", at first with an old list"
                } else {
                    ""
                };
                format!("uses {origin} to restore {whom}{disks}{program}{list} (`{line}`)")
            }
            Command::Interrupt { after, loses_power } => {
                let how = if loses_power {
                    "lose power during"
                } else {
                    "interrupt"
                };
                format!("will {how} the next command after {after} steps")
            }
        }
    }
}
