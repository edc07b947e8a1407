//! The messages that answer no call, until the application takes them.

use crate::error::Error;
use std::collections::VecDeque;

const MAX_BYTES: usize = 32 << 20;

/// A message that is not the reply to a call, such as one from a timer's handler.
///
/// A `Durable` keeps a *letter*, which is a message to a `reliable mailbox`, on disk until it is acknowledged. All other events wait in
/// memory, so a crash can lose them. Beyond 32 MiB of those, the oldest are dropped, and [`Error::Lagged`] says how many.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct Event<Reply> {
    /// The address that the program sent it to.
    pub to: String,
    /// What the program sent.
    pub message: Reply,
    /// For a letter, a number that rises from one letter to the next. It stays the same if the letter comes again after a crash.
    pub id: Option<u64>,
}

#[derive(Default)]
pub(crate) struct Events {
    frames: VecDeque<Vec<u8>>,
    bytes: usize,
    dropped: u64,
    /// The first failure in the background that nobody has taken yet.
    failure: Option<String>,
}

impl Events {
    pub(crate) fn push(&mut self, frame: &[u8]) {
        self.bytes += frame.len();
        while self.bytes > MAX_BYTES && self.remove().is_some() {
            self.dropped += 1;
        }
        self.frames.push_back(frame.to_vec());
    }

    pub(crate) fn note_failure(&mut self, text: &str) {
        self.failure.get_or_insert_with(|| text.to_owned());
    }

    pub(crate) fn pop(&mut self) -> Result<Option<Vec<u8>>, Error> {
        if let Some(text) = self.failure.take() {
            return Err(Error::Background(text));
        }
        match std::mem::take(&mut self.dropped) {
            0 => Ok(self.remove()),
            dropped => Err(Error::Lagged(dropped)),
        }
    }

    #[cfg(feature = "durable")]
    pub(crate) fn oldest(&self) -> Option<&[u8]> {
        self.frames.front().map(Vec::as_slice)
    }

    fn remove(&mut self) -> Option<Vec<u8>> {
        let frame = self.frames.pop_front()?;
        self.bytes -= frame.len();
        Some(frame)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_oldest_events_are_dropped_and_counted() {
        let mut events = Events::default();
        (0..4).for_each(|byte| events.push(&vec![byte; MAX_BYTES / 2]));
        let taken = [(); 4].map(|()| events.pop().map(|frame| Some(frame?[0])));
        assert_eq!(
            taken,
            [Err(Error::Lagged(2)), Ok(Some(2)), Ok(Some(3)), Ok(None)]
        );
    }
}
