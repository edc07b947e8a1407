//! Gives further steps to a script that works through much data with few commands.
//!
//! Such a script needs time for each byte of its arguments and replies, and for commands that are long in themselves. Only its first
//! commands count, and only large ones, so an endless loop around small commands gets nothing.

const MAX_COMMANDS: u32 = 1_000;
/// A command, with its reply, earns nothing for this much.
const USUAL_BYTES: u64 = 1_000;
const USUAL_STEPS: u64 = 100_000;
/// This much data earns all the steps that there are.
const FULL_BYTES: u64 = 256 << 10;

#[derive(Default)]
pub(crate) struct Bulk {
    steps_per_byte: u64,
    /// What can still be earned.
    steps_left: u64,
    commands: u32,
}

impl Bulk {
    pub(crate) fn new(steps: u64) -> Bulk {
        Bulk {
            steps_per_byte: steps / FULL_BYTES,
            steps_left: steps,
            commands: 0,
        }
    }

    /// The steps for the script's arguments, or for a command that has moved these bytes and taken these steps.
    pub(crate) fn earn(&mut self, bytes: usize, steps: u64) -> u64 {
        if self.commands > MAX_COMMANDS {
            return 0;
        }
        self.commands += 1;
        let for_data = (bytes as u64)
            .saturating_sub(USUAL_BYTES)
            .saturating_mul(self.steps_per_byte);
        let earned = for_data
            .saturating_add(steps.saturating_sub(USUAL_STEPS))
            .min(self.steps_left);
        self.steps_left -= earned;
        earned
    }
}
