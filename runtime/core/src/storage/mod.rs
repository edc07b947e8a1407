//! The files of a data directory, over the calls of a [`FileSystem`](crate::system::FileSystem).

pub mod aside;
pub(crate) mod change;
pub mod cut;
pub mod directory;
pub mod files;
pub(crate) mod manifest;
pub(crate) mod notes;
mod open_file;
pub(crate) mod room;
pub(crate) mod view;
pub(crate) mod volume;
pub mod witness;
