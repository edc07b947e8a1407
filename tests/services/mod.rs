//! Replicated services. The Python scripts in this folder run them on real nodes.

mod programs;
mod search;
