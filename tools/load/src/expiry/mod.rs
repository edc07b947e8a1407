//! Checks that time still passes correctly in a server: a lease that is renewed stays, and an abandoned one ends.
//!
//! A lease is a key with a TTL in Redis, and a session in ZooKeeper. It takes longer to end than a fault takes to
//! inject, so a check does not wait for it: it looks at the lease that an earlier check abandoned.

mod sessions;
mod ttl;

use crate::client::{Kind, Load};
use crate::talk::Reply;
use sessions::Sessions;
use std::time::{Duration, Instant};
use ttl::TtlKeys;

/// The pause between two requests while waiting for a server.
const POLL: Duration = Duration::from_millis(50);

/// The leases of one protocol. An error is `Reply::Wrong` or `Reply::Lost`.
pub(crate) trait Leases {
    /// Whether the server has leases at all.
    fn are_supported(&mut self) -> Result<bool, Reply>;
    /// Checks that the long lease is still there, and renews it. The first call creates it.
    fn renew(&mut self) -> Result<(), Reply>;
    /// Takes a short lease. Returns how long a correct server may need to end it.
    fn abandon(&mut self) -> Result<Duration, Reply>;
    /// Describes the short lease, unless it has ended.
    fn leftover(&mut self) -> Result<Option<String>, Reply>;
}

/// A renewed and an abandoned lease on one server.
pub struct Expiry {
    leases: Box<dyn Leases>,
    /// How long the abandoned lease may last, if there is one.
    limit: Option<Duration>,
    /// Since when the server has had that lease and answered without interruption.
    since: Option<Instant>,
}

impl Expiry {
    /// Takes the first leases. `None` if the server has no expiry.
    pub fn start(load: &Load, patience: Duration) -> std::io::Result<Option<Expiry>> {
        let address = load.address_of(0);
        let mut expiry = Expiry {
            leases: match load.kind {
                Kind::Redis | Kind::Lua => Box::new(TtlKeys::new(address)),
                Kind::ZooKeeper => Box::new(Sessions::new(address)),
            },
            limit: None,
            since: None,
        };
        let since = Instant::now();
        while since.elapsed() < patience {
            let reply = match expiry.leases.are_supported() {
                Ok(false) => return Ok(None),
                Ok(true) => expiry.check(),
                Err(reply) => reply,
            };
            match reply {
                Reply::Right => return Ok(Some(expiry)),
                Reply::Wrong(text) => return Err(std::io::Error::other(text)),
                Reply::Lost => std::thread::sleep(POLL),
            }
        }
        Err(std::io::Error::other("the connection was lost"))
    }

    /// Checks both leases without waiting.
    pub fn check(&mut self) -> Reply {
        self.step().err().unwrap_or(Reply::Right)
    }

    /// Waits until the abandoned lease has ended, and then another that is younger than all faults.
    pub fn settle(&mut self) -> Reply {
        let mut ended = 0;
        while ended < 2 {
            match self.step() {
                Ok(true) => ended += 1,
                Ok(false) => std::thread::sleep(POLL),
                Err(reply) => return reply,
            }
        }
        Reply::Right
    }

    /// Returns whether the abandoned lease has ended, and was replaced by a new one.
    fn step(&mut self) -> Result<bool, Reply> {
        // An error leaves `since` empty, because a server that restarts gives each session its full time again.
        let since = self.since.take();
        self.leases.renew()?;
        let since = since.unwrap_or_else(Instant::now);
        // Measured before the request, so that a slow answer does not count.
        let age = since.elapsed();
        if let Some(limit) = self.limit
            && let Some(lease) = self.leases.leftover()?
        {
            if age > limit {
                return Err(Reply::Wrong(format!(
                    "{lease} is still there after {age:.1?}; an earlier fault may be the cause"
                )));
            }
            self.since = Some(since);
            return Ok(false);
        }
        self.limit = Some(self.leases.abandon()?);
        self.since = Some(Instant::now());
        Ok(true)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const LIMIT: Duration = Duration::from_secs(20);

    /// A server that never ends a lease.
    struct Stuck {
        restarts: bool,
    }

    impl Leases for Stuck {
        fn are_supported(&mut self) -> Result<bool, Reply> {
            Ok(true)
        }

        fn renew(&mut self) -> Result<(), Reply> {
            let restarts = std::mem::take(&mut self.restarts);
            if restarts { Err(Reply::Lost) } else { Ok(()) }
        }

        fn abandon(&mut self) -> Result<Duration, Reply> {
            Ok(LIMIT)
        }

        fn leftover(&mut self) -> Result<Option<String>, Reply> {
            Ok(Some("the lease".to_owned()))
        }
    }

    #[test]
    fn an_overdue_lease_is_wrong_unless_the_server_has_restarted() {
        let overdue = |restarts| Expiry {
            leases: Box::new(Stuck { restarts }),
            limit: Some(LIMIT),
            since: Instant::now().checked_sub(2 * LIMIT),
        };
        assert!(matches!(overdue(false).check(), Reply::Wrong(_)));
        let mut expiry = overdue(true);
        assert_eq!(
            [expiry.check(), expiry.check()],
            [Reply::Lost, Reply::Right]
        );
    }
}
