//! What one process was given and sent in a run, so that `pasc run` can repeat it alone.
//!
//! A recording holds what the process remembers. Inputs that a crash made it forget are left out, with what was
//! sent after them; so are inputs that it refused, or that a bit flip made it drop.

use pasc_traces::Record;
use pasc_vm::process::Options;
use pasc_vm::timer::{self, Order, Setting};

/// A recording.
#[derive(Clone, Debug)]
pub struct Recording {
    /// What the process was started with last.
    pub options: Options,
    /// Its inputs.
    pub inputs: Vec<Record>,
    /// The messages that it sent, with the ordinals of the inputs that they follow from.
    pub outputs: Vec<(u64, Vec<u8>)>,
}

impl Recording {
    /// Nothing recorded yet.
    pub(crate) fn new(options: Options) -> Recording {
        Recording {
            options,
            inputs: Vec::new(),
            outputs: Vec::new(),
        }
    }

    /// Adds an input that the process took. Timers are kept by name and key, as a trace has them.
    pub(crate) fn input(&mut self, ordinal: u64, time: u64, bytes: &[u8]) {
        let named = |(order, key): (Order, &[u8])| {
            let order = Order {
                timer: order.timer,
                now: Setting::NONE,
                before: Setting::NONE,
            };
            order.to_bytes(key)
        };
        let bytes = Order::parse(bytes).map_or_else(|_| bytes.to_vec(), named);
        self.inputs.push(Record::new(ordinal, time, bytes));
    }

    /// Adds what the process sent after an input; orders about timers are no messages.
    pub(crate) fn outputs<'b>(&mut self, ordinal: u64, sent: impl Iterator<Item = &'b [u8]>) {
        let messages = sent.filter(|bytes| !bytes.starts_with(&timer::MAGIC));
        self.outputs
            .extend(messages.map(|bytes| (ordinal, bytes.to_vec())));
    }

    /// The process started again, and remembers its inputs up to this one.
    pub(crate) fn restarted(&mut self, options: &Options, last: u64) {
        self.options = options.clone();
        self.inputs.retain(|record| record.ordinal <= last);
        self.outputs.retain(|(ordinal, _)| *ordinal <= last);
    }
}
