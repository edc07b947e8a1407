//! The parts of each stage that other crates use to read other systems' files.

pub use crate::messages::find_message;
pub use crate::options::{FieldOptions, Options, TableOptions, Text};
pub use crate::output::{Lines, Looks, MessageWriter};
pub use crate::plan::path::named;
pub use crate::records::members::{Member, Members, Raw, minified};
pub use crate::records::{Found, Layout, Records, Wanted};
pub use crate::stream::Stream;
pub use encoding_rs::Encoding;
