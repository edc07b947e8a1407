//! Decodes many lines at once, which costs far less than one short line after another.

use memchr::{memchr, memrchr};
use pasc_traces::records::block::CHUNK_BYTES;

/// Only a single line makes a batch longer.
const BATCH_BYTES: usize = 1 << 13;

/// A copy of the first lines of a window. Whoever skips a line here also skips it there.
#[derive(Default)]
pub(super) struct Batch {
    /// Each line ends with `\n`, and a chunk of padding follows the last.
    text: String,
    taken: usize,
}

impl Batch {
    /// The lines that are left, with their padding. `None` if the next one is unfinished or not UTF-8; the caller then decodes it alone.
    #[inline(always)]
    pub(super) fn lines(&mut self, window: &[u8]) -> Option<&str> {
        if self.taken + CHUNK_BYTES >= self.text.len() {
            self.fill(window)?;
        }
        self.text.get(self.taken..)
    }

    /// The text from the line after the next one on. It may be empty.
    #[inline]
    pub(super) fn later_lines(&self) -> &[u8] {
        let rest = self.text.as_bytes().get(self.taken..).unwrap_or_default();
        memchr(b'\n', rest).map_or(&[], |end| &rest[end + 1..])
    }

    /// Skips a line of this length and its `\n`.
    #[inline(always)]
    pub(super) fn skip_line(&mut self, length: usize) {
        self.taken += length + 1;
    }

    #[inline(never)]
    fn fill(&mut self, window: &[u8]) -> Option<()> {
        let start = &window[..window.len().min(BATCH_BYTES)];
        let end = memrchr(b'\n', start).or_else(|| memchr(b'\n', window))?;
        let text = simdutf8::basic::from_utf8(&window[..=end]).ok()?;
        text.clone_into(&mut self.text);
        self.text.extend(['0'; CHUNK_BYTES]);
        self.taken = 0;
        Some(())
    }
}
