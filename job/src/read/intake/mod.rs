//! The way in: gives each of two parsers its own copy of a file.
//!
//! A checksum would leave the bytes unprotected until it is computed. So the kernel delivers them twice, each time on the core of the
//! parser that gets them. A damaged copy, count or position reaches only one parser, whose records then differ from the other's. Both
//! get the same end, even if the file grows.

pub mod command;
mod file;
mod gauge;
mod stream;
mod twins;

pub use file::SystemFile;
pub(crate) use gauge::Gauge;

use crate::run::shared::Shared;
use std::collections::VecDeque;
use std::io::{self, Cursor, Read};
use std::path::{Path, PathBuf};
use std::sync::Arc;

/// The bytes of one file.
pub trait Source: Read + Send {
    /// Two independent readers of the same bytes. `None` unless this is a regular file.
    fn twins(&self) -> Option<io::Result<[Box<dyn Source>; 2]>> {
        None
    }

    /// Whether a read may have to wait for a writer.
    fn can_block(&self) -> bool {
        false
    }

    /// Returns the next bytes without consuming them. `None` if this source cannot do that.
    fn peek(&mut self, _buffer: &mut [u8]) -> Option<io::Result<usize>> {
        None
    }
}

impl<T: AsRef<[u8]> + Send> Source for Cursor<T> {}

pub type Opener = Arc<dyn Fn(&Path) -> io::Result<Box<dyn Source>> + Send + Sync>;

/// Opens a file, or stdin for `-`.
pub fn open(path: &Path) -> io::Result<Box<dyn Source>> {
    Ok(Box::new(SystemFile::open(path)?))
}

/// An opener of the system's files for each of two sides.
pub fn way_in() -> [Opener; 2] {
    shared(Arc::new(open))
}

/// The files that the other side has opened for one side.
type Waiting = VecDeque<(PathBuf, Box<dyn Source>)>;

/// An opener for each of two parsers. The first to ask for a file opens it for both.
pub(crate) fn shared(open: Opener) -> [Opener; 2] {
    let waiting: Shared<[Waiting; 2]> = Shared::default();
    [0, 1].map(|side| -> Opener {
        let (open, waiting) = (open.clone(), waiting.clone());
        Arc::new(move |path| {
            let mut waiting = waiting.lock();
            if let Some((_, own)) = waiting[side].pop_front_if(|(opened, _)| opened == path) {
                return Ok(own);
            }
            let source = open(path)?;
            let mut both = source.twins().unwrap_or_else(|| Ok(stream::taps(source)))?;
            both.swap(0, side);
            let [own, other] = both;
            waiting[1 - side].push_back((path.to_owned(), other));
            Ok(own)
        })
    })
}
