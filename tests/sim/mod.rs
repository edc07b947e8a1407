//! The simulator and the model checker, on the small clusters in this folder.

mod command;
mod model;
mod outages;
mod small;
