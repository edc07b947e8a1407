//! The seam in builds with fault injection.

mod draw;
pub(crate) mod followed;
pub(crate) mod recording;
pub mod session;
pub mod visitor;

pub(crate) use session::{keeps, point_at, seen, tick, touch};
pub(crate) use visitor::{Visit, Visitor};

/// A point between two writes of the machine: the name of the site, and what a fault can reach there.
macro_rules! point {
    ($site:expr, $reach:expr) => {
        $crate::seam::point_at($site, $reach)?
    };
}
pub(crate) use point;

/// A point that control does not leave by a jump: no message is under way.
macro_rules! rest {
    ($site:expr, $reach:expr) => {
        let _ = $crate::seam::point_at($site, $reach);
    };
}
pub(crate) use rest;
