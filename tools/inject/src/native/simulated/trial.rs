//! A child with one fault. It compares what the nodes do with the run without a fault, and tells its parent how that ends.
//!
//! The child may crash at any moment. So it reports each stage that it reaches, and the last report counts.

use super::code::Code;
use super::operand::Bit;
use super::{Effect, Verdict};
use crate::framework::watch::Wish;
use iced_x86::{Formatter, IntelFormatter};
use std::io::{PipeWriter, Write};
use std::time::Duration;

// Virtual microseconds after the fault. A quick trial ends unless the run has taken another course by then.
const QUICK_END: u64 = 400_000;
const RESTART: u64 = 1_200_000;
const END: u64 = 3_200_000;

/// A line in the parent's pipe must stay below `PIPE_BUF`, or the workers' lines would mix.
const MAX_CHARACTERS: usize = 400;

/// The effect if the child ends now, the place of the fault, and the simulator's complaint.
pub(super) type Report = (Effect, String, String);

pub(super) struct Trial {
    pub(super) victim: usize,
    /// How many instructions to run before the fault. This reaches the libraries that the host calls.
    pub(super) steps_left: u64,
    /// Whether to restart the node even if the fault seems to be masked.
    pub(super) is_thorough: bool,
    pub(super) began: u64,
    /// The processor time of a whole run without a fault.
    pub(super) usual_time: Duration,
    pub(super) parent: PipeWriter,
    /// Empty until the bit has flipped.
    pub(super) place: String,
    pub(super) has_diverged: bool,
    pub(super) has_restarted: bool,
}

pub(super) fn exit() -> ! {
    // SAFETY: it ends the process without running any code of the one that it was forked from.
    unsafe { libc::_exit(0) }
}

/// Ends the process with a signal after this much processor time.
pub(super) fn limit_time(time: Duration) {
    let span = |time: Duration| libc::timeval {
        tv_sec: time.as_secs().cast_signed(),
        tv_usec: time.subsec_micros().into(),
    };
    let timer = libc::itimerval {
        it_interval: span(Duration::ZERO),
        it_value: span(time),
    };
    // SAFETY: the call only reads `timer`.
    unsafe { libc::setitimer(libc::ITIMER_PROF, &timer, std::ptr::null_mut()) };
}

fn shortened(text: &str) -> String {
    text.chars().take(MAX_CHARACTERS).collect()
}

impl Trial {
    pub(super) fn inject(&mut self, code: &Code, place: u64, bit: &Bit) {
        let ((function, offset), mut text) = (code.function(place), String::new());
        for instruction in code.decode(place).take(1) {
            IntelFormatter::new().format(&instruction, &mut text);
        }
        self.place = shortened(&format!("{} at `{text}`, {function}+{offset:#x}", bit.name));
        self.report(Effect::Stopped, "");
        limit_time(self.usual_time / 2);
        bit.flip();
    }

    fn report(&mut self, effect: Effect, problem: &str) {
        let report: Report = (effect, self.place.clone(), shortened(problem));
        let line = serde_json::to_string(&report).unwrap_or_default() + "\n";
        let _ = self.parent.write_all(line.as_bytes());
    }

    fn end(&mut self, effect: Effect, problem: &str) -> ! {
        if !self.place.is_empty() {
            self.report(effect, problem);
        }
        exit()
    }

    /// The nodes have done something else than in the run without a fault.
    pub(super) fn note_difference(&mut self) {
        if !self.has_diverged && !self.has_restarted {
            self.has_diverged = true;
            self.go_to_the_end();
        }
    }

    fn go_to_the_end(&mut self) {
        self.report(Effect::Undecided, "");
        limit_time(4 * self.usual_time);
    }

    pub(super) fn note_stop(&mut self, node: usize) {
        if node == self.victim && !self.has_diverged && !self.has_restarted {
            self.end(Effect::Stopped, "");
        }
    }

    pub(super) fn before_event(&mut self, time: u64) -> Wish {
        match time - self.began {
            QUICK_END.. if !self.has_diverged && !self.is_thorough => self.end(Effect::Masked, ""),
            END.. => Wish::End,
            RESTART.. if !self.has_restarted => {
                self.has_restarted = true;
                self.go_to_the_end();
                Wish::Restart(self.victim)
            }
            _ => Wish::GoOn,
        }
    }

    pub(super) fn finish(&mut self, verdict: Result<Verdict, String>) -> ! {
        match verdict {
            Ok(Verdict::Sound) if self.has_diverged => self.end(Effect::Tolerated, ""),
            Ok(Verdict::Undecided(why)) if self.has_diverged => self.end(Effect::Undecided, &why),
            Ok(Verdict::Sound | Verdict::Undecided(_)) => self.end(Effect::Masked, ""),
            Ok(Verdict::Stalled(problem)) => self.end(Effect::Stalled, &problem),
            Ok(Verdict::Wrong(problem)) => self.end(Effect::Silent, &problem),
            // The simulator refuses to go on if a node cannot be set up at all.
            Err(_) if !self.has_diverged => self.end(Effect::Stopped, ""),
            Err(problem) => self.end(Effect::Undecided, &problem),
        }
    }
}
