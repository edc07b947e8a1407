//! Chooses the dispatcher: threaded where its tail calls are known to become jumps, and `match` elsewhere.
//!
//! A tail call that stays a call leaves a stack frame for each instruction, so a long handler overflows the stack. `checks/` verifies
//! the jumps, and `.ci/profiles` runs it on the kinds of build that get the threaded dispatcher here.
//!
//! `PASC_DISPATCH=match` chooses the portable loop everywhere. `PASC_DISPATCH=threaded` chooses the threaded dispatcher for any optimised
//! build, verified or not, and fails a build that cannot have it. `PASC_WITHOUT` takes a comma-separated list of checks and
//! countermeasures to leave out, and is only for builds that faults are injected into.

#![allow(
    clippy::disallowed_macros,
    clippy::disallowed_methods,
    reason = "cargo talks to build scripts by environment and output"
)]

#[allow(
    dead_code,
    unexpected_cfgs,
    unreachable_pub,
    reason = "only the labels are needed here"
)]
#[path = "src/base/check.rs"]
mod check;

use check::Check;
use std::env::var;

/// What can be taken out, besides the checks of `src/base/check.rs`.
const COUNTERMEASURES: [&str; 2] = ["barriers", "direction"];

fn main() {
    println!("cargo::rerun-if-changed=build.rs");
    println!("cargo::rerun-if-env-changed=PASC_DISPATCH");
    println!("cargo::rerun-if-env-changed=PASC_WITHOUT");
    println!("cargo::rustc-check-cfg=cfg(pasc_threaded, pasc_probe)");
    let labels = Check::ALL.iter().map(|check| check.label());
    let names: Vec<&str> = COUNTERMEASURES.into_iter().chain(labels).collect();
    let quoted: Vec<String> = names.iter().map(|name| format!("{name:?}")).collect();
    let quoted = quoted.join(", ");
    println!("cargo::rustc-check-cfg=cfg(pasc_without, values({quoted}))");
    let without = var("PASC_WITHOUT").unwrap_or_default();
    for name in without.split(',').filter(|name| !name.is_empty()) {
        if names.contains(&name) {
            println!("cargo::rustc-cfg=pasc_without={name:?}");
        } else {
            println!("cargo::error=PASC_WITHOUT={name}: it is one of {quoted}");
        }
    }
    if is_threaded() {
        println!("cargo::rustc-cfg=pasc_threaded");
    } else if is("PASC_DISPATCH", "threaded") {
        println!("cargo::error=PASC_DISPATCH=threaded needs an optimised build for Unix on x86-64");
    }
}

fn is(name: &str, value: &str) -> bool {
    var(name).is_ok_and(|given| given == value)
}

fn is_threaded() -> bool {
    let is_possible = is("CARGO_CFG_TARGET_ARCH", "x86_64")
        && var("CARGO_CFG_UNIX").is_ok()
        && !is("OPT_LEVEL", "0");
    match var("PASC_DISPATCH").as_deref() {
        Ok("match") => false,
        Ok("threaded") => is_possible,
        _ => is_possible && are_jumps_verified(),
    }
}

fn are_jumps_verified() -> bool {
    let flags = var("CARGO_ENCODED_RUSTFLAGS").unwrap_or_default();
    (is("OPT_LEVEL", "2") || is("OPT_LEVEL", "3"))
        && var("CARGO_CFG_DEBUG_ASSERTIONS").is_err()
        && !flags.split('\x1f').any(can_keep_calls)
}

/// Whether a compiler flag overrides the profile in a way that is not verified, or instruments the code.
fn can_keep_calls(flag: &str) -> bool {
    let flag = flag.replace('_', "-");
    let option = flag
        .trim_start_matches("--codegen=")
        .trim_start_matches("-C");
    let (name, value) = option.split_once('=').unwrap_or((option, ""));
    match name {
        "opt-level" => !["2", "3"].contains(&value),
        "debug-assertions" => !["n", "no", "off", "false"].contains(&value),
        "instrument-coverage"
        | "profile-generate"
        | "no-prepopulate-passes"
        | "passes"
        | "llvm-args" => true,
        _ => name.starts_with("-Z"),
    }
}
