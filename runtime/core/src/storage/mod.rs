//! The files of a data directory, over the calls of a [`FileSystem`](crate::system::FileSystem).

pub(crate) mod create;
pub mod cut;
pub mod directory;
pub mod files;
pub(crate) mod notes;
mod open_file;
pub(crate) mod room;
pub mod witness;
