//! The options that every command has.

use clap::{Args, ValueEnum};
use pasc_console::report;

#[derive(Args)]
pub struct Global {
    /// When to use colours in errors, warnings and summaries
    #[arg(
        long,
        value_enum,
        default_value = "auto",
        global = true,
        value_name = "WHEN"
    )]
    #[arg(display_order = 1000, hide_short_help = true)]
    color: Colour,
}

/// When messages for people have colours.
#[derive(Clone, Copy, PartialEq, Eq, Debug, ValueEnum)]
enum Colour {
    /// On a terminal, unless NO_COLOR is set or TERM is `dumb`
    Auto,
    /// Always
    Always,
    /// Never
    Never,
}

impl Global {
    pub fn apply(&self) {
        report::choose_colours(match self.color {
            Colour::Auto => None,
            Colour::Always => Some(true),
            Colour::Never => Some(false),
        });
    }
}
