//! A process under fault injection; only in builds with `cfg(pasc_probe)`.
//!
//! A [`session`] decides what happens at the points that the machine passes. A [`Machine`] wraps the process, so that a
//! campaign can inspect it, compare it and restore it from a checkpoint.

mod checkpoint;
mod machine;
mod parts;
mod scalars;

pub use crate::base::check::Check;
pub use crate::gate::defect::{Operation, set_defect};
pub use crate::process::Input;
pub use crate::seam::on::followed::Observer;
pub use crate::seam::on::recording::{Point, Recording};
pub use crate::seam::on::session::{self, Plan};
pub use crate::seam::on::visitor::{self, Change, Fault, Group, Place, Visitor};
pub use machine::{Judged, Machine, OldDamage};
