//! Campaigns on the virtual machine. The long ones take a seeded sample, unless `PASC_FULL=1` is set.

#![allow(clippy::unwrap_used, reason = "a test may fail where it stands")]

mod cases;
mod cores;
mod examples;
mod extensions;
mod messages;
mod mutation;
mod page;
mod repair;
mod stops;
mod upgrade;
mod workloads;

/// Chooses between the two sizes of a campaign.
fn short_or_full<T>(short: T, full: T) -> T {
    let is_full = std::env::var_os("PASC_FULL").is_some_and(|value| value == "1");
    if is_full { full } else { short }
}
