//! Loads what is left of damaged files, and says what is lost.

use super::offline::{Offline, read_identity, server_of};
use crate::storage::view::View;
use crate::system::System;
use pasc_host::compact::{Origin, check_snapshot, snapshot_name};
use pasc_host::disk::Disk;
use pasc_host::replica::is_replicated;
use pasc_host::salvage::{Salvage, is_damage};
use std::io;
use std::sync::Arc;
use std::time::{Duration, UNIX_EPOCH};

impl Offline {
    /// Like [`Offline::load`], but stops at the first damage. Also returns sentences that say what is lost. If nothing is left,
    /// the error has the kind `InvalidData`.
    pub fn salvage(
        system: &Arc<dyn System>,
        disk: &impl Disk,
        node: &str,
        heirs: &[(&str, Origin)],
    ) -> io::Result<(Offline, String)> {
        Offline::salvage_view(
            system,
            &View::open(disk).map_err(io::Error::other)?,
            node,
            heirs,
        )
    }

    pub(super) fn salvage_view(
        system: &Arc<dyn System>,
        view: &View<impl Disk>,
        node: &str,
        heirs: &[(&str, Origin)],
    ) -> io::Result<(Offline, String)> {
        let mut salvage = Salvage::outline(view).map_err(io::Error::other)?;
        // A service's data is all in its program, so it can do without its Paxos server.
        let is_server = |address: &str| {
            heirs.iter().any(|(service, origin)| {
                is_replicated(&origin.program) && server_of(service) == address
            })
        };
        let is_lost = |(address, _): &(&str, Origin)| {
            is_server(address) && check_snapshot(view, address).is_err_and(|lost| is_damage(&lost))
        };
        let (emptied, kept): (Vec<_>, Vec<_>) = heirs.iter().cloned().partition(is_lost);
        let mut machines = salvage
            .load(view, &kept)
            .map_err(|lost| match is_damage(&lost) {
                true => io::Error::new(
                    io::ErrorKind::InvalidData,
                    format!("{lost}. The log is of no use without it, so nothing can be salvaged"),
                ),
                false => io::Error::other(lost),
            })?;
        let mut loss = describe_loss(
            &salvage,
            machines
                .iter_mut()
                .map(|it| it.last_input().1)
                .max()
                .unwrap_or(0),
        );
        let mut offline = Offline::of(system, &salvage.log, node, &kept, machines)?;
        offline.identity = read_identity(view).ok().flatten();
        for (address, origin) in emptied {
            offline.start_process(&origin)?;
            loss += &format!(
                " `{}` is unusable, so calls that the program had not saved yet may be lost.",
                snapshot_name(address)
            );
        }
        Ok((offline, loss))
    }
}

fn describe_loss(salvage: &Salvage, time: u64) -> String {
    let end = if time == 0 {
        "the first start".to_owned()
    } else {
        date(time)
    };
    match salvage.lost_batches() {
        Some(0) => format!("The state is as of {end}, and no later write is known."),
        Some(1) => format!("The state is as of {end}; at least 1 later batch of writes is lost."),
        Some(count) => {
            format!("The state is as of {end}; at least {count} later batches of writes are lost.")
        }
        None => format!("The state is as of {end}; all later writes are lost."),
    }
}

/// Formats microseconds since 1970. The formatter ends with the year 9999.
fn date(time: u64) -> String {
    let time = UNIX_EPOCH + Duration::from_micros(time.min(253_402_300_799_000_000));
    humantime::format_rfc3339_millis(time).to_string()
}
