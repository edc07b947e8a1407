//! What the client does to keep a node busy. Each function gives up at the first request that gets no answer.

use super::client::{Client, Interrupted, SHORT_WAIT};
use super::cluster::{log_files, request_rotation};
use super::fault::Activity;
use std::thread::sleep;
use std::time::{Duration, Instant};

/// A node compacts its log soon after it has this many files.
const FILES_BEFORE_COMPACTION: usize = 16;
const MORE_FILES: usize = 3;
/// A node checks its files at the next tick of its clock, which is every second.
const TICK: Duration = Duration::from_millis(1100);
/// How long the client waits for work that it has caused, but that no request depends on.
const LONGEST_WAIT: Duration = Duration::from_secs(3);
/// More writes would use up the calls that a thread is followed through.
const WRITE_PAUSE: Duration = Duration::from_millis(40);
const POLL: Duration = Duration::from_millis(2);

/// Whether a condition came true in time.
pub(super) fn wait_until(
    client: &Client,
    longest: Duration,
    mut is_done: impl FnMut() -> bool,
) -> bool {
    let since = Instant::now();
    while !is_done() {
        if since.elapsed() > longest {
            return false;
        }
        pause(client, since);
    }
    true
}

/// Sleeps before another attempt: the longer the wait has been, the longer.
pub(super) fn pause(client: &Client, since: Instant) {
    if since.elapsed() > SHORT_WAIT {
        client.slot.release_if_idle();
    }
    sleep((POLL + since.elapsed() / 16).min(LONGEST_WAIT));
}

/// Brings a node to the point at which an activity can begin.
pub(super) fn prepare(activity: Activity, client: &mut Client) -> Result<(), Interrupted> {
    match activity {
        // The second compaction reuses a file of the first.
        Activity::Compact => compact(client).and_then(|()| rotate(client, FILES_BEFORE_COMPACTION)),
        // Recovery then reads a snapshot as well.
        Activity::Start => compact(client).and_then(|()| client.write()),
        _ => Ok(()),
    }
}

/// The client's part of an activity. Stopping and starting need a signal or a new process first.
pub(super) fn perform(activity: Activity, client: &mut Client) -> Result<(), Interrupted> {
    match activity {
        Activity::Write => (0..3).try_for_each(|_| client.write()),
        Activity::Read => {
            client.disconnect(0);
            client.check(0)?;
            client.fetch_metrics()
        }
        Activity::Compact => compact(client),
        Activity::Scrub => scrub(client),
        Activity::Stop => {
            // The connection closes when the node ends.
            wait_until(client, LONGEST_WAIT, || client.is_closed(0));
            Ok(())
        }
        Activity::Deploy | Activity::Rebuild | Activity::Copy | Activity::Heal => {
            let since = Instant::now();
            let is_done = |client: &mut Client| {
                client.is_ready()
                    && (activity.late_node() == Some(0)
                        || client.ask(1, "!").is_ok_and(|it| !it.is_empty()))
            };
            while !is_done(client) && since.elapsed() < LONGEST_WAIT {
                client.write()?;
                sleep(WRITE_PAUSE);
                pause(client, since);
            }
            Ok(())
        }
        Activity::Start => {
            let since = Instant::now();
            while client.check(0).is_err() && since.elapsed() < LONGEST_WAIT {
                pause(client, since);
            }
            Ok(())
        }
    }
}

/// Writes until the log has this many files, or a compaction has removed some.
fn rotate(client: &mut Client, files: usize) -> Result<(), Interrupted> {
    let oldest = log_files().first().copied();
    for _ in 0..2 * files {
        let now = log_files();
        if now.len() >= files || now.first().copied() != oldest || request_rotation().is_err() {
            break;
        }
        client.write()?;
    }
    Ok(())
}

pub(super) fn compact(client: &mut Client) -> Result<(), Interrupted> {
    rotate(client, FILES_BEFORE_COMPACTION + MORE_FILES)?;
    wait_until(client, LONGEST_WAIT, || {
        log_files().len() < FILES_BEFORE_COMPACTION
    });
    Ok(())
}

pub(super) fn scrub(client: &mut Client) -> Result<(), Interrupted> {
    client.slot.release();
    sleep(TICK);
    // Once the node has answered, it has begun the check, however busy the machine is.
    client.check(0)?;
    sleep(TICK / 10);
    Ok(())
}
