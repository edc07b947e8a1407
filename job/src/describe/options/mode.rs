//! The modes that `--mode` takes: the only list of them in the command.
//!
//! Users choose between `hardened` and `plain`. The help leaves out the other names of `hardened`.

use clap::builder::{PossibleValue, PossibleValuesParser, TypedValueParser};
pub use pasc_host::config::ModeName;

/// The mode if none is given.
pub const DEFAULT: &str = "hardened";

/// Name, meaning and help of each mode; those without help are hidden.
const MODES: [(&str, ModeName, &str); 4] = [
    (
        DEFAULT,
        ModeName::Hardened,
        "Run every handler on two copies of the state, and compare the results",
    ),
    (
        "plain",
        ModeName::Plain,
        "Run every handler once, without checks; faster, but a bit flip can go unnoticed",
    ),
    ("lockstep", ModeName::Hardened, ""),
    ("sequential", ModeName::Hardened, ""),
];

/// Every mode once.
pub const ALL: [ModeName; 2] = [ModeName::Plain, ModeName::Hardened];

/// Reads the value of `--mode`.
pub fn parser() -> impl TypedValueParser<Value = ModeName> {
    let values = MODES.map(|(name, _, help)| {
        let value = PossibleValue::new(name);
        match help {
            "" => value.hide(true),
            help => value.help(help),
        }
    });
    PossibleValuesParser::new(values).try_map(|given| named(&given).ok_or("no such mode"))
}

pub(super) fn named(given: &str) -> Option<ModeName> {
    let found = MODES.iter().find(|(name, ..)| *name == given);
    found.map(|(_, mode, _)| *mode)
}

pub(super) fn name_of(mode: ModeName) -> &'static str {
    match mode {
        ModeName::Plain => "plain",
        ModeName::Hardened => DEFAULT,
    }
}
