//! The pasc machine runs each message on two copies of the state, and stops before anything that differs can leave.
//!
//! It does no input or output, and has no clock. A host gives it frames, and delivers the frames that come back:
//!
//! | to | use |
//! | --- | --- |
//! | load a built program | [`file::read`], which gives a [`Program`] |
//! | start it | [`Process::start`] with [`Options`], in the mode [`Hardened`] or [`Plain`] |
//! | build and read messages | [`frame`], and [`wire`] for their [`Value`]s |
//! | handle them | [`Process::handle_batch`], which turns [`Input`]s into a [`Batch`] of frames and redo records |
//! | fire timers | [`timer`] |
//! | offer programs a function in Rust | [`extension`] |
//! | survive damaged memory | [`Process::enable_repair`] and [`Process::scrub`] |
//! | catch a defective core | [`cores`] |
//! | survive a restart | [`Process::snapshot`] and [`Recovery`] |
//!
//! A [`Failure`] is either a handler's mistake, after which the process continues, or detected corruption, which stops
//! it. The crate `pasc-embed` is a ready-made host. Compilers start with [`program::assemble`].
//!
//! This crate is internal to pasc, and has no stable API.

// The layers, from the bottom up. Each imports only from those above it in this list.
#[cfg(not(pasc_probe))]
pub mod extension;
// Both builds of the machine share one registry.
#[cfg(pasc_probe)]
pub use pasc_vm::extension;

mod base;

mod seam;

pub mod program;

pub mod memory;

mod values;

mod codec;

mod lane;

mod gate;

mod storage;

pub mod process;

pub mod mirror;

#[cfg(pasc_probe)]
pub mod probe;

pub use base::{check, cores, error, limits, seeded, trap};
pub use codec::{end, frame, timer, versions, wire};
pub use process::recovery::{self, Recovery};
pub use process::{Batch, Extent, Failure, Hardened, Input, Options, Plain, Process};
pub use program::{Program, file, float::Float, host_value::Value, types};
pub use program::{abi, assemble, instructions, natives, packing, signature, verify};
pub use storage::{released, upgrade};

pub mod record {
    //! Redo records and snapshots: the bytes that a host stores.

    pub use crate::gate::record::{RECORD_MAGIC, needs_sync};
    pub use crate::gate::record::{pages_start, version_of};
    pub use crate::storage::RecoveryError;
    pub use crate::storage::letter_case::version_without_case;
    pub use crate::storage::merge::Merge;
    pub use crate::storage::snapshot::{SNAPSHOT_MAGIC, SNAPSHOT_VERSION, snapshot_of};
    pub use crate::storage::{
        contents,
        redo::{each_run, epoch_after, following},
        snapshot::bytes_variable,
        stream,
    };
}
