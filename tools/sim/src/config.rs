//! A cluster file as it is written, and how a seed draws from its ranges.

pub use pasc_host::cluster_file::*;
pub use pasc_host::config::{Durability, Kind, ModeName, Nodes, Port};

use crate::random::Random;
use pasc_host::Span;

/// A range from which a value can be drawn.
pub(crate) trait Draw<T> {
    fn draw(&self, random: &mut Random) -> T;
}

/// In microseconds.
impl Draw<u64> for Range<Span> {
    fn draw(&self, random: &mut Random) -> u64 {
        let [from, to] = self.ends();
        random.between(from.0, to.0)
    }
}

impl Draw<u32> for Range<u32> {
    fn draw(&self, random: &mut Random) -> u32 {
        let [from, to] = self.ends();
        random.between(from.into(), to.into()) as u32
    }
}
