//! The named campaigns of `--campaign`. Each selects faults that are hard to detect, by their place.

macro_rules! presets {
    ($($label:literal [$($part:literal)*] $text:literal;)+) => {
        /// For each named campaign: its name, the parts of place names that it selects, and its purpose.
        pub const PRESETS: &[(&str, &[&str], &str)] = &[$(($label, &[$($part),*], $text)),+];
    };
}

presets! {
    "skipped-lane" ["phase" "region" "position" "block.start"]
        "does a jump that skips a lane, or repeats one, commit or send something?";
    "code" ["code" "fixed" "type." "handler." "message." "timer." "limit." "record" "handlers"]
        "bytecode, constants, tables and limits, before and between phases";
    "bases" ["wire" "apart"]
        "does a lane that works on the other lane's memory go unnoticed?";
    "outputs" ["outbox" "output" "emit."]
        "outputs' bytes, lengths and cursors between CRC and hand-over";
    "checks" ["token" "progress" "trail" "result" "epoch" "noted" "turn." "halt" "signature" "stamp" "poison"]
        "what the checks themselves look at";
    "input" ["frame" "ordinal" "input" "time" "kind" "chosen" "sender" "message" "decoded_words"]
        "the input between CRC check, decoding and run";
    "state" ["state"]
        "each word of either copy";
    "growth" []
        "every place, in the messages with which the state's containers grow and rehash";
}

/// The campaign that chooses messages, and not places.
pub const GROWTH: &str = "growth";

/// The parts of names of a campaign.
pub fn preset(label: &str) -> Option<&'static [&'static str]> {
    let found = PRESETS.iter().find(|(name, ..)| *name == label);
    found.map(|(_, parts, _)| *parts)
}
