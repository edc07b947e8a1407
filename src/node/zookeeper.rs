//! `pasc zookeeper`.

use pasc_console::exit::{Code, Failed};

#[derive(clap::Args)]
pub(crate) struct ZookeeperArgs {}

pub(crate) fn zookeeper(_: &ZookeeperArgs) -> Result<Code, Failed> {
    Ok(Code::Usage)
}
