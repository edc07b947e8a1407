//! Checks a handler's outputs, for hosts that must not lose any.
//!
//! A damaged message to another process is simply dropped. But a skipped timer command would stop that timer for good, and
//! a skipped reply would make the next message pass for it.

use crate::guard::Damaged;
use crate::timers::Timers;
use pasc_vm::frame::Frame;
use pasc_vm::process::Outputs;
use pasc_vm::timer::Order;

const DAMAGED: Damaged = Damaged("an output");

/// Verifies all outputs, and returns the messages among them with their bytes.
pub fn verify(outputs: &[u8]) -> Result<Vec<(Frame<'_>, &[u8])>, Damaged> {
    let (mut outputs, mut messages) = (Outputs::new(outputs), Vec::new());
    for output in &mut outputs {
        if Order::parse(output).is_err() {
            messages.push((Frame::parse(output).map_err(|_| DAMAGED)?, output));
        }
    }
    outputs
        .bytes()
        .is_empty()
        .then_some(messages)
        .ok_or(DAMAGED)
}

/// Applies the timer commands among the outputs. To save time, it leaves the checksums of messages to their receivers.
pub(crate) fn set_timers(timers: &mut Timers, outputs: &[u8]) -> Result<(), Damaged> {
    let mut outputs = Outputs::new(outputs);
    for output in &mut outputs {
        let is_message = output.starts_with(&pasc_vm::frame::MAGIC);
        // `take` also returns `None` for a command that cancels its timer.
        if !is_message && timers.take(output).is_none() && Order::parse(output).is_err() {
            return Err(DAMAGED);
        }
    }
    outputs.bytes().is_empty().then_some(()).ok_or(DAMAGED)
}

#[cfg(test)]
#[allow(clippy::unwrap_used, reason = "a test may fail where it stands")]
mod tests {
    use super::*;
    use pasc_vm::frame::{self, Header};
    use pasc_vm::program::TimerId;
    use pasc_vm::timer::Setting;

    const DUE: Setting = Setting {
        deadline: 10,
        generation: 1,
    };

    fn message(number: u64) -> Vec<u8> {
        let header = Header {
            fingerprint: 7,
            incarnation: 0,
            number,
            sender: b"bank",
            destination: b"ann",
        };
        frame::build(&header, b"body").unwrap()
    }

    fn order(before: Setting, now: Setting) -> Vec<u8> {
        let timer = TimerId(0);
        Order { timer, now, before }.to_bytes(b"key")
    }

    fn flips(bytes: &[u8]) -> impl Iterator<Item = Vec<u8>> {
        (0..8 * bytes.len()).map(|bit| {
            let mut flipped = bytes.to_vec();
            flipped[bit / 8] ^= 1 << (bit % 8);
            flipped
        })
    }

    #[test]
    fn no_flipped_bit_hides_a_message() {
        let outputs = [message(1), order(Setting::NONE, DUE), message(3)].concat();
        let messages = verify(&outputs).unwrap();
        assert!(messages.iter().map(|(frame, _)| frame.number).eq([1, 3]));
        assert!(flips(&outputs).all(|flipped| verify(&flipped).is_err()));
    }

    #[test]
    fn no_flipped_bit_in_a_command_loses_its_timer() {
        let mut timers = Timers::default();
        for (before, now, due) in [(Setting::NONE, DUE, Some(10)), (DUE, Setting::NONE, None)] {
            let order = order(before, now);
            for flipped in flips(&order) {
                assert!(set_timers(&mut timers, &[message(1), flipped].concat()).is_err());
            }
            set_timers(&mut timers, &[message(1), order].concat()).unwrap();
            assert_eq!(timers.due(u64::MAX).map(|(deadline, _)| deadline), due);
        }
    }
}
