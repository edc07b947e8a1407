//! What a campaign runs: the workload, the settings, and the errors if they cannot be used.

pub(crate) mod error;
pub(crate) mod inputs;
mod old_damage;
pub(crate) mod presets;
pub(crate) mod settings;
pub(crate) mod workload;
