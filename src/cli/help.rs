//! Lists the commands by task in `pasc --help`. clap can group only options.

use clap::Command;

/// Each heading with its first command. A group lasts until the next one begins.
const GROUPS: [(&str, &str); 6] = [
    ("Write a program", "new"),
    ("Test it", "test"),
    ("Run servers", "serve"),
    ("Operate a cluster", "status"),
    ("Save and move data", "backup"),
    ("Set up your shell", "completions"),
];

pub(crate) fn with_groups(command: Command) -> Command {
    // A command gets its description together with its options.
    let mut built = command.clone().disable_help_subcommand(true);
    built.build();
    let mut groups: Vec<String> = Vec::new();
    for shown in built.get_subcommands().filter(|it| !it.is_hide_set()) {
        let name = shown.get_name();
        groups.extend(
            GROUPS
                .iter()
                .find(|it| it.1 == name)
                .map(|it| format!(" {}:\n", it.0)),
        );
        if let Some(group) = groups.last_mut() {
            *group += &format!("  {name:<11}  {}\n", shown.get_about().unwrap_or_default());
        }
    }
    // Scripts take the first empty line for the end of the list, so the lines between the groups have a space.
    let list = groups.join(" \n");
    command.help_template(format!("{{about-with-newline}}\n{{usage-heading}} {{usage}}\n\nCommands:\n{list}\nOptions:\n{{options}}{{after-help}}"))
}
