//! What the command lines of several subcommands share.

pub(crate) mod help;
#[cfg(feature = "inject")]
pub(crate) mod inject;

use pasc_console::exit::Failed;

pub(crate) const EXIT_CODES: &str = "\
Exit codes:
  0  success
  1  a problem was found, such as an error in a program, a failed test or a violated invariant
  2  wrong arguments or settings
  3  runtime error in a handler
  4  trap: corruption was detected
  5  a file cannot be read or written, or is malformed
  6  undecided: a limit was reached before the result was known

To list the options of a command, run `pasc help COMMAND`.";

/// The exit codes and what they mean, in words without signs that have a meaning in a manual page.
pub(crate) fn exit_codes() -> impl Iterator<Item = (&'static str, &'static str)> {
    let lines = EXIT_CODES
        .lines()
        .skip(1)
        .take_while(|line| !line.is_empty());
    lines.filter_map(|line| line.trim_start().split_once("  "))
}

/// The error for a command whose Cargo feature is turned off.
pub(crate) fn left_out(command: &str, feature: &str) -> Failed {
    Failed::usage(format!(
        "this build has no `pasc {command}`; build pasc with the Cargo feature `{feature}`"
    ))
}

/// Acts on `--two-cores`. Call it before any program is compiled.
pub(crate) fn use_two_cores() -> Result<[usize; 2], Failed> {
    pasc_node::use_two_cores().map_err(|why| match pasc_node::memory::refusals() {
        0 => Failed::usage(format!("`--two-cores` is not possible here: {why}")),
        _ => Failed::io(why),
    })
}
