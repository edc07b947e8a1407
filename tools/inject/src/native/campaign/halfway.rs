//! The state between the two inputs of a batch. A fault can make a batch end early, so that only the first one is committed.

use crate::native::child::options;
use crate::native::child::protocol::{Digest, Event, Given};
use pasc_vm::process::{Hardened, Input, Process};

/// The state copies after the first run of an event, if the `lost` events are left out. It uses single messages, and no batch.
pub(super) fn copies(given: &Given, lost: &[usize], event: usize) -> Option<Vec<Digest>> {
    let mut process = Process::<Hardened>::start(&given.program, &options(given).ok()?).ok()?;
    for (index, earlier) in given.events.get(..=event)?.iter().enumerate() {
        let Event::Input(input) = earlier else {
            return None;
        };
        let is_intact = Input::new(input.ordinal, input.time, &input.frame).crc == input.crc;
        if lost.contains(&index) || !is_intact {
            continue;
        }
        for run in 0..=u64::from(index < event) {
            // An input that fails leaves the state as it is.
            let _ = process.handle(&Input::new(
                2 * input.ordinal + run,
                input.time,
                &input.frame,
            ));
        }
    }
    Some(Digest::of_each(&process.copies()))
}
