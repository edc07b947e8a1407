//! Fair shares of the processes' time. A client that takes more than its share rests until the others have caught up. A
//! client that is alone never rests.

use crate::net::READ_BYTES;

/// How long clients are counted, in microseconds.
const WINDOW: u64 = 10_000;
/// What a client may take beyond its share before it rests.
pub(super) const CREDIT: u64 = 1_000;
/// How much is read from a client at once, at least and at most.
const CHUNK: [usize; 2] = [512, READ_BYTES];

/// What one client took.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) struct Share {
    /// How much is read from it at once.
    pub(super) chunk: usize,
    /// Until when it rests.
    pub(super) rests_until: u64,
    debt: u64,
    /// When the debt was that.
    at: u64,
    /// When it was counted last.
    window: u64,
}

impl Share {
    pub(super) fn new(now: u64) -> Share {
        Share {
            chunk: 1 << 10,
            rests_until: 0,
            debt: 0,
            at: now,
            window: 0,
        }
    }
}

/// How many clients asked lately.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub(super) struct Shares {
    window: u64,
    before: u64,
    current: u64,
}

impl Shares {
    /// Notes that a client took so many microseconds.
    pub(super) fn charge(&mut self, share: &mut Share, now: u64, took: u64) {
        let window = now / WINDOW;
        if window != self.window {
            self.before = if window == self.window + 1 {
                self.current
            } else {
                0
            };
            (self.window, self.current) = (window, 0);
        }
        if share.window != window {
            share.window = window;
            self.current += 1;
        }
        let clients = self.before.max(self.current).max(1);
        let paid = now.saturating_sub(share.at) / clients;
        share.debt = share.debt.saturating_sub(paid) + took;
        share.at = now;
        share.rests_until = match share.debt.checked_sub(CREDIT) {
            Some(debt) if clients > 1 => now + debt * clients,
            _ => 0,
        };
        // Others wait while a piece is handled, so it must not take long.
        if took > CREDIT {
            share.chunk = (share.chunk / 2).max(CHUNK[0]);
        } else if took < CREDIT / 4 {
            share.chunk = (share.chunk * 2).min(CHUNK[1]);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// How much of a second each of these clients gets if they ask for so much at a time, as often as they may.
    fn shares(takes: &[u64]) -> Vec<u64> {
        let mut shares = Shares::default();
        let mut clients: Vec<Share> = takes.iter().map(|_| Share::new(0)).collect();
        let mut got = vec![0; takes.len()];
        let mut now = 0;
        while now < 1_000_000 {
            let before = now;
            for (index, client) in clients.iter_mut().enumerate() {
                if client.rests_until <= now {
                    now += takes[index];
                    got[index] += takes[index];
                    shares.charge(client, now, takes[index]);
                }
            }
            now = now.max(before + 1);
        }
        got
    }

    #[test]
    fn a_busy_client_gets_as_much_as_the_others() {
        let got = shares(&[15_000, 100, 100, 100]);
        assert!((200_000..300_000).contains(&got[0]), "{got:?}");
        assert!(got[1] > 200_000, "{got:?}");
    }

    #[test]
    fn a_client_alone_gets_everything() {
        assert!(shares(&[15_000])[0] >= 1_000_000);
    }

    #[test]
    fn equal_clients_never_rest() {
        let mut all = Shares::default();
        let mut clients = [Share::new(0); 50];
        for turn in 0..10_000 {
            let client = &mut clients[turn % 50];
            all.charge(client, 300 * turn as u64, 300);
            assert_eq!(client.rests_until, 0, "turn {turn}");
        }
    }
}
