//! Loads what is left of damaged files, and says what is lost.

use super::Error;
use super::offline::{Offline, read_identity};
use crate::service::addresses::server_of;
use crate::service::is_replicated;
use crate::storage::view::View;
use crate::system::System;
use pasc_host::compact::{Origin, check_snapshot, snapshot_name};
use pasc_host::disk::Disk;
use pasc_host::machine::Machine;
use pasc_host::salvage::{Salvage, is_damage};
use pasc_vm::Value;
use std::sync::Arc;
use std::time::{Duration, UNIX_EPOCH};

impl Offline {
    /// Like [`Offline::load`], but stops at the first damage. Also returns sentences that say what is lost.
    pub fn salvage(
        system: &Arc<dyn System>,
        disk: &impl Disk,
        node: &str,
        heirs: &[(&str, Origin)],
    ) -> Result<(Offline, String), Error> {
        Offline::salvage_view(system, &View::open_anyway(disk)?, node, heirs)
    }

    pub(super) fn salvage_view(
        system: &Arc<dyn System>,
        view: &View<impl Disk>,
        node: &str,
        heirs: &[(&str, Origin)],
    ) -> Result<(Offline, String), Error> {
        let mut salvage = Salvage::outline(view)?;
        // A service's data is all in its program, and at first also in the log of its Paxos server. So it may do without one of them.
        let is_damaged =
            |address: &String| check_snapshot(view, address).is_err_and(|lost| is_damage(&lost));
        let services = heirs
            .iter()
            .filter(|(_, origin)| is_replicated(&origin.program));
        let lost = Vec::from_iter(services.filter_map(|(service, _)| {
            [server_of(service), service.to_string()]
                .into_iter()
                .find(is_damaged)
        }));
        let (emptied, kept): (Vec<_>, Vec<_>) = heirs
            .iter()
            .cloned()
            .partition(|(address, _)| lost.iter().any(|it| it == address));
        let mut machines = salvage
            .load(view, &kept)
            .map_err(|lost| match is_damage(&lost) {
                true => Error::NothingLeft(lost.to_string()),
                false => Error::Files(lost),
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
            let problem = format!("`{}` is unusable", snapshot_name(address));
            if !is_replicated(&origin.program) {
                loss += &format!(
                    " {problem}, so calls that the program had not saved yet may be lost."
                );
            } else if offline
                .machine(&server_of(&origin.options.own_address))
                .is_some_and(has_whole_log)
            {
                loss += &format!(" {problem}, so the program executes all calls again.");
            } else {
                return Err(Error::NothingLeft(problem));
            }
            offline.start_process(&origin)?;
        }
        Ok((offline, loss))
    }
}

fn has_whole_log(server: &mut Machine) -> bool {
    matches!(server.variable("log"), Ok(Some(Value::Map(votes))) if votes.iter().any(|(slot, _)| *slot == Value::Int(0)))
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
