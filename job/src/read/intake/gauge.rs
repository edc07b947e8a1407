//! Warns one side before it runs out of a pipe's bytes.
//!
//! A parser waits deep inside a step, where a run cannot commit. So the last bytes that have arrived, the *tail*, are held back until the
//! parser has used up the others. A step that takes the tail finds a record in it, and only a later step can have to wait. Both sides get
//! the same pieces, so their gauges change in the same step.

use super::Source;
use super::stream::PIECE_BYTES;
use memchr::memrchr;
use std::io::{self, BufRead, BufReader, Read};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};

/// A tail has at least this many bytes, for records that are binary, compressed or have several lines.
const TAIL_BYTES: usize = 1024;

/// How far one side has read its pipes. It has its own cache line, because the side looks at it in each step.
#[derive(Default)]
#[repr(align(128))]
pub(crate) struct Gauge {
    is_low: AtomicBool,
    refills: AtomicU64,
}

impl Gauge {
    /// Whether the side's next step may have to wait for a pipe.
    #[inline]
    pub(crate) fn is_low(&self) -> bool {
        self.is_low.load(Ordering::Relaxed)
    }

    /// How often the side has asked a pipe for more bytes.
    pub(crate) fn refills(&self) -> u64 {
        self.refills.load(Ordering::SeqCst)
    }

    /// Leaves a source as it is if it never waits.
    pub(crate) fn attach(self: &Arc<Gauge>, source: Box<dyn Source>) -> Box<dyn Source> {
        if !source.can_block() {
            return source;
        }
        Box::new(Gauged {
            input: BufReader::with_capacity(PIECE_BYTES, source),
            gauge: self.clone(),
        })
    }
}

struct Gauged {
    input: BufReader<Box<dyn Source>>,
    gauge: Arc<Gauge>,
}

impl Source for Gauged {}

impl Read for Gauged {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        if self.input.buffer().is_empty() {
            self.gauge.refills.fetch_add(1, Ordering::SeqCst);
        }
        let bytes = self.input.fill_buf()?;
        let start = tail_start(bytes);
        let is_tail = start == 0 && !bytes.is_empty();
        self.gauge.is_low.store(is_tail, Ordering::Relaxed);
        let mut offered = if is_tail { bytes } else { &bytes[..start] };
        let count = offered.read(buffer)?;
        self.input.consume(count);
        Ok(count)
    }
}

/// The tail includes the last whole line, however long that is.
fn tail_start(bytes: &[u8]) -> usize {
    let last_break = memrchr(b'\n', bytes).unwrap_or(0);
    let last_line = memrchr(b'\n', &bytes[..last_break]).map_or(0, |before| before + 1);
    last_line.min(bytes.len().saturating_sub(TAIL_BYTES))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::read::intake::stream::taps;
    use std::io::Cursor;

    /// Reads the whole lines of one piece as a parser does. Returns how many of them were read with a low gauge.
    fn lines_in_tail(line_bytes: usize, lines: usize, rest_bytes: usize) -> usize {
        let line = "x".repeat(line_bytes - 1) + "\n";
        let piece = line.repeat(lines) + &"y".repeat(rest_bytes);
        let [tap, _] = taps(Box::new(Cursor::new(piece)));
        let gauge = Arc::new(Gauge::default());
        let mut input = BufReader::new(gauge.attach(tap));
        let mut low = 0;
        for _ in 0..lines {
            assert_eq!(input.skip_until(b'\n').ok(), Some(line_bytes));
            low += usize::from(gauge.is_low());
        }
        assert!(gauge.is_low() && gauge.refills() == 1);
        assert_eq!(io::read_to_string(input).ok(), Some("y".repeat(rest_bytes)));
        assert!(!gauge.is_low(), "nothing waits after the end");
        low
    }

    #[test]
    fn the_gauge_is_low_after_the_last_whole_line_and_only_shortly_before() {
        assert_eq!(lines_in_tail(64, 1000, 0), TAIL_BYTES / 64);
        assert_eq!(lines_in_tail(64, 3, 10), 3);
        assert_eq!(lines_in_tail(64, 1000, 5000), 1);
        assert_eq!(lines_in_tail(20_000, 4, 10), 1);
    }
}
