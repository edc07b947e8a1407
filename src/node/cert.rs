//! `pasc cert`.

use pasc_console::exit::{Code, Failed};

#[derive(clap::Args)]
pub(crate) struct CertArgs {}

pub(crate) fn cert(_: &CertArgs) -> Result<Code, Failed> {
    Ok(Code::Usage)
}
