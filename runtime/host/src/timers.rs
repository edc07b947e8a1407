//! Orders about timers that wait until they are due: what a host keeps for a process.
//!
//! In: outputs of a process, of which the orders stay here. Out: the orders, to be handed back as inputs.

use crate::guard::{Damaged, checksum};
use pasc_traces::Record;
use pasc_vm::process::Outputs;
use pasc_vm::timer::{self, Order, Setting};
use std::collections::BTreeMap;

/// The pause before a failed timer fires again. It doubles with each failure, up to the second value.
const RETRY_MICROS: [u64; 2] = [100_000, 10_000_000];
/// A timer counts as stuck after this many failures in a row.
const STUCK_AFTER: u32 = 3;

/// The orders of one process, as they are due.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Timers {
    orders: BTreeMap<Setting, Box<[u8]>>,
    /// The checksums of all keys of `orders`, combined with XOR. The orders themselves have a CRC.
    checksum: u64,
    /// Timers whose handlers have failed, by generation.
    retries: BTreeMap<u64, Retry>,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
struct Retry {
    /// The key under which the order waits now.
    setting: Setting,
    failures: u32,
}

fn combined<'s>(settings: impl IntoIterator<Item = &'s Setting>) -> u64 {
    settings.into_iter().fold(0, |sum, setting| {
        sum ^ checksum(&(setting.deadline, setting.generation))
    })
}

impl Timers {
    /// Takes what [`pasc_vm::process::Process::armed_timers`] returned.
    pub fn new(armed: &[u8]) -> Timers {
        let orders = Outputs::new(armed)
            .filter_map(|bytes| Some((Order::parse(bytes).ok()?.0.now, bytes.into())));
        let orders: BTreeMap<_, _> = orders.collect();
        Timers {
            checksum: combined(orders.keys()),
            orders,
            retries: BTreeMap::new(),
        }
    }

    /// Whether these bytes are an order or a firing and no frame.
    #[inline]
    pub fn is_order(bytes: &[u8]) -> bool {
        bytes.starts_with(&timer::MAGIC)
    }

    /// Takes an order of the process and forgets the one that it replaces. When it is due, if it sets a timer.
    pub fn take(&mut self, bytes: &[u8]) -> Option<Setting> {
        let (order, _) = Order::parse(bytes).ok()?;
        self.remove(order.before);
        self.retries.remove(&order.before.generation);
        if order.cancels() {
            return None;
        }
        self.insert(order.now, bytes);
        Some(order.now)
    }

    /// What has fired waits no more.
    pub fn fired(&mut self, bytes: &[u8]) {
        if let Ok((order, _)) = Order::parse(bytes) {
            self.remove(order.now);
        }
    }

    /// Schedules an order again after its handler failed, and returns when it is due. The failure undid the handler's
    /// `set`, so a periodic timer would otherwise end here.
    pub fn failed(&mut self, bytes: &[u8], now: u64) -> Option<Setting> {
        let generation = Order::parse(bytes).ok()?.0.now.generation;
        let before = self
            .retries
            .get(&generation)
            .map_or(0, |retry| retry.failures);
        let pause = RETRY_MICROS[0].saturating_mul(2u64.saturating_pow(before));
        let deadline = now + pause.min(RETRY_MICROS[1]);
        let setting = Setting {
            deadline,
            generation,
        };
        let failures = before.saturating_add(1);
        self.retries.insert(generation, Retry { setting, failures });
        self.insert(setting, bytes);
        Some(setting)
    }

    /// Moves the order that is due first to a later time.
    pub fn postpone_first(&mut self, deadline: u64) {
        if let Some(first) = self.first().map(|(setting, _)| setting)
            && let Some(order) = self.fire(first)
        {
            let setting = Setting { deadline, ..first };
            let failures = 1;
            self.retries
                .insert(first.generation, Retry { setting, failures });
            self.insert(setting, &order);
        }
    }

    /// The order that is due first, with the key under which it waits.
    pub fn first(&self) -> Option<(Setting, &[u8])> {
        let (setting, order) = self.orders.first_key_value()?;
        Some((*setting, order))
    }

    /// Forgets the earlier failures of an order whose handler has now succeeded.
    pub fn succeeded(&mut self, bytes: &[u8]) {
        if !self.retries.is_empty()
            && let Ok((order, _)) = Order::parse(bytes)
        {
            self.retries.remove(&order.now.generation);
        }
    }

    /// Whether the handler of any timer keeps failing.
    pub fn is_stuck(&self) -> bool {
        self.retries
            .values()
            .any(|retry| retry.failures >= STUCK_AFTER)
    }

    /// Checks all deadlines, and returns how many there are.
    pub fn audit(&self) -> Result<usize, Damaged> {
        match combined(self.orders.keys()) == self.checksum {
            true => Ok(self.orders.len()),
            false => Err(Damaged("the deadline of a timer")),
        }
    }

    fn insert(&mut self, setting: Setting, order: &[u8]) {
        if self.orders.insert(setting, order.into()).is_none() {
            self.checksum ^= combined([&setting]);
        }
    }

    fn remove(&mut self, setting: Setting) {
        let retry = self.retries.get(&setting.generation);
        self.fire(retry.map_or(setting, |retry| retry.setting));
    }

    /// How many orders wait.
    pub fn count(&self) -> usize {
        self.orders.len()
    }

