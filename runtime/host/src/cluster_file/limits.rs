//! Limits for the numbers of a cluster file: what sizes memory or bounds a loop has a greatest value, and what
//! would make a run check nothing is refused.

use super::Config;
use super::Range;
use std::collections::BTreeSet;
use std::ops::RangeInclusive;

/// The most processes and clients of a cluster.
pub const MAX_ENDPOINTS: usize = 1000;
/// The most planned faults of a kind; each is kept from the start of a run.
const MAX_FAULTS: u64 = 100_000;
/// The most operations of a run; the history keeps each until the end.
pub const MOST_OPERATIONS: u64 = 1_000_000;
/// The most keys; each is read at the end.
const MAX_KEYS: u64 = 100_000;
/// The most steps of a check; each takes some 50 bytes.
const MOST_STEPS: u64 = 20_000_000;

impl Config {
    /// Checks what needs no program. The error is a sentence.
    pub fn check(&self) -> Result<(), String> {
        if self.process.is_empty() {
            return Err("a cluster has at least one [[process]]".to_owned());
        }
        self.check_numbers()?;
        self.check_faults()?;
        self.check_tls()?;
        if let Some(http) = &self.http {
            http.check(self).map_err(|why| format!("[http]: {why}"))?;
        }
        let total: usize = self.process.iter().map(|kind| kind.numbers().len()).sum();
        if total > MAX_ENDPOINTS {
            return Err(format!(
                "a cluster has at most {MAX_ENDPOINTS} processes and clients"
            ));
        }
        let mut names = BTreeSet::new();
        match self.process.iter().find(|kind| !names.insert(&kind.name)) {
            Some(kind) => Err(format!("two [[process]] have the name `{}`", kind.name)),
            None => Ok(()),
        }
    }

    fn check_faults(&self) -> Result<(), String> {
        for (key, params) in [
            ("stale_params", &self.faults.stale_params),
            ("changed_params", &self.faults.changed_params),
        ] {
            let is_unknown = |name: &&String| self.process.iter().all(|kind| kind.name != **name);
            if let Some(name) = params.keys().find(is_unknown) {
                return Err(format!("`faults.{key}`: there is no process `{name}`"));
            }
        }
        if self.faults.drain_until_equal.is_some() && !self.faults.drain {
            return Err("`faults.drain_until_equal` needs `faults.drain = true`".to_owned());
        }
        Ok(())
    }

    fn check_numbers(&self) -> Result<(), String> {
        let Config {
            network,
            disk,
            clocks,
            faults,
            checks,
            ..
        } = self;
        for (name, probability) in [
            ("network.loss", network.loss),
            ("network.duplicate", network.duplicate),
            ("network.reorder", network.reorder),
            ("network.split", network.split),
        ] {
            if !(0.0..=1.0).contains(&probability) {
                return Err(format!("`{name}` is a probability, from 0 to 1"));
            }
        }
        let mut lists = vec![
            ("network.delay", is_ordered(&network.delay)),
            ("disk.sync", is_ordered(&disk.sync)),
            ("faults.down", is_ordered(&faults.down)),
            ("faults.cut", is_ordered(&faults.cut)),
            ("faults.restart", is_ordered(&faults.restart)),
            ("faults.lasts", is_ordered(&faults.lasts)),
            ("faults.slow_sync", is_ordered(&faults.slow_sync)),
            ("faults.backup_age", is_ordered(&faults.backup_age)),
            ("faults.clock_error", is_ordered(&faults.clock_error)),
        ];
        let planned = [
            ("faults.crashes", &faults.crashes),
            ("faults.partitions", &faults.partitions),
            ("faults.leader", &faults.leader),
            ("faults.asc", &faults.asc),
            ("faults.corrupt", &faults.corrupt),
            ("faults.disk", &faults.disk),
            ("faults.power_cuts", &faults.power_cuts),
            ("faults.damaged_disks", &faults.damaged_disks),
            ("faults.restarts", &faults.restarts),
            ("faults.disk_errors", &faults.disk_errors),
            ("faults.full_disks", &faults.full_disks),
            ("faults.memory_shortages", &faults.memory_shortages),
            ("faults.interruptions", &faults.interruptions),
            ("faults.stale_files", &faults.stale_files),
            ("faults.replacements", &faults.replacements),
            ("faults.leaves", &faults.leaves),
            ("faults.removals", &faults.removals),
            ("faults.param_changes", &faults.param_changes),
        ];
        for (name, count) in planned.into_iter().chain(faults.of_nodes()) {
            must_be_in(name, count.ends()[1].into(), 0..=MAX_FAULTS)?;
            lists.push((name, is_ordered(count)));
        }
        let endpoints = 1..=MAX_ENDPOINTS as u64;
        for kind in &self.process {
            let name = format!("process.{}.count", kind.name);
            must_be_in(&name, kind.count.into(), endpoints.clone())?;
        }
        if let Some(clients) = &self.clients {
            must_be_in("clients.count", clients.count.into(), endpoints)?;
            must_be_in("clients.keys", clients.keys.into(), 1..=MAX_KEYS)?;
            let operations = clients.operations.into();
            must_be_in("clients.operations", operations, 0..=MOST_OPERATIONS)?;
            lists.push(("clients.retry", is_ordered(&clients.retry)));
            lists.push(("clients.think", is_ordered(&clients.think)));
        }
        if let Some((name, _)) = lists.iter().find(|(_, is_ordered)| !is_ordered) {
            return Err(format!(
                "`{name}` is a list of two values, the smaller one first"
            ));
        }
        must_be_in("checks.steps", checks.steps, 1..=MOST_STEPS)?;
        must_be_in("model.states", self.model.states, 1..=u64::MAX)?;
        must_be_in("clocks.drift_ppm", clocks.drift_ppm.into(), 0..=999_999)
    }
}

fn must_be_in(name: &str, value: u64, range: RangeInclusive<u64>) -> Result<(), String> {
    if range.contains(&value) {
        return Ok(());
    }
    Err(match (range.start(), range.end()) {
        (least, &u64::MAX) => format!("`{name}` is {value}, but must be at least {least}"),
        (least, most) => format!("`{name}` is {value}, but must be from {least} to {most}"),
    })
}

fn is_ordered<T: Copy + PartialOrd>(range: &Range<T>) -> bool {
    let [least, greatest] = range.ends();
    least <= greatest
}
