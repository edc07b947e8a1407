//! Decodes many lines at once, which costs far less than one short line after another.

use pasc_traces::records::block::{CHUNK_BYTES, Chunk};

const MAX_BATCH_BYTES: usize = 1 << 13;

/// A copy of the first lines of a window. Whoever takes a line also skips it there.
#[derive(Default)]
pub(super) struct Batch {
    /// Each line ends with `\n`, and a chunk of padding follows the last.
    text: String,
    taken: usize,
}

impl Batch {
    /// The next line, without its `\n`. `None` if it is long, unfinished or not UTF-8; the caller then decodes it alone.
    #[inline]
    pub(super) fn take_line(&mut self, window: &[u8]) -> Option<&str> {
        if self.taken + CHUNK_BYTES >= self.text.len() {
            self.fill(window)?;
        }
        let start = self.taken;
        let mut end = start;
        loop {
            let breaks = Chunk(self.text.as_bytes().get(end..)?.first_chunk()?).equal_to(b'\n');
            if breaks != 0 {
                end += breaks.trailing_zeros() as usize;
                self.taken = end + 1;
                return Some(&self.text[start..end]);
            }
            end += CHUNK_BYTES;
        }
    }

    #[inline(never)]
    fn fill(&mut self, window: &[u8]) -> Option<()> {
        let end = memchr::memrchr(b'\n', &window[..window.len().min(MAX_BATCH_BYTES)])?;
        let text = simdutf8::basic::from_utf8(&window[..=end]).ok()?;
        text.clone_into(&mut self.text);
        self.text.push_str(super::cells::PADDING);
        self.taken = 0;
        Some(())
    }
}