    /// The order that is due first, until a time.
    #[inline]
    pub fn due(&self, until: u64) -> Option<(u64, &[u8])> {
        let (setting, order) = self.orders.first_key_value()?;
        (setting.deadline <= until).then_some((setting.deadline, &**order))
    }

    /// The order with this setting, if it still waits. It waits no more.
    pub(crate) fn fire(&mut self, setting: Setting) -> Option<Vec<u8>> {
        let order = self.orders.remove(&setting)?;
        self.checksum ^= combined([&setting]);
        Some(order.into())
    }

    /// Finds the pending order for the same timer and key as the given one. Searches in the order of the deadlines, because
    /// a trace usually fires the timer that is due next.
    pub(crate) fn same_timer(&self, bytes: &[u8]) -> Option<&[u8]> {
        let (order, key) = Order::parse(bytes).ok()?;
        let is_same = |bytes: &&[u8]| {
            Order::parse(bytes)
                .is_ok_and(|(other, known)| (other.timer, known) == (order.timer, key))
        };
        self.orders.values().map(|order| &**order).find(is_same)
    }

    /// A line of a trace only names a timer. This puts in the order that waits for that timer, and leaves other records alone.
    #[inline]
    pub fn firing(&self, record: Record) -> Record {
        if Timers::is_order(&record.frame)
            && Order::parse(&record.frame).is_ok_and(|(order, _)| order.cancels())
            && record.is_intact()
            && let Some(order) = self.same_timer(&record.frame)
        {
            return Record::new(record.ordinal, record.time, order.to_vec());
        }
        record
    }
}

#[cfg(test)]
mod tests {
    use super::Timers;
    use pasc_vm::program::TimerId;
    use pasc_vm::timer::{Order, Setting};

    fn setting((deadline, generation): (u64, u64)) -> Setting {
        Setting {
            deadline,
            generation,
        }
    }

    /// An order with deadlines and generations; 0 stands for a timer that is not set.
    fn order(timer: u32, now: (u64, u64), before: (u64, u64), key: &[u8]) -> Vec<u8> {
        let order = Order {
            timer: TimerId(timer),
            now: setting(now),
            before: setting(before),
        };
        order.to_bytes(key)
    }

    #[test]
    fn the_first_that_is_due_comes_first_and_ties_go_by_generation() {
        let mut timers = Timers::default();
        let orders = [
            order(0, (30, 1), (0, 0), b""),
            order(1, (20, 3), (0, 0), b"a"),
            order(1, (20, 2), (0, 0), b"b"),
        ];
        for order in &orders {
            timers.take(order);
        }
        assert_eq!(Timers::new(&orders.concat()), timers);
        let mut fired = Vec::new();
        while let Some((_, bytes)) = timers.due(29) {
            let bytes = bytes.to_vec();
            timers.fired(&bytes);
            fired.push(bytes);
        }
        assert_eq!(fired, [orders[2].clone(), orders[1].clone()]);
        assert_eq!(timers.due(30), Some((30, &orders[0][..])));
    }

    #[test]
    fn an_order_replaces_the_one_that_it_names_alone() {
        let mut timers = Timers::default();
        let a = order(0, (10, 1), (0, 0), b"a");
        let b = order(0, (10, 2), (0, 0), b"b");
        let later = order(0, (50, 3), (10, 1), b"a");
        for order in [&a, &b, &later] {
            timers.take(order);
        }
        assert_eq!(timers.due(10), Some((10, &b[..])));
        assert_eq!(timers.same_timer(&a), Some(&later[..]));
        timers.take(&order(0, (0, 0), (10, 2), b"b"));
        assert_eq!(timers.due(10), None);
        assert_eq!(timers.same_timer(&b), None);
    }

    #[test]
    fn a_failed_timer_fires_again_until_it_succeeds_or_is_cancelled() {
        let mut timers = Timers::default();
        let beat = order(0, (10, 1), (0, 0), b"");
        timers.take(&beat);
        for pause in [100_000, 200_000, 400_000] {
            assert!(!timers.is_stuck());
            timers.fired(&beat);
            timers.failed(&beat, 10);
            assert_eq!(timers.due(u64::MAX), Some((10 + pause, &beat[..])));
        }
        assert!(timers.is_stuck());
        let mut cancelled = timers.clone();
        cancelled.take(&order(0, (0, 0), (10, 1), b""));
        assert_eq!(cancelled, Timers::default());
        timers.fired(&beat);
        timers.succeeded(&beat);
        assert_eq!(timers, Timers::default());
    }

    #[test]
    fn the_audit_finds_every_flipped_bit_in_a_deadline() {
        for bit in 0..64 {
            let mut timers = Timers::new(&order(0, (10, 1), (0, 0), b""));
            timers.take(&order(1, (20, 2), (0, 0), b""));
            assert_eq!(timers.audit(), Ok(2));
            let (mut key, order) = timers.orders.pop_last().expect("two are set");
            key.deadline ^= 1 << bit;
            timers.orders.insert(key, order);
            assert!(timers.audit().is_err());
        }
    }

    #[test]
    fn an_order_fires_once_and_only_if_nothing_replaced_it() {
        let mut timers = Timers::default();
        let first = timers.take(&order(0, (10, 1), (0, 0), b"a"));
        let later = order(0, (50, 2), (10, 1), b"a");
        assert_eq!(timers.take(&later), Some(setting((50, 2))));
        assert_eq!(timers.fire(first.expect("it waits")), None);
        assert_eq!(timers.fire(setting((50, 2))), Some(later));
        assert_eq!(timers, Timers::default());
    }
}
