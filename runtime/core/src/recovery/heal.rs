//! Lets a replica start although its files are damaged, as `pasc restore --salvage --rejoin` would.

use super::offline::Offline;
use super::open::Opener;
use crate::identity::{Holdings, Identity};
use crate::storage::create::replace_damaged_state;
use crate::storage::notes::{self, IDENTITY};
use pasc_host::compact::Origin;
use pasc_host::config::Durability;
use std::io::{self, ErrorKind};

/// Keeps the state before the damage, or else starts empty, and tells the processes. Returns what to tell the operator.
pub(super) fn heal(opener: &Opener) -> io::Result<String> {
    let (files, node) = (&opener.files, &opener.settings.node);
    let system = files.system();
    let residents = opener.residents.iter();
    let kept = residents.filter(|it| it.durability != Durability::None);
    let heirs: Vec<(&str, Origin)> = kept
        .map(|it| (it.origin.options.own_address.as_str(), it.origin.clone()))
        .collect();
    let (mut offline, loss) = match Offline::salvage(system, files, node, &heirs) {
        Err(error) if error.kind() == ErrorKind::InvalidData => {
            (Offline::start(system, opener.residents)?, None)
        }
        salvaged => {
            let (mut offline, loss) = salvaged?;
            offline.restore(false)?;
            (offline, Some(loss))
        }
    };
    offline.announce_loss()?;
    let saved = notes::read::<Identity>(files, IDENTITY).ok().flatten();
    let identity = saved.and_then(|saved| saved.rejoining(node, system.random()));
    // Without a token, it helps to found no new identity, and waits for that of its peers.
    let identity = identity.unwrap_or_else(|| opener.new_identity(Holdings::NoDisk));
    let machines = offline.machines();
    let aside = replace_damaged_state(files, &identity, machines, loss.is_some())?;
    Ok(format!(
        "They are now in {}. {} The node gets the rest from its peers; writes that no peer has are lost. Check the disk",
        aside.display(),
        loss.unwrap_or_else(|| "Nothing could be salvaged.".to_owned())
    ))
}
