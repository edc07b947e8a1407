//! `pasc backup`.

use pasc_console::exit::{Code, Failed};

#[derive(clap::Args)]
pub(crate) struct BackupArgs {}

pub(crate) fn backup(_: &BackupArgs) -> Result<Code, Failed> {
    Ok(Code::Usage)
}

#[derive(clap::Args)]
pub(crate) struct RestoreArgs {}

pub(crate) fn restore(_: &RestoreArgs) -> Result<Code, Failed> {
    Ok(Code::Usage)
}
